/* SPDX-License-Identifier: GPL-2.0-or-later */
/* obstacle - see obstacle.h */
#include "lib/network/obstacle.h"

#include <string.h>

/* clang-format off */
static const struct {
	const char *name, *description;
} obstacles[N_OBSTACLES] = {
	[OBSTACLE_NONE] = { "none", "this release of heddle does not know the reported problem" },
	[OBSTACLE_LOCAL_NAME] = { "local-name",
		"a local network has the same name, so containers join that one instead" },
	[OBSTACLE_PODMAN_NAME] = { "podman-name",
		"Podman has another network of that name, so its containers join that one instead" },
	[OBSTACLE_DOCKER_NAME] = { "docker-name",
		"Docker has another network of that name, so its containers join that one instead" },
	[OBSTACLE_DOCKER_LACKS_SUBNET] = { "docker-lacks-subnet",
		"Docker's entry lacks one of the subnets, so its containers get no address in that one" },
	[OBSTACLE_DOCKER_INTERNAL] = { "docker-internal",
		"Docker's entry is still internal, so its containers start without a default route or published ports" },
	[OBSTACLE_DOCKER_OLD_SUBNET] = { "docker-old-subnet",
		"Docker's entry still has a former subnet, so its containers cannot start" },
};
/* clang-format on */

const char *obstacle_get_name(enum obstacle obstacle)
{
	return obstacles[obstacle].name;
}

enum obstacle obstacle_parse(const char *name)
{
	for (enum obstacle i = OBSTACLE_NONE; i < N_OBSTACLES; i++)
		if (strcmp(obstacles[i].name, name) == 0)
			return i;

	return OBSTACLE_NONE;
}

const char *obstacle_describe(enum obstacle obstacle)
{
	return obstacles[obstacle].description;
}
