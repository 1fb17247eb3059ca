/* SPDX-License-Identifier: GPL-2.0-or-later */
/* blame-rule - identify the firewall rule that dropped or translated the probe; see why.h */
#ifndef WHY_BLAME_RULE_H
#define WHY_BLAME_RULE_H

#include "host/why/causes.h"
#include "host/why/rule-command.h"
#include "lib/firewall/nft/nft-trace.h"

struct why;

/*
 * Reports a rule that drops the ICMP error of path MTU discovery. @max_arriving_bytes: the size
 * that passes.
 */
bool diagnose_dropped_pmtu_icmp(struct why *w, unsigned int max_arriving_bytes);
/* Report a rule that applies SNAT, DNAT or notrack to the probe. */
bool diagnose_snat(struct why *w);
bool diagnose_dnat(struct why *w, enum cause cause);
/* @any_client: the fix is for all clients, not only for the probe's source. */
bool diagnose_notrack(struct why *w, bool any_client);
/* Another program's DNAT rule takes the port that @container publishes.  @any_client: as above. */
bool diagnose_hijacked_port(struct why *w, const char *container, bool any_client);
/* It connects from a guessed address: notes a rule on the way that drops by source address. */
void note_source_blocklist(struct why *w);

/* Return: what `nft @option list chain` prints for the chain of @d, owned by the caller; or NULL. */
char *list_rules_of_chain(const struct trace_drop *d, const char *option);
/* Finds the rule by its handle in nft's listing. Return: its text, owned by the caller, or NULL. */
char *format_rule_text(const struct trace_drop *d);

/* Whether @ip is the address that heddle chose for the client "outside".  No advice may name it. */
bool is_simulated_client(const struct why *w, const struct ip_addr *ip);
/*
 * Formats @ip for a rule.  The simulated client stands for its LAN, or else is a placeholder.  A container without
 * a fixed address stands for its network, unless strangers may share that.
 */
const char *why_format_rule_address(const struct why *w, const struct ip_addr *ip,
				    char buf[IP_NET_STRLEN]);

/*
 * Returns the headers of the probe at the rule @d.  If the trace lacks them, they are those that a
 * filter chain sees, after DNAT.
 */
struct trace_headers get_request_at_rule(const struct why *w, const struct trace_drop *d);
/**
 * suggest_connection_rule() - build the command that lets only the probe's connection pass a chain
 * @rule:		the chain, tool and verdict; this function adds the matches, but keeps a source
 * @with_replies:	the chain drops everything else, so the replies need a rule too
 *
 * Return: owned by the caller.
 */
char *suggest_connection_rule(const struct why *w, struct suggested_rule rule, bool with_replies);

#endif
