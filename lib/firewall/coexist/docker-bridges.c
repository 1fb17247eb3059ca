/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-bridges - keep the set of Docker's bridges, to which packets are not marked; see firewall-coexist.h. */
#include "lib/firewall/coexist/firewall-coexist.h"

#include <errno.h>
#include <stdio.h> /* libnftnl/expr.h needs FILE */

#include <libnftnl/expr.h>
#include <linux/netfilter/nf_tables.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/subprocess.h"
#include "lib/docker/dockerd-store.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/forwarding.h"

/* ---- Docker's rules ---------------------------------------------------------- */

/* Whether the rule is `-o NAME -j DOCKER` with a complete name, not a wildcard. */
static bool parse_docker_bridge_rule(const struct nft_dumped_rule *rule, char ret[IFNAMSIZ])
{
	const struct nftnl_expr *const *exprs = rule->exprs;
	const char *name, *chain;
	uint32_t len;

	if (rule->n_exprs != 3 || !nft_expr_is(exprs[0], "meta") ||
	    !nftnl_expr_is_set(exprs[0], NFTNL_EXPR_META_DREG) ||
	    nftnl_expr_get_u32(exprs[0], NFTNL_EXPR_META_KEY) != NFT_META_OIFNAME ||
	    !nft_expr_is(exprs[1], "cmp") ||
	    nftnl_expr_get_u32(exprs[1], NFTNL_EXPR_CMP_OP) != NFT_CMP_EQ ||
	    !nft_expr_is(exprs[2], "immediate"))
		return false;
	name = nftnl_expr_get(exprs[1], NFTNL_EXPR_CMP_DATA, &len);
	chain = nftnl_expr_get_str(exprs[2], NFTNL_EXPR_IMM_CHAIN);
	if (!name || len > IFNAMSIZ || !memchr(name, '\0', len) || !chain ||
	    strcmp(chain, "DOCKER") != 0)
		return false;
	strcpy(ret, name);

	return true;
}

struct docker_bridges {
	const struct nft_set *set;
	struct owned_elements wanted; /* in Docker's rules; sorted by name */
	struct owned_elements stale;  /* only in our set */
	bool is_in_advance;	      /* without Docker's rules, its database decides */
};

static void docker_bridges_clear(struct docker_bridges *bridges)
{
	owned_elements_clear(&bridges->wanted);
	owned_elements_clear(&bridges->stale);
}

static int compare_bridge_names(const void *a, const void *b)
{
	const struct owned_element *x = a, *y = b;

	return memcmp(x->key.bytes, y->key.bytes, IFNAMSIZ);
}

static int collect_docker_bridge(const struct nft_dumped_rule *rule, void *data)
{
	struct docker_bridges *bridges = data;
	char name[IFNAMSIZ] = "";

	if (parse_docker_bridge_rule(rule, name))
		owned_elements_append(&bridges->wanted, bridges->set, name);

	return 0;
}

/* The bridges that dockerd creates when it starts. */
static void list_expected_bridges(struct docker_bridges *bridges)
{
	AUTO(engine_network_list_freep)
	struct engine_network_list *networks = dockerd_store_read_networks();
	char name[IFNAMSIZ];

	owned_elements_append(&bridges->wanted, bridges->set, DOCKER_DEFAULT_BRIDGE);
	engine_network_foreach(networks, network) {
		const char *own = json_text(network->options, "com.docker.network.bridge.name");

		snprintf(name, sizeof(name), HASHED_BRIDGE_PREFIX "%.12s", network->id);
		if (strcmp(network->driver, "bridge") == 0)
			owned_elements_append(&bridges->wanted, bridges->set, *own ? own : name);
	}
}

static int list_docker_bridges(struct nl *nl, uint8_t family, struct docker_bridges *bridges,
			       struct err *e)
{
	const struct nft_table filter = { .family = family, .name = "filter" };
	const struct nft_chain docker = { .table = &filter, .name = "DOCKER" };
	const struct nft_chain forward = { .table = &filter, .name = "FORWARD" };
	struct owned_elements *owned = &bridges->wanted;
	struct nft_chain_state state;
	int r = nft_get_chain(nl, &docker, &state, e);
	size_t n = 0;

	if (r > 0)
		r = nft_each_rule(nl, &forward, collect_docker_bridge, bridges, e);
	else if (r == 0 && bridges->is_in_advance)
		list_expected_bridges(bridges);
	if (owned->count > 0)
		qsort(owned->list, owned->count, sizeof(*owned->list), compare_bridge_names);

	/* A rule appears twice if the dump was restarted. */
	for (size_t i = 0; i < owned->count; i++)
		if (n == 0 || compare_bridge_names(&owned->list[n - 1], &owned->list[i]) != 0)
			owned->list[n++] = owned->list[i];
	owned->count = n;

	return r;
}

/* ---- our set ------------------------------------------------------------------- */

static int match_docker_bridge_element(const struct nft_elem *elem, void *data)
{
	const struct owned_element key = { .key = elem->key };
	struct docker_bridges *bridges = data;
	struct owned_element *found = bsearch(&key, bridges->wanted.list, bridges->wanted.count,
					      sizeof(key), compare_bridge_names);

	if (found)
		found->ownership = OWNERSHIP_OURS;
	else
		owned_elements_append_value(&bridges->stale, bridges->set, &elem->key, NULL);

	return 0;
}

/*
 * Return: the number of missing and stale elements; 0 also if Docker has no rules or heddle marks
 * no packets; or a negative errno.
 */
static int diff_docker_bridges(struct nl *nl, uint8_t family, struct docker_bridges *ret,
			       struct err *e)
{
	const struct nft_chain mark_chain = { .table = &ruleset_inet_table, .name = "forward" };
	struct nft_chain_state state;
	int r, n;

	ret->set = family == AF_INET ? &ruleset_docker_bridges4 : &ruleset_docker_bridges6;
	r = list_docker_bridges(nl, family, ret, e);
	if (r < 0 || ret->wanted.count == 0)
		return r;
	r = nft_get_chain(nl, &mark_chain, &state, e);
	if (r <= 0)
		return r;
	r = nft_dump_elems(nl, ret->set, match_docker_bridge_element, ret, e);
	n = (int)ret->stale.count;
	for (size_t i = 0; i < ret->wanted.count; i++)
		n += ret->wanted.list[i].ownership != OWNERSHIP_OURS;

	return r < 0 ? r : n;
}

/* Return: 0; -ERESTART or -EINTR to retry; or another errno. */
static int try_sync_docker_bridges(struct nl *nl, uint8_t family, bool in_advance, struct err *e)
{
	AUTO(docker_bridges_clear) struct docker_bridges bridges = { .is_in_advance = in_advance };
	struct ruleset_state state = { 0 };
	struct nft_batch b;
	uint32_t genid;
	int r;

	r = nft_get_genid(nl, &genid, e);
	if (r < 0)
		return r;
	r = diff_docker_bridges(nl, family, &bridges, e);
	if (r <= 0)
		return r;
	r = ruleset_probe_installed(nl, &ruleset_inet, &state, e);
	if (r < 0)
		return r;
	nft_begin_batch(&b, nl, genid);
	ruleset_build(&b, &ruleset_inet, &state);
	for (size_t i = 0; i < bridges.wanted.count; i++)
		if (bridges.wanted.list[i].ownership != OWNERSHIP_OURS)
			nft_add_elem(&b, bridges.set, &bridges.wanted.list[i].key, NULL,
				     "Docker's");
	for (size_t i = 0; i < bridges.stale.count; i++)
		nft_del_elem(&b, bridges.set, &bridges.stale.list[i].key);

	return nft_commit(&b, e);
}

int docker_bridges_sync(struct nl *nl, uint8_t family, struct err *e)
{
	int r = -ERESTART, tries = 0;

	while (nft_should_retry(&r, &tries, e))
		r = try_sync_docker_bridges(nl, family, false, e);

	if (r < 0)
		return err_wrap(e, r, "update the set of Docker's bridges");
	return 0;
}

int docker_prepare_for_start(struct nl *nl, uint8_t family, struct err *e)
{
	static const char *const argv[] = { "iptables-restore", "--version", NULL };
	AUTO(subprocess_result_clear) struct subprocess_result version = { 0 };
	struct coexist c = { .nl = nl, .family = family, .chain = "FORWARD", .expects_drop = true };
	int r, tries = 0;

	if (!forwarding_is_by_heddle(family))
		return 0;
	r = ruleset_get_mark(nl, 0, &c.mark, e);
	if (r == 0)
		r = coexist_mark_rule_is_current(&c, e);
	/* iptables-legacy would get a rule that we can neither see nor remove. */
	if (r != 0 || subprocess_run(argv, "", &version, NULL) < 0 ||
	    !strstr(version.output, "nf_tables"))
		return r < 0 ? r : 0;
	for (r = -ERESTART; nft_should_retry(&r, &tries, e);)
		r = try_sync_docker_bridges(nl, family, true, e);

	return r < 0 ? r : coexist_add_mark_rule(&c, e);
}

/* As diff_docker_bridges(), but -ERESTART if a difference may stem from a commit between its dumps. */
static int count_stable_differences(struct nl *nl, uint8_t family, struct err *e)
{
	AUTO(docker_bridges_clear) struct docker_bridges bridges = { 0 };
	AUTO(docker_bridges_clear) struct docker_bridges again = { 0 };
	uint32_t before, after;
	int r, n;

	/* The usual case, without a difference, needs no generation ID. */
	n = diff_docker_bridges(nl, family, &bridges, e);
	if (n <= 0)
		return n;
	r = nft_get_genid(nl, &before, e);
	if (r < 0)
		return r;
	n = diff_docker_bridges(nl, family, &again, e);
	if (n <= 0)
		return n;
	r = nft_get_genid(nl, &after, e);
	if (r < 0)
		return r;

	return before == after ? n : -ERESTART;
}

int docker_bridges_are_synced(struct nl *nl, uint8_t family, struct err *e)
{
	int r = -ERESTART, tries = 0;

	/* A change of any table interrupts the dump, and a starting dockerd makes many. */
	while (nft_should_retry(&r, &tries, e))
		r = count_stable_differences(nl, family, e);

	return r < 0 ? r : r == 0;
}

int docker_bridges_check(struct nl *nl, uint8_t family, struct err *e)
{
	int r = docker_bridges_are_synced(nl, family, e);

	if (r != 0)
		return r < 0 ? r : 0;

	(void)err_difference(e, ERR_CHECK_NFTABLES,
			     "set foreign%c of nftables table inet heddle differs from Docker's "
			     "bridges in chain FORWARD",
			     family == AF_INET ? '4' : '6');

	return err_advise(e, -ESTALE, ": ", "heddle repair restores it");
}
