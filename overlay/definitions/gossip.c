/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gossip - gossip definitions and removals, and fetch large definitions on demand */
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "overlay/definitions/definition.pb.h"
#include "overlay/definitions/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"
#include "overlay/members/broadcast-queue.h"

#define INLINE_MAX	 (DATAGRAM_PAYLOAD / 2) /* membership may use the other half */
#define RETRANSMIT_MULT	 3			/* transmissions of an entry per log10(members) */
#define BULK		 64   /* from this queue length, entries from streams are not gossiped */
#define REQUEST_RETRY_MS 1000 /* until the next announcing member is asked */

static_assert(REMOVAL_SIGNED_MAX + TLV_HEADER <= INLINE_MAX, "a removal is sent as it is");

static struct tlv definition_entry_as_tlv(const void *self, uint32_t handle)
{
	const struct definitions *d = self;
	const struct definitions_entry *entry = &d->entries[handle];

	if (entry->live_definition)
		return (struct tlv){ .kind = TLV_DEFINITION,
				     .len = entry->live_definition->len,
				     .body = entry->live_definition->bytes };
	return (struct tlv){ .kind = TLV_REMOVAL,
			     .len = entry->tombstone->len,
			     .body = entry->tombstone->bytes };
}

/* ---- sending --------------------------------------------------------------- */

static int write_definition_broadcast(void *self, uint32_t key, struct tlv_writer *w)
{
	const struct definitions *d = self;
	struct tlv tlv = definition_entry_as_tlv(d, key);

	if (tlv.len + TLV_HEADER > INLINE_MAX) {
		const struct signed_definition *live = d->entries[key].live_definition;
		definition_News m = definition_News_init_zero;

		/* Only for definitions: removals always fit into a datagram. */
		memcpy(m.definition, live->def.id.bytes, sizeof(m.definition));

		return tlv_put_protobuf(w, TLV_DEFINITION_NEWS, definition_News_fields, &m);
	}

	return tlv_put(w, tlv.kind, tlv.body, tlv.len);
}

void definitions_gossip_init(struct definitions *d)
{
	static const struct set_ops ops = { .compare_kind = TLV_DEFINITION_COMPARE,
					    .have_kind = TLV_DEFINITION_HAVE,
					    .want_kind = TLV_DEFINITION_WANT,
					    .get_tlv = definition_entry_as_tlv };

	set_sync_init(&d->sync, d->gossip, &ops, &d->digests, d);
	broadcast_set_source(gossip_broadcast_queue(d->gossip), BROADCAST_DEFINITION,
			     (struct broadcast_source){ .render = write_definition_broadcast,
							.self = d });
}

/* Definitions are few and urgent, so the author sends them to many members at once. */
void definitions_gossip_entry(struct definitions *d, uint32_t handle, bool is_author, ms_t now)
{
	uint32_t n_alive = members_alive_count(gossip_members(d->gossip));
	unsigned int limit = RETRANSMIT_MULT * (unsigned int)ceil(log10(n_alive + 1.0));
	unsigned int fanout = gossip_settings(d->gossip)->gossip_fanout;

	if (is_author) {
		fanout = BROADCAST_FANOUT;
		limit += BROADCAST_FANOUT;
	}
	broadcast_enqueue(gossip_broadcast_queue(d->gossip), 0, BROADCAST_DEFINITION, handle, limit,
			  fanout, now);
}

/* ---- receiving ------------------------------------------------------------- */

static int verify_and_insert_definition(struct definitions *d, const struct tlv *tlv, ms_t now,
					uint32_t *handle)
{
	const struct definitions_source source = { .now = now };
	struct proof proof;
	struct signed_definition *incoming;
	int r = definition_parse(tlv->body, tlv->len, &proof, &incoming);

	if (r < 0)
		return r;
	r = definitions_check_insert(d, incoming, now);
	if (r == 0)
		r = signer_proof_verify(gossip_env(d->gossip), &proof);
	if (r == 0)
		return definitions_insert(d, incoming, &source, handle);
	free(incoming);

	return r;
}

static int verify_and_insert_removal(struct definitions *d, const struct tlv *tlv, ms_t now,
				     uint32_t *handle)
{
	const struct definitions_source source = { .now = now };
	struct proof proof;
	struct removal *removal;
	int r = definition_removal_parse(tlv->body, tlv->len, &proof, &removal);

	if (r < 0)
		return r;
	r = definitions_check_removal(d, removal, now);
	if (r == 0)
		r = signer_proof_verify(gossip_env(d->gossip), &proof);
	if (r == 0)
		return definitions_insert_removal(d, removal, &source, handle);
	free(removal);

	return r;
}

static void handle_definition_or_removal(struct definitions *d, const struct origin *o,
					 const struct tlv *tlv, ms_t now)
{
	bool in_bulk = o->is_stream &&
		       broadcast_queue_length(gossip_broadcast_queue(d->gossip)) >= BULK;
	uint32_t handle;
	struct gossip_counters *c = gossip_counters(d->gossip);
	int r;

	if (tlv->kind == TLV_DEFINITION)
		r = verify_and_insert_definition(d, tlv, now, &handle);
	else
		r = verify_and_insert_removal(d, tlv, now, &handle);
	c->bad_tlv += r == -EBADMSG;
	c->bad_signature += r == -EKEYREJECTED;
	d->counters.signer_not_admitted += r == -EPERM;
	d->counters.duplicates += r == -EEXIST || r == -EALREADY;
	d->counters.expired += r == -ETIME;
	if (r == 0 && !in_bulk)
		definitions_gossip_entry(d, handle, false, now);
}

/* ---- large definitions ----------------------------------------------------- */

/* Whether this definition was requested recently.  If not, record that it is requested now. */
static bool throttle_definition_request(struct definitions *d, uint64_t digest, ms_t now)
{
	for (unsigned int i = 0; i < DEFINITIONS_REQUESTED; i++)
		if (d->recent_requests[i].digest == digest &&
		    now - d->recent_requests[i].sent_at < REQUEST_RETRY_MS)
			return true;
	d->recent_requests[d->next_request_slot].digest = digest;
	d->recent_requests[d->next_request_slot].sent_at = now;
	d->next_request_slot = (d->next_request_slot + 1) % DEFINITIONS_REQUESTED;

	return false;
}

static void handle_definition_announcement(struct definitions *d, const struct origin *o,
					   const struct tlv *tlv, ms_t now)
{
	definition_News m = definition_News_init_zero;
	struct definition_id id;
	uint64_t digest;

	if (!tlv_decode_protobuf(tlv, definition_News_fields, &m)) {
		gossip_counters(d->gossip)->bad_tlv++;
		return;
	}
	memcpy(id.bytes, m.definition, sizeof(id.bytes));
	digest = digest_of_id_and_state(id.bytes, 0);
	if (digest_set_find(&d->digests, digest) != DIGEST_SET_NONE ||
	    definitions_is_removed(d, &id) || throttle_definition_request(d, digest, now))
		return;
	d->counters.requested++;
	set_sync_request_entries(&d->sync, &o->sender, &digest, 1);
}

void definitions_receive_tlv(struct definitions *d, const struct origin *o, const struct tlv *tlv,
			     ms_t now)
{
	switch (tlv->kind) {
	case TLV_DEFINITION:
	case TLV_REMOVAL:
		handle_definition_or_removal(d, o, tlv, now);
		break;
	case TLV_DEFINITION_NEWS:
		handle_definition_announcement(d, o, tlv, now);
		break;
	case TLV_DEFINITION_COMPARE:
	case TLV_DEFINITION_HAVE:
	case TLV_DEFINITION_WANT:
		set_sync_receive(&d->sync, o, tlv, now);
		break;
	default:
		gossip_counters(d->gossip)->unknown_tlv++;
	}
}
