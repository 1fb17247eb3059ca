/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recovery-replies - which members must reply to a recovery or a takeover, and which have */
#include "overlay/base/merkle.h"
#include "overlay/blocks/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

bool member_must_reply_to_recovery(const struct blocks *b, const struct member *m)
{
	return m->profile && m->state != MEMBER_LEFT &&
	       !node_id_equal(&m->profile->id, gossip_node_id(b->gossip)) &&
	       !ledger_is_forgotten(&b->ledger, &m->profile->id, m->generation, true);
}

uint32_t count_required_members(const struct blocks *b, const struct id_set *replied,
				uint32_t *pending)
{
	const struct members *members = gossip_members(b->gossip);
	uint32_t n_members = 1;

	*pending = 0;
	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (!member_must_reply_to_recovery(b, m))
			continue;
		n_members++;
		*pending += !id_set_has(replied, &m->profile->id);
	}

	return n_members;
}

/* Excludes members whose forget is still pending, too. */
uint64_t membership_view_hash(const struct blocks *b)
{
	const struct members *members = gossip_members(b->gossip);
	uint64_t sum = 0;

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->profile && m->state != MEMBER_LEFT &&
		    !ledger_is_forgotten(&b->ledger, &m->profile->id, m->generation, false))
			sum += hash_mix64(node_id_short(&m->profile->id) ^
					  hash_mix64(m->generation));
	}

	return sum;
}

bool ack_set_reset_if_stale(const struct blocks *b, struct ack_set *acks)
{
	if (acks->senders.count > 0 && acks->membership_hash != membership_view_hash(b))
		acks->senders.count = 0;

	return acks->senders.count > 0;
}

bool ack_set_add(const struct blocks *b, struct ack_set *acks, const struct node_id *id,
		 uint64_t view_hash)
{
	if (view_hash != membership_view_hash(b))
		return false;
	(void)ack_set_reset_if_stale(b, acks);
	acks->membership_hash = view_hash;

	id_set_add(&acks->senders, id);

	return true;
}

bool recovery_all_replied(struct blocks *b)
{
	const struct members *members = gossip_members(b->gossip);

	if (b->is_ledger_recovered)
		return true;
	(void)ack_set_reset_if_stale(b, &b->recovery_acks);
	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (member_must_reply_to_recovery(b, m) &&
		    !id_set_has(&b->recovery_acks.senders, &m->profile->id) &&
		    !ledger_is_forgotten(&b->ledger, &m->profile->id, m->generation, false))
			return false;
	}

	return true;
}

bool blocks_awaits_reply_from(const struct blocks *b, const struct member *m)
{
	return !b->is_ledger_recovered && member_must_reply_to_recovery(b, m) &&
	       !id_set_has(&b->recovery_acks.senders, &m->profile->id);
}

uint32_t blocks_pending_recovery_replies(const struct blocks *b)
{
	uint32_t n_members, pending;

	if (b->is_ledger_recovered)
		return 0;
	n_members = count_required_members(b, &b->recovery_acks.senders, &pending);
	if (b->max_members_reported > n_members)
		pending += b->max_members_reported - n_members;

	/*
	 * An empty member list may predate the first join, so wait for one reply.  If the disk is
	 * known to be stale, a member has already replied, and all have since left or been
	 * forgotten.
	 */
	if (pending == 0 && b->recovery_acks.senders.count == 0 && !b->disk_is_stale)
		return 1;
	return pending;
}

void recovery_start_ledger_check(struct blocks *b, ms_t now)
{
	b->is_ledger_recovered = false;
	b->first_recovery_reply_at = MS_NEVER;
	b->recovery_nonce = gossip_random(b->gossip, UINT32_MAX) + 1;
	b->recovery_retry_at = now;
}

void recovery_mark_disk_stale(struct blocks *b, ms_t now)
{
	b->disk_is_stale = true;
	if (b->is_ledger_recovered)
		recovery_start_ledger_check(b, now);
}
