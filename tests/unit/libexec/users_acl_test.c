/* SPDX-License-Identifier: GPL-2.0-or-later */
/* users_acl_test - the permissions that the administrator's ACL file grants to a user */
#include "host/users/users-acl.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "libexec/users/caller.h"

static bool is_developer(const char *group, const void *data)
{
	(void)data;

	return strcmp(group, "developers") == 0;
}

static const struct users_acl_user alice = { .name = "alice", .is_in_group = is_developer };

static int find_permission(const char *text, const char *network, struct users_acl_grant *ret,
			   struct err *e)
{
	return users_acl_find_grant(text, &alice, network, ret, e);
}

static void the_first_line_for_a_user_and_network_wins(void **state)
{
	static const struct {
		const char *text;
		int found;
		unsigned int interfaces;
	} cases[] = {
		{ "", 0, 0 },
		{ "# alice web\n", 0, 0 },
		{ "bob web\nalice lab\n", 0, 0 },
		{ "alicea web\nalic web\nALICE web\n", 0, 0 },
		{ "alice webs\nalice we\nalice Web\n", 0, 0 },
		{ "alice\nweb\n", 0, 0 },
		{ "@admins web\n", 0, 0 },
		{ "developers web\n", 0, 0 },
		{ "alice web", 1, USERS_ACL_DEFAULT_INTERFACES },
		{ "  alice\t web \r\n", 1, USERS_ACL_DEFAULT_INTERFACES },
		{ "@developers web interfaces=3 # three\n", 1, 3 },
		{ "bob web interfaces=1\nalice web interfaces=0\nalice web\n", 1, 0 },
		{ "alice web interfaces=65535\nalice web no\n", 1, 65535 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct users_acl_grant grant = { .max_interfaces = 0 };
		int r = find_permission(cases[i].text, "web", &grant, NULL);

		if (r != cases[i].found || grant.max_interfaces != cases[i].interfaces)
			fail_msg("%s: %d, %u interfaces", cases[i].text, r, grant.max_interfaces);
	}
}

static void a_line_has_subnets_to_choose_from(void **state)
{
	struct users_acl_grant grant = { .max_interfaces = 0 };
	struct ip_addr ip;

	(void)state;
	assert_int_equal(find_permission("alice web addresses=10.90.0.64/26 interfaces=2 "
					 "addresses=fd00::/64",
					 "web", &grant, NULL),
			 1);
	assert_int_equal(grant.max_interfaces, 2);
	assert_int_equal(ip_parse("10.90.0.70", &ip), 0);
	assert_true(ip_net_contains(&grant.allowed_addresses[0], &ip));
	assert_int_equal(ip_parse("fd00::70", &ip), 0);
	assert_true(ip_net_contains(&grant.allowed_addresses[1], &ip));
	assert_false(ip_is_set(&grant.allowed_addresses[2].addr));
}

#define THREE " addresses=10.0.0.0/8 addresses=10.0.0.0/8 addresses=10.0.0.0/8"
#define NINE  THREE THREE THREE

static void an_invalid_line_allows_nothing(void **state)
{
	static const struct {
		const char *text, *words;
	} cases[] = {
		{ "alice web ports=80\nalice web\n", "line 1: \"ports=80\" is unknown" },
		{ "\nalice web Interfaces=1\n", "line 2: \"Interfaces=1\"" },
		{ "alice web interfaces=", "not a number" },
		{ "alice web interfaces=-1", "not a number" },
		{ "alice web interfaces=65536", "not a number" },
		{ "alice web interfaces=99999999999999999999", "not a number" },
		{ "alice web interfaces=2x", "not a number" },
		{ "alice web addresses=", "not a subnet" },
		{ "alice web addresses=10.90.0.7", "not a subnet" },
		{ "alice web addresses=10.90.0.0/33", "not a subnet" },
		{ "alice web addresses=10.90.0.0/24,10.91.0.0/24", "not a subnet" },
		{ "alice web" NINE, "limit of 8" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct users_acl_grant grant = { .max_interfaces = 7 };
		struct err e = { 0 };

		assert_int_equal(find_permission(cases[i].text, "web", &grant, &e), -EINVAL);
		assert_int_equal(grant.max_interfaces, 7);
		if (!strstr(e.msg, cases[i].words))
			fail_msg("%s: %s", cases[i].text, e.msg);
	}
}

static void an_empty_group_name_is_not_gid_0(void **state)
{
	gid_t groups[] = { 0 };
	const struct caller caller = { .groups = groups, .n_groups = 1 };

	(void)state;
	assert_true(caller_is_in_group("0", &caller));
	assert_false(caller_is_in_group("", &caller));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_first_line_for_a_user_and_network_wins),
		cmocka_unit_test(a_line_has_subnets_to_choose_from),
		cmocka_unit_test(an_invalid_line_allows_nothing),
		cmocka_unit_test(an_empty_group_name_is_not_gid_0),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
