/* SPDX-License-Identifier: GPL-2.0-or-later */
/* scale-hold - see scale-hold.h */
#include "cli/services/scale-hold.h"

#include <poll.h>

#include "cli/services/deferred-interrupt.h"
#include "cli/services/replica-command.h"
#include "cli/services/replica-drain.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

#define POLL_MS 300 /* between two looks at the held tasks */

void scale_hold_begin(struct scale_hold *hold)
{
	if (!task_watch_find_sibling(&hold->watch))
		return;
	hold->watch.must_listen_on_any_port = true;
	hold->deadline_by_task = json_object();
	interrupt_defer(true);
}

static void release_task(struct scale_hold *hold, const char *name)
{
	struct err e = { 0 };

	if (replica_drain_release(hold->watch.host_conf, name, &e) < 0)
		notice_advise(xasprintf("cannot send connections to %s: %s", name, e.msg), "; ",
			      "repeat this command when netd answers");
	(void)json_object_del(hold->deadline_by_task, name);
}

/* Release the tasks that listen, or whose time is over.  @only_overdue: look at no others */
static void release_due_tasks(struct scale_hold *hold, bool only_overdue)
{
	const char *name;
	json_t *deadline;
	void *next;

	json_object_foreach_safe(hold->deadline_by_task, next, name, deadline) {
		const bool is_overdue = clock_ms() >= json_integer_value(deadline);
		struct err why = { 0 };

		if (only_overdue && !is_overdue)
			return;
		if (!interrupt_get_signal() && task_would_refuse(&hold->watch, name, &why)) {
			if (!is_overdue)
				continue;
			notice_advise(xasprintf("task %s gets connections after %d s, although %s",
						name, SCALE_HOLD_S, why.msg),
				      "; ",
				      "if it starts slowly, give the service a health check; to "
				      "skip the wait, use --detach");
		}
		release_task(hold, name);
	}
}

void scale_hold_prepare_start(struct scale_hold *hold, const char *name)
{
	struct err e = { 0 };

	if (hold->deadline_by_task) {
		if (replica_drain_hold(hold->watch.host_conf, name, &e) < 0)
			notice_warn_failure(&e, "%s may get connections before it listens", name);
	} else if (replica_drain_is_temporary(hold->watch.host_conf, name)) {
		/* A killed command has left the hold of a task that it never started. */
		release_task(hold, name);
	}
}

void scale_hold_finish_start(struct scale_hold *hold, const char *name)
{
	if (!hold->deadline_by_task)
		return;
	(void)json_object_set_new(hold->deadline_by_task, name,
				  json_integer(clock_ms() + 1000 * (int64_t)SCALE_HOLD_S));
	release_due_tasks(hold, true);
}

void scale_hold_end(struct scale_hold *hold)
{
	notice_wait_begin("the new tasks of %s to listen", hold->watch.service->name);
	release_due_tasks(hold, false);
	while (json_object_size(hold->deadline_by_task) > 0) {
		(void)poll(NULL, 0, POLL_MS);
		release_due_tasks(hold, false);
	}
	notice_wait_end();
	json_decref(MOVE_PTR(hold->deadline_by_task));
	task_watch_clear(&hold->watch);
	interrupt_defer(false);
}
