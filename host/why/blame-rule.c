/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * blame-rule - identify the firewall rule that dropped or translated the probe; see why.h
 *
 * A suggested fix accepts only this connection, and names its source. It never opens a whole chain, stops a firewall or
 * flushes rules.
 */
#include "host/why/blame-rule.h"

#include <netinet/in.h>
#include <ctype.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>

#include "host/why/causes.h"
#include "host/why/fix-text.h"
#include "host/why/probe.h"
#include "host/why/read-file-run-command.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

#define RULE_SHOWN 200 /* characters of a rule that may list thousands of addresses */

static bool has_safe_names(const struct trace_drop *d)
{
	return fix_is_safe_nft_name(d->table) && fix_is_safe_nft_name(d->chain);
}

char *list_rules_of_chain(const struct trace_drop *d, const char *option)
{
	const char *const argv[] = {
		"nft", option, "list", "chain", nft_family_name(d->family), d->table, d->chain, NULL
	};

	return has_safe_names(d) ? why_run_command(argv) : NULL;
}

char *format_rule_text(const struct trace_drop *d)
{
	AUTO_FREE char *rules = d->policy ? NULL : list_rules_of_chain(d, "-a");
	char handle[40], *line, *rest = rules;

	snprintf(handle, sizeof(handle), " # handle %llu", (unsigned long long)d->handle);
	while ((line = strsep(&rest, "\n"))) {
		char *at = strstr(line, handle), *counter;
		int len = 0;

		if (!at || at[strlen(handle)])
			continue;
		*at = '\0';
		line += strspn(line, " \t");
		/* "… counter packets 1 bytes 44 drop" without the numbers. */
		counter = strstr(line, "counter packets ");
		if (counter && sscanf(counter, "counter packets %*u bytes %*u %n", &len) == 0)
			memmove(counter, counter + len, strlen(counter + len) + 1);
		return xstrdup(line);
	}

	return NULL;
}

bool is_iptables_chain(const struct trace_drop *d)
{
	static const char *const tables[] = { "filter", "raw", "mangle", "nat" };

	/* iptables' built-in chains are upper case; user-defined ones also accept nft's rules. */
	for (size_t i = 0; i < ARRAY_SIZE(tables) && isupper((unsigned char)*d->chain); i++)
		if ((d->family == NFPROTO_IPV4 || d->family == NFPROTO_IPV6) &&
		    strcmp(d->table, tables[i]) == 0)
			return true;

	return false;
}

/* ---- suggested fixes ------------------------------------------------------- */

char *format_insert_rule_command(const struct trace_drop *d)
{
	const bool other = strcmp(d->table, "filter") != 0;

	if (!has_safe_names(d))
		return xstrdup(FIX_UNSAFE_CHAIN);
	if (is_iptables_chain(d))
		return xasprintf("%s%s%s -I %s",
				 d->family == NFPROTO_IPV4 ? "iptables" : "ip6tables",
				 other ? " -t " : "", other ? d->table : "", d->chain);

	return fix_format("nft insert rule {1} {2} {3}", nft_family_name(d->family), d->table,
			  d->chain);
}

const char *match_local_source(const struct trace_drop *d)
{
	/* The family bridge has no fib expression, and its output hook sees only this host's frames. */
	if (!d->local_origin || d->family == NFPROTO_BRIDGE)
		return "";

	return is_iptables_chain(d) ? " -m addrtype --src-type LOCAL" : " fib saddr type local";
}

char *format_source_at_rule(const struct why *w, const struct trace_drop *d)
{
	const struct packet *p = &w->packet;
	/* The target's own firewall sees it after this host's SNAT. */
	const bool is_behind_host = d->netns_index > 0 &&
				    (size_t)d->netns_index < p->n_namespaces &&
				    !netns_same(p->namespaces[d->netns_index], w->self);
	const struct ip_addr *from = is_behind_host && ip_is_set(&p->last_from) ? &p->last_from
										: &p->from;
	AUTO(addr_list_clear) struct addr_list own = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	char text[IP_NET_STRLEN];

	if (p->simulated_sender && w->outside.is_guessed && ip_equal(from, &w->outside.ip) &&
	    nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &own, NULL);
	for (size_t i = 0; i < own.n; i++) {
		const struct ip_net lan = { ip_net_first(&own.list[i].net), own.list[i].net.len };

		if (ip_equal(&own.list[i].net.addr, &w->ip) && ip_net_contains(&lan, from))
			return xstrdup(ip_net_str(&lan, text));
	}

	return xstrdup(ip_str(from, text));
}

char *suggest_accept_rule(const struct why *w, const struct trace_drop *d, const char *inside)
{
	const struct packet *p = &w->packet;
	const bool iptables = is_iptables_chain(d), led = ip_is_set(&p->last_to);
	const struct ip_addr *to = led ? &p->last_to : &p->to;
	const unsigned int port = w->published && led ? p->last_port : p->port;
	const char *proto = portmappings_proto_name(p->proto);
	const char *family = to->family == AF_INET ? "ip" : "ip6";
	AUTO_FREE char *insert = format_insert_rule_command(d), *from = format_source_at_rule(w, d);
	AUTO_FREE char *match = NULL, *answers = NULL;

	if (iptables) {
		answers = xasprintf(
			"%s%s -m conntrack --ctstate ESTABLISHED --ctorigsrc %s -j ACCEPT", inside,
			insert, from);
		match = xasprintf("-s %s -d %s -p %s --dport %u -j ACCEPT", from, cause_arg_ip(to),
				  proto, port);
	} else {
		answers = xasprintf("%s%s ct state established ct original %s saddr %s accept",
				    inside, insert, family, from);
		match = xasprintf("%s saddr %s %s daddr %s %s dport %u accept", family, from,
				  family, cause_arg_ip(to), proto, port);
	}
	if (d->is_reply)
		return MOVE_PTR(answers);

	return xasprintf("%s%s%s%s %s", d->policy ? answers : "", d->policy ? " && " : "", inside,
			 insert, match);
}

bool diagnose_dropped_pmtu_icmp(struct why *w, unsigned int bytes)
{
	const struct trace_drop *d = &w->packet.drop;
	const bool v4 = w->ip.family == AF_INET, iptables = is_iptables_chain(d);
	AUTO_FREE char *insert = format_insert_rule_command(d);
	AUTO_FREE char *fix =
		xasprintf("%s %s", insert,
			  iptables && v4 ? "-p icmp --icmp-type fragmentation-needed -j ACCEPT"
			  : iptables	 ? "-p icmpv6 --icmpv6-type packet-too-big -j ACCEPT"
			  : v4		 ? "icmp type destination-unreachable accept"
					 : "icmpv6 type packet-too-big accept");

	return why_blame(w, CAUSE_ICMP_DROPPED, fix, cause_arg_int(bytes), d->chain, d->table);
}

/* ---- NAT and notrack rules ------------------------------------------------- */

/* NAT ends a rule, so one with a verdict only mentions it: "ct status dnat accept", "jump HOSTPORT-DNAT". */
static bool rule_has_verdict(const char *rule)
{
	static const char *const verdicts[] = { "accept", "return", "jump", "goto" };
	AUTO_FREE char *copy = xstrdup(rule);
	char *rest = copy;

	for (const char *word; (word = strsep(&rest, " ")) && strcmp(word, "comment") != 0;)
		for (size_t i = 0; i < ARRAY_SIZE(verdicts); i++)
			if (strcmp(word, verdicts[i]) == 0)
				return true;

	return false;
}

/* The last foreign rule that matched the probe and contains either word; NULL if there is none. */
static const struct trace_drop *find_rule_matched_by_probe(const struct packet *p, const char *word,
							   const char *other)
{
	for (size_t i = p->n_passed; i-- > 0;) {
		AUTO_FREE char *text = format_rule_text(&p->passed[i]);

		if (!is_heddle_table(p->passed[i].table) && text && !rule_has_verdict(text) &&
		    (strcasestr(text, word) || strcasestr(text, other)))
			return &p->passed[i];
	}

	return NULL;
}

/* A command that exempts this connection, or that of any client, from the NAT rule @d. */
static char *suggest_nat_exemption(const struct why *w, const struct trace_drop *d,
				   const struct ip_addr *to, uint16_t port, bool any_client)
{
	AUTO_FREE char *insert = format_insert_rule_command(d);
	AUTO_FREE char *from = any_client ? xstrdup(to->family == AF_INET ? "0.0.0.0/0" : "::/0")
					  : format_source_at_rule(w, d);
	const char *proto = portmappings_proto_name(w->packet.proto);
	const char *family = to->family == AF_INET ? "ip" : "ip6";

	if (is_iptables_chain(d))
		return xasprintf("%s -s %s -d %s -p %s --dport %u -j RETURN", insert, from,
				 cause_arg_ip(to), proto, port);

	return xasprintf("%s %s saddr %s %s daddr %s %s dport %u return", insert, family, from,
			 family, cause_arg_ip(to), proto, port);
}

bool diagnose_snat(struct why *w)
{
	const struct packet *p = &w->packet;
	const struct trace_drop *d = find_rule_matched_by_probe(p, "snat", "masquerade");
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, &p->last_to, p->last_port, false)
				: NULL;

	return d &&
	       why_blame(w, CAUSE_TRANSLATED, fix, cause_arg_ip(&p->last_from), d->table, d->chain);
}

bool diagnose_dnat(struct why *w, enum cause cause)
{
	const struct packet *p = &w->packet;
	const struct trace_drop *d = !ip_is_set(&p->last_to) || ip_equal(&p->last_to, &p->to)
					     ? NULL
					     : find_rule_matched_by_probe(p, "dnat", "redirect");
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, &p->to, p->port, false) : NULL;

	return d && why_blame(w, cause, fix, cause_arg_ip(&p->last_to), cause_arg_int(p->last_port),
			      d->table, d->chain);
}

bool diagnose_hijacked_port(struct why *w, const char *container, bool any_client)
{
	const struct packet *p = &w->packet;
	const struct trace_drop *d = find_rule_matched_by_probe(p, "dnat", "redirect");
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, &p->to, p->port, any_client) : NULL;

	return d && why_blame(w, CAUSE_PORT_DIVERTED, fix, container, cause_arg_int(p->last_port),
			      w->server.name, d->table, d->chain);
}

/* Whether a line of `nft list` drops by source address, and may apply to the port. */
static bool is_source_blocklist_rule(const struct why *w, const char *rule)
{
	const char *dport = strstr(rule, "dport ");
	const long port = dport ? strtol(dport + strlen("dport "), NULL, 10) : 0;
	const bool is_single = port > 0 && dport[6 + strspn(dport + 6, "0123456789")] != '-';

	return (strstr(rule, w->ip.family == AF_INET ? "ip saddr " : "ip6 saddr ") ||
		strstr(rule, "match-set") || strstr(rule, "xt match \"set\"")) &&
	       !strstr(rule, "saddr 127.") && !strstr(rule, "saddr != 127.") &&
	       (strcasestr(rule, " drop") || strcasestr(rule, "reject")) &&
	       (!is_single || port == w->port || port == w->dnat_port);
}

void note_source_blocklist(struct why *w)
{
	for (size_t i = 0; w->from_outside && w->outside.is_guessed && i < w->packet.n_chains;
	     i++) {
		const struct trace_drop *d = &w->packet.chains[i];
		/* Docker's own rules match the subnets of its internal networks, not clients. */
		AUTO_FREE char *rules = is_docker_chain(d->table, d->chain)
						? NULL
						: list_rules_of_chain(d, "--stateless");
		char *rest = rules;

		for (const char *line; (line = strsep(&rest, "\n"));)
			if (is_source_blocklist_rule(w, line)) {
				AUTO_FREE char *rule =
					xstrndup(line + strspn(line, "\t "), RULE_SHOWN);

				(void)why_blame(w, CAUSE_DEPENDS_ON_CLIENT, d->chain, d->table,
						rule, cause_arg_ip(&w->outside.ip));
				return;
			}
	}
}

bool diagnose_notrack(struct why *w, bool any_client)
{
	const struct trace_drop *d =
		w->published ? find_rule_matched_by_probe(&w->packet, "notrack", "notrack") : NULL;
	AUTO_FREE char *fix = NULL;

	if (!d)
		return false;
	fix = any_client ? suggest_nat_exemption(w, d, &w->packet.to, w->packet.port, true)
			 : suggest_accept_rule(w, d, "");

	return why_blame(w, CAUSE_NOT_TRACKED, fix, d->table, d->chain);
}
