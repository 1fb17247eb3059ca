/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-names - find and repair Docker's endpoints whose container heddle does not know
 *
 * dockerd passes no names to a driver.  After each Join a process of heddle-docker waits until dockerd
 * lists the endpoint's container (drivers/docker/inspect-after-join.c).  Until then, or if that
 * process is killed, the attachment has only its endpoint's ID as a name, also in DNS.
 */
#ifndef REPAIR_DOCKER_NAMES_H
#define REPAIR_DOCKER_NAMES_H

struct cache_entry;
struct err;
struct host_conf;
struct reconcile_report;

/* The driver's own method, beside dockerd's: {"EndpointID"} gets the names of its container. */
#define DOCKER_NAMES_METHOD "/Heddle.RefreshEndpoint"

enum docker_name_state {
	DOCKER_NAME_OK,	     /* known, about to be, or this is no running container of Docker */
	DOCKER_NAME_OVERDUE, /* the driver is still waiting, ten seconds after the Join */
	DOCKER_NAME_LOST,    /* nothing waits for it */
};

/*
 * Mark the endpoint @id as awaited, until the result is closed in all processes that inherit it.
 * Return: a descriptor, or -1.
 */
int docker_names_mark_awaited(const char *id);
/* Whether a process of the driver is still completing the Join of the endpoint @id. */
bool docker_names_is_awaited(const char *id);

/* @entry: any attachment */
enum docker_name_state docker_names_get_state(const struct host_conf *host_conf,
					      const struct cache_entry *entry);

/*
 * Have the driver look up each lost name.  Results are rows of @report.  The caller holds no
 * container's lock.  Return: 0 or a negative errno.
 */
int docker_names_repair(const struct host_conf *host_conf, struct reconcile_report *report,
			struct err *e);

#endif
