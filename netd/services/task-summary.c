/* SPDX-License-Identifier: GPL-2.0-or-later */
/* task-summary - where a service's tasks run, in which images and states; see private.h */
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/network/feature-bits.h"
#include "netd/model/id-format.h"
#include "netd/services/private.h"
#include "overlay/members/member-profile.h"

#define TASKS_METRIC "heddle_netd_tasks"

/* Return: a new entry of "hosts"; NULL if the node has neither a command nor a task. */
static json_t *host_to_json(const struct service *s, const struct member *m,
			    const struct task *const *tasks, size_t n_tasks)
{
	const struct node_id *node = &m->profile->id;
	const bool has_command = saved_commands_exist(s, node);
	char id[NODE_ID_TEXT];
	int n = 0;

	for (size_t i = 0; i < n_tasks; i++)
		n += node_id_equal(&tasks[i]->node, node);
	if (n == 0 && !has_command)
		return NULL;

	return json_pack("{s:s, s:s, s:b, s:b, s:b, s:i}", "id", node_id_text(node, id), "name",
			 m->profile->name, "self", cluster_is_local_node(s->svcs->cluster, node),
			 "alive", m->state <= MEMBER_SUSPECT, "command", has_command, "tasks", n);
}

json_t *task_summary_list_hosts(const struct service *s)
{
	const struct members *members = gossip_members(cluster_gossip(s->svcs->cluster));
	size_t n_tasks;
	AUTO_FREE const struct task **tasks = tasks_of_service_sorted(s, &n_tasks);
	json_t *list = json_array();

	for (uint32_t i = 0; i < members_slot_count(members); i++) {
		const struct member *m = members_at(members, i);
		size_t at = json_array_size(list);
		json_t *host;

		if (!m->profile || m->state == MEMBER_LEFT)
			continue;
		host = host_to_json(s, m, tasks, n_tasks);
		while (host && at > 0 &&
		       strcmp(json_text(json_array_get(list, at - 1), "name"), m->profile->name) >
			       0)
			at--;
		(void)json_array_insert_new(list, at, host);
	}

	return list;
}

json_t *task_summary_list_images(const json_t *tasks)
{
	json_t *list = json_array();

	/* The tasks are sorted by node, so most repetitions are adjacent. */
	JSON_EACH(task, tasks) {
		AUTO_JSON json_t *image =
			json_pack("{s:s, s:s, s:s}", "node", json_text(task, "node"), "name",
				  json_text(task, "image"), "id", json_text(task, "imageID"));

		if (*json_text(image, "name") && !json_flag(task, "draining") &&
		    !json_equal(image, json_array_get(list, json_array_size(list) - 1)))
			(void)json_array_append(list, image);
	}

	return list;
}

static const char *get_task_state(const struct task *t)
{
	if (t->draining)
		return "draining";
	if (!task_node_is_live(t))
		return "lost";
	return task_is_healthy(t) ? "running" : task_health_status_name(t);
}

void task_summary_write_metrics(void *ctx, struct metrics_page *page)
{
	static const char *const states[] = { "running", "starting", "unhealthy", "draining",
					      "lost" };
	const struct services *svcs = ctx;

	metrics_write_header(page, TASKS_METRIC, METRIC_GAUGE,
			     "tasks that this node knows, by service and state");
	for (struct service *s = svcs->services; s; s = s->next) {
		AUTO_FREE const struct task **tasks = NULL;
		size_t n;

		tasks_reload_from_gossip(s);
		tasks = tasks_of_service_sorted(s, &n);
		for (size_t k = 0; s->is_name_winner && k < ARRAY_SIZE(states); k++) {
			uint32_t count = 0;

			for (size_t i = 0; i < n; i++)
				count += strcmp(get_task_state(tasks[i]), states[k]) == 0;
			metrics_write_sample(page, TASKS_METRIC, count,
					     "service=\"%s\",state=\"%s\"", s->name, states[k]);
		}
	}
}
