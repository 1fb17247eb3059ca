/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * record-dns-servers - note the name servers that a container has inherited from the host; see sandbox.h
 *
 * dockerd's API does not have them.  dockerd stores them when it starts the container's resolver, which may be just after
 * heddle has started its own.  Until then the host's servers stand in.
 */
#include <linux/netlink.h>

#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/result.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/engine-container.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/kernel/nl.h"
#include "lib/names/inherited-dns.h"
#include "drivers/docker/sandbox.h"

#define SERVERS_ARE_FINAL "inheritedDNSIsFinal" /* a key of the state */

static json_t *map_gateways(const struct sandbox *s)
{
	static const uint8_t families[] = { AF_INET, AF_INET6 };
	json_t *networks = json_object();
	char text[IP_STRLEN];

	for (size_t i = 0; i < s->endpoints.count; i++) {
		const struct docker_endpoint *endpoint = s->endpoints.items[i];
		json_t *gateways;

		if (!sandbox_endpoint_is_external(endpoint))
			continue;
		gateways = json_array();
		for (size_t k = 0; k < ARRAY_SIZE(families); k++) {
			const struct ip_addr ip =
				docker_endpoint_find_gateway(endpoint, families[k]);

			if (ip_is_set(&ip))
				json_array_append_new(gateways, json_string(ip_str(&ip, text)));
		}
		json_object_set_new(networks, endpoint->network, gateways);
	}

	return networks;
}

/* Return: the host's IPv4 servers before the first at a loopback address, which Docker queries from the host. */
static struct dns_servers read_host_servers(void)
{
	AUTO(cni_dns_clear) struct cni_dns dns = { 0 };
	struct dns_servers servers = { .count = 0 };
	struct ip_addr ip;

	(void)resolv_conf_read(HOST_RESOLV_CONF, &dns, NULL);
	for (char **server = dns.nameservers; server && *server; server++) {
		if (ip_parse(*server, &ip) < 0 || ip.family != AF_INET)
			continue;
		if (ip_is_loopback(&ip))
			break;
		(void)dns_servers_add_text(&servers, *server, NULL);
	}

	return servers;
}

/* Whether it is certain that neither the container @id nor dockerd has --dns. */
static bool has_servers_of_host(const char *id)
{
	AUTO(engine_container_freep)
	struct engine_container *container = dockerd_store_read_host_config(id);
	AUTO_JSON json_t *of_daemon = dockerd_process_get_setting("dns");

	return container && json_array_size(container->dns_servers) == 0 &&
	       !json_is_string(of_daemon) && json_array_size(of_daemon) == 0;
}

/* Return: the value of SANDBOX_INHERITED_DNS, owned by the caller. */
static json_t *describe_servers(const struct dns_servers *servers)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	json_t *list = json_array();

	if (servers->count == 0 || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return list;
	for (size_t i = 0; i < servers->count; i++) {
		struct allow_flow query = { .peer = servers->list[i] };

		allow_flow_locate(nl, &query, false);
		json_array_append_new(list, inherited_dns_describe_server(&query));
	}

	return list;
}

static void record_servers(struct sandbox *s)
{
	const struct dockerd_sandbox stored = dockerd_store_read_sandbox(s->netns_path);
	struct dns_servers servers = stored.container_side_servers;

	if (stored.has_dns_servers)
		json_object_set_new(s->state_file_json, SERVERS_ARE_FINAL, json_true());
	else
		servers = read_host_servers();
	if (servers.count > 0 && !has_servers_of_host(stored.container_id))
		servers.count = 0;
	json_object_set_new(s->state_file_json, SANDBOX_INHERITED_DNS, describe_servers(&servers));
}

void sandbox_record_dns_servers(struct sandbox *s)
{
	if (!json_object_get(s->state_file_json, SERVERS_ARE_FINAL))
		record_servers(s);
	json_object_set_new(s->state_file_json, SANDBOX_GATEWAYS, map_gateways(s));
}
