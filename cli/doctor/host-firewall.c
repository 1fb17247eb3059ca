/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-firewall - doctor's check for rules of the host that heddle's traffic cannot pass
 *
 * The mesh and the tunnels route by the packet mark.  A strict reverse path filter passes them only if it
 * uses the mark, and runs while that selects the route to the source (ruleset/source-mark.h).  On a second
 * uplink it must run before DNAT, because no source rule matches the container's address.
 */
#include <net/if.h>
#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/why/host-firewall.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"

#define FIRST_PRIORITY NF_IP_PRI_MANGLE
#define LAST_PRIORITY  (NF_IP_PRI_FILTER + 10)
#define MAX_JUMPS      16 /* the kernel's limit */

/* A rule of another program, as nft lists it. */
struct listed_rule {
	const char *text;
	char family[16], table[64], chain[64];
	char hook[16]; /* "": of a regular chain */
	long priority;
};

struct listed_rules {
	struct listed_rule *list;
	size_t count, capacity;
};

/*
 * Append the filters, jumps and gotos of @ruleset to @ret.  They point into @ruleset, which is modified.
 */
static void parse_ruleset(char *ruleset, struct listed_rules *ret)
{
	struct listed_rule rule = { 0 };
	char number[16];

	while ((rule.text = strsep(&ruleset, "\n"))) {
		if (sscanf(rule.text, "table %15s %63s", rule.family, rule.table) == 2 ||
		    sscanf(rule.text, " chain %63s", rule.chain) == 1) {
			*rule.hook = '\0';
		} else if (sscanf(rule.text, " type %*s hook %15s priority %15s", rule.hook,
				  number) == 2) {
			rule.priority = strtol(number, NULL, 10);
		} else if (!is_heddle_table(rule.table) &&
			   (is_strict_rpfilter_rule(rule.text) || strstr(rule.text, "jump ") ||
			    strstr(rule.text, "goto "))) {
			ret->list = array_grow(ret->list, ret->count, &ret->capacity, sizeof(rule));
			ret->list[ret->count++] = rule;
		}
	}
}

/* Whether @rule has a jump or a goto to @chain, also in a verdict map. */
static bool leads_to_chain(const char *rule, const char *chain)
{
	for (const char *verdict = rule; *verdict; verdict++)
		if ((strncmp(verdict, "jump ", 5) == 0 || strncmp(verdict, "goto ", 5) == 0) &&
		    strcspn(verdict + 5, " ,") == strlen(chain) &&
		    strncmp(verdict + 5, chain, strlen(chain)) == 0)
			return true;

	return false;
}

/* Return: the first rule that leads to the chain of @rule, or NULL. */
static const struct listed_rule *find_caller(const struct listed_rules *all,
					     const struct listed_rule *rule)
{
	for (const struct listed_rule *caller = all->list; caller < all->list + all->count;
	     caller++)
		if (strcmp(caller->table, rule->table) == 0 &&
		    strcmp(caller->family, rule->family) == 0 &&
		    leads_to_chain(caller->text, rule->chain))
			return caller;

	return NULL;
}

static bool has_chain(const struct doctor *d, const char *table, const char *name)
{
	const struct nft_table inet = { NFPROTO_INET, table };
	struct nft_chain_state state;

	return nft_get_chain(d->nft, &(struct nft_chain){ &inet, name }, &state, NULL) > 0;
}

static bool has_mesh_or_tunnel(void)
{
	return if_nametoindex(RULESET_MESH) || if_nametoindex("heddle-wg0") ||
	       if_nametoindex("heddle-wg1");
}

/* Whether published ports reply by the host's source rules (reply-routing.h). */
static bool has_reply_routing(const struct doctor *d)
{
	return has_chain(d, REPLY_ROUTING_TABLE, "prerouting");
}

static void check_filter(struct doctor *d, const struct listed_rules *all,
			 const struct listed_rule *rule)
{
	const struct listed_rule *base_chain_rule = rule;
	bool is_forward, is_after_dnat;

	for (int i = 0; base_chain_rule && !*base_chain_rule->hook && i < MAX_JUMPS; i++)
		base_chain_rule = find_caller(all, base_chain_rule);
	if (!base_chain_rule)
		return;
	is_forward = strcmp(base_chain_rule->hook, "forward") == 0;
	is_after_dnat = is_forward || (strcmp(base_chain_rule->hook, "prerouting") == 0 &&
				       base_chain_rule->priority > NF_IP_PRI_NAT_DST);
	if (is_after_dnat && has_reply_routing(d))
		doctor_report(d, CAUSE_RPFILTER_AFTER_DNAT, rule->chain, rule->family, rule->table);
	/* A filter for one interface is taken to be for the uplink. */
	if (!has_mesh_or_tunnel() || strstr(rule->text, "iifname \"") ||
	    strstr(rule->text, "iif \""))
		return;
	if (is_forward && !if_nametoindex(RULESET_MESH))
		return;
	if (is_forward && strcmp(rule->table, "firewalld") == 0)
		doctor_report(d, CAUSE_FIREWALLD_STRICT_FORWARD_NOTE);
	else if (!strstr(rule->text, " . mark"))
		doctor_report(d, CAUSE_RPFILTER_NOTE, rule->chain, rule->family, rule->table,
			      "ignores the packet mark");
	else if (strcmp(base_chain_rule->hook, "prerouting") != 0 ||
		 base_chain_rule->priority < FIRST_PRIORITY ||
		 base_chain_rule->priority > LAST_PRIORITY)
		doctor_report(d, CAUSE_RPFILTER_NOTE, rule->chain, rule->family, rule->table,
			      "runs at another hook or priority than heddle supports");
}

static void check_reverse_path_filters(struct doctor *d)
{
	static const char *const argv[] = { "nft",  "--stateless", "--terse", "--numeric-priority",
					    "list", "ruleset",	   NULL };
	struct listed_rules all = { 0 };
	AUTO_FREE char *ruleset = NULL;

	if (!has_mesh_or_tunnel() && !has_reply_routing(d))
		return;
	ruleset = subprocess_get_output(argv, 0);
	if (!ruleset)
		doctor_skip_check(d, "`nft list ruleset` fails, or nft is not installed");
	parse_ruleset(ruleset, &all);
	for (size_t i = 0; i < all.count; i++)
		if (is_strict_rpfilter_rule(all.list[i].text))
			check_filter(d, &all, &all.list[i]);
	free(all.list);
}

/* firewalld has this chain only with StrictForwardPorts=yes. */
static void check_strict_forward_ports(struct doctor *d)
{
	bool uses_dnat;

	if (!has_chain(d, "firewalld", "filter_FORWARD_dnat"))
		return;
	uses_dnat = has_chain(d, LB_TABLE, "prerouting");
	for (size_t i = 0; i < d->inventory.n_endpoints; i++)
		uses_dnat |= json_array_size(d->inventory.endpoints[i]->ports) > 0;
	if (uses_dnat)
		doctor_report(d, CAUSE_FIREWALLD_STRICT_PORTS_NOTE);
}

int doctor_check_host_firewall(struct doctor *d, struct err *)
{
	check_reverse_path_filters(d);
	check_strict_forward_ports(d);

	return 0;
}
