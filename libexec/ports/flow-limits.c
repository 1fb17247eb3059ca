/* SPDX-License-Identifier: GPL-2.0-or-later */
/* flow-limits - the worker's flows in order of activity, and the limits per client; see ports.h */
#include <string.h>

#include "libexec/ports/ports.h"

void flow_lru_insert(struct flows *flows, struct flow *f)
{
	f->last_active = ev_now(f->worker->loop);
	TAILQ_INSERT_HEAD(&flows->list, f, list);
}

void flow_lru_touch(struct flows *flows, struct flow *f)
{
	TAILQ_REMOVE(&flows->list, f, list);
	flow_lru_insert(flows, f);
}

/* The groups of clients that have a limit, each a subset of the next. */
enum { SAME_ADDRESS, SAME_PREFIX, SAME_SIDE, N_GROUPS };

/* Return: the smallest group that has both clients.  One machine can use a whole /64. */
static int common_client_group(const union address *a, const union address *b)
{
	if (a->any.sa_family != b->any.sa_family)
		return SAME_SIDE;
	if (a->any.sa_family == AF_INET)
		return a->ip4.sin_addr.s_addr == b->ip4.sin_addr.s_addr ? SAME_ADDRESS : SAME_SIDE;
	if (a->ip6.sin6_scope_id != b->ip6.sin6_scope_id ||
	    memcmp(&a->ip6.sin6_addr, &b->ip6.sin6_addr, 8) != 0)
		return SAME_SIDE;

	if (IN6_ARE_ADDR_EQUAL(&a->ip6.sin6_addr, &b->ip6.sin6_addr))
		return SAME_ADDRESS;
	return SAME_PREFIX;
}

struct flow *flow_find_over_limit(const struct flows *flows, const struct flow_id *id)
{
	const size_t per_address =
		flows->max_flows_per_side / 4 < 512 ? flows->max_flows_per_side / 4 : 512;
	const size_t per_prefix =
		flows->max_flows_per_side / 2 < 2048 ? flows->max_flows_per_side / 2 : 2048;
	const size_t max[N_GROUPS] = { per_address, per_prefix, flows->max_flows_per_side };
	struct flow *oldest[N_GROUPS] = { 0 };
	size_t n[N_GROUPS] = { 0 };

	for (struct flow *f = TAILQ_FIRST(&flows->list); f; f = TAILQ_NEXT(f, list)) {
		if (f->id.from_outside != id->from_outside)
			continue;
		for (int group = common_client_group(&f->id.client, &id->client); group < N_GROUPS;
		     group++) {
			oldest[group] = f;
			n[group]++;
		}
	}
	for (int group = id->from_outside ? SAME_ADDRESS : SAME_SIDE; group < N_GROUPS; group++)
		if (n[group] >= max[group])
			return oldest[group];

	return NULL;
}
