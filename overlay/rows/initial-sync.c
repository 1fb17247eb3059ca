/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * initial-sync - announce this node in a network that it joins, and pull the members' rows
 *
 * A starting container must reach the others at once.  Gossip would announce this node and
 * anti-entropy would fetch the rows, but for a small network in a large cluster both take seconds.
 * So a joining node sends its presence row to each member and pulls that member's rows in the same
 * datagram.  It also compares all tables with three members, because some owners may be dead or
 * unreachable.  Finally, it sends its first rows directly to all members, because gossip in a large
 * network takes 0.2 s.
 */
#include <string.h>

#include "overlay/members/gossip-engine.h"
#include "overlay/members/members.h"
#include "overlay/rows/private.h"

#define MEMBERS_PER_ROUND 128  /* bounds a round to 40 kB */
#define FULL_COMPARES	  3    /* members with which all tables are compared */
#define RETRY_MS	  60   /* first retry interval; doubles each time */
#define TIMEOUT_MS	  5000 /* after this, anti-entropy fetches missing rows */
#define DIRECT_SENDS	  3    /* changes: the host's own address, its first containers */

static bool get_live_peer(const struct rows *r, const struct node_id *id, struct peer *ret)
{
	const struct members *t = engine_members(r->engine);
	uint32_t i = members_find(t, id);

	if (node_id_equal(id, engine_id(r->engine)) || i == MEMBER_NONE ||
	    members_at(t, i)->state > MEMBER_SUSPECT)
		return false;
	*ret = member_peer(members_at(t, i));

	return true;
}

static const struct gossiped_change *find_own_presence_row_change(struct rows *r,
								  const struct row_network *n)
{
	const struct row_owner *self = row_owner_find(r->networks, engine_id(r->engine));
	const struct row *row = self ? row_table_find(&self->table, n->presence) : NULL;

	return row ? rows_find_own_change(r, r->networks, row->version) : NULL;
}

/* Whether a live member has no table here, or a stale one: it has not replied yet. */
static bool member_rows_are_missing(const struct rows *r, const struct owner_slot *slot,
				    struct peer *ret)
{
	return (!slot->owner->table.head || stale_rows_await_owner(r, slot->owner)) &&
	       get_live_peer(r, &slot->id, ret);
}

bool initial_sync_is_pending(const struct rows *r, const struct row_network *n)
{
	struct peer any;

	for (uint32_t i = 0; n->initial_sync.next != MS_NEVER && i < n->n; i++)
		if (member_rows_are_missing(r, &n->owners[i], &any))
			return true;

	return false;
}

/* Return: number of members that were asked. */
static unsigned int request_missing_rows(struct rows *r, struct row_network *n, ms_t now)
{
	const struct gossiped_change *presence = find_own_presence_row_change(r, n);
	uint32_t at = n->n ? engine_random(r->engine, n->n) : 0;
	struct peer to, some[FULL_COMPARES];
	unsigned int asked = 0;
	size_t all;

	for (uint32_t i = 0; i < n->n && asked < MEMBERS_PER_ROUND; i++, at = (at + 1) % n->n) {
		if (!member_rows_are_missing(r, &n->owners[at], &to))
			continue;
		anti_entropy_announce_and_pull(r, n, &to, presence, n->initial_sync.wait > RETRY_MS,
					       now);
		asked++;
	}
	all = rows_pick_members(r, (uint16_t)(n - r->networks), FULL_COMPARES, some, now);
	for (size_t i = 0; i < all && asked > 0; i++)
		anti_entropy_compare_network(r, n, &some[i], presence);

	return asked;
}

void initial_sync_tick(struct rows *r, struct row_network *n, ms_t now)
{
	struct initial_sync *a = &n->initial_sync;

	if (!n->joined || now < a->next)
		return;
	/* Members reply only once this node has sent its presence row. */
	if (r->networks[0].recovering) {
		a->next = now + RETRY_MS;
		return;
	}
	if (now >= a->until || request_missing_rows(r, n, now) == 0) {
		a->next = MS_NEVER;
		return;
	}
	a->next = now + a->wait;
	a->wait *= 2;
}

void initial_sync_start(struct rows *r, struct row_network *n, ms_t now)
{
	n->initial_sync = (struct initial_sync){ .next = now,
						 .until = now + TIMEOUT_MS,
						 .wait = RETRY_MS,
						 .direct_sends = DIRECT_SENDS };
	if (r->started)
		initial_sync_tick(r, n, now);
}

/* The datagram includes the presence row, for members that have not received it yet. */
void initial_sync_send_row_change(struct rows *r, struct row_network *n,
				  const struct tlv_writer *change)
{
	const struct gossiped_change *presence;
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	unsigned int sent = 0;
	struct peer to;

	/* In a small network the broadcast queue sends it to all members. */
	if (n->initial_sync.direct_sends == 0 || n->n <= BROADCAST_FANOUT + 1)
		return;
	n->initial_sync.direct_sends--;
	presence = find_own_presence_row_change(r, n);
	if (presence && presence->len + TLV_HEADER + change->len <= w.cap)
		(void)tlv_put(&w, TLV_ROW, presence->bytes, presence->len);
	memcpy(w.buf + w.len, change->buf, change->len);
	w.len += change->len;
	for (uint32_t i = 0; i < n->n && sent < MEMBERS_PER_ROUND; i++) {
		if (!get_live_peer(r, &n->owners[i].id, &to))
			continue;
		engine_send_without_gossip(r->engine, &to, &w);
		sent++;
	}
}
