/* SPDX-License-Identifier: GPL-2.0-or-later */
/* text - see text.h */
#include "lib/base/text.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"

#define BOM "\xef\xbb\xbf"

/* ---- characters ---------------------------------------------------------- */

/* Decode the UTF-8 character at @s, of @ret_size bytes; an invalid byte counts as one character. */
static uint32_t utf8_decode_char(const char *s, size_t len, size_t *ret_size)
{
	const unsigned char *p = (const unsigned char *)s;
	size_t size = 1;
	uint32_t c;

	if (*p >= 0xf0)
		size = 4;
	else if (*p >= 0xe0)
		size = 3;
	else if (*p >= 0xc0)
		size = 2;
	c = size == 1 ? *p : *p & (0x7fu >> size);
	*ret_size = 1;
	if (size > len)
		return *p;
	for (size_t i = 1; i < size; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return *p;
		c = c << 6 | (p[i] & 0x3fu);
	}
	*ret_size = size;

	return c;
}

static bool is_zero_width_char(uint32_t c)
{
	return c == 0xad || (c >= 0x200b && c <= 0x200f) || (c >= 0x202a && c <= 0x202e) ||
	       (c >= 0x2060 && c <= 0x2064) || c == 0xfeff;
}

static bool is_unicode_space(uint32_t c)
{
	return c == 0xa0 || c == 0x1680 || (c >= 0x2000 && c <= 0x200a) || c == 0x2028 ||
	       c == 0x2029 || c == 0x202f || c == 0x205f || c == 0x3000;
}

static const char *describe_unicode_char(uint32_t c)
{
	if (c == 0x201c || c == 0x201d || c == 0x201e || c == 0xab || c == 0xbb)
		return "a typographic quote: write \"";
	if (c == 0x2018 || c == 0x2019 || c == 0x201a)
		return "a typographic apostrophe";
	if (c == 0x2010 || c == 0x2011 || c == 0x2012 || c == 0x2013 || c == 0x2014 || c == 0x2212)
		return "a typographic dash: write -";
	if (c == 0xa0)
		return "a no-break space";
	if (c == 0xfeff)
		return "a byte-order mark";
	if (is_unicode_space(c))
		return "a space that is not ASCII";
	if (is_zero_width_char(c))
		return "a zero-width character";

	return c < ' ' || c == 0x7f ? "a control character" : "not ASCII";
}

/* ---- encodings ----------------------------------------------------------- */

static size_t utf8_encode_char(char *to, uint32_t c)
{
	if (c < 0x80) {
		*to = (char)c;
		return 1;
	}
	if (c < 0x800) {
		to[0] = (char)(0xc0 | c >> 6);
		to[1] = (char)(0x80 | (c & 0x3f));
		return 2;
	}
	if (c < 0x10000) {
		to[0] = (char)(0xe0 | c >> 12);
		to[1] = (char)(0x80 | (c >> 6 & 0x3f));
		to[2] = (char)(0x80 | (c & 0x3f));
		return 3;
	}
	to[0] = (char)(0xf0 | c >> 18);
	to[1] = (char)(0x80 | (c >> 12 & 0x3f));
	to[2] = (char)(0x80 | (c >> 6 & 0x3f));
	to[3] = (char)(0x80 | (c & 0x3f));

	return 4;
}

static int utf16_to_utf8(char **text, size_t *len, bool big_endian)
{
	const unsigned char *s = (const unsigned char *)*text;
	const size_t n = *len / 2;
	char *ret = xmalloc(n * 3 + 1);
	size_t used = 0;

	for (size_t i = 0; i < n; i++) {
		uint32_t c = (uint32_t)(s[2 * i + big_endian] | s[2 * i + !big_endian] << 8);

		if (i == 0 && c == 0xfeff)
			continue;
		if (c >= 0xd800 && c < 0xdc00 && i + 1 < n) {
			const uint32_t low = (uint32_t)(s[2 * i + 2 + big_endian] |
							s[2 * i + 2 + !big_endian] << 8);

			c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
			i += low >= 0xdc00 && low < 0xe000;
			if (low < 0xdc00 || low >= 0xe000)
				c = 0xd800;
		}
		if ((c >= 0xd800 && c < 0xe000) || *len % 2 != 0) {
			free(ret);
			return -EILSEQ;
		}
		used += utf8_encode_char(ret + used, c);
	}
	ret[used] = '\0';
	free(*text);
	*text = ret;
	*len = used;

	return 0;
}

int text_to_utf8(char **text, size_t *len)
{
	char *s = *text;

	if (*len >= 2 && (memcmp(s, "\xff\xfe", 2) == 0 || (s[0] && !s[1])))
		return utf16_to_utf8(text, len, false);
	if (*len >= 2 && (memcmp(s, "\xfe\xff", 2) == 0 || (!s[0] && s[1])))
		return utf16_to_utf8(text, len, true);
	if (*len >= 3 && memcmp(s, BOM, 3) == 0) {
		*len -= 3;
		memmove(s, s + 3, *len + 1);
	}

	return 0;
}

/* ---- invisible characters ------------------------------------------------ */

int text_normalize(char **text, size_t *len)
{
	int r = text_to_utf8(text, len);
	size_t used = 0, size;
	char *s = *text;

	if (r < 0)
		return r;
	for (size_t i = 0; i < *len; i += size) {
		const uint32_t c = utf8_decode_char(s + i, *len - i, &size);

		if (is_unicode_space(c) && size > 1) {
			s[used++] = ' ';
		} else if (c == '\r' && i + 1 < *len && s[i + 1] != '\n') {
			s[used++] = '\n';
		} else if (!is_zero_width_char(c) || size == 1) {
			memmove(s + used, s + i, size);
			used += size;
		}
	}
	s[used] = '\0';
	*len = used;

	return 0;
}

/* Return: the offset after the quoted string that starts at @i, or @len if it is unterminated. */
static size_t skip_quoted_string(const char *text, size_t len, size_t i)
{
	for (i++; i < len && text[i] != '"'; i++)
		i += text[i] == '\\';

	return i < len ? i + 1 : len;
}

bool text_normalize_json(char *text, size_t *len)
{
	size_t used = 0, size;

	for (size_t i = 0; i < *len; i += size) {
		const uint32_t c = utf8_decode_char(text + i, *len - i, &size);

		if (c == '"')
			size = skip_quoted_string(text, *len, i) - i;
		if (size > 1 && c != '"' && (is_unicode_space(c) || is_zero_width_char(c))) {
			text[used++] = ' ';
			continue;
		}
		memmove(text + used, text + i, size);
		used += size;
	}
	if (used == *len)
		return false;
	text[used] = '\0';
	*len = used;

	return true;
}

bool text_find_invalid_char(const char *text, size_t len, struct text_position *ret)
{
	size_t line = 1, column = 1, size, string_end = 0;

	for (size_t i = 0; i < len; i += size) {
		const uint32_t c = utf8_decode_char(text + i, len - i, &size);

		if (i >= string_end && c == '"')
			string_end = skip_quoted_string(text, len, i);
		if (i >= string_end &&
		    (c >= 0x7f || (c < ' ' && c != '\t' && c != '\r' && c != '\n'))) {
			*ret = (struct text_position){ .line = line, .column = column };
			snprintf(ret->char_name, sizeof(ret->char_name), "U+%04X (%s)", c,
				 describe_unicode_char(c));
			return true;
		}
		column = c == '\n' ? 1 : column + 1;
		line += c == '\n';
	}

	return false;
}
