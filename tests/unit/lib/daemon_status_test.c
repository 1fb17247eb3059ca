/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * daemon_status_test - STATUS fails if a daemon has never responded, but tolerates a later outage
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/err.h"
#include "lib/cni/netd-client.h"

static char dir[] = "/tmp/heddle-away-XXXXXX", daemon_socket[64], file[96];

static int setup(void **state)
{
	(void)state;
	strcpy(strrchr(dir, '-'), "-XXXXXX");
	if (!mkdtemp(dir))
		return -1;
	snprintf(daemon_socket, sizeof(daemon_socket), "%s/sock", dir);
	snprintf(file, sizeof(file), "%s.answered", daemon_socket);

	return 0;
}

static int teardown(void **state)
{
	(void)state;
	(void)unlink(file);

	return rmdir(dir);
}

static int evaluate_status(int r, int code, struct err *e)
{
	const struct err why = { .errnum = -r, .cni_code = code, .msg = "it does not answer" };

	*e = (struct err){ 0 };

	return daemon_status_result(daemon_socket, r, &why, e);
}

static void a_daemon_that_has_never_responded_is_an_error(void **state)
{
	struct err e;

	(void)state;
	assert_int_equal(evaluate_status(-ENOENT, CNI_E_AGAIN, &e), -ENOENT);
	assert_int_equal(e.cni_code, CNI_E_UNAVAILABLE);
	assert_string_equal(e.msg, "it does not answer");
	assert_int_equal(access(file, F_OK), -1);
}

static void an_outage_is_tolerated_once_the_daemon_has_responded(void **state)
{
	static const int passing[] = { -ENOENT, -ECONNREFUSED, -ECONNRESET, -ETIMEDOUT, -EAGAIN };
	struct err e;

	(void)state;
	assert_int_equal(evaluate_status(0, 0, &e), 0);
	for (size_t i = 0; i < sizeof(passing) / sizeof(*passing); i++) {
		assert_int_equal(evaluate_status(passing[i], CNI_E_AGAIN, &e), 0);
		assert_int_equal(e.errnum, 0);
	}
}

static void an_error_from_the_daemon_fails_immediately(void **state)
{
	struct err e;

	(void)state;
	assert_int_equal(evaluate_status(0, 0, &e), 0);
	assert_int_equal(evaluate_status(-EBUSY, CNI_E_UNAVAILABLE, &e), -EBUSY);
	assert_int_equal(e.cni_code, CNI_E_UNAVAILABLE);
	assert_int_equal(evaluate_status(-EINVAL, CNI_E_CONFIG, &e), -EINVAL);
	assert_int_equal(e.cni_code, CNI_E_CONFIG);
	assert_int_equal(evaluate_status(-EACCES, 0, &e), -EACCES);
	assert_int_equal(e.cni_code, CNI_E_UNAVAILABLE);
}

#define TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_daemon_that_has_never_responded_is_an_error),
		TEST(an_outage_is_tolerated_once_the_daemon_has_responded),
		TEST(an_error_from_the_daemon_fails_immediately),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
