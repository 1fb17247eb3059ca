/* SPDX-License-Identifier: GPL-2.0-or-later */
/* set-anti-entropy - anti-entropy (set reconciliation) for a cluster-wide table */
#include "lib/base/memory.h"
#include "overlay/members/set-anti-entropy.h"

#include <stdlib.h>

#include "overlay/members/set.pb.h"
#include "overlay/base/bytes.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"
#include "overlay/members/stream-batch.h"

#define GOSSIP_SETTLE_MS     1000  /* time that gossip needs to remove a difference */
#define EAGER_PERIOD_MS	     10000 /* after a member joined */
#define REPLY_TIMEOUT_MS     3000  /* then the exchange is abandoned */
#define EXCHANGE_INTERVAL_MS 300   /* minimum time between exchanges */
#define RANGE_ENTRIES	     8	   /* target number of entries per range */
#define WANTED_MAX (64 * 1024)	   /* digests in a request; the next exchange requests the rest */

void set_sync_init(struct set_sync *s, struct gossip *gossip, const struct set_ops *ops,
		   const struct digest_set *digests, const void *self)
{
	*s = (struct set_sync){ .gossip = gossip, .ops = ops, .digests = digests, .table = self };
}

void set_sync_clear(struct set_sync *s)
{
	free(s->peer_has_bitmap);
	free(s->wanted_digests);
}

/* Whether to send an entry; called for each handle in order. */
typedef bool (*entry_filter_fn)(void *ctx, uint32_t handle);

static void send_matching_set_entries(const struct set_sync *s, const struct peer *to,
				      entry_filter_fn wanted, void *ctx)
{
	struct stream_batch batch;

	stream_batch_init(&batch, s->gossip, to);
	for (uint32_t i = 0; i < s->digests->n_handles; i++) {
		if (s->digests->digests[i] && wanted(ctx, i)) {
			struct tlv tlv = s->ops->get_tlv(s->table, i);

			stream_batch_append(&batch, &tlv);
		}
	}
	stream_batch_flush(&batch);
}

/* ---- sending Compare ------------------------------------------------------- */

static unsigned int digest_range_index(uint64_t digest, unsigned int ranges)
{
	return digest_bucket(digest) * ranges / DIGEST_BUCKETS;
}

static uint32_t hash_digest_range(const struct digest_set *set, unsigned int range,
				  unsigned int ranges)
{
	unsigned int each = DIGEST_BUCKETS / ranges;
	uint64_t h = 0;

	for (unsigned int i = 0; i < each; i++)
		h ^= set->bucket_xors[range * each + i];

	return (uint32_t)h;
}

/* There is one exchange at a time. */
static void start_set_sync_exchange(struct set_sync *s, const struct peer *peer, ms_t now)
{
	unsigned int ranges = digest_bucket_count(s->digests->n_handles, RANGE_ENTRIES);
	set_Compare m = set_Compare_init_zero;
	uint8_t buf[DATAGRAM_PAYLOAD];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	if (s->in_progress && now - s->requested_at >= REPLY_TIMEOUT_MS)
		s->in_progress = false;
	if (s->in_progress || now < s->next_sync_at)
		return;

	s->nonce = gossip_random(s->gossip, UINT32_MAX) + 1;
	m.nonce = s->nonce;
	m.ranges.size = (pb_size_t)(4 * ranges);
	for (unsigned int i = 0; i < ranges; i++)
		put_le32(m.ranges.bytes + 4 * i, hash_digest_range(s->digests, i, ranges));
	if (!tlv_put_protobuf(&w, s->ops->compare_kind, set_Compare_fields, &m))
		return;
	s->in_progress = true;
	s->n_ranges = ranges;
	s->requested_at = now;
	s->peer_id = peer->id;
	s->n_peer_has_bits = 0;
	s->n_wanted = 0;
	gossip_send_no_piggyback(s->gossip, peer, &w);
}

void set_sync_on_peer_digest(struct set_sync *s, const struct origin *o, bool equal, ms_t now)
{
	if (equal) {
		s->has_matched_a_peer = true;
		s->differs_since = 0;
		return;
	}
	if (s->differs_since == 0)
		s->differs_since = now;
	/* Repair it unless gossip may still do so; never wait right after startup or a join. */
	if (!s->has_matched_a_peer || now < s->eager_repair_until ||
	    now - s->differs_since >= GOSSIP_SETTLE_MS)
		start_set_sync_exchange(s, &o->sender, now);
}

bool set_sync_is_converged(const struct set_sync *s)
{
	return s->has_matched_a_peer && s->differs_since == 0;
}

/* A member that was partitioned pings this node rarely, so do not wait for its next digest. */
void set_sync_on_member_joined(struct set_sync *s, const struct node_id *id, ms_t now)
{
	const struct members *members = gossip_members(s->gossip);
	uint32_t slot = members_find(members, id);
	struct peer peer;

	s->eager_repair_until = now + EAGER_PERIOD_MS;
	if (s->differs_since == 0 || slot == MEMBER_NONE)
		return;
	peer = member_peer(members_at(members, slot));
	start_set_sync_exchange(s, &peer, now);
}

/* ---- replying with Have ---------------------------------------------------- */

/* A Have message, which is sent whenever it is full. */
struct have_batch {
	struct set_sync *sync;
	const struct peer *to;
	set_Have message;
};

static void send_set_sync_have(struct have_batch *h)
{
	uint8_t buf[STREAM_BATCH_BYTES];
	struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

	if (tlv_put_protobuf(&w, h->sync->ops->have_kind, set_Have_fields, &h->message))
		gossip_send_stream(h->sync->gossip, h->to, &w);
	h->message.ids.size = 0;
}

static void handle_set_sync_compare(struct set_sync *s, const struct origin *o,
				    const set_Compare *m)
{
	const struct digest_set *all = s->digests;
	struct have_batch h = { .sync = s, .to = &o->sender, .message.nonce = m->nonce };
	unsigned int ranges = m->ranges.size / 4;

	if (m->ranges.size % 4 != 0 || !digest_is_valid_bucket_count(ranges)) {
		gossip_counters(s->gossip)->bad_tlv++;
		return;
	}
	h.message.differ.size = (pb_size_t)((ranges + 7) / 8);
	for (unsigned int i = 0; i < ranges; i++)
		if (get_le32(m->ranges.bytes + 4 * i) != hash_digest_range(all, i, ranges))
			h.message.differ.bytes[i / 8] |= (uint8_t)(1U << i % 8);
	for (uint32_t i = 0; i < all->n_handles; i++) {
		unsigned int range = digest_range_index(all->digests[i], ranges);

		if (all->digests[i] && h.message.differ.bytes[range / 8] & 1U << range % 8) {
			uint64_t digest = all->digests[i];

			if ((size_t)h.message.ids.size + ENTRY_DIGEST_LEN >
			    sizeof(h.message.ids.bytes))
				send_set_sync_have(&h);
			put_le64(h.message.ids.bytes + h.message.ids.size, digest);
			h.message.ids.size += ENTRY_DIGEST_LEN;
		}
	}
	h.message.last = true;
	send_set_sync_have(&h);
}

/* ---- pushing entries and sending Want -------------------------------------- */

static bool grow_set_sync_want_list(struct set_sync *s)
{
	if (s->n_wanted < s->cap_wanted)
		return true;
	if (s->n_wanted == WANTED_MAX)
		return false;
	s->cap_wanted = s->cap_wanted ? 2 * s->cap_wanted : 256;
	s->wanted_digests =
		xreallocarray(s->wanted_digests, s->cap_wanted, sizeof(*s->wanted_digests));

	return true;
}

struct push_filter {
	const struct set_sync *sync;
	const set_Have *have;
	unsigned int n_ranges;
};

static bool peer_lacks_set_entry(void *ctx, uint32_t handle)
{
	const struct push_filter *filter = ctx;
	unsigned int range =
		digest_range_index(filter->sync->digests->digests[handle], filter->n_ranges);

	return filter->have->differ.bytes[range / 8] & 1U << range % 8 &&
	       (handle >= filter->sync->n_peer_has_bits ||
		!(filter->sync->peer_has_bitmap[handle / 8] & 1U << handle % 8));
}

void set_sync_request_entries(struct set_sync *s, const struct peer *to, const uint64_t *digests,
			      uint32_t n)
{
	static const size_t each = sizeof(((set_Want *)0)->ids.bytes) / ENTRY_DIGEST_LEN;
	uint8_t buf[STREAM_BATCH_BYTES];

	for (uint32_t at = 0; at < n; at += (uint32_t)each) {
		struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
		set_Want m = set_Want_init_zero;

		for (uint32_t i = at; i < n && i < at + each; i++) {
			put_le64(m.ids.bytes + m.ids.size, digests[i]);
			m.ids.size += ENTRY_DIGEST_LEN;
		}
		if (tlv_put_protobuf(&w, s->ops->want_kind, set_Want_fields, &m))
			gossip_send_stream(s->gossip, to, &w);
	}
}

static void handle_set_sync_have(struct set_sync *s, const struct origin *o, const set_Have *m,
				 ms_t now)
{
	struct push_filter filter = { .sync = s, .have = m, .n_ranges = s->n_ranges };

	if (!s->in_progress || m->nonce != s->nonce || !node_id_equal(&o->sender.id, &s->peer_id))
		return;
	if (s->n_peer_has_bits == 0) {
		/* The bits cover the present entries; later ones are always sent. */
		s->peer_has_bitmap =
			xreallocarray(s->peer_has_bitmap, s->digests->n_handles / 8 + 1, 1);
		s->n_peer_has_bits = s->digests->n_handles;
		memset(s->peer_has_bitmap, 0, s->n_peer_has_bits / 8 + 1);
	}
	for (pb_size_t i = 0; i + ENTRY_DIGEST_LEN <= m->ids.size; i += ENTRY_DIGEST_LEN) {
		uint64_t digest = get_le64(m->ids.bytes + i);
		uint32_t handle = digest_set_find(s->digests, digest);

		if (handle != DIGEST_SET_NONE && handle < s->n_peer_has_bits)
			s->peer_has_bitmap[handle / 8] |= (uint8_t)(1U << handle % 8);
		else if (handle == DIGEST_SET_NONE && grow_set_sync_want_list(s))
			s->wanted_digests[s->n_wanted++] = digest;
	}
	s->requested_at = now;
	if (!m->last)
		return;
	s->in_progress = false;
	s->next_sync_at = now + EXCHANGE_INTERVAL_MS;
	if (m->differ.size != (s->n_ranges + 7) / 8)
		return;
	/* The peer has nothing that this node lacks, so this node is up to date. */
	if (s->n_wanted == 0) {
		s->has_matched_a_peer = true;
		s->differs_since = 0;
	}
	send_matching_set_entries(s, &o->sender, peer_lacks_set_entry, &filter);
	set_sync_request_entries(s, &o->sender, s->wanted_digests, s->n_wanted);
}

/* ---- replying to Want ------------------------------------------------------ */

static int cmp_set_entry_handles(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

/* The entries go out in the order of their handles, which has a grant's parent first. */
static void handle_set_sync_want(struct set_sync *s, const struct origin *o, const set_Want *m)
{
	uint32_t handles[sizeof(m->ids.bytes) / ENTRY_DIGEST_LEN] = { 0 }, n = 0;
	struct stream_batch batch;

	for (pb_size_t i = 0; i + ENTRY_DIGEST_LEN <= m->ids.size; i += ENTRY_DIGEST_LEN) {
		handles[n] = digest_set_find(s->digests, get_le64(m->ids.bytes + i));
		n += handles[n] != DIGEST_SET_NONE;
	}
	qsort(handles, n, sizeof(handles[0]), cmp_set_entry_handles);
	stream_batch_init(&batch, s->gossip, &o->sender);
	for (uint32_t i = 0; i < n; i++) {
		const struct tlv tlv = s->ops->get_tlv(s->table, handles[i]);

		if (i == 0 || handles[i] != handles[i - 1])
			stream_batch_append(&batch, &tlv);
	}
	stream_batch_flush(&batch);
}

void set_sync_receive(struct set_sync *s, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	union {
		set_Compare compare;
		set_Have have;
		set_Want want;
	} m;

	if (tlv->kind == s->ops->compare_kind &&
	    tlv_decode_protobuf(tlv, set_Compare_fields, &m.compare))
		handle_set_sync_compare(s, o, &m.compare);
	else if (tlv->kind == s->ops->have_kind && o->is_stream &&
		 tlv_decode_protobuf(tlv, set_Have_fields, &m.have))
		handle_set_sync_have(s, o, &m.have, now);
	else if (tlv->kind == s->ops->want_kind && o->is_stream &&
		 tlv_decode_protobuf(tlv, set_Want_fields, &m.want))
		handle_set_sync_want(s, o, &m.want);
	else
		gossip_counters(s->gossip)->bad_tlv++;
}
