/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-dns - the check "docker-dns": containers whose --dns or --link has no effect */
#include "lib/names/docker-dns.h"

#include <unistd.h>

#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/network/conflist.h"

#define DOCKER_TIMEOUT_MS 5000

static bool may_restrict_dns(const struct network *net)
{
	return net && (net->internal ||
		       json_object_get(conflist_find_plugin(net->conf, "firewall"), "egress") ||
		       network_pairs_get(&net->options, "dns-servers") ||
		       json_object_get(conflist_find_plugin(net->conf, "bridge"), "dnsServers"));
}

static json_t *get_endpoints(const json_t *container)
{
	return json_object_get(json_object_get(container, "NetworkSettings"), "Networks");
}

static bool has_links(const json_t *container)
{
	const json_t *endpoint;
	const char *name;

	json_object_foreach(get_endpoints(container), name, endpoint)
		if (json_array_size(json_object_get(endpoint, "Links")) > 0)
			return true;

	return false;
}

static void check_container(struct doctor *d, const char *id, const char *network)
{
	AUTO_FREE char *path = xasprintf("/containers/%s/json", id);
	AUTO_JSON json_t *container = dockerd_get_json(DOCKERD_SOCKET, path);
	const json_t *servers = json_object_get(json_object_get(container, "HostConfig"), "Dns");
	const char *sandbox =
		json_text(json_object_get(container, "NetworkSettings"), "SandboxKey");
	const char *name = json_text(container, "Name");
	const enum docker_dns_mode mode = *sandbox ? docker_dns_get_mode(sandbox)
						   : DOCKER_DNS_UNCHANGED;

	name += *name == '/';
	if (mode != DOCKER_DNS_UNCHANGED && mode != DOCKER_DNS_UNKNOWN &&
	    json_array_size(servers) > 0)
		doctor_report(d, CAUSE_DOCKER_DNS_IGNORED, name, network);
	if (mode == DOCKER_DNS_CLOSED && has_links(container))
		doctor_report(d, CAUSE_DOCKER_LINK_IGNORED, name, network);
}

/* Return: the name of such a network of a listed container, borrowed; or NULL. */
static const char *find_restricting_network(const struct doctor *d, const json_t *container)
{
	const json_t *endpoint;
	const char *name;

	json_object_foreach(get_endpoints(container), name, endpoint)
		if (may_restrict_dns(store_network_by_name_or_alias(&d->store, name)))
			return name;

	return NULL;
}

int doctor_check_docker_dns(struct doctor *d, struct err *)
{
	AUTO_JSON json_t *containers = NULL;
	const json_t *container;
	bool is_needed = false;
	size_t i;

	for (i = 0; i < d->store.n; i++)
		is_needed |= may_restrict_dns(&d->store.networks[i]);
	if (!is_needed || geteuid() != 0 || !dockerd_is_running())
		return 0;
	dockerd_set_timeout(DOCKER_TIMEOUT_MS);
	containers = dockerd_get_json(DOCKERD_SOCKET, "/containers/json");
	json_array_foreach(containers, i, container) {
		const char *network = find_restricting_network(d, container);

		if (network)
			check_container(d, json_text(container, "Id"), network);
	}

	return 0;
}
