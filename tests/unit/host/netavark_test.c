/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netavark_test - conversion between Podman 5 (netavark) networks and heddle networks */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "host/networks/netavark.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"
#include "tests/unit/addresses.h"
#include "tests/unit/json_text.h"

static struct err err;

#define ID "5f0c5a1be2d43d1f9d9b8d0f0c5a1be2d43d1f9d9b8d0f0c5a1be2d43d1f9d9b"

static struct network netavark_network(const char *text)
{
	AUTO_JSON json_t *doc = json_of_text(text);
	struct network net = { 0 };

	if (netavark_parse_network(doc, NULL, &net, &err) < 0)
		fail_msg("%s", err.msg);

	return net;
}

static void netavark_refuses(const char *text, const char *why)
{
	AUTO_JSON json_t *doc = json_of_text(text);
	struct network net = { 0 };

	assert_int_equal(netavark_parse_network(doc, NULL, &net, &err), -EINVAL);
	if (!strstr(err.msg, why))
		fail_msg("\"%s\" should have \"%s\"", err.msg, why);
}

static json_t *ipam_of(const struct network *net)
{
	return json_object_get(json_array_get(json_object_get(net->conflist, "plugins"), 0),
			       "ipam");
}

/* ---- reading ------------------------------------------------------------- */

/* Everything that Podman 5.4 sends for a network with two subnets. */
#define LOOMS                                                                                      \
	"{'name':'looms','id':'" ID "','driver':'heddle','network_interface':'hb-5f0c5a1be2d4',"   \
	"'created':'2026-12-01T09:00:00+01:00','subnets':[{'gateway':'10.44.0.1','lease_range':"   \
	"{'end_ip':'10.44.0.255','start_ip':'10.44.0.129'},'subnet':'10.44.0.0/24'},"              \
	"{'gateway':'fd44::1','lease_range':null,'subnet':'fd44::/64'}],'routes':null,"            \
	"'ipv6_enabled':true,'internal':false,'dns_enabled':false,'network_dns_servers':null,"     \
	"'labels':{'team':'weavers'},'options':{'mtu':'1400','isolate':'strict','dns':'true'},"    \
	"'ipam_options':{'driver':'none'}}"

static void a_podman_network_is_converted(void **state)
{
	AUTO(network_clear) struct network net = netavark_network(LOOMS);
	const struct ip_net range = net_of("10.44.0.128/25");

	(void)state;
	assert_string_equal(net.name, "looms");
	assert_string_equal(net.id, ID);
	assert_string_equal(net.driver, "bridge");
	assert_string_equal(net.bridge_or_parent, "hb-5f0c5a1be2d4");
	assert_int_equal(net.origin, NETWORK_PODMAN);
	assert_true(net.ipv4 && net.ipv6 && net.has_dns);
	assert_false(net.internal || net.has_preexisting_bridge);
	assert_int_equal(net.n_subnets, 2);
	assert_true(ip_net_same(&net.subnets[0].ip_range_cidr, &range));
	assert_false(ip_is_set(&net.subnets[1].ip_range_cidr.addr));
	assert_string_equal(network_pairs_get(&net.options, "isolate"), "strict");
	assert_null(network_pairs_get(&net.options, "dns"));
	assert_string_equal(network_pairs_get(&net.labels, "team"), "weavers");
	assert_json(json_object_get(ipam_of(&net), "routes"),
		    "[{'dst':'0.0.0.0/0','priority':100},{'dst':'::/0','priority':100}]");
	assert_int_equal(json_array_size(json_object_get(net.conflist, "plugins")), 1);
	assert_string_equal(json_string_value(json_object_get(
				    json_array_get(json_object_get(net.conflist, "plugins"), 0),
				    "names")),
			    NETWORK_DOMAIN);
}

static void routes_and_their_metric_are_passed_to_the_plugins(void **state)
{
	AUTO(network_clear)
	struct network net = netavark_network(
		"{'name':'looms','driver':'heddle','subnets':[{'subnet':'10.44.0.0/24'}],'options':"
		"{'metric':'200'},'routes':[{'destination':'10.99.0.0/16','gateway':'10.44.0.5',"
		"'metric':100},{'destination':'10.98.0.0/16','gateway':'10.44.0.6'}]}");
	AUTO(network_clear)
	struct network bare = netavark_network(
		"{'name':'looms','driver':'heddle','subnets':[{'subnet':'10.44.0.0/24'}],'options':"
		"{'no_default_route':'1'}}");

	(void)state;
	assert_json(json_object_get(ipam_of(&net), "routes"),
		    "[{'dst':'0.0.0.0/0','priority':200},"
		    "{'dst':'10.99.0.0/16','gw':'10.44.0.5','priority':100},"
		    "{'dst':'10.98.0.0/16','gw':'10.44.0.6','priority':100}]");
	assert_json(json_object_get(ipam_of(&bare), "routes"), "[]");
}

/* --ip-range also accepts a pair of addresses. */
static void a_range_need_not_be_a_cidr_block(void **state)
{
	AUTO(network_clear)
	struct network net = netavark_network(
		"{'name':'looms','driver':'heddle','subnets':[{'subnet':'10.44.0.0/24','gateway':"
		"'10.44.0.1','lease_range':{'start_ip':'10.44.0.20','end_ip':'10.44.0.29'}}]}");

	(void)state;
	assert_json(json_object_get(ipam_of(&net), "ranges"),
		    "[[{'subnet':'10.44.0.0/24','ipRange':'10.44.0.20-10.44.0.29','gateway':"
		    "'10.44.0.1'}]]");
}

static void the_error_names_the_invalid_value(void **state)
{
	(void)state;
	netavark_refuses("{'driver':'heddle'}", "a network needs a name");
	netavark_refuses("{'name':'a/b','driver':'heddle'}", "name");
	netavark_refuses("{'name':'x','driver':'heddle','subnets':[{'subnet':'10.44.0.0'}]}",
			 "subnets[0].subnet");
	netavark_refuses("{'name':'x','driver':'heddle','subnets':[{'subnet':'10.44.0.0/24',"
			 "'lease_range':{'start_ip':'10.45.0.1','end_ip':'10.45.0.9'}}]}",
			 "must be within the subnet");
	netavark_refuses("{'name':'x','driver':'bridge'}", "its driver is not heddle");
	netavark_refuses("{'name':'x','driver':'heddle','options':{'mtux':'1400'}}",
			 "unknown option mtux");
	netavark_refuses("{'name':'x','driver':'heddle','options':{'metric':'low'}}", "metric=low");
	netavark_refuses("{'name':'x','driver':'heddle','routes':[{'destination':'10.9.0.0/16',"
			 "'route_type':'blackhole'}]}",
			 "blackhole");
}

static void other_drivers_and_joined_networks_are_recognized(void **state)
{
	AUTO_JSON json_t *own = json_of_text(LOOMS);
	AUTO_JSON json_t *joined = json_of_text("{'driver':'heddle','options':{'network':'web'}}");
	AUTO_JSON json_t *bridge = json_of_text("{'name':'p','driver':'bridge','options':null,"
						"'network_interface':'podman1'}");
	AUTO(network_clear) struct network net = { 0 };

	(void)state;
	assert_true(netavark_uses_heddle_driver(own));
	assert_null(netavark_get_joined_network(own));
	assert_string_equal(netavark_get_joined_network(joined), "web");
	assert_false(netavark_uses_heddle_driver(bridge));
	assert_int_equal(netavark_parse_settings(bridge, &net, &err), 0);
	assert_string_equal(net.bridge_or_parent, "podman1");
	assert_null(net.conflist);
}

/* ---- writing ------------------------------------------------------------- */

static void the_create_response_contains_the_options_and_subnets(void **state)
{
	AUTO_JSON json_t *doc = json_of_text(LOOMS);
	AUTO(network_clear) struct network net = netavark_network(LOOMS);

	(void)state;
	netavark_update_network_json(&net, doc);
	assert_json(json_object_get(doc, "options"),
		    "{'mtu':'1400','isolate':'strict','dns':'true'}");
	assert_json(json_object_get(doc, "ipam_options"), "{'driver':'none'}");
	assert_json(json_object_get(doc, "subnets"),
		    "[{'subnet':'10.44.0.0/24','gateway':'10.44.0.1','lease_range':"
		    "{'start_ip':'10.44.0.129','end_ip':'10.44.0.255'}},"
		    "{'subnet':'fd44::/64','gateway':'fd44::1','lease_range':null}]");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_podman_network_is_converted),
		cmocka_unit_test(routes_and_their_metric_are_passed_to_the_plugins),
		cmocka_unit_test(a_range_need_not_be_a_cidr_block),
		cmocka_unit_test(the_error_names_the_invalid_value),
		cmocka_unit_test(other_drivers_and_joined_networks_are_recognized),
		cmocka_unit_test(the_create_response_contains_the_options_and_subnets),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
