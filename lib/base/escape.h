/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * escape - print text that a container, an image, a user, an engine or another node has chosen
 *
 * A control character in a name could start a line that looks like heddle's own, or hide the rest of
 * one.  Text is therefore kept as it is until it is printed, and is then printed with these functions.
 * They write control characters as the shell's $'…' does: \n, \e, \x01, \u009b.  These are C0, DEL and
 * C1, the last also as single bytes outside UTF-8.  Nothing else changes, not even a backslash.
 */
#ifndef BASE_ESCAPE_H
#define BASE_ESCAPE_H

#include <jansson.h>
#include <stddef.h>
#include <stdio.h>

#define ESCAPE_CHAR_SIZE sizeof("\\u009b")

/**
 * escape_char() - escape the first character of a text
 * @len:	bytes at @text, at least 1
 * @ret:	the character or its escape sequence, as a string
 *
 * Return: the number of bytes that the character has in @text.
 */
size_t escape_char(const char *text, size_t len, char ret[ESCAPE_CHAR_SIZE]);

/* Return: the number of control characters in @text. */
size_t escape_count_controls(const char *text);

/* Whether @text is UTF-8 without control characters, so that text and JSON both show it unchanged. */
bool escape_is_printable(const char *text);

/* Return: @text with its control characters escaped; owned by the caller. */
char *escape_text(const char *text);

/* Prints one line: the formatted text with all control characters escaped, and a newline. */
void escape_print_line(FILE *stream, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/*
 * Prints @doc and a newline.  Unlike jansson, it also writes DEL and C1 as \u escapes, which keeps the
 * values.  @flags: of json_dumps().
 */
void escape_print_json(FILE *stream, const json_t *doc, size_t flags);

/* Return: @text as a JSON string, with "?" for each byte that is not UTF-8; owned by the caller. */
json_t *escape_to_json_string(const char *text);

#endif
