/* SPDX-License-Identifier: GPL-2.0-or-later */
/* owned-ranges-json - list the ranges that nodes own as addresses, VNIs or subnets, for display */
#include <stdio.h>
#include <string.h>

#include "netd/model/network-def.h"
#include "netd/cluster/private.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

/* The network and subnet that a space belongs to. */
struct space_info {
	char name[DEFINITION_NAME_MAX + 1];
	bool is_subnet;
	struct ip_net subnet;
};

static struct space_info describe_allocation_space(const struct cluster *c,
						   const struct grant_id *space)
{
	struct space_info u = { .is_subnet = false };
	struct definition d;

	for (uint32_t at = 0; definitions_next_of_kind(c->definitions, DEFINITION_SPACE, &at, &d);)
		if (d.body_len >= GRANT_ID_LEN && memcmp(d.body, space->b, GRANT_ID_LEN) == 0)
			memcpy(u.name, d.name, sizeof(u.name));
	for (uint32_t at = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_NETWORK, &at, &d);) {
		struct network_def def = { 0 };

		if (network_def_parse(&d, &def, NULL) < 0)
			continue;
		for (size_t i = 0; i < def.net.n_subnets && i < NETWORK_DEF_SUBNETS; i++) {
			if (!grant_id_equal(&def.spaces[i], space))
				continue;
			memcpy(u.name, d.name, sizeof(u.name));
			u.is_subnet = true;
			u.subnet = def.net.subnets[i].subnet;
		}
		network_def_clear(&def);
	}

	return u;
}

static json_t *owned_range_to_json(const struct space_info *u, const struct owned_range *run)
{
	json_t *o = json_pack("{s:s, s:I, s:I}", u->is_subnet ? "network" : "space", u->name,
			      "first", (json_int_t)run->first, "last", (json_int_t)run->last);
	struct ip_addr first = ip_net_first(&u->subnet), last = first;
	char a[IP_STRLEN], b[IP_STRLEN];

	if (!u->is_subnet || !ip_add_offset(&first, run->first) || !ip_add_offset(&last, run->last))
		return o;
	json_object_set_new(o, "first", json_string(ip_str(&first, a)));
	json_object_set_new(o, "last", json_string(ip_str(&last, b)));

	return o;
}

const char *cluster_node_name(const struct cluster *c, const struct node_id *id,
			      char ret[NODE_ID_TEXT + NODE_NAME_MAX])
{
	const struct members *t = engine_members(c->engine);
	uint32_t slot = members_find(t, id);

	if (slot == MEMBER_NONE)
		return node_id_text(id, ret);
	snprintf(ret, NODE_ID_TEXT + NODE_NAME_MAX, "%s", members_at(t, slot)->profile->name);

	return ret;
}

json_t *cluster_owned_ranges_json(const struct cluster *c, const struct node_id *owner)
{
	const struct ledger *l = blocks_get_grant_ledger(c->blocks);
	char node[NODE_ID_TEXT + NODE_NAME_MAX];
	json_t *list = json_array();

	for (uint32_t i = 0; i < l->n_spaces; i++) {
		const struct range_map *map = &l->spaces[i];
		struct space_info u;

		if (!owner && map->n_frozen == 0)
			continue;
		u = describe_allocation_space(c, &map->grants[0]->id);
		for (uint32_t k = 0; k < map->n_runs; k++) {
			const struct owned_range *run = &map->runs[k];
			json_t *o;

			if (owner ? !node_id_equal(range_owner(run), owner) : !run->frozen)
				continue;
			o = owned_range_to_json(&u, run);
			json_array_append_new(list, o);
			if (owner)
				continue;
			json_object_set_new(o, "node",
					    json_string(
						    cluster_node_name(c, range_owner(run), node)));
			json_object_set_new(o, "own",
					    json_boolean(node_id_equal(range_owner(run),
								       engine_id(c->engine))));
		}
	}

	return list;
}
