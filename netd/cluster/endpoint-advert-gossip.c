/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint-advert-gossip - gossip of endpoint adverts, by which the nodes of a tunnel find each other
 *
 * Each node publishes its advert (netd/tunnel/endpoint-advert.h) as a signed record in the cluster-wide
 * network, which every node replicates, verifies and stores:
 *
 *	key: "card"	value: the advert
 *
 * The record has the kind ROW_SERVICE, like those of service ports and LANs, whose keys have other
 * lengths.
 *
 * A joining node has no records yet.  It gets the advert of the member that admits it in the
 * handshake, and saves it.  Records reach the disk a second later than members do, so after a power
 * failure a node may know a member but have no record of it.  The saved advert is the fallback
 * whenever there is no record.
 */
#define LOG_AREA "cluster"

#include <errno.h>

#include "lib/base/cleanup.h"
#include "netd/loop/log.h"
#include "netd/node/lmdb-store.h"
#include "netd/model/tunnel-address.h"
#include "netd/cluster/forgotten-member.h"
#include "netd/cluster/private.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/row-replication.h"

static const uint8_t advert_record_key[] = { 'c', 'a', 'r', 'd' };
static const char key_admitter[] = "met"; /* store key of struct saved_advert */
static const struct network_id cluster_wide_network_id;

/* Stored form of the member that admitted this node. */
struct saved_advert {
	uint8_t id[NODE_ID_LEN];
	uint8_t advert[ADVERT_MAX];
};

static bool parse_endpoint_advert_row(const struct row *row, struct endpoint_advert *ret)
{
	return row->kind == ROW_SERVICE && row->key_len == sizeof(advert_record_key) &&
	       memcmp(row->bytes, advert_record_key, sizeof(advert_record_key)) == 0 &&
	       advert_parse(row->bytes + row->key_len, row->value_len, ret) == 0;
}

/* ---- other nodes' adverts -------------------------------------------------- */

static void apply_peer_endpoint_advert(const struct cluster *c, const struct node_id *owner,
				       const struct row *row)
{
	struct endpoint_advert advert;

	if (!node_id_equal(owner, gossip_node_id(c->gossip)) &&
	    parse_endpoint_advert_row(row, &advert))
		tunnel_set_peer(c->tunnel, owner, &advert);
}

static bool load_admitter_advert(const struct cluster *c, struct node_id *ret_id,
				 struct endpoint_advert *ret)
{
	AUTO_FREE uint8_t *value = NULL;
	size_t len;

	/* Adverts written by other releases may have a different length. */
	if (store_get(c->daemon->store, STORE_CLUSTER, key_admitter, sizeof(key_admitter),
		      (void **)&value, &len, NULL) < 0 ||
	    len < NODE_ID_LEN)
		return false;
	memcpy(ret_id->bytes, value, NODE_ID_LEN);

	return advert_parse(value + NODE_ID_LEN, len - NODE_ID_LEN, ret) == 0;
}

void cluster_apply_endpoint_advert(struct cluster *c, const struct node_id *id,
				   const struct endpoint_advert *advert)
{
	tunnel_set_peer(c->tunnel, id, advert);
}

void cluster_save_admitter_advert(struct cluster *c, const struct node_id *id,
				  const struct endpoint_advert *advert, const struct ip_addr *ip)
{
	struct saved_advert saved = { .id = { 0 } };
	struct endpoint_advert completed = *advert;
	struct err e = { 0 };

	/*
	 * It accepted TCP at that address, but may know neither the address nor that it is
	 * reachable.
	 */
	advert_add_endpoint(&completed, &(struct node_addr){ *ip, advert->wg_port });
	completed.is_publicly_reachable = true;
	cluster_apply_endpoint_advert(c, id, &completed);
	memcpy(saved.id, id->bytes, sizeof(saved.id));
	(void)advert_serialize(&completed, saved.advert);
	if (store_put(c->daemon->store, STORE_CLUSTER, key_admitter, sizeof(key_admitter), &saved,
		      sizeof(saved), STORE_DURABLE, &e) < 0)
		log_warning("cannot save the endpoints of the member that admitted this node: %s",
			    e.msg);
}

static size_t append_tcp_endpoints(const struct endpoint_advert *advert, uint16_t port,
				   struct node_addr *list, size_t n, size_t max)
{
	for (size_t i = 0; i < advert->n_addrs && n < max; i++)
		list[n++] = (struct node_addr){ advert->addrs[i].ip, port };

	return n;
}

size_t cluster_append_member_endpoints(const struct cluster *c, const struct member *m,
				       struct node_addr *list, size_t n, size_t max)
{
	const struct row *row = rows_find(c->rows, &cluster_wide_network_id, &m->profile->id,
					  ROW_SERVICE, advert_record_key,
					  sizeof(advert_record_key));
	struct endpoint_advert advert;

	if (row && parse_endpoint_advert_row(row, &advert))
		return append_tcp_endpoints(&advert, m->profile->addr.port, list, n, max);
	return n;
}

size_t cluster_append_admitter_addrs(const struct cluster *c, struct node_addr *list, size_t n,
				     size_t max)
{
	struct node_id id;
	struct endpoint_advert advert;

	if (!load_admitter_advert(c, &id, &advert))
		return n;
	return append_tcp_endpoints(&advert, c->advertised_addr.port, list, n, max);
}

/* ---- this node's advert ---------------------------------------------------- */

static void publish_own_endpoint_advert(struct cluster *c)
{
	uint8_t value[ADVERT_MAX];
	struct row_content content = { .kind = ROW_SERVICE,
				       .key = advert_record_key,
				       .key_len = sizeof(advert_record_key),
				       .value = value };
	struct err e = { 0 };
	struct endpoint_advert advert;

	tunnel_build_own_advert(c->tunnel, &advert);
	content.value_len = (uint16_t)advert_serialize(&advert, value);
	if (rows_put_own(c->rows, &cluster_wide_network_id, &content, cluster_now_ms(c), &e) < 0)
		log_warning("cannot publish this node's tunnel endpoints: %s", e.msg);
}

static void republish_own_tunnel_advert(void *ctx)
{
	struct cluster *c = ctx;

	if (c->gossip && c->daemon->self.has_cluster_tunnel)
		publish_own_endpoint_advert(c);
}

/*
 * List a node's TCP endpoints.  The member that admitted this node may have no record yet, or may
 * not know the address at which it was reached, so its saved advert is used too.
 */
static size_t list_node_tcp_endpoints(void *ctx, const struct node_id *id, struct node_addr *list,
				      size_t max)
{
	const struct cluster *c = ctx;
	const struct members *members = c->gossip ? gossip_members(c->gossip) : NULL;
	const uint32_t slot = members ? members_find(members, id) : MEMBER_NONE;
	size_t n = 0;
	struct node_id admitter_id;
	struct endpoint_advert advert;

	if (slot != MEMBER_NONE && members_at(members, slot)->profile)
		n = cluster_append_member_endpoints(c, members_at(members, slot), list, 0, max - 1);
	if (n > 0 && load_admitter_advert(c, &admitter_id, &advert) &&
	    node_id_equal(&admitter_id, id) && advert.n_addrs > 0)
		list[n++] = (struct node_addr){ advert.addrs[advert.n_addrs - 1].ip,
						c->advertised_addr.port };

	if (n > 0)
		return n;
	return cluster_append_admitter_addrs(c, list, 0, max);
}

void split_brain_record_node_reply(struct cluster *c, const struct node_id *id)
{
	for (size_t i = 0; i < CLUSTER_FORGOTTEN; i++) {
		struct forgotten_node *node = &c->forgotten_nodes[i];

		if (!node->forgotten_at_s || !node_id_equal(&node->id, id))
			continue;
		node->last_reply_at = cluster_now_ms(c);
		node->first_reply_at = node->first_reply_at ? node->first_reply_at
							    : node->last_reply_at;
	}
}

static void on_nonmember_reply(void *ctx, const struct node_id *id)
{
	split_brain_record_node_reply(ctx, id);
}

static bool is_locked_out(void *ctx)
{
	return cluster_is_locked_out(ctx);
}

/* ---- lifecycle ------------------------------------------------------------- */

void cluster_create_tunnel(struct cluster *c)
{
	const struct tunnel_conf conf = { .self = &c->daemon->self,
					  .underlay = c->underlay,
					  .wg_port = c->daemon->config.wireguard_port,
					  .extra_advertised_ip = c->daemon->config.advertise_ip,
					  .may_relay = c->daemon->config.may_relay_tunnel,
					  .request_port_mapping =
						  c->daemon->config.maps_wg_port_on_router,
					  .tcp_port = c->daemon->config.listen.list[0].port,
					  .on_advert_change = republish_own_tunnel_advert,
					  .list_tcp_endpoints = list_node_tcp_endpoints,
					  .nonmember_replied = on_nonmember_reply,
					  .is_locked_out = is_locked_out,
					  .ctx = c };

	c->tunnel = cluster_tunnel_new(c->daemon->loop, &conf);
}

void cluster_start_advert_gossip(struct cluster *c)
{
	const struct members *members = gossip_members(c->gossip);
	const struct row *own = rows_find(c->rows, &cluster_wide_network_id,
					  gossip_node_id(c->gossip), ROW_SERVICE, advert_record_key,
					  sizeof(advert_record_key));
	AUTO_FREE struct owned_row *rows = NULL;
	struct node_addr addr = { .port = c->advertised_addr.port };
	struct node_id id;
	struct endpoint_advert advert;
	bool has_admitter;

	if (own && parse_endpoint_advert_row(own, &advert))
		tunnel_load_reachability_flags(c->tunnel, &advert);
	has_admitter = load_admitter_advert(c, &id, &advert);
	if (has_admitter)
		tunnel_set_peer(c->tunnel, &id, &advert);
	rows = rows_list_in_network(c->rows, &cluster_wide_network_id, ROWS_ALL);
	for (const struct owned_row *o = rows; o->row; o++)
		apply_peer_endpoint_advert(c, o->owner, o->row);
	publish_own_endpoint_advert(c);
	if (members_count(members) > 1 || !has_admitter)
		return;
	addr.ip = tunnel_address_of_node(&id);
	gossip_join_cluster(c->gossip, &addr, 1, cluster_now_ms(c));
}

#define NEWCOMER_MS ((ms_t)24 * 3600 * 1000) /* its firewall may be opened only hours later */

/* Whether @id is a member, or was admitted and may still become one. */
static bool is_member_or_joining(const void *ctx, const struct node_id *id)
{
	const struct cluster *c = ctx;
	bool wanted = members_find(gossip_members(c->gossip), id) != MEMBER_NONE;
	struct node_id newcomer_id;

	for (size_t i = 0; !wanted && i < CLUSTER_NEWCOMERS; i++) {
		node_id_of_key(c->joiner_name_reservations[i].key, &newcomer_id);
		wanted = c->joiner_name_reservations[i].name_reserved_until != 0 &&
			 cluster_now_ms(c) <
				 c->joiner_name_reservations[i].name_reserved_until + NEWCOMER_MS &&
			 node_id_equal(&newcomer_id, id);
	}

	return wanted;
}

void cluster_prune_tunnel_peers(struct cluster *c)
{
	/* Keep the admitting member as a peer until it has responded. */
	if (c->daemon->self.has_cluster_tunnel && members_count(gossip_members(c->gossip)) > 1)
		tunnel_prune_peers(c->tunnel, is_member_or_joining, c);
}

void cluster_sync_tunnel_on_event(struct cluster *c, const struct event *ev)
{
	const struct row_event *change = ev->payload;

	if (!c->daemon->self.has_cluster_tunnel || !c->gossip ||
	    node_id_equal(&ev->node, gossip_node_id(c->gossip)))
		return;
	switch (ev->kind) {
	case EVENT_ROW:
		if (!change->is_removed && !network_id_is_set(&change->network))
			apply_peer_endpoint_advert(c, &ev->node, change->row);
		break;
	case EVENT_MEMBER_JOINED:
	case EVENT_MEMBER_SUSPECT:
		tunnel_reprobe_peer(c->tunnel, &ev->node);
		break;
	case EVENT_MEMBER_LEFT:
	case EVENT_MEMBER_FORGOTTEN:
		tunnel_remove_peer(c->tunnel, &ev->node);
		break;
	default:
		break;
	}
}
