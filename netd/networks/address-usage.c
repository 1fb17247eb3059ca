/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * address-usage - count the used, quarantined and free addresses of an overlay's subnet
 *
 * A node's quarantine is not gossiped, so the unused addresses of other nodes count as free.
 */
#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip-json.h"
#include "lib/base/memory.h"
#include "netd/cluster/vni-subnet-alloc.h"
#include "netd/networks/private.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/member-profile.h"

static void add_ip(struct pool *used, const struct network_subnet *s, const struct ip_addr *ip)
{
	if (ip_net_contains(&s->subnet, ip))
		(void)pool_mark_address_used(used, subnet_offset_of_ip(s, ip));
}

/* Add the reserved addresses, and those of all nodes and their containers, to @used. */
static void collect_used_addresses(const struct cluster_network *n, const struct network_subnet *s,
				   struct pool *used)
{
	AUTO_FREE struct owned_row *rows =
		rows_list_in_network(cluster_gossip_rows(n->nets->cluster), &n->id, ROWS_ALL);
	const struct ip_addr last = ip_net_last(&s->subnet);
	struct endpoint_info info;

	add_ip(used, s, &s->subnet.addr);
	add_ip(used, s, &s->gateway);
	if (ip_net_is_broadcast(&s->subnet, &last))
		add_ip(used, s, &last);
	for (size_t i = 0; i < s->n_aux; i++)
		add_ip(used, s, &s->aux[i].addr);
	for (size_t i = 0; i < n->n_locally_used_ips; i++)
		add_ip(used, s, &n->locally_used_ips[i]);
	for (const struct owned_row *item = rows; item->row; item++) {
		if (!endpoint_decode_row(item->row, &info))
			continue;
		for (size_t i = 0; i < info.n_ips; i++)
			add_ip(used, s, &info.ips[i]);
	}
}

/* Return: who owns the addresses of subnet @i; NULL if this node does not know yet. */
static const struct range_map *get_range_map(const struct cluster_network *n, size_t i)
{
	return ledger_get_range_map(blocks_get_grant_ledger(
					    cluster_block_allocator(n->nets->cluster)),
				    &n->def.address_spaces[i]);
}

static void add_quarantined(struct address_usage *u, uint64_t count, ms_t ms_left)
{
	u->quarantined += count;
	if (count > 0)
		u->quarantine_left_s =
			MAX(u->quarantine_left_s, (uint32_t)((ms_left + 999) / 1000));
}

struct address_usage address_usage_count(const struct cluster_network *n, size_t i)
{
	const struct cluster *c = n->nets->cluster;
	const struct network_subnet *s = &n->def.net.subnets[i];
	const struct range_map *map = get_range_map(n, i);
	const struct span bounds = subnet_alloc_range(s);
	AUTO(pool_clear) struct pool used = { 0 };
	struct address_usage u = { 0 };

	collect_used_addresses(n, s, &used);
	u.in_use = used.count;
	for (uint32_t k = 0; map && k < map->n_ranges; k++) {
		const struct owned_range *range = &map->ranges[k];
		const struct member *owner = cluster_find_member(c, range_owner(range));
		const struct span part = { MAX(range->first, bounds.first),
					   MIN(range->last, bounds.last) };
		uint64_t unused, quarantined = 0;
		ms_t ms_left = 0;

		/* A VIP is owned by a key that is no member's. */
		u.in_use += !owner && range->first == range->last;
		if (!owner || owner->state > MEMBER_SUSPECT || range->frozen_by_conflict ||
		    part.first > part.last)
			continue;
		unused = part.last - part.first + 1 - pool_count_unavailable(&used, part);
		if (cluster_is_local_node(c, range_owner(range)))
			quarantined = blocks_count_quarantined(cluster_block_allocator(c),
							       &n->def.address_spaces[i], part,
							       cluster_now_ms(c), &ms_left);
		quarantined = MIN(quarantined, unused);
		add_quarantined(&u, quarantined, ms_left);
		u.available += unused - quarantined;
	}

	return u;
}

const struct member *address_usage_find_dead_owner(const struct cluster_network *n,
						   const struct network_subnet *s,
						   const struct ip_addr *ip)
{
	const struct range_map *map = get_range_map(n, (size_t)(s - n->def.net.subnets));
	const struct owned_range *range;
	const struct member *owner;

	if (!map || !ip_is_set(ip))
		return NULL;
	range = range_map_lookup(map, subnet_offset_of_ip(s, ip));
	if (!range)
		return NULL;
	owner = cluster_find_member(n->nets->cluster, range_owner(range));

	return owner && owner->state == MEMBER_DEAD ? owner : NULL;
}

/* Add the owners of subnet @i that cannot grant their addresses to the object @usage. */
static void add_absent_owners(const struct cluster_network *n, size_t i, json_t *usage)
{
	const struct grant_id *space = &n->def.address_spaces[i];
	const struct member *departed_owner =
		cluster_find_range_owner(n->nets->cluster, space, MEMBER_LEFT);
	const struct member *dead = cluster_find_range_owner(n->nets->cluster, space, MEMBER_DEAD);
	const struct member *refused_ip_owner =
		address_usage_find_dead_owner(n, &n->def.net.subnets[i],
					      &n->last_refused_fixed_ip[i]);
	char id[NODE_ID_TEXT], ip[IP_STRLEN];

	if (departed_owner) {
		json_object_set_new(usage, "leftOwner", json_string(departed_owner->profile->name));
		json_object_set_new(usage, "leftOwnerId",
				    json_string(node_id_text(&departed_owner->profile->id, id)));
	}
	if (dead)
		json_object_set_new(usage, "deadOwner", json_string(dead->profile->name));
	if (refused_ip_owner)
		json_object_set_new(usage, "refused",
				    json_pack("{s:s, s:s}", "ip",
					      ip_str(&n->last_refused_fixed_ip[i], ip), "owner",
					      refused_ip_owner->profile->name));
}

json_t *address_usage_json(const struct cluster_network *n)
{
	json_t *list = json_array();

	if (n->state == NETWORK_KNOWN ||
	    !rows_initial_sync_is_done(cluster_gossip_rows(n->nets->cluster), &n->id))
		return list;
	for (size_t i = 0; i < n->def.net.n_subnets && get_range_map(n, i); i++) {
		const struct address_usage u = address_usage_count(n, i);
		json_t *usage = json_pack("{s:o, s:I, s:I, s:I, s:i}", "subnet",
					  ip_net_json(&n->def.net.subnets[i].subnet), "inUse",
					  (json_int_t)u.in_use, "available",
					  (json_int_t)u.available, "quarantined",
					  (json_int_t)u.quarantined, "quarantineSeconds",
					  (int)u.quarantine_left_s);

		add_absent_owners(n, i, usage);
		json_array_append_new(list, usage);
	}

	return list;
}

int address_usage_check_capacity(const struct cluster_network *n, struct err *e)
{
	char text[IP_NET_STRLEN];
	int r;

	for (size_t i = 0; n->def.net.scope == NETWORK_SWARM && i < n->def.net.n_subnets; i++) {
		const struct network_subnet *s = &n->def.net.subnets[i];
		const struct ip_net *pool = ip_is_set(&s->ip_range_cidr.addr) ? &s->ip_range_cidr
									      : &s->subnet;
		const struct span all = subnet_alloc_range(s);
		AUTO(pool_clear) struct pool used = { 0 };

		collect_used_addresses(n, s, &used);
		if (all.last - all.first + 1 - pool_count_unavailable(&used, all) < 2) {
			r = err_cni(e, CNI_E_CONFIG,
				    "network %s: %s has no address left for a container, because "
				    "each host takes one",
				    n->def.net.name, ip_net_str(pool, text));
			return err_advise(e, r, ": ",
					  "create the network with a larger subnet or range");
		}
	}

	return 0;
}
