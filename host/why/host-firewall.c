/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-firewall - see host-firewall.h */
#include "host/why/host-firewall.h"

#include <fnmatch.h>
#include <string.h>

#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/firewall/nft/table-names.h"

bool is_strict_rpfilter_rule(const char *rules)
{
	return rules &&
	       (strstr(rules, "fib saddr . iif ") || strstr(rules, "fib saddr . mark . iif "));
}

/* Whether the client connects to a service's published port, on this host or on another. */
static bool is_port_of_service(const struct why *w)
{
	return (w->is_target_service && w->is_published_port) || w->outside_client.arrives_by_mesh;
}

static bool diagnose_firewalld_setting(struct why *w, const char *verb, const char *traffic,
				       const char *rule)
{
	const char *chain = w->probe_packet.drop.chain;

	if (fnmatch("filter_*_dnat", chain, 0) == 0)
		return why_blame(w, CAUSE_FIREWALLD_STRICT_PORTS);
	if (strcmp(chain, "filter_PREROUTING") == 0 || (rule && strstr(rule, "fib saddr "))) {
		if (strcmp(chain, "filter_FORWARD") == 0 && is_port_of_service(w))
			return why_blame(w, CAUSE_FIREWALLD_STRICT_FORWARD);
		return why_blame(w, CAUSE_FIREWALLD_RPFILTER, traffic, chain);
	}

	/* The chains of a policy, and those with the rich rules of a zone. */
	if (fnmatch("filter_*_policy_*", chain, 0) == 0 ||
	    fnmatch("filter_*_deny", chain, 0) == 0 || fnmatch("filter_*_pre", chain, 0) == 0 ||
	    fnmatch("filter_*_post", chain, 0) == 0)
		return why_blame(w, CAUSE_FIREWALLD_POLICY, verb, traffic, chain);

	/* A base chain's last rule rejects what no zone has accepted.  Its others have conditions. */
	return rule && strchr(chain, '_') == strrchr(chain, '_') &&
	       strncmp(rule, "reject", strlen("reject")) != 0 && strcmp(rule, "drop") != 0 &&
	       why_blame(w, CAUSE_FIREWALLD_OWN_RULE, verb, traffic, chain, rule);
}

bool diagnose_host_firewall(struct why *w, const char *verb, const char *traffic, const char *rule,
			    const char *chain_listing)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	/* A filter may also accept the valid packets, and leave the others to the end of its chain. */
	const bool is_drop_at_chain_end = d->by_chain_policy || (rule && strcmp(rule, "drop") == 0);

	if (strcmp(d->table, "firewalld") == 0)
		return diagnose_firewalld_setting(w, verb, traffic, rule);

	return is_port_of_service(w) && !is_heddle_table(d->table) &&
	       is_strict_rpfilter_rule(is_drop_at_chain_end ? chain_listing : rule) &&
	       why_blame(w, CAUSE_RPFILTER, d->chain, d->table, traffic);
}
