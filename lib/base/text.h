/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * text - normalise the encoding and invisible characters of user-edited files; string utilities
 *
 * Notepad and PowerShell add a byte-order mark or save UTF-16, and text copied from a web page may
 * contain no-break spaces and zero-width characters.  Users cannot see these, so they are
 * tolerated.
 *
 * Source: the White_Space and Default_Ignorable_Code_Point properties of Unicode 15.
 */
#ifndef TEXT_H
#define TEXT_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

/* The position and description of an invalid character. */
struct text_position {
	size_t line, column; /* from 1; columns are characters */
	char char_name[64];  /* "U+201C (a typographic quote)" */
};

/**
 * text_to_utf8() - convert a file's contents to UTF-8 without a byte-order mark
 * @text: allocated, @len bytes and a NUL; reallocated if it is UTF-16
 * @len: updated
 *
 * UTF-16 is detected by its byte-order mark, or by a NUL in the first two bytes.
 *
 * Return: 0; -EILSEQ for malformed UTF-16, with both arguments unchanged.
 */
int text_to_utf8(char **text, size_t *len);

/**
 * text_normalize() - text_to_utf8(), then replace Unicode spaces with ASCII spaces
 *
 * Zero-width characters are dropped, and a lone carriage return becomes a newline.  For line-based
 * files whose values cannot contain such characters.
 */
int text_normalize(char **text, size_t *len);

/**
 * text_normalize_json() - replace invisible characters outside JSON strings with spaces
 * @text: UTF-8, modified in place; column numbers are preserved
 *
 * Return: whether anything was replaced.
 */
bool text_normalize_json(char *text, size_t *len);

/**
 * text_find_invalid_char() - find the first control or non-ASCII character outside quoted strings
 * @text: JSON or TOML
 * @ret: its position and description
 *
 * Return: whether there is one.
 */
bool text_find_invalid_char(const char *text, size_t len, struct text_position *ret);

/* ---- booleans and string building ------------------------------------------ */

/**
 * boolean_parse() - as Go's strconv.ParseBool
 * @text:	1, t, T, true, True, TRUE, 0, f, F, false, False or FALSE
 *
 * Return: 1, 0, or -EINVAL for any other text.
 */
int boolean_parse(const char *text);

/**
 * text_append() - append formatted text to the string in @buf, truncating if necessary
 * @size: of @buf in bytes, including the NUL
 * @separator: separator, written first unless @buf is empty: ", " for a list
 */
__attribute__((format(printf, 4, 5))) void text_append(char *buf, size_t size,
						       const char *separator, const char *fmt, ...);
__attribute__((format(printf, 4, 0))) void
text_vappend(char *buf, size_t size, const char *separator, const char *fmt, va_list ap);

/* ---- typo suggestions ------------------------------------------------------ */

/**
 * edit_distance() - edit distance: substitutions, insertions, deletions and transpositions
 *
 * If either string is longer than EDIT_DISTANCE_MAX bytes, the result is EDIT_DISTANCE_MAX.
 *
 * Source: optimal string alignment, a restricted Damerau-Levenshtein distance.
 */
#define EDIT_DISTANCE_MAX 31
size_t edit_distance(const char *a, const char *b);

/* Whether @word is probably a typo for @candidate. */
bool is_likely_typo(const char *word, const char *candidate);

#endif
