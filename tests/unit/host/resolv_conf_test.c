/* SPDX-License-Identifier: GPL-2.0-or-later */
/* resolv_conf_test - name servers are appended to a container's resolv.conf.  Needs root. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/attachments/resolv-conf.h"
#include "lib/base/cleanup.h"
#include "tests/unit/lab.h"

/* Starts a process whose root is @root.  It ends when @ret_fd is closed. */
static pid_t start_container(const char *root, int *ret_fd)
{
	int pair[2];
	char byte;
	pid_t pid;

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		close(pair[0]);
		_exit(unshare(CLONE_NEWNS) < 0 || chroot(root) < 0 || write(pair[1], "", 1) != 1 ||
		      read(pair[1], &byte, 1) < 0);
	}
	close(pair[1]);
	assert_int_equal(read(pair[0], &byte, 1), 1);
	*ret_fd = pair[0];

	return pid;
}

static void a_last_line_without_a_newline_is_ended_first(void **state)
{
	AUTO_JSON json_t *dns = json_pack("{s:[s]}", "nameservers", "10.1.0.1");
	char root[] = "/tmp/heddle-resolv-XXXXXX", text[160];
	pid_t pid;
	int fd;

	(void)lab_nl(state);
	assert_non_null(mkdtemp(root));
	snprintf(text, sizeof(text),
		 "cd %s && mkdir etc && printf 'options ndots:1' >etc/resolv.conf", root);
	lab_expect(text, "");
	pid = start_container(root, &fd);
	snprintf(text, sizeof(text), "/proc/%d/ns/net", pid);
	assert_done(resolv_conf_append_rootless(text, dns, &lab_err));
	close(fd);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	snprintf(text, sizeof(text), "cat %s/etc/resolv.conf; rm -r %s", root, root);
	lab_expect(text, "options ndots:1\nnameserver 10.1.0.1\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_last_line_without_a_newline_is_ended_first,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
