/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * failed-starts - Docker's containers that stay down because heddle has refused their start
 *
 * A restart policy covers the exit of a container's program, but not a failed start.  heddle starts
 * none of them itself: one could be a database's former primary.
 */
#include "cli/doctor/failed-starts.h"

#include <fnmatch.h>
#include <string.h>

#include "cli/doctor/ask-engines.h"
#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"

/* @container: an entry of dockerd's list.  @networks: dockerd's list of networks */
static bool is_on_heddle_network(const json_t *container, const json_t *networks)
{
	const json_t *endpoints =
		json_object_get(json_object_get(container, "NetworkSettings"), "Networks");
	const json_t *net;
	size_t i;

	json_array_foreach(networks, i, net)
		if (strncmp(json_text(net, "Driver"), "heddle", strlen("heddle")) == 0 &&
		    json_object_get(endpoints, json_text(net, "Name")))
			return true;

	return false;
}

/* dockerd marks what a driver has answered.  If it could not call the driver, it names that. */
static bool is_driver_error(const char *error)
{
	static const char *const marks[] = { "remote: ", "IpamDriver.", "NetworkDriver.",
					     "plugin \"heddle", "heddle.sock" };

	for (size_t i = 0; i < ARRAY_SIZE(marks); i++)
		if (strstr(error, marks[i]))
			return true;

	return false;
}

/* A stopped container refers to its network by ID, which is stale after a prune.  dockerd stores the error only as text. */
static bool is_missing_network_error(const char *error)
{
	return fnmatch("*network * not found*", error, 0) == 0;
}

static void check_stopped_container(struct doctor *d, const char *id)
{
	AUTO_JSON json_t *container = doctor_inspect_docker_container(d, id);
	const json_t *state = json_object_get(container, "State");
	const char *name = json_text(container, "Name"), *error = json_text(state, "Error");
	const char *policy = json_text(json_object_get(json_object_get(container, "HostConfig"),
						       "RestartPolicy"),
				       "Name");
	/* dockerd gives Go's zero time for a container that has never run. */
	const bool has_run = strncmp(json_text(state, "StartedAt"), "0001-", strlen("0001-")) != 0;

	if (!*policy || strcmp(policy, "no") == 0 ||
	    json_is_true(json_object_get(state, "Running")))
		return;
	if (is_driver_error(error))
		doctor_report(d, has_run ? CAUSE_DOCKER_STAYS_DOWN : CAUSE_DOCKER_NEVER_STARTED,
			      name + (*name == '/'), policy, error);
	else if (has_run && is_missing_network_error(error))
		doctor_report(d, CAUSE_DOCKER_NETWORK_GONE, name + (*name == '/'), policy, error);
}

void doctor_report_failed_starts(struct doctor *d)
{
	AUTO_JSON json_t *stopped = NULL, *networks = NULL;
	const json_t *container;
	size_t i;

	stopped = doctor_list_docker_containers(d, ENGINE_STOPPED);
	if (json_array_size(stopped) > 0)
		networks = doctor_list_docker_networks(d);
	json_array_foreach(stopped, i, container)
		if (is_on_heddle_network(container, networks))
			check_stopped_container(d, json_text(container, "Id"));
}
