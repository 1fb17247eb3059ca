/* SPDX-License-Identifier: GPL-2.0-or-later */
/* target-address - who has the target's address: this host, a container, a service or another machine; see why.h */
#ifndef WHY_TARGET_ADDRESS_H
#define WHY_TARGET_ADDRESS_H

struct why;

bool diagnose_target_address(struct why *w); /* who has the target address? */

#endif
