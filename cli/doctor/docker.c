/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker - the check "docker": the driver runs, and Docker's networks and heddle's match */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "cli/doctor/ask-engines.h"
#include "cli/doctor/docker-missing-ports.h"
#include "cli/doctor/docker-unfinished.h"
#include "host/attachments/plugin-chain.h"
#include "host/attachments/container-attach.h"
#include "cli/doctor/doctor.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/docker-mirror.h"
#include "host/networks/ownership.h"
#include "cli/print/subcommand-args.h"
#include "host/repair/docker-names.h"
#include "host/why/incomplete-attachment.h"
#include "lib/base/cleanup.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-network.h"

static bool is_docker_driver_listening(void)
{
	const struct sockaddr_un addr = { .sun_family = AF_UNIX, .sun_path = PLUGIN_SOCKET };
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	return fd >= 0 && connect(fd, (const struct sockaddr *)&addr, sizeof(addr)) == 0;
}

static void report_missing_docker_driver(struct doctor *d, const char *network)
{
	char path[PATH_MAX] = "heddle-docker";

	(void)plugin_find(d->host_conf, "heddle-docker", path, NULL);
	if (docker_mirror_is_disabled())
		doctor_report(d, CAUSE_DOCKER_DISABLED, network);
	else if (access(SYSTEMD_BOOTED_DIR, F_OK) == 0)
		doctor_report(d, CAUSE_DOCKER_NO_UNIT, network);
	else
		doctor_report(d, CAUSE_DOCKER_NO_DRIVER, network, path);
}

static void check_docker_network_mirrors(struct doctor *d,
					 const struct engine_network_list *docker_networks)
{
	const bool is_served = !docker_mirror_is_disabled() && is_docker_driver_listening();

	engine_network_foreach(docker_networks, entry) {
		AUTO_FREE char *name = NULL;

		if (entry->driver_kind != DRIVER_HEDDLE)
			continue;
		if (!is_served) {
			report_missing_docker_driver(d, entry->name);
			break;
		}
		name = docker_ids_resolve_network(d->host_conf, entry->id, NULL);
		if (!name || !store_network_by_name(&d->store, name))
			doctor_report(d, CAUSE_DOCKER_DANGLING, entry->name, entry->id);
	}
}

static void check_obstacle(struct doctor *d, const struct engine_network *entry)
{
	const struct network *net = NULL;
	const enum obstacle obstacle =
		docker_mirror_find_obstacle(d->host_conf, &d->store, entry, &net);
	const char *text = obstacle_describe(obstacle), *name = entry->name;

	if (obstacle == OBSTACLE_NONE)
		return;
	if (obstacle == OBSTACLE_DOCKER_NAME)
		doctor_report(d, CAUSE_NETWORK_NAME_TAKEN, net->name, text, "docker");
	else if (obstacle == OBSTACLE_DOCKER_LACKS_SUBNET)
		doctor_report(d, CAUSE_DOCKER_MIRROR_INCOMPLETE, net->name, text, name);
	else if (entry->has_mirror_label)
		doctor_report(d, CAUSE_DOCKER_MIRROR_OUTDATED, net->name, text, name);
	else
		doctor_report(d, CAUSE_DOCKER_ENTRY_OUTDATED, net->name, text, name);
}

/* Its unit stops with docker.service, and returns only if it is enabled and dockerd starts in that unit. */
static void check_docker_watcher(struct doctor *d)
{
	if (access(SYSTEMD_BOOTED_DIR, F_OK) == 0 && !docker_mirror_is_disabled() &&
	    is_docker_driver_listening() && !helper_is_running(DOCKER_WATCHER_LOCK))
		doctor_report(d, CAUSE_DOCKER_NO_WATCHER);
}

static void check_docker_created_networks(struct doctor *d, const struct network *net,
					  const struct engine_network_list *docker_networks)
{
	if (ownership_get_network_creator(net) == CREATOR_DOCKER &&
	    !engine_network_list_find(docker_networks, ownership_get_docker_id(net)))
		doctor_report(d, CAUSE_DOCKER_LOST, net->name);
}

/* Containers that netd attached up to release 2.0.0-3 are in no other check. */
static void check_adopted_containers(struct doctor *d)
{
	AUTO(cache_clear) struct cache netd_era_cache = { 0 };
	struct host_conf host_conf = *d->host_conf;

	host_conf.cache_dir = ADOPTED_CACHE_DIR;
	(void)cache_load_attachments(&host_conf, NULL, NULL, &netd_era_cache, NULL);
	for (size_t i = 0; i < netd_era_cache.count; i++) {
		const struct cache_entry *entry = &netd_era_cache.entries[i];
		AUTO_FD int netns = cache_entry_open_netns(entry, NULL);
		AUTO(attachment_gaps_clear) struct attachment_gaps gaps = { 0 };
		AUTO_FREE char *network = docker_ids_resolve_nowait(d->host_conf, entry->network);

		if (netns >= 0)
			attachment_gaps_find(&host_conf, &d->store, entry, &gaps);
		/* Only a repair without a target reads this cache. */
		if (gaps.missing_part)
			doctor_report_as(d, d->current_check, CAUSE_PART_MISSING,
					 container_name(entry), gaps.missing_part,
					 network ?: entry->network);
	}
}

static void check_container_names(struct doctor *d)
{
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct cache_entry *entry = d->inventory.endpoints[i]->cache_entry;
		const enum docker_name_state state =
			entry ? docker_names_get_state(d->host_conf, entry) : DOCKER_NAME_OK;

		if (state == DOCKER_NAME_LOST)
			doctor_report(d, CAUSE_DOCKER_NAME_LOST, container_name(entry),
				      entry->network);
		else if (state == DOCKER_NAME_OVERDUE)
			doctor_report(d, CAUSE_DOCKER_NAME_OVERDUE, container_name(entry),
				      entry->network);
	}
}

int doctor_check_docker(struct doctor *d, struct err *)
{
	AUTO(engine_network_list_freep) struct engine_network_list *docker_networks = NULL;

	check_adopted_containers(d);
	check_container_names(d);
	doctor_report_unfinished_endpoints(d);
	docker_networks = doctor_list_docker_networks(d);
	if (!docker_networks)
		return 0;
	doctor_report_missing_database(d, docker_networks);
	doctor_report_missing_ports(d);
	check_docker_network_mirrors(d, docker_networks);
	engine_network_foreach(docker_networks, entry)
		check_obstacle(d, entry);
	check_docker_watcher(d);
	for (size_t i = 0; i < d->store.n_networks; i++)
		check_docker_created_networks(d, &d->store.networks[i], docker_networks);

	return 0;
}
