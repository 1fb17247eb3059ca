/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-changes - see service-changes.h */
#include "cli/services/service-changes.h"

#include "cli/print/changes.h"
#include "cli/services/rolling-update.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

/* Return: a new object, in which "8080/tcp" has a value such as "target=80,mode=ingress". */
static json_t *index_ports(const json_t *service)
{
	json_t *ports = json_object();

	JSON_EACH(port, json_object_get(service, "ports")) {
		const char *ip = json_text(port, "hostIP");
		AUTO_FREE char *key = xasprintf("%d/%s", (int)json_int(port, "publishedPort"),
						json_text(port, "protocol"));

		json_object_set_new(ports, key,
				    json_sprintf("target=%d,mode=%s%s%s",
						 (int)json_int(port, "targetPort"),
						 json_text(port, "publishMode"),
						 *ip ? ",host_ip=" : "", ip));
	}

	return ports;
}

/* Return: for free(); NULL for no @value. */
static char *format_value(const json_t *value)
{
	if (json_is_string(value))
		return xstrdup(json_string_value(value));
	return value ? json_dumps(value, JSON_ENCODE_ANY) : nullptr;
}

static void compare(json_t *changes, const char *setting, const char *name, const json_t *before,
		    const json_t *after)
{
	AUTO_FREE char *from = format_value(before), *to = format_value(after);

	changes_add(changes, setting, name, from, to);
}

static void compare_members(json_t *changes, const char *setting, json_t *before, json_t *after)
{
	JSON_EACH_MEMBER(key, value, before)
		compare(changes, setting, key, value, json_object_get(after, key));
	JSON_EACH_MEMBER(key, value, after)
		if (!json_object_get(before, key))
			compare(changes, setting, key, nullptr, value);
}

void service_changes_add_settings(json_t *changes, const json_t *before, const json_t *after)
{
	static const char *const switches[][2] = { { "affinity", "affinity" },
						   { "prefer-local", "preferLocal" },
						   { "engine-health", "engineHealth" } };
	AUTO_JSON json_t *old_ports = index_ports(before), *new_ports = index_ports(after);

	compare_members(changes, "port", old_ports, new_ports);
	compare_members(changes, "label", json_object_get(before, "labels"),
			json_object_get(after, "labels"));
	if (!before)
		return;
	compare_members(changes, "health", json_object_get(before, "health"),
			json_object_get(after, "health"));
	for (size_t i = 0; i < ARRAY_SIZE(switches); i++)
		compare(changes, switches[i][0], nullptr, json_object_get(before, switches[i][1]),
			json_object_get(after, switches[i][1]));
}

static void compare_counts(json_t *changes, const char *name, size_t before, size_t after)
{
	AUTO_FREE char *from = xasprintf("%zu", before), *to = xasprintf("%zu", after);

	changes_add(changes, "tasks", name, from, to);
}

void service_changes_add_tasks(json_t *changes, const struct rolling_update *u, size_t count)
{
	const struct replica_set *set = &u->replica_set;
	const json_t *saved = json_object_get(set->stored_json, "command");

	if (!json_equal(saved, set->service.command))
		changes_add(changes, "command", nullptr, saved ? "saved" : nullptr, "given");
	compare_counts(changes, "outdated", json_array_size(set->outdated_running_tasks), 0);
	compare_counts(changes, "stopped", json_array_size(set->tasks.stopped), 0);
	compare_counts(changes, "running", json_array_size(set->tasks.running), count);
}

void service_changes_print(const struct command_line *line, const json_t *service, json_t *changes,
			   const struct rolling_update *u, const char *result)
{
	const struct replica_set *set = &u->replica_set;
	const char *image = set->would_pull ? replica_get_image(set->service.command) : nullptr;
	AUTO_JSON json_t *all = json_pack("{s:O*, s:s, s:b, s:O, s:s*}", "Id",
					  json_object_get(service, "id"), "service",
					  json_text(service, "name"), "dryRun", line->dry_run,
					  "changes", changes, "wouldPull", image);

	if (line->json) {
		command_print_json(all, JSON_COMPACT);
	} else if (!line->dry_run) {
		changes_print(stderr, line, changes);
		puts(result);
	} else {
		changes_print(stdout, line, changes);
		if (json_array_size(changes) == 0)
			escape_print_line(stdout, "service %s already has these settings",
					  json_text(service, "name"));
		if (image)
			escape_print_line(stdout, "would pull %s", image);
	}
	fflush(stdout);
}
