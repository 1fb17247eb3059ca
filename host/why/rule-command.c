/* SPDX-License-Identifier: GPL-2.0-or-later */
/* rule-command - see rule-command.h */
#include "host/why/rule-command.h"

#include <netinet/in.h>
#include <ctype.h>
#include <inttypes.h>
#include <linux/netfilter.h>
#include <stdio.h>
#include <string.h>

#include "host/why/fix-text.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft-trace.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/nl.h"

struct trace_drop rule_make_filter_chain(uint8_t family, const char *chain)
{
	struct trace_drop d = { .family = family == AF_INET ? NFPROTO_IPV4 : NFPROTO_IPV6,
				.table = "filter" };

	snprintf(d.chain, sizeof(d.chain), "%s", chain);

	return d;
}

bool rule_has_safe_names(const struct trace_drop *d)
{
	return fix_is_safe_nft_name(d->table) && fix_is_safe_nft_name(d->chain);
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

bool rule_table_has_chain(const struct trace_drop *d, const char *chain)
{
	const struct nft_table table = { d->family, d->table };
	struct nft_chain_state state;
	AUTO(nl_closep) struct nl *nl = NULL;

	return nl_open(NETLINK_NETFILTER, &nl, NULL) == 0 &&
	       nft_get_chain(nl, &(struct nft_chain){ &table, chain }, &state, NULL) > 0;
}

enum rule_tool rule_choose_tool(const struct trace_drop *d)
{
	const char *chain = d->family == NFPROTO_IPV6 ? "ufw6-before-forward"
						      : "ufw-before-forward";

	if (strncmp(d->chain, "ufw", 3) == 0 ||
	    (d->by_chain_policy && rule_table_has_chain(d, chain)))
		return RULE_TOOL_UFW;
	return RULE_TOOL_OF_CHAIN;
}

static const char *get_proto_name(const struct suggested_rule *rule)
{
	if (rule->proto == IPPROTO_ICMP)
		return rule->family == AF_INET ? "icmp" : "icmpv6";

	return portmappings_proto_name(rule->proto);
}

static void write_interface(FILE *out, const char *keyword, const char *name)
{
	if (name && strcmp(name, RULE_WIREGUARD_INTERFACES) == 0)
		fprintf(out, *keyword == '-' ? " %s %s+" : " %s '%s*'", keyword, name);
	else if (name)
		fprintf(out, " %s %s", keyword,
			fix_is_safe_nft_name(name) ? name : FIX_UNSAFE_VALUE);
}

static void write_iptables_command(FILE *out, const struct suggested_rule *rule)
{
	const struct trace_drop *d = rule->traced_drop;

	fputs(d->family == NFPROTO_IPV4 ? "iptables" : "ip6tables", out);
	if (rule->tool == RULE_TOOL_LEGACY)
		fputs("-legacy", out);
	if (strcmp(d->table, "filter") != 0)
		fprintf(out, " -t %s", d->table);
	fprintf(out, " -I %s", d->chain);
	write_interface(out, "-i", rule->iifname);
	write_interface(out, "-o", rule->oifname);
	if (rule->is_local_source)
		fputs(" -m addrtype --src-type LOCAL", out);
	if (rule->saddr)
		fprintf(out, " -s %s", rule->saddr);
	if (rule->daddr)
		fprintf(out, " -d %s", rule->daddr);
	if (rule->proto)
		fprintf(out, " -p %s", get_proto_name(rule));
	if (rule->sport)
		fprintf(out, " --sport %u", rule->sport);
	if (rule->dport)
		fprintf(out, " --dport %u", rule->dport);
	if (rule->last_dport)
		fprintf(out, ":%u", rule->last_dport);
	if (rule->is_pmtu_error)
		fprintf(out, " --%s-type %s", get_proto_name(rule),
			rule->family == AF_INET ? "fragmentation-needed" : "packet-too-big");
	if (rule->excludes_syn)
		fputs(" ! --syn", out);
	if (rule->is_established)
		fputs(" -m conntrack --ctstate RELATED,ESTABLISHED", out);
	if (rule->ct_orig_saddr)
		fprintf(out, " --ctorigsrc %s", rule->ct_orig_saddr);
	if (rule->ct_orig_dport)
		fprintf(out, " -m conntrack --ctorigdstport %u", rule->ct_orig_dport);
	if (rule->mark)
		fprintf(out, " -m mark --mark 0x%x/0x%x", rule->mark, rule->mark);
	fputs(rule->has_return_verdict ? " -j RETURN" : " -j ACCEPT", out);
}

static void write_nft_command(FILE *out, const struct suggested_rule *rule)
{
	const struct trace_drop *d = rule->traced_drop;
	const char *ip = rule->family == AF_INET ? "ip" : "ip6";

	fprintf(out, "nft %s rule %s %s %s",
		rule->inserts_before_drop && d->by_chain_policy ? "add" : "insert",
		nft_family_name(d->family), d->table, d->chain);
	if (rule->inserts_before_drop && !d->by_chain_policy)
		fprintf(out, " position %" PRIu64, d->handle);
	write_interface(out, "iifname", rule->iifname);
	write_interface(out, "oifname", rule->oifname);
	/* The family bridge has no fib expression, and its output hook sees only this host's frames. */
	if (rule->is_local_source && d->family != NFPROTO_BRIDGE)
		fputs(" fib saddr type local", out);
	if (rule->saddr)
		fprintf(out, " %s saddr %s", ip, rule->saddr);
	if (rule->daddr)
		fprintf(out, " %s daddr %s", ip, rule->daddr);
	if (rule->sport)
		fprintf(out, " %s sport %u", get_proto_name(rule), rule->sport);
	if (rule->dport)
		fprintf(out, " %s dport %u", get_proto_name(rule), rule->dport);
	if (rule->last_dport)
		fprintf(out, "-%u", rule->last_dport);
	if (rule->is_pmtu_error)
		fprintf(out, " %s type %s", get_proto_name(rule),
			rule->family == AF_INET ? "destination-unreachable" : "packet-too-big");
	else if (rule->proto && !rule->sport && !rule->dport)
		fprintf(out, " meta l4proto %s", get_proto_name(rule));
	if (rule->excludes_syn)
		fputs(" tcp flags ack,rst", out);
	if (rule->is_established)
		fputs(" ct state established,related", out);
	if (rule->ct_orig_saddr)
		fprintf(out, " ct original %s saddr %s", ip, rule->ct_orig_saddr);
	if (rule->ct_orig_dport)
		fprintf(out, " ct original proto-dst %u", rule->ct_orig_dport);
	if (rule->mark)
		fprintf(out, " meta mark and 0x%x == 0x%x", rule->mark, rule->mark);
	fputs(rule->has_return_verdict ? " return" : " accept", out);
}

static void write_ufw_command(FILE *out, const struct suggested_rule *rule)
{
	const char *chain = rule->traced_drop->chain;

	fputs(strcasestr(chain, "forward") ? "ufw route" : "ufw", out);
	/* ufw appends by default, which would be behind the administrator's own rule. */
	if (strstr(chain, "-user-"))
		fputs(" prepend", out);
	fputs(strcasestr(chain, "output") ? " allow out" : " allow", out);
	write_interface(out, "in on", rule->iifname);
	write_interface(out, strcasestr(chain, "output") ? "on" : "out on", rule->oifname);
	fprintf(out, " proto %s from %s", get_proto_name(rule), rule->saddr ?: "any");
	if (rule->sport)
		fprintf(out, " port %u", rule->sport);
	else
		fprintf(out, " to %s port %u", rule->daddr ?: "any", rule->dport);
	if (rule->last_dport)
		fprintf(out, ":%u", rule->last_dport);
}

static void set_match(struct fix_match *match, const char *address, const char *ifname)
{
	snprintf(match->address, sizeof(match->address), "%s", address ?: "");
	snprintf(match->ifname, sizeof(match->ifname), "%s", ifname ?: "");
}

static void set_traits(const struct suggested_rule *rule, struct fix_traits *traits)
{
	const bool is_inside = rule->exec_prefix && *rule->exec_prefix;
	const char *source = rule->saddr ?: rule->ct_orig_saddr;

	*traits = (struct fix_traits){ is_inside ? FIX_INSIDE : FIX_COMMAND,
				       .opening = OPENS_PACKETS };
	if (rule->mark)
		traits->opening = OPENS_MARKED;
	else if (rule->is_established)
		traits->opening = OPENS_REPLIES;
	if (rule->tool != RULE_TOOL_UFW)
		traits->end = is_inside ? ENDS_WITH_CONTAINER : ENDS_WITH_FIREWALL;
	set_match(&traits->from, rule->is_local_source ? "this host" : source, rule->iifname);
	set_match(&traits->to, rule->daddr, rule->oifname);
}

char *rule_format_command(const struct suggested_rule *rule)
{
	char *command = NULL;
	size_t size;
	FILE *out = xcheck_alloc(open_memstream(&command, &size));

	if (rule->traits)
		set_traits(rule, rule->traits);
	fputs(rule->exec_prefix ?: "", out);
	if (rule->tool == RULE_TOOL_UFW)
		write_ufw_command(out, rule);
	else if (strcmp(rule->traced_drop->table, "firewalld") == 0)
		fputs(FIX_FIREWALLD_CHAIN, out);
	else if (!rule_has_safe_names(rule->traced_drop))
		fputs(FIX_UNSAFE_CHAIN, out);
	else if (rule->tool == RULE_TOOL_LEGACY || is_iptables_chain(rule->traced_drop))
		write_iptables_command(out, rule);
	else
		write_nft_command(out, rule);

	return xcheck_alloc(fclose(out) == 0 ? command : NULL);
}

char *rule_format_commands(const struct suggested_rule *first, const struct suggested_rule *second)
{
	AUTO_FREE char *head = rule_format_command(first);
	AUTO_FREE char *tail = rule_format_command(second);

	return xasprintf("%s && %s", head, tail);
}
