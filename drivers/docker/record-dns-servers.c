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
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/result.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/engine-container.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/kernel/nl.h"
#include "drivers/docker/sandbox.h"

/* Return: the host's IPv4 servers before the first at a loopback address, which Docker queries from the host. */
static struct dns_servers read_host_servers(void)
{
	AUTO(cni_dns_clear) struct cni_dns dns = resolv_conf_load(HOST_RESOLV_CONF);
	struct dns_servers servers = { .count = 0 };
	struct ip_addr ip;

	for (char **server = dns.nameservers; server && *server; server++) {
		if (ip_parse(*server, &ip) < 0 || ip.family != AF_INET)
			continue;
		if (ip_is_loopback(&ip))
			break;
		(void)dns_servers_add_text(&servers, *server, NULL);
	}

	return servers;
}

/* Whether it is certain that neither the container @id nor dockerd has --dns.  @container: its host config, or NULL */
static bool has_servers_of_host(const char *id, const struct engine_container *container)
{
	AUTO_JSON json_t *of_daemon = NULL;
	struct err e;

	if (dockerd_process_get_setting("dns", &of_daemon, &e) < 0) {
		escape_print_line(stderr, "cannot tell which name servers container %.12s uses: %s",
				  id, e.msg);
		return false;
	}

	return container && json_array_size(container->dns_servers) == 0 &&
	       !json_is_string(of_daemon) && json_array_size(of_daemon) == 0;
}

/* Replace the state's servers, and note where each one is from the host's point of view. */
static void set_located_servers(struct sandbox_state *state, const struct dns_servers *servers)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	free(MOVE_PTR(state->dns_servers));
	state->n_dns_servers = 0;
	if (servers->count == 0 || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return;
	state->dns_servers = xcalloc(servers->count, sizeof(*state->dns_servers));
	state->n_dns_servers = servers->count;
	for (size_t i = 0; i < servers->count; i++) {
		struct allow_flow query = { .peer = servers->list[i] };

		allow_flow_locate(nl, &query, false);
		state->dns_servers[i].address = query.peer;
		state->dns_servers[i].place = query.peer_location;
	}
}

static void record_servers(struct sandbox *s)
{
	const struct dockerd_sandbox stored = dockerd_store_read_sandbox(s->netns_path);
	struct dns_servers servers = stored.container_side_servers;
	AUTO(engine_container_freep) struct engine_container *config = NULL;

	if (stored.has_dns_servers)
		s->state.are_dns_servers_final = true;
	else
		servers = read_host_servers();
	if (servers.count > 0)
		config = dockerd_store_read_host_config(stored.container_id);
	if (servers.count > 0 && !has_servers_of_host(stored.container_id, config))
		servers.count = 0;
	set_located_servers(&s->state, &servers);
}

void sandbox_record_dns_servers(struct sandbox *s)
{
	if (!s->state.are_dns_servers_final)
		record_servers(s);
	s->state.are_dns_servers_recorded = true;
}
