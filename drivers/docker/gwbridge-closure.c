/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gwbridge-closure - see gwbridge-closure.h
 *
 * A container that begins to use the bridge while it is closed, as at boot, has no traffic there until it reopens.  Meanwhile
 * only Docker's rule for enable_icc=false separates the spares of two containers that start at the same time.
 */
#include "drivers/docker/gwbridge-closure.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <string.h>
#include <unistd.h>

#include "host/networks/docker-options.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-data-root.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-network.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/tc.h"

/* It has an empty file for each hold.  While it exists, the bridge's clsact qdisc is heddle's. */
#define HOLDS_DIR "/run/heddle/docker-gwbridge"
#define LOCK	  "docker-gwbridge-closure"
#define LOCK_MS	  10000

/* Whether the namespace with the ID @nsid is that of a container with a spare. */
static bool has_spare(struct nl *nl, int nsid)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };

	docker_endpoint_list_load(&all);
	for (size_t i = 0; i < all.count; i++) {
		AUTO_FD int netns = -1;
		int id;

		if (docker_endpoint_expects_spare(all.items[i]))
			netns = netns_open(all.items[i]->sandbox_key, NULL);
		if (netns >= 0 && netns_get_nsid(nl, netns, &id, NULL) == 0 && id == nsid)
			return true;
	}

	return false;
}

/*
 * Whether a closure would cut someone off.  A port without a carrier is a blocked spare, or that of a starting container.
 * At boot Swarm's ports come later than the containers, so its state file counts.
 */
static bool has_other_users(struct nl *nl, int bridge)
{
	AUTO_FREE char *swarm_state = dockerd_data_root_get_path("swarm/docker-state.json");
	AUTO(link_list_clear) struct link_list links = { 0 };

	if (dockerd_process_has_path(swarm_state) || link_list_all(nl, &links, NULL) < 0)
		return true;
	for (const struct link *port = links.list; port < links.list + links.count; port++)
		if (port->master == bridge && link_is_operational(port) &&
		    (port->peer_netns_id < 0 || !has_spare(nl, port->peer_netns_id)))
			return true;

	return false;
}

/* The filters do not see what the bridge forwards between its ports. */
static bool separates_spares(void)
{
	AUTO(engine_network_list_freep)
	struct engine_network_list *networks = dockerd_store_read_networks();

	engine_network_foreach(networks, network)
		if (strcmp(network->name, DOCKER_GWBRIDGE) == 0 &&
		    boolean_parse(json_text(network->options, DOCKER_OPTION_ICC)) != 0)
			return false;

	return true;
}

static bool add_hold(const char *id)
{
	AUTO_FD int lock = lock_acquire(LOCK, LOCK_MS), file = -1;
	AUTO_FREE char *path = xasprintf(HOLDS_DIR "/%s", id);
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link bridge;

	if (lock < 0 || nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    link_get(nl, DOCKER_GWBRIDGE, &bridge, NULL) < 0 || has_other_users(nl, bridge.index))
		return false;
	if (access(HOLDS_DIR, F_OK) < 0 && tc_get_ingress(nl, bridge.index, NULL) != TC_NO_INGRESS)
		return false;
	if (file_make_dirs(HOLDS_DIR, 0700) == 0)
		file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (file < 0)
		return false;
	tc_put_drop_all(nl, bridge.index);

	return nl_commit(nl, NULL) == 0;
}

bool gwbridge_closure_hold(const char *id)
{
	if (separates_spares() && add_hold(id))
		return true;
	gwbridge_closure_release(id);

	return false;
}

void gwbridge_closure_release(const char *id)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_DIR DIR *holds = NULL;
	const struct dirent *entry;
	AUTO_FD int lock = -1;
	struct link bridge;

	if (access(HOLDS_DIR, F_OK) == 0)
		lock = lock_acquire(LOCK, LOCK_MS);
	if (lock >= 0)
		holds = opendir(HOLDS_DIR);
	if (!holds || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return;
	(void)unlinkat(dirfd(holds), id, 0);
	while ((entry = readdir(holds))) {
		if (entry->d_name[0] != '.' && docker_endpoint_exists(entry->d_name))
			return;
		(void)unlinkat(dirfd(holds), entry->d_name, 0);
	}
	if (link_get(nl, DOCKER_GWBRIDGE, &bridge, NULL) == 0) {
		tc_put_del_clsact(nl, bridge.index);
		(void)nl_commit(nl, NULL);
	}
	(void)rmdir(HOLDS_DIR);
}
