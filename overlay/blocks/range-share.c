/* SPDX-License-Identifier: GPL-2.0-or-later */
/* range-share - see range-share.h */
#include "overlay/blocks/range-share.h"

#include <sys/param.h>

#include "overlay/blocks/range-request.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/member-profile.h"
#include "overlay/members/members.h"

/* Return the grantee of @grant; NULL if that is this node, has left or was forgotten. */
static const struct member *find_other_grantee(const struct blocks *b, const struct grant *grant)
{
	const struct members *members = gossip_members(b->gossip);
	const uint32_t slot = members_find(members, &grant->body.grantee);

	if (slot == MEMBER_NONE || node_id_equal(&grant->body.grantee, gossip_node_id(b->gossip)) ||
	    members_at(members, slot)->state == MEMBER_LEFT ||
	    ledger_owner_is_forgotten(&b->ledger, grant))
		return NULL;

	return members_at(members, slot);
}

static bool is_in_service(const struct member *member)
{
	return member->state == MEMBER_ALIVE && !member->profile->is_drained;
}

/* Whether another member owns a range within @bounds that is as good as a share. */
static bool has_other_holder(const struct blocks *b, const struct range_map *map,
			     struct span bounds, bool must_be_in_service)
{
	for (const struct owned_range *range = map->ranges; range < map->ranges + map->n_ranges;
	     range++) {
		const uint64_t first = MAX(range->first, bounds.first);
		const uint64_t last = MIN(range->last, bounds.last);
		const struct member *holder;

		if (first > last || last - first + 1 < SHARE_MIN_ADDRESSES)
			continue;
		holder = find_other_grantee(b, range->grant);
		if (holder && (!must_be_in_service || is_in_service(holder)))
			return true;
	}

	return false;
}

/* Whether @member has ever been given a share.  NULL stands for any other member. */
static bool has_had_share(const struct blocks *b, const struct range_map *map,
			  const struct member *member)
{
	for (uint32_t i = 0; i < map->n_grants; i++) {
		const struct member *grantee;

		if (map->grants[i]->body.request_id != SHARE_REQUEST_ID)
			continue;
		grantee = find_other_grantee(b, map->grants[i]);
		if (grantee && (!member || grantee == member))
			return true;
	}

	return false;
}

/* Whether this node owns more than single addresses, usable yet or not. */
static bool has_own_range(const struct blocks *b, const struct range_map *map)
{
	for (const struct owned_range *range = map->ranges; range < map->ranges + map->n_ranges;
	     range++)
		if (range->first < range->last &&
		    node_id_equal(range_owner(range), gossip_node_id(b->gossip)))
			return true;

	return false;
}

/* Choose the member that has been alive longest, as it is the likeliest to stay; NULL if none. */
static const struct member *choose_taker(const struct blocks *b, const struct range_map *map)
{
	const struct members *members = gossip_members(b->gossip);
	const struct member *best = NULL;

	for (uint32_t slot = 0; slot < members_slot_count(members); slot++) {
		const struct member *member = members_at(members, slot);

		if (!member->profile || !is_in_service(member) ||
		    (best && member->state_since_s >= best->state_since_s))
			continue;
		if (node_id_equal(&member->profile->id, gossip_node_id(b->gossip)) ||
		    ledger_is_forgotten(&b->ledger, &member->profile->id, member->generation,
					false) ||
		    has_had_share(b, map, member))
			continue;
		best = member;
	}

	return best;
}

/*
 * Choose the upper end of the largest free range in @within.  An address that was granted
 * singly is a range of its own, and so too small.  Return: false if no range is large enough.
 */
static bool choose_range(const struct blocks *b, const struct space *space, struct span within,
			 ms_t now, struct span *ret)
{
	uint64_t n_free = 0, size = 0, last = 0;
	struct span own, gap;

	for (uint32_t i = 0; next_usable_range(b, space, &i, &own); i++) {
		const struct span inner = { MAX(own.first, within.first),
					    MIN(own.last, within.last) };

		n_free += own.last - own.first + 1 - pool_count_unavailable(&space->pool, own);
		if (inner.first > inner.last ||
		    !pool_largest_free_range(&space->pool, inner, now, &gap) ||
		    gap.last - gap.first < size)
			continue;
		size = gap.last - gap.first + 1;
		last = gap.last;
	}
	size = MIN(size, howmany(n_free, 4));
	size = MIN(size, SHARE_MAX_ADDRESSES);
	if (size < SHARE_MIN_ADDRESSES)
		return false;
	*ret = (struct span){ last - size + 1, last };

	return true;
}

enum share_result share_give_if_needed(struct blocks *b, const struct share_offer *offer, ms_t now)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, &offer->space);
	const struct id_set no_replies = { 0 };
	const struct member *taker;
	uint32_t n_members, n_others;
	struct space *space;
	struct span range;

	if (!map || !has_own_range(b, map))
		return SHARE_NOT_NEEDED;
	space = blocks_get_address_space(b, &offer->space);
	if (has_other_holder(b, map, space->allocation_bounds, offer->is_for_drain))
		return SHARE_NOT_NEEDED;
	if (!offer->is_for_drain && has_had_share(b, map, NULL))
		return SHARE_NOT_NEEDED;
	n_members = count_required_members(b, &no_replies, &n_others);
	if (n_members == 1 || (n_members == 2 && offer->needs_third_member && !offer->is_for_drain))
		return SHARE_NOT_NEEDED;
	taker = choose_taker(b, map);
	if (!taker)
		return SHARE_NO_TAKER;
	/* An old disk that was trusted while no member answered may lack an earlier share. */
	if (!b->is_ledger_recovered || !b->ledger_has_matched_peer)
		return SHARE_NOT_READY;
	pool_expire_quarantine(&space->pool, now);
	if (!choose_range(b, space, offer->shareable_range, now, &range))
		return SHARE_FEW_ADDRESSES;
	if (blocks_transfer_range(b, range_map_lookup(map, range.first)->grant, range,
				  &taker->profile->id, taker->generation, SHARE_REQUEST_ID, false,
				  now, NULL) < 0)
		return SHARE_NOT_READY;
	b->has_unreplicated_share = true;

	return SHARE_GIVEN;
}

bool share_is_replicated(const struct blocks *b)
{
	return !b->has_unreplicated_share;
}
