/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probes-for-doctor-and-users - see probes-for-doctor-and-users.h */
#include "host/why/probes-for-doctor-and-users.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "host/attachments/container-attach.h"
#include "host/why/address-owner.h"
#include "host/why/client-interfaces.h"
#include "host/why/container-inventory.h"
#include "host/why/dns.h"
#include "host/why/external-client.h"
#include "host/why/probe-result.h"
#include "host/why/probe.h"
#include "host/why/publish-option.h"
#include "host/why/query.h"
#include "host/why/target-address.h"
#include "host/why/target-listeners.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

static int init_container_probe(const struct host_conf *host_conf, const struct store *store,
				const struct attachment_inventory *inventory,
				const struct inventory_endpoint *from, struct why *ret,
				struct err *e)
{
	*ret = (struct why){ .host_conf = host_conf,
			     .store = *store,
			     .inventory = *inventory,
			     .client_arg = from->display_name,
			     .target_port = TRIAL_PORT,
			     .dnat_port = TRIAL_PORT,
			     .proto = IPPROTO_TCP,
			     .client = { .netns = -1, .is_container = true },
			     .server = { .name = "the outside", .netns = -1 } };
	snprintf(ret->client.name, sizeof(ret->client.name), "%s", from->display_name);
	ret->host_netns = netns_open_self(e);
	if (ret->host_netns >= 0)
		ret->client.netns = netns_open(from->netns_path, e);

	if (ret->host_netns < 0)
		return ret->host_netns;
	if (ret->client.netns < 0)
		return ret->client.netns;
	return 0;
}

int why_probe_egress(const struct host_conf *host_conf, const struct store *store,
		     const struct attachment_inventory *inventory,
		     const struct inventory_endpoint *from, const struct allow_flow *to,
		     struct why *ret, struct err *e)
{
	struct ip_addr host_ip;
	int r = init_container_probe(host_conf, store, inventory, from, ret, e);

	if (r < 0)
		return r;
	if (!inventory_find_ip(from, to->peer.family))
		return err_msg(e, EAFNOSUPPORT, "%s has no address of that IP family",
			       from->display_name);
	ret->target_ip = ret->dnat_ip = to->peer;
	ret->target_port = ret->dnat_port = to->port;
	ret->proto = to->protocol;
	ret->keeps_probes_on_host = true;
	/* Without a default route, a simulated external host provides one. */
	if (why_find_source_address(&ret->target_ip, TRIAL_PORT, &host_ip, NULL) < 0) {
		r = simulated_host_create(ret, &ret->target_ip, e);
		if (r < 0)
			return r;
	}
	(void)(diagnose_client_links(ret) || diagnose_with_probe(ret));

	return 0;
}

int why_probe_udp(const struct host_conf *host_conf, const struct store *store,
		  const struct attachment_inventory *inventory,
		  const struct inventory_endpoint *from, const struct ip_addr *to, uint16_t port,
		  const char *netns, struct why *ret, struct err *e)
{
	int r = init_container_probe(host_conf, store, inventory, from, ret, e);

	if (r < 0)
		return r;
	ret->target_ip = ret->dnat_ip = *to;
	ret->target_port = ret->dnat_port = port;
	ret->proto = IPPROTO_UDP;
	if (netns)
		ret->server.netns = netns_open(netns, e);
	else
		ret->server.netns = netns_open_self(e);
	if (ret->server.netns < 0)
		return ret->server.netns;
	ret->server.is_container = netns != NULL;
	(void)(diagnose_client_links(ret) || diagnose_with_probe(ret));

	return 0;
}

int why_probe_user_connection(const struct host_conf *host_conf, const struct store *store,
			      const struct attachment_inventory *inventory,
			      const struct inventory_endpoint *from,
			      const struct inventory_endpoint *to, const struct why *query,
			      struct why *ret, struct err *e)
{
	const struct why saved_query = *query;
	int r = init_container_probe(host_conf, store, inventory, from, ret, e);

	if (r < 0)
		return r;
	inventory_clear_containers(); /* it may have another user's containers */
	ret->is_caller_unprivileged = true;
	ret->target_arg = saved_query.target_arg;
	ret->target_ip = ret->dnat_ip = saved_query.target_ip;
	ret->target_port = ret->dnat_port = saved_query.target_port;
	ret->proto = saved_query.proto;
	snprintf(ret->target_host, sizeof(ret->target_host), "%s", saved_query.target_host);
	snprintf(ret->server.name, sizeof(ret->server.name), "%.127s",
		 to ? to->display_name : saved_query.target_host);
	ret->server.is_container = to;
	if (to)
		ret->server.netns = netns_open(to->netns_path, NULL);
	else
		ret->server.netns = -1;
	if (!diagnose_client_links(ret) && !diagnose_target_listener(ret) &&
	    !diagnose_with_probe(ret))
		ret->outcome = WHY_UNKNOWN;
	/* An address of the client's own network that no container has. */
	for (size_t i = 0; ret->outcome == WHY_UNKNOWN && !to && i < from->n_ips; i++)
		if (ip_net_contains(&from->ips[i], &ret->target_ip))
			(void)why_blame(ret, CAUSE_NOTHING_THERE, from->network);

	return 0;
}

static bool is_target_on_this_host(const struct why *w)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct ip_addr ip;

	return !*w->target_host ||
	       (ip_parse(w->target_host, &ip) == 0 && nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
		route_is_local_address(nl, &ip, NULL) > 0);
}

static bool is_published_on(const struct port_mapping *port, const struct ip_addr *ip)
{
	return port->host_ip.family == ip->family &&
	       (ip_is_unspecified(&port->host_ip) || ip_equal(&port->host_ip, ip));
}

/*
 * Finds the mapping of the target's port, or else one of that number for another address or protocol.
 * Return: its container in @w->inventory, or NULL.
 */
static const struct inventory_endpoint *find_port_publisher(const struct why *w,
							    struct port_mapping *ret)
{
	const struct inventory_endpoint *found = NULL;

	for (size_t i = 0; i < w->inventory.n_endpoints; i++) {
		size_t n;
		AUTO_FREE struct port_mapping *ports =
			inventory_published_ports(w->inventory.endpoints[i], &n);

		for (size_t k = 0; k < n; k++) {
			if (ports[k].host_port != w->target_port ||
			    (found && ports[k].proto != w->proto))
				continue;
			found = w->inventory.endpoints[i];
			*ret = ports[k];
			if (ret->proto == w->proto && is_published_on(ret, &w->target_ip))
				return found;
		}
	}

	return found;
}

/* What has the port's number for another protocol or address is not the user's, so it gets no probe. */
static bool diagnose_other_mapping(struct why *w, const struct inventory_endpoint *ep,
				   const struct port_mapping *port)
{
	return (port->proto != w->proto || !is_published_on(port, &w->target_ip)) &&
	       publish_blame_other_mapping(w, ep->display_name, port, "");
}

/* On a loopback address, Podman's proxy accepts the probe even if nothing listens in the container. */
static bool diagnose_listener_behind_proxy(struct why *w, const struct inventory_endpoint *ep,
					   const struct port_mapping *port)
{
	struct why leg = *w;
	bool has_fault;

	if (w->is_client_outside || !ip_is_loopback(&w->target_ip) || ep->n_ips == 0)
		return false;
	leg.is_published_port = true;
	leg.dnat_ip = *inventory_get_ip(ep);
	leg.dnat_port = port->container_port;
	has_fault = find_container_by_ip(w, &leg.dnat_ip, &leg.server) &&
		    diagnose_target_listener(&leg);
	if (has_fault)
		*w = leg;
	else if (leg.server.netns >= 0)
		close(leg.server.netns);

	return has_fault;
}

int why_probe_user_port(struct why *w, struct err *e)
{
	const struct inventory_endpoint *ep = NULL;
	struct port_mapping port = { 0 };
	int r;

	w->client.netns = w->server.netns = -1;
	w->is_caller_unprivileged = true;
	inventory_clear_containers(); /* it may have another user's containers */
	if (strcmp(w->target_host, "localhost") == 0)
		snprintf(w->target_host, sizeof(w->target_host), "127.0.0.1");
	w->host_netns = netns_open_self(e);
	if (w->host_netns < 0)
		return w->host_netns;
	r = why_open_client(w, e);
	if (r < 0)
		return r;
	/* A container's name and port stand for the port of this host that is published for it. */
	if (w->is_client_outside && *w->target_host && inventory_get_container(w, w->target_host) &&
	    diagnose_name_for_external_client(w))
		return 0;
	if (is_target_on_this_host(w) && !diagnose_name_resolution(w))
		ep = find_port_publisher(w, &port);
	if (!ep) {
		(void)err_msg(e, EACCES,
			      "%s is not a port that one of your containers publishes on a shared "
			      "network",
			      w->target_arg);
		(void)err_advise(e, -EACCES, ": ", "run heddle why as root");
		return err_set_reason(e, -EACCES, ERR_NEEDS_ROOT);
	}
	if (!ip_is_unspecified(&port.host_ip))
		w->published_ip = port.host_ip;
	if (diagnose_other_mapping(w, ep, &port) || diagnose_listener_behind_proxy(w, ep, &port) ||
	    diagnose_target_address(w))
		return 0;
	/* The listeners of the host and of others' containers are not the user's business. */
	if (w->is_published_port && find_attachment_by_ip(w, &w->dnat_ip) &&
	    diagnose_target_listener(w))
		return 0;
	(void)diagnose_with_probe(w);

	return 0;
}
