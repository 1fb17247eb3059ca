/* SPDX-License-Identifier: GPL-2.0-or-later */
/* escape - see escape.h */
#include "lib/base/escape.h"

#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"

/* Return: the bytes of the UTF-8 character at @text; 0 if it is malformed.  Source: RFC 3629, section 4. */
static size_t get_utf8_size(const char *text, size_t len)
{
	const uint8_t *p = (const uint8_t *)text;
	size_t size;
	uint8_t min = 0x80, max = 0xbf;

	if (*p < 0x80)
		size = 1;
	else if (*p < 0xe0)
		size = 2;
	else if (*p < 0xf0)
		size = 3;
	else
		size = 4;
	if (*p == 0xe0)
		min = 0xa0;
	else if (*p == 0xf0)
		min = 0x90;
	else if (*p == 0xed)
		max = 0x9f;
	else if (*p == 0xf4)
		max = 0x8f;
	if (size > 1 && (*p < 0xc2 || *p > 0xf4 || size > len || p[1] < min || p[1] > max))
		return 0;
	for (size_t i = 2; i < size; i++)
		if ((p[i] & 0xc0) != 0x80)
			return 0;

	return size;
}

/* Return: the code of the control character in the @size bytes at @text; -1 for any other character. */
static int get_control_code(const char *text, size_t size)
{
	const uint8_t code = (uint8_t)text[size - 1];

	if (size > 1 && (uint8_t)*text != 0xc2)
		return -1;

	return code < ' ' || (code >= 0x7f && code < 0xa0) ? code : -1;
}

size_t escape_char(const char *text, size_t len, char ret[ESCAPE_CHAR_SIZE])
{
	static const char named[] = "\a\b\t\n\v\f\r\033", letters[] = "abtnvfre";
	const size_t size = get_utf8_size(text, len) ?: 1;
	const int code = get_control_code(text, size);
	const char *name = code > 0 ? strchr(named, code) : NULL;

	if (code < 0)
		*(char *)mempcpy(ret, text, size) = '\0';
	else if (name)
		snprintf(ret, ESCAPE_CHAR_SIZE, "\\%c", letters[name - named]);
	else
		snprintf(ret, ESCAPE_CHAR_SIZE, size > 1 ? "\\u%04x" : "\\x%02x", (uint8_t)code);

	return size;
}

size_t escape_count_controls(const char *text)
{
	size_t n = 0;

	for (size_t len = strlen(text), size; len > 0; text += size, len -= size) {
		size = get_utf8_size(text, len) ?: 1;
		n += get_control_code(text, size) >= 0;
	}

	return n;
}

bool escape_is_printable(const char *text)
{
	for (size_t len = strlen(text), size; len > 0; text += size, len -= size) {
		size = get_utf8_size(text, len);
		if (!size || get_control_code(text, size) >= 0)
			return false;
	}

	return true;
}

char *escape_text(const char *text)
{
	char *ret = xcalloc(strlen(text) + 1, ESCAPE_CHAR_SIZE), *to = ret;

	for (const char *end = text + strlen(text); text < end; to += strlen(to))
		text += escape_char(text, (size_t)(end - text), to);

	return ret;
}

void escape_print_line(FILE *stream, const char *fmt, ...)
{
	AUTO_FREE char *text = NULL, *escaped = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	escaped = escape_text(text);
	fprintf(stream, "%s\n", escaped);
}

void escape_print_json(FILE *stream, const json_t *doc, size_t flags)
{
	AUTO_FREE char *text = json_dumps(doc, flags);

	/* The text is UTF-8, so 0xc2 always begins a character of two bytes. */
	for (const char *at = text ?: ""; *at;) {
		const size_t plain = strcspn(at, "\x7f\xc2");
		size_t size = 0;
		int code = -1;

		if (at[plain]) {
			size = at[plain] == 0x7f ? 1 : 2;
			code = get_control_code(at + plain, size);
		}
		fwrite(at, 1, code < 0 ? plain + size : plain, stream);
		if (code >= 0)
			fprintf(stream, "\\u%04X", code);
		at += plain + size;
	}
	fputc('\n', stream);
}

json_t *escape_to_json_string(const char *text)
{
	AUTO_FREE char *copy = xstrdup(text);

	for (size_t at = 0, len = strlen(copy), size; at < len; at += size ?: 1) {
		size = get_utf8_size(copy + at, len - at);
		if (!size)
			copy[at] = '?';
	}

	return json_string(copy);
}
