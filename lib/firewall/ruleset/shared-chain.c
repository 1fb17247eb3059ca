/* SPDX-License-Identifier: GPL-2.0-or-later */
/* shared-chain - nftables chains that several attachments jump to, see ruleset.h. */
#include "lib/firewall/ruleset/ruleset.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"

#define KINDS_WITH_SETS "ie" /* the first letters of ingress and egress ACLs */

/* ---- reading their state --------------------------------------------------- */

struct chain_usage {
	bool exists;
	uint32_t n_rules, n_jumps;
};

/* Whether the chain exists and was not flushed. */
static bool chain_has_all_rules(const struct shared_chain *c, const struct chain_usage *usage)
{
	struct nft_use use = { .chain = c->chain.name };
	struct nft_batch b;

	if (!usage->exists)
		return false;
	nft_begin_counting_rules(&b, &use, 1);
	c->put_rules(&b, c);

	return usage->n_rules >= use.count;
}

static int read_chain_usage(struct nl *nl, const struct nft_chain *chain, struct chain_usage *ret,
			    struct err *e)
{
	struct nft_chain_state state = { .n_rules_and_jumps = 0 };
	int r = nft_get_chain(nl, chain, &state, e), n_rules;

	*ret = (struct chain_usage){ .exists = r > 0 };
	if (r <= 0)
		return r;
	n_rules = nft_count_rules(nl, chain, e);
	if (n_rules < 0)
		return n_rules;
	ret->n_rules = (uint32_t)n_rules;
	ret->n_jumps = state.n_rules_and_jumps - ret->n_rules;

	return 0;
}

/* ---- add --------------------------------------------------------------------------- */

/* A flushed chain gets its rules back. */
static int try_add_shared_chain(struct nl *nl, const struct shared_chain *c,
				const struct owner *network_owner, struct err *e)
{
	struct ruleset_state table;
	struct nft_batch b;
	struct chain_usage usage;
	uint32_t genid;
	int r;

	r = nft_get_genid(nl, &genid, e);
	if (r < 0)
		return r;
	r = read_chain_usage(nl, &c->chain, &usage, e);
	if (r < 0)
		return r;
	r = ruleset_probe_installed(nl, &ruleset_inet, &table, e);
	if (r < 0)
		return r;
	if (chain_has_all_rules(c, &usage))
		return 0;

	nft_begin_batch(&b, nl, genid);
	ruleset_build(&b, &ruleset_inet, &table);
	if (usage.exists) {
		nft_flush_chain(&b, &c->chain);
	} else {
		for (size_t i = 0; i < c->n_sets; i++)
			nft_add_set(&b, &c->sets[i]);
		nft_add_chain(&b, &c->chain, network_owner->tag);
	}
	c->put_rules(&b, c);
	if (!usage.exists && c->put_elems)
		c->put_elems(&b, c, network_owner->tag);

	return nft_commit(&b, e);
}

int shared_chain_add(struct nl *nl, const struct shared_chain *c, const struct owner *network_owner,
		     struct err *e)
{
	int r = -ERESTART, tries = 0;

	while (nft_should_retry(&r, &tries, e))
		r = try_add_shared_chain(nl, c, network_owner, e);

	return r;
}

/* ---- check --------------------------------------------------------------------------- */

int shared_chain_check(struct nl *nl, const struct shared_chain *c, struct err *e)
{
	struct chain_usage usage;
	int r = read_chain_usage(nl, &c->chain, &usage, e);

	if (r < 0 || chain_has_all_rules(c, &usage))
		return r;

	(void)err_difference(
		e, ERR_CHECK_NFTABLES,
		"nftables chain %s of table inet heddle, %s, is missing or lacks rules",
		c->chain.name, c->description);

	return err_advise(e, -ESTALE, ": ", "heddle repair restores it");
}

/* ---- release ------------------------------------------------------------------------- */

static int try_delete_unused_chain(struct nl *nl, const char *name, struct err *e)
{
	const struct nft_chain chain = { .table = ruleset_inet.table, .name = name };
	struct nft_batch b;
	struct chain_usage usage;
	uint32_t genid;
	int r;

	r = nft_get_genid(nl, &genid, e);
	if (r < 0)
		return r;
	r = read_chain_usage(nl, &chain, &usage, e);
	if (r < 0)
		return r;
	if (!usage.exists || usage.n_jumps > 0)
		return 0;
	nft_begin_batch(&b, nl, genid);
	nft_del_chain(&b, &chain);
	for (int i = 0; strchr(KINDS_WITH_SETS, *name) && i < 2; i++) {
		char set[IFNAMSIZ + 2];

		snprintf(set, sizeof(set), "%s_%c", name, i == 0 ? '4' : '6');
		nft_del_set(&b, &(struct nft_set){ .table = chain.table, .name = set });
	}
	r = nft_commit(&b, e);

	return r < 0 ? r : 1;
}

int shared_chain_release(struct nl *nl, const char *name, struct err *e)
{
	int r = -ERESTART, tries = 0;

	while (nft_should_retry(&r, &tries, e))
		r = try_delete_unused_chain(nl, name, e);

	/* Without nftables in the kernel there is nothing of ours. */
	return r == -EOPNOTSUPP ? 0 : r;
}

struct shared_chain_search {
	const struct owner *network_owner;
	const char *name_initials;
	char (*names)[IFNAMSIZ];
	size_t count, capacity;
};

static int collect_shared_chain(const char *name, const struct nft_chain_state *state, void *data)
{
	struct shared_chain_search *s = data;

	if (!strchr(s->name_initials, *name) ||
	    strlen(name) !=
		    (*name == SHARED_CHAIN_CONDITIONS ? SHARED_CHAIN_LEN - 1 : SHARED_CHAIN_LEN) ||
	    (s->network_owner &&
	     !owner_tag_matches_network(s->network_owner, state->comment, strlen(state->comment))))
		return 0;
	s->names = array_grow(s->names, s->count, &s->capacity, sizeof(*s->names));
	snprintf(s->names[s->count++], IFNAMSIZ, "%s", name);

	return 0;
}

int shared_chain_prune(struct nl *nl, const struct owner *network_owner, const char *name_initials,
		       struct err *e)
{
	struct shared_chain_search s = { .network_owner = network_owner,
					 .name_initials = name_initials };
	uint32_t genid;
	int r, n = 0;

	/* As in shared_chain_release(). */
	r = nft_get_genid(nl, &genid, e);
	if (r < 0)
		return r == -EOPNOTSUPP ? 0 : r;
	r = nft_each_chain(nl, ruleset_inet.table, collect_shared_chain, &s, e);
	for (size_t i = 0; r >= 0 && i < s.count; i++) {
		r = shared_chain_release(nl, s.names[i], e);
		n += r > 0;
	}
	free(s.names);

	return r < 0 ? r : n;
}
