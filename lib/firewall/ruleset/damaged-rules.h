/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * damaged-rules - remove the rules that a saved ruleset of release 2.3.0 or earlier has damaged
 *
 * nft listed two rules of netd's chain `mesh-way` without their condition.  Loaded from such a file,
 * they rewrite the destination of every reply to the host.  netd replaces the chain while a service
 * publishes a port, but the file can outlive both the service and netd.
 */
#ifndef DAMAGED_RULES_H
#define DAMAGED_RULES_H

struct err;
struct nl;

#define DAMAGED_RULES_REASON                                                                       \
	"a saved ruleset had damaged its rules, which diverted all replies to this host"

/* Delete them, unless @dry_run.  @nl: NETLINK_NETFILTER.  Return: their number, or an errno. */
int damaged_rules_remove(struct nl *nl, bool dry_run, struct err *e);

#endif
