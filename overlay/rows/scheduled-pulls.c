/* SPDX-License-Identifier: GPL-2.0-or-later */
/* scheduled-pulls - pulls of row tables that wait, because gossip may still bring the rows */
#include "overlay/members/gossip-engine.h"
#include "overlay/members/members.h"
#include "overlay/rows/private.h"

#define GAP_WAIT_MS 150 /* time for reordered changes to arrive */

/* At most one pull per table.  If the array is full, a later comparison finds the difference. */
void schedule_row_table_pull(struct rows *r, const struct scheduled_pull *new)
{
	struct scheduled_pull *free_one = NULL;

	for (unsigned int i = 0; i < SCHEDULED_PULLS; i++) {
		struct scheduled_pull *d = &r->sync.due[i];

		if (!d->active)
			free_one = d;
		else if (d->scope == new->scope && node_id_equal(&d->owner, &new->owner))
			return;
	}
	if (free_one)
		*free_one = *new;
}

void anti_entropy_schedule_gap_pull(struct rows *r, const struct row_network *n,
				    const struct head *head, const struct peer *from, ms_t now)
{
	schedule_row_table_pull(r, &(struct scheduled_pull){ .active = true,
							     .scope = network_gossip_scope(r, n),
							     .owner = head->owner,
							     .version = head->version,
							     .from = *from,
							     .at = now + GAP_WAIT_MS });
}

void anti_entropy_schedule_first_pull(struct rows *r, const struct row_network *n,
				      const struct node_id *owner, ms_t now)
{
	const struct members *t = engine_members(r->engine);
	uint32_t slot = members_find(t, owner);

	if (slot == MEMBER_NONE)
		return;
	/* Any version will do.  Add jitter, because many members learn of @owner at once. */
	schedule_row_table_pull(r, &(struct scheduled_pull){
					   .active = true,
					   .scope = network_gossip_scope(r, n),
					   .owner = *owner,
					   .version = 1,
					   .from = member_peer(members_at(t, slot)),
					   .at = now + GAP_WAIT_MS / 2 +
						 engine_random(r->engine, GAP_WAIT_MS) });
}
