/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dom - builds elements and formats text.  Data enters the page only as text nodes, never as markup. */
'use strict';

const $ = id => document.getElementById(id);

/* Flattens nested lists of children, and drops the falsy ones, so that callers can write `condition && child`. */
const children = list => list.flat(Infinity).filter(Boolean);

function el(tag, classes, ...inside) {
	const e = document.createElement(tag);
	e.className = classes || '';
	e.append(...children(inside));
	return e;
}

const button = (classes, onclick, ...inside) => Object.assign(el('button', classes, inside), { type: 'button', onclick });

function withStyle(e, properties) {
	for (const [name, value] of Object.entries(properties)) e.style.setProperty(name, value);
	return e;
}

/* Replaces an element's children only if their text differs, which preserves the focus and selected text. */
function update(e, ...inside) {
	const next = el('div', '', inside);
	if (next.textContent !== e.textContent) e.replaceChildren(...next.childNodes);
}

/* Returns the children for a text in which no name or option is broken at a hyphen. */
const unbroken = text => text.split(/(\S*-\S*)/).map((part, i) => i % 2 ? el('span', 'word', part) : part);

const unique = list => [...new Set(list)];

/* Returns a Map from each key to the items that have it. */
function groupBy(list, keyOf) {
	const groups = new Map();
	for (const item of list) (groups.get(keyOf(item)) || groups.set(keyOf(item), []).get(keyOf(item))).push(item);
	return groups;
}

const naturalOrder = new Intl.Collator('en', { numeric: true }).compare;
const plural = (n, word, words = word + 's') => `${n} ${n === 1 ? word : words}`;
const formatBytes = n => n < 1000 ? `${Math.round(n)} B` : n < 1e6 ? `${(n / 1e3).toFixed(n < 1e4 ? 1 : 0)} kB` : `${(n / 1e6).toFixed(1)} MB`;
const withoutPrefix = address => address.replace(/\/.*/, '');
const withPort = (address, port) => (address.includes(':') ? `[${address}]` : address) + (port ? ':' + port : '');
const shortId = id => /^[0-9a-f]{64}$/.test(id) ? id.slice(0, 12) : id;
const shellWord = text => /^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

/* Ends a message with a full stop.  Its first word may be a name, so the case stays. */
const sentence = text => /[.?!]$/.test(text) ? text : text + '.';
