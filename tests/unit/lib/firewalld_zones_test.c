/* SPDX-License-Identifier: GPL-2.0-or-later */
/* firewalld_zones_test - which configurations of firewalld make a container need zone sources */
#include "lib/firewall/coexist/firewalld-zones.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"

#define ACTIVE(zone, key, item) "{'active': {'" zone "': {'" key "': ['" item "']}}}"
#define SETTING(zone, member)	"{'zones': {'" zone "': {" member "}}}"
#define POLICY(from, to, member)                                                                   \
	"{'policies': {'p': {'ingress_zones': ['" from "'], 'egress_zones': ['" to "'], " member   \
	"}}}"
#define IPSET(entries)                                                                             \
	"{'active': {'work': {'sources': ['ipset:s']}}, 'ipsets': {'ipset:s': [" entries "]}}"

static const char stock[] =
	"{'active': {'heddle': {'interfaces': ['hb-+']}}, 'zones': {"
	"'heddle': {'target': 'ACCEPT', 'forward': true, 'masquerade': false},"
	"'trusted': {'target': 'ACCEPT', 'forward': true, 'egress_priority': 0}}}";

static const struct {
	const char *change;
	const char *reason; /* a part of it; NULL: no source is needed */
} rows[] = {
	{ "{}", NULL },
	{ ACTIVE("heddle", "interfaces", "hb-12"), NULL },
	{ ACTIVE("heddle", "interfaces", "hb-1"), "hb-12 is not in the zone heddle" },
	{ ACTIVE("dmz", "interfaces", "hb-123"), NULL },
	{ ACTIVE("dmz", "interfaces", "hb-12"), "in the zone dmz" },
	{ ACTIVE("dmz", "interfaces", "+"), "in the zone dmz" },
	{ SETTING("trusted", "'sources': ['10.0.0.0/8'], 'interfaces': ['wg0']"), NULL },
	{ SETTING("trusted", "'target': 'DROP'"), "trusted was changed (target)" },
	{ SETTING("trusted", "'forward': false"), "(forward)" },
	{ SETTING("trusted", "'egress_priority': -1"), "(egress_priority)" },
	{ SETTING("trusted", "'unknown': null"), "(unknown)" },
	{ SETTING("heddle", "'masquerade': true"), "heddle was changed (masquerade)" },
	{ SETTING("heddle", "'sources': ['192.0.2.1']"), "(sources)" },
	{ POLICY("trusted", "HOST", "'priority': -1"), "names the zone trusted" },
	{ POLICY("public", "heddle", "'priority': -1"), "names the zone heddle" },
	{ POLICY("trusted", "HOST", "'disable': true"), NULL },
	{ POLICY("ANY", "docker", "'priority': -1"), NULL },
	{ POLICY("ANY", "HOST", "'priority': 1"), NULL },
	{ POLICY("home", "public", "'priority': 1"), NULL },
	{ POLICY("ANY", "public", "'priority': 1"), "positive priority" },
	{ ACTIVE("trusted", "sources", "10.0.0.0/8"), NULL },
	{ ACTIVE("work", "sources", "10.2.0.0/16"), NULL },
	{ ACTIVE("work", "sources", "10.1.0.3"), NULL },
	{ ACTIVE("work", "sources", "10.1.0.2"), "zone work" },
	{ ACTIVE("work", "sources", "10.9.9.9/8"), "zone work" },
	{ ACTIVE("work", "sources", "10.0.0.0/255.0.0.0"), "zone work" },
	{ ACTIVE("work", "sources", "fd00::/8"), "zone work" },
	{ ACTIVE("work", "sources", "02:00:00:00:00:01"), "zone work" },
	{ IPSET("'192.0.2.0/24', '10.1.0.3'"), NULL },
	{ IPSET("'192.0.2.0/24', '10.1.0.0/24'"), "ipset:s" },
	{ IPSET("'10.1.0.1-10.1.0.9'"), "ipset:s" },
	{ IPSET(""), "ipset:s" },
};

/* Parse JSON that has single quotes. */
static json_t *parse(const char *text)
{
	AUTO_FREE char *copy = xstrdup(text);

	for (char *at = copy; *at; at++)
		if (*at == '\'')
			*at = '"';

	return json_loads(copy, 0, NULL);
}

static void each_change_has_its_reason(void **)
{
	struct ip_addr addrs[2];

	assert_int_equal(ip_parse("10.1.0.2", &addrs[0]), 0);
	assert_int_equal(ip_parse("fd00:1::2", &addrs[1]), 0);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *config = parse(stock), *change = parse(rows[i].change);
		AUTO_FREE char *reason = NULL;

		assert_int_equal(json_object_update_recursive(config, change), 0);
		reason = firewalld_zones_find_source_reason(config, "hb-12", addrs, 2);
		if (!reason != !rows[i].reason || (reason && !strstr(reason, rows[i].reason)))
			fail_msg("%s: %s", rows[i].change, reason ?: "no reason");
	}
}

static void a_failing_helper_keeps_the_sources(void **)
{
	AUTO_JSON json_t *config = firewalld_zones_read("false");
	AUTO_FREE char *reason = firewalld_zones_find_source_reason(config, "hb-12", NULL, 0);

	assert_non_null(reason);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_change_has_its_reason),
		cmocka_unit_test(a_failing_helper_keeps_the_sources),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
