/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * replica-set - the tasks that heddle has started for one service on this host, and their command
 *
 * The command is stored in STATE-DIR/services/ID.json, only on this host: accepting one from
 * another node would let any cluster member run programs here.
 *
 *	{"service": "hello", "network": "web", "command": ["podman", "run", "IMAGE"],
 *	 "directory": "/srv/hello", "names": [], "scale": 3,
 *	 "update": {"replicas": 3, "starting": "hello.4", "stopped": "hello.2"}}
 *
 * network	that of the tasks; if the service has moved, it changes once all of them have followed
 * directory	where the command was given; absent up to 2.4.0
 * names	the containers that heddle has started under a command's --name; absent up to 2.4.0
 * engines	after a change of the engine: a "command" and "directory" for each that may have tasks
 * env		"first": the digest of the env files when heddle first saw them; "salt": random; absent up to 3.0.0
 * scale	the number of tasks that was last asked for; absent before 2.2.0
 * update	exists while a rolling update is unfinished:
 *   replicas	the number of tasks to end with
 *   starting	a new task that is not ready yet; up to 2.4.0 its number
 *   stopped	an old task that is started again if the update fails
 *   renamed	a stopped task that has given up its name, "renamedFrom", to a new one
 *   drained	the number of a task that 2.4.0 or earlier has drained; see replica-drain.h
 *
 * The engine is queried for the existing containers (replica-engine.h).
 */
#ifndef SERVICES_REPLICA_SET_H
#define SERVICES_REPLICA_SET_H

#include <jansson.h>

#include "cli/services/replica-command.h"

struct err;
struct host_conf;

struct replica_set {
	const struct host_conf *host_conf;
	char *path; /* of the stored file; NULL: not open */
	int lock;
	json_t *stored_json; /* its content */
	/* borrows from @stored_json, until replica_set_use_command() */
	struct replica_service service;
	char *current_directory;
	json_t *new_env;	/* the "env" that the file lacks; or NULL */
	char *missing_env_file; /* one that does not exist; or NULL */
	/* From replica_engine_list(). */
	struct replica_lists tasks;
	/* the tasks, running or not, with @service's command and network */
	json_t *up_to_date_tasks;
	json_t *outdated_running_tasks; /* the other running ones */
	bool would_pull;		/* a dry run has left out a pull */
	bool keeps_image;		/* replica_engine_follow_tag() has not asked a registry */
};

/**
 * replica_set_open() - lock and read what this host has stored for a service
 * @id: the service's ID; NULL if it has been removed
 * @name: its name, which finds the tasks of a service that was removed on another host
 * @ret: zeroed by the caller, who also calls replica_set_clear() after an error
 *
 * Return: 0; -ENOENT if nothing is stored, and then replica_set_use_command() must follow; -EBUSY if
 * another command is changing these tasks; -EINVAL for a damaged file.
 */
int replica_set_open(const struct host_conf *host_conf, const char *id, const char *name,
		     struct replica_set *ret, struct err *e);
/* The same without the lock, for a caller that changes nothing. */
int replica_set_read(const struct host_conf *host_conf, const char *id, const char *name,
		     struct replica_set *ret, struct err *e);
void replica_set_clear(struct replica_set *set);

/**
 * replica_set_use_command() - choose how tasks are started, without storing that
 * @service: "name" and "network", as netd reports them; borrowed
 * @command: borrowed, and runs in the current directory; NULL: keep the stored one
 *
 * Return: 0, or -EINVAL if a name is not a valid identifier.
 */
int replica_set_use_command(struct replica_set *set, const json_t *service, const json_t *command,
			    struct err *e);

/* Return: the name of a task in "update", borrowed; or NULL. */
const char *replica_set_get_progress(const struct replica_set *set, const char *key);

/* Whether the file, which was opened for the service with this @id, is that of a removed namesake. */
bool replica_set_is_of_removed_service(const struct replica_set *set, const char *id);

/* Whether the service is on another network than the stored one. */
bool replica_set_has_moved(const struct replica_set *set);

/* The functions below return 0, or the errno of writing the file. */

/*
 * Store the command in use for the service with this ID, after replica_set_use_command().  A stored
 * network stays.  Return: also -EINVAL for an invalid @id.
 */
int replica_set_store_command(struct replica_set *set, const char *id, struct err *e);

/* Store the service's network, once no task is left on a former one. */
int replica_set_store_network(struct replica_set *set, struct err *e);

/* Store a key of the file, or of its "update".  @value: is released; NULL deletes the key */
int replica_set_store(struct replica_set *set, const char *key, json_t *value, struct err *e);
int replica_set_store_progress(struct replica_set *set, const char *key, json_t *value,
			       struct err *e);

/* Add @name to "names", unless it is SERVICE.NUMBER. */
int replica_set_store_name(struct replica_set *set, const char *name, struct err *e);

#endif
