/* SPDX-License-Identifier: GPL-2.0-or-later */
/* json_lenient_test - parsing of third-party JSON that contains a NUL, a huge integer or deep nesting */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-lenient.h"

#define SHOWN "\xef\xbf\xbd" /* U+FFFD */

static void a_nul_in_strings_and_keys_is_read(void **state)
{
	static const struct {
		const char *text, *read; /* NULL: invalid JSON */
	} cases[] = {
		{ "[\"a\"]", "[\"a\"]" },
		{ "[\"a\\u0000b\"]", "[\"a" SHOWN "b\"]" },
		{ "{\"\\u0000\":{\"k\\u0000\":\"\\u0000\"}}",
		  "{\"" SHOWN "\":{\"k" SHOWN "\":\"" SHOWN "\"}}" },
		/* An escaped backslash followed by plain letters. */
		{ "[\"\\\\u0000\"]", "[\"\\\\u0000\"]" },
		{ "[\"\\\\u0000\\\\\\u0000\"]", "[\"\\\\u0000\\\\" SHOWN "\"]" },
		{ "[\"\\u0000\"", NULL },
		{ "[\"\\u000", NULL },
		{ "", NULL },
		{ "[9223372036854775807,9223372036854775808,-9223372036854775809,7]",
		  "[9223372036854775807,9223372036854775807,-9223372036854775808,7]" },
		{ "[\"\\\"18446744073709551613\",18446744073709551613,\"\\u0000\"]",
		  "[\"\\\"18446744073709551613\",9223372036854775807,\"" SHOWN "\"]" },
		{ "[0.50000000000000000000000,true,100000000000000000000000]",
		  "[0.5,true,9223372036854775807]" },
		{ "[18446744073709551613", NULL },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_FREE char *text = strdup(cases[i].text), *again = strdup(cases[i].text);
		AUTO_JSON json_t *doc = json_load_lenient(text, strlen(text), NULL),
				 *of_file = NULL;
		AUTO_FREE char *read = doc ? json_dumps(doc, JSON_COMPACT) : NULL;
		FILE *f = tmpfile();

		if (!cases[i].read)
			assert_null(read);
		else
			assert_string_equal(read, cases[i].read);
		fputs(again, f);
		rewind(f);
		of_file = json_load_lenient_file(f);
		assert_true(of_file ? json_equal(of_file, doc) : !doc);
		fclose(f);
	}
}

/* The innermost string has brackets and an escaped quote, which must not count as nesting. */
static void the_fields_around_a_deep_value_are_read(void **state)
{
	static const int pairs[] = { 999, 1023, 1024, 1050, 50000 }; /* of levels */

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
		AUTO_JSON json_t *doc = NULL;
		AUTO_FREE char *text = NULL, *cut = NULL;
		const char *before, *after;
		size_t len;
		FILE *f = open_memstream(&text, &len);

		fputs("{\"before\":\"[{\",\"deep\":", f);
		for (int k = 0; k < pairs[i]; k++)
			fputs("{\"a\":[", f);
		fputs("\"]}\\\"]\\\\\"", f);
		for (int k = 0; k < pairs[i]; k++)
			fputs("]}", f);
		fputs(",\"after\":\"b\"}", f);
		fclose(f);
		cut = strdup(text);
		assert_null(json_load_lenient(cut, len / 2, NULL));
		doc = json_load_lenient(text, len, NULL);
		assert_int_equal(json_unpack(doc, "{s:s, s:{}, s:s}", "before", &before, "deep",
					     "after", &after),
				 0);
		assert_string_equal(before, "[{");
		assert_string_equal(after, "b");
	}
}

/*
 * The file is the unedited response of dockerd 29.7.2 to GET /networks/dual, with a container "app", after
 * docker network create -d heddle --ipv6 --subnet 10.6.0.0/24 --subnet fd00:6::/64 dual
 */
static void a_network_of_docker_29_is_read(void **state)
{
	FILE *f = fopen("tests/unit/lib/docker-29-network.json", "re");
	AUTO_JSON json_t *doc = NULL;
	const char *network, *container;
	json_int_t available;

	(void)state;
	assert_non_null(f);
	doc = json_load_lenient_file(f);
	fclose(f);
	assert_int_equal(
		json_unpack(doc, "{s:s, s:{s:{s:s}}, s:{s:{s:{s:{s:I}}}}}", "Name", &network,
			    "Containers",
			    "3a97948fe8acae0a782497f52f705e4fcc5e029ca8c81e4be66e2e7d5ee40635",
			    "Name", &container, "Status", "IPAM", "Subnets", "fd00:6::/64",
			    "DynamicIPsAvailable", &available),
		0);
	assert_string_equal(network, "dual");
	assert_string_equal(container, "app");
	assert_int_equal(available, INT64_MAX);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_nul_in_strings_and_keys_is_read),
		cmocka_unit_test(the_fields_around_a_deep_value_are_read),
		cmocka_unit_test(a_network_of_docker_29_is_read),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
