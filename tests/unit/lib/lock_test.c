/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The probe of a helper's lock.  Needs root, for the lock file in /run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/helper-daemon.h"
#include "lib/base/lock.h"

#define NAME "lock_test"

static void a_helper_runs_while_its_lock_is_held_in_either_mode(void **)
{
	int fd = lock_acquire(NAME, 0);

	assert_true(fd >= 0);
	assert_true(helper_is_running(NAME));
	assert_false(helper_is_running("another"));
	close(fd);
	assert_false(helper_is_running(NAME));
	fd = -1;
	assert_int_equal(lock_acquire_shared(&fd, NAME, 0), 0);
	assert_true(helper_is_running(NAME));
	close(fd);
}

static bool ever_seems_to_run(void)
{
	for (int i = 0; i < 20000; i++)
		if (helper_is_running(NAME))
			return true;

	return false;
}

/* A repair that saw a helper then would not start it. */
static void one_probe_does_not_take_another_for_the_helper(void **)
{
	const pid_t child = fork();
	int status;

	if (child == 0)
		_exit(ever_seems_to_run());
	assert_false(ever_seems_to_run());
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_helper_runs_while_its_lock_is_held_in_either_mode),
		cmocka_unit_test(one_probe_does_not_take_another_for_the_helper),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
