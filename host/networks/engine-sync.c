/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-sync - see engine-sync.h */
#include "host/networks/engine-sync.h"

#include "host/networks/docker-mirror.h"
#include "host/networks/podman-mirror.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"

void engines_register_network(const struct host_conf *host_conf, const struct network *net)
{
	AUTO(store_clear) struct store s = { 0 };

	/* netd chooses the subnets, and writes the file. */
	if (net->scope != NETWORK_LOCAL && !net->conflist_path)
		net = store_wait_for_network(host_conf, net->name, &s);
	if (!net)
		return;
	docker_mirror_add_network(host_conf, net);
	podman_mirror_add_network(host_conf, net);
}

void engines_unregister_networks(const struct host_conf *host_conf, const json_t *names)
{
	docker_mirror_remove_networks(host_conf, names);
	JSON_EACH(name, names)
		podman_mirror_remove_network(host_conf, json_string_value(name));
}

/* Podman first: its sync may restore a network that Docker's containers use. */
int engines_sync_networks(const struct host_conf *host_conf, struct err *e)
{
	const int r = podman_mirror_sync_networks(host_conf, e);

	if (r < 0)
		return r;
	return docker_mirror_sync_networks(host_conf, e);
}
