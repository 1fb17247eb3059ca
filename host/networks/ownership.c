/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ownership - see ownership.h */
#include "host/networks/ownership.h"

#include <string.h>

#include "lib/base/json.h"
#include "lib/network/network.h"

static const char *const creator_names[] = {
	[CREATOR_COMMAND] = "heddle",
	[CREATOR_DOCKER] = "docker",
};

static json_t *get_heddle_network_metadata(const struct network *net)
{
	return net->origin == NETWORK_OURS ? json_object_get(net->conflist, "heddle") : NULL;
}

/* Podman 4 writes conflists, which have the same origin and are not for heddle's driver. */
static bool is_netavark_file(const struct network *net)
{
	const char *suffix = net->conflist_path ? strrchr(net->conflist_path, '.') : NULL;

	return net->origin == NETWORK_PODMAN && suffix && strcmp(suffix, ".json") == 0;
}

enum creator ownership_get_network_creator(const struct network *net)
{
	const char *name = json_text(get_heddle_network_metadata(net), "creator");

	if (is_netavark_file(net))
		return CREATOR_PODMAN;
	if (strcmp(name, creator_names[CREATOR_COMMAND]) == 0)
		return CREATOR_COMMAND;

	return strcmp(name, creator_names[CREATOR_DOCKER]) == 0 ? CREATOR_DOCKER : CREATOR_UNKNOWN;
}

const char *ownership_get_docker_id(const struct network *net)
{
	return json_text(get_heddle_network_metadata(net), "creatorID");
}

const char *ownership_get_network_alias(const struct network *net)
{
	return json_text(get_heddle_network_metadata(net), "alias");
}

bool ownership_has_name_or_alias(const struct network *net, const char *name)
{
	return *name && (strcmp(net->name, name) == 0 ||
			 strcmp(ownership_get_network_alias(net), name) == 0);
}

static void set_network_metadata_string(const struct network *net, const char *key,
					const char *value)
{
	if (value && *value)
		json_object_set_new(get_heddle_network_metadata(net), key, json_string(value));
	else
		json_object_del(get_heddle_network_metadata(net), key);
}

void ownership_set_network_creator(const struct network *net, enum creator creator,
				   const char *docker_id)
{
	const bool is_stored = creator == CREATOR_COMMAND || creator == CREATOR_DOCKER;

	set_network_metadata_string(net, "creator", is_stored ? creator_names[creator] : NULL);
	set_network_metadata_string(net, "creatorID", docker_id);
}

void ownership_set_network_alias(const struct network *net, const char *alias)
{
	set_network_metadata_string(net, "alias", alias);
}
