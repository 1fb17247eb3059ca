/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unprivileged-listener - the listeners of the host that lose their port to a cluster's service or a Docker container */
#ifndef PORTS_UNPRIVILEGED_LISTENER_H
#define PORTS_UNPRIVILEGED_LISTENER_H

#include "lib/firewall/ports/port-conflict.h"

/* UID ranges. Source: login.defs(5), UID_MIN; systemd's docs/UIDS-GIDS.md for dynamic users. */
static inline bool listener_is_unprivileged(const struct listener *l)
{
	return l->uid >= 1000 && (l->uid < 61184 || l->uid > 65535);
}

#endif
