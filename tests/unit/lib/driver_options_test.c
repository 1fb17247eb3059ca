/* SPDX-License-Identifier: GPL-2.0-or-later */
/* driver_options_test - parsing of -o options for each driver */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/network/driver-options.h"
#include "lib/base/err.h"
#include "lib/network/network.h"

static struct err err;

/* Build a network with the given driver and one or two options. */
static struct network network_with_options(const char *driver, const char *key, const char *value)
{
	struct network net = { .name = strdup("n"), .driver = strdup(driver), .ipv4 = true };

	assert_true(net.name && net.driver);
	if (key)
		network_pairs_set(&net.options, key, value);

	return net;
}

/* The returned strings are valid until the next call. */
static struct driver_options parse_option(const char *driver, const char *key, const char *value)
{
	static struct network net;
	struct driver_options o;

	network_clear(&net);
	net = network_with_options(driver, key, value);
	if (driver_options_parse(&net, &o, &err) < 0)
		fail_msg("%s", err.msg);

	return o;
}

static void defaults_match_dockers(void **state)
{
	struct driver_options o = parse_option("bridge", NULL, NULL);

	(void)state;
	assert_true(o.icc && o.isolate_from_other_networks && o.masquerade &&
		    o.bridge_holds_gateway_ip);
	assert_null(o.bridge);
	assert_int_equal(o.mtu, 0);
	assert_int_equal(o.vlan, 0);
}

static void each_option_is_accepted_under_all_its_aliases(void **state)
{
	static const char *const mtu[] = { "com.docker.network.driver.mtu", "mtu" };
	static const char *const icc[] = { "com.docker.network.bridge.enable_icc", "icc" };
	static const char *const masq[] = { "com.docker.network.bridge.enable_ip_masquerade",
					    "ip-masq" };

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(parse_option("bridge", mtu[i], "1400").mtu, 1400);
		assert_false(parse_option("bridge", icc[i], "false").icc);
		assert_false(parse_option("bridge", masq[i], "0").masquerade);
	}
	assert_int_equal(parse_option("macvlan", "mtu", "9000").mtu, 9000);
	assert_false(parse_option("bridge", "isolate", "False").isolate_from_other_networks);
	assert_int_equal(parse_option("bridge", "vlan", "42").vlan, 42);
	assert_true(parse_option("bridge", "link_local", "true").keeps_link_local);
	assert_false(parse_option("overlay", NULL, NULL).keeps_link_local);
	assert_false(parse_option("bridge", "com.docker.network.bridge.inhibit_ipv4", "true")
			     .bridge_holds_gateway_ip);
	assert_string_equal(parse_option("bridge", "com.docker.network.bridge.name", "b0").bridge,
			    "b0");
	assert_string_equal(parse_option("macvlan", "parent", "eth7").parent, "eth7");
	assert_string_equal(parse_option("overlay", "com.docker.network.container_iface_prefix",
					 "lan")
				    .ifprefix,
			    "lan");
	assert_string_equal(parse_option("macvlan", "macvlan_mode", "vepa").macvlan_mode, "vepa");
	assert_string_equal(parse_option("macvlan", "mode", "private").macvlan_mode, "private");
	assert_int_equal(parse_option("macvlan", "host-access", "fd00::9,10.0.0.9")
				 .host_access_addrs[0]
				 .bytes[0],
			 10);
	assert_true(parse_option("macvlan", "host-access-forward", "true").host_access_forward);
	assert_int_equal(parse_option("overlay", mtu[0], "1400").mtu, 1400);
	assert_int_equal(
		parse_option("overlay", "com.docker.network.driver.overlay.vxlanid_list", "7").vni,
		7);
	assert_true(parse_option("overlay", "multicast", "1").multicast);
	assert_true(parse_option("overlay", NULL, NULL).antispoof);
	assert_false(parse_option("overlay", "pin", "false").antispoof);
	assert_int_equal(
		parse_option("bridge", "icc-except", "fd00::a,10.2.0.10").icc_except[0].bytes[3],
		10);
	assert_non_null(parse_option("bridge", "block-routed-except", "10.2.0.0/24,fd00::/64")
				.block_routed_except);
	assert_true(parse_option("overlay", "block-unpublished-tcp", "true").block_unpublished_tcp);
	assert_true(parse_option("overlay", "encrypted", "").encrypted);
	assert_true(parse_option("overlay", "secure", "true").encrypted);
	assert_false(parse_option("overlay", "encrypted", "false").encrypted);
	assert_false(parse_option("overlay", NULL, NULL).encrypted);
	assert_true(parse_option("bridge", "com.docker.network.bridge.gateway_mode_ipv4", "nat")
			    .bridge_holds_gateway_ip);
}

static void an_invalid_option_is_refused_with_dockers_message(void **state)
{
	static const struct {
		const char *driver, *key, *value, *says;
	} cases[] = {
		{ "bridge", "mtu", "big", "failed to parse mtu value: big (" },
		{ "bridge", "mtu", "", "failed to parse mtu value:  (" },
		{ "bridge", "mtu", "67", "invalid MTU number: 67" },
		{ "bridge", "mtu", "65536", "invalid MTU number: 65536" },
		{ "bridge", "mtu", "-1", "invalid MTU number: -1" },
		{ "bridge", "mtu", "99999999999999999999", "failed to parse mtu value" },
		{ "bridge", "vlan", "4095", "invalid VLAN: 4095" },
		{ "overlay", "vni", "0", "invalid vxlan id value: 0" },
		{ "bridge", "icc-except", "10.2.0.0/24", "must be a container's fixed" },
		{ "bridge", "icc-except", "10.2.0.10,10.2.0.11", "must be a container's fixed" },
		{ "bridge", "block-routed-except", "", "must be none, or subnets" },
		{ "bridge", "block-routed-except", "none,10.2.0.0/24", "must be none, or subnets" },
		{ "bridge", "block-routed-except", "10.2.0.1/24", "must be none, or subnets" },
		{ "overlay", "block-unpublished-tcp", "all", "must be true or false" },
		{ "overlay", "encrypted", "maybe", "failed to parse encrypted value: maybe (" },
		{ "bridge", "encrypted", "", "only a network that spans hosts can be encrypted" },
		{ "bridge", "icc", "yes", "failed to parse icc value: yes (" },
		{ "bridge", "com.docker.network.bridge.name", "a-name-too-long0", "a-name-too-l" },
		{ "bridge", "com.docker.network.bridge.name", "a/b", "a/b" },
		{ "macvlan", "host-access-forward", "maybe", "maybe" },
		{ "macvlan", "host-access", "", "must be an unused IPv4 address" },
		{ "macvlan", "host-access", "10.0.0.1,10.0.0.2", "or both with a comma" },
		{ "macvlan", "mode", "l2", "failed to parse mode value: l2 (" },
		{ "bridge", "com.docker.network.bridge.gateway_mode_ipv4", "x",
		  "unknown gateway mode x" },
		{ "bridge", "com.docker.network.bridge.gateway_mode_ipv4", "isolated",
		  "gateway mode 'isolated' can only be used for an internal network" },
		{ "bridge", "relay", "on", "relay value: on (must be off, auto or force" },
		{ "bridge", "com.docker.network.bridge.host_binding_ipv4", "lo",
		  "host_binding_ipv4 value: lo (must be an address of this host" },
		{ "bridge", "com.docker.network.bridge.host_binding_ipv4", "::1",
		  "other than ::1" },
		{ "bridge", "com.docker.network.container_iface_prefix", "thirteen-char",
		  "too long" },
		{ "bridge", "com.docker.network.container_iface_prefix", "a/b", "a/b" },
		{ "bridge", "com.docker.network.bridge.default_bridge", "true", "not supported" },
		{ "bridge", "com.docker.network.host_ipv6", "::1", "an external IPv6 address" },
		{ "bridge", "outbound_addr4", "0.0.0.0", "an external IPv4 address" },
		{ "bridge", "parent", "eth0", "unknown option parent for driver bridge" },
		{ "macvlan", "icc", "true", "unknown option icc for driver macvlan" },
		{ "bridge", "com.docker.network.bridge", "x", "unknown option" },
		{ "bridge", "", "x", "unknown option" },
		{ "bridge", "ports", "x", "must be docker or heddle" },
		{ "heddle", "ports", "x", "must be docker or heddle" },
		{ "bridge", "list_exposed", "x", "must be true, false or auto" },
		{ "heddle", "network", "", "must be the name of a network" },
		{ "heddle", "icc", "true", "unknown option" },
		{ "heddle", "com.docker.network.bridge.name", "a\"b", "quotation mark" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO(network_clear)
		struct network net =
			network_with_options(cases[i].driver, cases[i].key, cases[i].value);
		struct driver_options o = { .mtu = 7 };

		assert_int_equal(driver_options_parse(&net, &o, &err), -EINVAL);
		if (!strstr(err.msg, cases[i].says))
			fail_msg("%s", err.msg);
		assert_int_equal(o.mtu, 7);
	}
}

static void the_error_for_an_unknown_option_lists_the_known_ones(void **state)
{
	AUTO(network_clear) struct network net = network_with_options("macvlan", "foo", "bar");
	struct driver_options o;

	(void)state;
	assert_int_equal(driver_options_parse(&net, &o, &err), -EINVAL);
	assert_string_equal(err.details,
			    "its options are com.docker.network.driver.mtu, mtu, "
			    "com.docker.network.container_iface_prefix, parent, "
			    "macvlan_mode, mode, host-access, host-access-forward, list_exposed");
}

static void hyphens_for_underscores_get_a_suggestion(void **state)
{
	AUTO(network_clear)
	struct network net = network_with_options("bridge", "host-binding-ipv4", "::");
	struct driver_options o;

	(void)state;
	assert_int_equal(driver_options_parse(&net, &o, &err), -EINVAL);
	assert_string_equal(err.details, "did you mean host_binding_ipv4?");
}

static void dockerds_driver_has_options_of_its_own(void **state)
{
	(void)state;
	assert_true(parse_option("heddle", "ports", "heddle").heddle_publishes_ports);
	assert_true(parse_option("overlay", "ports", "heddle").heddle_publishes_ports);
	assert_false(parse_option("heddle", "ports", "docker").heddle_publishes_ports);
	assert_int_equal(parse_option("bridge", "list_exposed", "true").list_exposed_ports,
			 LIST_EXPOSED_TRUE);
	assert_int_equal(parse_option("overlay", "list_exposed", "false").list_exposed_ports,
			 LIST_EXPOSED_FALSE);
	assert_int_equal(parse_option("macvlan", "list_exposed", "auto").list_exposed_ports,
			 LIST_EXPOSED_AUTO);
	assert_true(parse_option("heddle", "scope", "swarm").is_swarm_scope);
	assert_true(parse_option("heddle", "com.docker.network.internal", "1").internal);
	assert_true(parse_option("heddle", "encrypted", "").encrypted);
	assert_int_equal(parse_option("heddle", "mtu", "1400").mtu, 1400);
}

static void an_internal_network_is_not_masqueraded_and_may_be_isolated(void **state)
{
	AUTO(network_clear)
	struct network net = network_with_options("bridge",
						  "com.docker.network.bridge.gateway_mode_ipv4",
						  "isolated");
	struct driver_options o;

	(void)state;
	net.internal = true;
	assert_int_equal(driver_options_parse(&net, &o, &err), 0);
	assert_false(o.masquerade || o.bridge_holds_gateway_ip);
}

static void routed_containers_keep_their_addresses_and_open_published_ports(void **state)
{
	static const struct {
		const char *ipv4, *ipv6;
		bool masquerade, reached, routed4, routed6;
	} modes[] = {
		{ "nat", "nat", true, false, false, false },
		{ "nat-unprotected", "nat-unprotected", true, true, false, false },
		{ "routed", "routed", false, false, true, true },
		{ "nat", "routed", true, false, false, true },
		{ "routed", "nat", true, false, true, false },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
		AUTO(network_clear)
		struct network net =
			network_with_options("bridge",
					     "com.docker.network.bridge.gateway_mode_ipv4",
					     modes[i].ipv4);
		struct driver_options o;

		net.ipv6 = true;
		network_pairs_set(&net.options, "com.docker.network.bridge.gateway_mode_ipv6",
				  modes[i].ipv6);
		assert_int_equal(driver_options_parse(&net, &o, &err), 0);
		assert_int_equal(o.masquerade, modes[i].masquerade);
		assert_int_equal(o.unpublished_reachable, modes[i].reached);
		assert_int_equal(o.routed4, modes[i].routed4);
		assert_int_equal(o.routed6, modes[i].routed6);
	}
}

static void the_bridge_has_addresses_of_both_families_or_of_none(void **state)
{
	AUTO(network_clear)
	struct network net = network_with_options("bridge",
						  "com.docker.network.bridge.gateway_mode_ipv4",
						  "isolated");
	struct driver_options o;

	(void)state;
	net.internal = net.ipv6 = true;
	assert_int_equal(driver_options_parse(&net, &o, &err), -EINVAL);
	assert_non_null(strstr(err.msg, "both"));
	network_pairs_set(&net.options, "com.docker.network.bridge.gateway_mode_ipv6", "isolated");
	assert_int_equal(driver_options_parse(&net, &o, &err), 0);
	assert_false(o.bridge_holds_gateway_ip);
}

static void a_new_network_does_not_store_options_that_ask_for_nothing(void **state)
{
	static const char *const pairs[][2] = {
		{ "com.docker.network.bridge.default_bridge", "false" },
		{ "com.docker.network.advertise_addr_nmsgs", "1" },
		{ "com.docker.network.bridge.host_binding_ipv4", "0.0.0.0" },
		{ "encryption", "0" },
		{ "encrypted", "false" },
	};
	AUTO(network_clear) struct network net = network_with_options("bridge", "icc", "true");

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++)
		network_pairs_set(&net.options, pairs[i][0], pairs[i][1]);
	assert_int_equal(driver_options_normalize(&net, &err), 0);
	assert_int_equal(net.options.count, 1);
	assert_string_equal(net.options.items[0].key, "icc");

	network_pairs_set(&net.options, "com.docker.network.advertise_addr_nmsgs", "3");
	assert_int_equal(driver_options_normalize(&net, &err), -EINVAL);
	assert_non_null(strstr(err.msg, "it must be 1"));
}

static void
an_option_is_applied_if_the_network_has_its_value_by_any_name_or_by_default(void **state)
{
	AUTO(network_clear) struct network net = network_with_options("bridge", "icc", "false");

	(void)state;
	assert_int_equal(driver_options_check_applied(&net, "com.docker.network.bridge.enable_icc",
						      "0", &err),
			 0);
	assert_int_equal(driver_options_check_applied(&net, "mtu", "1500", &err), 0);
	assert_int_equal(driver_options_check_applied(&net, "relay", "auto", &err), 0);
	assert_int_equal(driver_options_check_applied(&net, "icc", "true", &err), -EEXIST);
	assert_int_equal(driver_options_check_applied(&net, "relay", "off", &err), -EEXIST);
	assert_int_equal(driver_options_check_applied(&net, "gateway_mode", "nat-unprotected",
						      &err),
			 -EEXIST);
	assert_int_equal(driver_options_check_applied(&net, "parent", "eth0", &err), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(defaults_match_dockers),
		cmocka_unit_test(each_option_is_accepted_under_all_its_aliases),
		cmocka_unit_test(an_invalid_option_is_refused_with_dockers_message),
		cmocka_unit_test(the_error_for_an_unknown_option_lists_the_known_ones),
		cmocka_unit_test(hyphens_for_underscores_get_a_suggestion),
		cmocka_unit_test(dockerds_driver_has_options_of_its_own),
		cmocka_unit_test(an_internal_network_is_not_masqueraded_and_may_be_isolated),
		cmocka_unit_test(routed_containers_keep_their_addresses_and_open_published_ports),
		cmocka_unit_test(the_bridge_has_addresses_of_both_families_or_of_none),
		cmocka_unit_test(a_new_network_does_not_store_options_that_ask_for_nothing),
		cmocka_unit_test(
			an_option_is_applied_if_the_network_has_its_value_by_any_name_or_by_default),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
