/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rolling_update_test - which tasks an update removes, with stand-ins for the engine, netd and the clock
 *
 * The tasks depend on a database, and are unhealthy or keep crashing while it is away.  A seed decides at
 * which calls of the engine it goes and returns, a task restarts, or the engine stops responding, which
 * leaves what a killed update leaves.  The engine checks every task that the update stops or removes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/services/drain.h"
#include "cli/services/replicas.h"
#include "cli/services/rolling-update.h"
#include "host/base/netd-request.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "tests/unit/seeds.h"

#define TASKS_MAX 64
#define START_MS  1000 /* until a task's first health check */

struct task {
	char id[16], name[16], image[16];
	json_t *labels;
	struct task *predecessor;
	int64_t started_ms;
	int restarts;
	int creator; /* the number of the command that has started it */
	bool exists, is_stopped, has_rm, was_ready;
};

static struct world {
	struct task tasks[TASKS_MAX];
	size_t n_tasks, replicas;
	unsigned int seed;
	unsigned short dice[3];
	int64_t now_ms;
	int command_number;
	const char *image; /* of the running update; NULL: there is none */
	bool force, stop_first, has_rm, has_name;
	bool has_events, is_database_away, crashes_without_database, is_engine_away;
	bool fails_at_stop; /* the database goes away when a task is stopped */
	char state_dir[32];
} world;

static size_t n_kept, n_taken_back; /* failed tasks that were once ready, over all seeds */

#define CHECK(condition)                                                                           \
	do {                                                                                       \
		if (!(condition))                                                                  \
			fail_msg("seed %u, command %d: %s", world.seed, world.command_number,      \
				 #condition);                                                      \
	} while (0)

/* Return: the first task from @t on that exists, or NULL. */
static struct task *find_next(struct task *t)
{
	while (t < world.tasks + world.n_tasks && !t->exists)
		t++;

	return t < world.tasks + world.n_tasks ? t : NULL;
}

static struct task *find_task(const char *ref)
{
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		if (strcmp(t->name, ref) == 0 || strcmp(t->id, ref) == 0)
			return t;

	return NULL;
}

static unsigned int roll(unsigned int sides)
{
	return (unsigned int)(nrand48(world.dice) >> 8) % sides;
}

/* Whether the engine is about to remove a task, because of --rm. */
static bool is_vanishing(const struct task *t)
{
	return t->is_stopped && t->has_rm;
}

static bool is_crashing(const struct task *t)
{
	return !t->is_stopped && !t->has_rm && world.is_database_away &&
	       world.crashes_without_database;
}

static const char *get_health(const struct task *t)
{
	if (world.now_ms < t->started_ms + START_MS)
		return "starting";

	return world.is_database_away ? "unhealthy" : "healthy";
}

/* Return: the number of tasks that can still serve.  @image: NULL for any */
static size_t count_tasks(const char *image)
{
	size_t n = 0;

	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		n += !is_vanishing(t) && (!image || strcmp(t->image, image) == 0);

	return n;
}

static void restart(struct task *t)
{
	t->restarts++;
	t->started_ms = ++world.now_ms;
}

static void end_outage(void)
{
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		if (is_crashing(t))
			restart(t);
	world.is_database_away = false;
}

static void let_events_happen(void)
{
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1)) {
		if (is_vanishing(t) && roll(4) == 0)
			t->exists = false;
		if (world.has_events && !t->is_stopped && !t->has_rm && roll(300) == 0)
			restart(t);
	}
	if (!world.has_events)
		return;
	if (world.is_database_away && roll(8) == 0)
		end_outage();
	else if (roll(50) == 0)
		world.is_database_away = true;
	world.is_engine_away |= roll(150) == 0;
}

/* ---- the engine ------------------------------------------------------------ */

static int run_task(const char *const *argv)
{
	struct task *t = &world.tasks[world.n_tasks];

	CHECK(world.n_tasks < TASKS_MAX);
	*t = (struct task){ .labels = json_object(),
			    .started_ms = world.now_ms,
			    .creator = world.command_number };
	snprintf(t->id, sizeof(t->id), "id%zu", world.n_tasks++);
	for (; argv[1]; argv++) {
		t->has_rm |= strcmp(argv[0], "--rm") == 0;
		if (strcmp(argv[0], "--name") == 0)
			snprintf(t->name, sizeof(t->name), "%s", argv[1]);
		if (strcmp(argv[0], "--label") == 0)
			json_object_setn_new(t->labels, argv[1], strcspn(argv[1], "="),
					     json_string(strchr(argv[1], '=') + 1));
	}
	snprintf(t->image, sizeof(t->image), "%s", argv[0]);
	t->predecessor = find_task(json_text(t->labels, "heddle.replaces"));
	t->exists = !find_task(t->name);

	return !t->exists;
}

static bool matches_filters(const struct task *t, const char *const *argv)
{
	char key[32], value[32];

	for (; *argv; argv++)
		if (sscanf(*argv, "label=%31[^=]=%31s", key, value) == 2 &&
		    strcmp(json_text(t->labels, key), value) != 0)
			return false;

	return true;
}

static void list_tasks(const char *const *argv, FILE *out)
{
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		if (matches_filters(t, argv))
			fprintf(out, "%s %s networks=web\n", t->name,
				t->is_stopped || is_crashing(t) ? "exited" : "running");
}

static int inspect_tasks(const char *const *refs, FILE *out)
{
	AUTO_JSON json_t *all = json_array();

	for (; *refs; refs++) {
		struct task *t = find_task(*refs);

		if (!t)
			return 1;
		t->was_ready |= !t->is_stopped && t->restarts == 0 &&
				strcmp(get_health(t), "healthy") == 0;
		json_array_append_new(all,
				      json_pack("{s:s, s:s, s:i, s:{s:b}, s:{s:O, s:{s:[s]}}, "
						"s:{s:b, s:b, s:o, s:{s:s}}}",
						"Id", t->id, "Name", t->name, "RestartCount",
						t->restarts, "HostConfig", "AutoRemove", t->has_rm,
						"Config", "Labels", t->labels, "Healthcheck",
						"Test", "CMD", "State", "Running", !t->is_stopped,
						"Restarting", is_crashing(t), "StartedAt",
						json_sprintf("%lld", (long long)t->started_ms),
						"Health", "Status", get_health(t)));
	}

	return json_dumpf(all, out, 0);
}

/* Whether the running update wants a task like this one. */
static bool is_new(const struct task *t)
{
	return world.force ? t->creator == world.command_number
			   : strcmp(t->image, world.image) == 0;
}

static bool has_ready_successor(const struct task *old)
{
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		if (t > old && t->was_ready && t->creator == world.command_number)
			return true;

	return false;
}

/* A task that was once ready is removed only if its predecessor or a successor takes its place. */
static void check_removal(const struct task *t)
{
	const struct task *old = t->predecessor;

	if (!world.image || !t->was_ready || t->has_rm)
		return;
	CHECK(count_tasks(NULL) > world.replicas);
	if (!is_new(t) || has_ready_successor(t))
		return;
	if (old && old->exists && !is_vanishing(old))
		n_taken_back++;
	else
		CHECK(count_tasks(world.image) > world.replicas);
}

static int stop_tasks(const char *const *names, bool removes)
{
	int status = 0;

	for (; *names; names++) {
		struct task *t = find_task(*names);

		status |= !t;
		if (!t)
			continue;
		if (removes)
			check_removal(t);
		/* With --rm, a stop is a removal. */
		if (t->has_rm && !t->is_stopped && t->was_ready && is_new(t))
			CHECK(t->predecessor && t->predecessor->exists &&
			      !t->predecessor->is_stopped);
		t->is_stopped = true;
		t->exists = !removes;
		world.is_database_away |= world.fails_at_stop;
	}

	return status;
}

static int change_task(const char *const *argv)
{
	struct task *t = find_task(argv[1]);

	if (!t || is_vanishing(t))
		return 1;
	if (strcmp(argv[0], "rename") == 0) {
		snprintf(t->name, sizeof(t->name), "%s", argv[2]);
	} else {
		t->is_stopped = false;
		t->started_ms = world.now_ms;
		t->restarts = 0;
	}

	return 0;
}

/* Return: the exit status. */
static int run_engine(const char *const *argv, FILE *out)
{
	let_events_happen();
	if (world.is_engine_away)
		return 1;
	if (strcmp(argv[0], "run") == 0)
		return run_task(argv);
	if (strcmp(argv[0], "container") == 0)
		return inspect_tasks(argv + 3, out);
	if (strcmp(argv[0], "stop") == 0)
		return stop_tasks(argv + 1, false);
	if (strcmp(argv[0], "rm") == 0)
		return stop_tasks(argv + 2, true);
	if (strcmp(argv[0], "start") == 0 || strcmp(argv[0], "rename") == 0)
		return change_task(argv);
	if (strcmp(argv[0], "ps") == 0)
		list_tasks(argv, out);

	return 0;
}

/* ---- what the linker puts in place of the real functions -------------------- */

static json_t *describe_service(void)
{
	json_t *tasks = json_array();

	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		if (!t->is_stopped)
			json_array_append_new(tasks, json_pack("{s:s, s:s}", "container", t->id,
							       "name", t->name));

	return json_pack("{s:s, s:s, s:s, s:b, s:o}", "id", "1", "name", "app", "network", "web",
			 "engineHealth", true, "tasks", tasks);
}

/* NOLINTBEGIN(bugprone-reserved-identifier) */
typeof(subprocess_run_within) __wrap_subprocess_run_within;
typeof(netd_request_send) __wrap_netd_request_send;
typeof(drain_wait_within) __wrap_drain_wait_within;
typeof(lock_acquire) __wrap_lock_acquire;
int __wrap_clock_gettime(clockid_t clock, struct timespec *ret);
int __wrap_poll(struct pollfd *fds, nfds_t n, int timeout_ms);
int __wrap_fsync(int fd);

int __wrap_subprocess_run_within(const char *const argv[], const char *, int,
				 struct subprocess_result *ret, struct err *)
{
	size_t size;
	FILE *out = open_memstream(&ret->output, &size);

	ret->status = run_engine(argv + 1, out);
	ret->stderr_text = xstrdup("");

	return fclose(out);
}

int __wrap_netd_request_send(const struct host_conf *, const char *method, json_t *params, int,
			     json_t **ret, struct err *)
{
	json_decref(params);
	if (ret && strcmp(method, "service.inspect") == 0)
		*ret = describe_service();
	else if (ret)
		*ret = json_pack("{s:b, s:[]}", "programmed", true, "endpoints");

	return 0;
}

int __wrap_drain_wait_within(const struct host_conf *, const char *, const json_t *,
			     const struct drain_limit *limit, struct err *e)
{
	world.now_ms += 2000;

	return limit->check_cancelled(limit->ctx, e) < 0 ? -ECANCELED : 0;
}

int __wrap_lock_acquire(const char *, int)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

int __wrap_clock_gettime(clockid_t, struct timespec *ret)
{
	*ret = (struct timespec){ world.now_ms / 1000, world.now_ms % 1000 * 1000000 };

	return 0;
}

int __wrap_poll(struct pollfd *, nfds_t, int timeout_ms)
{
	world.now_ms += timeout_ms;

	return 0;
}

int __wrap_fsync(int)
{
	return 0;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- the tests ------------------------------------------------------------- */

static json_t *make_command(const char *image)
{
	return json_pack("[s, s, s*, s*, s*, s]", "engine", "run", world.has_rm ? "--rm" : NULL,
			 world.has_name ? "--name" : NULL, world.has_name ? "front" : NULL, image);
}

static void scale(size_t count, const char *image)
{
	const struct host_conf host_conf = { .state_dir = world.state_dir };
	AUTO_JSON json_t *service = describe_service(), *command = make_command(image);
	struct err e = { 0 };

	world.replicas = count;
	assert_int_equal(replicas_scale(&host_conf, service, command, (unsigned int)count, 0,
					REPLICAS_DETACH, &e),
			 0);
	world.now_ms += START_MS;
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		t->was_ready = true;
}

static int update(const char *image)
{
	const struct host_conf host_conf = { .state_dir = world.state_dir };
	AUTO_JSON json_t *service = describe_service(), *command = make_command(image);
	AUTO(rolling_update_clear)
	struct rolling_update u = { .service_inspect = service,
				    .command = command,
				    .force = world.force,
				    .order = world.stop_first ? "stop-first" : "start-first",
				    .drain_timeout_s = 60,
				    .quiet = true };
	struct err e = { 0 };
	int r;

	world.command_number++;
	world.image = image;
	r = rolling_update_prepare(&host_conf, &u, &e);
	if (r == 0)
		r = rolling_update_run(&u, &e);
	if (r < 0 && !world.is_engine_away) {
		for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
			CHECK(t->was_ready || t->creator != world.command_number);
		for (size_t i = 0; i < json_array_size(u.new_task_watch.failed_names); i++)
			n_kept += find_task(replica_name_at(u.new_task_watch.failed_names, i)) !=
				  NULL;
	}
	world.is_engine_away = false;
	world.image = NULL;

	return r;
}

static void begin(unsigned int seed)
{
	world = (struct world){ .seed = seed,
				.dice = { (unsigned short)seed, (unsigned short)seed,
					  (unsigned short)seed },
				.now_ms = 1,
				.state_dir = "/tmp/rolling-update-XXXXXX" };
	assert_non_null(mkdtemp(world.state_dir));
}

static int remove_file(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

static void end(void)
{
	for (size_t i = 0; i < world.n_tasks; i++)
		json_decref(world.tasks[i].labels);
	assert_int_equal(nftw(world.state_dir, remove_file, 4, FTW_DEPTH | FTW_PHYS), 0);
}

static void run_seed(unsigned int seed)
{
	const char *last;

	begin(seed);
	world.stop_first = seed % 2;
	world.force = roll(3) == 0;
	world.has_rm = roll(3) == 0;
	world.has_name = world.stop_first && roll(4) == 0;
	world.crashes_without_database = roll(2);
	scale(world.has_name ? 1 : 1 + roll(3), "v1");

	world.has_events = true;
	for (int i = 0; i < 4; i++) {
		(void)update(i > 0 && roll(4) == 0 ? "v1" : "v2");
		if (roll(2))
			end_outage();
	}

	/* Once nothing fails any more, both a repetition and a rollback succeed. */
	world.has_events = false;
	end_outage();
	last = roll(2) ? "v1" : "v2";
	CHECK(update(last) == 0);
	CHECK(count_tasks(last) >= world.replicas && count_tasks(last) == count_tasks(NULL));
	for (struct task *t = find_next(world.tasks); t; t = find_next(t + 1))
		CHECK(!world.force || is_vanishing(t) || t->creator == world.command_number);
	end();
}

static void a_failed_update_keeps_the_tasks_that_have_no_predecessor(void **)
{
	for (unsigned int seed = 1; seed <= SEED_COUNT(200); seed++)
		run_seed(seed);
	assert_true(n_kept > 0 && n_taken_back > 0);
}

static void the_only_task_survives_an_outage_during_the_stop_of_its_predecessor(void **)
{
	begin(0);
	world.has_rm = true;
	scale(1, "v1");
	world.fails_at_stop = true;
	assert_int_equal(update("v2"), -EIO);
	assert_int_equal(update("v2"), -EIO);
	assert_int_equal(count_tasks("v2"), 1);
	end();
}

static void a_failed_task_gives_way_to_a_predecessor_that_is_only_stopped(void **)
{
	begin(0);
	scale(1, "v1");
	world.fails_at_stop = true;
	assert_int_equal(update("v2"), -EIO);
	assert_int_equal(count_tasks("v2"), 0);
	assert_false(find_task("app.1")->is_stopped);
	end();
}

static void a_restart_before_the_update_does_not_count(void **)
{
	begin(0);
	scale(1, "v1");
	scale(2, "v2");
	restart(find_task("app.2"));
	assert_int_equal(update("v2"), 0);
	assert_true(world.tasks[1].exists);
	assert_int_equal(count_tasks("v2"), 2);
	end();
}

static void a_failed_task_that_scale_has_started_is_kept_until_a_rollback(void **)
{
	begin(0);
	scale(1, "v1");
	scale(2, "v2");
	world.is_database_away = true;
	assert_int_equal(update("v2"), -EIO);
	assert_int_equal(count_tasks("v2"), 1);
	end_outage();
	assert_int_equal(update("v1"), 0);
	assert_int_equal(count_tasks("v1"), 2);
	assert_int_equal(count_tasks("v2"), 0);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_update_keeps_the_tasks_that_have_no_predecessor),
		cmocka_unit_test(
			the_only_task_survives_an_outage_during_the_stop_of_its_predecessor),
		cmocka_unit_test(a_failed_task_gives_way_to_a_predecessor_that_is_only_stopped),
		cmocka_unit_test(a_restart_before_the_update_does_not_count),
		cmocka_unit_test(a_failed_task_that_scale_has_started_is_kept_until_a_rollback),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
