/* SPDX-License-Identifier: GPL-2.0-or-later */
/* json_stream_test - incremental parsing of an object's members, wherever the input is split */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "kubernetes/api/json-stream.h"

struct lab {
	char said[512];
};

static void on_member(void *ctx, const char *key, char *text, size_t len)
{
	struct lab *l = ctx;
	size_t at = strlen(l->said);

	snprintf(l->said + at, sizeof(l->said) - at, "%s=%.*s;", key, (int)len, text);
}

/* Feed the input in two chunks, split at every offset; unconsumed bytes are fed again. */
static void check(const char *text, bool whole, const char *said)
{
	size_t len = strlen(text);
	char copy[512];

	for (size_t cut = 0; cut <= len; cut++) {
		struct lab l = { 0 };
		struct json_stream p = { .on_value = on_member, .ctx = &l, .list_key = "items" };
		size_t n;

		strcpy(copy, text);
		n = json_stream_feed(&p, copy, cut);
		assert_in_range(n, 0, cut);
		n += json_stream_feed(&p, copy + n, len - n);
		assert_string_equal(l.said, said);
		assert_int_equal(p.state == JSON_STREAM_END, whole);
		assert_int_equal(n == len, whole);
	}
}

static void members_are_found_wherever_the_input_is_split(void **state)
{
	(void)state;
	check("{\"kind\":\"L\",\"metadata\":{\"v\":\"]}\\\"\\\\\"},\"items\":[{\"a\":[{},1]},{}],"
	      "\"n\":-1.5e3}",
	      true,
	      "kind=\"L\";metadata={\"v\":\"]}\\\"\\\\\"};items={\"a\":[{},1]};items={};n=-1.5e3;");
	check(" { \"items\" : null , \"b\" : [ ] }\n", true, "items=null;b=[ ];");
	check("{\"items\":[]}", true, "");
	check("{\"items\":[{}, {\"a\":", false, "items={};");
	check("{\"items\":]", false, "");
	check("nothing", false, "");
}

/* Mostly invalid JSON: the parser must not read past the end, and the split must not matter. */
static void invalid_input_parses_the_same_wherever_it_is_split(void **state)
{
	static const char letters[] = "{}[]{}\"\"::,,\\a1 ";
	uint32_t random = 1;

	(void)state;
	for (int i = 0; i < 100000; i++) {
		struct lab whole = { 0 }, parts = { 0 };
		struct json_stream p = { .on_value = on_member, .ctx = &whole, .list_key = "a" };
		struct json_stream q = { .on_value = on_member, .ctx = &parts, .list_key = "a" };
		char text[25] = "{\"a\":";
		size_t len = sizeof(text) - 1, cut, n;

		for (size_t at = i % 2 ? 0 : 5; at < len; at++) {
			random = random * 1103515245 + 12345;
			text[at] = letters[(random >> 16) % (sizeof(letters) - 1)];
		}
		cut = (random >> 8) % len;
		n = json_stream_feed(&q, text, cut);
		assert_in_range(n, 0, cut);
		n += json_stream_feed(&q, text + n, len - n);
		assert_int_equal(json_stream_feed(&p, text, len), n);
		assert_string_equal(parts.said, whole.said);
		assert_int_equal(p.state, q.state);
	}
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(members_are_found_wherever_the_input_is_split),
		cmocka_unit_test(invalid_input_parses_the_same_wherever_it_is_split),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
