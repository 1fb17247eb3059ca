/* SPDX-License-Identifier: GPL-2.0-or-later */
/* underlay_test - detection of the host's uplinks, in a private network namespace */
#include "netd/node/underlay.h"

#include <ev.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_ipv6_default_route_is_not_an_uplink),
		cmocka_unit_test(a_link_is_netds_tunnel_only_by_its_whole_name),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
