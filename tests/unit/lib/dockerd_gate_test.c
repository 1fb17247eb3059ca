/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dockerd_gate_test - when a client may connect to dockerd.  The test has a /run of its own, and a script
 * there plays systemctl.  Each client is a process, as a refusal is remembered.
 */
#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/unix-socket.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-gate.h"

#define ASKED "/run/asked" /* exists once systemctl has run */

static void write_file(const char *path, const char *text)
{
	FILE *f = fopen("/run/next", "w");

	assert_non_null(f);
	fputs(text, f);
	assert_int_equal(fchmod(fileno(f), 0700), 0);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(rename("/run/next", path), 0);
}

/* @job: the type of docker.service's job, or NULL */
static void set_units(const char *service, const char *job, const char *socket)
{
	AUTO_FREE char *script = xasprintf(
		"#!/bin/sh\n"
		"case $* in\n"
		"*list-jobs*) printf 'JOB UNIT TYPE STATE\\n7 docker.service %s waiting\\n' ;;\n"
		"*) printf 'SubState=%s\\nJob=%s\\n\\nSubState=%s\\nJob=\\n' ;;\n"
		"esac\n"
		": >" ASKED "\n",
		job ?: "", service, job ? "7" : "", socket);

	write_file("/run/bin/systemctl", script);
}

static int make_host(void **)
{
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	    mount("none", "/run", "tmpfs", 0, NULL) < 0 || mkdir("/run/bin", 0700) < 0)
		return -1;
	setenv("PATH", "/run/bin:/usr/bin:/bin", 1);

	return file_make_dirs(SYSTEMD_BOOTED_DIR, 0755);
}

/* The client's exit status is the errno of dockerd_gate_enter(). */
static pid_t start_client(int timeout_ms)
{
	const pid_t pid = fork();
	int pass;

	if (pid == 0)
		_exit(-dockerd_gate_enter(timeout_ms, &pass));

	return pid;
}

static int wait_for_client(pid_t pid)
{
	int status;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));

	return -WEXITSTATUS(status);
}

static int run_client(void)
{
	return wait_for_client(start_client(1));
}

static void systemds_state_decides(void **)
{
	static const struct {
		const char *service, *job, *socket;
		int expected;
	} cases[] = {
		{ "running", NULL, "running", 0 },
		{ "running", "reload", "running", 0 },
		{ "reload", "reload", "running", 0 },
		{ "start-post", "start", "running", 0 },
		{ "start-pre", "start", "listening", -ETIMEDOUT },
		{ "start", "start", "running", -ETIMEDOUT },
		{ "running", "stop", "running", -ESHUTDOWN },
		{ "running", "restart", "running", -ESHUTDOWN },
		{ "stop-sigterm", "stop", "running", -ESHUTDOWN },
		{ "stop-sigterm", NULL, "running", -ESHUTDOWN },
		{ "auto-restart", NULL, "listening", -ESHUTDOWN },
		{ "dead", NULL, "listening", -ESHUTDOWN },
		{ "failed", NULL, "listening", -ESHUTDOWN },
		{ "dead", NULL, "dead", 0 }, /* a dockerd of another unit */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		set_units(cases[i].service, cases[i].job, cases[i].socket);
		if (run_client() != cases[i].expected)
			fail_msg("case %zu: %s", i, cases[i].service);
	}
}

static void without_an_answer_from_systemd_the_pid_file_decides(void **)
{
	write_file("/run/bin/systemctl", "#!/bin/sh\nexit 1\n");
	assert_int_equal(run_client(), -ESHUTDOWN);
	write_file(DOCKERD_PIDFILE, "");
	assert_int_equal(run_client(), 0);
}

static void without_systemd_the_gate_is_open(void **)
{
	set_units("dead", NULL, "listening");
	assert_int_equal(rmdir(SYSTEMD_BOOTED_DIR), 0);
	assert_int_equal(run_client(), 0);
}

static void clients_wait_for_the_end_of_a_start(void **)
{
	static const struct {
		const char *service;
		int expected;
	} ends[] = { { "running", 0 }, { "stop-sigterm", -ESHUTDOWN } };

	for (size_t i = 0; i < ARRAY_SIZE(ends); i++) {
		pid_t clients[3];

		(void)unlink(ASKED);
		set_units("start", "start", "running");
		for (size_t k = 0; k < ARRAY_SIZE(clients); k++)
			clients[k] = start_client(60000);
		for (int ms = 0; ms < 60000 && access(ASKED, F_OK) < 0; ms += 10)
			(void)poll(NULL, 0, 10);
		set_units(ends[i].service, NULL, "running");
		for (size_t k = 0; k < ARRAY_SIZE(clients); k++)
			assert_int_equal(wait_for_client(clients[k]), ends[i].expected);
	}
}

static void the_watcher_vouches_until_its_idle_connection_ends(void **)
{
	int idle[2], pass;

	set_units("stop-sigterm", NULL, "running");
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, idle), 0);
	dockerd_gate_mark_ready(idle[0]);
	assert_int_equal(dockerd_gate_enter(1, &pass), 0);
	assert_int_equal(run_client(), 0);
	assert_int_equal(access(ASKED, F_OK), -1);
	close(idle[1]);
	assert_int_equal(dockerd_gate_enter(1, &pass), -ESHUTDOWN);
	dockerd_gate_unmark_ready();
	close(idle[0]);
	assert_int_equal(run_client(), -ESHUTDOWN);
}

static pid_t start_watcher(void)
{
	int ready[2];
	pid_t pid;
	char byte;

	assert_int_equal(pipe(ready), 0);
	pid = fork();
	if (pid == 0) {
		dockerd_gate_drain_on_sigterm();
		dockerd_gate_mark_ready(-1);
		close(ready[1]);
		(void)poll(NULL, 0, 60000);
		_exit(0);
	}
	close(ready[1]);
	assert_int_equal(read(ready[0], &byte, 1), 0);
	close(ready[0]);

	return pid;
}

/* The pass is never closed, so the watcher sleeps for its whole 2 s; a busy machine only adds to that. */
static void a_stopping_watcher_refuses_new_clients_and_waits_for_a_pass(void **)
{
	const pid_t watcher = start_watcher();
	AUTO_FD int pass = -1;
	int64_t start;
	int status;

	set_units("running", "stop", "running");
	assert_int_equal(dockerd_gate_enter(1, &pass), 0);
	start = clock_ms();
	assert_int_equal(kill(watcher, SIGTERM), 0);
	for (int i = 0; i < 1000 && run_client() == 0; i++)
		(void)poll(NULL, 0, 10);
	assert_int_equal(run_client(), -ESHUTDOWN);
	assert_int_equal(waitpid(watcher, &status, 0), watcher);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
	assert_true(clock_ms() - start >= 2000);
}

/* The last test, as it changes this process. */
static void only_a_typed_command_connects_to_a_stopped_dockerd(void **)
{
	AUTO_FD int listener = unix_socket_listen(DOCKERD_SOCKET, SOCK_STREAM);
	struct pollfd backlog = { .fd = listener, .events = POLLIN };
	AUTO_FD int client = -1;
	json_t *body = NULL;

	set_units("dead", NULL, "listening");
	dockerd_gate_set_interactive();
	assert_int_equal(dockerd_request(DOCKERD_SOCKET, "GET", "/x", NULL, 1, &body), -ETIMEDOUT);
	assert_int_equal(poll(&backlog, 1, 0), 1);
	client = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	assert_true(client >= 0);

	/* As in a command that the map runs. */
	dockerd_gate_set_unattended();
	dockerd_gate_set_interactive();
	assert_int_equal(dockerd_request(DOCKERD_SOCKET, "GET", "/x", NULL, 1, &body), -ESHUTDOWN);
	assert_int_equal(dockerd_open_idle(DOCKERD_SOCKET), -ESHUTDOWN);
	assert_int_equal(poll(&backlog, 1, 0), 0);
}

#define ON_HOST(test) cmocka_unit_test_setup(test, make_host)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ON_HOST(systemds_state_decides),
		ON_HOST(without_an_answer_from_systemd_the_pid_file_decides),
		ON_HOST(without_systemd_the_gate_is_open),
		ON_HOST(clients_wait_for_the_end_of_a_start),
		ON_HOST(the_watcher_vouches_until_its_idle_connection_ends),
		ON_HOST(a_stopping_watcher_refuses_new_clients_and_waits_for_a_pass),
		ON_HOST(only_a_typed_command_connects_to_a_stopped_dockerd),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
