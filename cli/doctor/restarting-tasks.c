/* SPDX-License-Identifier: GPL-2.0-or-later */
/* restarting-tasks - the tasks that heddle has started here, and that their engine keeps restarting */
#include "cli/doctor/ask-engines.h"
#include "cli/doctor/cluster-checks.h"
#include "cli/doctor/doctor.h"
#include "cli/services/replica-command.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"

static void report_tasks_of_engine(struct doctor *d, enum engine engine, json_t *services)
{
	AUTO(engine_container_list_freep) struct engine_container_list *all = NULL, *tasks = NULL;
	AUTO_JSON json_t *ids = json_array();
	enum engine_reply reply = engine_list_containers(engine, ENGINE_ALL, &all);

	engine_container_foreach(all, container)
		if (json_object_get(container->labels, REPLICA_LABEL))
			(void)json_array_append_new(ids, json_string(container->id));
	if (reply == ENGINE_ANSWERED)
		reply = engine_inspect_containers(engine, ids, ENGINE_COMMAND_TIMEOUT_S, &tasks);
	(void)doctor_has_answer(d, engine, reply);
	engine_container_foreach(tasks, task)
		if ((task->is_running || task->is_restarting) &&
		    engine_container_count_recent_restarts(task) > 1) {
			const char *service = json_text(task->labels, REPLICA_LABEL);

			doctor_report(d, CAUSE_TASK_KEEPS_RESTARTING, task->name,
				      engine_get_command(engine), service);
			(void)json_array_append_new(services, json_string(service));
		}
}

json_t *doctor_report_restarting_tasks(struct doctor *d)
{
	AUTO_FREE char *saved_commands = xasprintf("%s/services", d->host_conf->state_dir);
	json_t *services = json_array();

	for (enum engine engine = 0; engine < N_ENGINES; engine++)
		if (geteuid() == 0 && access(saved_commands, F_OK) == 0 &&
		    engine_is_running(engine))
			report_tasks_of_engine(d, engine, services);

	return services;
}
