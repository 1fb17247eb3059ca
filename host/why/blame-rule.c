/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * blame-rule - see blame-rule.h
 *
 * A suggested fix accepts only this connection, also after its containers have restarted, and names its source. It
 * never opens a whole chain, stops a firewall or flushes rules.  If the chain drops everything else, a second rule
 * accepts the replies.  Only a policy that cuts off all containers gets a rule for all of them.
 */
#include "host/why/blame-rule.h"

#include <netinet/in.h>
#include <limits.h>
#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <stdio.h>
#include <string.h>

#include "host/networks/bridge.h"
#include "host/why/address-owner.h"
#include "host/why/causes.h"
#include "host/why/probe.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/names/zone-file.h"
#include "lib/network/network.h"

#define RULE_SHOWN 200 /* characters of a rule that may list thousands of addresses */

char *list_rules_of_chain(const struct trace_drop *d, const char *option)
{
	const char *const argv[] = {
		"nft", option, "list", "chain", nft_family_name(d->family), d->table, d->chain, NULL
	};

	if (!rule_has_safe_names(d))
		return NULL;
	return subprocess_get_output(argv, 0);
}

char *format_rule_text(const struct trace_drop *d)
{
	AUTO_FREE char *rules = NULL;
	char handle[40], *line, *rest;

	if (!d->by_chain_policy)
		rules = list_rules_of_chain(d, "-a");
	rest = rules;
	snprintf(handle, sizeof(handle), " # handle %llu", (unsigned long long)d->handle);
	while ((line = strsep(&rest, "\n"))) {
		char *match = strstr(line, handle), *counter;
		int len = 0;

		if (!match || match[strlen(handle)])
			continue;
		*match = '\0';
		line += strspn(line, " \t");
		/* "… counter packets 1 bytes 44 drop" without the numbers. */
		counter = strstr(line, "counter packets ");
		if (counter && sscanf(counter, "counter packets %*u bytes %*u %n", &len) == 0)
			memmove(counter, counter + len, strlen(counter + len) + 1);
		return xstrdup(line);
	}

	return NULL;
}

/* ---- suggested fixes ------------------------------------------------------- */

bool is_simulated_client(const struct why *w, const struct ip_addr *ip)
{
	return w->outside_client.is_client_ip_guessed && ip_equal(ip, &w->outside_client.client_ip);
}

const char *why_format_rule_address(const struct why *w, const struct ip_addr *ip,
				    char buf[IP_NET_STRLEN])
{
	struct ip_net subnet;

	if (is_simulated_client(w, ip))
		return is_on_host_subnet(ip, &subnet) ? ip_net_str(&subnet, buf) : "CLIENT";
	if (find_container_subnet(w, ip, &subnet) && is_dynamic_container_address(w, ip))
		return ip_net_str(&subnet, buf);

	return ip_str(ip, buf);
}

/* A rule inside a container ends with that container, so it gains little from a subnet. */
static const char *format_match(const struct why *w, const struct suggested_rule *rule,
				const struct ip_addr *ip, char buf[IP_NET_STRLEN])
{
	if (rule->exec_prefix && *rule->exec_prefix && !is_simulated_client(w, ip))
		return ip_str(ip, buf);

	return why_format_rule_address(w, ip, buf);
}

struct trace_headers get_request_at_rule(const struct why *w, const struct trace_drop *d)
{
	const struct packet *p = &w->probe_packet;
	struct trace_headers request = {
		.src = p->src, .dst = p->dst, .proto = p->proto, .dport = p->dport
	};

	if (!d->is_reply && d->headers.proto == p->proto)
		return d->headers;
	if (ip_is_set(&p->post_nat_dst) && !ip_equal(&p->post_nat_dst, &p->dst)) {
		request.dst = p->post_nat_dst;
		request.dport = p->post_nat_dport;
	} else if (w->dnat_ip.family == p->dst.family && ip_equal(&p->dst, &w->target_ip)) {
		request.dst = w->dnat_ip;
		request.dport = w->dnat_port;
	}
	/* The target's own firewall sees it after this host's SNAT. */
	if (d->probe_path_netns_index > 0 && d->probe_path_netns_index < p->n_traced_netns &&
	    !netns_same(p->traced_netns[d->probe_path_netns_index], w->host_netns) &&
	    ip_is_set(&p->post_nat_src))
		request.src = p->post_nat_src;

	return request;
}

/* Where the chain of a rule is attached.  The name is "" unless that is known to be an IP hook of this host. */
struct hook {
	char name[16];
	bool is_before_conntrack;
};

static struct hook find_hook(const struct why *w, const struct suggested_rule *rule)
{
	static const char *const names[] = { "input", "forward", "output" };
	const struct trace_drop *d = rule->traced_drop;
	AUTO_FREE char *rules = NULL;
	struct hook hook = { 0 };
	const char *text;
	char priority[16];

	hook.is_before_conntrack = d->family == NFPROTO_NETDEV || d->family == NFPROTO_BRIDGE ||
				   strcmp(d->table, "raw") == 0;
	if (hook.is_before_conntrack || rule->exec_prefix)
		return hook;
	if (rule->tool == RULE_TOOL_UFW || is_iptables_chain(d)) {
		for (size_t i = 0; i < ARRAY_SIZE(names); i++)
			if (rule->tool == RULE_TOOL_UFW ? !!strcasestr(d->chain, names[i])
							: strcasecmp(d->chain, names[i]) == 0)
				snprintf(hook.name, sizeof(hook.name), "%s", names[i]);
		return hook;
	}
	if (!w->is_caller_unprivileged)
		rules = list_rules_of_chain(d, "--numeric-priority");
	text = strstr(rules ?: "", " hook ");
	if (text && sscanf(text, " hook %15s priority %15s", hook.name, priority) == 2)
		hook.is_before_conntrack = (strcmp(hook.name, "prerouting") == 0 ||
					    strcmp(hook.name, "output") == 0) &&
					   strtol(priority, NULL, 10) <= NF_IP_PRI_CONNTRACK;

	return hook;
}

/* Whether an engine gives the name @bridge to the next network when it is free, as Podman does with podman1. */
static bool is_numbered_bridge(const char *bridge)
{
	return engine_bridge_has_name(BRIDGE_OF_ANY, bridge) && !engine_bridge_is_hashed(bridge);
}

/* Return: the local bridge network of heddle whose subnet is the @match for @ip, or NULL. */
static const struct network *find_matched_bridge(const struct why *w, const char *match,
						 const struct ip_addr *ip)
{
	const struct network *net = find_network_by_ip(w, ip);
	struct ip_net subnet;

	if (net && net->scope == NETWORK_LOCAL && net->bridge_or_parent &&
	    !is_numbered_bridge(net->bridge_or_parent) && !network_get_vlan_id(net) &&
	    strchr(match, '/') && !is_simulated_client(w, ip) &&
	    find_container_subnet(w, ip, &subnet))
		return net;

	return NULL;
}

/*
 * Replaces the subnets and gateways of @rule by bridges.  A subnet can pass to another network, as when Compose
 * creates two projects in another order.  A bridge's name cannot, unless it is numbered.
 */
static void match_bridges(const struct why *w, const char *hook,
			  const struct trace_headers *request, struct suggested_rule *rule)
{
	const bool is_input = strcmp(hook, "input") == 0, is_output = strcmp(hook, "output") == 0;
	const bool is_forward = strcmp(hook, "forward") == 0;
	const struct network *from = find_matched_bridge(w, rule->saddr, &request->src);
	const struct network *to = find_matched_bridge(w, rule->daddr, &request->dst);

	if (from && (is_input || is_forward)) {
		rule->iifname = from->bridge_or_parent;
		rule->saddr = NULL;
		if (is_input && network_find_subnet(from, &request->dst))
			rule->daddr = NULL;
	}
	if (to && (is_output || is_forward)) {
		rule->oifname = to->bridge_or_parent;
		rule->daddr = NULL;
		if (is_output && network_find_subnet(to, &request->src))
			rule->saddr = NULL;
	}
}

/* The rules of docs/nftables.md for a chain whose policy cuts off all containers.  Return: NULL if none applies. */
static char *suggest_rule_for_all_networks(const struct why *w, const char *hook,
					   const struct trace_headers *request,
					   struct suggested_rule rule)
{
	const struct trace_drop *d = rule.traced_drop;
	AUTO(nl_closep) struct nl *nl = NULL;
	struct suggested_rule tcp;

	if (!d->by_chain_policy || is_iptables_chain(d))
		return NULL;
	rule.inserts_before_drop = true;
	if (strcmp(hook, "forward") == 0 &&
	    netns_nl_open(w->host_netns, NETLINK_NETFILTER, &nl, NULL) == 0 &&
	    ruleset_get_mark(nl, 0, &rule.mark, NULL) >= 0 && (d->mark & rule.mark))
		return rule_format_command(&rule);
	if (strcmp(hook, "input") != 0 || d->is_reply || !dns_is_server_address(&request->dst))
		return NULL;
	rule.daddr = cause_arg_ip(&request->dst);
	rule.dport = request->dport;
	tcp = rule;
	rule.proto = IPPROTO_UDP;
	tcp.proto = IPPROTO_TCP;

	return rule_format_commands(&rule, &tcp);
}

/* Accepts the dropped reply by its headers, for a chain that cannot tell its connection. */
static char *suggest_stateless_reply_rule(const struct why *w, struct suggested_rule rule)
{
	const struct trace_headers *reply = &rule.traced_drop->headers;
	char from[IP_NET_STRLEN], to[IP_NET_STRLEN];

	rule.saddr = format_match(w, &rule, &reply->src, from);
	rule.daddr = format_match(w, &rule, &reply->dst, to);
	rule.proto = reply->proto;
	rule.sport = reply->sport;
	rule.excludes_syn = reply->proto == IPPROTO_TCP;

	return rule_format_command(&rule);
}

char *suggest_connection_rule(const struct why *w, struct suggested_rule rule, bool with_replies)
{
	const struct trace_drop *d = rule.traced_drop;
	const struct trace_headers request = get_request_at_rule(w, d);
	/* A container that connects to its own published port also replies, to a translated address. */
	const bool is_reply_inside = d->is_reply && d->headers.proto == request.proto &&
				     rule.exec_prefix && *rule.exec_prefix;
	char from[IP_NET_STRLEN], to[IP_NET_STRLEN];
	const struct hook hook = find_hook(w, &rule);
	struct suggested_rule replies;
	char *command;

	rule.family = request.dst.family;
	command = suggest_rule_for_all_networks(w, hook.name, &request, rule);
	if (command)
		return command;
	replies = rule;
	replies.saddr = NULL; /* the caller's is the client, to which the replies go */
	if (!rule.saddr)
		rule.saddr = format_match(w, &rule,
					  is_reply_inside ? &d->headers.dst : &request.src, from);
	rule.daddr = format_match(w, &rule, &request.dst, to);
	/* Other containers of the subnet may publish the same port of theirs. */
	if (strchr(rule.daddr, '/') && w->is_published_port && !rule.exec_prefix &&
	    !hook.is_before_conntrack)
		rule.ct_orig_dport = w->target_port;
	rule.proto = request.proto;
	rule.dport = request.dport;
	if (!d->is_reply)
		match_bridges(w, hook.name, &request, &rule);
	/* ufw's own rules accept all replies. */
	if (rule.tool == RULE_TOOL_UFW || (!d->is_reply && !with_replies))
		return rule_format_command(&rule);
	if (hook.is_before_conntrack) {
		if (d->is_reply && d->headers.proto == request.proto)
			return suggest_stateless_reply_rule(w, replies);
		return rule_format_command(&rule);
	}
	replies.is_established = true;
	replies.ct_orig_saddr = rule.saddr;
	if (!rule.saddr && strcmp(hook.name, "input") == 0)
		replies.iifname = rule.iifname;
	else if (!rule.saddr)
		replies.oifname = rule.iifname ?: rule.oifname;

	return d->is_reply ? rule_format_command(&replies) : rule_format_commands(&replies, &rule);
}

bool diagnose_dropped_pmtu_icmp(struct why *w, unsigned int max_arriving_bytes)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	struct fix_traits traits = { 0 };
	const struct suggested_rule rule = { .traced_drop = d,
					     .traits = &traits,
					     .family = w->target_ip.family,
					     .proto = IPPROTO_ICMP,
					     .is_pmtu_error = true };
	AUTO_FREE char *fix = rule_format_command(&rule);

	return why_blame_as(w, traits, CAUSE_ICMP_DROPPED, fix, cause_arg_int(max_arriving_bytes),
			    d->chain, d->table);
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
	for (size_t i = p->n_matched_rules; i-- > 0;) {
		AUTO_FREE char *text = format_rule_text(&p->matched_rules[i]);

		if (!is_heddle_table(p->matched_rules[i].table) && text &&
		    !rule_has_verdict(text) && (strcasestr(text, word) || strcasestr(text, other)))
			return &p->matched_rules[i];
	}

	return NULL;
}

/* A command that exempts this connection, or that of any client, from the NAT rule @d. */
static char *suggest_nat_exemption(const struct why *w, const struct trace_drop *d, bool any_client,
				   struct fix_traits *traits)
{
	struct suggested_rule rule = { .traced_drop = d,
				       .traits = traits,
				       .has_return_verdict = true };

	if (any_client)
		rule.saddr = w->probe_packet.dst.family == AF_INET ? "0.0.0.0/0" : "::/0";

	return suggest_connection_rule(w, rule, false);
}

bool diagnose_snat(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = find_rule_matched_by_probe(p, "snat", "masquerade");
	struct fix_traits traits = { 0 };
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, false, &traits) : NULL;

	return d && why_blame_as(w, traits, CAUSE_TRANSLATED, fix, cause_arg_ip(&p->post_nat_src),
				 d->table, d->chain);
}

bool diagnose_dnat(struct why *w, enum cause cause)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = !ip_is_set(&p->post_nat_dst) ||
						     ip_equal(&p->post_nat_dst, &p->dst)
					     ? NULL
					     : find_rule_matched_by_probe(p, "dnat", "redirect");
	struct fix_traits traits = { 0 };
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, false, &traits) : NULL;

	return d && why_blame_as(w, traits, cause, fix, cause_arg_ip(&p->post_nat_dst),
				 cause_arg_int(p->post_nat_dport), d->table, d->chain);
}

bool diagnose_hijacked_port(struct why *w, const char *container, bool any_client)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = find_rule_matched_by_probe(p, "dnat", "redirect");
	struct fix_traits traits = { 0 };
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, any_client, &traits) : NULL;

	return d &&
	       why_blame_as(w, traits, CAUSE_PORT_DIVERTED, fix, container,
			    cause_arg_int(p->post_nat_dport), w->server.name, d->table, d->chain);
}

/* Whether a line of `nft list` drops by source address, and may apply to the port. */
static bool is_source_blocklist_rule(const struct why *w, const char *rule)
{
	const char *dport = strstr(rule, "dport ");
	const long port = dport ? strtol(dport + strlen("dport "), NULL, 10) : 0;
	const bool is_single = port > 0 && dport[6 + strspn(dport + 6, "0123456789")] != '-';

	return (strstr(rule, w->target_ip.family == AF_INET ? "ip saddr " : "ip6 saddr ") ||
		strstr(rule, "match-set") || strstr(rule, "xt match \"set\"")) &&
	       !strstr(rule, "saddr 127.") && !strstr(rule, "saddr != 127.") &&
	       (strcasestr(rule, " drop") || strcasestr(rule, "reject")) &&
	       (!is_single || port == w->target_port || port == w->dnat_port);
}

void note_source_blocklist(struct why *w)
{
	if (w->is_caller_unprivileged)
		return;
	for (size_t i = 0; w->is_client_outside && w->outside_client.is_client_ip_guessed &&
			   i < w->probe_packet.n_foreign_chains;
	     i++) {
		const struct trace_drop *d = &w->probe_packet.foreign_chains[i];
		AUTO_FREE char *rules = NULL;
		char *rest;

		/* Docker's own rules match the subnets of its internal networks, not clients. */
		if (!is_docker_chain(d->table, d->chain))
			rules = list_rules_of_chain(d, "--stateless");
		rest = rules;
		for (const char *line; (line = strsep(&rest, "\n"));)
			if (is_source_blocklist_rule(w, line)) {
				AUTO_FREE char *rule =
					xstrndup(line + strspn(line, "\t "), RULE_SHOWN);

				(void)why_blame(w, CAUSE_DEPENDS_ON_CLIENT, d->chain, d->table,
						rule, cause_arg_ip(&w->outside_client.client_ip),
						w->outside_client.arrives_by_mesh ? "--mesh " : "");
				return;
			}
	}
}

bool diagnose_notrack(struct why *w, bool any_client)
{
	const struct trace_drop *d =
		w->is_published_port
			? find_rule_matched_by_probe(&w->probe_packet, "notrack", "notrack")
			: NULL;
	struct fix_traits traits = { 0 };
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, any_client, &traits) : NULL;

	return d && why_blame_as(w, traits, CAUSE_NOT_TRACKED, fix, d->table, d->chain);
}
