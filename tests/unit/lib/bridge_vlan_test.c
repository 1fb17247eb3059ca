/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge_vlan_test - the name of a VLAN's gateway interface, and how it appears in a CNI result */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/cni/attachment.h"
#include "lib/cni/result.h"
#include "lib/kernel/bridge.h"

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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_gateway_name_is_derived_from_the_bridge_name),
		cmocka_unit_test(packets_use_the_vlan_gateway_or_else_the_first_interface),
		cmocka_unit_test(untagged_frames_belong_to_one_vlan),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
