/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dataplane-ack - acknowledge that a row is installed in the kernel's data plane */
#include "lib/base/memory.h"
#include "overlay/rows/dataplane-ack.h"

#include <stdlib.h>

#include "overlay/base/bytes.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/rows/row.pb.h"
#include "overlay/rows/row-replication.h"

#define RECEIVED_ACKS                                                                              \
	(ROWS_NETWORKS * (DATAPLANE_ACK_MEMBERS - 1)) /* enough for all small networks */
#define PENDING_ACKS 256 /* more within one interval are dropped, as if lost */
#define ENTRY_LEN    (NETWORK_ID_LEN + 8)

/* An acknowledgement: @node is the sender of a received one, or the receiver of a pending one. */
struct ack {
	struct network_id network;
	struct node_id node;
	uint64_t version;
};

struct dataplane_acks {
	struct gossip *gossip;
	struct rows *rows;
	struct ack received[RECEIVED_ACKS], pending[PENDING_ACKS];
	unsigned int n_received, n_pending;
	ms_t next_send_at; /* earliest time of the next datagram */
};

static struct ack *find_dataplane_ack(const struct ack *acks, unsigned int n,
				      const struct network_id *network, const struct node_id *node)
{
	for (unsigned int i = 0; i < n; i++)
		if (node_id_equal(&acks[i].node, node) &&
		    network_id_equal(&acks[i].network, network))
			return (struct ack *)(uintptr_t)&acks[i];

	return NULL;
}

/* Return: number of live peers; 0 also if the network is too large. */
static size_t list_small_network_peers(const struct dataplane_acks *acks,
				       const struct network_id *network,
				       struct peer ret[DATAPLANE_ACK_MEMBERS])
{
	if (rows_member_count(acks->rows, network) > DATAPLANE_ACK_MEMBERS)
		return 0;

	return rows_list_live_peers(acks->rows, network, DATAPLANE_ACK_MEMBERS, ret);
}

static bool is_small_network_peer(const struct dataplane_acks *acks,
				  const struct network_id *network, const struct node_id *node)
{
	struct peer peers[DATAPLANE_ACK_MEMBERS];
	size_t n = list_small_network_peers(acks, network, peers);

	for (size_t i = 0; i < n; i++)
		if (node_id_equal(&peers[i].id, node))
			return true;

	return false;
}

/* ---- sending --------------------------------------------------------------- */

void dataplane_ack_send(struct dataplane_acks *acks, const struct network_id *network,
			const struct node_id *owner, uint64_t version, ms_t now)
{
	struct ack *ack = find_dataplane_ack(acks->pending, acks->n_pending, network, owner);

	if (!ack &&
	    (acks->n_pending == PENDING_ACKS || !is_small_network_peer(acks, network, owner)))
		return;
	if (!ack) {
		ack = &acks->pending[acks->n_pending++];
		*ack = (struct ack){ .network = *network, .node = *owner };
	}
	if (acks->next_send_at < now)
		acks->next_send_at = now;
	if (ack->version < version)
		ack->version = version;
}

/* Send as many of the acknowledgements pending for one owner as fit into a datagram. */
static void send_pending_dataplane_acks(struct dataplane_acks *acks, const struct node_id *to)
{
	const struct members *members = gossip_members(acks->gossip);
	uint32_t slot = members_find(members, to);
	row_Programmed m = row_Programmed_init_zero;
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	struct peer peer;

	for (unsigned int i = acks->n_pending; i-- > 0;) {
		const struct ack *ack = &acks->pending[i];

		if (!node_id_equal(&ack->node, to) ||
		    m.entries.size + (size_t)ENTRY_LEN > sizeof(m.entries.bytes))
			continue;
		memcpy(m.entries.bytes + m.entries.size, ack->network.bytes, NETWORK_ID_LEN);
		put_le64(m.entries.bytes + m.entries.size + NETWORK_ID_LEN, ack->version);
		m.entries.size += ENTRY_LEN;
		acks->pending[i] = acks->pending[--acks->n_pending];
	}
	if (slot == MEMBER_NONE ||
	    !tlv_put_protobuf(&w, TLV_DATAPLANE_ACK, row_Programmed_fields, &m))
		return;
	peer = member_peer(members_at(members, slot));
	gossip_send_no_piggyback(acks->gossip, &peer, &w);
}

static void flush_pending_dataplane_acks(void *self, ms_t now)
{
	struct dataplane_acks *acks = self;

	if (acks->n_pending == 0 || now < acks->next_send_at)
		return;
	while (acks->n_pending > 0) {
		const struct node_id to = acks->pending[0].node;

		send_pending_dataplane_acks(acks, &to);
	}
	acks->next_send_at = now + DATAPLANE_ACK_INTERVAL_MS;
}

static ms_t next_dataplane_ack_flush(const void *self)
{
	const struct dataplane_acks *acks = self;

	return acks->n_pending > 0 ? acks->next_send_at : MS_NEVER;
}

/* ---- receiving ------------------------------------------------------------- */

static void remove_matching_dataplane_acks(struct dataplane_acks *acks,
					   bool (*matches)(struct dataplane_acks *acks,
							   const struct ack *ack, const void *ctx),
					   const void *ctx)
{
	for (unsigned int i = acks->n_received; i-- > 0;)
		if (matches(acks, &acks->received[i], ctx))
			acks->received[i] = acks->received[--acks->n_received];
}

static bool ack_is_from_former_peer(struct dataplane_acks *acks, const struct ack *ack,
				    const void *)
{
	return !is_small_network_peer(acks, &ack->network, &ack->node);
}

static bool ack_is_from_node(struct dataplane_acks *, const struct ack *ack, const void *node)
{
	return node_id_equal(&ack->node, node);
}

/* The array holds the peers of all joined networks; if it is full, former peers are evicted. */
static struct ack *add_received_dataplane_ack(struct dataplane_acks *acks,
					      const struct network_id *network,
					      const struct node_id *node)
{
	struct ack *ack;

	if (acks->n_received == RECEIVED_ACKS)
		remove_matching_dataplane_acks(acks, ack_is_from_former_peer, NULL);
	if (acks->n_received == RECEIVED_ACKS)
		return NULL;
	ack = &acks->received[acks->n_received++];
	*ack = (struct ack){ .network = *network, .node = *node };

	return ack;
}

static void handle_dataplane_ack(struct dataplane_acks *acks, const struct node_id *from,
				 const struct network_id *network, uint64_t version, ms_t now)
{
	const struct dataplane_ack_event payload = { .network = *network, .version = version };
	struct ack *ack;

	/* A version that was not sent yet cannot be acknowledged. */
	if (version > rows_own_latest_version(acks->rows, network) ||
	    !is_small_network_peer(acks, network, from))
		return;
	ack = find_dataplane_ack(acks->received, acks->n_received, network, from);
	if (!ack)
		ack = add_received_dataplane_ack(acks, network, from);
	if (!ack || ack->version >= version)
		return;
	ack->version = version;
	gossip_emit_event(acks->gossip,
			  &(struct event){
				  .kind = EVENT_DATAPLANE_ACK, .node = *from, .payload = &payload },
			  now);
}

static void receive_dataplane_acks(void *self, const struct origin *o, const struct tlv *tlv,
				   ms_t now)
{
	row_Programmed m = row_Programmed_init_zero;
	struct dataplane_acks *acks = self;

	if (!tlv_decode_protobuf(tlv, row_Programmed_fields, &m) ||
	    m.entries.size % ENTRY_LEN != 0) {
		gossip_counters(acks->gossip)->bad_tlv++;
		return;
	}
	for (pb_size_t i = 0; i < m.entries.size; i += ENTRY_LEN) {
		struct network_id network;

		memcpy(network.bytes, m.entries.bytes + i, NETWORK_ID_LEN);
		handle_dataplane_ack(acks, &o->sender.id, &network,
				     get_le64(m.entries.bytes + i + NETWORK_ID_LEN), now);
	}
}

bool dataplane_ack_received_from_all(const struct dataplane_acks *acks,
				     const struct network_id *network, uint64_t version)
{
	struct peer peers[DATAPLANE_ACK_MEMBERS];
	uint32_t members = rows_member_count(acks->rows, network);
	size_t n = list_small_network_peers(acks, network, peers);

	if (members == 0 || members > DATAPLANE_ACK_MEMBERS)
		return false;
	for (size_t i = 0; i < n; i++) {
		const struct ack *ack =
			find_dataplane_ack(acks->received, acks->n_received, network, &peers[i].id);

		if (!ack || ack->version < version)
			return false;
	}

	return true;
}

/* ---- the module ------------------------------------------------------------ */

static void drop_departed_member_acks(void *self, const struct event *ev, ms_t)
{
	if (ev->kind == EVENT_MEMBER_LEFT || ev->kind == EVENT_MEMBER_FORGOTTEN)
		remove_matching_dataplane_acks(self, ack_is_from_node, &ev->node);
}

const struct module_ops dataplane_ack_ops = {
	.name = "programmed",
	.first_tlv_kind = TLV_DATAPLANE_ACK,
	.last_tlv_kind = TLV_DATAPLANE_ACK,
	.receive = receive_dataplane_acks,
	.tick = flush_pending_dataplane_acks,
	.deadline = next_dataplane_ack_flush,
	.on_member_event = drop_departed_member_acks,
};

struct dataplane_acks *dataplane_ack_new(struct gossip *gossip, struct rows *rows)
{
	struct dataplane_acks *acks = xcalloc(1, sizeof(*acks));

	acks->gossip = gossip;
	acks->rows = rows;

	return acks;
}

void dataplane_ack_free(struct dataplane_acks *acks)
{
	free(acks);
}
