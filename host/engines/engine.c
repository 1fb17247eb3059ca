/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine - see engine.h */
#include "host/engines/engine.h"

#include "host/engines/private.h"

static const struct engine_ops *const engines[N_ENGINES] = {
	[ENGINE_DOCKER] = &docker_engine_ops,
	[ENGINE_PODMAN] = &podman_engine_ops,
};

const char *engine_get_command(enum engine engine)
{
	return engines[engine]->command;
}

bool engine_is_running(enum engine engine)
{
	return engines[engine]->is_running();
}

enum engine_reply engine_list_containers(enum engine engine, enum engine_selection which,
					 json_t **ret)
{
	return engines[engine]->list_containers(which, ret);
}

enum engine_reply engine_inspect_containers(enum engine engine, const json_t *ids, int timeout_s,
					    json_t **ret)
{
	if (json_array_size(ids) > 0)
		return engines[engine]->inspect_containers(ids, timeout_s, ret);
	*ret = json_array();

	return ENGINE_ANSWERED;
}

enum engine_reply engine_list_networks(enum engine engine, json_t **ret)
{
	return engines[engine]->list_networks(ret);
}

enum engine_reply engine_inspect_network(enum engine engine, const char *name, json_t **ret)
{
	return engines[engine]->inspect_network(name, ret);
}
