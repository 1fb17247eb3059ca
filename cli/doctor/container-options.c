/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-options - see container-options.h */
#include "cli/doctor/container-options.h"

#include <linux/netlink.h>
#include <string.h>

#include "cli/doctor/ask-engines.h"
#include "cli/doctor/doctor.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/docker-options.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/* Return: the network of one of a container's endpoints; NULL if that is not heddle's. */
static const struct network *find_network(const struct doctor *d,
					  const struct engine_endpoint *endpoint)
{
	const char *id = endpoint->network_id;
	AUTO_FREE char *name = NULL;

	if (*id)
		name = docker_ids_resolve_nowait(d->host_conf, id);

	return name ? store_network_by_name(&d->store, name) : NULL;
}

static bool is_on_heddle_network(const struct doctor *d, const struct engine_container *container)
{
	engine_endpoint_foreach(container, endpoint)
		if (find_network(d, endpoint))
			return true;

	return false;
}

/* Also true if the caller may not look into the container. */
static bool has_interface(const struct engine_container *container, const char *name)
{
	AUTO_FD int netns = netns_open(container->sandbox_key, NULL);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link link;

	return netns < 0 || netns_nl_open(netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	       link_find(nl, name, &link, NULL) != 0;
}

static void check_endpoint(struct doctor *d, const struct engine_container *container,
			   const struct engine_endpoint *endpoint)
{
	json_t *options = endpoint->driver_options;
	const struct network *net = find_network(d, endpoint);

	if (!net)
		return;
	JSON_EACH_MEMBER(key, item, options) {
		const char *value = json_text(options, key);

		if (strcmp(key, DOCKER_OPTION_IFNAME) == 0) {
			if (!has_interface(container, value))
				doctor_report(d, CAUSE_INTERFACE_NAME_IGNORED, container->name,
					      value, net->name);
		} else if (strcmp(key, DOCKER_OPTION_SYSCTLS) != 0 &&
			   docker_option_check_applied(net, key, value, NULL) < 0) {
			doctor_report(d, CAUSE_CONTAINER_OPTION_IGNORED, container->name, key,
				      value, net->name);
		}
	}
}

/* dockerd's list of containers omits the options. */
static void inspect_and_check_container(struct doctor *d, const char *id)
{
	AUTO(engine_container_freep)
	struct engine_container *container = doctor_inspect_docker_container(d, id);

	engine_endpoint_foreach(container, endpoint)
		check_endpoint(d, container, endpoint);
}

void container_options_report_ignored(struct doctor *d)
{
	AUTO(engine_container_list_freep)
	struct engine_container_list *running = doctor_list_docker_containers(d, ENGINE_RUNNING);

	engine_container_foreach(running, container)
		if (is_on_heddle_network(d, container))
			inspect_and_check_container(d, container->id);
}
