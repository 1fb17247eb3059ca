/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ledger-recovery - validate the persisted ledger against peers after a reboot
 *
 * The disk may have been restored from a backup, or this node may have been forgotten while it was
 * down.  So it asks every member for the grants from and to it, and for all forgets.  The disk is
 * trusted one second after the first reply, unless a reply shows that it is stale.
 *
 * If it is stale, the node neither allocates from nor donates its old ranges until all members have
 * replied.  Replies carry the sender's member count, since a stale disk may also lack members.
 */

#include "overlay/blocks/block.pb.h"
#include "overlay/blocks/grant-evidence.h"
#include "overlay/blocks/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

#define RETRY_INTERVAL_MS 500  /* between rounds */
#define MEMBERS_PER_ROUND 64   /* limits the burst */
#define GRACE_PERIOD_MS	  1000 /* for further replies after the first */

/*
 * Never while a member's evidence differs from this node's, or a forget of this node is pending.  A
 * committed one is fine: grant_is_usable() excludes the ranges that went to the successor.
 */
static bool stored_ledger_is_trusted(const struct blocks *b)
{
	const struct members *members = gossip_members(b->gossip);

	for (uint32_t i = 0; i < b->evidence_mismatch_members.count; i++) {
		const uint32_t slot = members_find(members, &b->evidence_mismatch_members.ids[i]);

		if (slot != MEMBER_NONE &&
		    member_must_reply_to_recovery(b, members_at(members, slot)))
			return false;
	}
	for (uint32_t i = 0; i < b->ledger.n_forgets; i++) {
		const struct forget *f = b->ledger.entries[b->ledger.forget_handles[i]].forget;

		if (node_id_equal(&f->forgotten_node, gossip_node_id(b->gossip)) &&
		    ledger_forget_is_pending(&b->ledger, f))
			return false;
	}

	return !b->disk_is_stale;
}

/* Query the next batch of members, round robin. */
static void send_recovery_requests(struct blocks *b)
{
	const struct members *members = gossip_members(b->gossip);
	block_RecoveryRequest request = { .nonce = b->recovery_nonce };
	uint32_t slots = members_slot_count(members), n_queried = 0;

	for (uint32_t n = 0; n < slots && n_queried < MEMBERS_PER_ROUND; n++) {
		const struct member *m = members_at(members, b->recovery_cursor++ % slots);
		uint8_t buf[DATAGRAM_PAYLOAD];
		struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };
		struct peer to;

		/* Until the first reply, query dead members too: any may come back first. */
		if (!member_must_reply_to_recovery(b, m) ||
		    id_set_has(&b->recovery_acks.senders, &m->profile->id) ||
		    (m->state == MEMBER_DEAD && b->first_recovery_reply_at != MS_NEVER))
			continue;
		to = member_peer(m);
		if (tlv_put_protobuf(&w, TLV_RECOVERY_REQUEST, block_RecoveryRequest_fields,
				     &request))
			gossip_send_datagram(b->gossip, &to, &w, 0);
		n_queried++;
	}
}

/* Persist all grants first: the next process may skip recovery (BLOCKS_SAME_BOOT). */
static void finish_ledger_recovery(struct blocks *b, ms_t now)
{
	if (ledger_persist_grants(&b->ledger) < 0)
		return;
	b->evidence_mismatch_members.count = 0;
	b->is_ledger_recovered = true;
	b->disk_is_stale = false;
	blocks_emit_event(b, EVENT_BLOCKS_READY, NULL, NULL, now);
	takeover_on_recovery_done(b, now);
}

void recovery_run_timers(struct blocks *b, ms_t now)
{
	uint32_t pending;

	if (b->is_ledger_recovered || now < b->recovery_retry_at)
		return;
	b->recovery_retry_at = now + RETRY_INTERVAL_MS;
	(void)ack_set_reset_if_stale(b, &b->recovery_acks);
	if (blocks_pending_recovery_replies(b) == 0 ||
	    (b->first_recovery_reply_at != MS_NEVER &&
	     now - b->first_recovery_reply_at >= GRACE_PERIOD_MS && stored_ledger_is_trusted(b))) {
		finish_ledger_recovery(b, now);
		return;
	}
	(void)count_required_members(b, &b->recovery_acks.senders, &pending);
	if (pending == 0) {
		/* A peer reported more members than we know: start the round over. */
		b->recovery_acks.senders.count = 0;
		b->max_members_reported = 0;
	}
	send_recovery_requests(b);
}

bool blocks_trust_stored_ledger(struct blocks *b, ms_t now)
{
	if (!b->is_ledger_recovered && b->first_recovery_reply_at == MS_NEVER &&
	    stored_ledger_is_trusted(b))
		finish_ledger_recovery(b, now);

	return b->is_ledger_recovered;
}

/* ---- responder ------------------------------------------------------------- */

static void handle_recovery_request(struct blocks *b, const struct origin *o, uint32_t nonce)
{
	block_RecoveryReply reply = { .nonce = nonce, .view_hash = membership_view_hash(b) };
	uint32_t pending;

	reply.roots.size = (pb_size_t)gossip_write_short_digests(b->gossip, &o->sender.id, nonce,
								 reply.roots.bytes,
								 sizeof(reply.roots.bytes));
	reply.members = count_required_members(b, &b->recovery_acks.senders, &pending);
	evidence_send_reply(&b->ledger, &o->sender, &o->sender.id, TLV_RECOVERY_REPLY,
			    block_RecoveryReply_fields, &reply, &reply.evidence);
}

static void handle_recovery_reply(struct blocks *b, const struct origin *o,
				  const block_RecoveryReply *m, ms_t now)
{
	if (b->is_ledger_recovered || m->nonce != b->recovery_nonce)
		return;
	if (b->first_recovery_reply_at == MS_NEVER)
		b->first_recovery_reply_at = now;
	/* Start anti-entropy now: the next ping may be seconds away, and containers are waiting. */
	gossip_compare_short_digests(b->gossip, o, m->nonce, m->roots.bytes, m->roots.size, now);
	if (m->members > b->max_members_reported)
		b->max_members_reported = m->members;
	if (!evidence_is_complete(&b->ledger, gossip_node_id(b->gossip), m->evidence)) {
		id_set_add(&b->evidence_mismatch_members, &o->sender.id);
		return;
	}
	id_set_remove(&b->evidence_mismatch_members, &o->sender.id);
	if (ack_set_add(b, &b->recovery_acks, &o->sender.id, m->view_hash) &&
	    blocks_pending_recovery_replies(b) == 0)
		finish_ledger_recovery(b, now);
}

void recovery_receive_tlv(struct blocks *b, const struct origin *o, const struct tlv *tlv, ms_t now)
{
	union {
		block_RecoveryRequest request;
		block_RecoveryReply reply;
	} m;

	if (tlv->kind == TLV_RECOVERY_REQUEST &&
	    tlv_decode_protobuf(tlv, block_RecoveryRequest_fields, &m.request))
		handle_recovery_request(b, o, m.request.nonce);
	else if (tlv->kind == TLV_RECOVERY_REPLY && o->is_stream &&
		 tlv_decode_protobuf(tlv, block_RecoveryReply_fields, &m.reply))
		handle_recovery_reply(b, o, &m.reply, now);
	else
		gossip_counters(b->gossip)->bad_tlv++;
}
