/* SPDX-License-Identifier: GPL-2.0-or-later */
/* overlay-guest - another program's container or virtual machine that an overlay keeps out; see why.h */
#ifndef WHY_OVERLAY_GUEST_H
#define WHY_OVERLAY_GUEST_H

struct why;

/* Reports a probe that the chain RULESET_GUESTS_CHAIN has dropped, with the rule that would admit it. */
bool diagnose_guest_of_overlay(struct why *w);

#endif
