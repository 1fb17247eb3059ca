/* SPDX-License-Identifier: GPL-2.0-or-later */
/* owned-ranges-json - list the ranges that nodes own as addresses, VNIs or subnets, for display */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"
#include "netd/model/network-change.h"
#include "netd/model/network-def.h"
#include "netd/cluster/private.h"
#include "overlay/blocks/range-share.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

/* A space, and the pool, or the network and subnet, that it belongs to. */
struct space_info {
	struct grant_id id;
	char name[DEFINITION_NAME_MAX + 1];
	bool is_subnet;
	struct ip_net subnet;
};

struct space_list {
	struct space_info *items; /* for free() */
	size_t count, capacity;
	bool is_partial; /* a network's definition is too new to read */
};

static struct space_info *append_space(struct space_list *l, const struct definition *d,
				       const uint8_t id[GRANT_ID_LEN])
{
	l->items = array_grow(l->items, l->count, &l->capacity, sizeof(*l->items));
	l->items[l->count] = (struct space_info){ .is_subnet = false };
	memcpy(l->items[l->count].id.bytes, id, GRANT_ID_LEN);
	memcpy(l->items[l->count].name, d->name, sizeof(d->name));

	return &l->items[l->count++];
}

/* List the spaces that definitions refer to.  The ledger also has those of removed networks. */
static struct space_list list_defined_spaces(const struct cluster *c)
{
	struct space_list l = { 0 };
	struct definition d;

	for (uint32_t at = 0; definitions_next_of_kind(c->definitions, DEFINITION_SPACE, &at, &d);)
		if (d.body_len >= GRANT_ID_LEN)
			(void)append_space(&l, &d, d.body);
	for (uint32_t at = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_NETWORK, &at, &d);) {
		struct network_def def = { 0 };

		l.is_partial |= network_def_parse(&d, &def, NULL) < 0 &&
				network_def_parse_known_options(&d, &def, NULL) < 0;
		for (size_t i = 0; def.net.scope == NETWORK_SWARM && i < def.net.n_subnets &&
				   i < NETWORK_DEF_SUBNETS;
		     i++) {
			struct space_info *space =
				append_space(&l, &d, def.address_spaces[i].bytes);

			space->is_subnet = true;
			space->subnet = def.net.subnets[i].subnet;
		}
		network_def_clear(&def);
	}

	return l;
}

ssize_t cluster_list_used_spaces(void *ctx, struct grant_id **ret)
{
	const struct space_list l = list_defined_spaces(ctx);

	*ret = xcalloc(l.count + 1, sizeof(**ret));
	for (size_t i = 0; i < l.count; i++)
		(*ret)[i] = l.items[i].id;
	free(l.items);

	return l.is_partial ? -1 : (ssize_t)l.count;
}

static bool has_frozen_range(const struct ledger *l)
{
	for (uint32_t i = 0; i < l->n_spaces; i++)
		if (l->spaces[i].n_frozen > 0)
			return true;

	return false;
}

static json_t *owned_range_to_json(const struct space_info *space, const struct owned_range *range)
{
	json_t *o = json_pack("{s:s, s:I, s:I}", space->is_subnet ? "network" : "space",
			      space->name, "first", (json_int_t)range->first, "last",
			      (json_int_t)range->last);
	struct ip_addr first = ip_net_first(&space->subnet), last = first;
	char a[IP_STRLEN], b[IP_STRLEN];

	if (range->grant->body.request_id == SHARE_REQUEST_ID)
		json_object_set_new(o, "share", json_true());
	if (!space->is_subnet || !ip_add_offset(&first, range->first) ||
	    !ip_add_offset(&last, range->last))
		return o;
	json_object_set_new(o, "first", json_string(ip_str(&first, a)));
	json_object_set_new(o, "last", json_string(ip_str(&last, b)));

	return o;
}

const char *cluster_node_name(const struct cluster *c, const struct node_id *id,
			      char ret[NODE_ID_TEXT + NODE_NAME_MAX])
{
	const struct members *members = gossip_members(c->gossip);
	uint32_t slot = members_find(members, id);

	if (slot == MEMBER_NONE)
		return node_id_text(id, ret);
	snprintf(ret, NODE_ID_TEXT + NODE_NAME_MAX, "%s", members_at(members, slot)->profile->name);

	return ret;
}

json_t *cluster_owned_ranges_json(const struct cluster *c, const struct node_id *owner)
{
	const struct ledger *l = blocks_get_grant_ledger(c->block_allocator);
	char node[NODE_ID_TEXT + NODE_NAME_MAX];
	json_t *list = json_array();
	struct space_list spaces = { 0 };

	if (owner || has_frozen_range(l))
		spaces = list_defined_spaces(c);
	for (size_t i = 0; i < spaces.count; i++) {
		const struct range_map *map = ledger_get_range_map(l, &spaces.items[i].id);

		for (uint32_t k = 0; map && k < map->n_ranges; k++) {
			const struct owned_range *range = &map->ranges[k];
			json_t *o;

			if (owner ? !node_id_equal(range_owner(range), owner)
				  : !range->frozen_by_conflict)
				continue;
			o = owned_range_to_json(&spaces.items[i], range);
			json_array_append_new(list, o);
			if (owner)
				continue;
			json_object_set_new(o, "node",
					    json_string(cluster_node_name(c, range_owner(range),
									  node)));
			json_object_set_new(o, "own",
					    json_boolean(node_id_equal(range_owner(range),
								       gossip_node_id(c->gossip))));
		}
	}
	free(spaces.items);

	return list;
}
