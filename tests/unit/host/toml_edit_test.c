/* SPDX-License-Identifier: GPL-2.0-or-later */
/* toml_edit_test - editing keys in a user's TOML file, and reverting the edit */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <string.h>

#include "host/base/toml-edit.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

#define CRI "io.containerd.grpc.v1.cri"

static const struct toml_key bin_dir = { { "plugins", CRI, "cni", "bin_dir" }, 4 };

/* Set the key to "/ours", read it back, and check that undoing the edit restores the text. */
static char *set_and_undo(const char *text)
{
	AUTO_FREE char *changed = NULL, *back = NULL, *value = NULL;
	struct err e = { 0 };

	if (toml_set(text, &bin_dir, "\"/ours\"", &changed, &e) < 0)
		fail_msg("%s", e.msg);
	assert_int_equal(toml_get(changed, &bin_dir, &value, NULL), 0);
	assert_string_equal(value, "\"/ours\"");
	back = toml_undo_edits(changed);
	assert_string_equal(back, text);

	return MOVE_PTR(changed);
}

static void assert_becomes(const char *text, const char *wanted)
{
	AUTO_FREE char *changed = set_and_undo(text);

	assert_string_equal(changed, wanted);
}

static void an_existing_key_is_replaced(void **state)
{
	(void)state;
	assert_becomes("version = 2\n"
		       "[plugins.\"" CRI "\".cni]\n"
		       "  bin_dir = \"/usr/lib/cni\"   # Debian's\n"
		       "  conf_dir = \"/etc/cni/net.d\"\n",
		       "version = 2\n"
		       "[plugins.\"" CRI "\".cni]\n"
		       "  #heddle-was#  bin_dir = \"/usr/lib/cni\"   # Debian's\n"
		       "  bin_dir = \"/ours\" # heddle install\n"
		       "  conf_dir = \"/etc/cni/net.d\"\n");
}

static void a_key_is_added_to_an_existing_table(void **state)
{
	(void)state;
	assert_becomes("[ plugins . '" CRI "'.cni ] # pods\n"
		       "[other]\n"
		       "bin_dir = \"/usr/lib/cni\"\n",
		       "[ plugins . '" CRI "'.cni ] # pods\n"
		       "  bin_dir = \"/ours\" # heddle install\n"
		       "[other]\n"
		       "bin_dir = \"/usr/lib/cni\"\n");
}

static void a_table_is_added_at_the_end(void **state)
{
	(void)state;
	assert_becomes("[plugins]\n", "[plugins]\n"
				      "[plugins.\"" CRI "\".cni] # heddle install\n"
				      "  bin_dir = \"/ours\" # heddle install\n");
	assert_becomes("", "[plugins.\"" CRI "\".cni] # heddle install\n"
			   "  bin_dir = \"/ours\" # heddle install\n");
}

/* Text that resembles the key or its table, but is inside a string, an array or a comment. */
static void lookalikes_are_left_alone(void **state)
{
	static const char text[] = "a = \"\"\"\n"
				   "[plugins.\"" CRI "\".cni]\n"
				   "bin_dir = 1 \\\"\"\"\"\"\n"
				   "b = '''\n[x]\n'''\n"
				   "c = [ # ]\n"
				   "  [1, 2],\n"
				   "  '[y]',\n"
				   "]\n"
				   "#[plugins.\"" CRI "\".cni]\n"
				   "d = { e = \"}\", f = 1 }\n"
				   "[[plugins.list]]\n"
				   "bin_dir = 1\n";
	AUTO_FREE char *changed = set_and_undo(text);

	(void)state;
	assert_memory_equal(changed, text, strlen(text));
}

static void keys_with_dots_are_found_or_refused(void **state)
{
	AUTO_FREE char *changed = NULL;
	struct err e = { 0 };

	(void)state;
	assert_becomes("[plugins.\"" CRI "\"]\ncni.bin_dir = '/x'\n",
		       "[plugins.\"" CRI "\"]\n"
		       "#heddle-was#cni.bin_dir = '/x'\n"
		       "cni.bin_dir = \"/ours\" # heddle install\n");
	assert_int_equal(toml_set("[plugins.\"" CRI "\"]\ncni.conf_dir = '/x'\n", &bin_dir, "1",
				  &changed, &e),
			 -EINVAL);
	assert_non_null(strstr(e.msg, "dotted keys"));
	assert_int_equal(toml_set("[plugins.\"" CRI "\"]\ncni = { conf_dir = '/x' }\n", &bin_dir,
				  "1", &changed, &e),
			 -EINVAL);
	assert_non_null(strstr(e.msg, "inline table"));
	assert_null(changed);
}

static void multiline_values_are_replaced_entirely(void **state)
{
	(void)state;
	assert_becomes("[plugins.\"" CRI "\".cni]\n  bin_dir = [\n    1,\n  ]\nx = 1\n",
		       "[plugins.\"" CRI "\".cni]\n"
		       "  #heddle-was#  bin_dir = [\n"
		       "  #heddle-was#    1,\n"
		       "  #heddle-was#  ]\n"
		       "  bin_dir = \"/ours\" # heddle install\n"
		       "x = 1\n");
}

static void a_missing_newline_is_added(void **state)
{
	AUTO_FREE char *changed = NULL, *back = NULL;

	(void)state;
	assert_int_equal(toml_set("[a]\nb = 1", &bin_dir, "2", &changed, NULL), 0);
	back = toml_undo_edits(changed);
	assert_string_equal(back, "[a]\nb = 1\n");
}

static void a_byte_order_mark_stays_in_front(void **state)
{
	static const struct toml_key version = { .part = { "version" }, .n_parts = 1 };
	static const char *const texts[] = {
		"\xef\xbb\xbfversion = 1\r\n[a]\r\nb = 1\r\n",
		"\xef\xbb\xbf[a]\nb = 1\n",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		AUTO_FREE char *changed = NULL, *back = NULL, *value = NULL;

		assert_int_equal(toml_set(texts[i], &version, "2", &changed, NULL), 0);
		assert_memory_equal(changed, "\xef\xbb\xbf", 3);
		assert_int_equal(toml_get(changed, &version, &value, NULL), 0);
		assert_string_equal(value, "2");
		back = toml_undo_edits(changed);
		assert_string_equal(back, texts[i]);
	}
}

static void invalid_toml_is_refused_with_its_line(void **state)
{
	static const struct {
		const char *text, *says;
	} cases[] = {
		{ "a = 1\nb\n", "line 2, column 2: expected '=' after the key" },
		{ "a =\n", "line 1, column 4: a key has no value" },
		{ "= 1\n", "line 1, column 1: a key is expected" },
		{ "a = 1\n\xc2\xa0"
		  "b = 1\n",
		  "line 2, column 1: a key is expected: U+00A0 (a no-break space)" },
		{ "a = \"x\nb = 1\n", "unterminated string" },
		{ "a = '''x\n", "unterminated string" },
		{ "a = [1,\n", "unterminated array or inline table" },
		{ "[a\n", "unterminated table header" },
		{ "[[a]\n", "unterminated table header" },
		{ "a.b.c.d.e.f.g.h.i.j.k.l.m.n.o.p.q = 1", "a key has more than 16 parts" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char *value = NULL;
		struct err e = { 0 };

		assert_int_equal(toml_get(cases[i].text, &bin_dir, &value, &e), -EINVAL);
		assert_null(value);
		if (!strstr(e.msg, cases[i].says))
			fail_msg("%s: says %s", cases[i].text, e.msg);
	}
}

static void keys_added_to_our_table_stay_in_it(void **state)
{
	AUTO_FREE char *back = toml_undo_edits("[a]\n"
					       "[b] # heddle install\n"
					       "  ours = 1 # heddle install\n"
					       "\n"
					       "  theirs = 2\n"
					       "[c] # heddle install\n"
					       "  ours = 1 # heddle install\n"
					       "# a comment\n"
					       "[d]\n"
					       "theirs = 3\n");

	(void)state;
	assert_string_equal(back, "[a]\n[b]\n\n  theirs = 2\n# a comment\n[d]\ntheirs = 3\n");
}

static void our_lines_are_undone_after_a_conversion_to_crlf(void **state)
{
	AUTO_FREE char *back = toml_undo_edits("#heddle-was#a = 1\r\n"
					       "a = 2 # heddle install\r\n"
					       "[ours] # heddle install\r\n"
					       "  b = 2 # heddle install\r\n"
					       "[shared] # heddle install\r\n"
					       "  c = 3\r\n");

	(void)state;
	assert_string_equal(back, "a = 1\r\n[shared]\r\n  c = 3\r\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_existing_key_is_replaced),
		cmocka_unit_test(a_key_is_added_to_an_existing_table),
		cmocka_unit_test(a_table_is_added_at_the_end),
		cmocka_unit_test(lookalikes_are_left_alone),
		cmocka_unit_test(keys_with_dots_are_found_or_refused),
		cmocka_unit_test(multiline_values_are_replaced_entirely),
		cmocka_unit_test(keys_added_to_our_table_stay_in_it),
		cmocka_unit_test(a_missing_newline_is_added),
		cmocka_unit_test(a_byte_order_mark_stays_in_front),
		cmocka_unit_test(invalid_toml_is_refused_with_its_line),
		cmocka_unit_test(our_lines_are_undone_after_a_conversion_to_crlf),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
