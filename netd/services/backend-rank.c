/* SPDX-License-Identifier: GPL-2.0-or-later */
/* backend-rank - see backend-rank.h */
#include "netd/services/backend-rank.h"

static uint8_t compute_rank(const struct rank_task *t, bool is_tunnel_dead)
{
	if (t->health_is_starting || t->node_is_dead)
		return LB_RANK_NONE;

	return (uint8_t)(4 * t->health_is_failing + 2 * (t->node_is_suspect || is_tunnel_dead) +
			 t->draining);
}

void backend_rank_compute(const struct rank_task *t, struct lb_task *ret)
{
	ret->vip_rank = compute_rank(t, t->vip_tunnel_dead);
	ret->published_port_rank = compute_rank(t, t->port_tunnel_dead);
	if (ret->vip_rank == LB_RANK_NONE || t->health_is_failing || t->stopping)
		ret->kept_flows = LB_KEEPS_TCP;
	else if (t->node_is_suspect || t->vip_tunnel_dead || t->port_tunnel_dead)
		ret->kept_flows = LB_KEEPS_ANSWERED;
	else
		ret->kept_flows = LB_KEEPS_ALL;
}

/* ---- hold-down of suspect nodes -------------------------------------------- */

bool backend_holddown_set_suspected(struct holddown *holddown, bool suspected)
{
	const bool is_readmitted = holddown->tasks_are_excluded && !suspected;

	holddown->suspected = suspected;
	holddown->tasks_are_excluded = holddown->tasks_are_excluded && suspected;
	if (is_readmitted && holddown->false_alarms < HOLDDOWN_MAX_DOUBLINGS)
		holddown->false_alarms++;

	return is_readmitted;
}

uint32_t backend_holddown_ms(const struct holddown *holddown)
{
	if (holddown->suspected)
		return HOLDDOWN_FIRST_MS << holddown->false_alarms;
	return HOLDDOWN_RESET_MS;
}

bool backend_holddown_expire(struct holddown *holddown)
{
	holddown->tasks_are_excluded = holddown->suspected;

	return holddown->tasks_are_excluded;
}
