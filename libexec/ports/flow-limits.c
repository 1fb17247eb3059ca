/* SPDX-License-Identifier: GPL-2.0-or-later */
/* flow-limits - the worker's flows in order of activity, and their limits; see ports.h */
#include <string.h>

#include "libexec/ports/ports.h"

void flow_lru_insert(struct flows *flows, struct flow *f)
{
	f->last_active = ev_now(f->worker->loop);
	TAILQ_INSERT_HEAD(&flows->list, f, list);
	flows->count++;
}

void flow_lru_remove(struct flows *flows, struct flow *f)
{
	TAILQ_REMOVE(&flows->list, f, list);
	flows->count--;
}

void flow_lru_touch(struct flows *flows, struct flow *f)
{
	flow_lru_remove(flows, f);
	flow_lru_insert(flows, f);
}

/* The groups of flows that have a limit, each a subset of the next. */
enum { SAME_ADDRESS, SAME_PREFIX, SAME_PORT, SAME_USER, SAME_SIDE, N_GROUPS };

/* In eighths of a side's limit: no group can take all that the next one has. */
static const size_t shares[N_GROUPS] = { 2, 3, 4, 6, 8 };

/* Return: the smallest group that has both flows of one user.  One machine can use a whole /64. */
static int find_common_group(const struct flow_id *id, const struct flow_id *other)
{
	const union address *a = &id->client, *b = &other->client;

	if (id->original_dst.ip4.sin_port != other->original_dst.ip4.sin_port)
		return SAME_USER;
	if (a->any.sa_family != b->any.sa_family)
		return SAME_PORT;
	if (a->any.sa_family == AF_INET)
		return a->ip4.sin_addr.s_addr == b->ip4.sin_addr.s_addr ? SAME_ADDRESS : SAME_PORT;
	if (a->ip6.sin6_scope_id != b->ip6.sin6_scope_id ||
	    memcmp(&a->ip6.sin6_addr, &b->ip6.sin6_addr, 8) != 0)
		return SAME_PORT;

	if (IN6_ARE_ADDR_EQUAL(&a->ip6.sin6_addr, &b->ip6.sin6_addr))
		return SAME_ADDRESS;
	return SAME_PREFIX;
}

bool flow_limits_are_near(const struct flows *flows)
{
	return flows->count >= flows->max_flows_per_side * shares[SAME_ADDRESS] / 8;
}

struct flow *flow_find_over_limit(const struct flows *flows, const struct flow *new_flow)
{
	const struct flow_id *id = &new_flow->id;
	struct flow *oldest[N_GROUPS] = { 0 };
	size_t n[N_GROUPS] = { 0 };

	if (!flow_limits_are_near(flows))
		return nullptr;
	for (struct flow *f = TAILQ_FIRST(&flows->list); f; f = TAILQ_NEXT(f, list)) {
		int group = SAME_SIDE;

		if (is_from_outside(&f->id) != is_from_outside(id))
			continue;
		if (f->user == new_flow->user)
			group = find_common_group(id, &f->id);
		for (; group < N_GROUPS; group++) {
			oldest[group] = f;
			n[group]++;
		}
	}
	for (int group = is_from_outside(id) ? SAME_ADDRESS : SAME_SIDE; group < N_GROUPS; group++)
		if (n[group] >= flows->max_flows_per_side * shares[group] / 8)
			return oldest[group];

	return nullptr;
}
