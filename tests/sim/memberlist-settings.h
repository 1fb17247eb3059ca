/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * memberlist-settings - settings that make the gossip core behave like memberlist
 *
 * These are memberlist's default parameters and rules, not its code, with all of heddle's
 * extensions off.  Its full state exchange every 30 s is not modelled; tables are still compared by
 * their roots.
 */
#ifndef OTHERS_H
#define OTHERS_H

#include "overlay/base/gossip-settings.h"

/* memberlist's defaults for a LAN: Lifeguard with alpha 4, one ping, gossip each 200 ms. */
static inline struct settings settings_of_memberlist(void)
{
	struct settings set = settings_swim;

	set.suspicion_mult = 4;
	set.uses_local_health = true;
	set.confirmations_cut_timeout = true;
	set.buddy_system = true;
	set.suspicion_confirm_sends = 16; /* as often as the first suspicion, among 1,000 */
	return set;
}

#endif
