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
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-network.h"

/* @container: an entry of dockerd's list.  @networks: dockerd's list of networks */
static bool is_on_heddle_network(const struct engine_container *container,
				 const struct engine_network_list *networks)
{
	engine_network_foreach(networks, net)
		if (driver_has_heddle_prefix(net->driver_kind) &&
		    engine_endpoint_find_by_network_name(container, net->name))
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
	AUTO(engine_container_freep)
	struct engine_container *container = doctor_inspect_docker_container(d, id);
	const char *policy, *error;

	if (!container || container->is_running)
		return;
	policy = container->restart_policy;
	error = container->start_error;
	if (!*policy || strcmp(policy, "no") == 0)
		return;
	if (is_driver_error(error))
		doctor_report(d,
			      container->was_ever_started ? CAUSE_DOCKER_STAYS_DOWN
							  : CAUSE_DOCKER_NEVER_STARTED,
			      container->name, policy, error);
	else if (container->was_ever_started && is_missing_network_error(error))
		doctor_report(d, CAUSE_DOCKER_NETWORK_GONE, container->name, policy, error);
}

void doctor_report_failed_starts(struct doctor *d)
{
	AUTO(engine_container_list_freep) struct engine_container_list *stopped = NULL;
	AUTO(engine_network_list_freep) struct engine_network_list *networks = NULL;

	stopped = doctor_list_docker_containers(d, ENGINE_STOPPED);
	if (stopped && stopped->count > 0)
		networks = doctor_list_docker_networks(d);
	engine_container_foreach(stopped, container)
		if (is_on_heddle_network(container, networks))
			check_stopped_container(d, container->id);
}
