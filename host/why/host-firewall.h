/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-firewall - drops by a reverse path filter, or by a setting of firewalld; see why.h */
#ifndef WHY_HOST_FIREWALL_H
#define WHY_HOST_FIREWALL_H

struct why;

/* Whether @rules, as nft lists them, test that the route to a packet's source uses its input interface. */
bool is_strict_rpfilter_rule(const char *rules);

/*
 * Reports w->probe_packet.drop if a reverse path filter has stopped a service's port, or if it is a rule of
 * firewalld that no zone can change.  @verb, @traffic: for the message.  @rule and @chain_listing:
 * the listings of that rule and its chain; NULL: unknown.
 */
bool diagnose_host_firewall(struct why *w, const char *verb, const char *traffic, const char *rule,
			    const char *chain_listing);

#endif
