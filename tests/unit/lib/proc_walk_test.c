/* SPDX-License-Identifier: GPL-2.0-or-later */
/* proc_walk_test - the walk over /proc, and which processes count as a namespace's.  Needs root. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/kernel/proc-walk.h"

/* Each child sends a byte to ends[0] when it has its name, and exits when that end is closed. */
static int ends[2], netns;

/* This process leaves the new namespace again, so that only its children are inside. */
static int setup(void **)
{
	AUTO_FD int own = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0 ||
	    unshare(CLONE_NEWNET) < 0)
		return -1;
	netns = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);

	return setns(own, CLONE_NEWNET);
}

static int teardown(void **)
{
	close(ends[0]);
	close(ends[1]);
	close(netns);
	while (wait(NULL) > 0)
		;

	return 0;
}

/* This program has heddle's ELF note. */
[[noreturn]] static void run_as_heddle(const char *name)
{
	char byte = 0;

	(void)prctl(PR_SET_NAME, name);
	_exit(write(ends[1], &byte, 1) != 1 || read(ends[1], &byte, 1) != 0);
}

[[noreturn]] static void run_as_shell(const char *name)
{
	(void)dup2(ends[1], STDIN_FILENO);
	(void)dup2(ends[1], STDOUT_FILENO);
	execl("/bin/sh", "sh", "-c", "printf %s $0 >/proc/self/comm; echo; read x", name, NULL);
	_exit(1);
}

/* Both parent and child have @name, and only the child is in a new PID namespace. */
[[noreturn]] static void run_in_pid_namespace(const char *name)
{
	(void)prctl(PR_SET_NAME, name);
	if (unshare(CLONE_NEWPID) == 0 && fork() == 0)
		run_as_heddle(name);
	_exit(wait(NULL) < 0 && write(ends[1], "", 1) != 1);
}

static pid_t start(void (*run)(const char *name), const char *name)
{
	const pid_t pid = fork();
	char byte;

	if (pid == 0) {
		close(ends[0]);
		(void)setns(netns, CLONE_NEWNET);
		run(name);
	}
	assert_true(pid > 0);
	assert_int_equal(read(ends[0], &byte, 1), 1);

	return pid;
}

/* Return: the namespace's only process. */
static pid_t get_only_pid(void)
{
	AUTO_FREE pid_t *pids = NULL;

	assert_int_equal(proc_list_netns_pids(netns, &pids), 1);

	return pids[0];
}

static void the_walk_has_each_process_once(void **)
{
	const pid_t child = start(run_as_heddle, "app");
	AUTO_DIR DIR *proc = opendir("/proc");
	pid_t last = 0;
	int found = 0;

	for (pid_t pid; (pid = proc_next_pid(proc)); last = pid) {
		assert_true(pid > last);
		found += pid == getpid() || pid == child;
	}
	assert_int_equal(found, 2);
	assert_int_equal(proc_next_pid(NULL), 0);
}

static void a_link_is_compared_by_its_target(void **)
{
	const pid_t child = start(run_as_heddle, "app");
	struct statx net;

	assert_int_equal(statx(netns, "", AT_EMPTY_PATH, STATX_INO, &net), 0);
	assert_true(proc_is_link_to(child, "ns/net", &net));
	assert_false(proc_is_link_to(child, "root", &net));
	assert_false(proc_is_link_to(getpid(), "ns/net", &net));
	assert_false(proc_is_link_to(0, "ns/net", &net));
}

static void helpers_are_not_listed(void **)
{
	AUTO_FREE pid_t *pids = NULL;
	pid_t app;

	start(run_as_heddle, "heddle-resolver");
	start(run_as_heddle, "dhcp-client");
	start(run_as_heddle, "dhcp");
	assert_int_equal(proc_list_netns_pids(netns, &pids), 0);
	assert_null(pids);
	app = start(run_as_shell, "app");
	assert_int_equal(get_only_pid(), app);
	assert_int_equal(proc_list_netns_pids(-1, &pids), 0);
}

static void another_program_with_a_helpers_name_is_listed(void **)
{
	const pid_t pid = start(run_as_shell, "heddle-resolver");

	assert_int_equal(get_only_pid(), pid);
}

static void a_containers_own_heddle_is_listed(void **)
{
	const pid_t outside = start(run_in_pid_namespace, "dhcp-client");

	assert_int_not_equal(get_only_pid(), outside);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_walk_has_each_process_once),
		TEST(a_link_is_compared_by_its_target),
		TEST(helpers_are_not_listed),
		TEST(another_program_with_a_helpers_name_is_listed),
		TEST(a_containers_own_heddle_is_listed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
