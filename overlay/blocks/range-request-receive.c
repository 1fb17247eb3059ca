/* SPDX-License-Identifier: GPL-2.0-or-later */
/* range-request-receive - answer another node's range request, or handle a refusal; see range-request.h */
#include "overlay/blocks/block.pb.h"
#include "overlay/blocks/range-request.h"
#include "overlay/members/gossip-core.h"

/*
 * Pick the upper half of the largest free range, capped at @max_addresses addresses.  Inherited
 * ranges are a last resort.  A single-address range is donated too, except for a prefetch.
 */
static bool pick_range_to_donate(const struct blocks *b, const struct space *s, bool prefetch,
				 uint64_t max_addresses, ms_t now, struct span *ret)
{
	struct span best;

	if (!find_largest_free(b, s, s->allocation_bounds, now, &best) ||
	    (prefetch && best.first == best.last))
		return false;
	ret->first = best.first + (best.last - best.first + 1) / 2;
	ret->last = best.last;
	if (max_addresses != 0 && ret->last - ret->first >= max_addresses)
		ret->first = ret->last - max_addresses + 1;

	return true;
}

/* Return: a block_Refusal, or -1 with the range to donate in @ret. */
static int evaluate_range_request(struct blocks *b, struct space *s, const block_RangeRequest *m,
				  ms_t now, struct span *ret)
{
	uint64_t owned, n_free;

	if (!b->is_ledger_recovered)
		return block_Refusal_NOT_READY;
	if (m->exact) {
		const struct owned_range *range =
			range_map_lookup(ledger_get_range_map(&b->ledger, &s->id), m->address);

		if (!range || !node_id_equal(range_owner(range), gossip_node_id(b->gossip)))
			return block_Refusal_NOT_MINE;
		/*
		 * Quarantine does not block an exact request: the container has moved to the
		 * requester, which announces its new MAC.
		 */
		if (range->frozen_by_conflict || !grant_is_usable(b, range->grant) ||
		    pool_address_is_used(&s->pool, m->address))
			return block_Refusal_IN_USE;
		*ret = (struct span){ m->address, m->address };
		return -1;
	}
	n_free = count_free_addresses(b, s, &owned);
	if (m->prefetch && n_free < (s->allocation_bounds.last - s->allocation_bounds.first) / 8)
		return block_Refusal_SCARCE;

	if (pick_range_to_donate(b, s, m->prefetch, m->most, now, ret))
		return -1;
	if (!m->accepts_quarantined || !find_oldest_quarantined(b, s, &ret->first))
		return block_Refusal_NONE_FREE;
	ret->last = ret->first;

	return -1;
}

static void handle_range_request(struct blocks *b, struct space *s, const struct origin *o,
				 const block_RangeRequest *m, ms_t now)
{
	bool fits;
	const struct ledger_entry *grant = find_grant_for_request(b, &o->sender.id, m->request);
	const struct range_map *map = ledger_get_range_map(&b->ledger, &s->id);
	block_RangeRefusal refuse = { .request = m->request };
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
	uint32_t handle;
	struct span range;
	int why;

	if (!grant) {
		why = evaluate_range_request(b, s, m, now, &range);
		refuse.why = why < 0 ? block_Refusal_NOT_READY : (block_Refusal)why;
		/* blocks_transfer_range() persists the grant before it is sent. */
		if (why < 0 && blocks_transfer_range(b, range_map_lookup(map, range.first)->grant,
						     range, &o->sender.id, m->generation,
						     m->request, false, now, &handle) >= 0)
			grant = &b->ledger.entries[handle];
	}
	if (grant)
		fits = ledger_append_entry_tlv(grant, &w);
	else
		fits = tlv_put_protobuf(&w, TLV_RANGE_REFUSAL, block_RangeRefusal_fields, &refuse);
	if (fits)
		gossip_send_datagram(b->gossip, &o->sender, &w, 0);
}

void range_request_receive(struct blocks *b, const struct origin *o, const struct tlv *tlv,
			   ms_t now)
{
	union {
		block_RangeRequest req;
		block_RangeRefusal refuse;
	} m;
	struct grant_id id;
	struct space *s;

	if (tlv->kind == TLV_RANGE_REFUSAL &&
	    tlv_decode_protobuf(tlv, block_RangeRefusal_fields, &m.refuse)) {
		for (uint32_t i = 0; i < b->n_spaces; i++) {
			const struct range_request *request = &b->spaces[i].range_request;

			if (request->active && request->id == m.refuse.request &&
			    node_id_equal(&request->tried_owners[request->n_tried - 1],
					  &o->sender.id))
				request_range_from_next_owner(b, &b->spaces[i], now);
		}
	} else if (tlv->kind == TLV_RANGE_REQUEST &&
		   tlv_decode_protobuf(tlv, block_RangeRequest_fields, &m.req)) {
		memcpy(id.bytes, m.req.space, GRANT_ID_LEN);
		s = blocks_get_address_space(b, &id);
		if (s)
			handle_range_request(b, s, o, &m.req, now);
	} else {
		gossip_counters(b->gossip)->bad_tlv++;
	}
}
