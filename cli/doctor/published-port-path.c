/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * published-port-path - whether published ports lead to their containers; see container-sample.h
 *
 * A simulated neighbour on the LAN sends one SYN or datagram to the port.  The packet is traced through
 * the host's rules and dropped behind the last one, so no program receives it and no connection is
 * completed.  A rule that filters it is the administrator's decision, and no finding.
 */
#include <errno.h>
#include <ifaddrs.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "cli/doctor/container-sample.h"
#include "cli/doctor/doctor.h"
#include "host/why/blame-rule.h"
#include "host/why/probe-result.h"
#include "host/why/probe.h"
#include "host/why/target-listeners.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

#define PORTS_PER_CONTAINER 4
#define PROBES_PER_ENGINE   8
#define PROBE_TIMEOUT_MS    100

struct prober {
	struct doctor *d;
	struct why w;	       /* has the simulated client, from the first probe on */
	struct ip_addr uplink; /* the address for ports that are published on all; unset: none */
	unsigned int probes[SAMPLE_ENGINES];
};

static void port_prober_clear(struct prober *p)
{
	simulated_host_destroy(&p->w);
	cleanup_fd(&p->w.self);
}

/* The source address of the default route, or else the first one that is on no container network. */
static struct ip_addr find_uplink_address(const struct store *store)
{
	const struct ip_addr outside = simulated_host_ip(AF_INET);
	struct ip_addr found = { 0 };
	struct ifaddrs *all = NULL;

	if (why_find_source_address(&outside, 9, &found, NULL) == 0 || getifaddrs(&all) < 0)
		return found;
	for (const struct ifaddrs *a = all; a && !ip_is_set(&found); a = a->ifa_next) {
		const struct ip_addr ip = ip_from_sockaddr(a->ifa_addr, NULL);
		bool is_usable = ip.family == AF_INET && !ip_is_loopback(&ip) &&
				 !ip_is_link_local(&ip);

		for (size_t i = 0; is_usable && i < store->n; i++)
			is_usable = !network_find_subnet(&store->networks[i], &ip);
		if (is_usable)
			found = ip;
	}
	freeifaddrs(all);

	return found;
}

/* Return: 1 if the client exists; 0 if this host has no LAN for it; a negative errno. */
static int open_simulated_lan_client(struct prober *p, struct err *e)
{
	struct why *w = &p->w;
	int r;

	if (w->self >= 0)
		return w->outside.index > 0;
	w->self = netns_open_self(e);
	if (w->self < 0)
		return w->self;
	p->uplink = find_uplink_address(&p->d->store);
	if (!ip_is_set(&p->uplink))
		return 0;
	w->outside.ip = pick_lan_neighbour_ip(&p->uplink);
	r = simulated_host_create(w, &w->outside.ip, e);
	w->client.netns = w->outside.netns;

	return r == -ENETUNREACH ? 0 : r < 0 ? r : 1;
}

/*
 * The port may lead to another interface of the container, such as docker_gwbridge's.  It may also
 * lead to another container, which has published it on this very address.
 */
static bool is_expected_dnat_target(const struct doctor *d, const struct sample_container *c,
				    const struct ip_addr *ip)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	for (size_t i = 0; i < d->inventory.n; i++) {
		const struct ip_addr *own = inventory_find_ip(d->inventory.v[i], AF_INET);

		if (own && ip_equal(own, ip) && json_array_size(d->inventory.v[i]->ports) > 0)
			return true;
	}

	return netns_nl_open(c->netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	       route_is_local_address(nl, ip, NULL) != 0;
}

static int probe_published_port(struct prober *p, const struct sample_container *c,
				const struct inventory_endpoint *ep,
				const struct publish_port *port, struct err *e)
{
	struct why *w = &p->w;
	const struct packet *seen = &w->packet;
	const struct network *net = store_network_by_name(&p->d->store, ep->network);
	bool is_translated;
	/* A list would record the probe as a client that it has refused. */
	int r = net && conflist_get_firewall(net->conf).ingress.is_allow_list
			? 0
			: open_simulated_lan_client(p, e);

	if (r <= 0)
		return r;
	w->ip = ip_is_unspecified(&port->host_ip) ? p->uplink : port->host_ip;
	w->port = port->host_port;
	w->proto = port->proto;
	if (route_is_local_address(p->d->route, &w->ip, NULL) <= 0)
		return 0;
	why_prepare_probe(w);
	w->packet.ms = PROBE_TIMEOUT_MS;
	w->packet.ends_here = true;
	r = why_send_probe(&w->packet, e);
	if (r < 0 || !ip_is_set(&seen->last_to) || is_expected_dnat_target(p->d, c, &seen->last_to))
		return r;
	is_translated = !ip_equal(&seen->last_to, &w->ip) || seen->last_port != w->port;
	snprintf(w->server.name, sizeof(w->server.name), "%s", cause_arg_ip(&seen->last_to));
	if (is_translated ? diagnose_hijacked_port(w, ep->name, true) : diagnose_notrack(w, true))
		doctor_add_finding(p->d, causes[CAUSE_PORT_TAKEN_UNTRACED].check, false, w->cause,
				   w->fix);
	else if (is_translated)
		doctor_report(p->d, CAUSE_PORT_TAKEN_UNTRACED, cause_arg_int(w->port), ep->name,
			      cause_arg_int(seen->last_port), cause_arg_ip(&seen->last_to));

	return 0;
}

/* A port without any listener is no finding: the program may be starting, or use it only at times. */
static void check_container_port_listener(struct doctor *d, const struct sample_container *c,
					  const struct inventory_endpoint *ep,
					  const struct publish_port *port)
{
	struct port_listeners listeners;

	if (why_find_listeners(c->netns, port->proto, port->port, inventory_find_ip(ep, AF_INET),
			       &listeners, NULL) == 0 &&
	    !listeners.any && !listeners.elsewhere && ip_is_set(&listeners.loopback))
		doctor_report(d, CAUSE_PORT_TO_LOOPBACK, cause_arg_int(port->host_port), ep->name,
			      cause_arg_int(port->port), portmappings_proto_name(port->proto));
}

static int check_endpoint_published_ports(struct prober *p, const struct sample_container *c,
					  const struct inventory_endpoint *ep, struct err *e)
{
	size_t n = 0, checked = 0;
	AUTO_FREE struct publish_port *ports =
		inventory_find_ip(ep, AF_INET) ? inventory_published_ports(ep, &n) : NULL;
	int r = 0;

	for (size_t i = 0; r == 0 && i < n && checked < PORTS_PER_CONTAINER; i++) {
		if (ports[i].host_ip.family != AF_INET || ports[i].proto == IPPROTO_SCTP)
			continue;
		checked++;
		check_container_port_listener(p->d, c, ep, &ports[i]);
		if (!ip_is_loopback(&ports[i].host_ip) &&
		    p->probes[c->engine]++ < PROBES_PER_ENGINE)
			r = probe_published_port(p, c, ep, &ports[i], e);
	}

	return r;
}

int check_published_port_paths(struct doctor *d, const struct sample *s, struct err *e)
{
	AUTO(port_prober_clear)
	struct prober p = { .d = d,
			    .w = { .env = d->env,
				   .store = d->store,
				   .inventory = d->inventory,
				   .self = -1,
				   .server.netns = -1,
				   .from_outside = true,
				   .published = true,
				   .keep_on_host = true } };
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->n; i++)
		for (size_t k = 0; r == 0 && k < s->v[i].n_endpoints; k++)
			r = check_endpoint_published_ports(&p, &s->v[i], s->v[i].endpoints[k], e);

	return r;
}
