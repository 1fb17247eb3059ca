/* SPDX-License-Identifier: GPL-2.0-or-later */
/* list-verdict - see list-verdict.h */
#include "host/repair/list-verdict.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/firewall/ruleset/mesh-addresses.h"
#include "lib/kernel/route.h"
#include "lib/names/zone-file.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

/* Parses @list if it is a plain ACL.  An invalid one leaves @ret unset: no plugin has applied it. */
static void parse_plain_acl(const struct firewall_list *list, const char *network,
			    enum acl_direction direction, struct acl *ret)
{
	const struct jnode rules = jn_root((json_t *)list->rules);

	if (list->is_set && !list->is_allow_list)
		(void)acl_parse(&rules, network, direction, ret, NULL);
}

int enforced_lists_init(struct enforced_lists *l, const struct network *net, struct nl *route_nl,
			struct nl *nft, struct err *e)
{
	const struct firewall_conf firewall = conflist_get_firewall(net->conflist);

	*l = (struct enforced_lists){ .network = net->name, .route_nl = route_nl, .nft = nft };
	/* The containers of other conflists keep the ACLs of their ADD. */
	if (net->origin == NETWORK_OURS) {
		parse_plain_acl(&firewall.egress, net->name, ACL_EGRESS,
				&l->plain_acls[ALLOW_EGRESS]);
		parse_plain_acl(&firewall.ingress, net->name, ACL_INGRESS,
				&l->plain_acls[ALLOW_INGRESS]);
	}
	if (firewall.is_audit)
		return 0;
	for (enum allow_direction d = ALLOW_EGRESS; d <= ALLOW_INGRESS; d++)
		allow_conf_get_list(net->conflist, d, &l->by_direction[d]);
	if (!l->by_direction[ALLOW_EGRESS].restricts_traffic &&
	    !l->by_direction[ALLOW_INGRESS].restricts_traffic)
		return 0;
	l->bridge_index = net->bridge_or_parent ? (int)if_nametoindex(net->bridge_or_parent) : 0;
	if (!l->by_direction[ALLOW_EGRESS].restricts_traffic)
		return 0;

	return address_record_read(net->name, &l->resolved_addresses, e);
}

void enforced_lists_clear(struct enforced_lists *l)
{
	for (enum allow_direction d = ALLOW_EGRESS; d <= ALLOW_INGRESS; d++) {
		allow_list_clear(&l->by_direction[d]);
		acl_clear(&l->plain_acls[d]);
	}
	address_record_clear(&l->resolved_addresses);
}

/* Every list allows heddle's DNS server, whose further addresses are translated to the first. */
static bool is_dns_query(const struct allow_flow *f)
{
	struct ip_net v4, v6;

	return f->port == 53 && ip_net_parse(NAMES_ADDRESS "/24", &v4) == 0 &&
	       ip_net_parse(NAMES_ADDRESS6 "/120", &v6) == 0 &&
	       (ip_net_contains(&v4, &f->peer) || ip_net_contains(&v6, &f->peer));
}

/* A routing rule may send a network's packets through a tunnel that the host's own do not take. */
static void find_device_for_client(const struct enforced_lists *l, const struct ip_addr *client,
				   struct allow_flow *f)
{
	const int index = route_lookup_input(l->route_nl, l->bridge_index, client, &f->peer, NULL);

	if (index > 0)
		(void)if_indextoname((unsigned int)index, f->peer_side_ifname);
}

bool enforced_lists_forbid_egress(const struct enforced_lists *l, const struct ip_addr *client,
				  struct allow_flow flow, bool is_dnat)
{
	const struct allow_list *list = &l->by_direction[ALLOW_EGRESS];

	if (!list->restricts_traffic || is_dns_query(&flow))
		return false;
	allow_flow_locate(l->route_nl, &flow, is_dnat);
	if (l->bridge_index && flow.peer_location != ALLOW_PLACE_HOST &&
	    allow_list_has_kind(list, ALLOW_DEV))
		find_device_for_client(l, client, &flow);

	return !allow_list_permits(list, &flow) &&
	       !allow_list_find_recorded_name(list, &l->resolved_addresses, &flow) &&
	       !allow_list_permits_by_name(l->nft, l->network, list, &flow);
}

static bool is_routed_to_bridge(const struct enforced_lists *l, const struct ip_addr *ip)
{
	return route_lookup_oif(l->route_nl, NULL, ip, NULL) == l->bridge_index;
}

bool enforced_lists_guard_route(const struct enforced_lists *l, const struct ip_addr *client,
				const struct ip_addr *server)
{
	if (!l->by_direction[ALLOW_INGRESS].restricts_traffic || !l->bridge_index)
		return false;
	/* Every interface has a route to these. */
	if (ip_is_link_local(server) || ip_is_multicast(server))
		return false;

	return is_routed_to_bridge(l, server) && !is_routed_to_bridge(l, client);
}

static bool is_mesh_address(const struct ip_addr *ip)
{
	struct ip_net mesh;

	return ip_net_parse(ip->family == AF_INET ? MESH_PREFIX4 : MESH_PREFIX6, &mesh) == 0 &&
	       ip_net_contains(&mesh, ip);
}

bool enforced_lists_forbid_ingress(const struct enforced_lists *l, const struct ip_addr *orig_dst,
				   struct allow_flow flow)
{
	const struct allow_list *current = &l->by_direction[ALLOW_INGRESS];
	const bool knows_port = flow.port != 0;

	allow_flow_locate_client(l->route_nl, current, orig_dst, &flow);
	if (allow_list_permits(current, &flow) || is_mesh_address(&flow.peer))
		return false;
	for (size_t i = 0; !knows_port && i < current->count; i++) {
		flow.port = current->entries[i].first_port;
		if (allow_list_permits(current, &flow))
			return false;
	}

	return true;
}

bool enforced_lists_forbid_by_acl(const struct enforced_lists *l, enum allow_direction direction,
				  struct allow_flow flow)
{
	return !acl_permits(&l->plain_acls[direction], &flow.peer, flow.protocol, flow.port) &&
	       !is_dns_query(&flow);
}
