/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint-count-query - ask every node how many containers it has in a network */
#include "lib/base/memory.h"
#include "overlay/rows/endpoint-count-query.h"

#include <stdlib.h>

#include "overlay/base/event.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/row.pb.h"

/* A query about one network. */
struct count_query {
	struct count_query *next, **pprev;
	struct network_id network;
	uint32_t request_id; /* request id, echoed in replies */
	ms_t retry_at;	     /* when to ask the nodes that have not replied */
	size_t n_nodes;
	struct endpoint_count nodes[];
};

struct endpoint_counts {
	struct gossip *gossip;
	struct count_query *list;
};

/* ---- requests -------------------------------------------------------------- */

static void send_endpoint_count_message(const struct endpoint_counts *c, const struct peer *to,
					uint8_t kind, const row_Count *m)
{
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	if (tlv_put_protobuf(&w, kind, row_Count_fields, m))
		gossip_send_no_piggyback(c->gossip, to, &w);
}

static void send_endpoint_count_requests(struct endpoint_counts *c, struct count_query *query,
					 ms_t now)
{
	const struct members *members = gossip_members(c->gossip);
	row_Count m = { .request_id = query->request_id };

	memcpy(m.network, query->network.bytes, NETWORK_ID_LEN);
	for (size_t i = 0; i < query->n_nodes; i++) {
		uint32_t slot = members_find(members, &query->nodes[i].node);
		struct peer to;

		if (query->nodes[i].answered || slot == MEMBER_NONE)
			continue;
		to = member_peer(members_at(members, slot));
		send_endpoint_count_message(c, &to, TLV_COUNT_REQUEST, &m);
	}
	query->retry_at = now + COUNT_RETRY_MS;
}

struct count_query *endpoint_count_start(struct endpoint_counts *c,
					 const struct network_id *network, ms_t now)
{
	const struct members *members = gossip_members(c->gossip);
	struct count_query *query =
		xcalloc(1, sizeof(*query) + members_slot_count(members) * sizeof(query->nodes[0]));

	query->network = *network;
	query->request_id = gossip_random(c->gossip, UINT32_MAX) + 1;
	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state <= MEMBER_SUSPECT &&
		    !node_id_equal(&m->profile->id, gossip_node_id(c->gossip)))
			query->nodes[query->n_nodes++].node = m->profile->id;
	}
	query->next = c->list;
	if (query->next)
		query->next->pprev = &query->next;
	query->pprev = &c->list;
	c->list = query;
	send_endpoint_count_requests(c, query, now);

	return query;
}

void endpoint_count_free(struct count_query *query)
{
	if (!query)
		return;
	*query->pprev = query->next;
	if (query->next)
		query->next->pprev = query->pprev;
	for (size_t i = 0; i < query->n_nodes; i++)
		free(query->nodes[i].sample_row);
	free(query);
}

const struct endpoint_count *endpoint_count_results(const struct count_query *query, size_t *n)
{
	*n = query->n_nodes;

	return query->nodes;
}

static bool endpoint_count_lacks_replies(const struct count_query *query)
{
	for (size_t i = 0; i < query->n_nodes; i++)
		if (!query->nodes[i].answered)
			return true;

	return false;
}

static void retry_endpoint_count_requests(void *self, ms_t now)
{
	struct endpoint_counts *c = self;

	for (struct count_query *query = c->list; query; query = query->next)
		if (query->retry_at <= now && endpoint_count_lacks_replies(query))
			send_endpoint_count_requests(c, query, now);
}

static ms_t next_endpoint_count_retry(const void *self)
{
	const struct endpoint_counts *c = self;
	ms_t at = MS_NEVER;

	for (const struct count_query *query = c->list; query; query = query->next)
		if (query->retry_at < at && endpoint_count_lacks_replies(query))
			at = query->retry_at;

	return at;
}

/* ---- sending replies ------------------------------------------------------- */

void endpoint_count_reply(const struct endpoint_counts *c,
			  const struct endpoint_count_request *request, uint32_t containers,
			  const struct endpoint_info *sample)
{
	row_Count m = { .request_id = request->request_id, .containers = containers };

	memcpy(m.network, request->network.bytes, NETWORK_ID_LEN);
	if (sample)
		m.one.size = (pb_size_t)endpoint_encode_row(sample, m.one.bytes);
	send_endpoint_count_message(c, &request->from, TLV_COUNT_REPLY, &m);
}

/* ---- receiving ------------------------------------------------------------- */

static struct row *sample_row_from_reply(const row_Count *m)
{
	if (m->one.size == 0)
		return NULL;
	return row_create(&(struct row_content){ .kind = ROW_ENDPOINT,
						 .key = m->network,
						 .key_len = NETWORK_ID_LEN,
						 .value = m->one.bytes,
						 .value_len = m->one.size },
			  1, false);
}

static void handle_endpoint_count_reply(struct endpoint_counts *c, const struct node_id *from,
					const row_Count *m, ms_t now)
{
	struct count_query *query = c->list;

	while (query && (query->request_id != m->request_id ||
			 memcmp(query->network.bytes, m->network, NETWORK_ID_LEN) != 0))
		query = query->next;
	for (size_t i = 0; query && i < query->n_nodes; i++) {
		struct endpoint_count *result = &query->nodes[i];

		if (result->answered || !node_id_equal(&result->node, from))
			continue;
		result->answered = true;
		result->n_containers = m->containers;
		result->sample_row = sample_row_from_reply(m);
		gossip_emit_event(c->gossip,
				  &(struct event){ .kind = EVENT_COUNT_REPLY, .node = *from }, now);
	}
}

static void receive_endpoint_count_message(void *self, const struct origin *o,
					   const struct tlv *tlv, ms_t now)
{
	struct endpoint_counts *c = self;
	row_Count m = row_Count_init_zero;

	if (!tlv_decode_protobuf(tlv, row_Count_fields, &m)) {
		gossip_counters(c->gossip)->bad_tlv++;
		return;
	}
	if (members_find(gossip_members(c->gossip), &o->sender.id) == MEMBER_NONE)
		return;
	if (tlv->kind == TLV_COUNT_REQUEST) {
		const struct peer *from = &o->sender;
		struct endpoint_count_request request = { .from = *from,
							  .request_id = m.request_id };

		memcpy(request.network.bytes, m.network, NETWORK_ID_LEN);
		gossip_emit_event(c->gossip,
				  &(struct event){ .kind = EVENT_COUNT_REQUEST,
						   .node = from->id,
						   .payload = &request },
				  now);
	} else {
		handle_endpoint_count_reply(c, &o->sender.id, &m, now);
	}
}

/* ---- the module ------------------------------------------------------------ */

/* A node that left or is forgotten has no containers in the network. */
static void zero_departed_member_count(void *self, const struct event *ev, ms_t)
{
	struct endpoint_counts *c = self;

	if (ev->kind != EVENT_MEMBER_LEFT && ev->kind != EVENT_MEMBER_FORGOTTEN)
		return;
	for (struct count_query *query = c->list; query; query = query->next) {
		for (size_t i = 0; i < query->n_nodes; i++) {
			struct endpoint_count *result = &query->nodes[i];

			if (!node_id_equal(&result->node, &ev->node))
				continue;
			free(result->sample_row);
			*result = (struct endpoint_count){ .node = ev->node, .answered = true };
		}
	}
}

const struct module_ops endpoint_counts_ops = {
	.name = "counts",
	.first_tlv_kind = TLV_COUNT_REQUEST,
	.last_tlv_kind = TLV_COUNT_REPLY,
	.receive = receive_endpoint_count_message,
	.tick = retry_endpoint_count_requests,
	.deadline = next_endpoint_count_retry,
	.on_member_event = zero_departed_member_count,
};

struct endpoint_counts *endpoint_counts_new(struct gossip *gossip)
{
	struct endpoint_counts *c = xcalloc(1, sizeof(*c));

	c->gossip = gossip;

	return c;
}

void endpoint_counts_free(struct endpoint_counts *c)
{
	free(c);
}
