/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * replica-set - the tasks that heddle has started for one service on this host, and their command
 *
 * The command is stored in STATE-DIR/services/ID.json, only on this host: accepting one from
 * another node would let any cluster member run programs here.
 *
 *	{"service": "hello", "network": "web", "command": ["podman", "run", "IMAGE"],
 *	 "scale": 3, "update": {"replicas": 3, "starting": 4, "drained": 2}}
 *
 * "scale" is the number of tasks that was last asked for; releases before 2.2.0 do not store it.
 *
 * "update" exists while a rolling update is unfinished.  It has the number of tasks to end with, the
 * new task that is not known to be healthy, and a task that the update has drained.  The engine is
 * queried for the existing containers.
 */
#ifndef SERVICES_REPLICA_SET_H
#define SERVICES_REPLICA_SET_H

#include <jansson.h>
#include <stdbool.h>

#include "cli/services/replica-command.h"

struct err;
struct host_paths;

struct replica_set {
	const struct host_paths *env;
	char *path; /* of the stored file; NULL: not open */
	int lock;
	json_t *doc;			/* its content */
	struct replica_service service; /* borrows from @doc; the caller may set another command */
	/* Ascending numbers, from replica_set_list(). */
	json_t *running, *ended;
	json_t *outdated; /* those of @running with another command than @service's */
};

/**
 * replica_set_open() - lock and read what this host has stored for a service
 * @id: the service's ID; NULL if it has been removed
 * @name: its name, which finds the tasks of a service that was removed on another host
 * @ret: zeroed by the caller, who also calls replica_set_clear() after an error
 *
 * Return: 0; -ENOENT if nothing is stored, and then only replica_set_store_command() may follow; -EBUSY if
 * another command is changing these tasks; -EINVAL for a damaged file.
 */
int replica_set_open(const struct host_paths *env, const char *id, const char *name,
		     struct replica_set *ret, struct err *e);
void replica_set_clear(struct replica_set *set);

/*
 * Store @command for the service with this ID, name and network.  Return: 0; -EINVAL if one of them is
 * not a valid identifier; or another negative errno.
 */
int replica_set_store_command(struct replica_set *set, const char *id, const char *name,
			      const char *network, json_t *command, struct err *e);

/* Store "scale".  Return: 0, or the errno of writing the file. */
int replica_set_store_scale(struct replica_set *set, unsigned int count, struct err *e);

/* Get or store a number of "update"; 0: absent.  Return: 0, or the errno of writing the file. */
unsigned int replica_set_get_progress(const struct replica_set *set, const char *key);
int replica_set_store_progress(struct replica_set *set, const char *key, unsigned int value,
			       struct err *e);

/* Remove the task that an unfinished update was trying, and undrain the one that it has drained. */
int replica_set_recover(struct replica_set *set, struct err *e);

/* The functions below return 0, or -EIO with the engine's message in @e. */

/* Fill the three lists.  They omit a container that has the service's label only from its image. */
int replica_set_list(struct replica_set *set, struct err *e);

/* Run the engine, and release @command.  @ret: gets the output of a query, which has a time limit; else NULL */
int replica_run_engine(json_t *command, char **ret, struct err *e);

/* Remove the tasks with these @numbers at once, but not their volumes. */
int replica_set_remove(const struct replica_set *set, const json_t *numbers, struct err *e);

/* Item @i of a list of numbers, or 0. */
unsigned int replica_number_at(const json_t *list, size_t i);
bool replica_list_has(const json_t *list, unsigned int number);

#endif
