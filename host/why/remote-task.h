/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-task - a service's task on another node that does not reply; see why.h */
#ifndef WHY_REMOTE_TASK_H
#define WHY_REMOTE_TASK_H

struct why;

/* Names the task's node if the probe has left for it through one of heddle's own interfaces. */
bool diagnose_silent_remote_task(struct why *w);

/* Return: whether netd's probes to the node of the chosen task are lost, which is then blamed. */
bool diagnose_unreachable_task(struct why *w);

/* The probe was refused.  Return: whether the target is a service, which is then blamed. */
bool diagnose_refusing_service(struct why *w);

#endif
