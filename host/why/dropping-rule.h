/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dropping-rule - who owns the rule that drops the probe; see why.h */
#ifndef WHY_DROPPING_RULE_H
#define WHY_DROPPING_RULE_H

struct why;

/* Reports the rule or chain policy in w->probe_packet.drop as the cause. */
bool diagnose_dropping_rule(struct why *w);

/*
 * If the probe is for a published port that its conflist leaves to the host's firewall, and a chain has dropped
 * it by default: the value of the key "unpublished" that would change only that.  Otherwise NULL.
 */
const char *find_missing_unpublished_value(const struct why *w);

/* Add that key to the cause. */
void note_unmarked_port(struct why *w);

#endif
