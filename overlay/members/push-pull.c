/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * push-pull - join a cluster, and run push/pull anti-entropy on the member table
 *
 * Theory of operation
 *
 * Every ping and ack contains the root of its sender's table.  If the roots differ for longer
 * than gossip takes, the tables are compared over a stream:
 *
 *	A -> B  Sync            a hash for each range of ids (1 kB at most)
 *	B -> A  SyncClaim ...   B's members in the ranges that differ
 *	        SyncReply       the list of these ranges
 *	A -> B  SyncClaim ...   claims that B lacks, or has with a lower version
 *
 * Claims from a comparison are not gossiped: the other members have them already, or get
 * them by further comparisons.  The next comparison follows soon if the last one changed the
 * table, otherwise with exponential backoff.
 *
 * A new node retries random seeds until one replies.  A seed sends its whole table
 * if it is small, else a sample, and never more than its token bucket allows.  The new node gets
 * the rest by comparisons with members of the sample.  Each comparison doubles the known part, so
 * thousands of nodes can join through one seed at once.
 *
 * Members that have left are not in the hashes, so a new node may never receive them.  A module that
 * needs one requests it: a Sync whose hash for that id's range is wrong on purpose.
 */
#include <stdlib.h>

#include "lib/base/memory.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/member.pb.h"
#include "overlay/members/private.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/stream-batch.h"

#define SYNC_SEEDS	 16   /* maximum seed addresses */
#define RANGE_MEMBERS	 4    /* target number of members per range */
#define WHOLE_TABLE	 64   /* a joining node gets a table up to this size whole */
#define SAMPLE		 16   /* members sent from a larger table */
#define JOIN_RETRY_MS	 1000 /* average time between join attempts */
#define REPLY_TIMEOUT_MS 5000 /* then the exchange is abandoned */
#define GOSSIP_SETTLE_MS 2000 /* time that gossip needs to remove a difference */
#define MATCHES_TO_CONVERGE                                                                        \
	3 /* matching roots that end a divergence; fewer may all be from one partition */
#define BACKOFF_MIN_MS	300 /* between exchanges while they bring changes */
#define BACKOFF_MAX_MS	8000
#define LOOKUP_DELAY_MS 200	      /* collects the requests for members into one message */
#define REPLY_RATE	(1500 * 1000) /* bytes per second of replies */
#define REPLY_BURST	(2 * REPLY_RATE)

/* What the peer's reply showed about a member in this node's table. */
enum peer_knowledge { NOT_IN_REPLY = 0, PEER_HAS, PEER_LACKS };

struct push_pull {
	struct gossip *gossip;
	struct members *members;
	struct node_addr seeds[SYNC_SEEDS];
	uint8_t n_seeds;
	bool joining;	     /* no Welcome received yet */
	bool is_first_join;  /* no member was known when joining began */
	bool settling;	     /* joined: keep syncing until there is no difference */
	bool in_progress;    /* an exchange with @peer_id is running, with id @nonce */
	bool changed;	     /* that exchange has changed the table */
	bool wants_profiles; /* the next one requests profiles */
	uint16_t n_ranges;   /* of the active comparison */
	uint32_t nonce;
	struct node_id peer_id;
	ms_t requested_at;
	ms_t next_sync_at; /* earliest time of the next comparison */
	ms_t join_at;	   /* time of the next try to join */
	ms_t backoff_ms;
	ms_t differs_since; /* 0: the last roots were equal */
	uint8_t n_matches;  /* number of successive equal roots */
	int64_t reply_token_bytes;
	ms_t tokens_refilled_at;
	uint8_t lookup_ranges[MEMBER_BUCKETS / 8]; /* bitmap of the ranges to request */
	struct peer lookup_peer;
	ms_t lookup_at; /* when to request them; MS_NEVER: there are none */
};

/* ---- ranges --------------------------------------------------------------------- */

static unsigned int id_range_index(const struct node_id *id, unsigned int ranges)
{
	return id->bytes[0] * ranges / MEMBER_BUCKETS;
}

/* Write four bytes of hash for each range. */
static void hash_member_ranges(const struct members *members, unsigned int ranges, uint8_t *ret)
{
	unsigned int each = MEMBER_BUCKETS / ranges;

	for (unsigned int i = 0; i < ranges; i++) {
		uint64_t h = 0;

		for (unsigned int b = 0; b < each; b++)
			h ^= members->bucket_digests[i * each + b];
		for (unsigned int b = 0; b < 4; b++)
			ret[4 * i + b] = (uint8_t)(h >> (8 * b));
	}
}

static bool bit_is_set(const uint8_t *bits, unsigned int i)
{
	return bits[i / 8] >> (i % 8) & 1;
}

/* ---- batching -------------------------------------------------------------- */

/* Every message is charged to the token bucket, although only replies wait for tokens. */
static void send_and_charge(void *ctx, const struct peer *to, const struct tlv_writer *message)
{
	struct push_pull *sync = ctx;

	sync->reply_token_bytes -= (int64_t)message->len;
	gossip_send_stream(sync->gossip, to, message);
}

static void append_claim(struct stream_batch *batch, const struct members *members, uint32_t slot,
			 bool with_profile)
{
	if (members_encode_claim(members, slot, TLV_SYNC_CLAIM, with_profile, &batch->writer) != 0)
		return;
	stream_batch_flush(batch);
	(void)members_encode_claim(members, slot, TLV_SYNC_CLAIM, with_profile, &batch->writer);
}

static void append_member_sample(struct stream_batch *batch, struct members *members)
{
	struct peer some[SAMPLE];
	size_t n = members_pick_random_alive(members, SAMPLE, &batch->to->id, some);

	append_claim(batch, members, MEMBER_SELF, true);
	for (size_t i = 0; i < n; i++)
		append_claim(batch, members, members_find(members, &some[i].id), true);
}

static bool reply_rate_limit_allows(struct push_pull *sync, ms_t now)
{
	ms_t passed = now - sync->tokens_refilled_at;

	sync->reply_token_bytes += passed > 10000 ? REPLY_BURST
						  : (int64_t)passed * REPLY_RATE / 1000;
	if (sync->reply_token_bytes > REPLY_BURST)
		sync->reply_token_bytes = REPLY_BURST;
	sync->tokens_refilled_at = now;
	return sync->reply_token_bytes > 0;
}

/* ---- requests ------------------------------------------------------------------- */

static void send_member_sync_request(struct push_pull *sync, const struct peer *to, ms_t now)
{
	unsigned int ranges = digest_bucket_count(members_count(sync->members), RANGE_MEMBERS);
	member_Sync m = { .profiles = sync->wants_profiles || sync->settling ||
				      sync->members->has_claim_without_profile };
	struct members *members = sync->members;
	struct stream_batch batch;

	if (members->sync_peer_knowledge_cap < members->cap) {
		members->sync_peer_knowledge =
			xreallocarray(members->sync_peer_knowledge, members->cap, 1);
		members->sync_peer_knowledge_cap = members->cap;
	}
	memset(members->sync_peer_knowledge, NOT_IN_REPLY, members->sync_peer_knowledge_cap);

	sync->in_progress = true;
	sync->requested_at = now;
	sync->peer_id = to->id;
	sync->changed = false;
	sync->n_ranges = (uint16_t)ranges;
	sync->nonce = m.nonce = gossip_random(sync->gossip, UINT32_MAX) + 1;
	m.buckets.size = (pb_size_t)(4 * ranges);
	hash_member_ranges(members, ranges, m.buckets.bytes);
	stream_batch_init_with_sender(&batch, send_and_charge, sync, to);
	stream_batch_append_protobuf(&batch, TLV_SYNC, member_Sync_fields, &m);
	stream_batch_flush(&batch);
}

/* The nonce is 0, so the reply ends no exchange; its claims are merged like any others. */
static void send_member_lookup(struct push_pull *sync)
{
	member_Sync m = { .profiles = true, .buckets.size = 4 * MEMBER_BUCKETS };
	struct stream_batch batch;

	hash_member_ranges(sync->members, MEMBER_BUCKETS, m.buckets.bytes);
	for (unsigned int i = 0; i < MEMBER_BUCKETS; i++)
		m.buckets.bytes[4 * i] ^= bit_is_set(sync->lookup_ranges, i);
	memset(sync->lookup_ranges, 0, sizeof(sync->lookup_ranges));
	sync->lookup_at = MS_NEVER;
	stream_batch_init_with_sender(&batch, send_and_charge, sync, &sync->lookup_peer);
	stream_batch_append_protobuf(&batch, TLV_SYNC, member_Sync_fields, &m);
	stream_batch_flush(&batch);
}

void push_pull_request_member(struct push_pull *sync, const struct peer *from,
			      const struct node_id *id, ms_t now)
{
	const unsigned int range = id_range_index(id, MEMBER_BUCKETS);

	sync->lookup_ranges[range / 8] |= (uint8_t)(1U << range % 8);
	sync->lookup_peer = *from;
	if (sync->lookup_at == MS_NEVER)
		sync->lookup_at = now + LOOKUP_DELAY_MS;
}

static void send_join_request(struct push_pull *sync, ms_t now)
{
	const struct profile *own = members_at(sync->members, MEMBER_SELF)->profile;
	struct peer to = { .addr = sync->seeds[gossip_random(sync->gossip, sync->n_seeds)] };
	member_Join m = { .nonce = gossip_random(sync->gossip, UINT32_MAX) + 1 };
	struct stream_batch batch;

	sync->join_at = now + JOIN_RETRY_MS / 2 + gossip_random(sync->gossip, JOIN_RETRY_MS);
	sync->nonce = m.nonce;
	m.profile.size = own->len;
	memcpy(m.profile.bytes, own->bytes, own->len);
	stream_batch_init_with_sender(&batch, send_and_charge, sync, &to);
	stream_batch_append_protobuf(&batch, TLV_JOIN, member_Join_fields, &m);
	stream_batch_flush(&batch);
}

/*
 * Reset the backoff after changes, otherwise double it; add jitter so that nodes do not
 * synchronize.
 */
static void update_push_pull_backoff(struct push_pull *sync, bool changed, ms_t now)
{
	sync->backoff_ms = changed ? BACKOFF_MIN_MS : sync->backoff_ms * 2;
	if (sync->backoff_ms > BACKOFF_MAX_MS)
		sync->backoff_ms = BACKOFF_MAX_MS;
	sync->next_sync_at = now + sync->backoff_ms / 2 +
			     gossip_random(sync->gossip, (uint32_t)sync->backoff_ms);
}

/* ---- handling requests ----------------------------------------------------- */

static void handle_join_request(struct push_pull *sync, const struct origin *o,
				const struct tlv *tlv, ms_t now)
{
	member_Join m = member_Join_init_zero;
	struct member_claim claim = { .id = o->sender.id, .is_sent_by_member_itself = true };
	member_Welcome welcome;
	struct stream_batch batch;

	if (!tlv_decode_protobuf(tlv, member_Join_fields, &m)) {
		gossip_counters(sync->gossip)->bad_tlv++;
		return;
	}
	claim.profile = m.profile.bytes;
	claim.profile_len = m.profile.size;
	(void)members_merge_claim(sync->members, &claim, true, now);
	if (members_find(sync->members, &o->sender.id) == MEMBER_NONE ||
	    !reply_rate_limit_allows(sync, now))
		return; /* the node will retry */

	welcome = (member_Welcome){ .nonce = m.nonce };
	stream_batch_init_with_sender(&batch, send_and_charge, sync, &o->sender);
	if (members_count(sync->members) > WHOLE_TABLE)
		append_member_sample(&batch, sync->members);
	else
		for (uint32_t i = 0; i < members_slot_count(sync->members); i++)
			append_claim(&batch, sync->members, i, true);
	stream_batch_append_protobuf(&batch, TLV_WELCOME, member_Welcome_fields, &welcome);
	stream_batch_flush(&batch);
}

static void handle_member_sync_request(struct push_pull *sync, const struct origin *o,
				       const struct tlv *tlv, ms_t now)
{
	member_Sync m = member_Sync_init_zero;
	member_SyncReply reply = member_SyncReply_init_zero;
	const struct members *members = sync->members;
	uint8_t own[4 * MEMBER_BUCKETS];
	struct stream_batch batch;
	unsigned int ranges;

	if (!tlv_decode_protobuf(tlv, member_Sync_fields, &m) || m.buckets.size % 4 != 0 ||
	    !digest_is_valid_bucket_count(m.buckets.size / 4)) {
		gossip_counters(sync->gossip)->bad_tlv++;
		return;
	}

	ranges = m.buckets.size / 4;
	reply.nonce = m.nonce;
	reply.busy = !reply_rate_limit_allows(sync, now);
	stream_batch_init_with_sender(&batch, send_and_charge, sync, &o->sender);
	if (reply.busy) {
		append_member_sample(&batch, sync->members);
	} else {
		reply.differ.size = (pb_size_t)((ranges + 7) / 8);
		hash_member_ranges(members, ranges, own);
		for (unsigned int i = 0; i < ranges; i++)
			if (memcmp(own + 4 * i, m.buckets.bytes + 4 * i, 4) != 0)
				reply.differ.bytes[i / 8] |= (uint8_t)(1U << (i % 8));
		for (uint32_t i = 0; i < members->n_slots; i++)
			if (members->slots[i].profile &&
			    bit_is_set(reply.differ.bytes,
				       id_range_index(&members->slots[i].profile->id, ranges)))
				append_claim(&batch, members, i, m.profiles);
	}
	stream_batch_append_protobuf(&batch, TLV_SYNC_REPLY, member_SyncReply_fields, &reply);
	stream_batch_flush(&batch);
}

/* ---- handling replies ------------------------------------------------------ */

static bool is_from_sync_peer(const struct push_pull *sync, const struct origin *o)
{
	return sync->in_progress && node_id_equal(&o->sender.id, &sync->peer_id);
}

/* Return: PEER_LACKS if the local state or profile differs, so that it is pushed to the peer. */
static enum peer_knowledge compare_claim_with_member(const struct member *m,
						     const struct member_claim *c)
{
	if (m->generation != c->version.generation || m->incarnation != c->version.incarnation ||
	    m->state != c->version.state)
		return PEER_LACKS;
	if (c->profile && (c->profile_len != m->profile->len ||
			   memcmp(c->profile, m->profile->bytes, m->profile->len) != 0))
		return PEER_LACKS;
	return PEER_HAS;
}

static void handle_member_sync_claim(struct push_pull *sync, const struct origin *o,
				     const struct tlv *tlv, ms_t now)
{
	struct members *members = sync->members;
	member_Claim buf;
	struct member_claim c;
	uint32_t slot;

	if (!members_decode_claim(members, tlv, &buf, &c))
		return;
	c.is_sent_by_member_itself = node_id_equal(&c.id, &o->sender.id);
	/*
	 * After a partition each half considers the other half dead.  A node that has just started
	 * accepts the claim.
	 */
	if (!sync->settling)
		members_downgrade_dead_to_suspect(members, o, &c);
	sync->changed |= members_merge_claim(members, &c, false, now);
	members_refute_dead(members, o, &c);
	slot = members_find(members, &c.id);
	if (is_from_sync_peer(sync, o) && slot != MEMBER_NONE &&
	    slot < members->sync_peer_knowledge_cap)
		members->sync_peer_knowledge[slot] =
			(uint8_t)compare_claim_with_member(&members->slots[slot], &c);
}

static void handle_member_sync_reply(struct push_pull *sync, const struct origin *o,
				     const struct tlv *tlv, ms_t now)
{
	member_SyncReply m = member_SyncReply_init_zero;
	bool differs = false;

	if (!tlv_decode_protobuf(tlv, member_SyncReply_fields, &m)) {
		gossip_counters(sync->gossip)->bad_tlv++;
		return;
	}
	if (!is_from_sync_peer(sync, o) || m.nonce != sync->nonce)
		return;

	sync->in_progress = false;
	for (pb_size_t i = 0; i < m.differ.size; i++)
		differs |= m.differ.bytes[i] != 0;
	if (differs && m.differ.size == (sync->n_ranges + 7U) / 8) {
		const struct peer *to = &o->sender;
		const struct members *members = sync->members;
		struct stream_batch batch;

		/*
		 * Push the claims that the reply lacked.  The peer knows the members added since
		 * the request.
		 */
		stream_batch_init_with_sender(&batch, send_and_charge, sync, to);
		for (uint32_t i = 0; i < members->n_slots && i < members->sync_peer_knowledge_cap;
		     i++)
			if (members->slots[i].profile &&
			    members->sync_peer_knowledge[i] != PEER_HAS &&
			    bit_is_set(m.differ.bytes,
				       id_range_index(&members->slots[i].profile->id,
						      sync->n_ranges)))
				append_claim(&batch, members, i,
					     members->sync_peer_knowledge[i] == NOT_IN_REPLY ||
						     sync->wants_profiles);
		stream_batch_flush(&batch);
	}
	/* If no claim differed, profiles may differ: request them next time. */
	sync->wants_profiles = differs && !sync->changed && !sync->wants_profiles;
	if (sync->changed)
		sync->members->has_claim_without_profile = false;
	if (!differs && !m.busy)
		sync->settling = false;
	update_push_pull_backoff(sync, sync->changed || m.busy, now);
}

static void handle_join_welcome(struct push_pull *sync, const struct origin *,
				const struct tlv *tlv, ms_t now)
{
	member_Welcome m = member_Welcome_init_zero;

	if (!tlv_decode_protobuf(tlv, member_Welcome_fields, &m)) {
		gossip_counters(sync->gossip)->bad_tlv++;
		return;
	}
	if (!sync->joining)
		return;
	sync->joining = false;
	sync->settling |= sync->is_first_join;
	members_broadcast_own_profile(sync->members, now);
	update_push_pull_backoff(sync, true, now);
}

static void push_pull_receive(void *self, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	static void (*const handlers[])(struct push_pull *, const struct origin *,
					const struct tlv *, ms_t) = {
		[TLV_JOIN] = handle_join_request,
		[TLV_WELCOME] = handle_join_welcome,
		[TLV_SYNC] = handle_member_sync_request,
		[TLV_SYNC_REPLY] = handle_member_sync_reply,
		[TLV_SYNC_CLAIM] = handle_member_sync_claim,
	};

	handlers[tlv->kind](self, o, tlv, now);
}

/* ---- timing --------------------------------------------------------------------- */

/* Whether the sender is marked dead here, which suggests that a partition has healed. */
static bool sender_is_marked_dead(const struct push_pull *sync, const struct node_id *id)
{
	uint32_t slot = members_find(sync->members, id);

	return slot != MEMBER_NONE && members_at(sync->members, slot)->state == MEMBER_DEAD;
}

void push_pull_on_peer_root(struct push_pull *sync, const struct origin *o, uint64_t root, ms_t now)
{
	if (root == members_root_hash(sync->members)) {
		sync->backoff_ms = BACKOFF_MIN_MS;
		if (++sync->n_matches >= MATCHES_TO_CONVERGE)
			sync->differs_since = 0;
		return;
	}
	sync->n_matches = 0;
	if (sync->differs_since == 0)
		sync->differs_since = now;
	if (sync->in_progress || (sync->joining && sync->is_first_join) || now < sync->next_sync_at)
		return;
	if (now - sync->differs_since >= GOSSIP_SETTLE_MS || sync->settling ||
	    sender_is_marked_dead(sync, &o->sender.id))
		send_member_sync_request(sync, &o->sender, now);
}

static void push_pull_tick(void *self, ms_t now)
{
	struct push_pull *sync = self;
	struct peer to;

	if (sync->in_progress && now >= sync->requested_at + REPLY_TIMEOUT_MS) {
		sync->in_progress = false;
		update_push_pull_backoff(sync, false, now);
	}
	if (now >= sync->lookup_at)
		send_member_lookup(sync);
	/* The seeds may be gone permanently, so keep syncing with known members meanwhile. */
	if (sync->joining && now >= sync->join_at)
		send_join_request(sync, now);
	if (!sync->settling || sync->in_progress || now < sync->next_sync_at)
		return;
	if (members_pick_random_alive(sync->members, 1, NULL, &to) == 1)
		send_member_sync_request(sync, &to, now);
	else
		update_push_pull_backoff(sync, false, now);
}

static ms_t push_pull_deadline(const void *self)
{
	const struct push_pull *sync = self;
	ms_t join = sync->joining ? sync->join_at : MS_NEVER, other = MS_NEVER;

	if (sync->in_progress)
		other = sync->requested_at + REPLY_TIMEOUT_MS;
	else if (sync->settling)
		other = sync->next_sync_at;
	if (sync->lookup_at < other)
		other = sync->lookup_at;
	return join < other ? join : other;
}

const struct module_ops push_pull_ops = {
	.name = "member-sync",
	.first_tlv_kind = TLV_JOIN,
	.last_tlv_kind = TLV_SYNC_CLAIM,
	.receive = push_pull_receive,
	.tick = push_pull_tick,
	.deadline = push_pull_deadline,
};

struct push_pull *push_pull_new(struct gossip *gossip, struct members *members)
{
	struct push_pull *sync = xcalloc(1, sizeof(*sync));

	sync->gossip = gossip;
	sync->members = members;
	sync->backoff_ms = BACKOFF_MIN_MS;
	sync->reply_token_bytes = REPLY_BURST;
	sync->lookup_at = MS_NEVER;
	return sync;
}

void push_pull_free(struct push_pull *sync)
{
	free(sync);
}

/* If members were restored from disk, sync with them at once. */
void push_pull_start(struct push_pull *sync, ms_t now)
{
	sync->tokens_refilled_at = now;
	if (members_count(sync->members) < 2)
		return;
	sync->settling = true;
	sync->next_sync_at = now + gossip_random(sync->gossip, BACKOFF_MIN_MS);
}

void push_pull_join_cluster(struct push_pull *sync, const struct node_addr *seeds, size_t n,
			    ms_t now)
{
	const struct profile *own = members_at(sync->members, MEMBER_SELF)->profile;

	sync->n_seeds = 0;
	for (size_t i = 0; i < n && sync->n_seeds < SYNC_SEEDS; i++)
		if (!node_addr_equal(&seeds[i], &own->addr))
			sync->seeds[sync->n_seeds++] = seeds[i];
	sync->joining = sync->n_seeds > 0;
	sync->is_first_join = members_count(sync->members) < 2;
	sync->join_at = now;
}
