/* SPDX-License-Identifier: GPL-2.0-or-later */
/* socket_activation_test - only open descriptors passed to this process are taken, and only once */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/socket-activation.h"

/* Open descriptors 3 and 4, close 5, and set the environment as systemd does. */
static void pass_two_fds(pid_t pid, const char *count)
{
	char text[16];

	assert_int_equal(dup2(STDERR_FILENO, 3), 3);
	assert_int_equal(dup2(STDERR_FILENO, 4), 4);
	(void)close(5);
	snprintf(text, sizeof(text), "%d", pid);
	assert_int_equal(setenv("LISTEN_PID", text, 1), 0);
	assert_int_equal(setenv("LISTEN_FDS", count, 1), 0);
	assert_int_equal(setenv("LISTEN_FDNAMES", "udp:tcp", 1), 0);
}

static void assert_environment_cleared(void)
{
	assert_null(getenv("LISTEN_PID"));
	assert_null(getenv("LISTEN_FDS"));
	assert_null(getenv("LISTEN_FDNAMES"));
}

static void takes_fds_and_names_once(void **state)
{
	char *names;

	(void)state;
	pass_two_fds(getpid(), "2");
	assert_int_equal(socket_activation_take_fds(&names), 2);
	assert_string_equal(names, "udp:tcp");
	free(names);
	assert_int_equal(fcntl(3, F_GETFD), FD_CLOEXEC);
	assert_int_equal(fcntl(4, F_GETFD), FD_CLOEXEC);
	assert_environment_cleared();
	assert_int_equal(socket_activation_take_fds(&names), 0);
	assert_null(names);
}

static void ignores_fds_of_another_process(void **state)
{
	char *names;

	(void)state;
	pass_two_fds(getpid() + 1, "2");
	assert_int_equal(socket_activation_take_fds(&names), 0);
	assert_null(names);
	assert_int_equal(fcntl(3, F_GETFD), 0);
	assert_environment_cleared();
}

static void counts_only_passed_and_open_fds(void **state)
{
	static const struct {
		const char *count;
		int expected;
	} cases[] = { { "1", 1 }, { "3", 2 },  { "99999999999999999999", 2 },
		      { "0", 0 }, { "-1", 0 }, { "2x", 0 },
		      { "", 0 } };

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		pass_two_fds(getpid(), cases[i].count);
		assert_int_equal(socket_activation_take_fds(NULL), cases[i].expected);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takes_fds_and_names_once),
		cmocka_unit_test(ignores_fds_of_another_process),
		cmocka_unit_test(counts_only_passed_and_open_fds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
