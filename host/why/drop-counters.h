/* SPDX-License-Identifier: GPL-2.0-or-later */
/* drop-counters - find drops that nftrace cannot show; see why.h */
#ifndef WHY_DROP_COUNTERS_H
#define WHY_DROP_COUNTERS_H

struct why;

/* Repeats the probe, and reports a rule of iptables-legacy or a qdisc whose drop counter grew. */
bool reprobe_with_drop_counters(struct why *w);
/* Reports rp_filter as the cause, if it dropped that repeated probe. */
bool diagnose_rp_filter(struct why *w);

#endif
