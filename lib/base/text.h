/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * text - files that people write, as editors and web pages save them
 *
 * Notepad and PowerShell put a byte-order mark in front, or save UTF-16; a web page
 * gives no-break spaces, and marks that have no width.  A person does not see them.
 * Each counts as a space here.
 *
 * Source: the White_Space and Default_Ignorable_Code_Point properties of Unicode 15.
 */
#ifndef TEXT_H
#define TEXT_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

/* A character that may not stand where it stands. */
struct text_place {
	size_t line, column; /* from 1; columns are characters */
	char name[64];	     /* "U+201C (a typographic quote)" */
};

/**
 * text_decode() - UTF-8 without a byte-order mark
 * @text:	@len bytes and a NUL, allocated; replaced where UTF-16 becomes longer
 * @len:	changed with it
 *
 * UTF-16 is known by its mark, or by a NUL beside the first character.
 *
 * Return: 0; -EILSEQ for half a character of UTF-16; both stay as they are then.
 */
int text_decode(char **text, size_t *len);

/**
 * text_plain() - text_decode(), and a space for each character that is not seen
 *
 * Characters without a width are dropped, and a carriage return alone ends a line.  For files of
 * lines, where no value may have one.
 */
int text_plain(char **text, size_t *len);

/**
 * text_plain_json() - a space for each character that is not seen, outside of strings
 * @text:	UTF-8; it gets shorter by the bytes of such characters, not by columns
 *
 * Return: whether there was one.
 */
bool text_plain_json(char *text, size_t *len);

/**
 * text_find_odd() - the first character that cannot stand outside of strings
 * @text:	JSON or TOML
 * @ret:	its place and name
 *
 * Return: whether there is one: a control character, or one that is not ASCII.
 */
bool text_find_odd(const char *text, size_t len, struct text_place *ret);

/* ---- the words that engines take for true and false ----------------------------------------- */

/**
 * boolean_parse() - as Go's strconv.ParseBool
 * @text:	1, t, T, true, True, TRUE, 0, f, F, false, False or FALSE
 *
 * Return: 1, 0, or -EINVAL for any other text.
 */
int boolean_parse(const char *text);

/**
 * text_append() - add to the text in @buf, as much as there is room for
 * @size:	of @buf in bytes, with the final NUL
 * @between:	comes first, unless @buf is empty: ", " for a list
 */
__attribute__((format(printf, 4, 5))) void text_append(char *buf, size_t size, const char *between,
						       const char *fmt, ...);
__attribute__((format(printf, 4, 0))) void text_vappend(char *buf, size_t size, const char *between,
							const char *fmt, va_list ap);

/* ---- which of several words was meant ------------------------------------------------------- */

/**
 * nearest_distance() - how many letters to change, add, leave out or swap with a neighbour
 * @a:		word, of at most NEAREST_MAX bytes; a longer one is far from any
 * @b:		another word, of at most NEAREST_MAX bytes
 *
 * Source: optimal string alignment, a restriction of Damerau and Levenshtein's distance.
 */
#define NEAREST_MAX 31
size_t nearest_distance(const char *a, const char *b);

/* Whether @word is so near to @known that it is probably a slip of the hand. */
bool nearest_is_slip(const char *word, const char *known);

#endif
