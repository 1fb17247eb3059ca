/* SPDX-License-Identifier: GPL-2.0-or-later */
/* qualified-name - see qualified-name.h */
#include "host/why/qualified-name.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "host/why/container-inventory.h"
#include "host/why/container-state.h"
#include "host/why/dns-query.h"
#include "host/why/service-vip.h"
#include "host/why/why.h"
#include "lib/names/host-names.h"

/* Whether @fqdn, which matches @net, means it.  Only the host's server takes "-" for "_". */
static bool means_network(const struct why *w, const char *fqdn, const struct network *net)
{
	bool needs_exact_match = w->client.is_container;

	for (size_t i = 0; i < w->store.n_networks; i++)
		needs_exact_match |=
			host_names_is_rival(fqdn, net->name, w->store.networks[i].name);

	return !needs_exact_match || host_names_is_exact(fqdn, net->name);
}

/* Return: the network with the longest name that fits, or NULL.  @name: what precedes it */
static const struct network *split_name(const struct why *w, const char *fqdn,
					char name[DNS_NAME_SIZE])
{
	const struct network *found = NULL;
	char rest[DNS_NAME_SIZE];

	(void)host_names_split(fqdn, NULL, name);
	for (const struct network *net = w->store.networks;
	     net < w->store.networks + w->store.n_networks; net++) {
		if (!host_names_split(fqdn, net->name, rest) || !*rest ||
		    strlen(rest) >= strlen(name) || !means_network(w, fqdn, net))
			continue;
		found = net;
		memcpy(name, rest, sizeof(rest));
	}

	return found;
}

int qualified_name_query_server(int netns, const char *name)
{
	struct ip_addr server;
	int rcode;

	/* Without the interface, the query would leave this host. */
	if (if_nametoindex(HOST_NAMES_LINK) == 0)
		return -ETIMEDOUT;
	(void)ip_parse(HOST_NAMES_ADDRESS, &server);
	rcode = why_query_dns_port(netns, &server, HOST_NAMES_PORT, name, AF_INET);

	if (rcode != DNS_NXDOMAIN)
		return rcode;
	return why_query_dns_port(netns, &server, HOST_NAMES_PORT, name, AF_INET6);
}

static bool explain_on_host(struct why *w, const char *name, const struct network *net)
{
	const struct inventory_container *c;
	int rcode;

	if (!net)
		return why_blame(w, CAUSE_NAME_WITHOUT_NETWORK);
	rcode = qualified_name_query_server(w->host_netns, w->target_host);
	if (rcode == DNS_OK)
		return why_blame(w, CAUSE_NAME_HOST_NAMES_NOT_ASKED);
	if (!net->has_dns)
		return why_blame(w, CAUSE_NAME_NETWORK_HAS_NONE, net->name);
	if (rcode == -ETIMEDOUT)
		return why_blame(w, CAUSE_NAME_HOST_NAMES_OFF);
	c = inventory_find_container(w, name, NULL);

	return (c && diagnose_stopped_container(w, c)) ||
	       why_blame(w, CAUSE_NAME_NOT_FOR_HOST, name, net->name);
}

bool diagnose_qualified_name(struct why *w)
{
	const struct inventory_container *client;
	char fqdn[DNS_NAME_SIZE], name[DNS_NAME_SIZE];
	const size_t len = strlen(w->target_host);
	const struct network *net;

	snprintf(fqdn, sizeof(fqdn), "%.*s",
		 (int)(len - (len > 0 && w->target_host[len - 1] == '.')), w->target_host);
	if (!host_names_is_in_domain(fqdn))
		return false;
	net = split_name(w, fqdn, name);
	if (!w->client.is_container)
		return explain_on_host(w, name, net);
	client = why_get_client_container(w);
	if (net && client && !json_object_get(client->aliases_by_network, net->name))
		return why_blame(w, CAUSE_NAME_OF_OTHER_NETWORK, net->name);
	if (!inventory_find_container(w, name, client) && !why_service_exists(w, name))
		return diagnose_failed_request(w) || why_blame(w, CAUSE_NAME_UNKNOWN);
	snprintf(w->target_host, sizeof(w->target_host), "%s", name);

	return false;
}
