/* SPDX-License-Identifier: GPL-2.0-or-later */
/* uplink_route_test - the tunnel's routes through a second uplink, in a private namespace */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/clock.h"
#include "tests/unit/lab.h"

static int64_t test_clock_ms = 1000;

#define clock_ms() test_clock_ms
#include "netd/tunnel/cluster-tunnel.c" /* NOLINT(bugprone-suspicious-include) */

#define GATEWAY_TO_PEER "ip route get 203.0.113.1 | grep -o 'via [^ ]*'"

static void a_reply_in_flight_does_not_undo_a_failback(void **state)
{
	static const struct ip_addr first = { AF_INET, { 192, 0, 2, 2 } },
				    second = { AF_INET, { 198, 51, 100, 2 } },
				    remote = { AF_INET, { 203, 0, 113, 1 } };
	struct cluster_tunnel t = { .nl = lab_nl(state) };
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	struct tunnel_peer peer = { 0 };
	struct underlay *u;

	lab_expect("exec 2>&1; ip link add eth0 up type veth peer name eth1; ip link set eth1 up; "
		   "ip address add 192.0.2.2/24 dev eth0; ip address add 198.51.100.2/24 dev eth1; "
		   "ip route add default via 192.0.2.1; "
		   "ip route add default via 198.51.100.1 metric 100",
		   "");
	assert_done(underlay_monitor_new(loop, &u, &lab_err));
	t.conf.underlay = u;

	route_via_reply_uplink(&t, &peer, &remote, &second);
	lab_expect(GATEWAY_TO_PEER, "via 198.51.100.1\n");
	route_via_reply_uplink(&t, &peer, &remote, &first);
	lab_expect(GATEWAY_TO_PEER, "via 192.0.2.1\n");

	test_clock_ms += 500;
	route_via_reply_uplink(&t, &peer, &remote, &second);
	lab_expect(GATEWAY_TO_PEER, "via 192.0.2.1\n");

	/* The next round of probes can fail over again. */
	test_clock_ms += CHECK_MS - 500;
	route_via_reply_uplink(&t, &peer, &remote, &second);
	lab_expect(GATEWAY_TO_PEER, "via 198.51.100.1\n");

	underlay_monitor_free(u);
	ev_loop_destroy(loop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_reply_in_flight_does_not_undo_a_failback,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
