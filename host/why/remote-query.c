/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-query - see remote-query.h */
#include "host/why/remote-query.h"

#include <netinet/in.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <string.h>

#include "host/why/address-owner.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/fix-text.h"
#include "host/why/route.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/network/network.h"

bool remote_probe_used_mesh(const struct why *w)
{
	return w->is_published_port && *w->service.task && !w->server.is_container;
}

char *remote_format_query(const struct why *w)
{
	const struct packet *p = &w->probe_packet;
	/* Without br_netfilter, this host's trace does not see a bridged packet. */
	const struct ip_addr *source = ip_is_set(&p->post_nat_src) ? &p->post_nat_src : &p->src;
	const struct network *net = find_network_by_ip(w, &w->dnat_ip);
	const bool used_mesh = remote_probe_used_mesh(w);
	/* That host would take any other address for a machine on its LAN. */
	const bool can_simulate = used_mesh || (net && network_find_subnet(net, source));
	const char *client = can_simulate ? cause_arg_ip(source) : "host";

	/* That host would take a guessed address for the real client, and advise a rule for it alone. */
	if (used_mesh && is_simulated_client(w, source))
		client = "outside";

	return fix_format("{=1}{2} {3}:{4}{5}", used_mesh ? "--mesh " : "", client,
			  cause_arg_target(&w->dnat_ip), cause_arg_int(w->dnat_port),
			  w->proto == IPPROTO_UDP ? "/udp" : "");
}

/* Return: the index of the VXLAN device on the bridge of @net, or 0. */
static int find_vxlan_device(const struct network *net)
{
	const int bridge = net->bridge_or_parent ? (int)if_nametoindex(net->bridge_or_parent) : 0;
	AUTO(link_list_clear) struct link_list links = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;

	if (bridge > 0 && nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)link_list_all(nl, &links, NULL);
	for (size_t i = 0; i < links.count; i++)
		if (links.list[i].master == bridge && strcmp(links.list[i].kind, "vxlan") == 0)
			return links.list[i].index;

	return 0;
}

bool remote_place_client_on_overlay(struct why *w)
{
	const struct network *net = find_network_by_ip(w, &w->target_ip);
	struct why_end_point target;
	AUTO_FD int netns = -1;
	struct link link;
	int vxlan;

	if (!net || net->scope != NETWORK_SWARM ||
	    !network_find_subnet(net, &w->outside_client.client_ip) ||
	    !find_container_by_ip(w, &w->target_ip, &target))
		return false;
	netns = target.netns;
	vxlan = find_vxlan_device(net);
	if (!vxlan || !find_link_with_address(netns, &w->target_ip, &link))
		return false;
	w->outside_client.is_on_overlay = true;
	w->outside_client.in_ifindex = vxlan;
	w->outside_client.expected_reply_ifindex = link.index;
	memcpy(w->outside_client.target_mac, link.mac, MAC_LEN);

	return true;
}

static int copy_node_mac(const struct nft_elem *elem, void *data)
{
	struct why *w = data;

	memcpy(w->outside_client.client_mac, elem->key.bytes, MAC_LEN);
	w->outside_client.in_ifindex = w->outside_client.expected_reply_ifindex =
		(int)if_nametoindex(RULESET_MESH);

	return 0;
}

bool remote_place_client_on_mesh(struct why *w)
{
	/* The reply returns through the mesh only if the request has a MAC address of this map. */
	const struct nft_table table = { NFPROTO_INET, LB_TABLE };
	const struct nft_set zones = { &table, "zone", .key = { NFT_TYPE_MAC },
				       .data = { NFT_TYPE_RAW_ZONE } };
	AUTO(nl_closep) struct nl *nl = NULL;
	int r = -ERESTART, tries = 0;

	if (nl_open(NETLINK_NETFILTER, &nl, NULL) < 0)
		return false;
	while (nft_should_retry(&r, &tries, NULL))
		r = nft_dump_elems(nl, &zones, copy_node_mac, w, NULL);

	return w->outside_client.in_ifindex > 0;
}
