/* SPDX-License-Identifier: GPL-2.0-or-later */
/* shell-word - quote a value for a command that a user may paste into a shell */
#ifndef BASE_SHELL_WORD_H
#define BASE_SHELL_WORD_H

/* Whether no character of @word is special to a shell.  True for "". */
bool shell_word_is_plain(const char *word);

/* Return: @word, in single quotes if it is empty or not plain; owned by the caller. */
char *shell_word_quote(const char *word);

#endif
