/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ask-engines - see ask-engines.h */
#include "cli/doctor/ask-engines.h"

#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "lib/docker/engine-container.h"

bool doctor_has_answer(struct doctor *d, enum engine engine, enum engine_reply reply)
{
	if (reply == ENGINE_SILENT)
		doctor_skip_check(d, engine_describe_silence(engine));

	return reply == ENGINE_ANSWERED;
}

/* The checks compare dockerd's answers with the driver's socket and records, which only root can open. */
static bool may_ask_docker(struct doctor *d)
{
	if (geteuid() != 0 && !d->is_cluster_status_command && engine_is_running(ENGINE_DOCKER))
		doctor_skip_check(d, "only root can compare Docker's state with heddle's");

	return geteuid() == 0;
}

struct engine_container_list *doctor_list_docker_containers(struct doctor *d,
							    enum engine_selection which)
{
	struct engine_container_list *list = NULL;

	if (may_ask_docker(d))
		(void)doctor_has_answer(d, ENGINE_DOCKER,
					engine_list_containers(ENGINE_DOCKER, which, &list));

	return list;
}

struct engine_network_list *doctor_list_docker_networks(struct doctor *d)
{
	struct engine_network_list *list = NULL;

	if (may_ask_docker(d))
		(void)doctor_has_answer(d, ENGINE_DOCKER,
					engine_list_networks(ENGINE_DOCKER, &list));

	return list;
}

const struct engine_container_list *doctor_list_running_once(struct doctor *d,
							     struct engine_container_list **cached)
{
	if (!*cached)
		*cached = doctor_list_docker_containers(d, ENGINE_RUNNING);
	if (!*cached)
		*cached = engine_container_list_from_ps(json_array());

	return *cached;
}

struct engine_container *doctor_inspect_docker_container(struct doctor *d, const char *id)
{
	struct engine_container *container = NULL;

	(void)doctor_has_answer(d, ENGINE_DOCKER, engine_inspect_docker_container(id, &container));

	return container;
}
