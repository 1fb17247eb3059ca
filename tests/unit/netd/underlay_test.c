/* SPDX-License-Identifier: GPL-2.0-or-later */
/* underlay_test - the host's uplinks, return paths and MTU, in a private network namespace */
#include "netd/node/underlay.h"

#include <ev.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void an_ipv6_default_route_is_not_an_uplink(void **)
{
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	struct underlay_uplink uplinks[4];
	struct underlay *u;

	assert_int_equal(unshare(CLONE_NEWNET), 0);
	assert_int_equal(system("ip link add eth0 up type veth peer name eth1 && "
				"ip link set eth1 up && "
				"ip address add 192.0.2.2/24 dev eth0 && "
				"ip route add default via 192.0.2.1 && "
				"ip address add 198.51.100.2/24 dev eth1 && "
				"ip address add 2001:db8::2/64 dev eth1 nodad && "
				"ip route add default via 2001:db8::1"),
			 0);
	assert_int_equal(underlay_monitor_new(loop, &u, NULL), 0);
	assert_int_equal(underlay_list_uplinks(u, 4, uplinks), 1);
	assert_int_equal(uplinks[0].router.family, AF_INET);
	underlay_monitor_free(u);

	assert_int_equal(system("ip route add default via 198.51.100.1 metric 9"), 0);
	assert_int_equal(underlay_monitor_new(loop, &u, NULL), 0);
	assert_int_equal(underlay_list_uplinks(u, 4, uplinks), 2);
	assert_int_equal(uplinks[1].router.family, AF_INET);
	underlay_monitor_free(u);
	ev_loop_destroy(loop);
}

static void a_link_is_netds_tunnel_only_by_its_whole_name(void **)
{
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	struct underlay_lan lans[4];
	struct underlay *u;

	assert_int_equal(unshare(CLONE_NEWNET), 0);
	assert_int_equal(system("ip link add heddle-wg0 type veth peer name heddle-wg-site && "
				"ip address add 192.0.2.2/24 dev heddle-wg0 && "
				"ip address add 198.51.100.2/24 dev heddle-wg-site"),
			 0);
	assert_int_equal(underlay_monitor_new(loop, &u, NULL), 0);
	assert_int_equal(underlay_list_lan_subnets(u, 4, lans), 1);
	assert_string_equal(lans[0].ifname, "heddle-wg-site");
	underlay_monitor_free(u);
	ev_loop_destroy(loop);
}

static struct ip_addr ipv4(uint8_t a, uint8_t b, uint8_t c, uint8_t d)
{
	return (struct ip_addr){ AF_INET, { a, b, c, d } };
}

/* Enter a new namespace with two private interfaces and a public one, which has the default route. */
static struct underlay *watch_three_interfaces(struct ev_loop *loop)
{
	struct underlay *u;

	assert_int_equal(unshare(CLONE_NEWNET), 0);
	assert_int_equal(
		system("ip link set lo up && for name in eth0 eth1 pub0; do "
		       "ip link add $name up type veth peer name $name-far && "
		       "ip link set $name-far up; done && "
		       "ip link set eth1 mtu 1420 && "
		       "ip address add 10.0.0.2/24 dev eth0 && "
		       "ip address add 10.0.1.2/24 dev eth1 && "
		       "ip address add 192.0.2.2/24 dev pub0 && "
		       "ip route add default via 192.0.2.1 && "
		       "ip route add 203.0.113.0/24 via 10.0.0.254 mtu 1200 && "
		       "ip route add 10.0.9.0/24 nexthop via 10.0.0.254 nexthop via 192.0.2.1"),
		0);
	assert_int_equal(underlay_monitor_new(loop, &u, NULL), 0);

	return u;
}

static void an_answer_counts_by_its_route_or_between_private_interfaces(void **)
{
	const struct ip_addr own = ipv4(10, 0, 0, 2), near = ipv4(10, 0, 0, 1);
	const struct ip_addr far = ipv4(10, 0, 8, 1), multipath = ipv4(10, 0, 9, 1);
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	struct underlay *u = watch_three_interfaces(loop);
	const int eth0 = (int)if_nametoindex("eth0"), eth1 = (int)if_nametoindex("eth1");
	const int pub0 = (int)if_nametoindex("pub0");

	assert_true(underlay_is_return_path(u, &own, &near, eth0));
	assert_true(underlay_is_return_path(u, &own, &near, eth1));
	assert_false(underlay_is_return_path(u, &own, &near, pub0));
	assert_true(underlay_is_return_path(u, &own, &far, pub0));
	assert_false(underlay_is_return_path(u, &own, &far, eth0));
	assert_true(underlay_is_return_path(u, &own, &multipath, eth0));
	assert_true(underlay_is_return_path(u, &own, &multipath, pub0));
	assert_false(underlay_is_return_path(u, &own, &multipath, eth1));
	underlay_monitor_free(u);
	ev_loop_destroy(loop);
}

static void answer_probes(struct underlay *u, const struct ip_addr *own)
{
	const struct ip_addr near = ipv4(10, 0, 0, 1), far = ipv4(10, 0, 8, 1);

	underlay_confirm_member_route(u, own, &near);
	underlay_confirm_member_route(u, own, &far);
}

/* Run @command, and handle its events until the MTU of @ip is @mtu.  All members answer. */
static void expect_mtu_after(struct ev_loop *loop, struct underlay *u, const char *command,
			     const struct ip_addr *ip, uint32_t mtu)
{
	assert_int_equal(system(command), 0);
	alarm(60);
	while (underlay_mtu(u, ip) != mtu) {
		ev_run(loop, EVRUN_ONCE);
		answer_probes(u, ip);
	}
	alarm(0);
}

static void the_mtu_follows_the_routes_to_members(void **)
{
	const struct ip_addr own = ipv4(10, 0, 0, 2);
	const struct underlay_member members[] = { { ipv4(10, 0, 0, 1) }, { ipv4(10, 0, 8, 1) } };
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	struct underlay *u = watch_three_interfaces(loop);

	underlay_set_members(u, &own, members, 0);
	assert_int_equal(underlay_mtu(u, &own), 1500);
	underlay_set_members(u, &own, members, 2);
	assert_int_equal(underlay_mtu(u, &own), 1500);
	expect_mtu_after(loop, u, "ip route add 10.0.8.0/24 via 10.0.1.1", &own, 1420);
	expect_mtu_after(loop, u, "ip route add 10.0.0.1 dev eth0 mtu 1400", &own, 1400);
	expect_mtu_after(loop, u,
			 "ip route add 10.0.0.1 dev eth0 mtu 1300 table 7 && ip route del 10.0.0.1",
			 &own, 1420);
	expect_mtu_after(loop, u, "ip rule add from 10.0.0.2 lookup 7", &own, 1300);

	assert_int_equal(system("ip address flush dev eth0"), 0);
	while (underlay_find_ifindex(u, &own))
		ev_run(loop, EVRUN_ONCE);
	assert_int_equal(underlay_mtu(u, &own), 1300);
	underlay_monitor_free(u);
	ev_loop_destroy(loop);
}

static void a_member_that_may_be_off_lowers_no_mtu(void **)
{
	const struct ip_addr own = ipv4(10, 0, 0, 2);
	struct underlay_member members[] = { { ipv4(10, 0, 0, 1) }, { ipv4(10, 0, 8, 1) } };
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	struct underlay *u = watch_three_interfaces(loop);

	assert_int_equal(system("ip route add 10.0.8.0/24 via 10.0.0.9 mtu 1300 && ip route add "
				"10.0.8.1 via 10.0.0.9"),
			 0);
	underlay_set_members(u, &own, members, 2);
	assert_int_equal(system("ip route delete 10.0.8.1"), 0);
	alarm(60);
	while (!underlay_has_unconfirmed_routes(u))
		ev_run(loop, EVRUN_ONCE);
	alarm(0);
	assert_int_equal(underlay_mtu(u, &own), 1500);
	assert_int_equal(underlay_find_path_mtu(u, &members[1].ip, 4789), 0);

	/* At another position in the list, and as after a restart. */
	underlay_set_members(u, &own, members + 1, 1);
	assert_int_equal(underlay_mtu(u, &own), 1500);
	underlay_set_members(u, &own, members, 1);
	members[1].is_dead_or_unconfirmed = true;
	underlay_set_members(u, &own, members, 2);
	assert_int_equal(underlay_mtu(u, &own), 1500);

	answer_probes(u, &own);
	assert_int_equal(underlay_mtu(u, &own), 1300);
	underlay_monitor_free(u);
	ev_loop_destroy(loop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_ipv6_default_route_is_not_an_uplink),
		cmocka_unit_test(a_link_is_netds_tunnel_only_by_its_whole_name),
		cmocka_unit_test(an_answer_counts_by_its_route_or_between_private_interfaces),
		cmocka_unit_test(the_mtu_follows_the_routes_to_members),
		cmocka_unit_test(a_member_that_may_be_off_lowers_no_mtu),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
