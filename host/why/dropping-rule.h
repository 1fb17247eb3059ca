/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dropping-rule - who owns the rule that drops the probe; see why.h */
#ifndef WHY_DROPPING_RULE_H
#define WHY_DROPPING_RULE_H

struct why;

/* Reports the rule or chain policy in w->probe_packet.drop as the cause. */
bool diagnose_dropping_rule(struct why *w);

#endif
