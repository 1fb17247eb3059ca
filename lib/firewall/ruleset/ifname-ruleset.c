/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ifname-ruleset - see ifname-ruleset.h. */
#include "lib/firewall/ruleset/ifname-ruleset.h"

#include <errno.h>

#include "lib/firewall/nft/nft.h"

int ifname_ruleset_is_complete(struct nl *nft, const struct ruleset *rs,
			       bool exists[RULESET_CHAINS], struct err *e)
{
	bool complete = true;

	for (size_t i = 0; i < rs->n_chains; i++) {
		struct nft_chain_state state;
		const int r = nft_get_chain(nft, &rs->chains[i].chain, &state, e);

		if (r < 0)
			return r;
		exists[i] = r > 0;
		complete = complete && exists[i] && state.n_rules_and_jumps > 0;
	}

	return complete;
}

static int try_add_interface_to_ruleset(struct nl *nft, const struct ruleset *rs,
					const char *ifname, struct err *e)
{
	bool exists[RULESET_CHAINS] = { false };
	const struct nft_value name = nft_build_key(rs->sets[0], ifname);
	struct nft_elem elem;
	struct nft_batch b;
	uint32_t genid;
	int r, complete, has_ifname;

	r = nft_get_genid(nft, &genid, e);
	if (r < 0)
		return r;
	r = complete = ifname_ruleset_is_complete(nft, rs, exists, e);
	if (r < 0)
		return r;
	r = has_ifname = nft_get_elem(nft, rs->sets[0], &name, &elem, e);
	if (r < 0)
		return r;
	nft_begin_batch(&b, nft, genid);
	for (size_t i = 0; !complete && i < rs->n_chains; i++)
		if (exists[i])
			nft_del_chain(&b, &rs->chains[i].chain);
	if (!complete)
		ruleset_write(&b, rs);
	if (!has_ifname)
		nft_add_elem(&b, rs->sets[0], &name, NULL, NULL);

	return nft_commit(&b, e);
}

int ifname_ruleset_add(struct nl *nft, const struct ruleset *rs, const char *ifname, struct err *e)
{
	int r = -ERESTART, tries = 0;

	while (nft_should_retry(&r, &tries, e))
		r = try_add_interface_to_ruleset(nft, rs, ifname, e);

	return r;
}
