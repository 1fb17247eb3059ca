/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge_test - creation of a bridge and its gateway addresses, in a private network namespace */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "lib/kernel/bridge.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "tests/unit/lab.h"

#define in_lab(test) cmocka_unit_test_setup_teardown(test, lab_setup_route, lab_teardown)

static struct ip_net net(const char *text)
{
	struct ip_net ret;

	assert_int_equal(ip_net_parse(text, &ret), 0);

	return ret;
}

/* Look up the bridge and create it if it is missing, as the plugin does. */
static int ensure_bridge(struct nl *nl, const struct bridge_conf *conf, struct link *ret,
			 struct err *e)
{
	struct link bridge = { 0 };
	int r = bridge_find(nl, conf->name, &bridge, e);

	if (r >= 0)
		r = bridge_ensure(nl, conf, &bridge, e);
	if (r == 0)
		*ret = bridge;

	return r;
}

static struct link make_bridge(struct nl *nl)
{
	const struct bridge_conf conf = { .name = "br0" };
	struct link bridge = { 0 };

	assert_done(ensure_bridge(nl, &conf, &bridge, &lab_err));

	return bridge;
}

static int set_gateway(struct nl *nl, const char *gateway, bool force, struct err *e)
{
	const struct ip_net address = net(gateway);
	const struct link bridge = make_bridge(nl);

	return bridge_set_gateway(nl, &bridge, &address, &address, 1, force, e);
}

#define ADDRESSES                                                                                  \
	"ip -json address show dev br0 | jq -r \".[0].addr_info[] | select(.scope == "             \
	"\\\"global\\\")"                                                                          \
	" | \\\"\\(.local)/\\(.prefixlen)\\\"\" | sort"

/* ---- the bridge ---------------------------------------------------------- */

static void a_bridge_is_created_once_and_reused(void **state)
{
	struct nl *nl = lab_nl(state);
	struct link first, found;

	assert_int_equal(bridge_find(nl, "br0", &found, NULL), 0);
	first = make_bridge(nl);
	assert_true(first.flags & IFF_UP);
	assert_int_equal(bridge_find(nl, "br0", &found, NULL), 1);
	assert_int_equal(found.index, first.index);
	assert_int_equal(make_bridge(nl).index, first.index);
	lab_expect("cat /proc/sys/net/ipv6/conf/br0/accept_ra", "0\n");
}

static void an_existing_bridge_is_brought_up_and_otherwise_unchanged(void **state)
{
	const struct bridge_conf conf = { .name = "br0", .mtu = 1400, .promisc = true };
	struct nl *nl = lab_nl(state);
	struct link bridge;

	lab_expect("ip link add br0 type bridge forward_delay 0", "");
	assert_done(ensure_bridge(nl, &conf, &bridge, &lab_err));
	assert_true((bridge.flags & (IFF_UP | IFF_PROMISC)) == (IFF_UP | IFF_PROMISC));
	lab_expect("ip -json -details link show br0 | jq -c \".[0] | [.mtu, .promiscuity]\"",
		   "[1500,1]\n");
}

static void an_operators_bridge_keeps_its_mac_and_ignores_router_advertisements(void **state)
{
	const struct bridge_conf conf = { .name = "br0" };
	struct nl *nl = lab_nl(state);
	struct link before, bridge;

	lab_expect("ip link add br0 type bridge && ip link add v0 type veth peer name v1 && "
		   "ip link set v0 address 02:00:00:00:00:22 master br0",
		   "");
	assert_done(ensure_bridge(nl, &conf, &before, &lab_err));
	lab_expect("cat /proc/sys/net/ipv6/conf/br0/accept_ra", "0\n");
	lab_expect("ip link add v2 type veth peer name v3 && "
		   "ip link set v2 address 02:00:00:00:00:01 master br0 && ip link del v0",
		   "");
	assert_int_equal(bridge_find(nl, "br0", &bridge, NULL), 1);
	assert_memory_equal(bridge.mac, before.mac, MAC_LEN);
}

/* The host's own default route depends on these router advertisements. */
static void a_bridge_with_the_hosts_uplink_accepts_router_advertisements(void **state)
{
	const struct bridge_conf conf = { .name = "br0" };
	struct nl *nl = lab_nl(state);
	struct link bridge;

	lab_expect("ip link add br0 type bridge && ip link add x0 type vxlan id 7 dstport 4789 && "
		   "ip link set x0 master br0",
		   "");
	assert_done(ensure_bridge(nl, &conf, &bridge, &lab_err));
	lab_expect("cat /proc/sys/net/ipv6/conf/br0/accept_ra", "1\n");
}

static void a_name_used_by_a_non_bridge_is_refused(void **state)
{
	const struct bridge_conf conf = { .name = "br0" };
	struct nl *nl = lab_nl(state);
	struct link bridge = { .index = 77 };
	struct err e;

	lab_expect("ip link add br0 type veth peer name br1", "");
	assert_int_equal(ensure_bridge(nl, &conf, &bridge, &e), -EINVAL);
	assert_int_equal(e.cni_code, CNI_E_CONFIG);
	assert_string_equal(
		e.msg, "bridge: br0 exists and is not a bridge but a veth; choose another name");
	assert_int_equal(bridge.index, 77);
}

static void missing_vlan_filtering_support_is_reported(void **state)
{
	const struct bridge_conf conf = { .name = "br0", .vlan_filtering = true };
	struct nl *nl = lab_nl(state);
	struct link bridge;
	struct err e;
	int r = ensure_bridge(nl, &conf, &bridge, &e);

	if (r == 0) {
		assert_true(bridge.vlan_filtering);
		return;
	}
	assert_int_equal(e.cni_code, CNI_E_FIELD);
	assert_non_null(strstr(e.msg, "CONFIG_BRIDGE_VLAN_FILTERING"));
}

static void concurrent_callers_create_one_bridge_with_one_address(void **state)
{
	pid_t pids[16];

	(void)lab_nl(state);
	for (size_t i = 0; i < ARRAY_SIZE(pids); i++) {
		pids[i] = fork();
		assert_true(pids[i] >= 0);
		if (pids[i] == 0) {
			const struct bridge_conf conf = { .name = "br0" };
			struct ip_net address = net("10.1.0.1/24");
			struct nl *nl = NULL;
			struct link bridge;

			if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
			    ensure_bridge(nl, &conf, &bridge, NULL) < 0)
				_exit(1);
			_exit(bridge_set_gateway(nl, &bridge, &address, &address, 1, true, NULL) <
			      0);
		}
	}
	for (size_t i = 0; i < ARRAY_SIZE(pids); i++) {
		int status;

		assert_int_equal(waitpid(pids[i], &status, 0), pids[i]);
		assert_int_equal(status, 0);
	}
	lab_expect(ADDRESSES, "10.1.0.1/24\n");
}

/* ---- gateway addresses ----------------------------------------------------- */

#define FORWARDING "/proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding"

static void the_gateway_is_added_once_and_forwarding_stays_off(void **state)
{
	struct nl *nl = lab_nl(state);

	lab_expect("echo 0 | tee " FORWARDING, "0\n");
	for (int i = 0; i < 2; i++) {
		assert_done(set_gateway(nl, "10.1.0.1/24", false, &lab_err));
		assert_done(set_gateway(nl, "fd00::1/64", false, &lab_err));
	}
	lab_expect(ADDRESSES, "10.1.0.1/24\nfd00::1/64\n");
	lab_expect("cat " FORWARDING, "0\n0\n");
}

static void the_error_for_a_conflicting_address_names_it(void **state)
{
	static const struct {
		const char *there, *gateway;
	} cases[] = {
		{ "10.9.0.1/24", "10.1.0.1/24" }, { "10.1.0.2/24", "10.1.0.1/24" },
		{ "10.1.0.1/16", "10.1.0.1/24" }, { "fd00::2/64", "fd00::1/64" },
		{ "fd00::1/48", "fd00::1/64" },
	};
	struct nl *nl = lab_nl(state);
	char command[80];
	struct err e;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		(void)make_bridge(nl);
		snprintf(command, sizeof(command), "ip address add %s dev br0", cases[i].there);
		lab_expect(command, "");
		if (set_gateway(nl, cases[i].gateway, false, &e) != -EEXIST)
			fail_msg("%s did not keep %s away", cases[i].there, cases[i].gateway);
		assert_int_equal(e.cni_code, CNI_E_CONFIG);
		assert_non_null(strstr(e.msg, cases[i].there));
		assert_non_null(strstr(e.msg, cases[i].gateway));
		assert_done(set_gateway(nl, cases[i].gateway, true, &lab_err));
		snprintf(command, sizeof(command), "%s\n", cases[i].gateway);
		lab_expect(ADDRESSES, command);
		lab_expect("ip link del br0", "");
	}
}

static void force_removes_all_conflicting_addresses(void **state)
{
	struct nl *nl = lab_nl(state);

	(void)make_bridge(nl);
	lab_expect("for a in 10.7.0.1/24 10.7.0.2/24 10.8.0.1/24 10.9.0.1/16 fd00::2/64 fd00::3/48 "
		   "fd09::1/64; "
		   "do ip address add $a dev br0; done",
		   "");
	assert_done(set_gateway(nl, "10.1.0.1/24", true, &lab_err));
	assert_done(set_gateway(nl, "fd00::1/64", true, &lab_err));
	lab_expect(ADDRESSES, "10.1.0.1/24\nfd00::1/64\nfd09::1/64\n");
}

static void addresses_of_the_same_network_are_kept(void **state)
{
	struct nl *nl = lab_nl(state);
	const struct ip_net own[] = { net("10.1.0.1/24"), net("10.2.0.1/24"), net("10.1.0.9/24") };
	const struct link bridge = make_bridge(nl);

	for (int times = 0; times < 2; times++)
		for (size_t i = 0; i < ARRAY_SIZE(own); i++)
			assert_done(bridge_set_gateway(nl, &bridge, &own[i], own, ARRAY_SIZE(own),
						       times, &lab_err));
	lab_expect(ADDRESSES, "10.1.0.1/24\n10.1.0.9/24\n10.2.0.1/24\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_bridge_is_created_once_and_reused,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(
			an_existing_bridge_is_brought_up_and_otherwise_unchanged, lab_setup_route,
			lab_teardown),
		cmocka_unit_test_setup_teardown(
			an_operators_bridge_keeps_its_mac_and_ignores_router_advertisements,
			lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(
			a_bridge_with_the_hosts_uplink_accepts_router_advertisements,
			lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_name_used_by_a_non_bridge_is_refused,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(missing_vlan_filtering_support_is_reported,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(
			concurrent_callers_create_one_bridge_with_one_address, lab_setup_route,
			lab_teardown),
		cmocka_unit_test_setup_teardown(the_gateway_is_added_once_and_forwarding_stays_off,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(the_error_for_a_conflicting_address_names_it,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(force_removes_all_conflicting_addresses,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(addresses_of_the_same_network_are_kept,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
