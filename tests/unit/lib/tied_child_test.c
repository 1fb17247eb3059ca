/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tied_child_test - what a tied child inherits, and how it ends with its parent
 *
 * The test is a subreaper, so it can wait for a child whose parent has exited.
 */
#include "lib/base/tied-child.h"

#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define GIVE_UP_S 120 /* after which SIGALRM ends a child that has survived */

enum parent_exit { AFTER_SIGNAL_IS_SET, BEFORE_SIGNAL_IS_SET };

static int wait_for_status(pid_t pid)
{
	int status;

	assert_true(waitpid(pid, &status, 0) > 0);

	return status;
}

/* Holds this process until the test continues it. */
static void stop_self(void)
{
	raise(SIGSTOP);
}

/* Waits for a signal.  Exits with 0 if it has received a deferred signal. */
static void run_child(const struct tied_child *child, enum parent_exit when)
{
	sigset_t blocked;

	alarm(GIVE_UP_S);
	if (when == AFTER_SIGNAL_IS_SET)
		stop_self();
	sigprocmask(SIG_BLOCK, NULL, &blocked);
	_exit(sigwaitinfo(&blocked, NULL) == child->death_signal ? 0 : 2);
}

/* Returns the wait status of a tied child whose parent exits while the child is stopped. */
static int run_orphan(const struct tied_child *child, enum parent_exit when)
{
	pid_t parent, orphan;
	int ends[2];

	assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
	assert_int_equal(pipe(ends), 0);
	parent = fork();
	if (parent == 0) {
		if (when == BEFORE_SIGNAL_IS_SET)
			pthread_atfork(NULL, NULL, stop_self);
		orphan = tied_child_fork(child);
		if (orphan == 0)
			run_child(child, when);
		_exit(orphan < 0 || waitpid(orphan, NULL, WUNTRACED) != orphan ||
		      write(ends[1], &orphan, sizeof(orphan)) < 0);
	}
	assert_int_equal(wait_for_status(parent), 0);
	assert_int_equal(read(ends[0], &orphan, sizeof(orphan)), sizeof(orphan));
	close(ends[0]);
	close(ends[1]);
	kill(orphan, SIGCONT);

	return wait_for_status(orphan);
}

static void the_child_dies_of_its_signal(void **)
{
	static const int signals[] = { SIGKILL, SIGTERM };

	for (size_t i = 0; i < 2; i++) {
		const struct tied_child child = { .death_signal = signals[i] };

		assert_int_equal(run_orphan(&child, AFTER_SIGNAL_IS_SET),
				 W_EXITCODE(0, signals[i]));
	}
}

static void the_child_exits_if_its_parent_is_already_gone(void **)
{
	const struct tied_child child = { .death_signal = SIGTERM };

	assert_int_equal(run_orphan(&child, BEFORE_SIGNAL_IS_SET), W_EXITCODE(EXIT_FAILURE, 0));
}

static void a_deferred_signal_stays_pending(void **)
{
	const struct tied_child child = { .death_signal = SIGUSR2, .defers_death_signal = true };

	assert_int_equal(run_orphan(&child, AFTER_SIGNAL_IS_SET), 0);
	assert_int_equal(run_orphan(&child, BEFORE_SIGNAL_IS_SET), 0);
}

static void the_child_has_its_name_and_the_parents_mask_and_descriptors(void **)
{
	struct {
		char name[16];
		sigset_t mask;
	} report = { 0 };
	sigset_t mask, saved;
	int ends[2];
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	sigemptyset(&mask);
	sigaddset(&mask, SIGHUP);
	sigprocmask(SIG_SETMASK, &mask, &saved);
	pid = tied_child_fork(&(struct tied_child){ .death_signal = SIGTERM, .name = "worker" });
	if (pid == 0) {
		prctl(PR_GET_NAME, report.name);
		sigprocmask(SIG_BLOCK, NULL, &report.mask);
		_exit(write(ends[1], &report, sizeof(report)) < 0);
	}
	sigprocmask(SIG_SETMASK, &saved, NULL);
	close(ends[1]);
	assert_int_equal(wait_for_status(pid), 0);
	assert_int_equal(read(ends[0], &report, sizeof(report)), sizeof(report));
	close(ends[0]);
	assert_string_equal(report.name, "worker");
	assert_true(sigismember(&report.mask, SIGHUP));
	assert_false(sigismember(&report.mask, SIGTERM));
}

static void a_child_in_another_pid_namespace_is_no_orphan(void **)
{
	const pid_t parent = fork();

	if (parent == 0) {
		int status;
		pid_t pid;

		if (unshare(CLONE_NEWPID) < 0)
			_exit(2);
		pid = tied_child_fork(&(struct tied_child){ .death_signal = SIGKILL });
		if (pid == 0)
			_exit(getppid() != 0);
		_exit(pid < 0 || waitpid(pid, &status, 0) != pid || status != 0);
	}
	assert_int_equal(wait_for_status(parent), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_child_dies_of_its_signal),
		cmocka_unit_test(the_child_exits_if_its_parent_is_already_gone),
		cmocka_unit_test(a_deferred_signal_stays_pending),
		cmocka_unit_test(the_child_has_its_name_and_the_parents_mask_and_descriptors),
		cmocka_unit_test(a_child_in_another_pid_namespace_is_no_orphan),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
