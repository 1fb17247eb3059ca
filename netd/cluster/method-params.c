/* SPDX-License-Identifier: GPL-2.0-or-later */
/* method-params - preconditions and parameter parsing shared by the cluster's control methods */
#include <sodium.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "netd/cluster/private.h"
#include "netd/model/id-format.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"

static bool member_matches_name_or_id(const struct member *m, const char *name_or_id)
{
	char id[NODE_ID_TEXT];

	return m->profile && (strcmp(m->profile->name, name_or_id) == 0 ||
			      strcmp(node_id_text(&m->profile->id, id), name_or_id) == 0);
}

static bool member_matches_id_prefix(const struct member *m, const char *name_or_id)
{
	char id[NODE_ID_TEXT];

	return m->profile && strlen(name_or_id) >= 4 &&
	       strncmp(node_id_text(&m->profile->id, id), name_or_id, strlen(name_or_id)) == 0;
}

/* Count the members in the states @first to @last that match @name_or_id, and put one in @ret. */
static unsigned int
count_matching_members(const struct members *members, const char *name_or_id,
		       bool (*matches)(const struct member *m, const char *name_or_id),
		       enum member_state first, enum member_state last, const struct member **ret)
{
	unsigned int n = 0;

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);

		if (m->state < first || m->state > last || !matches(m, name_or_id))
			continue;
		*ret = m;
		n++;
	}

	return n;
}

/* A reinstalled host has the same name as its previous node; their states tell them apart. */
static unsigned int count_members_by_name(const struct members *members, const char *name_or_id,
					  bool prefer_dead, const struct member **ret)
{
	unsigned int all = count_matching_members(members, name_or_id, member_matches_name_or_id,
						  MEMBER_ALIVE, MEMBER_LEFT, ret);
	const struct member *match;

	if (all > 1 &&
	    count_matching_members(members, name_or_id, member_matches_name_or_id,
				   prefer_dead ? MEMBER_DEAD : MEMBER_ALIVE,
				   prefer_dead ? MEMBER_DEAD : MEMBER_SUSPECT, &match) == 1) {
		*ret = match;
		return 1;
	}

	return all;
}

int cluster_find_node_from_params(const struct cluster *c, const struct jnode *params,
				  bool prefer_dead, const struct member **ret, struct err *e)
{
	const struct members *members = gossip_members(c->gossip);
	const char *name_or_id = NULL;
	unsigned int n;
	int r = jn_get_str(params, "node", &name_or_id, e);

	if (r < 0)
		return r;
	if (!name_or_id) {
		r = err_cni(e, CNI_E_CONFIG, "node");
		return err_advise(e, r, ": ", "give the name or ID of a node");
	}
	n = count_members_by_name(members, name_or_id, prefer_dead, ret);
	if (n == 0)
		n = count_matching_members(members, name_or_id, member_matches_id_prefix,
					   MEMBER_ALIVE, MEMBER_LEFT, ret);
	if (n == 1)
		return 0;

	if (n == 0) {
		r = err_cni(e, CNI_E_CONFIG, "node \"%.64s\": no such node", name_or_id);
		return err_advise(e, r, ": ", "heddle node ls lists them");
	}
	r = err_cni(e, CNI_E_CONFIG, "node \"%.64s\": more than one node matches", name_or_id);

	return err_advise(e, r, ": ", "give the full ID");
}

int cluster_parse_key_param(const struct jnode *params, const char *name,
			    uint8_t ret[CLUSTER_KEY_LEN], bool *given, struct err *e)
{
	struct jnode n;
	const char *text;
	size_t len = 0;
	int r;

	*given = jn_get(params, name, &n);
	if (!*given)
		return 0;
	r = jn_str(&n, &text, e);
	if (r < 0)
		return r;
	if (sodium_hex2bin(ret, CLUSTER_KEY_LEN, text, strlen(text), NULL, &len, NULL) < 0 ||
	    strlen(text) != 2 * CLUSTER_KEY_LEN)
		return jn_error(&n, e, "a key must be %d hexadecimal digits", 2 * CLUSTER_KEY_LEN);

	return 0;
}
