/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rule-command - the command that adds a rule to another program's firewall
 *
 * `heddle why` and `heddle doctor` describe the rule that they suggest, and only this file knows the
 * syntax of nft, iptables and ufw.  The rule goes into the chain that dropped the packet, because an
 * accept in one table cannot override a drop in another.
 */
#ifndef WHY_RULE_COMMAND_H
#define WHY_RULE_COMMAND_H

#include <stdint.h>

struct fix_traits;
struct trace_drop;

/* As an interface of a rule: all whose names begin so. */
#define RULE_WIREGUARD_INTERFACES "heddle-wg"

enum rule_tool {
	RULE_TOOL_OF_CHAIN, /* iptables for one of its chains, and nft for all others */
	RULE_TOOL_LEGACY,   /* iptables-legacy */
	RULE_TOOL_UFW,	    /* takes a protocol and a port, and may take addresses */
};

struct suggested_rule {
	const struct trace_drop *traced_drop;
	struct fix_traits *traits; /* receives whom the rule admits, and how long; may be NULL */
	const char *exec_prefix;   /* from netns_exec_prefix(); "": another node; NULL: this host */
	enum rule_tool tool;
	/* nft puts the rule directly before the drop, so that earlier rules still apply. */
	bool inserts_before_drop;
	bool has_return_verdict; /* the verdict is return instead of accept */

	/* The matches.  One that is zero or NULL is left out. */
	uint8_t family;		       /* AF_INET or AF_INET6; for addresses and ICMP */
	const char *iifname, *oifname; /* interfaces */
	bool is_local_source;	       /* any address of this host */
	const char *saddr, *daddr;     /* addresses or subnets */
	uint8_t proto;		       /* TCP, UDP, or ICMP of either family */
	uint16_t sport, dport;	       /* in host order */
	uint16_t last_dport;	       /* makes @dport the start of a range */
	bool is_pmtu_error;	       /* of ICMP */
	bool excludes_syn;	       /* of TCP: anything but the first packet of a connection */
	bool is_established;	       /* or related, according to conntrack */
	const char *ct_orig_saddr;     /* with that: the source of its first packet */
	uint16_t ct_orig_dport;	       /* the port before DNAT */
	uint32_t mark;		       /* all of these bits are set */
};

/* Return: owned by the caller.  It has a mark of fix-text.h if a name is not safe in a command. */
char *rule_format_command(const struct suggested_rule *rule);
/* The same for two rules, joined by "&&".  The traits are those of @second. */
char *rule_format_commands(const struct suggested_rule *first, const struct suggested_rule *second);

/* Describes a @chain of iptables' table filter that no trace has shown.  @family: AF_INET or AF_INET6. */
struct trace_drop rule_make_filter_chain(uint8_t family, const char *chain);
/* Whether the table and chain of @d are safe as arguments of nft. */
bool rule_has_safe_names(const struct trace_drop *d);
bool is_iptables_chain(const struct trace_drop *d);
/* Whether the table of @d, which is one of this host, has @chain. */
bool rule_table_has_chain(const struct trace_drop *d, const char *chain);
/* Return: ufw if that has dropped a packet on this host, by a rule or by the policy that it sets. */
enum rule_tool rule_choose_tool(const struct trace_drop *d);

#endif
