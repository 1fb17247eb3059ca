/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-bridges - see engine-bridges.h */
#include "lib/base/engine-bridges.h"

#include <fnmatch.h>
#include <string.h>

#include "lib/base/cleanup.h"

#define HASH_DIGITS 12

/* The rules of allow-lists have the prefixes in this order. */
const struct engine_bridge engine_bridges[] = {
	{ BRIDGE_OF_DOCKER, "docker", { "docker[0-9]*", DOCKER_GWBRIDGE } },
	{ BRIDGE_OF_PODMAN, PODMAN_BRIDGE_PREFIX, { "podman[0-9]*" } },
	{ BRIDGE_OF_CNI, "cni", { "cni[0-9]*", "cni-podman[0-9]*" } },
	{ BRIDGE_OF_NERDCTL, "nerdctl", { "nerdctl[0-9]*" } },
	{ 0 },
};

bool engine_bridge_is_hashed(const char *name)
{
	const size_t len = strlen(HASHED_BRIDGE_PREFIX);

	return strncmp(name, HASHED_BRIDGE_PREFIX, len) == 0 &&
	       strspn(name + len, "0123456789abcdef") == HASH_DIGITS;
}

bool engine_bridge_has_name(unsigned int engines, const char *name)
{
	for (const struct engine_bridge *b = engine_bridges; b->prefix; b++)
		for (size_t i = 0; i < ARRAY_SIZE(b->patterns) && b->patterns[i]; i++)
			if (engines & b->engine && fnmatch(b->patterns[i], name, 0) == 0)
				return true;

	return engines & BRIDGE_OF_DOCKER && engine_bridge_is_hashed(name);
}

bool engine_bridge_has_prefix(unsigned int engines, const char *name)
{
	for (const struct engine_bridge *b = engine_bridges; b->prefix; b++)
		if (engines & b->engine && strncmp(name, b->prefix, strlen(b->prefix)) == 0)
			return true;

	return engines & BRIDGE_OF_DOCKER && engine_bridge_is_hashed(name);
}
