/* SPDX-License-Identifier: GPL-2.0-or-later */
/* blame-rule - a rule that drops or translates the probe, and a narrow fix; see why.h */
#ifndef WHY_BLAME_RULE_H
#define WHY_BLAME_RULE_H

#include <stdbool.h>

#include "host/why/causes.h"

struct trace_drop;
struct why;

/* Reports a rule that drops the ICMP error of path MTU discovery. @bytes: the size that passes. */
bool diagnose_dropped_pmtu_icmp(struct why *w, unsigned int bytes);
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
/*
 * The client's address as the rule @d sees it.  A guessed client stands for the LAN that it is in.
 * Return: owned by the caller.
 */
char *format_source_at_rule(const struct why *w, const struct trace_drop *d);
/* Finds the rule by its handle in nft's listing. Return: its text, owned by the caller, or NULL. */
char *format_rule_text(const struct trace_drop *d);
bool is_iptables_chain(const struct trace_drop *d);
/*
 * The start of a command that inserts a rule into the chain of @d, such as "iptables -I FORWARD".
 * Return: owned by the caller; the mark FIX_UNSAFE_CHAIN if the names of @d are not safe (fix-text.h).
 */
char *format_insert_rule_command(const struct trace_drop *d);
/*
 * What follows that command, with a space before it, to match only the host's own packets, from any of its
 * addresses.  Return: a constant; "" if @d has dropped an incoming packet.
 */
const char *match_local_source(const struct trace_drop *d);
/*
 * A command that accepts only this connection. @inside: from netns_exec_prefix(), or "" for the host.
 * Return: owned by the caller.
 */
char *suggest_accept_rule(const struct why *w, const struct trace_drop *d, const char *inside);

#endif
