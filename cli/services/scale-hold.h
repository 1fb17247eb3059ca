/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * scale-hold - keep connections from the new tasks of `service scale` until they listen
 *
 * The tasks begin as drained, like those of a rolling update (replica-drain.h).  Unlike there, none
 * is judged: each is released after SCALE_HOLD_S, or at an interruption, even if it does not listen.
 * Failures are warnings.
 */
#ifndef SERVICES_SCALE_HOLD_H
#define SERVICES_SCALE_HOLD_H

#include <jansson.h>

#include "cli/services/task-readiness.h"

#define SCALE_HOLD_S 30

struct scale_hold {
	struct task_watch watch; /* the caller sets @service, @host_conf and @service_id */
	/* {name: ms of clock_ms() at which its hold ends}; NULL: no task is held */
	json_t *deadline_by_task;
};

/* Hold the tasks that start from now on, if the service has a ready task.  Defers interrupts. */
void scale_hold_begin(struct scale_hold *hold);

/* Call these before and after the engine starts a task, also without scale_hold_begin(). */
void scale_hold_prepare_start(struct scale_hold *hold, const char *name);
void scale_hold_finish_start(struct scale_hold *hold, const char *name);

/* Wait for the started tasks, release them, and stop deferring interrupts. */
void scale_hold_end(struct scale_hold *hold);

#endif
