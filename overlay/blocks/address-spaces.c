/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-spaces - the address spaces that this node uses, and their allocator state */
#include <errno.h>
#include <stdlib.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/blocks/private.h"
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"

struct space *find_address_space(const struct blocks *b, const struct grant_id *id)
{
	for (uint32_t i = 0; i < b->n_spaces; i++)
		if (grant_id_equal(&b->spaces[i].id, id))
			return &b->spaces[i];

	return NULL;
}

int get_or_create_address_space(struct blocks *b, const struct grant_id *id, struct space **ret,
				struct err *e)
{
	const struct range_map *map = ledger_get_range_map(&b->ledger, id);

	if (!map)
		return err_sys(e, ENOENT, "unknown address space");
	*ret = find_address_space(b, id);
	if (*ret)
		return 0;
	b->spaces = xreallocarray(b->spaces, b->n_spaces + 1, sizeof(*b->spaces));
	*ret = &b->spaces[b->n_spaces++];
	**ret = (struct space){ .id = *id,
				.allocation_bounds.last = range_map_last(map),
				.pool.quarantine_ms = POOL_QUARANTINE_MS };

	return 0;
}

struct space *blocks_get_address_space(struct blocks *b, const struct grant_id *id)
{
	struct space *s;

	return get_or_create_address_space(b, id, &s, NULL) == 0 ? s : NULL;
}

void blocks_release_space(struct blocks *b, const struct grant_id *space)
{
	struct space *s = find_address_space(b, space);

	if (!s)
		return;
	pool_clear(&s->pool);
	*s = b->spaces[--b->n_spaces];
}

void blocks_set_space_lister(struct blocks *b, struct blocks_space_lister lister)
{
	b->space_lister = lister;
}

size_t blocks_list_used_spaces(const struct blocks *b, uint32_t **ret)
{
	const struct ledger *l = &b->ledger;
	struct grant_id *ids = NULL;
	ssize_t listed = -1;
	size_t most, n = 0;

	if (b->space_lister.list)
		listed = b->space_lister.list(b->space_lister.ctx, &ids);
	most = listed < 0 ? l->n_spaces : (size_t)listed;
	*ret = xcalloc(most + 1, sizeof(**ret));
	for (size_t i = 0; i < most; i++) {
		const struct range_map *map = listed < 0 ? &l->spaces[i]
							 : ledger_get_range_map(l, &ids[i]);

		if (map)
			(*ret)[n++] = (uint32_t)(map - l->spaces);
	}
	free(ids);

	return n;
}

void blocks_request_unknown_owners(struct blocks *b, ms_t now)
{
	struct members *members = gossip_members(b->gossip);
	uint32_t *spaces;
	const size_t n = blocks_list_used_spaces(b, &spaces);
	struct peer from;

	for (size_t i = 0; i < n; i++) {
		const struct range_map *map = &b->ledger.spaces[spaces[i]];

		/* A single address is most likely a VIP, whose owner is no node. */
		for (const struct owned_range *range = map->ranges;
		     range < map->ranges + map->n_ranges; range++)
			if (range->first < range->last &&
			    members_find(members, range_owner(range)) == MEMBER_NONE &&
			    !ledger_owner_is_forgotten(&b->ledger, range->grant) &&
			    members_pick_random_alive(members, 1, NULL, &from) == 1)
				gossip_request_member(b->gossip, &from, range_owner(range), now);
	}
	free(spaces);
}
