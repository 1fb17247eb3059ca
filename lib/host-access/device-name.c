/* SPDX-License-Identifier: GPL-2.0-or-later */
/* device-name - the name of a network's host access device; see device.h */
#include <stdio.h>
#include <string.h>

#include "lib/host-access/device.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/network/network.h"

#define PREFIX "hv-"

void host_access_format_ifname(const char *network, char ret[IFNAMSIZ])
{
	char id[NETWORK_ID_DIGITS + 1];

	network_id(network, id);
	snprintf(ret, IFNAMSIZ, PREFIX "%.12s", id);
}

bool is_host_access_device(const struct link *link)
{
	return strcmp(link->kind, "macvlan") == 0 && is_heddle_ifname(link->name) &&
	       strncmp(link->name, PREFIX, strlen(PREFIX)) == 0;
}
