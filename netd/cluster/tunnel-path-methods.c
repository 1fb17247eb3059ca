/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tunnel-path-methods - path.list: the underlay path to each node, and the endpoints that both sides advertise
 *
 * `heddle doctor` and `heddle why` use this to explain why NAT traversal between two hosts fails.
 */
#include <errno.h>

#include "lib/base/cleanup.h"
#include "netd/loop/sockaddr.h"
#include "netd/model/id-format.h"
#include "netd/model/tunnel-address.h"
#include "netd/cluster/private.h"
#include "netd/tunnel/interface.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/row-replication.h"

/* The record key that endpoint-advert-gossip.c uses. */
static const uint8_t advert_record_key[] = { 'c', 'a', 'r', 'd' };

/* Local addresses all have WireGuard's port; the others are NAT mappings with their own ports. */
static json_t *endpoint_advert_to_json(const struct endpoint_advert *advert)
{
	json_t *own = json_array(), *reflexive = json_array();
	char text[ADDRESS_STRLEN], ip[IP_STRLEN];

	for (size_t i = 0; i < advert->n_addrs; i++)
		if (i < advert->n_local_addrs)
			json_array_append_new(own, json_string(ip_str(&advert->addrs[i].ip, ip)));
		else
			json_array_append_new(reflexive,
					      json_string(
						      format_ip_and_port(&advert->addrs[i], text)));

	return json_pack("{s:o, s:o, s:i, s:b}", "own", own, "seen", reflexive, "port",
			 advert->wg_port, "public", advert->is_publicly_reachable);
}

static json_t *tunnel_path_to_json(const struct cluster *c, const struct member *m)
{
	static const char *const names[] = { [PATH_NONE] = "none",
					     [PATH_DIRECT] = "direct",
					     [PATH_RELAYED] = "relayed",
					     [PATH_LOST] = "none",
					     [PATH_TCP] = "tcp" };
	static const struct network_id cluster;
	const struct node_id *id = &m->profile->id;
	const struct row *row = rows_find(c->rows, &cluster, id, ROW_SERVICE, advert_record_key,
					  sizeof(advert_record_key));
	json_t *o = cluster_member_json(c, m);
	struct endpoint_advert advert;

	(void)json_object_set_new(o, "path",
				  json_string(names[tunnel_path_state(c->tunnel, id, NULL)]));
	if (row && advert_parse(row->bytes + row->key_len, row->value_len, &advert) == 0)
		(void)json_object_update_missing_new(o, endpoint_advert_to_json(&advert));

	return o;
}

/* Sends an empty datagram to an address of the tunnel that no node has.  Return: whether a rule drops it. */
static bool probe_tunnel_output_filter(const struct cluster *c)
{
	struct node_addr unused = c->advertised_addr;

	unused.ip.bytes[14] ^= 1; /* in the node's ID */

	return sockets_send_datagram(c->sockets, &unused, &c->advertised_addr.ip, NULL, 0) ==
	       -EPERM;
}

/*
 * If this node was admitted but no member has responded since, say which ports to open; otherwise
 * return NULL. The join has shown that TCP to the member works.
 */
static json_t *unanswered_join_hint(const struct cluster *c)
{
	const struct config_addrs *join_addrs = &c->daemon->self.join_addrs;
	char address[IP_STRLEN];

	if (join_addrs->count == 0 || members_count(gossip_members(c->gossip)) > 1)
		return NULL;
	(void)ip_str(&join_addrs->list[0].ip, address);
	if (!c->daemon->self.has_cluster_tunnel)
		return json_sprintf(
			"this node was admitted to the cluster at %s, but no node has answered it "
			"since: open UDP port %u on the machine with that address, and on this one",
			address, c->advertised_addr.port);
	if (probe_tunnel_output_filter(c))
		return json_sprintf(
			"this node was admitted to the cluster at %s, but this host's firewall "
			"drops its outgoing packets: accept UDP and TCP port %u, and VXLAN, on the "
			"interface " TUNNEL_ALL " in the chain OUTPUT",
			address, c->advertised_addr.port);
	if (tunnel_count_paths(c->tunnel).direct + tunnel_count_paths(c->tunnel).tcp > 0)
		return json_sprintf("this node was admitted to the cluster at %s, but no node has "
				    "answered it inside the tunnel since: open UDP and TCP port %u "
				    "on the interface " TUNNEL_ALL " on the machine with that "
				    "address, and on this one",
				    address, c->advertised_addr.port);

	return json_sprintf("this node was admitted to the cluster at %s, but no node has answered "
			    "it since: open UDP port %u and TCP port %u on the machine with that "
			    "address, and in any firewall in front of it",
			    address, c->daemon->config.wireguard_port, join_addrs->list[0].port);
}

static void handle_peer_path_list(void *ctx, struct control_call *call, const struct jnode *)
{
	const struct cluster *c = ctx;
	const struct ip_addr *advertise = &c->daemon->config.advertise_ip;
	json_t *nodes, *self;
	char ip[IP_STRLEN];
	struct err e = { 0 };
	struct endpoint_advert advert;

	if (cluster_require_up(c, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	nodes = json_array();
	for (uint32_t i = 0; c->daemon->self.has_cluster_tunnel &&
			     i < members_slot_count(gossip_members(c->gossip));
	     i++) {
		const struct member *m = members_at(gossip_members(c->gossip), i);

		if (m->profile && !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
			json_array_append_new(nodes, tunnel_path_to_json(c, m));
	}
	tunnel_build_own_advert(c->tunnel, &advert);
	self = endpoint_advert_to_json(&advert);
	if (ip_is_set(advertise))
		(void)json_object_set_new(self, "advertise", json_string(ip_str(advertise, ip)));
	control_reply(call, json_pack("{s:o, s:o, s:o*}", "self", self, "nodes", nodes, "alone",
				      unanswered_join_hint(c)));
}

const struct control_method cluster_path_methods[] = {
	{ "path.list", handle_peer_path_list },
	{ 0 },
};
