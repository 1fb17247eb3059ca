/* SPDX-License-Identifier: GPL-2.0-or-later */
/* missing-replicas - services with fewer tasks on this host than `service scale` last asked for */
#ifndef SERVICES_MISSING_REPLICAS_H
#define SERVICES_MISSING_REPLICAS_H

#include <jansson.h>

struct host_conf;

/*
 * Return: an array of objects with "name", "running" and "wanted", owned by the caller.  It is empty
 * if netd does not answer, or if this user may not read the saved commands.
 */
json_t *replicas_list_missing(const struct host_conf *host_conf);

/* Print doctor's note on stderr for each such service that @rows, of `service ls`, has. */
void replicas_note_missing(const struct host_conf *host_conf, const json_t *rows);

#endif
