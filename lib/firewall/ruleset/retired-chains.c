/* SPDX-License-Identifier: GPL-2.0-or-later */
/* retired-chains - see retired-chains.h. */
#include "lib/firewall/ruleset/retired-chains.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"

/* Together these have all chains of both tables, except those that have the prefixes. */
static const struct ruleset *const rulesets[] = {
	&ruleset_publish,  &ruleset_pod_ports,	   &ruleset_names,	     &ruleset_input,
	&ruleset_relay,	   &ruleset_overlay_guard, &ruleset_podman,	     &ruleset_reset,
	&ruleset_lan_inet, &ruleset_bridge,	   &ruleset_lan_bridge_tags, &ruleset_podman_strict,
};
static const char *const prefixes[] = { "allow_", "icc_", "reopened_" };

bool retired_chains_is_in_layout(const struct nft_chain *chain)
{
	if (chain->table != &ruleset_inet_table && chain->table != &ruleset_bridge_table)
		return true;
	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		if (strncmp(chain->name, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	for (size_t i = 0; i < ARRAY_SIZE(rulesets); i++)
		for (size_t k = 0; k < rulesets[i]->n_chains; k++)
			if (rulesets[i]->table == chain->table &&
			    strcmp(rulesets[i]->chains[k].chain.name, chain->name) == 0)
				return true;

	return false;
}

struct search {
	const struct nft_table *table;
	struct candidate {
		char name[RETIRED_CHAIN_NAME_SIZE];
		int n_jumps; /* from chains and maps that stay */
		bool is_deleted;
	} list[RETIRED_CHAINS_MAX];
	size_t count;
};

static int collect_candidate(const char *name, const struct nft_chain_state *state, void *data)
{
	struct search *s = data;
	unsigned int layout;

	if (sscanf(state->comment, LAYOUT_COMMENT_PREFIX "%u", &layout) != 1 ||
	    layout >= RULESET_LAYOUT || s->count == RETIRED_CHAINS_MAX ||
	    strlen(name) >= RETIRED_CHAIN_NAME_SIZE ||
	    retired_chains_is_in_layout(&(struct nft_chain){ s->table, name }))
		return 0;
	strcpy(s->list[s->count].name, name);
	s->list[s->count++].n_jumps = (int)state->n_rules_and_jumps;

	return 0;
}

static int subtract_jump(const struct nft_dumped_rule *rule, void *data)
{
	struct search *s = data;

	for (size_t i = 0; rule->jump_target && i < s->count; i++)
		s->list[i].n_jumps -= strcmp(s->list[i].name, rule->jump_target) == 0;

	return 0;
}

static struct candidate *find_unreferenced(struct search *s)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->list[i].n_jumps == 0 && !s->list[i].is_deleted)
			return &s->list[i];

	return NULL;
}

int retired_chains_find(struct nl *nl, const struct ruleset *rs, struct retired_chains *ret,
			struct err *e)
{
	struct retired_chains found = { .count = 0 };
	struct search s = { .table = rs->table };
	struct candidate *c;
	int r = nft_each_chain(nl, rs->table, collect_candidate, &s, e);

	/* The kernel counts a chain's rules and the jumps to it in one number. */
	for (size_t i = 0; r >= 0 && i < s.count; i++) {
		r = nft_count_rules(nl, &(struct nft_chain){ rs->table, s.list[i].name }, e);
		s.list[i].n_jumps -= r;
	}
	for (size_t i = 0; r >= 0 && s.count > 0 && i < rs->n_chains; i++)
		r = nft_each_rule(nl, &rs->chains[i].chain, subtract_jump, &s, e);
	while (r >= 0 && (c = find_unreferenced(&s))) {
		c->is_deleted = true;
		memcpy(found.names[found.count++], c->name, sizeof(c->name));
		r = nft_each_rule(nl, &(struct nft_chain){ rs->table, c->name }, subtract_jump, &s,
				  e);
	}
	if (r < 0)
		return r;
	*ret = found;

	return 0;
}
