/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tunnel-ifname - the names of netd's WireGuard interfaces, see is_heddle_ifname() for heddle's other links */
#ifndef TUNNEL_IFNAME_H
#define TUNNEL_IFNAME_H

#include "lib/base/strlist.h"

/* Whether netd creates a WireGuard interface of this whole name.  debian/heddle.prerm has the same names. */
static inline bool is_heddle_tunnel_ifname(const char *ifname)
{
	return word_in_list(" heddle-wg0 heddle-wg1 heddle-wg-all heddle-wg-try ", ifname);
}

#endif
