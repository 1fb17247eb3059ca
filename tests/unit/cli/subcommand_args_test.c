/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subcommand_args_test - the advice that follows a permission error */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/print/subcommand-args.h"
#include "lib/base/err.h"

#define NOBODY 65534

static void assert_user_reads(enum err_reason reason, const char *message, const char *expected)
{
	char text[256] = "";
	int fds[2], status;
	struct err e = { 0 };
	pid_t pid;

	(void)err_set_reason(&e, err_msg(&e, EPERM, "%s", message), reason);
	assert_int_equal(pipe(fds), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		if (dup2(fds[1], STDERR_FILENO) < 0 || (geteuid() == 0 && seteuid(NOBODY) < 0))
			_exit(1);
		(void)command_error(&e);
		_exit(0);
	}
	close(fds[1]);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(read(fds[0], text, sizeof(text) - 1) >= 0);
	close(fds[0]);
	if (WIFEXITED(status) && WEXITSTATUS(status) == 1)
		skip(); /* a user namespace that maps only root */
	assert_string_equal(text, expected);
}

static void root_is_advised_once(void **state)
{
	(void)state;
	assert_user_reads(ERR_OTHER, "not permitted",
			  "heddle: not permitted: run heddle as root\n");
	assert_user_reads(ERR_NEEDS_ROOT, "run heddle why as root",
			  "heddle: run heddle why as root\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(root_is_advised_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
