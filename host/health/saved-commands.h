/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * saved-commands - tell netd for which services this host has a saved command
 *
 * The commands (cli/services/replica-set.h) may hold secrets, so netd can neither read them nor
 * gets their words.  It learns each service's ID and name, and the names of its containers.
 */
#ifndef HOST_HEALTH_SAVED_COMMANDS_H
#define HOST_HEALTH_SAVED_COMMANDS_H

struct host_conf;

/* Return: whether netd has the list now.  `heddle repair --watch` repeats the report. */
bool saved_commands_report(const struct host_conf *host_conf);

#endif
