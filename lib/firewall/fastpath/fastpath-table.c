/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath-table - see fastpath-table.h. */
#include "lib/firewall/fastpath/fastpath-table.h"

#include <assert.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/hash-table.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"

#define FLOWTABLE     "ways"
#define PRIORITY_LAST 300 /* after all filters, so that only accepted packets get here */

/* The comment of the chain `forward` describes the flowtable. */
#define COMMENT_START  "heddle fastpath 4"
#define COMMENT_FORCED ", forced"
#define COMMENT_NO_TCP ", without TCP"

static const struct nft_table table = { .family = NFPROTO_INET, .name = FASTPATH_TABLE };

static const struct nft_set bridges = {
	.table = &table,
	.name = "bridges",
	.comment = "interfaces that lead to containers of networks with `fastpath`",
	.key = { NFT_TYPE_IFNAME },
};

static const struct nft_set forced = {
	.table = &table,
	.name = "forced",
	.comment = "those of them that keep it beside other tools' rules",
	.key = { NFT_TYPE_IFNAME },
};

static const struct nft_chain forward = { .table = &table,
					  .name = "forward",
					  .type = "filter",
					  .hook = NF_INET_FORWARD,
					  .priority = PRIORITY_LAST };

/* An empty chain that records a kernel without flowtables: a failed transaction takes milliseconds. */
static const struct nft_chain unsupported = { .table = &table, .name = "no_flowtables" };

/*
 * A flowtable entry costs as much as about ten packets on the normal path.  Sampling one packet in
 * 16 offloads long connections and few short ones.  Connections with reply routing or of a
 * service's published port are excluded: they need marks, and the latter another MAC (netd's
 * routing-mesh.c).
 */
#define RULES(set)                                                                                 \
	{ "a long connection gets here soon enough", "numgen random mod 16 != 0 accept" },         \
		{ "published port with a way of its own", "ct mark & 0x48000000 != 0 accept" },    \
		{ "out of a network", "ct state established iifname @" set                         \
				      " oifname != @bridges flow add @" FLOWTABLE },               \
	{                                                                                          \
		"into a network", "ct state established oifname @" set                             \
				  " iifname != @bridges flow add @" FLOWTABLE                      \
	}
static const struct nft_rule rules[] = { RULES("bridges"), { 0 } };
static const struct nft_rule forced_rules[] = { RULES("forced"), { 0 } };
static_assert((RULESET_PORT_CT_MARK | REPLY_ROUTING_CT_MARK) == 0x48000000, "rules");

static const struct nft_rule without_tcp[] = {
	{ "conntrack would reject the RST of an offloaded connection", "meta l4proto 6 accept" },
	{ 0 },
};

void ifname_list_add(struct ifname_list *names, const char *name)
{
	names->list = array_grow(names->list, names->count, &names->capacity, sizeof(*names->list));
	memset(names->list[names->count], 0, IFNAMSIZ);
	snprintf(names->list[names->count++], IFNAMSIZ, "%s", name);
}

bool ifname_list_contains(const struct ifname_list *names, const char *name)
{
	for (size_t i = 0; i < names->count; i++)
		if (strcmp(names->list[i], name) == 0)
			return true;

	return false;
}

static bool ifname_lists_equal(const struct ifname_list *a, const struct ifname_list *b)
{
	for (size_t i = 0; i < a->count; i++)
		if (!ifname_list_contains(b, a->list[i]))
			return false;

	return a->count == b->count;
}

/* Never 0. */
static uint32_t ifname_list_hash(const struct ifname_list *names)
{
	return hash_table_fnv1a(names->list, names->count * IFNAMSIZ) | 1;
}

void fastpath_table_clear(struct fastpath_table *t)
{
	free(t->bridges.list);
	free(t->forced_bridges.list);
	free(t->flowtable_devices.list);
}

static int collect_bridge_name(const struct nft_elem *elem, void *data)
{
	char name[IFNAMSIZ] = "";

	memcpy(name, elem->key.bytes, IFNAMSIZ - 1);
	ifname_list_add(data, name);

	return 0;
}

static void parse_forward_chain(const struct nft_chain_state *chain, struct fastpath_table *t)
{
	const bool has_tcp = !strstr(chain->comment, COMMENT_NO_TCP);
	const char *hash = strrchr(chain->comment, ' ');

	t->flowtable_mode = has_tcp ? FLOWTABLE_ON : FLOWTABLE_WITHOUT_TCP;
	t->flowtable_only_if_forced = strstr(chain->comment, COMMENT_FORCED) != NULL;
	if (strncmp(chain->comment, COMMENT_START ",", strlen(COMMENT_START ",")) == 0 &&
	    chain->n_rules_and_jumps >= ARRAY_SIZE(rules) - 1 + !has_tcp)
		t->devices_hash = (uint32_t)strtoul(hash, NULL, 16);
}

int fastpath_table_read(struct nl *nft, struct fastpath_table *ret, struct err *e)
{
	struct nft_chain_lookup chains[] = { { .chain = &forward }, { .chain = &unsupported } };
	int r;

	r = nft_dump_elems(nft, &bridges, collect_bridge_name, &ret->bridges, e);
	if (r < 0)
		return r;
	r = nft_dump_elems(nft, &forced, collect_bridge_name, &ret->forced_bridges, e);
	if (r < 0)
		return r;
	r = nft_get_chains(nft, chains, ARRAY_SIZE(chains), e);
	if (r < 0)
		return r;
	if (chains[0].found)
		parse_forward_chain(&chains[0].state, ret);
	ret->kernel_lacks_flowtables = chains[1].found;

	return 0;
}

int fastpath_table_get_mode(struct nl *nft, const char *bridge, struct err *e)
{
	const struct nft_value key = nft_build_key(&bridges, bridge);
	struct nft_elem elem;
	int r = nft_get_elem(nft, &bridges, &key, &elem, e);

	if (r <= 0)
		return r < 0 ? r : FASTPATH_DISABLED;
	r = nft_get_elem(nft, &forced, &key, &elem, e);
	if (r < 0)
		return r;
	return r ? FASTPATH_FORCED : FASTPATH_ENABLED;
}

bool fastpath_table_matches(const struct fastpath_table *actual,
			    const struct fastpath_table *wanted)
{
	if (!ifname_lists_equal(&actual->bridges, &wanted->bridges) ||
	    !ifname_lists_equal(&actual->forced_bridges, &wanted->forced_bridges) ||
	    actual->kernel_lacks_flowtables != wanted->kernel_lacks_flowtables ||
	    actual->flowtable_mode != wanted->flowtable_mode)
		return false;

	return wanted->flowtable_mode == FLOWTABLE_OFF ||
	       (actual->flowtable_only_if_forced == wanted->flowtable_only_if_forced &&
		actual->devices_hash == ifname_list_hash(&wanted->flowtable_devices));
}

static void put_set(struct nft_batch *b, const struct nft_set *set, const struct ifname_list *names)
{
	nft_add_set(b, set);
	for (size_t i = 0; i < names->count; i++)
		nft_add_elem_fields(b, set, NULL, names->list[i]);
}

static void put_flowtable(struct nft_batch *b, const struct fastpath_table *t)
{
	AUTO_FREE const char **names = xcalloc(t->flowtable_devices.count, sizeof(*names));
	const bool has_tcp = t->flowtable_mode == FLOWTABLE_ON;
	char comment[NFT_COMMENT_SIZE];

	for (size_t i = 0; i < t->flowtable_devices.count; i++)
		names[i] = t->flowtable_devices.list[i];
	snprintf(comment, sizeof(comment), COMMENT_START "%s%s, for %zu interfaces: %08x",
		 t->flowtable_only_if_forced ? COMMENT_FORCED : "", has_tcp ? "" : COMMENT_NO_TCP,
		 t->flowtable_devices.count, ifname_list_hash(&t->flowtable_devices));
	nft_add_flowtable(b, &table, FLOWTABLE, names, t->flowtable_devices.count);
	nft_add_chain(b, &forward, comment);
	if (!has_tcp)
		nft_add_rules(b, &forward, without_tcp, 0);
	nft_add_rules(b, &forward, t->flowtable_only_if_forced ? forced_rules : rules, 0);
}

int fastpath_table_replace(struct nl *nft, uint32_t genid, const struct fastpath_table *t,
			   struct err *e)
{
	static const char comment[] = "a short way for connections, see docs/nftables.md";
	struct nft_batch b;

	nft_begin_batch(&b, nft, genid);
	nft_add_table(&b, &table, comment); /* deleting a missing table would fail */
	nft_del_table(&b, &table);
	if (t->bridges.count > 0) {
		nft_add_table(&b, &table, comment);
		put_set(&b, &bridges, &t->bridges);
		put_set(&b, &forced, &t->forced_bridges);
		if (t->kernel_lacks_flowtables)
			nft_add_chain(&b, &unsupported, "this kernel has no flowtables");
		if (t->flowtable_mode != FLOWTABLE_OFF)
			put_flowtable(&b, t);
	}

	return nft_commit(&b, e);
}
