/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service_merge_test - merging of concurrent changes to a service's settings */
#include "tests/unit/json_text.h"

#include <errno.h>

#include "lib/base/err.h"
#include "netd/model/service-def.h"

#define TCP(published, target)                                                                     \
	"{'protocol': 'tcp', 'publishedPort': " #published ", 'targetPort': " #target "}"
#define CHOSEN(published, target)                                                                  \
	"{'protocol': 'tcp', 'publishedPort': " #published ", 'targetPort': " #target              \
	", 'chosen': true}"

static struct err err;

struct merge_case {
	const char *before, *after, *now;
	int result;
	const char *then;
};

static void assert_merge(const struct merge_case *c)
{
	AUTO_JSON json_t *before = json_of_text(c->before);
	AUTO_JSON json_t *after = json_of_text(c->after);
	AUTO_JSON json_t *now = json_of_text(c->now);

	assert_int_equal(service_merge_settings(before, after, now, &err), c->result);
	if (c->then)
		assert_json(now, c->then);
	assert_json(before, c->before);
	assert_json(after, c->after);
}

static void concurrent_changes_are_both_applied(void **state)
{
	static const struct merge_case cases[] = {
		/* Ports, which stay in order. */
		{ "{'ports': [" TCP(1, 80) "]}", "{'ports': [" TCP(1, 80) ", " TCP(2, 80) "]}",
		  "{'ports': [" TCP(1, 80) ", " TCP(3, 80) "]}", 1,
		  "{'ports': [" TCP(1, 80) ", " TCP(3, 80) ", " TCP(2, 80) "]}" },
		{ "{'ports': [" TCP(1, 80) ", " TCP(2, 80) "]}", "{'ports': [" TCP(2, 80) "]}",
		  "{'ports': [" TCP(1, 80) "]}", 1, "{'ports': []}" },
		/* Labels: one new, one changed, one removed. */
		{ "{'labels': {'a': '1', 'b': '1'}}", "{'labels': {'a': '2', 'c': '1'}}",
		  "{'labels': {'a': '1', 'b': '1', 'd': '1'}}", 1,
		  "{'labels': {'a': '2', 'c': '1', 'd': '1'}}" },
		/* Separate parts of one value. */
		{ "{'health': {'port': 80, 'retries': 3}}",
		  "{'health': {'port': 81, 'retries': 3}}",
		  "{'health': {'port': 80, 'retries': 5}}", 1,
		  "{'health': {'port': 81, 'retries': 5}}" },
		/* Both sides made the same change. */
		{ "{'affinity': false}", "{'affinity': true}", "{'affinity': true}", 0, NULL },
		{ "{'ports': []}", "{'ports': [" TCP(2, 80) "]}", "{'ports': [" TCP(2, 80) "]}", 0,
		  NULL },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_merge(&cases[i]);
}

static void two_ports_with_the_same_number_are_distinguished(void **state)
{
	static const struct merge_case cases[] = {
		/* netd chose the port number on this side, on the other side, or on both. */
		{ "{'ports': []}", "{'ports': [" CHOSEN(2, 81) "]}", "{'ports': [" TCP(2, 80) "]}",
		  1, "{'ports': [" TCP(2, 80) ", " CHOSEN(0, 81) "]}" },
		{ "{'ports': []}", "{'ports': [" TCP(2, 81) "]}", "{'ports': [" CHOSEN(2, 80) "]}",
		  1, "{'ports': [" CHOSEN(0, 80) ", " TCP(2, 81) "]}" },
		{ "{'ports': []}", "{'ports': [" CHOSEN(2, 81) "]}",
		  "{'ports': [" CHOSEN(2, 80) "]}", 1,
		  "{'ports': [" CHOSEN(2, 80) ", " CHOSEN(0, 81) "]}" },
		/* The user chose both. */
		{ "{'ports': []}", "{'ports': [" TCP(2, 81) "]}", "{'ports': [" TCP(2, 80) "]}",
		  -EINVAL, NULL },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_merge(&cases[i]);
	assert_non_null(strstr(err.msg, "tcp/2"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(concurrent_changes_are_both_applied),
		cmocka_unit_test(two_ports_with_the_same_number_are_distinguished),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
