/* SPDX-License-Identifier: GPL-2.0-or-later */
/* rolling-update - see rolling-update.h */
#include "cli/services/rolling-update.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/services/drain.h"
#include "cli/services/task-readiness.h"
#include "host/engines/engine.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/subprocess.h"
#include "lib/base/memory.h"

#define POLL_MS 300 /* between two looks at a new task */

static volatile sig_atomic_t interrupted;

static void on_interrupt(int)
{
	interrupted = 1;
}

/* While a new task is tried, a signal must leave time to remove it. */
static void defer_interrupts(bool on)
{
	const struct sigaction action = { .sa_handler = on ? on_interrupt : SIG_DFL,
					  .sa_flags = SA_RESTART };

	(void)sigaction(SIGINT, &action, NULL);
	(void)sigaction(SIGTERM, &action, NULL);
}

static void print_progress(const struct rolling_update *u, unsigned int number, const char *what)
{
	if (!u->quiet)
		fprintf(stderr, "%s.%u: %s\n", u->set.service.name, number, what);
}

static int run_on_task(const struct rolling_update *u, const char *verb, unsigned int number,
		       struct err *e)
{
	return replica_run_engine(replica_build_command(&u->set.service, verb, number), NULL, e);
}

/* ---- a new task ------------------------------------------------------------ */

static int wait_until_ready(const struct rolling_update *u, unsigned int number, bool must_listen,
			    struct err *e)
{
	AUTO_JSON json_t *history = json_object();
	const struct new_task task = { &u->set, json_text(u->service, "id"), number, must_listen,
				       history };
	const unsigned int limit_s = u->start_s ?: UPDATE_PORT_WAIT_S;
	int64_t since = clock_ms();
	int r = TASK_AWAITS_PORT;

	while (!interrupted && (r = task_check_readiness(&task, e)) > TASK_READY) {
		if (r == TASK_AWAITS_CHECK && u->start_s == 0)
			since = clock_ms();
		if (clock_ms() - since >= 1000 * (int64_t)limit_s)
			return err_wrap(e, -ETIMEDOUT, "not ready after %u s (--start-timeout)",
					limit_s);
		(void)poll(NULL, 0, POLL_MS);
	}

	return interrupted ? err_msg(e, EINTR, "interrupted") : r;
}

/* The task is about to be removed, and its log with it. */
static void print_last_log_lines(const struct rolling_update *u, unsigned int number)
{
	AUTO_JSON json_t *command =
		replica_build_command(&u->set.service, "logs --tail 10", number);
	AUTO_FREE const char **argv = xcalloc(json_array_size(command) + 1, sizeof(*argv));
	AUTO(subprocess_result_clear) struct subprocess_result end = { 0 };

	for (size_t i = 0; i < json_array_size(command); i++)
		argv[i] = json_string_value(json_array_get(command, i));
	if (subprocess_run_within(argv, "", ENGINE_COMMAND_TIMEOUT_S, &end, NULL) < 0 ||
	    end.status != 0 || (!*end.output && !*end.errors))
		return;
	print_progress(u, number, "its log ends with:");
	if (!u->quiet)
		fprintf(stderr, "%s%s", end.output, end.errors);
}

/* Start a task that gets no connections, and wait until it is ready. */
static int try_new_task(struct rolling_update *u, unsigned int number, bool must_listen,
			struct err *e)
{
	AUTO_FREE char *name = replica_get_name(&u->set.service, number);
	int r;

	print_progress(u, number, "starting");
	if ((r = replica_set_store_progress(&u->set, "starting", number, e)) < 0 ||
	    (r = service_hold_container(u->set.env, name, true, e)) < 0 ||
	    (r = replica_run_engine(replica_build_run_command(&u->set.service, number), NULL, e)) <
		    0)
		return err_wrap(e, r, "cannot start %s", name);
	r = wait_until_ready(u, number, must_listen, e);
	if (r < 0 && !interrupted)
		print_last_log_lines(u, number);

	return r < 0 ? err_wrap(e, r, "new task %s", name) : 0;
}

static int store_new_command(struct rolling_update *u, struct err *e)
{
	return replica_set_store_command(&u->set, json_text(u->service, "id"),
					 json_text(u->service, "name"),
					 json_text(u->service, "network"), u->command, e);
}

/* Keep a task that is ready, and send it connections. */
static int new_handshake_task(struct rolling_update *u, unsigned int number, struct err *e)
{
	AUTO_FREE char *name = replica_get_name(&u->set.service, number);
	int r;

	if ((r = replica_set_store_progress(&u->set, "drained", number, e)) < 0 ||
	    (r = replica_set_store_progress(&u->set, "starting", 0, e)) < 0 ||
	    (r = store_new_command(u, e)) < 0 ||
	    (r = service_hold_container(u->set.env, name, false, e)) < 0 ||
	    (r = service_undrain_container(u->set.env, name, e)) < 0)
		return r;
	print_progress(u, number, "ready");

	return replica_set_store_progress(&u->set, "drained", 0, e);
}

/* Start an old task again.  Like a new one, it gets no connections while it starts. */
static int restart_task(struct rolling_update *u, unsigned int number, bool must_listen,
			struct err *e)
{
	AUTO_FREE char *name = replica_get_name(&u->set.service, number);
	struct err ignored = { 0 };
	int r;

	if ((r = replica_set_store_progress(&u->set, "drained", number, e)) < 0 ||
	    (r = service_hold_container(u->set.env, name, true, e)) < 0 ||
	    (r = run_on_task(u, "start", number, e)) < 0)
		return r;
	(void)wait_until_ready(u, number, must_listen, &ignored);

	return replica_set_recover(&u->set, e);
}

/* On failure the task is removed.  @stopped: an old task to start again then, or 0 */
static int add_task(struct rolling_update *u, bool must_listen, unsigned int stopped, struct err *e)
{
	unsigned int number = 1;
	struct err why = { 0 };
	int r;

	while (replica_list_has(u->set.running, number) || replica_list_has(u->set.ended, number))
		number++;
	defer_interrupts(true);
	r = try_new_task(u, number, must_listen, e);
	if (r == 0)
		r = new_handshake_task(u, number, e);
	else if (replica_set_recover(&u->set, &why) < 0 ||
		 (stopped && restart_task(u, stopped, must_listen, &why) < 0))
		notice_warn("%s", why.msg);
	else if (stopped)
		print_progress(u, stopped, "started again");
	defer_interrupts(false);

	return r == 0 && interrupted ? err_msg(e, EINTR, "interrupted") : r;
}

/* ---- an old task ----------------------------------------------------------- */

static int stop_task(struct rolling_update *u, unsigned int number, struct err *e)
{
	AUTO_FREE char *name = replica_get_name(&u->set.service, number);
	struct err why = { 0 };
	int r = replica_set_store_progress(&u->set, "drained", number, e);

	if (r < 0)
		return r;
	print_progress(u, number, "draining");
	if (service_drain_container(u->set.env, name, u->drain_s, &why) < 0)
		notice_warn("%s; stopping it anyway", why.msg);
	print_progress(u, number, "stopping");
	r = run_on_task(u, "stop", number, e);

	return r < 0 ? r : replica_set_store_progress(&u->set, "drained", 0, e);
}

/* ---- the update ------------------------------------------------------------ */

/* Remove the stopped tasks, which the engine has done already for those with --rm. */
static int remove_ended_tasks(struct rolling_update *u, struct err *e)
{
	int r = replica_set_list(&u->set, e);

	if (r == 0)
		r = replica_set_remove(&u->set, u->set.ended, e);
	for (size_t i = 0; r == 0 && i < json_array_size(u->set.ended); i++)
		print_progress(u, replica_number_at(u->set.ended, i), "removed");
	if (r == 0)
		(void)json_array_clear(u->set.ended);

	return r;
}

/*
 * Tasks that do not run stay until a new one is ready, so that a failed update deletes none of them.
 * But one that the engine keeps restarting must release its volume, port or address.
 */
static int stop_ended_tasks(const struct rolling_update *u, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < json_array_size(u->set.ended); i++)
		r = run_on_task(u, "stop", replica_number_at(u->set.ended, i), e);

	return r;
}

/* Add a task, remove one, or with stop-first replace one.  Return: 1; 0 if nothing is left to do. */
static int take_step(struct rolling_update *u, size_t replicas, struct err *e)
{
	const struct replica_set *set = &u->set;
	const size_t running = json_array_size(set->running), left = json_array_size(set->outdated);
	const unsigned int old = replica_number_at(set->outdated, left - 1);
	bool must_listen;
	int r;

	if (left == 0 && running >= replicas)
		return 0;
	if (running > replicas) {
		r = stop_task(u, old, e);
	} else {
		const bool replaces = u->stop_first && running == replicas;

		must_listen = old && task_is_listening(set, json_text(u->service, "id"), old);
		r = replaces ? stop_task(u, old, e) : 0;
		if (r == 0)
			r = add_task(u, must_listen, replaces ? old : 0, e);
	}
	if (r == 0)
		r = remove_ended_tasks(u, e);

	return r < 0 ? r : 1;
}

int rolling_update_prepare(const struct host_paths *env, struct rolling_update *u, struct err *e)
{
	const char *name = json_text(u->service, "name");
	struct replica_set *set = &u->set;
	int r = replica_set_open(env, json_text(u->service, "id"), name, set, e);

	if (r == 0 && !replica_commands_share_engine(set->service.command, u->command))
		return err_msg(e, EINVAL,
			       "cannot update %s: the words before `run` differ from those that "
			       "started its tasks; to change the engine, run heddle service scale "
			       "%s=0 first",
			       name, name);
	if (r == 0) {
		set->service.command = u->command;
		set->service.network = json_text(u->service, "network");
		r = replica_check_names(&set->service, e);
	}
	if (r == 0)
		r = replica_set_list(set, e);
	if (r == -ENOENT && !set->doc)
		r = 0;
	if (r == 0 && json_array_size(set->running) + json_array_size(set->ended) == 0 &&
	    replica_set_get_progress(set, "replicas") == 0)
		return err_msg(e, ENOENT,
			       "cannot update %s: heddle has started none of its tasks on this "
			       "host; run the command on their host, or start some with heddle "
			       "service scale %s=1 -- COMMAND",
			       name, name);

	return r;
}

/* Add to @e what the failure has left.  Return: @r. */
static int describe_failure(struct rolling_update *u, size_t replicas, int r, struct err *e)
{
	const struct err cause = *e;
	struct replica_set *set = &u->set;
	struct err why = { 0 };

	if (replica_set_recover(set, &why) < 0 || replica_set_list(set, &why) < 0)
		return r;
	/* Without the saved number, the next update would count a replaced task as well. */
	if (json_array_size(set->running) == replicas && json_array_size(set->ended) == 0)
		(void)replica_set_store_progress(set, "replicas", 0, &why);

	return err_msg(e, -r,
		       "the update of %s has stopped: %s; %zu old and %zu new tasks are running "
		       "here: run heddle service update again to continue, or with another command",
		       set->service.name, cause.msg, json_array_size(set->outdated),
		       json_array_size(set->running) - json_array_size(set->outdated));
}

int rolling_update_run(struct rolling_update *u, struct err *e)
{
	struct replica_set *set = &u->set;
	/* Stopped tasks count, so that an update can replace a version that crashes. */
	const size_t replicas =
		replica_set_get_progress(set, "replicas")
			?: json_array_size(set->running) + json_array_size(set->ended);
	size_t steps = 0;
	int r;

	if ((r = replica_set_store_progress(set, "replicas", (unsigned int)replicas, e)) < 0 ||
	    (r = replica_set_recover(set, e)) < 0 || (r = replica_set_list(set, e)) < 0 ||
	    (u->stop_first && (r = stop_ended_tasks(u, e)) < 0))
		return r;
	/* Each task takes at most two steps, unless new ones end after they were ready. */
	for (size_t limit = replicas + json_array_size(set->outdated);
	     (r = take_step(u, replicas, e)) > 0 && ++steps <= limit;)
		;
	if (r > 0)
		r = err_msg(e, EIO, "new tasks exit after they were ready");
	if (r == 0 && json_array_size(set->ended) > 0)
		r = remove_ended_tasks(u, e);
	if (r < 0)
		return describe_failure(u, replicas, r, e);
	if (!u->quiet)
		fprintf(stderr, "%s: %zu of %zu tasks on this host %s this command\n",
			set->service.name, replicas, replicas, steps > 0 ? "run" : "already run");
	r = store_new_command(u, e);

	return r < 0 ? r : replica_set_store_progress(set, "replicas", 0, e);
}

void rolling_update_clear(struct rolling_update *u)
{
	replica_set_clear(&u->set);
}
