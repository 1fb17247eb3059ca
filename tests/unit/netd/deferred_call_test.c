/* SPDX-License-Identifier: GPL-2.0-or-later */
/* deferred_call_test - calls that are retried until they succeed, fail or time out */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "lib/base/err.h"
#include "netd/networks/private.h"
#include "netd/loop/deferred-call.h"

/* Once set, the fake time that deferred-call.c sees; libev uses its own clock. */
static int64_t fake_ms;

int __real_clock_gettime(clockid_t id, struct timespec *t);
int __wrap_clock_gettime(clockid_t id, struct timespec *t);

int __wrap_clock_gettime(clockid_t id, struct timespec *t)
{
	if (!fake_ms)
		return __real_clock_gettime(id, t);
	*t = (struct timespec){ fake_ms / 1000, fake_ms % 1000 * 1000000 };

	return 0;
}

struct work {
	struct deferred_op op;
	int answers, tries; /* return -EAGAIN this many times, then @then */
	int then;
	int result;
	bool over;
	char why[sizeof(((struct err *)NULL)->msg)];
};

static int step(struct deferred_op *w, struct err *e)
{
	struct work *work = (struct work *)w;

	work->tries++;
	if (work->tries > work->answers)
		return work->then;

	return err_cni(e, CNI_E_AGAIN, "not yet");
}

static void on_done(struct deferred_op *w, int r, const struct err *e)
{
	struct work *work = (struct work *)w;

	assert_false(work->over);
	work->over = true;
	work->result = r;
	snprintf(work->why, sizeof(work->why), "%s", e->msg);
}

static struct work work_of(int answers, int then)
{
	return (struct work){ .op = { .step = step, .on_complete = on_done },
			      .answers = answers,
			      .then = then };
}

static int start(void **state)
{
	struct deferred_list *ws = calloc(1, sizeof(*ws));

	assert_non_null(ws);
	deferred_list_init(ws, ev_loop_new(0));
	*state = ws;

	return 0;
}

static int teardown(void **state)
{
	struct deferred_list *ws = *state;

	deferred_list_abort_all(ws);
	ev_loop_destroy(ws->loop);
	free(ws);

	return 0;
}

static void a_call_that_completes_immediately_is_not_deferred(void **state)
{
	struct work a = work_of(0, 0), b = work_of(0, -EINVAL);

	deferred_op_start(*state, &a.op, 1000);
	deferred_op_start(*state, &b.op, 1000);
	assert_true(a.over && a.result == 0);
	assert_true(b.over && b.result == -EINVAL);
}

static void every_change_retries_all_waiting_calls(void **state)
{
	struct work a = work_of(2, 0), b = work_of(1, 0);

	deferred_op_start(*state, &a.op, 100000);
	deferred_op_start(*state, &b.op, 100000);
	assert_false(a.over || b.over);
	deferred_retry_all_calls(*state);
	assert_true(b.over);
	assert_false(a.over);
	deferred_retry_all_calls(*state);
	assert_true(a.over);
}

static void only_the_first_call_of_a_queue_is_tried(void **state)
{
	struct work a = work_of(2, 0), b = work_of(0, 0), c = work_of(0, 0), other = work_of(1, 0);
	int one, two;

	a.op.queue_key = b.op.queue_key = c.op.queue_key = &one;
	other.op.queue_key = &two;
	deferred_op_start(*state, &a.op, 100000);
	deferred_op_start(*state, &b.op, 100000);
	deferred_op_start(*state, &other.op, 100000);
	deferred_op_start(*state, &c.op, 100000);
	deferred_retry_all_calls(*state);
	assert_true(other.over);
	assert_false(a.over || b.over || c.over);
	assert_int_equal(b.tries + c.tries, 0);
	/* When the first call completes, the next ones run. */
	deferred_retry_all_calls(*state);
	assert_true(a.over && b.over && c.over);
}

static void a_queued_call_has_a_deadline(void **state)
{
	struct work a = work_of(1000, 0), b = work_of(1000, 0);
	int one;

	a.op.queue_key = b.op.queue_key = &one;
	fake_ms = 1000000;
	deferred_op_start(*state, &a.op, 1000);
	deferred_op_start(*state, &b.op, 100);
	fake_ms += 100;
	deferred_retry_all_calls(*state);
	assert_int_equal(b.result, -EAGAIN);
	assert_string_equal(b.why, "not yet");
	deferred_op_cancel(&a.op);
	fake_ms = 0;
}

static void a_timer_retries_the_waiting_calls(void **state)
{
	struct deferred_list *ws = *state;
	struct work a = work_of(1, 0);

	deferred_op_start(ws, &a.op, 100000);
	while (!a.over)
		ev_run(ws->loop, EVRUN_ONCE);
	assert_int_equal(a.result, 0);
}

static void a_call_that_times_out_gets_its_last_error(void **state)
{
	struct deferred_list *ws = *state;
	struct work a = work_of(1000000, 0);

	deferred_op_start(ws, &a.op, 20);
	while (!a.over)
		ev_run(ws->loop, EVRUN_ONCE);
	assert_int_equal(a.result, -EAGAIN);
	assert_string_equal(a.why, "not yet");
}

/* Like an ADD whose slowest member does not respond. */
static void a_call_does_not_time_out_before_its_deadline(void **state)
{
	struct work a = work_of(1000000, 0);

	fake_ms = 1000000;
	deferred_op_start(*state, &a.op, DATAPLANE_ACK_MS);
	for (int64_t ms = 0; ms < DATAPLANE_ACK_MS; ms++) {
		fake_ms = 1000000 + ms;
		deferred_retry_all_calls(*state);
		assert_false(a.over);
	}
	fake_ms++;
	deferred_retry_all_calls(*state);
	assert_true(a.over);
	assert_int_equal(a.result, -EAGAIN);
	fake_ms = 0;
}

static void a_cancelled_call_gets_no_result(void **state)
{
	struct work a = work_of(1, 0), b = work_of(1000, 0);

	deferred_op_start(*state, &a.op, 100000);
	deferred_op_start(*state, &b.op, 100000);
	deferred_op_cancel(&a.op);
	deferred_op_cancel(&a.op);
	deferred_retry_all_calls(*state);
	assert_false(a.over);
	assert_int_equal(a.tries, 1);
	deferred_list_abort_all(*state);
	assert_int_equal(b.result, -EAGAIN);
	assert_string_equal(b.why, "netd is shutting down");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_call_that_completes_immediately_is_not_deferred,
						start, teardown),
		cmocka_unit_test_setup_teardown(every_change_retries_all_waiting_calls, start,
						teardown),
		cmocka_unit_test_setup_teardown(only_the_first_call_of_a_queue_is_tried, start,
						teardown),
		cmocka_unit_test_setup_teardown(a_queued_call_has_a_deadline, start, teardown),
		cmocka_unit_test_setup_teardown(a_timer_retries_the_waiting_calls, start, teardown),
		cmocka_unit_test_setup_teardown(a_call_that_times_out_gets_its_last_error, start,
						teardown),
		cmocka_unit_test_setup_teardown(a_call_does_not_time_out_before_its_deadline, start,
						teardown),
		cmocka_unit_test_setup_teardown(a_cancelled_call_gets_no_result, start, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
