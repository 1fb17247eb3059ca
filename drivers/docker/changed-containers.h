/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * changed-containers - look for unfinished starts and teardowns in the containers that dockerd's events have named
 *
 * An event names a container, but not its endpoints, and dockerd has forgotten those of a stopped
 * one.  So this module remembers the container of each endpoint.  A check lists the records' directory,
 * and reads only the records of the changed containers and those whose container is not known yet.
 */
#ifndef DOCKER_CHANGED_CONTAINERS_H
#define DOCKER_CHANGED_CONTAINERS_H

#include <jansson.h>

struct host_conf;

/* Zeroed at first. */
struct changed_containers {
	json_t *ids;			  /* {container ID: true} */
	json_t *container_id_by_endpoint; /* {endpoint ID: container ID} */
};

/* In ascending order of urgency. */
enum changed_work {
	CHANGED_WORK_DONE,
	CHANGED_WORK_RUNNING, /* the process that follows a Join has not ended: check again later */
	CHANGED_WORK_PENDING, /* a start or a teardown may need a retry */
};

void changed_containers_add(struct changed_containers *changed, const char *id);

/* Return: the most urgent state of those containers.  Only those with a running Join stay in @changed. */
enum changed_work changed_containers_check(struct changed_containers *changed,
					   const struct host_conf *host_conf);

void changed_containers_clear(struct changed_containers *changed);

#endif
