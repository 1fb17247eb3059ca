/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle service logs: print the logs of a service's tasks, which each host's engine keeps. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/commands.h"
#include "cli/services/docker-logs.h"
#include "cli/services/prefixed-output.h"
#include "cli/services/replica-engine.h"
#include "cli/services/service-hosts.h"
#include "cli/services/service-request.h"
#include "host/base/progress-and-warnings.h"
#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"

/* The programs that print the logs. */
struct log_readers {
	struct log_options options;
	json_t *option_words;	 /* @options, which heddle and both engines spell alike */
	json_t *command_by_task; /* for this host's tasks */
	json_t *command_by_host; /* for the other hosts */
};

static void log_readers_clear(struct log_readers *readers)
{
	json_decref(readers->option_words);
	json_decref(readers->command_by_task);
	json_decref(readers->command_by_host);
}

/* @engine: only its command counts */
static void add_task(struct log_readers *readers, const struct replica_service *engine,
		     const char *name)
{
	json_t *command = replica_build_command(engine, "logs", readers->option_words);

	(void)json_array_append_new(command, json_string(name));
	(void)json_object_set_new(readers->command_by_task, name, command);
}

/* The stopped ones count too: their logs say why they have stopped. */
static void add_started_tasks(const struct host_conf *host_conf, const json_t *service,
			      struct log_readers *readers)
{
	AUTO(replica_set_clear) struct replica_set set = { 0 };
	struct err e = { 0 };

	if (replica_set_read(host_conf, json_text(service, "id"), json_text(service, "name"), &set,
			     NULL) < 0)
		return;
	if (replica_engine_list(&set, &e) < 0)
		notice_warn_failure(&e, "cannot list the tasks that heddle has started");
	for (size_t i = 0; i < json_array_size(set.tasks.all); i++)
		add_task(readers, &set.service, replica_name_at(set.tasks.all, i));
}

/* Add a task that Compose or the user has started.  Return: whether an engine knows it. */
static bool add_foreign_task(const json_t *task, struct log_readers *readers)
{
	static const enum engine engines[] = { ENGINE_DOCKER, ENGINE_PODMAN };
	AUTO_JSON json_t *command = NULL;

	for (size_t i = 0; i < ARRAY_SIZE(engines); i++) {
		AUTO(engine_container_freep) struct engine_container *container = NULL;
		struct replica_service engine = { 0 };

		json_decref(command);
		engine.command = command =
			json_pack("[s, s]", engine_get_command(engines[i]), "run");
		if (engine_is_running(engines[i]))
			container =
				replica_engine_inspect_one(&engine, json_text(task, "container"));
		if (container) {
			add_task(readers, &engine, container->name);
			return true;
		}
	}

	return false;
}

/* Return: enum command_exit. */
static int add_local_tasks(const struct host_conf *host_conf, const json_t *service,
			   struct log_readers *readers)
{
	const char *self = json_text(service_hosts_find_self(service), "name");
	int status = COMMAND_OK;

	add_started_tasks(host_conf, service, readers);
	JSON_EACH(task, json_object_get(service, "tasks")) {
		const char *name = json_text(task, "name");

		if (!json_text_is(task, "node", self) ||
		    json_object_get(readers->command_by_task, name) ||
		    add_foreign_task(task, readers))
			continue;
		notice_warn("task %s is left out: neither Docker nor Podman shows it to this user",
			    name);
		status = COMMAND_FAILED;
	}

	return status;
}

/* Name the hosts that are left out.  Return: enum command_exit. */
static int add_other_hosts(const struct host_conf *host_conf, const json_t *service,
			   bool is_for_all_hosts, struct log_readers *readers)
{
	AUTO_JSON json_t *hosts = service_hosts_select(service, 0), *left_out = json_array();
	AUTO_JSON json_t *words = json_pack("[s, s]", "logs", json_text(service, "id"));
	AUTO_FREE char *names = NULL;

	(void)json_array_extend(words, readers->option_words);
	JSON_EACH(host, hosts) {
		json_t *command = NULL;
		struct err e = { 0 };

		if (!is_for_all_hosts || !json_flag(host, "alive"))
			(void)json_array_append(left_out, host);
		else if (service_hosts_build_command(host_conf, host, words, &command, &e) < 0)
			return command_error(&e);
		else
			(void)json_object_set_new(readers->command_by_host, json_text(host, "name"),
						  command);
	}
	if (json_array_size(left_out) == 0)
		return COMMAND_OK;
	names = service_hosts_join_names(left_out);
	notice_advise(xasprintf("the tasks on %s are left out", names), "; ", "%s",
		      is_for_all_hosts ? "--all-hosts reaches only live hosts"
				       : "to include them, add --all-hosts");

	return is_for_all_hosts ? COMMAND_FAILED : COMMAND_OK;
}

/* Whether @command is Docker's client without an option such as --context. */
static bool is_for_local_dockerd(const json_t *command)
{
	return strcmp(basename(replica_name_at(command, 0)), "docker") == 0 &&
	       strcmp(replica_name_at(command, 1), "logs") == 0;
}

/* @self: this host's name; NULL if another host adds it.  Return: whether all have succeeded. */
static bool run_readers(const struct log_readers *readers, const char *self)
{
	AUTO_FREE struct prefixed_program *programs =
		xcalloc(json_object_size(readers->command_by_task) +
				json_object_size(readers->command_by_host) + 1,
			sizeof(*programs));
	AUTO_FREE char *query = docker_logs_format_query(&readers->options);
	size_t n = 0;

	JSON_EACH_MEMBER(name, command, readers->command_by_task)
		programs[n++] = (struct prefixed_program){
			command, .task = name, .host = self,
			.docker_query = is_for_local_dockerd(command) ? query : nullptr
		};
	JSON_EACH_MEMBER(name, command, readers->command_by_host)
		programs[n++] =
			(struct prefixed_program){ command, .host = name, .must_confirm = true };
	prefixed_output_run(programs, n);
	while (n > 0 && !programs[n - 1].has_failed)
		n--;

	return n == 0;
}

static int parse_tail(const struct command_option *o, const char *text, struct err *e)
{
	struct log_options *options = o->dest;
	const bool is_all = strcmp(text, "all") == 0;

	if (!is_all && decimal_parse(text, 0, INT32_MAX) < 0)
		return err_msg(e, EINVAL, "--tail %s: must be a number, or all", text);
	options->tail = is_all ? nullptr : text;

	return 0;
}

static int parse_since(const struct command_option *o, const char *text, struct err *e)
{
	struct log_options *options = o->dest;

	if (!escape_is_printable(text))
		return err_msg(e, EINVAL, "--since %s: not a time", text);
	options->since = text;

	return 0;
}

/* Return: a new array. */
static json_t *format_option_words(const struct log_options *options)
{
	json_t *words = json_array();

	if (options->follows)
		(void)json_array_append_new(words, json_string("--follow"));
	if (options->tail)
		(void)json_array_append_new(words, json_sprintf("--tail=%s", options->tail));
	if (options->since)
		(void)json_array_append_new(words, json_sprintf("--since=%s", options->since));
	if (options->has_timestamps)
		(void)json_array_append_new(words, json_string("--timestamps"));

	return words;
}

int command_service_logs(const struct host_conf *host_conf, struct command_line *line,
			 struct err *e)
{
	AUTO(log_readers_clear)
	struct log_readers readers = { .command_by_task = json_object(),
				       .command_by_host = json_object() };
	AUTO_JSON json_t *service = NULL;
	struct host_choice hosts = { 0 };
	const struct command_option options[] = {
		{ "follow", 'f', NULL, "Keep printing the new lines of the current tasks",
		  .flag = &readers.options.follows },
		{ "tail", 'n', "N", "Print only the last N lines of each task (all)",
		  .parse = parse_tail, .dest = &readers.options },
		{ "since", 0, "TIME", "Print only lines since a time, or a duration such as 10m",
		  .parse = parse_since, .dest = &readers.options },
		{ "timestamps", 't', NULL, "Print each line's time",
		  .flag = &readers.options.has_timestamps },
		{ "", .nested_options = service_hosts_options, .dest = &hosts },
		{ 0 },
	};
	const char *self;
	int r, status;

	command_parse_args(line, options, "SERVICE",
			   "Print the logs of a service's tasks on this host, each line after its "
			   "task and host.");
	if (line->json)
		command_exit_usage(line, "--json: logs are text");
	r = service_hosts_check_identity(host_conf, &hosts, e);
	if (r == 0)
		r = service_fetch(host_conf, line->argv[0], &service, e);
	if (r < 0)
		return r;
	readers.option_words = format_option_words(&readers.options);
	status = add_local_tasks(host_conf, service, &readers);
	if (!hosts.expected_node &&
	    add_other_hosts(host_conf, service, hosts.is_all, &readers) != COMMAND_OK)
		status = COMMAND_FAILED;
	self = hosts.expected_node ? NULL : json_text(service_hosts_find_self(service), "name");

	return run_readers(&readers, self) ? status : COMMAND_FAILED;
}
