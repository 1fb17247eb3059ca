/* SPDX-License-Identifier: GPL-2.0-or-later */
/* err_test - setting, wrapping and truncating errors in struct err */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static void the_error_of_a_failed_call_contains_the_text_of_its_errno(void **state)
{
	struct err e;

	(void)state;
	assert_int_equal(err_sys(&e, ENOENT, "open %s", "/etc/x"), -ENOENT);
	assert_string_equal(e.msg, "open /etc/x: No such file or directory");
	assert_int_equal(e.errnum, ENOENT);
	assert_int_equal(e.cni_code, 0);
	assert_string_equal(e.details, "");
	err_sys(&e, ENAMETOOLONG, "write %s", "x");
	assert_string_equal(
		e.msg, "write x: the name is too long: the limit is 255 bytes for a file name, "
		       "4095 for a path and 107 for a socket path");
}

static void an_errno_of_0_is_still_a_failure(void **state)
{
	struct err e;

	(void)state;
	assert_int_equal(err_sys(&e, 0, "read"), -EIO);
	assert_int_equal(e.errnum, EIO);
	assert_int_equal(err_sys(NULL, 0, "read"), -EIO);
}

static void each_cni_code_has_an_errno_to_branch_on(void **state)
{
	static const struct {
		int cni, result;
	} cases[] = {
		{ CNI_E_VERSION, -EINVAL }, { CNI_E_FIELD, -EINVAL },
		{ CNI_E_ENV, -EINVAL },	    { CNI_E_IO, -EIO },
		{ CNI_E_DECODE, -EINVAL },  { CNI_E_CONFIG, -EINVAL },
		{ CNI_E_NETNS, -EINVAL },   { CNI_E_AGAIN, -EAGAIN },
		{ CNI_E_CHECK, -ESTALE },   { CNI_E_UNAVAILABLE, -EBUSY },
		{ CNI_E_LIMITED, -EBUSY },  { CNI_E_INTERNAL, -EINVAL },
	};
	struct err e;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_int_equal(err_cni(&e, cases[i].cni, "rule %d", 7), cases[i].result);
		assert_int_equal(e.cni_code, cases[i].cni);
		assert_int_equal(e.errnum, -cases[i].result);
		assert_string_equal(e.msg, "rule 7");
		assert_int_equal(err_cni(NULL, cases[i].cni, "rule"), cases[i].result);
	}
}

static void wrapping_only_prepends_the_context(void **state)
{
	struct err e;

	(void)state;
	(void)err_cni(&e, CNI_E_AGAIN, "busy");
	err_detail(&e, "held by %d", 12);
	assert_int_equal(err_wrap(&e, -EAGAIN, "lock %s", "a"), -EAGAIN);
	assert_int_equal(err_wrap(&e, -EAGAIN, "add"), -EAGAIN);
	assert_string_equal(e.msg, "add: lock a: busy");
	assert_string_equal(e.details, "held by 12");
	assert_int_equal(e.errnum, EAGAIN);
	assert_int_equal(e.cni_code, CNI_E_AGAIN);
}

static bool ends_with(const char *text, const char *end)
{
	return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

static void a_long_name_does_not_push_out_the_reason(void **)
{
	static char name[10001];
	struct err e;

	memset(name, 'x', sizeof(name) - 1);
	(void)err_msg(&e, ENOENT, "network %s not found, nor is %s there", name, name);
	assert_memory_equal(e.msg, "network xxx", 11);
	assert_non_null(strstr(e.msg, "x not found, nor is x"));
	assert_true(ends_with(e.msg, "x there"));
	(void)err_sys(&e, EIO, "read %s", name);
	for (int i = 0; i < 10; i++)
		(void)err_wrap(&e, -EIO, "context %s", name);
	assert_memory_equal(e.msg, "context xxx", 11);
	assert_true(ends_with(e.msg, "x: Input/output error"));
}

static void a_shortened_message_is_still_utf8(void **)
{
	static const char *const units[] = { "\xe2\x82\xac", "\xe2\x82\xac " };
	struct err e;

	for (size_t i = 0; i < 2 * 4; i++) {
		char name[4001] = "";

		for (int k = 0; k < 1000; k++)
			strcat(name, units[i % 2]);
		(void)err_msg(&e, EINVAL, "%.*s%s%.*s is bad", (int)i / 2, "abc", name, (int)i / 2,
			      "abc");
		assert_true(ends_with(e.msg, " is bad"));
		for (const char *c = e.msg; *c; c++)
			if (*c & 0x80) {
				assert_memory_equal(c, units[0], 3);
				c += 2;
			}
	}
}

static void details_that_do_not_fit_are_cut_at_their_end(void **)
{
	struct err e = { 0 };

	for (size_t i = 0; i < sizeof(e.details); i++)
		err_detail(&e, "%zu", i);
	assert_int_equal(strlen(e.details), sizeof(e.details) - 1);
	assert_memory_equal(e.details, "0; 1; 2; 3", 10);
}

static void details_never_overflow_the_buffer(void **state)
{
	char text[sizeof(((struct err *)0)->details)];
	struct err e;

	(void)state;
	for (size_t len = sizeof(text) - 5; len < sizeof(text); len++) {
		(void)err_cni(&e, CNI_E_CHECK, "differs");
		memset(text, 'x', len);
		text[len] = '\0';
		err_detail(&e, "%s", text);
		err_detail(&e, "%s", "more");
		assert_in_range(strlen(e.details), len, sizeof(e.details) - 1);
		assert_memory_equal(e.details, text, len);
	}
}

static void a_new_error_clears_the_previous_details(void **state)
{
	struct err e = { 0 };

	(void)state;
	err_detail(&e, "old");
	(void)err_sys(&e, EIO, "new");
	assert_string_equal(e.details, "");
}

static void a_second_error_becomes_a_detail_of_the_first(void **state)
{
	struct err e = { 0 }, step_error = { 0 };
	int r = 0;

	(void)state;
	assert_int_equal(err_keep_first(r, &e, 0, &step_error), 0);
	r = err_keep_first(r, &e, err_sys(&step_error, ENOENT, "one"), &step_error);
	assert_int_equal(r, -ENOENT);
	r = err_keep_first(r, &e, 0, &step_error);
	r = err_keep_first(r, &e, err_cni(&step_error, CNI_E_CONFIG, "two"), &step_error);
	r = err_keep_first(r, &e, err_sys(&step_error, EIO, "three"), &step_error);
	assert_int_equal(r, -ENOENT);
	assert_string_equal(e.msg, "one: No such file or directory");
	assert_string_equal(e.details, "two; three: Input/output error");
}

static void the_first_error_code_is_returned_without_a_struct_err(void **state)
{
	struct err step_error = { 0 };

	(void)state;
	assert_int_equal(err_keep_first(0, NULL, err_sys(&step_error, EIO, "one"), &step_error),
			 -EIO);
	assert_int_equal(err_keep_first(-ENOENT, NULL, -EIO, &step_error), -ENOENT);
	assert_int_equal(err_wrap(NULL, -EPERM, "context"), -EPERM);
	err_detail(NULL, "nobody");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_error_of_a_failed_call_contains_the_text_of_its_errno),
		cmocka_unit_test(an_errno_of_0_is_still_a_failure),
		cmocka_unit_test(each_cni_code_has_an_errno_to_branch_on),
		cmocka_unit_test(wrapping_only_prepends_the_context),
		cmocka_unit_test(a_long_name_does_not_push_out_the_reason),
		cmocka_unit_test(a_shortened_message_is_still_utf8),
		cmocka_unit_test(details_that_do_not_fit_are_cut_at_their_end),
		cmocka_unit_test(details_never_overflow_the_buffer),
		cmocka_unit_test(a_new_error_clears_the_previous_details),
		cmocka_unit_test(a_second_error_becomes_a_detail_of_the_first),
		cmocka_unit_test(the_first_error_code_is_returned_without_a_struct_err),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
