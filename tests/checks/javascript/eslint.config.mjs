/* SPDX-License-Identifier: GPL-2.0-or-later */
import js from '@eslint/js';

export default [
	js.configs.recommended,
	/* The page's scripts share one scope, of which ESLint sees a part.  tsc finds the undefined names. */
	{
		files: ['**/*.js'],
		ignores: ['tests/**'],
		languageOptions: { sourceType: 'script' },
		rules: { 'no-undef': 'off', 'no-unused-vars': ['error', { vars: 'local' }] },
	},
];
