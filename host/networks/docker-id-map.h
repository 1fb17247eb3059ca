/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-id-map - map Docker's IDs to networks, with symlinks in /var/lib/heddle/docker
 *
 *	ID -> NAME[/ports]	a network; with /ports heddle publishes the ports of this entry
 *	ID -> ?			a new network, until dockerd has reported its name
 *	ID -> ADDRESS_LENGTH	a pool that netd of an earlier release had
 *	adopted -> NUMBER	the records of such a netd have been imported
 *	ID.keep			heddle itself removes Docker's entry, and the network stays
 */
#ifndef DOCKER_ID_MAP_H
#define DOCKER_ID_MAP_H

#include <time.h>

#define DOCKER_IDS_NAMELESS "?" /* not a valid network name */

struct host_conf;
struct err;

/* Return: 0, or a negative errno. */
int docker_ids_map_to_network(const struct host_conf *host_conf, const char *id, const char *name,
			      bool heddle_publishes_ports, struct err *e);

/*
 * Resolve a Docker ID. For a new network, waits for its name until the entry is ten seconds old.
 * @heddle_publishes_ports: receives whether heddle publishes the ports; may be NULL
 * Return: the name, owned by the caller, or NULL.
 */
char *docker_ids_resolve_network(const struct host_conf *host_conf, const char *id,
				 bool *heddle_publishes_ports);

/* Like docker_ids_resolve_network(), but returns NULL instead of waiting for a name. */
char *docker_ids_resolve_nowait(const struct host_conf *host_conf, const char *id);

/* When the ID was recorded, in seconds since the epoch; 0 if it is unknown. */
time_t docker_ids_get_time(const struct host_conf *host_conf, const char *id);

/* Point all IDs of network @from to network @to. Return: 0, or a negative errno. */
int docker_ids_rename_network(const struct host_conf *host_conf, const char *from, const char *to,
			      struct err *e);

/* Waits as docker_ids_resolve_network() does, for the names of all new networks. */
void docker_ids_wait_for_names(const struct host_conf *host_conf);

/*
 * The same, but only if the store lacks the network @ref.  A command calls this before it looks up a user's argument, since
 * `docker network create` returns before the network's file is written.  Do not hold store_lock(), which the writer needs.
 */
void docker_ids_wait_for_network(const struct host_conf *host_conf, const char *ref);

/* Whether any ID maps to @name. */
bool docker_ids_has_network(const struct host_conf *host_conf, const char *name);

/* The same, apart from @id. */
bool docker_ids_has_other_id(const struct host_conf *host_conf, const char *name, const char *id);

/*
 * Lock the removal of Docker's network @id.  The driver holds the lock while it decides whether heddle's network stays, which
 * can take as long as the engines' answers.  Return: as lock_acquire().
 */
int docker_ids_lock_removal(const char *id);

/* Remove all files of the ID. */
void docker_ids_remove(const struct host_conf *host_conf, const char *id);

/* Write or remove ID.keep.  Return: 0, or a negative errno. */
int docker_ids_set_keep_marker(const struct host_conf *host_conf, const char *id, bool keep,
			       struct err *e);
bool docker_ids_has_keep_marker(const struct host_conf *host_conf, const char *id);

#endif
