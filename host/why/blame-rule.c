/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * blame-rule - see blame-rule.h
 *
 * A suggested fix accepts only this connection, also after its containers have restarted, and names its source. It
 * never opens a whole chain, stops a firewall or flushes rules.  If the chain drops everything else, a second rule
 * accepts the replies.
 */
#include "host/why/blame-rule.h"

#include <netinet/in.h>
#include <limits.h>
#include <linux/netfilter.h>
#include <linux/netfilter_ipv4.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/result-cache.h"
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
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/driver-options.h"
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

bool is_on_host_subnet(const struct ip_addr *ip, struct ip_net *ret)
{
	AUTO(addr_list_clear) struct addr_list host_addrs = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;

	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		(void)addr_list_all(nl, 0, &host_addrs, NULL);
	for (size_t i = 0; i < host_addrs.count; i++)
		if (ip_net_contains(&host_addrs.list[i].net, ip)) {
			*ret = (struct ip_net){ ip_net_first(&host_addrs.list[i].net),
						host_addrs.list[i].net.len };
			return true;
		}

	return false;
}

static bool has_rootless_container(const struct why *w, const struct network *net)
{
	for (size_t i = 0; i < w->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = w->inventory.endpoints[i];

		if (ep->cache_entry && cache_entry_owner_uid(ep->cache_entry) &&
		    strcmp(ep->network, net->name) == 0)
			return true;
	}

	return false;
}

bool find_container_subnet(const struct why *w, const struct ip_addr *ip, struct ip_net *ret)
{
	const struct network *net = find_network_by_ip(w, ip);
	AUTO(nl_closep) struct nl *nl = NULL;
	char bridge[IFNAMSIZ];

	if (net && (net->has_preexisting_bridge || !driver_options_get(net).icc ||
		    has_rootless_container(w, net)))
		return false;
	if (net && net->scope == NETWORK_SWARM) {
		*ret = network_find_subnet(net, ip)->subnet;
		return true;
	}

	if (!is_on_host_subnet(ip, ret) || nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    !if_indextoname((unsigned int)route_find_connected_link(nl, ip, NULL), bridge))
		return false;
	if (net && net->origin == NETWORK_OURS)
		return strcmp(net->driver, "bridge") == 0;

	/* A bridge of another name may be the LAN's. */
	return engine_bridge_has_name(BRIDGE_OF_ANY, bridge) ||
	       (is_heddle_ifname(bridge) && host_has_link_for_ip("bridge", ip, false));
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

/* Whether the chain of @rule sees a packet before conntrack does. */
static bool is_before_conntrack(const struct why *w, const struct suggested_rule *rule)
{
	const struct trace_drop *d = rule->traced_drop;
	AUTO_FREE char *rules = NULL;
	const char *hook;
	char priority[16];

	if (d->family == NFPROTO_NETDEV || d->family == NFPROTO_BRIDGE ||
	    strcmp(d->table, "raw") == 0)
		return true;
	if (w->is_caller_unprivileged || rule->exec_prefix || is_iptables_chain(d))
		return false;
	rules = list_rules_of_chain(d, "--numeric-priority");
	if (!rules)
		return false;
	hook = strstr(rules, " hook prerouting ") ?: strstr(rules, " hook output ");

	return hook && sscanf(hook, " hook %*s priority %15s", priority) == 1 &&
	       strtol(priority, NULL, 10) <= NF_IP_PRI_CONNTRACK;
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
	struct suggested_rule replies;

	rule.family = request.dst.family;
	replies = rule;
	replies.saddr = NULL; /* the caller's is the client, to which the replies go */
	if (!rule.saddr)
		rule.saddr = format_match(w, &rule,
					  is_reply_inside ? &d->headers.dst : &request.src, from);
	rule.daddr = format_match(w, &rule, &request.dst, to);
	/* Other containers of the subnet may publish the same port of theirs. */
	if (strchr(rule.daddr, '/') && w->is_published_port && !rule.exec_prefix &&
	    !is_before_conntrack(w, &rule))
		rule.ct_orig_dport = w->target_port;
	rule.proto = request.proto;
	rule.dport = request.dport;
	/* ufw's own rules accept all replies. */
	if (rule.tool == RULE_TOOL_UFW || (!d->is_reply && !with_replies))
		return rule_format_command(&rule);
	if (is_before_conntrack(w, &rule)) {
		if (d->is_reply && d->headers.proto == request.proto)
			return suggest_stateless_reply_rule(w, replies);
		return rule_format_command(&rule);
	}
	replies.is_established = true;
	replies.ct_orig_saddr = rule.saddr;

	return d->is_reply ? rule_format_command(&replies) : rule_format_commands(&replies, &rule);
}

bool diagnose_dropped_pmtu_icmp(struct why *w, unsigned int max_arriving_bytes)
{
	const struct trace_drop *d = &w->probe_packet.drop;
	const struct suggested_rule rule = { .traced_drop = d,
					     .family = w->target_ip.family,
					     .proto = IPPROTO_ICMP,
					     .is_pmtu_error = true };
	AUTO_FREE char *fix = rule_format_command(&rule);

	return why_blame(w, CAUSE_ICMP_DROPPED, fix, cause_arg_int(max_arriving_bytes), d->chain,
			 d->table);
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
static char *suggest_nat_exemption(const struct why *w, const struct trace_drop *d, bool any_client)
{
	struct suggested_rule rule = { .traced_drop = d, .has_return_verdict = true };

	if (any_client)
		rule.saddr = w->probe_packet.dst.family == AF_INET ? "0.0.0.0/0" : "::/0";

	return suggest_connection_rule(w, rule, false);
}

bool diagnose_snat(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = find_rule_matched_by_probe(p, "snat", "masquerade");
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, false) : NULL;

	return d && why_blame(w, CAUSE_TRANSLATED, fix, cause_arg_ip(&p->post_nat_src), d->table,
			      d->chain);
}

bool diagnose_dnat(struct why *w, enum cause cause)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = !ip_is_set(&p->post_nat_dst) ||
						     ip_equal(&p->post_nat_dst, &p->dst)
					     ? NULL
					     : find_rule_matched_by_probe(p, "dnat", "redirect");
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, false) : NULL;

	return d && why_blame(w, cause, fix, cause_arg_ip(&p->post_nat_dst),
			      cause_arg_int(p->post_nat_dport), d->table, d->chain);
}

bool diagnose_hijacked_port(struct why *w, const char *container, bool any_client)
{
	const struct packet *p = &w->probe_packet;
	const struct trace_drop *d = find_rule_matched_by_probe(p, "dnat", "redirect");
	AUTO_FREE char *fix = d ? suggest_nat_exemption(w, d, any_client) : NULL;

	return d && why_blame(w, CAUSE_PORT_DIVERTED, fix, container,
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
	AUTO_FREE char *fix = NULL;

	if (!d)
		return false;
	fix = suggest_nat_exemption(w, d, any_client);

	return why_blame(w, CAUSE_NOT_TRACKED, fix, d->table, d->chain);
}
