/* SPDX-License-Identifier: GPL-2.0-or-later */
/* escape_test - control characters in text and in JSON */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"

static void only_control_characters_are_escaped(void **)
{
	static const char *const rows[][2] = {
		{ "", "" },
		{ "a;'\"$(b)\\n", "a;'\"$(b)\\n" },
		{ "Müller → ě 🙂", "Müller → ě 🙂" }, /* with bytes from 0x80 to 0x9f */
		{ "caf\xe9", "caf\xe9" },
		{ "a\nb\tc\r\033[8m\001\177", "a\\nb\\tc\\r\\e[8m\\x01\\x7f" },
		{ "\xc2\x9b\xc2\xa0", "\\u009b\xc2\xa0" },
		{ "\x9b", "\\x9b" },
		{ "\xc0\x9b", "\xc0\\x9b" }, /* an overlong ESC */
		{ "\xe0\x82\x9b", "\xe0\\x82\\x9b" },
		{ "\xe2\x86", "\xe2\\x86" },
		{ "\xe2\033", "\xe2\\e" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_FREE char *escaped = escape_text(rows[i][0]);

		assert_string_equal(escaped, rows[i][1]);
		assert_int_equal(escape_count_controls(escaped), 0);
		assert_int_equal(escape_is_printable(rows[i][0]), i < 3);
	}
}

static void json_keeps_its_values_without_control_characters(void **)
{
	AUTO_JSON json_t *doc = json_pack("{s:s}", "\177", "\033\n\xc2\x9b\xc2\xa0→"), *back = NULL;
	AUTO_FREE char *text = NULL;
	size_t len;
	FILE *to = open_memstream(&text, &len);

	escape_print_json(to, doc, JSON_COMPACT);
	assert_int_equal(fclose(to), 0);
	assert_string_equal(text, "{\"\\u007F\":\"\\u001B\\n\\u009B\xc2\xa0→\"}\n");
	back = json_loads(text, 0, NULL);
	assert_true(json_equal(doc, back));
}

static void bytes_that_are_not_utf8_become_question_marks_in_json(void **)
{
	AUTO_JSON json_t *text =
		escape_to_json_string("é\xe9\xed\xa0\x80→\xf4\x90\x80\x80\033\xe2\x86");

	assert_string_equal(json_string_value(text), "é????→????\033??");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_control_characters_are_escaped),
		cmocka_unit_test(json_keeps_its_values_without_control_characters),
		cmocka_unit_test(bytes_that_are_not_utf8_become_question_marks_in_json),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
