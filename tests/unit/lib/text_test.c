/* SPDX-License-Identifier: GPL-2.0-or-later */
/* text_test - text files as saved by editors, on Windows, or copied from web pages */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/text.h"

/* A string with an explicit length, so that it can contain NUL bytes. */
#define TEXT(s) s, sizeof(s) - 1

static void invisible_characters_in_a_text_file_are_ignored(void **state)
{
	static const struct {
		const char *text;
		size_t len;
		const char *plain;
	} cases[] = {
		{ TEXT(""), "" },
		{ TEXT("a"), "a" },
		{ TEXT("\xef\xbb\xbf"
		       "name = n1\r\n"),
		  "name = n1\r\n" },
		{ TEXT("a\rb\r\nc\r"), "a\nb\r\nc\r" },
		{ TEXT("\xff\xfen\0=\0\xfc\0\n\0"), "n=\xc3\xbc\n" },
		{ TEXT("\xfe\xff\0n\0=\0\xfc"), "n=\xc3\xbc" },
		{ TEXT("n\0=\0001\0"), "n=1" },
		{ TEXT("\0n\0=\0001"), "n=1" },
		{ TEXT("\xff\xfe\x3d\xd8\x00\xde"), "\xf0\x9f\x98\x80" },
		{ TEXT("name\xc2\xa0=\xe2\x80\x82n\xe2\x80\x8b\x31"), "name = n1" },
		{ TEXT("Z\xc3\xbcrich \xe4"), "Z\xc3\xbcrich \xe4" },
		{ TEXT("# one\fcomment\xc2\x85 to\u2028here"), "# one\fcomment\xc2\x85 to here" },
		{ TEXT("cut \xe2\x80"), "cut \xe2\x80" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_FREE char *text = malloc(cases[i].len + 1);
		size_t len = cases[i].len;

		assert_non_null(text);
		memcpy(text, cases[i].text, len + 1);
		assert_int_equal(text_normalize(&text, &len), 0);
		assert_string_equal(text, cases[i].plain);
		assert_int_equal(len, strlen(cases[i].plain));
	}
}

static void an_incomplete_utf16_character_is_an_error(void **state)
{
	AUTO_FREE char *text = calloc(1, 5);
	size_t len = 4;

	(void)state;
	assert_non_null(text);
	memcpy(text, "\xff\xfe\x3d\xd8", 4);
	assert_int_equal(text_to_utf8(&text, &len), -EILSEQ);
	assert_int_equal(len, 4);
}

static void invisible_characters_in_json_are_ignored_outside_strings(void **state)
{
	static const struct {
		const char *text;
		size_t len;
	} cases[] = {
		{ TEXT("\xef\xbb\xbf{\"a\": \"x\xc2\xa0y\"}\r\n") },
		{ TEXT("{\xc2\xa0\"a\":\xe2\x80\x83\"x\xc2\xa0y\"\xe2\x80\x8b}") },
		{ TEXT("\xff\xfe{\0\"\0a\0\"\0:\0\"\0x\0\xa0\0y\0\"\0}\0") },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *doc = NULL;
		struct err e;

		if (jn_parse(cases[i].text, cases[i].len, &doc, &e) < 0)
			fail_msg("%zu: %s", i, e.msg);
		/* The content of a string is preserved. */
		assert_string_equal(json_string_value(json_object_get(doc, "a")), "x\xc2\xa0y");
	}
}

static void an_invalid_character_is_reported_with_its_position(void **state)
{
	static const struct {
		const char *text, *says;
	} cases[] = {
		{ "{\n \xe2\x80\x9c"
		  "a\xe2\x80\x9d: 1}",
		  "line 2, column 2: U+201C (a typographic quote: write \")" },
		{ "{\xc2\xa0\"a\": \xe2\x80\x93"
		  "1}",
		  "line 1, column 8: U+2013 (a typographic dash: write -)" },
		{ "{\"a\": \x01}", "line 1, column 7: U+0001 (a control character)" },
		{ "{\"a\": \"\xe4\"}", "save the file as UTF-8" },
		/* The error is the missing quote, not the umlaut. */
		{ "{\"a: 1,\n\"b\": \"\xc3\xa4\"}", "line 1, column" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *doc = NULL;
		struct err e;

		assert_int_equal(jn_parse(cases[i].text, strlen(cases[i].text), &doc, &e), -EINVAL);
		if (!strstr(e.msg, cases[i].says))
			fail_msg("%zu: %s", i, e.msg);
	}
}

static void a_list_is_truncated_to_its_buffer(void **state)
{
	(void)state;
	for (size_t size = 1; size <= sizeof("one, two, three"); size++) {
		AUTO_FREE char *list = calloc(1, size),
			       *whole = strndup("one, two, three", size - 1);

		text_append(list, size, ", ", "%s", "one");
		text_append(list, size, ", ", "%s", "two");
		text_append(list, size, ", ", "%s", "three");
		assert_string_equal(list, whole);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(invisible_characters_in_a_text_file_are_ignored),
		cmocka_unit_test(an_incomplete_utf16_character_is_an_error),
		cmocka_unit_test(invisible_characters_in_json_are_ignored_outside_strings),
		cmocka_unit_test(an_invalid_character_is_reported_with_its_position),
		cmocka_unit_test(a_list_is_truncated_to_its_buffer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
