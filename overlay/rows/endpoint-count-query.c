/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint-count-query - ask every node how many containers it has in a network */
#include "lib/base/memory.h"
#include "overlay/rows/endpoint-count-query.h"

#include <stdlib.h>

#include "overlay/base/event.h"
#include "overlay/members/gossip-engine.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/row.pb.h"

/* A query about one network. */
struct count_query {
	struct count_query *next, **at;
	struct network_id network;
	uint32_t request_id; /* request id, echoed in replies */
	ms_t retry_at;	     /* when to ask the nodes that have not replied */
	size_t n;
	struct endpoint_count nodes[];
};

struct endpoint_counts {
	struct gossip_engine *engine;
	struct count_query *list;
};

/* ---- requests -------------------------------------------------------------- */

static void send_endpoint_count_message(const struct endpoint_counts *c, const struct peer *to,
					uint8_t kind, const row_Count *m)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	if (tlv_put_protobuf(&w, kind, row_Count_fields, m))
		engine_send_without_gossip(c->engine, to, &w);
}

static void send_endpoint_count_requests(struct endpoint_counts *c, struct count_query *of,
					 ms_t now)
{
	const struct members *t = engine_members(c->engine);
	row_Count m = { .request_id = of->request_id };

	memcpy(m.network, of->network.b, NETWORK_ID_LEN);
	for (size_t i = 0; i < of->n; i++) {
		uint32_t slot = members_find(t, &of->nodes[i].node);
		struct peer to;

		if (of->nodes[i].answered || slot == MEMBER_NONE)
			continue;
		to = member_peer(members_at(t, slot));
		send_endpoint_count_message(c, &to, TLV_COUNT_REQUEST, &m);
	}
	of->retry_at = now + COUNT_RETRY_MS;
}

struct count_query *endpoint_count_start(struct endpoint_counts *c,
					 const struct network_id *network, ms_t now)
{
	const struct members *t = engine_members(c->engine);
	struct count_query *of =
		xcalloc(1, sizeof(*of) + members_slot_count(t) * sizeof(of->nodes[0]));

	of->network = *network;
	of->request_id = engine_random(c->engine, UINT32_MAX) + 1;
	for (uint32_t i = 0; i < members_slot_count(t); i++) {
		const struct member *m = members_at(t, i);

		if (m->profile && m->state <= MEMBER_SUSPECT &&
		    !node_id_equal(&m->profile->id, engine_id(c->engine)))
			of->nodes[of->n++].node = m->profile->id;
	}
	of->next = c->list;
	if (of->next)
		of->next->at = &of->next;
	of->at = &c->list;
	c->list = of;
	send_endpoint_count_requests(c, of, now);

	return of;
}

void endpoint_count_free(struct count_query *of)
{
	if (!of)
		return;
	*of->at = of->next;
	if (of->next)
		of->next->at = of->at;
	for (size_t i = 0; i < of->n; i++)
		free(of->nodes[i].sample);
	free(of);
}

const struct endpoint_count *endpoint_count_results(const struct count_query *of, size_t *n)
{
	*n = of->n;

	return of->nodes;
}

static bool endpoint_count_lacks_replies(const struct count_query *of)
{
	for (size_t i = 0; i < of->n; i++)
		if (!of->nodes[i].answered)
			return true;

	return false;
}

static void retry_endpoint_count_requests(void *self, ms_t now)
{
	struct endpoint_counts *c = self;

	for (struct count_query *of = c->list; of; of = of->next)
		if (of->retry_at <= now && endpoint_count_lacks_replies(of))
			send_endpoint_count_requests(c, of, now);
}

static ms_t next_endpoint_count_retry(const void *self)
{
	const struct endpoint_counts *c = self;
	ms_t at = MS_NEVER;

	for (const struct count_query *of = c->list; of; of = of->next)
		if (of->retry_at < at && endpoint_count_lacks_replies(of))
			at = of->retry_at;

	return at;
}

/* ---- sending replies ------------------------------------------------------- */

void endpoint_count_reply(const struct endpoint_counts *c, const struct endpoint_count_request *q,
			  uint32_t containers, const struct endpoint_info *one)
{
	row_Count m = { .request_id = q->request_id, .containers = containers };

	memcpy(m.network, q->network.b, NETWORK_ID_LEN);
	if (one)
		m.one.size = (pb_size_t)endpoint_encode_row(one, m.one.bytes);
	send_endpoint_count_message(c, &q->from, TLV_COUNT_REPLY, &m);
}

/* ---- receiving ------------------------------------------------------------- */

static struct row *sample_row_from_reply(const row_Count *m)
{
	return m->one.size == 0 ? NULL
				: row_create(&(struct row_content){ .kind = ROW_ENDPOINT,
								    .key = m->network,
								    .key_len = NETWORK_ID_LEN,
								    .value = m->one.bytes,
								    .value_len = m->one.size },
					     1, false);
}

static void handle_endpoint_count_reply(struct endpoint_counts *c, const struct node_id *from,
					const row_Count *m, ms_t now)
{
	struct count_query *of = c->list;

	while (of && (of->request_id != m->request_id ||
		      memcmp(of->network.b, m->network, NETWORK_ID_LEN) != 0))
		of = of->next;
	for (size_t i = 0; of && i < of->n; i++) {
		struct endpoint_count *one = &of->nodes[i];

		if (one->answered || !node_id_equal(&one->node, from))
			continue;
		one->answered = true;
		one->containers = m->containers;
		one->sample = sample_row_from_reply(m);
		engine_emit_event(c->engine,
				  &(struct event){ .kind = EVENT_COUNT_REPLY, .node = *from }, now);
	}
}

static void receive_endpoint_count_message(void *self, const struct origin *o,
					   const struct tlv *part, ms_t now)
{
	struct endpoint_counts *c = self;
	row_Count m = row_Count_init_zero;

	if (!tlv_decode_protobuf(part, row_Count_fields, &m)) {
		engine_counters(c->engine)->bad_tlv++;
		return;
	}
	if (members_find(engine_members(c->engine), &o->from.id) == MEMBER_NONE)
		return;
	if (part->kind == TLV_COUNT_REQUEST) {
		const struct peer *from = &o->from;
		struct endpoint_count_request q = { .from = *from, .request_id = m.request_id };

		memcpy(q.network.b, m.network, NETWORK_ID_LEN);
		engine_emit_event(c->engine,
				  &(struct event){ .kind = EVENT_COUNT_REQUEST,
						   .node = from->id,
						   .more = &q },
				  now);
	} else {
		handle_endpoint_count_reply(c, &o->from.id, &m, now);
	}
}

/* ---- the module ------------------------------------------------------------ */

/* A node that left or is forgotten has no containers in the network. */
static void zero_departed_member_count(void *self, const struct event *ev, ms_t)
{
	struct endpoint_counts *c = self;

	if (ev->kind != EVENT_MEMBER_LEFT && ev->kind != EVENT_MEMBER_FORGOTTEN)
		return;
	for (struct count_query *of = c->list; of; of = of->next) {
		for (size_t i = 0; i < of->n; i++) {
			struct endpoint_count *one = &of->nodes[i];

			if (!node_id_equal(&one->node, &ev->node))
				continue;
			free(one->sample);
			*one = (struct endpoint_count){ .node = ev->node, .answered = true };
		}
	}
}

const struct module_ops endpoint_counts_ops = {
	.name = "counts",
	.first_kind = TLV_COUNT_REQUEST,
	.last_kind = TLV_COUNT_REPLY,
	.receive = receive_endpoint_count_message,
	.tick = retry_endpoint_count_requests,
	.deadline = next_endpoint_count_retry,
	.member = zero_departed_member_count,
};

struct endpoint_counts *endpoint_counts_new(struct gossip_engine *e)
{
	struct endpoint_counts *c = xcalloc(1, sizeof(*c));

	c->engine = e;

	return c;
}

void endpoint_counts_free(struct endpoint_counts *c)
{
	free(c);
}
