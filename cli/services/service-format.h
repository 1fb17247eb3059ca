/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * service-format - format netd's services (service.inspect in docs/internals/control.md) as Docker does
 *
 * No side effects.  The caller owns all returned values.
 */
#ifndef SERVICES_SERVICE_FORMAT_H
#define SERVICES_SERVICE_FORMAT_H

#include <jansson.h>

/* Return: "http :80/healthz every 10s, timeout 5s, …", for free(); NULL if there is no check. */
char *service_format_health(const json_t *health);

/* A row of `service ls`, and of `service ps`. */
json_t *service_format_row(const json_t *service);
json_t *service_format_task(const json_t *service, const json_t *task);
/* An array with such a row for each task, including those on dead nodes. */
json_t *service_format_tasks(const json_t *service);

/* Sort rows by name in natural order, then by node. */
void service_sort_rows(json_t *rows);

/* The output of `service inspect`: Docker's object, plus Network, Tasks and Conflicts. */
json_t *service_format_inspect(const json_t *service);

/* The text of `service inspect --pretty`, for free(). */
char *service_format_pretty(const json_t *service);

#endif
