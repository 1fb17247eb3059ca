/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cards - how the nodes of a cluster with a tunnel find each other outside
 *
 * Each node tells the others its card (netd/tunnel/card.h) by a row in the cluster's own network,
 * which all of them have, store, and check by its signature:
 *
 *	key: "card"	value: the card
 *
 * Their kind is that of services' ports, whose keys have another length, as that of LANs.
 *
 * A node that joins has no rows yet.  It gets the card of the member that lets it in by the
 * handshake, and keeps it on the disk.  Rows are on the disk a second later than members: after a
 * power cut the node may know a member, and no row of it.  So that card counts wherever there is no
 * row.
 */
#define LOG_AREA "cluster"

#include <errno.h>

#include "lib/base/cleanup.h"
#include "netd/base/log.h"
#include "netd/base/store.h"
#include "netd/base/tunnel-address.h"
#include "netd/cluster/private.h"
#include "overlay/members/members.h"
#include "overlay/members/profile.h"
#include "overlay/rows/rows.h"

static const uint8_t card_key_of_row[] = { 'c', 'a', 'r', 'd' };
static const char key_met[] = "met"; /* struct card_met */
static const struct network_id card_cluster;

/* The member that let this node in, as it is stored. */
struct card_met {
	uint8_t id[NODE_ID_LEN];
	uint8_t card[CARD_MAX];
};

static bool card_read_row(const struct row *row, struct card *ret)
{
	return row->kind == ROW_SERVICE && row->key_len == sizeof(card_key_of_row) &&
	       memcmp(row->bytes, card_key_of_row, sizeof(card_key_of_row)) == 0 &&
	       card_read(row->bytes + row->key_len, row->value_len, ret) == 0;
}

/* ---- of other nodes --------------------------------------------------------------------- */

static void card_use(const struct cluster *c, const struct node_id *owner, const struct row *row)
{
	struct card card;

	if (!node_id_equal(owner, engine_id(c->engine)) && card_read_row(row, &card))
		trunk_set_node(c->trunk, owner, &card);
}

static bool card_load_met(const struct cluster *c, struct node_id *ret_id, struct card *ret)
{
	AUTO_FREE uint8_t *value = NULL;
	size_t len;

	/* Cards of other releases may have another length. */
	if (store_get(c->d->store, STORE_CLUSTER, key_met, sizeof(key_met), (void **)&value, &len,
		      NULL) < 0 ||
	    len < NODE_ID_LEN)
		return false;
	memcpy(ret_id->b, value, NODE_ID_LEN);

	return card_read(value + NODE_ID_LEN, len - NODE_ID_LEN, ret) == 0;
}

void cluster_cards_met(struct cluster *c, const struct node_id *id, const struct card *card)
{
	trunk_set_node(c->trunk, id, card);
}

void cluster_cards_let_in(struct cluster *c, const struct node_id *id, const struct card *card,
			  const struct ip_addr *at)
{
	struct card_met met = { .id = { 0 } };
	struct card all = *card;
	struct err e = { 0 };

	/* It was reached there by TCP, and may not know that, nor the address. */
	card_add(&all, &(struct node_addr){ *at, card->port });
	all.open = true;
	cluster_cards_met(c, id, &all);
	memcpy(met.id, id->b, sizeof(met.id));
	(void)card_write(&all, met.card);
	if (store_put(c->d->store, STORE_CLUSTER, key_met, sizeof(key_met), &met, sizeof(met),
		      STORE_DURABLE, &e) < 0)
		log_warning("cannot keep how to reach the node that let this one in: %s", e.msg);
}

static size_t card_add_doors(const struct card *card, uint16_t port, struct node_addr *list,
			     size_t n, size_t max)
{
	for (size_t i = 0; i < card->n && n < max; i++)
		list[n++] = (struct node_addr){ card->addrs[i].ip, port };

	return n;
}

size_t cluster_cards_doors(const struct cluster *c, const struct member *m, struct node_addr *list,
			   size_t n, size_t max)
{
	const struct row *row = rows_find(c->rows, &card_cluster, &m->profile->id, ROW_SERVICE,
					  card_key_of_row, sizeof(card_key_of_row));
	struct card card;

	return row && card_read_row(row, &card)
		       ? card_add_doors(&card, m->profile->addr.port, list, n, max)
		       : n;
}

size_t cluster_cards_first_door(const struct cluster *c, struct node_addr *list, size_t n,
				size_t max)
{
	struct node_id id;
	struct card card;

	return card_load_met(c, &id, &card) ? card_add_doors(&card, c->addr.port, list, n, max) : n;
}

/* ---- of this node ------------------------------------------------------------------------- */

static void cluster_cards_tell(struct cluster *c)
{
	uint8_t value[CARD_MAX];
	struct row_text text = { .kind = ROW_SERVICE,
				 .key = card_key_of_row,
				 .key_len = sizeof(card_key_of_row),
				 .value = value };
	struct err e = { 0 };
	struct card card;

	trunk_card(c->trunk, &card);
	text.value_len = (uint16_t)card_write(&card, value);
	if (rows_put(c->rows, &card_cluster, &text, cluster_now(c), &e) < 0)
		log_warning("this node's addresses: %s", e.msg);
}

static void cards_on_change(void *ctx)
{
	struct cluster *c = ctx;

	if (c->engine && c->d->self.tunnel)
		cluster_cards_tell(c);
}

/* The member that let this node in may have no row yet, or not know the address that was asked. */
static size_t cards_doors(void *ctx, const struct node_id *id, struct node_addr *list, size_t max)
{
	const struct cluster *c = ctx;
	const struct members *t = c->engine ? engine_members(c->engine) : NULL;
	const uint32_t slot = t ? members_find(t, id) : MEMBER_NONE;
	size_t n = slot != MEMBER_NONE && members_at(t, slot)->profile
			   ? cluster_cards_doors(c, members_at(t, slot), list, 0, max - 1)
			   : 0;
	struct node_id met;
	struct card card;

	if (n > 0 && card_load_met(c, &met, &card) && node_id_equal(&met, id) && card.n > 0)
		list[n++] = (struct node_addr){ card.addrs[card.n - 1].ip, c->addr.port };

	return n > 0 ? n : cluster_cards_first_door(c, list, 0, max);
}

void cluster_cards_heard(struct cluster *c, const struct node_id *id)
{
	for (size_t i = 0; i < CLUSTER_GONE; i++) {
		struct gone *g = &c->gone[i];

		if (!g->since || !node_id_equal(&g->id, id))
			continue;
		g->heard_at = cluster_now(c);
		g->first_at = g->first_at ? g->first_at : g->heard_at;
	}
}

static void cards_heard(void *ctx, const struct node_id *id)
{
	cluster_cards_heard(ctx, id);
}

/* ---- life ----------------------------------------------------------------------------------- */

void cluster_cards_open(struct cluster *c)
{
	const struct trunk_conf conf = { .self = &c->d->self,
					 .underlay = c->underlay,
					 .port = c->d->config.wireguard_port,
					 .advertise = c->d->config.advertise,
					 .relay = c->d->config.relay,
					 .ask_router = c->d->config.ask_router,
					 .tcp = c->d->config.listen.list[0].port,
					 .changed = cards_on_change,
					 .doors = cards_doors,
					 .heard = cards_heard,
					 .ctx = c };

	c->trunk = trunk_new(c->d->loop, &conf);
}

void cluster_cards_begin(struct cluster *c)
{
	const struct members *t = engine_members(c->engine);
	const struct row *own = rows_find(c->rows, &card_cluster, engine_id(c->engine), ROW_SERVICE,
					  card_key_of_row, sizeof(card_key_of_row));
	AUTO_FREE struct owned_row *rows = NULL;
	struct node_addr at = { .port = c->addr.port };
	struct node_id id;
	struct card card;
	bool met;

	if (own && card_read_row(own, &card))
		trunk_resume(c->trunk, &card);
	met = card_load_met(c, &id, &card);
	if (met)
		trunk_set_node(c->trunk, &id, &card);
	rows = rows_list(c->rows, &card_cluster, ROWS_ALL);
	for (const struct owned_row *o = rows; o->row; o++)
		card_use(c, o->owner, o->row);
	cluster_cards_tell(c);
	if (members_count(t) > 1 || !met)
		return;
	at.ip = tunnel_address(&id);
	engine_join(c->engine, &at, 1, cluster_now(c));
}

#define NEWCOMER_MS ((ms_t)24 * 3600 * 1000) /* its firewall may be opened hours later */

/* A member, or a node that was let in and may become one. */
static bool card_is_wanted(const void *ctx, const struct node_id *id)
{
	const struct cluster *c = ctx;
	bool wanted = members_find(engine_members(c->engine), id) != MEMBER_NONE;
	struct node_id one;

	for (size_t i = 0; !wanted && i < CLUSTER_RECENT; i++) {
		node_id_of_key(c->recent[i].key, &one);
		wanted = c->recent[i].until != 0 &&
			 cluster_now(c) < c->recent[i].until + NEWCOMER_MS &&
			 node_id_equal(&one, id);
	}

	return wanted;
}

void cluster_cards_upkeep(struct cluster *c)
{
	/* The member that let this node in has yet to answer. */
	if (c->d->self.tunnel && members_count(engine_members(c->engine)) > 1)
		trunk_keep(c->trunk, card_is_wanted, c);
}

void cluster_cards_event(struct cluster *c, const struct event *ev)
{
	const struct row_event *more = ev->more;

	if (!c->d->self.tunnel || !c->engine || node_id_equal(&ev->node, engine_id(c->engine)))
		return;
	switch (ev->kind) {
	case EVENT_ROW:
		if (!more->gone && !network_id_is_set(&more->network))
			card_use(c, &ev->node, more->row);
		break;
	case EVENT_MEMBER_JOINED:
	case EVENT_MEMBER_SUSPECT:
		trunk_doubt(c->trunk, &ev->node);
		break;
	case EVENT_MEMBER_LEFT:
	case EVENT_MEMBER_FORGOTTEN:
		trunk_remove_node(c->trunk, &ev->node);
		break;
	default:
		break;
	}
}
