/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-list-steps - steps of `heddle why` that name a network's allow-list, and the entry that would help */
#ifndef WHY_ALLOW_LIST_STEPS_H
#define WHY_ALLOW_LIST_STEPS_H

#include <jansson.h>

struct allow_entry;
struct allow_log_entry;
struct host_conf;
struct nl;
struct trace_drop;
struct why;

/* Whether the rule belongs to an allow-list or a plain ACL.  Doctor treats those as intended. */
bool is_allow_list_rule(const struct trace_drop *d);

/* Whether @entry is a name whose set of either family has no room for another address. */
bool is_name_entry_full(struct nl *nft, const char *network, const struct allow_entry *entry);

/*
 * Explains a refused connection or lookup in the log of @network, without a probe.  Return: an object
 * with "Network", "List", and why's "cause", "fix" and "opens", owned by the caller; NULL if the network
 * is gone, or no entry could allow the name that was looked up.
 */
json_t *why_explain_list_refusal(const struct host_conf *host_conf, const char *network,
				 const struct allow_log_entry *event);

/* Each returns whether it has found the cause. */
bool diagnose_allow_list_rule(struct why *w); /* of w->probe_packet.drop */
bool diagnose_unlisted_name(struct why *w);   /* w->target_host does not resolve */
bool diagnose_full_name_entry(struct why *w); /* likewise */
bool diagnose_expired_address(
	struct why *w); /* of w->target_host; before a lookup, which would renew it */
bool diagnose_allow_list_filter(struct why *w); /* the tc filter drops everything after a flush */

/* It connects from the simulated client: notes an ingress list, which may refuse the real one. */
void note_ingress_list(struct why *w);

#endif
