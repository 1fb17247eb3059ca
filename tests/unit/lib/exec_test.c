/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * exec_test - plugin timeouts and processes that a plugin leaves behind
 *
 * See also ipam/delegate_test.
 */
#include "lib/cni/exec.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"

struct lab {
	char dir[64], path[80];
	struct exec exec;
	struct err err;
};

static int lab_setup(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	snprintf(lab->dir, sizeof(lab->dir), "/tmp/exec_test.XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	snprintf(lab->path, sizeof(lab->path), "%s/plugin", lab->dir);
	lab->exec = (struct exec){ .path = lab->path, .name = "plugin", .config = "" };
	*state = lab;

	return 0;
}

static int lab_teardown(void **state)
{
	struct lab *lab = *state;

	(void)unlink(lab->path);
	assert_int_equal(rmdir(lab->dir), 0);
	free(lab);

	return 0;
}

static void install_plugin(const struct lab *lab, const char *script)
{
	FILE *f = fopen(lab->path, "we");

	assert_non_null(f);
	fprintf(f, "#!/bin/sh\n%s", script);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(chmod(lab->path, 0755), 0);
}

static void a_plugin_that_exceeds_its_timeout_is_killed(void **state)
{
	struct lab *lab = *state;
	int64_t start = clock_ms();

	install_plugin(lab, "exec sleep 60\n");
	lab->exec.timeout_ms = 50;
	assert_int_equal(exec_plugin(&lab->exec, NULL, NULL, &lab->err), -ETIMEDOUT);
	assert_non_null(strstr(lab->err.msg, "plugin did not exit within"));
	assert_true(clock_ms() - start < 30 * 1000);
}

static void an_error_without_a_message_gets_a_default_one(void **state)
{
	struct lab *lab = *state;

	install_plugin(lab, "echo '{\"code\": 11, \"msg\": \"\"}'\nexit 1\n");
	lab->exec.timeout_ms = 30 * 1000;
	assert_int_equal(exec_plugin(&lab->exec, NULL, NULL, &lab->err), -EAGAIN);
	assert_string_equal(lab->err.msg, "plugin: error 11, with no message");
}

static void a_plugin_with_a_closed_output_is_killed_after_its_timeout(void **state)
{
	struct lab *lab = *state;

	install_plugin(lab, "exec sleep 60 >&-\n");
	lab->exec.timeout_ms = 50;
	assert_int_equal(exec_plugin(&lab->exec, NULL, NULL, &lab->err), -ETIMEDOUT);
}

/* The background process holds the pipe open; its PID is printed before the plugin exits. */
static void a_process_left_behind_is_not_waited_for(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE char *text = NULL;
	size_t len;

	install_plugin(lab, "sleep 60 &\necho $!\n");
	assert_int_equal(exec_plugin(&lab->exec, &text, &len, &lab->err), 0);
	assert_true(len > 0);
	text[len - 1] = '\0';
	assert_int_equal(kill(atoi(text), SIGKILL), 0);
}

/* Docker has renamed the interface, but the delegate's leases are keyed by the original name. */
static void a_delegate_gets_the_original_ifname(void **state)
{
	struct lab *lab = *state;
	const struct cni_request rq = { .ifname = "eth1", .ifname_at_add = "hd0", .conf_text = "" };
	AUTO_FREE char *text = NULL;
	size_t len;

	install_plugin(lab, "printf %s \"$CNI_IFNAME\"\n");
	assert_int_equal(exec_delegate(&rq, lab->path, "plugin", CNI_DEL, &text, &len, &lab->err),
			 0);
	assert_int_equal(len, 3);
	assert_memory_equal(text, "hd0", 3);
}

static void heddles_variables_replace_inherited_ones(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE char *text = NULL;
	size_t len;

	install_plugin(lab,
		       "printf %s \"$HEDDLE_STRICT_CHECK,$HEDDLE_INSIDE,${HEDDLE_BARE-unset}\"\n");
	lab->exec.env =
		(struct plugin_env){ .strict_check = true, .ifname_given_by_dockerd = "eth1" };
	assert_int_equal(setenv("HEDDLE_BARE", "1", 1), 0);
	assert_int_equal(exec_plugin(&lab->exec, &text, &len, &lab->err), 0);
	assert_int_equal(unsetenv("HEDDLE_BARE"), 0);
	assert_int_equal(len, strlen("1,eth1,unset"));
	assert_memory_equal(text, "1,eth1,unset", len);
}

static void the_whole_output_of_a_plugin_is_read(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE char *text = NULL;
	size_t len;

	install_plugin(lab, "exec head -c 300000 /dev/zero\n");
	assert_int_equal(exec_plugin(&lab->exec, &text, &len, &lab->err), 0);
	assert_int_equal(len, 300000);
}

static void a_plugin_with_endless_output_is_killed(void **state)
{
	struct lab *lab = *state;

	install_plugin(lab, "exec cat /dev/zero\n");
	assert_int_equal(exec_plugin(&lab->exec, NULL, NULL, &lab->err), -EFBIG);
}

static void the_first_regular_file_of_the_directories_is_found(void **state)
{
	const struct lab *lab = *state;
	char dirs[160], path[PATH_MAX];

	install_plugin(lab, "");
	snprintf(dirs, sizeof(dirs), ":/nowhere::%s:/usr/bin", lab->dir);
	assert_int_equal(exec_find_plugin(dirs, "plugin", path), 0);
	assert_string_equal(path, lab->path);
	assert_int_equal(exec_find_plugin(dirs, "none-such", path), -ENOENT);
	assert_int_equal(exec_find_plugin("", "plugin", path), -ENOENT);
	assert_int_equal(exec_find_plugin("/tmp", strrchr(lab->dir, '/') + 1, path), -ENOENT);
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, lab_setup, lab_teardown)
	const struct CMUnitTest tests[] = {
		TEST(a_plugin_that_exceeds_its_timeout_is_killed),
		TEST(a_plugin_with_a_closed_output_is_killed_after_its_timeout),
		TEST(an_error_without_a_message_gets_a_default_one),
		TEST(a_process_left_behind_is_not_waited_for),
		TEST(a_delegate_gets_the_original_ifname),
		TEST(heddles_variables_replace_inherited_ones),
		TEST(the_whole_output_of_a_plugin_is_read),
		TEST(a_plugin_with_endless_output_is_killed),
		TEST(the_first_regular_file_of_the_directories_is_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
