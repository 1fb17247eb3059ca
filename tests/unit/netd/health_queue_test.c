/* SPDX-License-Identifier: GPL-2.0-or-later */
/* health_queue_test - the queue of health probes that wait for a slot */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "netd/networks/private.h"
#include "netd/services/health.c" /* NOLINT(bugprone-suspicious-include) */

static void cancelled_probes_make_room_for_queued_ones(void **)
{
	static struct task tasks[MAX_RUNNING_PROBES + 3];
	static struct networks nets; /* down, so that a probe is only rescheduled */
	static struct daemon d;
	static struct services svcs = { .daemon = &d, .nets = &nets };
	static struct service s = { .svcs = &svcs };

	d.loop = ev_loop_new(0);
	for (size_t i = 0; i < ARRAY_SIZE(tasks); i++) {
		tasks[i] = (struct task){ .service = &s, .health = ENDPOINT_HEALTHY };
		start_task_health_checks(&tasks[i]);
	}
	for (size_t i = 0; i < MAX_RUNNING_PROBES; i++) {
		struct health *h = tasks[i].health_check;

		ev_timer_stop(d.loop, &h->timer);
		h->probe.loop = d.loop;
		h->probe.fd = -1;
		h->is_running = true;
		svcs.n_running_health_probes++;
	}
	ev_run(d.loop, EVRUN_ONCE);
	assert_non_null(svcs.probe_queue);

	for (size_t i = 0; i < MAX_RUNNING_PROBES; i++)
		health_stop_task_checks(&tasks[i]);
	health_stop_task_checks(svcs.probe_queue->task);
	ev_run(d.loop, EVRUN_ONCE);
	assert_null(svcs.probe_queue);

	for (size_t i = 0; i < ARRAY_SIZE(tasks); i++)
		health_stop_task_checks(&tasks[i]);
	ev_loop_destroy(d.loop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(cancelled_probes_make_room_for_queued_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
