/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-task - a service's task on another node that does not reply; see why.h */
#ifndef WHY_REMOTE_TASK_H
#define WHY_REMOTE_TASK_H

#include <stdbool.h>

struct why;

/* Names the task's node if the probe has left for it through one of heddle's own interfaces. */
bool diagnose_silent_remote_task(struct why *w);

#endif
