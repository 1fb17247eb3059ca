/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * flow-limits - the worker's flows in order of activity, and their limits; see ports.h
 *
 * Each group that has a limit keeps its own count and order, so no flow costs more beside those of other ports.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/memory.h"
#include "libexec/ports/ports.h"

/* In eighths of a side's limit: no group can take all that the next one has. */
static const size_t shares[N_GROUP_KINDS] = { 2, 3, 4, 6, 8 };

/* What the flows of a group have in common; the rest is zero.  It has no padding. */
struct group_key {
	struct in6_addr client;
	uint32_t scope_id;
	int32_t user;
	sa_family_t family;
	in_port_t port;
	uint16_t kind, is_from_outside;
};

struct flow_group {
	struct hash_node by_key;
	struct group_key key;
	TAILQ_HEAD(member_list, group_member) members; /* the most recently active first */
	size_t count;
};

void flow_table_init(struct flows *flows, size_t max_flows_per_side)
{
	*flows = (struct flows){ .max_flows_per_side = max_flows_per_side };
	TAILQ_INIT(&flows->list);
	(void)!getrandom(&flows->hash_seed, sizeof(flows->hash_seed), GRND_NONBLOCK);
}

uint32_t flow_hash_key(const struct flows *flows, const void *key, size_t len)
{
	const uint64_t hash = hash_more_bytes(flows->hash_seed, key, len);

	return (uint32_t)(hash ^ hash >> 32);
}

/* One machine can use a whole /64. */
static struct group_key make_group_key(const struct flow *f, enum group_kind kind)
{
	const union address *client = &f->id.client;
	struct group_key key = { .kind = kind, .is_from_outside = is_from_outside(&f->id) };

	if (kind <= SAME_USER)
		key.user = f->user;
	if (kind <= SAME_PORT)
		key.port = f->id.original_dst.ip4.sin_port;
	if (kind > SAME_PREFIX)
		return key;
	key.family = client->any.sa_family;
	if (key.family == AF_INET) {
		memcpy(&key.client, &client->ip4.sin_addr, sizeof(client->ip4.sin_addr));
	} else {
		memcpy(&key.client, &client->ip6.sin6_addr, kind == SAME_PREFIX ? 8 : 16);
		key.scope_id = client->ip6.sin6_scope_id;
	}

	return key;
}

static struct flow_group *find_group(const struct flows *flows, const struct group_key *key)
{
	const uint32_t hash = flow_hash_key(flows, key, sizeof(*key));

	for (auto n = hash_table_find(&flows->groups, hash); n; n = hash_table_find_next(n)) {
		struct flow_group *group = HASH_ENTRY(struct flow_group, by_key, n);

		if (memcmp(&group->key, key, sizeof(*key)) == 0)
			return group;
	}

	return nullptr;
}

static void join_group(struct flows *flows, struct flow *f, enum group_kind kind)
{
	const struct group_key key = make_group_key(f, kind);
	struct flow_group *group = find_group(flows, &key);

	if (!group) {
		group = xcalloc(1, sizeof(*group));
		group->key = key;
		TAILQ_INIT(&group->members);
		hash_table_add(&flows->groups, &group->by_key,
			       flow_hash_key(flows, &key, sizeof(key)));
	}
	f->memberships[kind] = (struct group_member){ .group = group, .flow = f };
	TAILQ_INSERT_HEAD(&group->members, &f->memberships[kind], list);
	group->count++;
}

void flow_lru_insert(struct flows *flows, struct flow *f)
{
	f->last_active = ev_now(f->worker->loop);
	TAILQ_INSERT_HEAD(&flows->list, f, list);
	flows->count++;
	for (enum group_kind kind = 0; kind < N_GROUP_KINDS; kind++)
		join_group(flows, f, kind);
}

void flow_lru_remove(struct flows *flows, struct flow *f)
{
	TAILQ_REMOVE(&flows->list, f, list);
	flows->count--;
	for (auto m = f->memberships; m < f->memberships + N_GROUP_KINDS; m++) {
		TAILQ_REMOVE(&m->group->members, m, list);
		if (--m->group->count > 0)
			continue;
		hash_table_remove(&flows->groups, &m->group->by_key);
		free(m->group);
	}
}

void flow_lru_touch(struct flows *flows, struct flow *f)
{
	f->last_active = ev_now(f->worker->loop);
	if (f == TAILQ_FIRST(&flows->list))
		return;
	TAILQ_REMOVE(&flows->list, f, list);
	TAILQ_INSERT_HEAD(&flows->list, f, list);
	for (auto m = f->memberships; m < f->memberships + N_GROUP_KINDS; m++) {
		TAILQ_REMOVE(&m->group->members, m, list);
		TAILQ_INSERT_HEAD(&m->group->members, m, list);
	}
}

bool flow_limits_are_near(const struct flows *flows)
{
	return flows->count >= flows->max_flows_per_side * shares[SAME_ADDRESS] / 8;
}

struct flow *flow_find_over_limit(const struct flows *flows, const struct flow *new_flow)
{
	enum group_kind kind = is_from_outside(&new_flow->id) ? SAME_ADDRESS : SAME_SIDE;

	for (; kind < N_GROUP_KINDS; kind++) {
		const struct group_key key = make_group_key(new_flow, kind);
		const struct flow_group *group = find_group(flows, &key);

		if (group && group->count >= flows->max_flows_per_side * shares[kind] / 8)
			return TAILQ_LAST(&group->members, member_list)->flow;
	}

	return nullptr;
}
