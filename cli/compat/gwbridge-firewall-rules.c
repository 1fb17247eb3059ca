/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gwbridge-firewall-rules - an administrator's firewall rules that name docker_gwbridge or its subnet
 *
 * Needed for:	releases up to 2.0.0-4
 * Until:	the administrator has rewritten such rules; a reboot does not end it
 *
 * With those releases, Docker containers with published ports used that bridge.  Now they use their
 * network's own, so such a rule no longer sees their traffic.
 */
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "cli/doctor/doctor.h"
#include "host/why/read-file-run-command.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"

struct scan {
	struct doctor *doctor;
	const struct inventory_endpoint *example; /* a container whose ports dockerd has reserved */
	struct addr_list subnets;		  /* of docker_gwbridge */
	char table[64], chain[64];
};

static bool is_in_subnet(const struct scan *s, const char *word)
{
	struct ip_net net;

	if (!strchr(word, '/') && ip_parse(word, &net.addr) == 0)
		net = ip_host_net(&net.addr);
	else if (ip_net_parse(word, &net) < 0)
		return false;
	for (size_t i = 0; i < s->subnets.count; i++) {
		const struct addr *gwbridge_addr = &s->subnets.list[i];

		if (gwbridge_addr->scope == RT_SCOPE_UNIVERSE &&
		    net.len >= gwbridge_addr->net.len &&
		    ip_net_contains(&gwbridge_addr->net, &net.addr))
			return true;
	}

	return false;
}

static bool rule_mentions_gwbridge(const struct scan *s, const char *rule)
{
	AUTO_FREE char *copy = xstrdup(rule);
	char *rest = copy, *word;

	while ((word = strsep(&rest, " \t\",{}")))
		if (strcmp(word, DOCKER_GWBRIDGE) == 0 || is_in_subnet(s, word))
			return true;

	return false;
}

/* Rules that dockerd, firewalld or heddle maintain. */
static bool is_tool_managed_rule(const struct scan *s, const char *rule)
{
	const char *first = strstr(rule, DOCKER_GWBRIDGE);

	if (is_heddle_table(s->table) || is_docker_chain(s->table, s->chain) ||
	    strcmp(s->table, "firewalld") == 0)
		return true;
	/* In the built-in chains dockerd accepts, masquerades, isolates and guards direct access. */
	if (strcmp(s->chain, "FORWARD") == 0)
		return strcasestr(rule, "accept") || strstr(rule, " DOCKER") ||
		       (first && strstr(first + 1, DOCKER_GWBRIDGE));
	if (strcmp(s->chain, "POSTROUTING") == 0)
		return strcasestr(rule, "masquerade");

	return strcmp(s->table, "raw") == 0 && strchr(rule, '!');
}

static void check_rule_for_gwbridge(const struct scan *s, const char *rule)
{
	if (!is_tool_managed_rule(s, rule) && rule_mentions_gwbridge(s, rule))
		doctor_report(s->doctor, CAUSE_DOCKER_GWBRIDGE_RULE, s->table, s->chain,
			      s->example->display_name, s->example->network);
}

/* @text: the output of `nft list ruleset` or of iptables-save; may be NULL */
static void check_ruleset_for_gwbridge(struct scan *s, char *text)
{
	char *line;

	while ((line = strsep(&text, "\n"))) {
		if (sscanf(line, "table %*s %63s", s->table) == 1 ||
		    sscanf(line, "*%63s", s->table) == 1 ||
		    sscanf(line, " chain %63s", s->chain) == 1 ||
		    sscanf(line, " set %63s", s->chain) == 1 ||
		    sscanf(line, " map %63s", s->chain) == 1)
			continue;
		(void)sscanf(line, "-A %63s", s->chain);
		check_rule_for_gwbridge(s, line);
	}
}

static void gwbridge_scan_clear(struct scan *s)
{
	addr_list_clear(&s->subnets);
}

int doctor_check_docker_gwbridge(struct doctor *d, struct err *e)
{
	static const char *const nft[] = { "nft", "list", "ruleset", NULL };
	static const char *const iptables[] = { "iptables-save", NULL };
	static const char *const legacy[] = { "iptables-legacy-save", NULL };
	AUTO(gwbridge_scan_clear) struct scan s = { .doctor = d };
	AUTO_FREE char *rules = NULL, *iptables_legacy_rules = NULL, *iptables_legacy_tables = NULL;
	struct link bridge;
	int r = 0;

	for (size_t i = 0; i < d->inventory.n_endpoints && !s.example; i++)
		if (d->inventory.endpoints[i]->cache_entry &&
		    cache_entry_has_ports_reserved(d->inventory.endpoints[i]->cache_entry))
			s.example = d->inventory.endpoints[i];
	if (s.example)
		r = link_find(d->route_nl, DOCKER_GWBRIDGE, &bridge, e);
	if (r <= 0)
		return r;
	r = addr_list_all(d->route_nl, bridge.index, &s.subnets, e);
	if (r < 0)
		return r;
	rules = why_run_command(nft);
	if (!rules)
		rules = why_run_command(iptables);
	check_ruleset_for_gwbridge(&s, rules);
	/* iptables-legacy-save would load its kernel modules on a host that does not use them. */
	iptables_legacy_tables = why_read_file("/proc/net/ip_tables_names", NULL);
	if (*iptables_legacy_tables)
		iptables_legacy_rules = why_run_command(legacy);
	check_ruleset_for_gwbridge(&s, iptables_legacy_rules);

	return 0;
}
