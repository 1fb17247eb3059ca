/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port_conditions_fuzz - fuzz port mapping conditions in nft syntax
 *
 * Parsed conditions must be within the limits, and each alternative must generate two rules.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/firewall/ruleset/ruleset.h"

/* The rule builder aborts on syntax that it cannot parse. */
static void must_make_rules(const struct port_conditions *g)
{
	const struct shared_chain c = { .chain = { ruleset_inet.table, "gate" }, .data = g };
	struct nft_use use = { c.chain.name, 0 };
	struct nft_batch b;

	nft_begin_counting_rules(&b, &use, 1);
	port_conditions_put_rules(&b, &c);
	MUST(use.count == 2 * port_conditions_count_alternatives(g));
}

static void check_invariants(const struct port_conditions *g)
{
	size_t next = 0;

	MUST(g->n_matches <= CONDITION_MATCHES);
	for (size_t i = 0; i < g->n_matches; i++) {
		MUST(*g->matches[i].field && g->matches[i].n_values > 0 &&
		     g->matches[i].first_value == next);
		next += g->matches[i].n_values;
	}
	MUST(next <= CONDITION_VALUES &&
	     port_conditions_count_alternatives(g) <= CONDITION_ALTERNATIVES);
	must_make_rules(g);
}

static void parse_conditions(const struct jnode *root, const char *key, uint8_t family)
{
	struct port_conditions g;
	struct err e = { 0 };
	struct jnode list;

	if (!jn_get(root, key, &list))
		return;
	if (port_conditions_parse(&list, "net", family, &g, &e) < 0)
		MUST(e.cni_code != 0 && *e.msg);
	else
		check_invariants(&g);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_JSON json_t *doc = NULL;
	struct err e = { 0 };
	struct jnode root;

	if (jn_parse((const char *)data, size, &doc, &e) < 0)
		return 0;
	root = jn_root(doc);
	parse_conditions(&root, "4", AF_INET);
	parse_conditions(&root, "6", AF_INET6);

	return 0;
}
