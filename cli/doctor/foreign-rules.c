/* SPDX-License-Identifier: GPL-2.0-or-later */
/* foreign-rules - doctor's check for other programs' rules in heddle's chains, and what they lift */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/why/blame-rule.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/coexist/foreign-rules.h"
#include "lib/firewall/nft/nft-trace.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"

#define UNPUBLISHED "the block on unpublished ports"
#define ISOLATION   "the isolation of networks"
#define SECOND_TEST "the second test of an allow-list"
#define EGRESS_LIST "an egress list", "allow_own_sources", true

#define NETBIRD_IFNAME "wt0"

/*
 * What heddle's chains protect.  The chains of an allow-list's first test have no row, because the second
 * one repeats them (allow-rules.h).
 */
static const struct protection {
	const char *chains; /* a pattern for "FAMILY TABLE CHAIN" */
	const char *name;
	const char *sets; /* it is in force if one of these has elements; NULL: always */
	bool by_iifname;  /* and only for packets from the interfaces in them */
	bool is_default;  /* nobody has asked for it, so NetBird's access policy may stand in */
} protections[] = {
	{ "inet heddle forward", UNPUBLISHED, "shut closed", .is_default = true },
	{ "inet heddle forward", ISOLATION, "shut", true, .is_default = true },
	{ "inet heddle forward", "the isolation of internal networks", "internal" },
	{ "inet heddle forward", "ACLs", "ingress4 ingress6 egress4 egress6 routed_blocked" },
	{ "inet heddle lan_*", ISOLATION, "lan_bridges", true, .is_default = true },
	{ "inet heddle lan_[fp]*", "the isolation of internal networks", "lan_internal" },
	{ "inet heddle lan_[fp]*", "ACLs", "lan_routed" },
	{ "bridge heddle lan_*", ISOLATION, "lan_ports" },
	{ "inet heddle unpublished", UNPUBLISHED, "shut closed", .is_default = true },
	{ "inet heddle internal", ISOLATION, "internal" },
	{ "inet heddle strict", ISOLATION, "strict", .is_default = true },
	{ "inet heddle elsewhere", UNPUBLISHED " of other hosts", "spanning", .is_default = true },
	{ "inet heddle " RULESET_GUESTS_CHAIN, UNPUBLISHED " of other hosts",
	  "spanning spanning_tcp", .is_default = true },
	{ "inet heddle loopback", "the protection of 127.0.0.0/8", .is_default = true },
	{ "inet heddle allow_postrouting", SECOND_TEST },
	{ "inet heddle allow_*_second_in", SECOND_TEST },
	{ "inet heddle allow_*_relayed_in", "the ingress list of relayed ports" },
	{ "inet heddle allow_*_recheck_*", SECOND_TEST },
	{ "inet heddle allow_*_drop_*", SECOND_TEST },
	{ "inet heddle allow_*_published", EGRESS_LIST },
	{ "inet heddle allow_*_scope", EGRESS_LIST },
	{ "inet heddle allow_*_public", EGRESS_LIST },
	{ "inet heddle allow_*_internet", EGRESS_LIST },
	{ "inet heddle allow_*_lan", EGRESS_LIST },
	{ "inet heddle " ACL_CHAIN_PATTERN, "an ACL" },
	{ "inet " LB_TABLE " from-*", "a service's ingress list" },
	{ "inet " LB_TABLE " clients-prerouting", "the second test of an ingress list" },
	{ "inet heddle allow_*forward", "an egress ACL", "allow_unknown", true },
	{ "inet heddle allow_*_out", "an egress ACL", "allow_unknown", true },
	{ "inet heddle allow_prerouting", "an egress list's check of sources", "allow_own_sources",
	  true },
	{ "inet heddle *-forward", "the filter of host-access", .is_default = true },
	{ "inet heddle *-in", "the filter of host-access", .is_default = true },
	{ "inet heddle icc_*", "icc=false" },
	{ "bridge heddle forward", "icc=false", "isolated_ports", true },
	{ "bridge heddle p*", "anti-spoofing", "pinned guarded", true },
	{ "* " TRANSIT_TABLE " *", "the block on forwarding between the host's own networks",
	  "closed", true, .is_default = true },
	{ "* " FILTER_TABLE " *", "the filter of the overlay's traffic", .is_default = true },
	{ "* " POLICY_TABLE " *", "NetworkPolicies" },
};

struct element_search {
	const char *ifname; /* "": any element */
	bool found;
};

static int match_element(const struct nft_elem *elem, void *data)
{
	struct element_search *s = data;

	s->found |= !*s->ifname || strncmp((const char *)elem->key.bytes, s->ifname, IFNAMSIZ) == 0;

	return 0;
}

static bool is_in_force(struct nl *nft, const struct protection *p, const struct foreign_rule *rule)
{
	const struct nft_table table = { rule->family, rule->table };
	struct element_search s = { p->by_iifname ? rule->iifname : "", !p->sets };
	AUTO_FREE char *sets = xstrdup(p->sets ?: "");
	char *rest = sets;

	for (const char *name; !s.found && (name = strsep(&rest, " "));)
		(void)nft_dump_elems_complete(nft, &(struct nft_set){ &table, name }, match_element,
					      &s, NULL);

	return s.found;
}

/*
 * Return: the names of the protections that @rule lifts in the chain @chain_path, owned by the
 * caller; or NULL.
 * @only_defaults: cleared if the user has asked for one of them.
 */
static char *format_lifted(struct nl *nft, const struct foreign_rule *rule, const char *chain_path,
			   bool *only_defaults)
{
	char *names = rule->bypasses_heddle_rules &&
				      strcmp(chain_path, "inet heddle forward") == 0 &&
				      nft_count_rules(nft, ruleset_inet.admin_chain, NULL) > 0
			      ? xstrdup("your rules in the chain admin")
			      : NULL;

	for (size_t i = 0; rule->bypasses_heddle_rules && i < ARRAY_SIZE(protections); i++) {
		const struct protection *p = &protections[i];
		AUTO_FREE char *before = NULL;

		if (fnmatch(p->chains, chain_path, 0) != 0 || !is_in_force(nft, p, rule))
			continue;
		*only_defaults &= p->is_default;
		before = names;
		names = xasprintf("%s%s%s", before ?: "", before ? ", and " : "", p->name);
	}

	return names;
}

/* Return: @rule as nft lists it, or its handle; owned by the caller. */
static char *describe_rule(const struct foreign_rule *rule)
{
	struct trace_drop d = { .family = rule->family, .handle = rule->handle };

	snprintf(d.table, sizeof(d.table), "%s", rule->table);
	snprintf(d.chain, sizeof(d.chain), "%s", rule->chain);

	return format_rule_text(&d) ?: xasprintf("handle %llu", (unsigned long long)rule->handle);
}

int doctor_check_foreign_rules(struct doctor *d, struct err *e)
{
	struct foreign_rules all = { 0 };
	/* A program repeats its rule in many chains, which get one note: {RULE: CHAINS} */
	AUTO_JSON json_t *harmless = json_object();
	int r = 0;

	if (d->nft)
		r = foreign_rules_find(d->nft, &all, e);
	for (const struct foreign_rule *rule = all.list; rule < all.list + all.count; rule++) {
		AUTO_FREE char *chain_path = xasprintf("%s %s %s", nft_family_name(rule->family),
						       rule->table, rule->chain);
		bool is_expected = strcmp(rule->iifname, NETBIRD_IFNAME) == 0;
		AUTO_FREE char *text = describe_rule(rule),
			       *bypassed = format_lifted(d->nft, rule, chain_path, &is_expected);
		const char *others = json_text_or(harmless, text, NULL);
		AUTO_FREE char *chain_paths =
			xasprintf("%s%s%s", others ?: "", others ? ", " : "", chain_path);

		if (bypassed)
			doctor_report(d,
				      is_expected ? CAUSE_NETBIRD_RULE : CAUSE_FOREIGN_RULE_LIFTS,
				      bypassed, text, chain_path);
		else
			json_object_set_new_nocheck(harmless, text,
						    json_string_nocheck(chain_paths));
	}
	JSON_EACH_MEMBER(key, chains, harmless)
		doctor_report(d, CAUSE_FOREIGN_RULE, key, json_string_value(chains));
	free(all.list);

	return r;
}
