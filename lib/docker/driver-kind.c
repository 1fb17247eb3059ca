/* SPDX-License-Identifier: GPL-2.0-or-later */
/* driver-kind - see driver-kind.h */
#include "lib/docker/driver-kind.h"

#include <string.h>

#include "lib/docker/dockerd-client.h"

enum driver_kind driver_kind_parse(const char *name)
{
	const char *match = strstr(name, "heddle");

	if (!match)
		return DRIVER_OTHER;
	if (strcmp(name, "heddle") == 0)
		return DRIVER_HEDDLE;
	if (strcmp(name, SWARM_PLUGIN) == 0)
		return DRIVER_HEDDLE_SWARM;

	return match == name ? DRIVER_HEDDLE_AT_START : DRIVER_HEDDLE_INSIDE;
}
