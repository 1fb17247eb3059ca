/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-vip - the task of a service that a diagnosis follows */
#ifndef WHY_SERVICE_VIP_H
#define WHY_SERVICE_VIP_H

#include <stdbool.h>

struct why;

/*
 * Make the task that the load balancer picks the server, by a probe that does not leave this host.
 * Later probes keep its source port, and so reach the same task.  If the probe is not translated,
 * the task is the one that diagnose_service_vip() chose.  The client must be open.
 */
void why_select_service_task(struct why *w);

/* Nothing has the host's port at this address.  Return: whether a service has it at another. */
bool diagnose_restricted_service_port(struct why *w);

/* The step for a target that is a service.  Return: whether the diagnosis has ended. */
bool diagnose_service_vip(struct why *w);

bool why_service_exists(const struct why *w, const char *name);

#endif
