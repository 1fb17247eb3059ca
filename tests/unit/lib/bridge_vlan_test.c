/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge_vlan_test - the name and lookup of a VLAN's gateway interface, and how it appears in a CNI result */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <libmnl/libmnl.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/cni/attachment.h"
#include "lib/cni/result.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

static void the_gateway_name_is_derived_from_the_bridge_name(void **state)
{
	char name[IFNAMSIZ], other[IFNAMSIZ];

	(void)state;
	assert_string_equal(bridge_vlan_gateway_name(name, "br0", 100), "br0.100");
	assert_true(bridge_vlan_is_name("br0.100", "br0"));
	assert_false(bridge_vlan_is_name("br0.100", "br1"));
	assert_false(bridge_vlan_is_name("br0", "br0"));

	/* The name must be stable across releases, because the interface survives upgrades. */
	assert_string_equal(bridge_vlan_gateway_name(name, "hb-6033271e116b", 4094),
			    "hw4ae03cdd.4094");
	assert_true(bridge_vlan_is_name(name, "hb-6033271e116b"));
	assert_string_not_equal(bridge_vlan_gateway_name(other, "hb-6033271e116c", 4094), name);
}

static void packets_use_the_vlan_gateway_or_else_the_first_interface(void **state)
{
	AUTO(cni_result_clear) struct cni_result res = { 0 };

	(void)state;
	assert_string_equal(attachment_host_ifname(&res), "");
	assert_int_equal(cni_result_add_iface(&res, "br0", NULL, NULL), 0);
	assert_int_equal(cni_result_add_iface(&res, "hv0", NULL, NULL), 1);
	assert_int_equal(cni_result_add_iface(&res, "br0.7", NULL, "/run/netns/c1"), 2);
	assert_int_equal(cni_result_add_iface(&res, "hi0", NULL, NULL), 3);
	assert_string_equal(attachment_host_ifname(&res), "br0");
	assert_int_equal(cni_result_add_iface(&res, "br0.100", NULL, NULL), 4);
	assert_string_equal(attachment_host_ifname(&res), "br0.100");
}

static void untagged_frames_belong_to_one_vlan(void **state)
{
	struct bridge_vlans vlans = { .flags[1] = BRIDGE_VLAN_MEMBER | BRIDGE_VLAN_UNTAGGED |
						  BRIDGE_VLAN_PVID };

	(void)state;
	bridge_vlan_use(&vlans, 100);
	assert_int_equal(vlans.flags[1], BRIDGE_VLAN_MEMBER | BRIDGE_VLAN_UNTAGGED);
	assert_int_equal(vlans.flags[100],
			 BRIDGE_VLAN_MEMBER | BRIDGE_VLAN_UNTAGGED | BRIDGE_VLAN_PVID);
}

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);

/* No request reaches the kernel. */
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *, const void *, size_t)
{
	errno = ENOMEM;

	return -1;
}

static void a_failed_lookup_of_the_gateway_is_reported(void **state)
{
	const struct link bridge = { .name = "br0" };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct err err = { 0 };
	struct link gateway;

	(void)state;
	assert_int_equal(nl_open(NETLINK_ROUTE, &nl, &err), 0);
	assert_int_equal(bridge_vlan_ensure_gateway(nl, &bridge, 100, &gateway, &err), -ENOMEM);
	assert_non_null(strstr(err.msg, "look up the interface br0.100"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_gateway_name_is_derived_from_the_bridge_name),
		cmocka_unit_test(packets_use_the_vlan_gateway_or_else_the_first_interface),
		cmocka_unit_test(untagged_frames_belong_to_one_vlan),
		cmocka_unit_test(a_failed_lookup_of_the_gateway_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
