/* SPDX-License-Identifier: GPL-2.0-or-later */
/* scheduled-pulls - pulls of row tables that wait, because gossip may still bring the rows */
#include "overlay/members/gossip-core.h"
#include "overlay/members/members.h"
#include "overlay/rows/private.h"

#define GAP_WAIT_MS 150 /* time for reordered changes to arrive */

/* At most one pull per table.  If the array is full, a later comparison finds the difference. */
void schedule_row_table_pull(struct rows *rows, const struct scheduled_pull *new)
{
	struct scheduled_pull *free_slot = NULL;

	for (unsigned int i = 0; i < SCHEDULED_PULLS; i++) {
		struct scheduled_pull *pull = &rows->sync.pulls[i];

		if (!pull->active)
			free_slot = pull;
		else if (pull->gossip_scope ==
			 new->gossip_scope &&node_id_equal(&pull->owner, &new->owner))
			return;
	}
	if (free_slot)
		*free_slot = *new;
}

void anti_entropy_schedule_gap_pull(struct rows *rows, const struct row_network *net,
				    const struct head *head, const struct peer *from, ms_t now)
{
	schedule_row_table_pull(rows, &(struct scheduled_pull){
					      .active = true,
					      .gossip_scope = network_gossip_scope(rows, net),
					      .owner = head->owner,
					      .wanted_version = head->version,
					      .from = *from,
					      .due_at = now + GAP_WAIT_MS });
}

void anti_entropy_schedule_first_pull(struct rows *rows, const struct row_network *net,
				      const struct node_id *owner, ms_t now)
{
	const struct members *members = gossip_members(rows->gossip);
	uint32_t slot = members_find(members, owner);

	if (slot == MEMBER_NONE)
		return;
	/* Any version will do.  Add jitter, because many members learn of @owner at once. */
	schedule_row_table_pull(rows, &(struct scheduled_pull){
					      .active = true,
					      .gossip_scope = network_gossip_scope(rows, net),
					      .owner = *owner,
					      .wanted_version = 1,
					      .from = member_peer(members_at(members, slot)),
					      .due_at = now + GAP_WAIT_MS / 2 +
							gossip_random(rows->gossip, GAP_WAIT_MS) });
}
