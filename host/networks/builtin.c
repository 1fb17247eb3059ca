/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The predefined networks: bridge, host and none; see store.h. */
#include "host/networks/store.h"

#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

/* @driver is Docker's name, @plugin the CNI plugin. */
static const struct {
	const char *name, *driver, *plugin;
} builtins[BUILTIN_COUNT] = {
	{ "bridge", "bridge", NULL },
	{ "host", "host", "host" },
	{ "none", "null", "none" },
};

#define BRIDGE_NAME "hb-bridge"

static const char *const builtin_subnets[] = { "10.87.0.0/16", "10.86.0.0/16", "172.31.0.0/16",
					       "192.168.240.0/20" };

/* The creation time of the predefined networks. */
#define CREATED "1970-01-01T00:00:00.000000000Z"

/* ---- the subnet ---------------------------------------------------------- */

static bool is_subnet_free(const struct ip_net *subnet, const struct pools *host,
			   const struct network *others, size_t n)
{
	if (subnet_pools_find_lan_overlap(host, subnet))
		return false;
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < others[i].n_subnets; k++)
			if (ip_net_overlaps(&others[i].subnets[k].subnet, subnet))
				return false;

	return true;
}

bool builtin_is_bridge_network(const char *ref)
{
	char id[NETWORK_ID_DIGITS + 1];

	network_id(builtins[0].name, id);

	return strcmp(ref, builtins[0].name) == 0 || strncmp(ref, id, strlen(ref)) == 0;
}

struct ip_net builtin_choose_bridge_subnet(const struct network *others, size_t n,
					   bool avoid_overlaps)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO(subnet_pools_clear) struct pools host = { 0 };
	AUTO(addr_list_clear) struct addr_list bridge_addrs = { 0 };
	struct ip_net subnet = { 0 }, candidate;
	struct link link;

	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0 && link_get(nl, BRIDGE_NAME, &link, NULL) == 0)
		(void)addr_list_all(nl, link.index, &bridge_addrs, NULL);
	/* Running containers may use the current subnet, so keep it. */
	for (size_t k = 0; k < bridge_addrs.count; k++)
		for (size_t i = 0; i < ARRAY_SIZE(builtin_subnets); i++) {
			(void)ip_net_parse(builtin_subnets[i], &candidate);
			if (bridge_addrs.list[k].net.len == candidate.len &&
			    ip_net_contains(&candidate, &bridge_addrs.list[k].net.addr))
				subnet = candidate;
		}
	if (ip_is_set(&subnet.addr) || !avoid_overlaps || subnet_pools_init(&host, NULL) < 0)
		n = 0;
	for (size_t i = 0; !ip_is_set(&subnet.addr) && i < ARRAY_SIZE(builtin_subnets); i++) {
		(void)ip_net_parse(builtin_subnets[i], &subnet);
		if (!is_subnet_free(&subnet, &host, others, n))
			subnet = (struct ip_net){ 0 };
	}
	if (!ip_is_set(&subnet.addr))
		(void)ip_net_parse(builtin_subnets[0], &subnet);

	return subnet;
}

/* ---- the networks -------------------------------------------------------- */

int builtin_network_build(size_t i, const struct ip_net *subnet, const char *lease_dir,
			  struct network *ret, struct err *e)
{
	AUTO(network_clear)
	struct network net = {
		.name = xstrdup(builtins[i].name),
		.driver = xstrdup(builtins[i].driver),
		.created_rfc3339 = xstrdup(CREATED),
		.origin = NETWORK_BUILTIN,
	};
	int r = 0;

	network_id(net.name, net.id);
	if (builtins[i].plugin) {
		net.conflist = json_pack("{s:s, s:s, s:[{s:s}]}", "cniVersion", "1.0.0", "name",
					 net.name, "plugins", "type", builtins[i].plugin);
	} else {
		network_add_subnet(&net, subnet)->gateway = ip_net_first_host(subnet);
		net.ipv4 = true;
		network_pairs_set(&net.options, "com.docker.network.bridge.name", BRIDGE_NAME);
		r = network_build_conflist(&net, lease_dir, e);
	}
	if (r < 0)
		return r;
	*ret = net;
	net = (struct network){ 0 };

	return 0;
}
