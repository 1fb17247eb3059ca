/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subnet_selection_test - automatic selection of a network's subnet and gateway */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "host/networks/create.h"
#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"
#include "tests/unit/addresses.h"

static struct err err;

static void mark_used(struct pools *p, const char *text, bool on_link, int index)
{
	const struct pools_use u = { .net = net_of(text),
				     .must_not_overlap = on_link,
				     .ifindex = index };

	subnet_pools_mark_used(p, &u);
}

/* Pools of a host that has only its local /48. */
static struct pools default_pools(void)
{
	return (struct pools){ .ula_prefix = net_of("fd12:3456:789a::/48") };
}

static void assert_pick(const struct pools *p, uint8_t family, uint8_t len, const char *want)
{
	char text[IP_NET_STRLEN];
	struct ip_net net;

	if (subnet_pools_pick(p, family, len, &net, &err) < 0)
		fail_msg("%s", err.msg);
	assert_string_equal(ip_net_str(&net, text), want);
}

static void default_pools_avoid_those_of_the_engines(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	char want[IP_NET_STRLEN];
	struct ip_net net;

	(void)state;
	for (int i = 0; i < 256; i++) {
		snprintf(want, sizeof(want), "10.%d.%d.0/20", 48 + i / 16, i % 16 * 16);
		assert_pick(&p, AF_INET, 0, want);
		mark_used(&p, want, true, 0);
	}
	for (int i = 0; i < 256; i += 16) {
		snprintf(want, sizeof(want), "172.16.%d.0/20", i);
		assert_pick(&p, AF_INET, 0, want);
		mark_used(&p, want, true, 0);
	}
	assert_pick(&p, AF_INET, 0, "10.16.0.0/24");
	mark_used(&p, "10.16.0.0/24", true, 0);
	assert_pick(&p, AF_INET, 0, "10.16.1.0/24");
	mark_used(&p, "10.0.0.0/8", true, 0);
	assert_int_equal(subnet_pools_pick(&p, AF_INET, 0, &net, &err), -ENOSPC);
	assert_non_null(strstr(err.msg, "all predefined address pools have been fully subnetted"));
}

static void configured_pools_replace_the_defaults(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	struct ip_net net;

	(void)state;
	assert_int_equal(subnet_pools_parse(&p,
					    "# of the company\n\n10.9.0.0/23 size 24 # lab\r\n"
					    "10.77.0.0/16 size 20",
					    "pools", &err),
			 0);
	assert_pick(&p, AF_INET, 0, "10.9.0.0/24");
	assert_pick(&p, AF_INET, 26, "10.9.0.0/26");
	assert_pick(&p, AF_INET6, 0, "fd12:3456:789a::/64");
	mark_used(&p, "10.9.0.0/23", true, 0);
	assert_pick(&p, AF_INET, 0, "10.77.0.0/20");
	mark_used(&p, "10.0.0.0/8", true, 0);
	assert_int_equal(subnet_pools_pick(&p, AF_INET, 0, &net, &err), -ENOSPC);
	assert_int_equal(subnet_pools_parse(&p, "fd00:9::/48 size 64", "pools", &err), 0);
	assert_pick(&p, AF_INET6, 0, "fd00:9::/64");
}

static void a_pool_can_be_used_from_its_end(void **)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	const struct pools_range pool = { .supernet = net_of("fd00:9::/56"),
					  .subnet_len = 64,
					  .allocates_from_top = true };
	struct ip_net net;

	subnet_pools_add(&p, &pool);
	assert_pick(&p, AF_INET6, 0, "fd00:9:0:ff::/64");
	assert_pick(&p, AF_INET6, 60, "fd00:9:0:f0::/60");
	mark_used(&p, "fd00:9:0:ff::1/128", true, 0);
	assert_pick(&p, AF_INET6, 0, "fd00:9:0:fe::/64");
	mark_used(&p, "fd00:9:0:80::/57", true, 0);
	assert_pick(&p, AF_INET6, 0, "fd00:9:0:7f::/64");
	assert_pick(&p, AF_INET6, 120, "fd00:9:0:7f:ffff:ffff:ffff:ff00/120");
	mark_used(&p, "fd00:9::/57", true, 0);
	assert_int_equal(subnet_pools_pick(&p, AF_INET6, 0, &net, &err), -ENOSPC);
}

static void an_invalid_pool_line_is_reported(void **state)
{
	static const char *const bad[][2] = {
		{ "\n10.0.0.0/8", "pools:2: \"10.0.0.0/8\": expected NET size LEN" },
		{ "10.0.0.0/8 24", "expected NET size LEN" },
		{ "10.0.0.0/8 size 24 26", "expected NET size LEN" },
		{ "10.0.0.0/8 size 24, 10.1.0.0/16 size 26", "expected NET size LEN" },
		{ "10.0.0.1/8 size 24", "the subnet has host bits set" },
		{ "10.0.0.0/8 size 7", "the size must be from 8 to 30" },
		{ "10.0.0.0/8 size 31", "the size must be from 8 to 30" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		AUTO(subnet_pools_clear) struct pools p = default_pools();

		assert_int_equal(subnet_pools_parse(&p, bad[i][0], "pools", &err), -EINVAL);
		if (!strstr(err.msg, bad[i][1]))
			fail_msg("%s", err.msg);
	}
}

static void the_first_free_pool_is_used(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();

	(void)state;
	mark_used(&p, "10.48.0.0/20", true, 1);
	mark_used(&p, "10.48.32.0/20", true, 1);
	assert_pick(&p, AF_INET, 0, "10.48.16.0/20");
}

static void a_pool_that_overlaps_a_used_subnet_is_skipped(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();

	(void)state;
	mark_used(&p, "10.48.15.255/32", true, 0);
	mark_used(&p, "10.48.16.0/20", true, 1);
	mark_used(&p, "10.48.0.0/13", false, 1);
	assert_pick(&p, AF_INET, 0, "10.56.0.0/20");
}

static void a_subnet_of_the_requested_size_is_chosen(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	struct ip_net net;

	(void)state;
	assert_pick(&p, AF_INET, 24, "10.48.0.0/24");
	mark_used(&p, "10.48.0.0/24", true, 0);
	mark_used(&p, "10.48.1.0/25", true, 0);
	assert_pick(&p, AF_INET, 24, "10.48.2.0/24");
	assert_pick(&p, AF_INET, 14, "10.52.0.0/14");
	assert_int_equal(subnet_pools_pick(&p, AF_INET, 8, &net, &err), -ENOSPC);
}

static void ipv6_subnets_come_from_the_hosts_prefix(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();

	(void)state;
	assert_pick(&p, AF_INET6, 0, "fd12:3456:789a::/64");
	mark_used(&p, "fd12:3456:789a::/64", true, 0);
	assert_pick(&p, AF_INET6, 0, "fd12:3456:789a:1::/64");
	assert_pick(&p, AF_INET6, 80, "fd12:3456:789a:1::/80");
}

static void the_hosts_prefix_is_a_ula_derived_from_a_seed(void **state)
{
	struct ip_net a = subnet_pools_ula_prefix("a", 1), b = subnet_pools_ula_prefix("b", 1),
		      again = subnet_pools_ula_prefix("a", 1);

	(void)state;
	assert_int_equal(a.addr.bytes[0], 0xfd);
	assert_int_equal(a.len, 48);
	assert_false(ip_net_has_host_bits(&a));
	assert_true(ip_equal(&a.addr, &again.addr));
	assert_false(ip_equal(&a.addr, &b.addr));
}

static void subnets_behind_a_gateway_are_chosen_last(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();

	(void)state;
	mark_used(&p, "10.0.0.0/8", false, 1);
	assert_pick(&p, AF_INET, 0, "172.16.0.0/20");
	mark_used(&p, "172.16.0.0/12", false, 1);
	mark_used(&p, "10.48.0.0/20", true, 1);
	assert_pick(&p, AF_INET, 0, "10.48.16.0/20");
}

static void a_subnet_that_the_host_uses_itself_is_found(void **state)
{
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	struct ip_net asked = net_of("10.0.1.0/24"), other = net_of("10.1.0.0/24");

	(void)state;
	mark_used(&p, "10.0.0.0/16", true, 0);
	assert_null(subnet_pools_find_host_overlap(&p, &asked));
	mark_used(&p, "10.0.0.0/16", false, 3);
	assert_int_equal(subnet_pools_find_host_overlap(&p, &asked)->ifindex, 3);
	assert_null(subnet_pools_find_host_overlap(&p, &other));
	/* Reached through a gateway, so not a directly connected LAN. */
	assert_null(subnet_pools_find_lan_overlap(&p, &asked));
	subnet_pools_mark_used(&p,
			       &(struct pools_use){ .net = net_of("10.0.1.7/32"), .is_lan = true });
	assert_non_null(subnet_pools_find_lan_overlap(&p, &asked));
	assert_null(subnet_pools_find_lan_overlap(&p, &other));
}

/* ---- gateways ------------------------------------------------------------ */

static void plan_of(struct network *net, const char *subnet, const char *range)
{
	struct ip_net s = net_of(subnet);
	struct network_subnet *added;

	*net = (struct network){ .driver = xstrdup("bridge"),
				 .ipv4 = strchr(subnet, '.'),
				 .ipv6 = !strchr(subnet, '.') };
	added = network_add_subnet(net, &s);
	assert_non_null(added);
	if (range)
		ip_range_set_block(added, net_of(range));
}

static void a_gateway_is_the_lowest_address_of_the_range(void **state)
{
	static const struct {
		const char *subnet, *range, *want;
	} cases[] = {
		{ "10.1.0.0/24", NULL, "10.1.0.1" },
		{ "10.1.0.0/24", "10.1.0.0/25", "10.1.0.1" },
		{ "10.1.0.0/24", "10.1.0.128/25", "10.1.0.128" },
		{ "fd00:1::/64", NULL, "fd00:1::1" },
		{ "fd00:1::/64", "fd00:1::ff00/120", "fd00:1::ff00" },
	};
	char text[IP_STRLEN];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO(network_clear) struct network net;
		AUTO(subnet_pools_clear) struct pools p = default_pools();

		plan_of(&net, cases[i].subnet, cases[i].range);
		assert_int_equal(network_allocate_subnets(&net, &p, &err), 0);
		assert_string_equal(ip_str(&net.subnets[0].gateway, text), cases[i].want);
		assert_int_equal(net.n_subnets, 1);
	}
}

static void the_gateway_avoids_auxiliary_addresses(void **state)
{
	AUTO(network_clear) struct network net;
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	struct ip_addr first = net_of("10.1.0.1/32").addr;
	char text[IP_STRLEN];

	(void)state;
	plan_of(&net, "10.1.0.0/24", NULL);
	network_add_aux_address(&net.subnets[0], "router", &first);
	assert_int_equal(network_allocate_subnets(&net, &p, &err), 0);
	assert_string_equal(ip_str(&net.subnets[0].gateway, text), "10.1.0.2");
}

static void a_range_without_room_for_a_gateway_is_an_error(void **state)
{
	AUTO(network_clear) struct network net;
	AUTO(subnet_pools_clear) struct pools p = default_pools();

	(void)state;
	plan_of(&net, "10.1.0.0/24", "10.1.0.255/32");
	assert_int_equal(network_allocate_subnets(&net, &p, &err), -ENOSPC);
	assert_non_null(strstr(err.msg, "no available addresses on this pool"));
}

static void each_family_without_a_subnet_gets_one(void **state)
{
	AUTO(network_clear)
	struct network net = { .driver = xstrdup("bridge"), .ipv4 = true, .ipv6 = true };
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	char text[IP_NET_STRLEN];

	(void)state;
	assert_int_equal(network_allocate_subnets(&net, &p, &err), 0);
	assert_int_equal(net.n_subnets, 2);
	assert_string_equal(ip_net_str(&net.subnets[0].subnet, text), "10.48.0.0/20");
	assert_string_equal(ip_net_str(&net.subnets[1].subnet, text), "fd12:3456:789a::/64");
}

static void repeated_requests_for_a_size_get_distinct_subnets(void **state)
{
	AUTO(network_clear) struct network net;
	AUTO(subnet_pools_clear) struct pools p = default_pools();
	struct ip_net any = net_of("0.0.0.0/20");
	char text[IP_NET_STRLEN];

	(void)state;
	plan_of(&net, "0.0.0.0/28", NULL);
	assert_non_null(network_add_subnet(&net, &any));
	assert_int_equal(network_allocate_subnets(&net, &p, &err), 0);
	assert_string_equal(ip_net_str(&net.subnets[0].subnet, text), "10.48.0.0/28");
	assert_string_equal(ip_net_str(&net.subnets[1].subnet, text), "10.48.16.0/20");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(default_pools_avoid_those_of_the_engines),
		cmocka_unit_test(configured_pools_replace_the_defaults),
		cmocka_unit_test(a_pool_can_be_used_from_its_end),
		cmocka_unit_test(an_invalid_pool_line_is_reported),
		cmocka_unit_test(the_first_free_pool_is_used),
		cmocka_unit_test(a_pool_that_overlaps_a_used_subnet_is_skipped),
		cmocka_unit_test(a_subnet_of_the_requested_size_is_chosen),
		cmocka_unit_test(ipv6_subnets_come_from_the_hosts_prefix),
		cmocka_unit_test(the_hosts_prefix_is_a_ula_derived_from_a_seed),
		cmocka_unit_test(subnets_behind_a_gateway_are_chosen_last),
		cmocka_unit_test(a_subnet_that_the_host_uses_itself_is_found),
		cmocka_unit_test(a_gateway_is_the_lowest_address_of_the_range),
		cmocka_unit_test(the_gateway_avoids_auxiliary_addresses),
		cmocka_unit_test(a_range_without_room_for_a_gateway_is_an_error),
		cmocka_unit_test(each_family_without_a_subnet_gets_one),
		cmocka_unit_test(repeated_requests_for_a_size_get_distinct_subnets),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
