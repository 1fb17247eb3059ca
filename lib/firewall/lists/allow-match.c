/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-match - see allow-match.h. */
#include "lib/firewall/lists/allow-match.h"

#include <linux/netlink.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/firewall/lists/allow-rules.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/names/address-record.h"

static bool is_container_network(const struct link *link, const struct ip_addr *ip)
{
	const struct nft_set *admitted = ip->family == AF_INET ? &ruleset_forwarded_ips4
							       : &ruleset_forwarded_ips6;
	AUTO(nl_closep) struct nl *nft = NULL;
	struct nft_value key;
	struct nft_elem elem;

	if (engine_bridge_has_prefix(BRIDGE_OF_ANY, link->name) ||
	    strncmp(link->name, ALLOW_OWN_BRIDGE_PREFIX, strlen(ALLOW_OWN_BRIDGE_PREFIX)) == 0)
		return true;
	if ((strcmp(link->kind, "bridge") != 0 && strcmp(link->kind, "veth") != 0) ||
	    nl_open(NETLINK_NETFILTER, &nft, NULL) < 0)
		return false;
	for (const struct nft_set *const *set = allow_container_link_sets; *set; set++) {
		key = nft_build_key(*set, link->name);
		if (nft_get_elem(nft, *set, &key, &elem, NULL) > 0)
			return true;
	}
	key = nft_build_key(admitted, ip, link->name);

	return nft_get_elem(nft, admitted, &key, &elem, NULL) > 0;
}

void allow_flow_locate(struct nl *route_nl, struct allow_flow *f, bool is_dnat)
{
	const enum allow_scope scope = allow_get_scope(&f->peer);
	struct link link = { .index = 0 };
	int index;

	*f->peer_side_ifname = '\0';
	f->is_peer_on_container_net = false;
	if (is_dnat || route_is_local_address(route_nl, &f->peer, NULL) > 0) {
		f->peer_location = ALLOW_PLACE_HOST;
		return;
	}
	index = route_lookup_oif(route_nl, NULL, &f->peer, NULL);
	if (index > 0 && link_get_by_index(route_nl, index, &link, NULL) == 0)
		memcpy(f->peer_side_ifname, link.name, sizeof(f->peer_side_ifname));
	if (scope == ALLOW_SCOPE_SPECIAL)
		f->peer_location = ALLOW_PLACE_NONE;
	else if (scope == ALLOW_SCOPE_PRIVATE ||
		 (link.type == ARPHRD_ETHER &&
		  route_find_connected_link(route_nl, &f->peer, NULL) > 0))
		f->peer_location = ALLOW_PLACE_LAN;
	else
		f->peer_location = ALLOW_PLACE_INTERNET;
	f->is_peer_on_container_net = f->peer_location == ALLOW_PLACE_LAN &&
				      is_container_network(&link, &f->peer);
}

void allow_flow_locate_client(struct nl *route_nl, const struct allow_list *list,
			      const struct ip_addr *orig_dst, struct allow_flow *f)
{
	struct link link;
	int index;

	if (!allow_list_has_kind(list, ALLOW_DEV))
		return;
	index = route_lookup_oif(route_nl, orig_dst, &f->peer, NULL);
	if (index > 0 && link_get_by_index(route_nl, index, &link, NULL) == 0)
		memcpy(f->peer_side_ifname, link.name, sizeof(f->peer_side_ifname));
}

bool allow_name_could_permit(const struct allow_entry *entry, const struct allow_flow *f)
{
	return entry->kind == ALLOW_NAME && !f->is_peer_on_container_net &&
	       f->peer_location ==
		       (entry->allows_lan_addrs_of_name ? ALLOW_PLACE_LAN : ALLOW_PLACE_INTERNET) &&
	       allow_entry_matches_port(entry, f->protocol, f->port);
}

bool allow_list_permits_by_name(struct nl *nft, const char *network, const struct allow_list *list,
				const struct allow_flow *f)
{
	char name[ALLOW_OBJECT_STRLEN];
	const struct nft_set set = { &ruleset_inet_table, name,
				     .key = { f->peer.family == AF_INET ? NFT_TYPE_IPV4
									: NFT_TYPE_IPV6 } };
	const struct nft_value key = nft_build_key(&set, &f->peer);
	struct nft_elem elem;

	for (size_t i = 0; i < list->count; i++) {
		if (!allow_name_could_permit(&list->entries[i], f))
			continue;
		allow_name_set(network, &list->entries[i], f->peer.family, name);
		if (nft_get_elem(nft, &set, &key, &elem, NULL) > 0)
			return !allow_list_find_exception(list, f);
	}

	return false;
}

const char *allow_list_find_recorded_name(const struct allow_list *list,
					  const struct address_record *record,
					  const struct allow_flow *f)
{
	const struct named_address *pair = NULL;

	for (size_t i = 0; !pair && i < list->count; i++)
		if (allow_name_could_permit(&list->entries[i], f))
			pair = address_record_find(record, &list->entries[i], &f->peer);

	return pair && !allow_list_find_exception(list, f) ? pair->name : NULL;
}

struct allow_entry allow_suggest_entry(const struct allow_flow *f, const char *name)
{
	struct allow_entry entry = { .kind = ALLOW_CIDR, .cidr = ip_host_net(&f->peer) }, named;

	if (f->peer_location == ALLOW_PLACE_HOST)
		entry = (struct allow_entry){ .kind = ALLOW_HOST };
	else if (f->peer_location == ALLOW_PLACE_INTERNET && name &&
		 allow_entry_parse(name, ALLOW_EGRESS, &named, NULL) == 0 &&
		 named.kind == ALLOW_NAME && !named.allows_lan_addrs_of_name)
		entry = named;
	if (f->protocol == IPPROTO_TCP || f->protocol == IPPROTO_UDP ||
	    f->protocol == IPPROTO_SCTP) {
		entry.protocol = f->protocol;
		entry.first_port = entry.last_port = f->port;
	} else if (f->protocol == IPPROTO_ICMP || f->protocol == IPPROTO_ICMPV6) {
		entry.protocol = IPPROTO_ICMP;
	}

	return entry;
}

struct allow_entry allow_suggest_client_entry(const struct allow_list *list,
					      const struct allow_flow *f)
{
	struct allow_entry entry = allow_suggest_entry(f, NULL);

	if (allow_list_has_device(list, f->peer_side_ifname)) {
		entry.kind = ALLOW_DEV;
		entry.cidr = (struct ip_net){ 0 };
		memcpy(entry.name, f->peer_side_ifname, sizeof(f->peer_side_ifname));
	}

	return entry;
}
