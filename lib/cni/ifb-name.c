/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ifb-name - see ifb-name.h */
#include "lib/cni/ifb-name.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "lib/cni/owner-tag.h"

void ifb_format_name(const struct owner *owner, char ret[IFNAMSIZ])
{
	snprintf(ret, IFNAMSIZ, "%s%s", IFB_PREFIX, owner->host_ifname + strlen(OWNER_LINK_PREFIX));
}

bool ifb_is_name(const char *name)
{
	return strlen(name) == IFNAMSIZ - 1 &&
	       (strncmp(name, IFB_PREFIX, strlen(IFB_PREFIX)) == 0 ||
		strncmp(name, IFB_UPSTREAM_PREFIX, strlen(IFB_UPSTREAM_PREFIX)) == 0);
}
