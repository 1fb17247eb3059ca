/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft-deletion - see nft-deletion.h */
#include "host/repair/nft-deletion.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"

#define ANONYMOUS_SET_PREFIX "__"

static bool has_chain(const struct ruleset *ruleset, const char *name)
{
	for (size_t i = 0; i < ruleset->n_chains; i++)
		if (strcmp(ruleset->chains[i].chain.name, name) == 0)
			return true;

	return false;
}

static int note_element(const struct nft_elem *, void *is_found)
{
	*(bool *)is_found = true;

	return 0;
}

static bool is_set_empty(struct nl *nft, const struct nft_set *set)
{
	bool is_found = false;

	return nft_dump_elems_complete(nft, set, note_element, &is_found, NULL) >= 0 && !is_found;
}

/*
 * Whether @name is a struct shared_chain that is gone, or one of its sets.  The kernel deletes a chain
 * only if no element jumps to it.
 */
static bool is_released_shared_chain(struct nl *nft, const char *name)
{
	const size_t len = SHARED_CHAIN_LEN - (*name == SHARED_CHAIN_CONDITIONS);
	AUTO_FREE char *stem = xstrndup(name, strcspn(name, "_"));
	const struct nft_chain chain = { &ruleset_inet_table, stem };
	struct nft_chain_state state;

	if (strlen(stem) != len)
		return false;
	if (*name != SHARED_CHAIN_CONDITIONS && !strchr(SHARED_CHAIN_ACLS, *name))
		return false;

	return nft_get_chain(nft, &chain, &state, NULL) == 0;
}

bool nft_deletion_is_harmless(struct nl *nft, const char *name, bool is_inet_chain)
{
	/* An anonymous set goes with its rule, which has a notification of its own. */
	if (strncmp(name, ANONYMOUS_SET_PREFIX, strlen(ANONYMOUS_SET_PREFIX)) == 0)
		return true;
	/* heddle-ports restores its chains itself. */
	if (is_inet_chain && has_chain(&ruleset_relay, name))
		return true;
	/* The host's first published port recreates these chains, in the transaction that adds its own. */
	if (is_inet_chain && has_chain(&ruleset_inet, name))
		return ruleset_check(nft, &ruleset_inet, NULL) == 0;
	if (is_inet_chain && has_chain(&ruleset_localnet, name))
		return is_set_empty(nft, &ruleset_publishing_ips4) &&
		       is_set_empty(nft, &ruleset_publishing_ips6);

	return is_released_shared_chain(nft, name) ||
	       allow_bridge_is_shared_object_unused(nft, name);
}
