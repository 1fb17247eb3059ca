/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * name_vni_subnet_conflict_test - conflicts between two networks, and their deterministic
 * resolution
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "netd/networks/private.h"
#include "tests/unit/addresses.h"

struct net {
	const char *name;
	uint32_t vni;
	const char *subnets[NETWORK_DEF_SUBNETS];
};

/* Borrows from @t and @subnets. */
static struct network_def def_of(const struct net *t,
				 struct network_subnet subnets[NETWORK_DEF_SUBNETS])
{
	struct network_def d = { .vni = t->vni };

	d.net.name = (char *)t->name;
	d.net.subnets = subnets;
	for (; d.net.n_subnets < NETWORK_DEF_SUBNETS && t->subnets[d.net.n_subnets];
	     d.net.n_subnets++)
		subnets[d.net.n_subnets] =
			(struct network_subnet){ .subnet = net_of(t->subnets[d.net.n_subnets]) };

	return d;
}

static void two_networks_conflict_if_they_share_a_name_a_vni_or_a_subnet(void **state)
{
	static const struct net warp = { "warp", 4096, { "10.1.0.0/24", "fd01::/64" } };
	static const struct {
		struct net other;
		const char *said[CONFLICTS]; /* what it shares with warp */
	} cases[] = {
		{ { "weft", 4097, { "10.2.0.0/24", "fd02::/64" } }, { NULL } },
		{ { "warp", 4097, { "10.2.0.0/24" } }, { "its name" } },
		{ { "weft", 4096, { "10.2.0.0/24" } }, { NULL, "the VNI 4096" } },
		{ { "weft", 4097, { "10.1.0.128/25" } }, { NULL, NULL, "the subnet 10.1.0.0/24" } },
		{ { "weft", 4097, { "10.0.0.0/8" } }, { NULL, NULL, "the subnet 10.1.0.0/24" } },
		{ { "weft", 4097, { "fd01::/48" } }, { NULL, NULL, "the subnet fd01::/64" } },
		{ { "warp", 4096, { "10.1.0.0/24" } },
		  { "its name", "the VNI 4096", "the subnet 10.1.0.0/24" } },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct network_subnet a[NETWORK_DEF_SUBNETS], b[NETWORK_DEF_SUBNETS];
		const struct network_def x = def_of(&warp, a), y = def_of(&cases[i].other, b);
		char text[CONFLICT_TEXT];

		for (int what = 0; what < CONFLICTS; what++) {
			bool is = cases[i].said[what] != NULL;

			assert_int_equal(conflict_between_networks(what, &x, &y, text), is);
			if (is)
				assert_string_equal(text, cases[i].said[what]);
			assert_int_equal(conflict_between_networks(what, &y, &x, text), is);
		}
	}
}

static void single_host_networks_have_no_vni(void **state)
{
	struct network_subnet a[NETWORK_DEF_SUBNETS], b[NETWORK_DEF_SUBNETS];
	const struct net warp = { "warp", 0, { "10.1.0.0/24" } };
	const struct net weft = { "weft", 0, { "10.2.0.0/24" } };
	const struct network_def x = def_of(&warp, a), y = def_of(&weft, b);
	char text[CONFLICT_TEXT];

	(void)state;
	assert_false(conflict_between_networks(CONFLICT_VNI, &x, &y, text));
}

static void the_older_network_wins_a_conflict_and_then_the_lower_id(void **state)
{
	const struct conflict_age old = { 100, { { 9 } } }, young = { 101, { { 1 } } };
	const struct conflict_age low = { 101, { { 0, 5 } } };

	(void)state;
	assert_true(conflict_older_wins(&old, &young));
	assert_false(conflict_older_wins(&young, &old));
	assert_true(conflict_older_wins(&low, &young));
	assert_false(conflict_older_wins(&young, &low));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(two_networks_conflict_if_they_share_a_name_a_vni_or_a_subnet),
		cmocka_unit_test(single_host_networks_have_no_vni),
		cmocka_unit_test(the_older_network_wins_a_conflict_and_then_the_lower_id),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
