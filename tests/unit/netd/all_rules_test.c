/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * all_rules_test - compare all of heddle's rules, as nft lists them, with
 * tests/e2e/golden/rules.txt
 *
 * HEDDLE_GOLDEN=write regenerates that file; review it before committing.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/lists/acl.h"
#include "lib/firewall/ports/reply-mark.h"
#include "lib/firewall/ports/reply-routing.h"
#include "lib/firewall/ports/udp-reply-source.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/firewall/ports/dnat.h"
#include "plugins/common/rootless-macvlan-relay.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/firewall/nft/nft-trace.h"
#include "lib/firewall/forward/transit-filter.h"
#include "lib/firewall/ports/rootless-rules.h"
#include "netd/plane/private.h"
#include "netd/plane/services/private.h"
#include "tests/unit/lab.h"

#define GOLDEN "tests/e2e/golden/rules.txt"
/* Debian 12's. Later versions print priorities, limits and some payload matches differently. */
#define GOLDEN_NFT "nftables v1.0.6"
/* Layout versions are irrelevant to this test. */
#define LIST "nft -s list ruleset | sed 's/heddle layout [0-9]*, compatible with [0-9]*/heddle/'"

static void make_host(struct nl *nl)
{
	static const struct ruleset *const all[] = { &ruleset_publish,	 &ruleset_names,
						     &ruleset_input,	 &ruleset_overlay_guard,
						     &ruleset_podman,	 &ruleset_relay,
						     &ruleset_reset,	 &ruleset_bridge,
						     &ruleset_lan_inet,	 &ruleset_lan_bridge_tags,
						     &ruleset_pod_ports, &ruleset_podman_strict };

	free(lab_run("ip link add br0 type bridge; ip link add up0 type veth peer up1;"
		     "ip link set lo up; ip link set br0 up; ip link set up0 up;"
		     "ip link set up1 up;"
		     "ip rule add from 10.0.0.1 table 100;"
		     "for f in ipv4 ipv6; do echo 2 >/proc/sys/net/$f/conf/all/forwarding; done"));
	for (size_t i = 0; i < ARRAY_SIZE(all); i++)
		assert_done(ruleset_ensure(nl, all[i], &lab_err));
}

static void make_ports_and_lists(struct nl *nl)
{
	static const char text[] = "{\"words4\":[\"ip saddr 10.0.0.0/8 iifname { a, b* } meta mark"
				   " & 0xff != 3\"],\"words6\":[\"tcp dport != { 1-2, 9 }\"],"
				   "\"allow\":[]}";
	AUTO_JSON json_t *doc = NULL;
	struct jnode root, list;
	static const enum acl_direction directions[] = { ACL_INGRESS, ACL_EGRESS };
	struct owner network;
	struct port_conditions g;

	owner_init_attachment_tags(&network, "net", "", "");
	assert_done(jn_parse(text, strlen(text), &doc, &lab_err));
	root = jn_root(doc);
	assert_true(jn_get(&root, "words4", &list));
	assert_done(port_conditions_parse(&list, "net", AF_INET, &g, &lab_err));
	assert_done(port_conditions_add_chain(nl, &g, &lab_err));
	assert_true(jn_get(&root, "words6", &list));
	assert_done(port_conditions_parse(&list, "net", AF_INET6, &g, &lab_err));
	assert_done(port_conditions_add_chain(nl, &g, &lab_err));
	assert_true(jn_get(&root, "allow", &list));
	for (size_t i = 0; i < ARRAY_SIZE(directions); i++) {
		AUTO(acl_clear) struct acl allow = { 0 };

		assert_done(acl_parse(&list, "net", directions[i], &allow, &lab_err));
		assert_done(acl_install_chain(nl, &allow, &network, &lab_err));
	}
}

static void make_reply_routing(struct nl *nl)
{
	static const uint8_t mac[] = { 2, 0, 0, 0, 0, 1 };
	const struct ip_addr addrs[] = { { AF_INET, { 10, 1, 0, 5 } }, { AF_INET6, { 0xfd, 1 } } };
	const struct relay relay = { { "br0", 2 }, { "up0", 3 }, mac, addrs, 2 };
	struct transit_filter *transit;
	AUTO_FD int here = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);

	assert_done(macvlan_relay_install_chains(nl, &relay, &lab_err));
	assert_done(reply_routing_ensure(nl, "br0", &lab_err));
	assert_done(udp_reply_source_ensure(here, "br0", &lab_err));
	assert_done(reply_mark_ensure(here, "br0", &lab_err));
	assert_done(transit_filter_open(&transit, &lab_err));
	assert_done(transit_filter_sync(transit, &lab_err));
	transit_filter_closep(&transit);
}

static void make_traces(struct nl *nl)
{
	static const struct nft_table table = { NFPROTO_INET, "trace" };
	static const struct trace_packet packets[] = {
		{ AF_INET, IPPROTO_TCP, 0x01020304, 0x5050, 0x1111, 4789 },
		{ AF_INET6, IPPROTO_TCP, 0x01020304, 0x5050, 0x1111, 4789 },
		{ AF_INET, IPPROTO_UDP, 0, 0x5050, 0x1111, 4789 },
	};
	const struct nft_chain chain = { .table = &table, .name = "all" };
	struct nft_batch b;

	nft_begin_batch(&b, nl, 0);
	nft_add_table(&b, &table, NULL);
	nft_add_chain(&b, &chain, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(packets); i++) {
		trace_add_nftrace_rules(&b, &chain, &packets[i]);
		trace_add_tunnel_rules(&b, &chain, &packets[i]);
	}
	assert_done(nft_commit(&b, &lab_err));
}

static void make_node(struct nl *nl)
{
	static const struct plane_ports ports = { 7946, 4789, 51820, true };
	static const char *const choices[] = { "refuse", "vip3", "port3", "vip-client3",
					       "port-client3" };
	struct selector_chains all = { 0 };
	struct nft_batch b;

	assert_done(vxlan_filter_install(nl, &lab_err));
	assert_done(filter_ensure_wg_leak_guard(nl, &ports, true, &lab_err));
	assert_done(filter_ensure_arp_guard(nl, &lab_err));
	assert_done(wireguard_source_ensure_chains(nl,
						   &(struct ip_addr){ AF_INET, { 192, 0, 2, 1 } },
						   51840, true, &lab_err));
	free(lab_run("ip link add " MESH_BRIDGE " type bridge"));
	free(lab_run("ip link add " MESH_VXLAN " type veth peer name " MESH_ENCRYPTED_VXLAN));
	assert_done(lb_ensure_vip_chains(nl, &lab_err));
	assert_done(lb_ensure_routing_mesh_chains(nl, false, &lab_err));
	assert_done(lb_set_optional_chains(nl, LB_CHAINS_MSS, true, &lab_err));
	assert_done(lb_set_optional_chains(nl, LB_CHAINS_REFUSALS, true, &lab_err));
	assert_done(lb_set_optional_chains(nl, LB_CHAINS_LOST, true, &lab_err));
	assert_done(lb_ensure_egress_chains(nl, &lab_err));
	nft_begin_batch(&b, nl, 0);
	for (size_t i = 0; i < ARRAY_SIZE(choices); i++)
		lb_add_backend_chain(&all, &b, choices[i]);
	assert_done(nft_commit(&b, &lab_err));
	assert_int_equal(lb_reconcile_backend_chains(&all, nl, &lab_err), 0);
	assert_int_equal(all.count, ARRAY_SIZE(choices));
	free(all.names);
}

static void make_users(struct nl *nl)
{
	static const struct rootless_link links[] = { { "br0", false }, { "lo", true } };
	const struct port_mapping ports[] = {
		{ IPPROTO_TCP, 8080, 80, { .family = AF_INET } },
		{ IPPROTO_UDP, 5353, 53, { AF_INET, { 192, 0, 2, 1 } } },
		{ IPPROTO_TCP, 8080, 80, { .family = AF_INET6 } },
	};
	struct owner owner;
	const struct publish p = { .owner = &owner,
				   .host_route_ifname = "br0",
				   .container_ip4 = { AF_INET, { 10, 1, 0, 5 } },
				   .container_ip6 = { AF_INET6, { 0xfd, [15] = 5 } },
				   .ports = ports,
				   .n_ports = ARRAY_SIZE(ports),
				   .closes_proxy = true };
	AUTO_JSON json_t *clients =
		json_loads("[{\"from\": \"network\"}, {\"cidr\": \"192.0.2.0/24\", \"protocol\": "
			   "\"tcp\", \"port\": 8080}]",
			   0, NULL);
	const struct rootless_container c = { p, clients, true };

	owner_init_attachment_tags(&owner, "net", "c1", "eth0");
	assert_done(rootless_ports_write(nl, &c, 1, true, &lab_err));
	assert_done(rootless_l2_filter_write(nl, links, ARRAY_SIZE(links), &lab_err));
}

static void the_ruleset_matches_the_golden_file(void **state)
{
	struct nl *nl = lab_nl(state);
	char *version = lab_run("nft --version");
	const bool comparable = strstr(version, GOLDEN_NFT);

	free(version);
	make_host(nl);
	make_ports_and_lists(nl);
	make_reply_routing(nl);
	make_traces(nl);
	make_users(nl);
	make_node(nl);
	if (!comparable) {
		print_message("the golden file is in the syntax of " GOLDEN_NFT "\n");
		skip();
	}
	if (getenv("HEDDLE_GOLDEN"))
		free(lab_run(LIST " >" GOLDEN));
	lab_expect(LIST " | diff -u " GOLDEN " - 2>&1", "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_ruleset_matches_the_golden_file, lab_setup,
						lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
