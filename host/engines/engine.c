/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine - see engine.h */
#include "host/engines/engine.h"

#include "host/engines/private.h"
#include "lib/docker/engine-container.h"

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
					 struct engine_container_list **ret)
{
	json_t *list = NULL;
	const enum engine_reply reply = engines[engine]->list_containers(which, &list);

	if (reply == ENGINE_ANSWERED)
		*ret = engine_container_list_from_ps(list);

	return reply;
}

enum engine_reply engine_inspect_containers(enum engine engine, const json_t *ids, int timeout_s,
					    struct engine_container_list **ret)
{
	enum engine_reply reply = ENGINE_ANSWERED;
	json_t *list = NULL;

	if (json_array_size(ids) > 0)
		reply = engines[engine]->inspect_containers(ids, timeout_s, &list);
	else
		list = json_array();
	if (reply == ENGINE_ANSWERED)
		*ret = engine_container_list_from_inspect(list);

	return reply;
}

enum engine_reply engine_list_networks(enum engine engine, struct engine_network_list **ret)
{
	return engines[engine]->list_networks(ret);
}

enum engine_reply engine_inspect_network(enum engine engine, const char *name,
					 struct engine_network **ret)
{
	return engines[engine]->inspect_network(name, ret);
}
