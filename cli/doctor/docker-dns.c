/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-dns - the check "docker-dns": containers whose --dns, --link or service name does not work */
#include "cli/doctor/ask-engines.h"
#include "lib/base/dockerd-process.h"

#include <netinet/in.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/repair/list-verdict.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/docker-dns/docker-dns.h"
#include "lib/docker-dns/inherited-dns.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

#define DNS_PORT 53
#define COMPOSE	 "com.docker.compose."

static bool may_restrict_dns(const struct network *net)
{
	return net &&
	       (net->internal || conflist_get_firewall(net->conflist).egress.is_set ||
		network_pairs_get(&net->options, "dns-servers") ||
		json_object_get(conflist_find_plugin(net->conflist, "bridge"), "dnsServers"));
}

static bool has_links(const struct engine_container *container)
{
	engine_endpoint_foreach(container, endpoint)
		if (json_array_size(endpoint->links) > 0)
			return true;

	return false;
}

/* For a list that needs a tunnel this is false, because an entry would bypass the tunnel. */
static bool refuses_query(const struct doctor *d, const struct network *net,
			  const struct engine_endpoint *endpoint, const struct allow_flow *f)
{
	const int family = f->peer.family == AF_INET ? ENGINE_IPV4 : ENGINE_IPV6;
	AUTO(enforced_lists_clear) struct enforced_lists lists = { 0 };
	struct ip_addr client;

	return ip_parse(endpoint->addresses[family].ip, &client) == 0 &&
	       enforced_lists_init(&lists, net, d->route_nl, d->nft, NULL) == 0 &&
	       !allow_list_relies_on_devices(&lists.by_direction[ALLOW_EGRESS]) &&
	       enforced_lists_forbid_egress(&lists, &client, *f, false);
}

/* Return: a network whose list refuses @f, if none of the container's may carry it; or NULL. */
static const struct network *find_refusing_network(const struct doctor *d,
						   const struct engine_container *container,
						   const struct allow_flow *f)
{
	const struct network *found = NULL;

	engine_endpoint_foreach(container, endpoint) {
		const struct network *net =
			store_network_by_name_or_alias(&d->store, endpoint->network_name);

		if (!net || network_find_subnet(net, &f->peer) ||
		    (!net->internal && !refuses_query(d, net, endpoint, f)))
			return NULL;
		found = net->internal ? found : net;
	}

	return found;
}

static void check_server(struct doctor *d, const struct engine_container *container,
			 const struct ip_addr *server)
{
	struct allow_flow f = { .peer = *server, .protocol = IPPROTO_UDP, .port = DNS_PORT };
	const struct network *net = find_refusing_network(d, container, &f);
	char text[ALLOW_ENTRY_STRLEN];
	struct allow_entry entry;

	if (!net)
		return;
	allow_flow_locate(d->route_nl, &f, false);
	entry = allow_suggest_entry(&f, NULL);
	doctor_report(d, CAUSE_DOCKER_DNS_REFUSED, container->name, net->name, cause_arg_ip(server),
		      allow_entry_format(&entry, text));
}

/* Check the servers that Docker's resolver queries from the container's namespace: @servers, or the host's. */
static void check_servers(struct doctor *d, const struct engine_container *container,
			  const json_t *servers)
{
	struct ip_addr ip;

	JSON_EACH(server, servers)
		if (ip_parse(json_string_value(server) ?: "", &ip) == 0 && !ip_is_loopback(&ip))
			check_server(d, container, &ip);
	if (inherited_dns_find_path(container->sandbox_key, &ip) == INHERITED_DNS_DIRECT)
		check_server(d, container, &ip);
}

/* @daemon_servers: "dns" of dockerd's config, which applies without --dns; may be NULL */
static void check_container(struct doctor *d, const char *id, const char *network,
			    const json_t *daemon_servers)
{
	AUTO(engine_container_freep)
	struct engine_container *container = doctor_inspect_docker_container(d, id);
	enum docker_dns_mode mode = DOCKER_DNS_UNCHANGED;
	const json_t *servers;

	if (!container)
		return;
	servers = container->dns_servers;
	if (*container->sandbox_key)
		mode = docker_dns_get_mode(container->sandbox_key);
	if (mode != DOCKER_DNS_UNCHANGED && mode != DOCKER_DNS_UNKNOWN &&
	    json_array_size(servers) > 0)
		doctor_report(d, CAUSE_DOCKER_DNS_IGNORED, container->name, network);
	if (mode == DOCKER_DNS_UNCHANGED)
		check_servers(d, container,
			      json_array_size(servers) > 0 ? servers : daemon_servers);
	if (mode == DOCKER_DNS_CLOSED && has_links(container))
		doctor_report(d, CAUSE_DOCKER_LINK_IGNORED, container->name, network);
}

/* Return: the name of such a network of a listed container, borrowed; or NULL. */
static const char *find_restricting_network(const struct doctor *d,
					    const struct engine_container *container)
{
	engine_endpoint_foreach(container, endpoint)
		if (may_restrict_dns(
			    store_network_by_name_or_alias(&d->store, endpoint->network_name)))
			return endpoint->network_name;

	return NULL;
}

/* Compose drops the aliases of a listed container when it replaces one of the project's networks. */
static void check_service_name(struct doctor *d, const struct engine_container *listed)
{
	const json_t *labels = listed->labels;
	const char *service = json_text(labels, COMPOSE "service");
	AUTO(engine_container_freep) struct engine_container *container = NULL;

	/* Containers of `compose run` never have the name. */
	if (!json_text_is(labels, COMPOSE "oneoff", "False"))
		return;
	container = doctor_inspect_docker_container(d, listed->id);
	engine_endpoint_foreach(container, endpoint) {
		const char *network = endpoint->network_name;
		const struct network *net = store_network_by_name_or_alias(&d->store, network);
		const char *project = net ? network_pairs_get(&net->labels, COMPOSE "project")
					  : NULL;
		bool has_name = strcmp(container->name, service) == 0;

		JSON_EACH(alias, endpoint->aliases)
			has_name |= strcmp(json_string_value(alias) ?: "", service) == 0;
		if (!has_name && project && json_text_is(labels, COMPOSE "project", project))
			doctor_report(d, CAUSE_COMPOSE_NAME_LOST, container->name, network,
				      service);
	}
}

int doctor_check_docker_dns(struct doctor *d, struct err *)
{
	AUTO(engine_container_list_freep) struct engine_container_list *containers = NULL;
	AUTO_JSON json_t *daemon_servers = NULL;
	bool is_needed = false, are_servers_known;

	for (size_t i = 0; i < d->store.n_networks; i++)
		is_needed |= may_restrict_dns(&d->store.networks[i]) ||
			     network_pairs_get(&d->store.networks[i].labels, COMPOSE "project");
	if (!is_needed)
		return 0;
	containers = doctor_list_docker_containers(d, ENGINE_RUNNING);
	/* The check docker reports an unreadable file. */
	are_servers_known = dockerd_process_get_setting("dns", &daemon_servers, NULL) == 0;
	engine_container_foreach(containers, container) {
		const char *network = find_restricting_network(d, container);

		if (network && are_servers_known)
			check_container(d, container->id, network, daemon_servers);
		check_service_name(d, container);
	}

	return 0;
}
