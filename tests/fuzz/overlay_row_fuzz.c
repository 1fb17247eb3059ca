/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay_row_fuzz - fuzz row replication messages from misbehaving members
 *
 * A node in a network holds some rows.  The input is a list of TLVs from a member, each a kind
 * byte, a length byte and data.  A signature's first byte decides whether it is valid, so that the
 * fuzzer gets past verification.  Limits must hold, every root must match its rows, and no
 * oversized datagram may be sent.
 */
#include <string.h>

#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/private.h"
#include "overlay/rows/private.h"
#include "tests/fuzz/overlay_sent.h"
#include "tests/unit/overlay_fake_signatures.h"

static const struct network_id network = { "a network" };

static void fill(void *ctx, void *buf, size_t len)
{
	(void)ctx;
	memset(buf, 7, len);
}

static int store_record(void *ctx, const struct record *r, enum durability how, struct err *e)
{
	(void)ctx;
	(void)r;
	(void)how;
	(void)e;

	return 0;
}

static void on_event(void *ctx, const struct event *ev)
{
	(void)ctx;
	MUST(ev->kind != EVENT_ROW || ((const struct row_event *)ev->payload)->row != NULL);
}

static const struct env_ops ops = { .random = fill,
				    .send = check_datagram,
				    .send_stream = check_stream,
				    .store = store_record,
				    .sign = lax_sign,
				    .verify = lax_verify,
				    .is_admitted = lax_admitted,
				    .event = on_event };

static struct gossip *make_gossip(uint8_t key, struct rows **rows, ms_t now)
{
	const struct env env = { .ops = &ops };
	struct gossip_self self = {
		.key = { key }, .name = "node", .certificate = { LAX_SIGNED }, .generation = 1
	};
	struct gossip *gossip;

	self.addr = (struct node_addr){ { AF_INET, { 192, 0, 2, key } }, 7946 };
	gossip = gossip_new(&env, NULL, &self);
	MUST(gossip);
	*rows = rows_new(gossip);
	MUST(*rows && gossip_attach_module(gossip, &rows_ops, *rows, NULL) == 0);
	gossip_start(gossip, now);
	rows_start_replication(*rows, now);

	return gossip;
}

/* The member is known, and is in the network. */
static void introduce_member(struct gossip *to, struct gossip *from, struct rows *of_from,
			     const struct origin *o, ms_t now)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	members_broadcast_own_profile(gossip_members(from), now);
	MUST(rows_join_network(of_from, &network, now, NULL) == 0);
	broadcast_piggyback(gossip_broadcast_queue(from), 0, &w);
	gossip_receive(to, o, buf, w.len, now);
}

static void put_some(struct rows *r, ms_t now)
{
	for (uint8_t i = 0; i < 40; i++)
		MUST(rows_put_own(r, &network,
				  &(struct row_content){ .kind = ROW_SERVICE,
							 .key_len = 1,
							 .key = &i,
							 .value_len = 1,
							 .value = &i },
				  now, NULL) == 0);
}

static void check_invariants(const struct rows *r)
{
	for (unsigned int i = 0; i <= ROWS_NETWORKS; i++) {
		const struct row_network *n = &r->networks[i];
		uint64_t root = 0;

		for (uint32_t at = 0; at < n->n_owners; at++) {
			const struct row_table *t = &n->owners[at].owner->table;

			MUST(t->n_rows <= TABLE_ROWS && t->n_bytes <= TABLE_BYTES);
			MUST(t->n_out_of_order <= TABLE_PENDING_LIMIT);
			MUST(n->owners[at].digest == (t->head ? hash_mix64(t->head->digest) : 0));
			root ^= n->owners[at].digest;
		}
		MUST(n->n_owners <= 2 && root == n->root_digest);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct origin o = { .sender.addr = { { AF_INET, { 192, 0, 2, 2 } }, 7946 } };
	struct rows *rows, *of_member;
	ms_t now = 1000;
	struct gossip *gossip = make_gossip(1, &rows, now);
	struct gossip *member = make_gossip(2, &of_member, now);

	o.sender.id = *gossip_node_id(member);
	MUST(rows_join_network(rows, &network, now, NULL) == 0);
	introduce_member(gossip, member, of_member, &o, now);
	MUST(rows_member_count(rows, &network) == 2);
	put_some(rows, now);
	while (size >= 2) {
		uint8_t buf[256 + TLV_HEADER];
		struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
		size_t len = data[1] < size - 2 ? data[1] : size - 2;

		MUST(tlv_put(&w, (uint8_t)(TLV_ROW + data[0] % 6), data + 2, len));
		gossip_receive(gossip, &o, buf, w.len, now += 50);
		if (gossip_next_deadline(gossip) <= now)
			gossip_run_timers(gossip, now);
		check_invariants(rows);
		data += 2 + len;
		size -= 2 + len;
	}
	rows_free(rows);
	rows_free(of_member);
	gossip_free(gossip);
	gossip_free(member);

	return 0;
}
