/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist_conversion_test - conversion between conflists and networks, both heddle's and
 * third-party ones
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "host/networks/store.h"
#include "host/networks/conf-file.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/well-known-paths.h"
#include "lib/network/conflist.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"
#include "tests/unit/addresses.h"
#include "tests/unit/json_text.h"

static struct err err;

static void assert_net(const struct ip_net *net, const char *want)
{
	char text[IP_NET_STRLEN];

	assert_string_equal(ip_is_set(&net->addr) ? ip_net_str(net, text) : "", want);
}

static void assert_ip(const struct ip_addr *ip, const char *want)
{
	char text[IP_STRLEN];

	assert_string_equal(ip_str(ip, text), want);
}

/* The network of the manual's first example. */
static struct network sample_network(void)
{
	struct network net = { .name = strdup("lows-network"), .driver = strdup("bridge") };
	struct ip_net subnet = net_of("192.168.1.0/24");
	struct ip_addr nas = ip_of("192.168.1.5");
	struct network_subnet *s = network_add_subnet(&net, &subnet);

	assert_non_null(s);
	ip_range_set_block(s, net_of("192.168.1.128/25"));
	s->gateway = ip_of("192.168.1.1");
	network_add_aux_address(s, "nas", &nas);
	net.created_rfc3339 = strdup("2026-11-22T08:00:00.000000001Z");
	net.ipv4 = net.attachable = true;
	network_id(net.name, net.id);

	return net;
}

static struct network to_conflist(struct network net)
{
	if (network_build_conflist(&net, NULL, &err) < 0)
		fail_msg("%s", err.msg);

	return net;
}

static struct network read_as(const char *text, const char *file)
{
	AUTO_JSON json_t *doc = json_of_text(text);
	struct network net = { 0 };

	if (network_from_conflist(doc, file, &net, &err) < 0)
		fail_msg("%s", err.msg);

	return net;
}

static const json_t *plugin(const struct network *net, size_t i)
{
	return json_array_get(json_object_get(net->conflist, "plugins"), i);
}

/* ---- the model ----------------------------------------------------------- */

static void an_id_is_the_sha256_of_the_name(void **state)
{
	char id[NETWORK_ID_DIGITS + 1];

	(void)state;
	network_id("podman", id);
	assert_string_equal(id, "2f259bab93aaaaa2542ba43ef33eb990d0999ee1b9924b557b7be53c0b7a1bb9");
}

static void the_last_value_of_a_duplicate_key_wins(void **state)
{
	AUTO(network_pairs_clear) struct network_pairs pairs = { 0 };

	(void)state;
	network_pairs_set(&pairs, "a", "1");
	network_pairs_set(&pairs, "b", "2");
	network_pairs_set(&pairs, "a", "3");
	assert_int_equal(pairs.count, 2);
	assert_string_equal(network_pairs_get(&pairs, "a"), "3");
	assert_string_equal(pairs.items[1].key, "b");
	assert_null(network_pairs_get(&pairs, "c"));
}

static void a_time_has_nanoseconds_and_is_utc(void **state)
{
	AUTO_FREE char *text = network_time_str(&(struct timespec){ 1000000000, 42 });

	(void)state;
	assert_string_equal(text, "2001-09-09T01:46:40.000000042Z");
}

/* ---- heddle's networks ----------------------------------------------------- */

static void a_bridge_is_one_plugin_that_engines_can_read(void **state)
{
	AUTO(network_clear) struct network net = to_conflist(sample_network());

	(void)state;
	assert_string_equal(net.bridge_or_parent, "hb-6033271e116b");
	assert_json(json_object_get(net.conflist, "plugins"),
		    "[{'type': 'bridge', 'bridge': 'hb-6033271e116b', 'isGateway': true,"
		    "  'ipMasq': true, 'ipMasqBackend': 'heddle', 'hairpinMode': true, "
		    "'linkLocal': false, 'ipMasqSubnet': true,"
		    "  'capabilities': {'ips': true, 'mac': true, 'portMappings': true,"
		    "    'bandwidth': true},"
		    "  'ipam': {'type': 'host-local',"
		    "    'ranges': [[{'subnet': '192.168.1.0/24', 'ipRange': '192.168.1.128/25',"
		    "      'gateway': '192.168.1.1', 'exclude': ['192.168.1.5']}]],"
		    "    'routes': [{'dst': '0.0.0.0/0'}]},"
		    "  'portmap': {}, 'firewall': {'ingressPolicy': 'same-bridge'},"
		    "  'bandwidth': {}}]");
	assert_string_equal(json_string_value(json_object_get(net.conflist, "cniVersion")),
			    "1.0.0");
	assert_json(json_object_get(net.conflist, "cniVersions"), "['0.4.0', '1.0.0', '1.1.0']");
	assert_true(json_is_true(json_object_get(net.conflist, "disableGC")));
	assert_null(json_object_get(net.conflist, "args"));
}

static void a_written_network_is_read_back(void **state)
{
	struct network net = sample_network();
	AUTO(network_clear) struct network back = { 0 };
	struct ip_net v6 = net_of("fd00:1::/64");

	(void)state;
	net.scope = NETWORK_GLOBAL;
	net.ipv6 = net.has_preexisting_bridge = true;
	net.config_from = strdup("template");
	assert_non_null(network_add_subnet(&net, &v6));
	network_pairs_set(&net.labels, "team", "looms");
	network_pairs_set(&net.options, "mtu", "1400");
	net = to_conflist(net);
	assert_int_equal(network_from_conflist(net.conflist, "/d/zz-heddle-lows.conflist", &back,
					       &err),
			 0);

	assert_int_equal(back.origin, NETWORK_OURS);
	assert_string_equal(back.name, net.name);
	assert_string_equal(back.id, net.id);
	assert_string_equal(back.driver, "bridge");
	assert_string_equal(back.created_rfc3339, net.created_rfc3339);
	assert_string_equal(back.config_from, "template");
	assert_string_equal(back.bridge_or_parent, "hb-6033271e116b");
	assert_string_equal(back.conflist_path, "/d/zz-heddle-lows.conflist");
	assert_int_equal(back.scope, NETWORK_GLOBAL);
	assert_true(back.ipv4 && back.ipv6 && back.attachable && back.has_preexisting_bridge);
	assert_false(back.internal || back.config_only);
	assert_int_equal(back.n_subnets, 2);
	assert_net(&back.subnets[0].subnet, "192.168.1.0/24");
	assert_net(&back.subnets[0].ip_range_cidr, "192.168.1.128/25");
	assert_ip(&back.subnets[0].gateway, "192.168.1.1");
	assert_int_equal(back.subnets[0].n_aux, 1);
	assert_string_equal(back.subnets[0].aux[0].name, "nas");
	assert_ip(&back.subnets[0].aux[0].addr, "192.168.1.5");
	assert_net(&back.subnets[1].subnet, "fd00:1::/64");
	assert_net(&back.subnets[1].ip_range_cidr, "");
	assert_false(ip_is_set(&back.subnets[1].gateway));
	assert_string_equal(network_pairs_get(&back.labels, "team"), "looms");
	assert_string_equal(network_pairs_get(&back.options, "mtu"), "1400");
	network_clear(&net);
}

static void labels_are_also_written_where_podman_reads_them(void **state)
{
	struct network net = sample_network();

	(void)state;
	network_pairs_set(&net.labels, "team", "looms");
	net = to_conflist(net);
	assert_json(json_object_get(net.conflist, "args"), "{'podman_labels': {'team': 'looms'}}");
	network_clear(&net);
}

static void each_family_gets_a_range_set_and_a_route(void **state)
{
	struct network net = sample_network();
	struct ip_net v6 = net_of("fd00:1::/64");
	const json_t *ipam;

	(void)state;
	net.ipv6 = true;
	assert_non_null(network_add_subnet(&net, &v6));
	net = to_conflist(net);
	ipam = json_object_get(plugin(&net, 0), "ipam");
	assert_int_equal(json_array_size(json_object_get(ipam, "ranges")), 2);
	assert_json(json_object_get(ipam, "routes"), "[{'dst': '0.0.0.0/0'}, {'dst': '::/0'}]");
	network_clear(&net);
}

static void an_internal_network_has_no_outbound_connectivity(void **state)
{
	struct network net = sample_network();

	(void)state;
	net.internal = true;
	net = to_conflist(net);
	assert_true(json_is_true(json_object_get(plugin(&net, 0), "isGateway")));
	assert_true(json_is_false(json_object_get(plugin(&net, 0), "ipMasq")));
	assert_json(json_object_get(json_object_get(plugin(&net, 0), "ipam"), "routes"), "[]");
	network_clear(&net);
}

static void an_auxiliary_address_can_be_the_default_gateway(void **state)
{
	struct network net = sample_network();
	struct ip_addr router = ip_of("192.168.1.9");

	(void)state;
	network_add_aux_address(&net.subnets[0], "DefaultGatewayIPv4", &router);
	net = to_conflist(net);
	assert_json(json_object_get(json_object_get(plugin(&net, 0), "ipam"), "routes"),
		    "[{'dst': '0.0.0.0/0', 'gw': '192.168.1.9'}]");
	network_clear(&net);
}

static void macvlan_is_the_only_plugin_in_its_chain(void **state)
{
	struct network net = sample_network();

	(void)state;
	free(net.driver);
	net.driver = strdup("macvlan");
	network_pairs_set(&net.options, "parent", "eth7");
	network_pairs_set(&net.options, "macvlan_mode", "vepa");
	net = to_conflist(net);
	assert_string_equal(net.bridge_or_parent, "eth7");
	assert_int_equal(json_array_size(json_object_get(net.conflist, "plugins")), 1);
	assert_string_equal(json_string_value(json_object_get(plugin(&net, 0), "type")), "macvlan");
	assert_string_equal(json_string_value(json_object_get(plugin(&net, 0), "master")), "eth7");
	assert_string_equal(json_string_value(json_object_get(plugin(&net, 0), "mode")), "vepa");
	network_clear(&net);
}

static void the_config_names_the_lease_directory_only_if_it_is_not_the_default(void **state)
{
	static const struct {
		const char *dir, *want;
	} cases[] = {
		{ NULL, NULL },
		{ DEFAULT_LEASE_DIR, NULL },
		{ "/tmp/leases", "/tmp/leases" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO(network_clear) struct network net = sample_network();
		const char *dir;

		assert_int_equal(network_build_conflist(&net, cases[i].dir, &err), 0);
		dir = json_string_value(
			json_object_get(json_object_get(plugin(&net, 0), "ipam"), "dataDir"));
		assert_true(dir ? strcmp(dir, cases[i].want) == 0 : !cases[i].want);
		assert_string_equal(network_get_lease_dir(&net), dir ? dir : DEFAULT_LEASE_DIR);
	}
}

static void a_template_has_no_plugins(void **state)
{
	struct network net = sample_network();
	AUTO(network_clear) struct network back = { 0 };

	(void)state;
	net.config_only = true;
	net = to_conflist(net);
	assert_null(json_object_get(net.conflist, "plugins"));
	assert_int_equal(network_from_conflist(net.conflist, "/d/lows.json", &back, &err), 0);
	assert_true(back.config_only);
	assert_net(&back.subnets[0].ip_range_cidr, "192.168.1.128/25");
	network_clear(&net);
}

static void a_bad_option_is_refused_and_the_conflist_is_unchanged(void **state)
{
	AUTO(network_clear) struct network net = to_conflist(sample_network());
	const json_t *before = net.conflist;

	(void)state;
	network_pairs_set(&net.options, "mtu", "x");
	assert_int_equal(network_build_conflist(&net, NULL, &err), -EINVAL);
	assert_ptr_equal(net.conflist, before);
}

/* ---- third-party networks -------------------------------------------------- */

static void a_podman_network_is_detected_by_labels_and_bridge_name(void **state)
{
	AUTO(network_clear)
	struct network net = read_as(
		"{'args': {'podman_labels': {'a': 'b'}, 'podman_options': {'isolate': 'true'}},"
		" 'cniVersion': '0.4.0', 'name': 'pod', 'plugins': ["
		"  {'type': 'bridge', 'bridge': 'cni-podman3', 'isGateway': true, 'mtu': 1400,"
		"   'ipam': {'type': 'host-local', 'routes': [{'dst': '0.0.0.0/0'}], 'ranges': ["
		"    [{'subnet': '10.89.0.0/24', 'rangeStart': '10.89.0.129',"
		"      'rangeEnd': '10.89.0.255', 'gateway': '10.89.0.1'}],"
		"    [{'subnet': 'fd00::/64', 'gateway': 'fd00::1'}]]}}]}",
		"/etc/cni/net.d/pod.conflist");

	(void)state;
	assert_int_equal(net.origin, NETWORK_PODMAN);
	assert_string_equal(net.driver, "bridge");
	assert_string_equal(net.bridge_or_parent, "cni-podman3");
	assert_true(net.ipv4 && net.ipv6);
	assert_false(net.internal || net.attachable);
	assert_net(&net.subnets[0].ip_range_cidr, "10.89.0.128/25");
	assert_ip(&net.subnets[0].gateway, "10.89.0.1");
	assert_net(&net.subnets[1].subnet, "fd00::/64");
	assert_string_equal(network_pairs_get(&net.labels, "a"), "b");
	assert_string_equal(network_pairs_get(&net.options, "isolate"), "true");
	assert_string_equal(network_pairs_get(&net.options, "com.docker.network.driver.mtu"),
			    "1400");
	assert_null(net.created_rfc3339);
}

static void a_bridge_without_gateway_and_routes_is_internal(void **state)
{
	AUTO(network_clear)
	struct network net =
		read_as("{'cniVersion': '0.4.0', 'name': 'in', 'plugins': [{'type': 'bridge',"
			" 'bridge': 'cni-podman4', 'isGateway': false, 'ipam': {'ranges':"
			" [[{'subnet': '10.89.4.0/24'}]]}}]}",
			"/d/in.conflist");

	(void)state;
	assert_int_equal(net.origin, NETWORK_PODMAN);
	assert_true(net.internal);
}

static void a_podman_macvlan_is_detected_by_its_file(void **state)
{
	static const char text[] = "{'cniVersion': '0.4.0', 'name': 'mv', 'plugins': "
				   "[{'type': 'macvlan', 'master': 'eth0', 'ipam': {}}]}";
	AUTO(network_clear) struct network theirs = read_as(text, "/d/mv.conflist");
	AUTO(network_clear) struct network others = read_as(text, "/d/10-mv.conflist");

	(void)state;
	assert_int_equal(theirs.origin, NETWORK_PODMAN);
	assert_int_equal(others.origin, NETWORK_FOREIGN);
	assert_string_equal(theirs.bridge_or_parent, "eth0");
	assert_int_equal(theirs.n_subnets, 0);
}

static void several_ranges_of_nerdctl_are_read_as_one_subnet(void **state)
{
	AUTO(network_clear)
	struct network net = read_as("{'cniVersion': '1.0.0', 'name': 'n', 'nerdctlID': 'abc',"
				     " 'nerdctlLabels': {'x': 'y'}, 'plugins': [{'type': 'bridge',"
				     " 'bridge': 'br-abc', 'isGateway': true, 'ipam': {'ranges': [["
				     "  {'subnet': '10.4.1.0/24', 'gateway': '10.4.1.1',"
				     "   'ipRange': '10.4.1.0/25', 'rangeEnd': '10.4.1.4'},"
				     "  {'subnet': '10.4.1.0/24', 'gateway': '10.4.1.1',"
				     "   'rangeStart': '10.4.1.6'}]]}}]}",
				     "/d/nerdctl-n.conflist");

	(void)state;
	assert_int_equal(net.origin, NETWORK_NERDCTL);
	assert_int_equal(net.n_subnets, 1);
	assert_net(&net.subnets[0].subnet, "10.4.1.0/24");
	assert_net(&net.subnets[0].ip_range_cidr, "");
	assert_string_equal(network_pairs_get(&net.labels, "x"), "y");
}

static void a_conf_of_one_plugin_becomes_a_list(void **state)
{
	AUTO(network_clear)
	struct network net = read_as("{'cniVersion': '0.3.1', 'name': 'flat', 'type': 'ptp',"
				     " 'ipam': {'type': 'host-local', 'subnet': '10.5.0.0/16'}}",
				     "/d/10-flat.conf");

	(void)state;
	assert_int_equal(net.origin, NETWORK_FOREIGN);
	assert_string_equal(net.driver, "ptp");
	assert_null(net.bridge_or_parent);
	assert_net(&net.subnets[0].subnet, "10.5.0.0/16");
	assert_string_equal(json_string_value(json_object_get(plugin(&net, 0), "type")), "ptp");
	assert_string_equal(json_string_value(json_object_get(net.conflist, "name")), "flat");
}

static void metadata_of_a_later_version_is_left_to_later_versions(void **state)
{
	AUTO(network_clear)
	struct network net = read_as("{'name': 'later', 'heddle': {'version': 2, 'driver': 7},"
				     " 'plugins': [{'type': 'bridge', 'bridge': 'b0'}]}",
				     "/d/zz-heddle-later.conflist");

	(void)state;
	assert_int_equal(net.origin, NETWORK_FOREIGN);
	assert_string_equal(net.bridge_or_parent, "b0");
}

static void an_invalid_network_is_refused_with_the_reason(void **state)
{
	static const struct {
		const char *text, *word;
	} cases[] = {
		{ "[]", "object" },
		{ "{}", "name" },
		{ "{'name': 'a/b', 'plugins': [{'type': 'x'}]}", "a/b" },
		{ "{'name': 7, 'plugins': [{'type': 'x'}]}", "name" },
		{ "{'name': 'a'}", "plugins" },
		{ "{'name': 'a', 'plugins': []}", "plugins" },
		{ "{'name': 'a', 'plugins': {}}", "plugins" },
		{ "{'name': 'a', 'plugins': [{}]}", "plugins[0]" },
		{ "{'name': 'a', 'plugins': [{'type': ''}]}", "plugins[0].type" },
		{ "{'name': 'a', 'heddle': {'version': 1}, 'plugins': [{'type': 'x'}]}",
		  "heddle: driver" },
		{ "{'name': 'a', 'heddle': {'version': 1, 'driver': 'bridge', 'scope': 'x'},"
		  " 'plugins': [{'type': 'x'}]}",
		  "heddle.scope" },
		{ "{'name': 'a', 'heddle': {'version': 1, 'driver': 'bridge', 'subnets': [{}]},"
		  " 'plugins': [{'type': 'x'}]}",
		  "heddle.subnets[0]" },
		{ "{'name': 'a', 'heddle': {'version': 1, 'driver': 'bridge', 'subnets': "
		  "[{'subnet': '10.0.0.0/8', 'auxAddresses': {'n': 'x'}}]},"
		  " 'plugins': [{'type': 'x'}]}",
		  "heddle.subnets[0].auxAddresses.n" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *doc = json_of_text(cases[i].text);
		struct network net = { 0 };

		assert_int_equal(network_from_conflist(doc, "/d/a.conflist", &net, &err), -EINVAL);
		if (!strstr(err.msg, cases[i].word))
			fail_msg("%s: %s", cases[i].text, err.msg);
		assert_null(net.name);
	}
}

/* ---- predefined networks --------------------------------------------------- */

static const struct ip_net default_subnet = { { .family = AF_INET, .bytes = { 10, 87 } }, 16 };

static void three_networks_are_predefined(void **state)
{
	static const struct {
		const char *name, *driver, *plugin;
	} want[] = {
		{ "bridge", "bridge", "bridge" },
		{ "host", "host", "host" },
		{ "none", "null", "none" },
	};

	(void)state;
	assert_int_equal(BUILTIN_COUNT, ARRAY_SIZE(want));
	for (size_t i = 0; i < ARRAY_SIZE(want); i++) {
		AUTO(network_clear) struct network net = { 0 };

		assert_int_equal(builtin_network_build(i, &default_subnet, NULL, &net, &err), 0);
		assert_int_equal(net.origin, NETWORK_BUILTIN);
		assert_string_equal(net.name, want[i].name);
		assert_string_equal(net.driver, want[i].driver);
		assert_true(network_is_predefined(net.name));
		assert_null(net.conflist_path);
		assert_string_equal(json_string_value(json_object_get(plugin(&net, 0), "type")),
				    want[i].plugin);
	}
	assert_false(network_is_predefined("null"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_id_is_the_sha256_of_the_name),
		cmocka_unit_test(the_last_value_of_a_duplicate_key_wins),
		cmocka_unit_test(a_time_has_nanoseconds_and_is_utc),
		cmocka_unit_test(a_bridge_is_one_plugin_that_engines_can_read),
		cmocka_unit_test(a_written_network_is_read_back),
		cmocka_unit_test(labels_are_also_written_where_podman_reads_them),
		cmocka_unit_test(each_family_gets_a_range_set_and_a_route),
		cmocka_unit_test(an_internal_network_has_no_outbound_connectivity),
		cmocka_unit_test(an_auxiliary_address_can_be_the_default_gateway),
		cmocka_unit_test(macvlan_is_the_only_plugin_in_its_chain),
		cmocka_unit_test(
			the_config_names_the_lease_directory_only_if_it_is_not_the_default),
		cmocka_unit_test(a_template_has_no_plugins),
		cmocka_unit_test(a_bad_option_is_refused_and_the_conflist_is_unchanged),
		cmocka_unit_test(a_podman_network_is_detected_by_labels_and_bridge_name),
		cmocka_unit_test(a_bridge_without_gateway_and_routes_is_internal),
		cmocka_unit_test(a_podman_macvlan_is_detected_by_its_file),
		cmocka_unit_test(several_ranges_of_nerdctl_are_read_as_one_subnet),
		cmocka_unit_test(a_conf_of_one_plugin_becomes_a_list),
		cmocka_unit_test(metadata_of_a_later_version_is_left_to_later_versions),
		cmocka_unit_test(an_invalid_network_is_refused_with_the_reason),
		cmocka_unit_test(three_networks_are_predefined),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
