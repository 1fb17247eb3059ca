/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-changes - list what a command changes in a service (cli/print/changes.h), without the tasks' command */
#ifndef SERVICES_SERVICE_CHANGES_H
#define SERVICES_SERVICE_CHANGES_H

#include <jansson.h>

struct command_line;
struct rolling_update;

/* Append how the settings differ.  @before, @after: as netd reports a service */
void service_changes_add_settings(json_t *changes, const json_t *before, const json_t *after);

/* Append what @u does to this host's tasks, if @count of them are to run.  @u: prepared, or without a saved command */
void service_changes_add_tasks(json_t *changes, const struct rolling_update *u, size_t count);

/*
 * Print the result of a command.  As text, a real run has only @result on stdout, as Docker's does.
 * @service: as netd reports it; it has no ID in the dry run of its creation
 */
void service_changes_print(const struct command_line *line, const json_t *service, json_t *changes,
			   const struct rolling_update *u, const char *result);

#endif
