/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lan-overlap - detects overlay subnets that overlap a node's LAN or local network; see private.h
 *
 * A bridge with a LAN's subnet cuts its host off from that LAN. Each node therefore publishes its
 * LANs as cluster-wide rows, which all nodes have:
 *
 *	key: prefix length, prefix	value: the node's address there, or a router's
 *
 * The subnets of the node's local networks count as LANs.  Their value is the prefix itself, and any
 * overlap with one of them would cut containers off.
 *
 * The rows reuse the kind of service ports with a different key length, because a node rejects
 * unknown kinds but ignores unknown lengths.
 */
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/node/underlay.h"
#include "netd/networks/private.h"
#include "overlay/members/member-profile.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

#define LANS_MAX    64
#define BRIDGES_MAX 256
#define ROWS_MAX 512 /* of the 2,048 that a node may have; further subnets are only checked here */

static const struct network_id cluster_wide;

static bool parse_gossiped_lan_subnet(const struct row *row, struct underlay_lan *ret)
{
	const uint8_t family = row->key_len == 1 + ip_size(AF_INET) ? AF_INET : AF_INET6;
	struct underlay_lan lan = { .net = { .addr.family = family, .len = row->bytes[0] },
				    .host_or_gateway_ip.family = family };

	if (row->kind != ROW_SERVICE || row->key_len != 1 + ip_size(family) ||
	    lan.net.len > ip_bits(family) || row->value_len != ip_size(family))
		return false;
	memcpy(lan.net.addr.bytes, row->bytes + 1, ip_size(family));
	memcpy(lan.host_or_gateway_ip.bytes, row->bytes + row->key_len, ip_size(family));
	*ret = lan;

	return true;
}

static bool is_local_network(const struct underlay_lan *lan)
{
	return lan->net.len + 1u < ip_bits(lan->net.addr.family) &&
	       ip_equal(&lan->host_or_gateway_ip, &lan->net.addr);
}

/* ---- this host's LANs ------------------------------------------------------ */

static bool has_subnet(const struct underlay_lan *list, size_t n, const struct ip_net *subnet)
{
	for (size_t i = 0; i < n; i++)
		if (ip_net_same(&list[i].net, subnet))
			return true;

	return false;
}

/*
 * A local network may have no bridge yet, as after a reboot; and the predefined network and Podman's
 * have no conflist.  @ret: for free().  Return: their number.
 */
static size_t list_own_lans(const struct networks *nets, struct underlay_lan **ret)
{
	json_t *local_subnets = conflists_get_local_subnets(nets->conflist_writer);
	struct underlay_lan *list =
		xcalloc(LANS_MAX + BRIDGES_MAX + json_object_size(local_subnets), sizeof(*list));
	size_t n = nets->underlay ? underlay_list_lan_subnets(nets->underlay, LANS_MAX, list) : 0;
	struct underlay_lan bridges[BRIDGES_MAX];
	const size_t n_bridges =
		nets->underlay ? underlay_list_bridge_subnets(nets->underlay, BRIDGES_MAX, bridges)
			       : 0;
	struct ip_net subnet;

	for (size_t i = 0; i < n_bridges; i++) {
		bridges[i].host_or_gateway_ip = bridges[i].net.addr;
		if (!has_subnet(list, n, &bridges[i].net))
			list[n++] = bridges[i];
	}
	JSON_EACH_MEMBER(text, name, local_subnets)
		if (ip_net_parse(text, &subnet) == 0 && !has_subnet(list, n, &subnet))
			list[n++] = (struct underlay_lan){ .net = subnet,
							   .host_or_gateway_ip = subnet.addr };
	*ret = list;

	return n;
}

void lans_publish_local_subnets(struct networks *nets)
{
	struct rows *gossip_rows = cluster_gossip_rows(nets->cluster);
	AUTO_FREE struct owned_row *rows = NULL;
	AUTO_FREE struct underlay_lan *lans = NULL;
	struct underlay_lan lan;
	struct err e = { 0 };
	size_t n;

	if (!nets->underlay || !rows_own_are_recovered(gossip_rows, &cluster_wide))
		return;
	n = list_own_lans(nets, &lans);
	n = n < ROWS_MAX ? n : ROWS_MAX;
	for (size_t i = 0; i < n; i++) {
		const uint8_t len = ip_size(lans[i].host_or_gateway_ip.family);
		uint8_t key[1 + sizeof(lans[i].net.addr.bytes)] = { lans[i].net.len };
		const struct row_content content = { .kind = ROW_SERVICE,
						     .key = key,
						     .key_len = (uint8_t)(1 + len),
						     .value = lans[i].host_or_gateway_ip.bytes,
						     .value_len = len };

		memcpy(key + 1, lans[i].net.addr.bytes, len);
		if (rows_put_own(gossip_rows, &cluster_wide, &content,
				 cluster_now_ms(nets->cluster), &e) < 0)
			log_warning("this node's LANs: %s", e.msg);
	}
	rows = rows_list_in_network(gossip_rows, &cluster_wide, ROWS_ALL);
	for (const struct owned_row *item = rows; item->row; item++) {
		if (!cluster_is_local_node(nets->cluster, item->owner) ||
		    !parse_gossiped_lan_subnet(item->row, &lan))
			continue;
		if (!has_subnet(lans, n, &lan.net))
			networks_withdraw_own_gossip_row(nets, &cluster_wide, item->row);
	}
}

/* ---- overlap with a network ------------------------------------------------ */

enum lan_overlap { LAN_DISJOINT, LAN_OVERLAPS, LAN_CUT_OFF };

static enum lan_overlap classify_lan_overlap(const struct cluster_network *n,
					     const struct underlay_lan *lan,
					     const struct ip_net **subnet)
{
	enum lan_overlap found = LAN_DISJOINT;

	/* Only overlays: other networks may be on a host's LAN on purpose. */
	for (size_t i = 0; n->def.net.scope == NETWORK_SWARM && i < n->def.net.n_subnets; i++) {
		const struct ip_net *s = &n->def.net.subnets[i].subnet;
		const bool cuts_off = is_local_network(lan)
					      ? ip_net_overlaps(s, &lan->net)
					      : ip_net_contains(s, &lan->host_or_gateway_ip);
		enum lan_overlap overlap;

		if (cuts_off)
			overlap = LAN_CUT_OFF;
		else if (ip_net_overlaps(s, &lan->net))
			overlap = LAN_OVERLAPS;
		else
			overlap = LAN_DISJOINT;
		if (overlap <= found)
			continue;
		found = overlap;
		*subnet = s;
	}

	return found;
}

static int err_local_overlap(const struct cluster_network *n, const struct ip_net *subnet,
			     const struct underlay_lan *own, struct err *e)
{
	char lan[IP_NET_STRLEN], text[IP_NET_STRLEN];
	const char *name = json_text_or(conflists_get_local_subnets(n->nets->conflist_writer),
					ip_net_str(&own->net, lan), NULL);
	int r;

	ip_net_str(subnet, text);
	if (is_local_network(own)) {
		r = err_cni(e, CNI_E_CONFIG,
			    "network %s: its subnet %s overlaps %s of this host's %s %s, and a "
			    "container here would cut that network off",
			    n->def.net.name, text, lan, name ? "network" : "bridge",
			    name ?: own->ifname);
		return err_advise_interrupting(
			e, r, RECREATES_NETWORK, ": ",
			"create one of the two networks again with another subnet");
	}

	r = err_cni(e, CNI_E_CONFIG,
		    "network %s: its subnet %s overlaps %s, which this host reaches by %s, and a "
		    "container here would cut the host off from that LAN",
		    n->def.net.name, text, lan, own->ifname);

	return err_advise(e, r, ": ", "create the network with another subnet");
}

int lans_check_local_overlap(const struct cluster_network *n, struct err *e)
{
	AUTO_FREE struct underlay_lan *own = NULL;
	const size_t n_own = list_own_lans(n->nets, &own);
	const struct ip_net *subnet;

	for (size_t i = 0; i < n_own; i++)
		if (classify_lan_overlap(n, &own[i], &subnet) == LAN_CUT_OFF)
			return err_local_overlap(n, subnet, &own[i], e);

	return 0;
}

/* ---- overlap with any node's LANs ------------------------------------------ */

json_t *lans_subnets_json(const struct networks *nets)
{
	AUTO_FREE struct owned_row *rows =
		rows_list_in_network(cluster_gossip_rows(nets->cluster), &cluster_wide, ROWS_ALL);
	json_t *list = json_array();
	struct underlay_lan lan;

	for (const struct owned_row *item = rows; item->row; item++)
		if (parse_gossiped_lan_subnet(item->row, &lan))
			json_array_append_new(list, ip_net_json(&lan.net));

	return list;
}

bool lans_overlap_subnet(const struct networks *nets, const struct ip_net *subnet)
{
	AUTO_FREE struct owned_row *rows =
		rows_list_in_network(cluster_gossip_rows(nets->cluster), &cluster_wide, ROWS_ALL);
	struct underlay_lan lan;

	for (const struct owned_row *item = rows; item->row; item++)
		if (parse_gossiped_lan_subnet(item->row, &lan) && ip_net_overlaps(&lan.net, subnet))
			return true;

	return false;
}

json_t *lans_overlaps_json(const struct cluster_network *n)
{
	AUTO_FREE struct owned_row *rows = NULL;
	char text[IP_NET_STRLEN], lan_text[IP_NET_STRLEN];
	const struct ip_net *subnet;
	json_t *list = json_array();
	struct underlay_lan lan;

	if (!n->nets->is_cluster_up)
		return list;
	rows = rows_list_in_network(cluster_gossip_rows(n->nets->cluster), &cluster_wide, ROWS_ALL);
	for (const struct owned_row *item = rows; item->row; item++) {
		const enum lan_overlap overlap = parse_gossiped_lan_subnet(item->row, &lan)
							 ? classify_lan_overlap(n, &lan, &subnet)
							 : LAN_DISJOINT;
		const struct member *member = cluster_find_member(n->nets->cluster, item->owner);

		if (overlap != LAN_DISJOINT && member)
			(void)json_array_append_new(
				list, json_pack("{s:s, s:s, s:s, s:b, s:o*}", "node",
						member->profile->name, "lan",
						ip_net_str(&lan.net, lan_text), "subnet",
						ip_net_str(subnet, text), "refuses",
						overlap == LAN_CUT_OFF, "local",
						is_local_network(&lan) ? json_true() : NULL));
	}

	return list;
}

int lans_check_cluster_overlap(const struct cluster_network *n, struct err *e)
{
	const char *effect;
	AUTO_JSON json_t *list = lans_overlaps_json(n);
	const json_t *lan = json_array_get(list, 0);
	int r;

	JSON_EACH(candidate, list)
		if (json_flag(candidate, "refuses") && !json_flag(lan, "refuses"))
			lan = candidate;
	if (!lan)
		return 0;

	if (json_flag(lan, "refuses"))
		effect = "which takes no containers of this network";
	else
		effect = "which cannot reach hosts in the overlap while it runs a "
			 "container on this network";

	r = err_cni(e, CNI_E_CONFIG, "network %s: its subnet %s overlaps %s, a %s of node %s, %s",
		    n->def.net.name, json_text_or(lan, "subnet", NULL),
		    json_text_or(lan, "lan", NULL),
		    json_flag(lan, "local") ? "local network" : "LAN",
		    json_text_or(lan, "node", NULL), effect);

	return err_advise(e, r, ": ", "create the network with another subnet");
}
