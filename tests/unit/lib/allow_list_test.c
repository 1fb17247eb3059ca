/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow_list_test - the text and JSON forms of a network's allow-lists */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/allow-list.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"

static void lists_have_one_canonical_text_that_survives_json(void **)
{
	static const struct {
		const char *text, *canonical;
		enum allow_direction direction;
	} cases[] = {
		{ "none", "none" },
		{ " all\n", "all" },
		{ "\ufeff# saved by Notepad\r\nlan:80\u00a0\r\n\u200bdns", "lan:80,dns" },
		{ "lan # a\rexcept=10.0.0.1 # b\u2028dns # c\xc2\x85host # d\u2029internet\r",
		  "lan,except=10.0.0.1,dns,host,internet" },
		{ "# nothing, yet\r\nnone # all\n#", "none" },
		{ "#\nlan # dns, host\n\t#internet\nhost:22,#dns", "lan,host:22" },
		{ "internet, lan host:22/tcp,dns,internet", "internet,lan,host:22,dns" },
		{ "10.0.0.1/32:53-53/UDP,10.0.0.1:53/udp", "10.0.0.1:53/udp" },
		{ "10.0.0.0/8/tcp,internet/icmp", "10.0.0.0/8/tcp,internet/icmp" },
		{ "2001:DB8::1,2001:db8::1/128:443", "2001:db8::1,[2001:db8::1]:443" },
		{ "[2001:db8::/32]:1-65535/sctp", "2001:db8::/32:1-65535/sctp" },
		{ "except=[fd00::1]:25,except=10.1.0.0/16",
		  "except=[fd00::1]:25,except=10.1.0.0/16" },
		{ "dev=wg0:443,dev=eth0.10", "dev=wg0:443,dev=eth0.10" },
		{ "PyPI.Example.:443,*.example.com", "pypi.example:443,*.example.com" },
		{ "lan=Git.Corp.:22,git.corp:22,lan=git.corp:22/tcp,lan=nas.lan/udp",
		  "lan=git.corp:22,git.corp:22,lan=nas.lan/udp" },
		{ "dev=wg0,dev=eth0.10:53/udp", "dev=wg0,dev=eth0.10:53/udp", ALLOW_INGRESS },
		{ "any:443,192.0.2.0/24,except=192.0.2.7", "any:443,192.0.2.0/24,except=192.0.2.7",
		  ALLOW_INGRESS },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO(allow_list_clear) struct allow_list list = { 0 }, again = { 0 };
		AUTO_FREE char *text = NULL, *text_again = NULL;
		AUTO_JSON json_t *rules = NULL;

		assert_int_equal(allow_list_parse(cases[i].text, cases[i].direction, &list, NULL),
				 0);
		text = allow_list_format(&list);
		assert_string_equal(text, cases[i].canonical);
		rules = allow_list_to_json(&list, cases[i].direction);
		assert_int_equal(allow_json_has_keywords(rules), list.restricts_traffic);
		assert_int_equal(allow_list_from_json(rules, cases[i].direction, &again, NULL), 0);
		text_again = allow_list_format(&again);
		assert_string_equal(text_again, text);
	}
}

static void invalid_lists_are_refused_with_the_reason(void **)
{
	static const struct {
		const char *text, *reason;
		enum allow_direction direction;
	} cases[] = {
		{ " , ", "write none" },
		{ "# lan\n", "write none" },
		{ "lan#x,except=10.0.0.1", "use a CIDR, internet" },
		{ "https://a.example", "write a.example:443" },
		{ "http://a.example/simple/", "write a.example:80" },
		{ "https://a.example:8443/x", "write a.example:8443" },
		{ "ssh://[2001:db8::1]", "write [2001:db8::1]:PORT" },
		{ ".example.com:443", "write *.example.com:443 and example.com:443" },
		{ "a.example:80,443", "a port needs an entry of its own" },
		{ "localhost:5432", "write host:5432" },
		{ "local:5432", "use a CIDR, internet" },
		{ "none,lan", "none cannot be combined" },
		{ "lan,all", "all cannot be combined" },
		{ "interent", "use a CIDR, internet" },
		{ "network", "use a CIDR, internet" },
		{ "10.0.0.1/8", "host bits" },
		{ "10.0.0.256", "not an IP address" },
		{ "10.0.0.0/33", "not an IP address" },
		{ "[::1", "not an IP address" },
		{ "lan:0", "1 to 65535" },
		{ "lan:", "1 to 65535" },
		{ "lan:65536", "1 to 65535" },
		{ "lan:90-80", "1 to 65535" },
		{ "lan:80/icmp", "a port needs" },
		{ "lan/gre", "tcp, udp, sctp or icmp" },
		{ "dns:53", "takes no port" },
		{ "dev=wg*", "interface name" },
		{ "dev=sixteen-letters-", "interface name" },
		{ "except=lan", "not an IP address" },
		{ "a.*.example.com", "such as" },
		{ "a..example.com", "such as" },
		{ "lan=*.corp.example", "no wildcard" },
		{ "lan=10.0.0.0/8:443", "needs no lan=" },
		{ "lan=[fd00::1]:443", "needs no lan=" },
		{ "lan=registry:443", "with its domain" },
		{ "lan=", "with its domain" },
		{ "lan=lan=a.example", "with its domain" },
		{ "lan=host.docker.internal:5432", "write host:PORT" },
		{ "lan=a.example", "a client is", ALLOW_INGRESS },
		{ "any", "stands for clients" },
		{ "lan:1\u20132", "character 6 is U+2013 (a typographic dash" },
		{ "internet", "a client is", ALLOW_INGRESS },
		{ "example.com", "a client is", ALLOW_INGRESS },
		{ "dev=wg*", "an interface name", ALLOW_INGRESS },
		{ "everyone", "a client is", ALLOW_INGRESS },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct allow_list list = { 0 };
		struct err e = { 0 };

		if (allow_list_parse(cases[i].text, cases[i].direction, &list, &e) != -EINVAL ||
		    !strstr(e.msg, cases[i].reason))
			fail_msg("%s: %s", cases[i].text, e.msg);
	}
}

static void json_rules_that_could_open_too_much_are_refused(void **)
{
	static const char *const cases[] = {
		"[{\"to\":\"lan\",\"prot\":\"tcp\"}]",
		"[{\"to\":\"lan\",\"port\":80}]",
		"[{\"to\":\"lan\",\"cidr\":\"10.0.0.0/8\"}]",
		"[{\"to\":null}]",
		"[{\"from\":\"any\"}]",
		"[{\"to\":\"network\",\"protocol\":\"tcp\"}]",
		"[{\"to\":\"lan\",\"protocol\":\"tcp\",\"port\":-1}]",
		"[\"lan\"]",
		"{}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *rules = json_loads(cases[i], 0, NULL);
		struct allow_list list = { 0 };

		assert_non_null(rules);
		assert_int_equal(allow_list_from_json(rules, ALLOW_EGRESS, &list, NULL), -EINVAL);
	}
}

/* Parse @n entries such as "PREFIX1", and then an invalid one if @ends_badly. */
static int parse_numbered(const char *prefix, size_t n, bool ends_badly, struct err *e)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	AUTO_FREE char *text = xcalloc(n + 1, 32);
	char *end = text;

	for (size_t i = 1; i <= n; i++)
		end += sprintf(end, "%s%zu,", prefix, i);
	*end = ends_badly ? '?' : '\0';

	return allow_list_parse(text, ALLOW_EGRESS, &list, e);
}

static void parsing_stops_at_the_limits(void **)
{
	struct err e = { 0 };

	assert_int_equal(parse_numbered("lan:", ALLOW_MAX_ENTRIES, false, &e), 0);
	assert_int_equal(parse_numbered("lan:", ALLOW_MAX_ENTRIES, true, &e), -EINVAL);
	assert_non_null(strstr(e.msg, "more than 256 entries"));
	assert_int_equal(parse_numbered("example.com:", ALLOW_MAX_NAMES, false, &e), 0);
	assert_int_equal(parse_numbered("example.com:", ALLOW_MAX_NAMES + 1, true, &e), -EINVAL);
	assert_non_null(strstr(e.msg, "more than 128 names"));
}

static void a_wildcard_covers_only_the_names_below_it(void **)
{
	struct allow_entry wildcard, exact;

	assert_int_equal(allow_entry_parse("*.example.com", ALLOW_EGRESS, &wildcard, NULL), 0);
	assert_int_equal(allow_entry_parse("example.com", ALLOW_EGRESS, &exact, NULL), 0);
	assert_true(allow_entry_matches_name(&wildcard, "a.B.Example.com"));
	assert_false(allow_entry_matches_name(&wildcard, "example.com"));
	assert_false(allow_entry_matches_name(&wildcard, "badexample.com"));
	assert_true(allow_entry_matches_name(&exact, "EXAMPLE.com"));
	assert_false(allow_entry_matches_name(&exact, "a.example.com"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(lists_have_one_canonical_text_that_survives_json),
		cmocka_unit_test(invalid_lists_are_refused_with_the_reason),
		cmocka_unit_test(json_rules_that_could_open_too_much_are_refused),
		cmocka_unit_test(parsing_stops_at_the_limits),
		cmocka_unit_test(a_wildcard_covers_only_the_names_below_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
