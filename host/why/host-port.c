/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-port - see host-port.h */
#include "host/why/host-port.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "host/base/paths.h"
#include "host/why/address-owner.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/container-inventory.h"
#include "host/why/container-state.h"
#include "host/why/ipv6-port-relay.h"
#include "host/why/probe-result.h"
#include "host/why/probe.h"
#include "host/why/publish-option.h"
#include "host/why/service-vip.h"
#include "host/why/target-listeners.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/netns.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

/*
 * heddle's mapping of the port, with its endpoint in @ret_ep; or else one for another protocol or
 * address, with NULL there.  Return: whether there is one.
 */
static bool find_published_port_mapping(const struct why *w, struct port_mapping *ret,
					const struct inventory_endpoint **ret_ep)
{
	bool found = false;

	*ret_ep = NULL;
	for (size_t i = 0; i < w->inventory.n_endpoints; i++) {
		size_t n = 0;
		AUTO_FREE struct port_mapping *ports =
			inventory_published_ports(w->inventory.endpoints[i], &n);

		for (size_t k = 0; k < n; k++) {
			const struct port_mapping *port = &ports[k];

			if (port->host_port != w->target_port ||
			    port->host_ip.family != w->target_ip.family ||
			    (found && port->proto != w->proto) ||
			    inventory_is_left_to_program(w->inventory.endpoints[i], port,
							 &w->target_ip))
				continue;
			*ret = *port;
			found = true;
			if (port->proto != w->proto || (!ip_is_unspecified(&port->host_ip) &&
							!ip_equal(&port->host_ip, &w->target_ip)))
				continue;
			*ret_ep = w->inventory.endpoints[i];
			return true;
		}
	}

	return found;
}

/* Continues the diagnosis with the container that the port is forwarded to. */
static void set_dnat_target(struct why *w, struct ip_addr ip, uint16_t port)
{
	w->is_published_port = true;
	w->dnat_ip = ip;
	w->dnat_port = port;
	if (w->server.netns >= 0)
		close(w->server.netns);
	(void)find_container_by_ip(w, &ip, &w->server);
	why_print_verbose(w, "port %u of this host is forwarded to port %u of %s", w->target_port,
			  port, w->server.name);
}

/* ---- what the engines say ------------------------------------------------------------------------ */

static bool matches_queried_port(const struct why *w, const struct port_mapping *port)
{
	return port->host_port == w->target_port && port->proto == w->proto &&
	       (!ip_is_set(&port->host_ip) || ip_equal(&port->host_ip, &w->target_ip));
}

/* At any address. */
static bool publishes_queried_port(const struct why *w, const struct inventory_container *c)
{
	for (const struct inventory_port *p = c->ports; p < c->ports + c->n_ports; p++)
		if (p->is_published_now && p->mapping.host_port == w->target_port &&
		    p->mapping.proto == w->proto)
			return true;

	return false;
}

/* Its mapping of the host's port: the one that is asked for, or else any.  NULL: it has none. */
static const struct inventory_port *find_container_port_mapping(const struct why *w,
								const struct inventory_container *c)
{
	const bool is_published = publishes_queried_port(w, c);
	const struct inventory_port *other = NULL;

	for (size_t i = 0; i < c->n_ports; i++) {
		/* A request lacks the default address that its published port has got. */
		if (!c->ports[i].is_published_now && is_published)
			continue;
		if (matches_queried_port(w, &c->ports[i].mapping))
			return &c->ports[i];
		if (c->ports[i].mapping.host_port == w->target_port &&
		    (!other || other->mapping.proto != w->proto))
			other = &c->ports[i];
	}

	return other;
}

/* A container that requests the port, and does not run.  @failed: its start has failed. */
static const struct inventory_container *find_stopped_port_publisher(const struct why *w,
								     bool failed)
{
	const struct inventory_port *port;
	const struct inventory_container *c;
	size_t cursor = 0;

	while ((c = inventory_next_container(w, &cursor))) {
		if (!c->is_running && !*c->start_error != failed) {
			port = find_container_port_mapping(w, c);
			if (port && port->mapping.proto == w->proto)
				return c;
		}
	}

	return NULL;
}

void note_port_conflict(struct why *w)
{
	const struct inventory_container *c =
		w->is_target_this_host ? find_stopped_port_publisher(w, true) : NULL;

	if (c && strstr(c->start_error, cause_arg_int(w->target_port)) &&
	    diagnose_port_in_use(w, c) && w->server.is_container)
		w->outcome = WHY_CONNECTS;
}

/* Whether a -p of @c without an address does not publish on all addresses. */
static bool has_default_address(const struct why *w, const struct inventory_container *c)
{
	JSON_EACH_MEMBER(name, aliases, c->aliases_by_network) {
		const struct network *net = store_network_by_name(&w->store, name);

		if (net && *json_text(conflist_find_plugin(net->conflist, "portmap"), "hostIP"))
			return true;
	}
	for (const struct inventory_port *p = c->ports; p < c->ports + c->n_ports; p++)
		if (!p->is_published_now && matches_queried_port(w, &p->mapping))
			return true;

	return strcmp(c->engine, "docker") == 0 &&
	       dockerd_process_config_has_word("host_binding_ipv4");
}

/* Return: the address with which a -p of @c serves other machines.  Podman takes 0.0.0.0 for none. */
static const char *get_public_address(const struct why *w, const struct inventory_container *c)
{
	if (!has_default_address(w, c))
		return "";
	if (strcmp(c->engine, "podman") == 0 || w->target_ip.family != AF_INET)
		return cause_arg_ip(&w->target_ip);
	return "0.0.0.0";
}

/*
 * @c runs and requests the port, but no rule translates it.  @has_host_socket: a socket of the host
 * has it
 */
static bool explain_port_without_dnat(struct why *w, const struct inventory_container *c,
				      const struct inventory_port *requested, bool has_host_socket)
{
	const struct port_mapping *port = &requested->mapping;
	const struct inventory_endpoint *ep;
	struct port_mapping bound;
	struct ip_addr ip;

	if (!matches_queried_port(w, port))
		return !has_host_socket &&
		       publish_blame_other_mapping(w, c->name, port, get_public_address(w, c));
	/* Podman does not know the network's default address, and reserves the port on all. */
	if (requested->is_published_now && strcmp(c->engine, "podman") == 0 &&
	    find_published_port_mapping(w, &bound, &ep) && !ep && bound.proto == w->proto &&
	    next_container_attachment(w, c->name, &(size_t){ 0 }) && has_default_address(w, c))
		return publish_blame_other_mapping(w, c->name, &bound, get_public_address(w, c));
	if (strcmp(c->network_mode, "host") == 0)
		return !has_host_socket && port->container_port != w->target_port &&
		       why_blame(w, CAUSE_PORT_HOST_MODE, c->name,
				 cause_arg_int(port->container_port));
	if (inventory_all_networks_internal(w, c))
		return why_blame(w, CAUSE_PORT_INTERNAL, c->name, c->engine,
				 inventory_first_network(c));
	if (json_object_size(c->aliases_by_network) == 1 &&
	    inventory_get_network(w, c, inventory_first_network(c)).is_macvlan_or_ipvlan)
		return why_blame(w, CAUSE_PORT_ON_MACVLAN, c->name, inventory_first_network(c));
	if (!requested->is_published_now)
		return !has_host_socket && why_blame(w, CAUSE_PORT_IGNORED, c->name, c->engine);
	if (host_is_rootless() || !inventory_find_container_address(c, w->target_ip.family, &ip))
		return false;
	/* Podman only reserves the port by its socket, whereas docker-proxy relays. */
	if (strcmp(c->engine, "podman") == 0 && w->target_ip.family == AF_INET)
		return !w->probe_packet.drop.found && w->probe_packet.reply != PACKET_UNSENT &&
		       why_blame(w, CAUSE_PODMAN_PORT_LOST, c->name);
	if (has_host_socket && w->proto == IPPROTO_TCP && strcmp(c->engine, "docker") == 0)
		set_dnat_target(w, ip, port->container_port);

	return false;
}

static bool explain_running_port_publisher(struct why *w, bool has_host_socket)
{
	const struct inventory_port *port;
	const struct inventory_container *c;
	size_t cursor = 0;

	while (!w->is_published_port && (c = inventory_next_container(w, &cursor))) {
		if (c->is_running) {
			port = find_container_port_mapping(w, c);
			if (port && explain_port_without_dnat(w, c, port, has_host_socket))
				return true;
		}
	}

	return false;
}

/* Return: whether @c publishes the queried port's number as another port, or has the two swapped. */
static bool explain_other_host_port(struct why *w, const struct inventory_container *c)
{
	for (size_t i = 0; i < c->n_ports; i++) {
		const struct port_mapping *port = &c->ports[i].mapping;
		const char *host_port, *bound_to;

		if (!c->ports[i].is_published_now || port->container_port != w->target_port ||
		    port->proto != w->proto ||
		    (w->is_client_outside && ip_is_loopback(&port->host_ip)))
			continue;
		host_port = cause_arg_int(port->host_port);
		bound_to = publish_format_address(&port->host_ip);
		if (why_container_listens(w, c, w->target_port))
			return publish_blame(w, CAUSE_PORT_ELSEWHERE, c->name, host_port, bound_to,
					     cause_arg_int(w->target_port));
		if (why_container_listens(w, c, port->host_port))
			return publish_blame(w, CAUSE_PORT_SWAPPED, c->name, host_port, bound_to,
					     host_port);
	}

	return false;
}

/* Nothing has the port, and no container requests it. */
static bool explain_unpublished_port(struct why *w)
{
	const struct inventory_container *listening_container = find_listening_container(w), *c;
	size_t cursor = 0;

	if (diagnose_restricted_service_port(w) || diagnose_failed_request(w))
		return true;
	if (w->client.is_container) {
		if (listening_container)
			return why_blame(w, CAUSE_HOST_NO_PROGRAM_BUT, listening_container->name);
		return why_blame(w, CAUSE_HOST_NO_PROGRAM);
	}
	while ((c = inventory_next_container(w, &cursor)))
		if ((!listening_container || listening_container == c) &&
		    explain_other_host_port(w, c))
			return true;
	if (diagnose_swapped_service_port(w, listening_container))
		return true;

	if (listening_container)
		return publish_blame(w, CAUSE_PORT_NOT_PUBLISHED_BY, listening_container->name, "",
				     NULL, cause_arg_int(w->target_port));
	if (!host_is_rootless())
		return publish_blame(w, CAUSE_PORT_UNPUBLISHED, "", "", NULL, "PORT");
	(void)publish_blame(w, CAUSE_PORT_NOT_VISIBLE, "", "", NULL, "PORT");
	w->outcome = WHY_UNKNOWN;

	return true;
}

/* @p: the listeners of this host, of which none has the address that is asked for */
static bool explain_closed_host_port(struct why *w, const struct port_listeners *p)
{
	const struct inventory_container *c = find_stopped_port_publisher(w, true);

	if (explain_running_port_publisher(w, false) || (c && diagnose_stopped_container(w, c)))
		return true;
	if (ip_is_set(&p->loopback_ip) ||
	    p->is_on_other_address) /* reported by diagnose_target_listener() */
		return false;
	c = find_stopped_port_publisher(w, false);
	if (c && container_exited_cleanly(c) && strcmp(c->status, "exited") == 0) {
		AUTO_FREE char *finished_at =
			xstrndup(c->finished_at, strcspn(c->finished_at, "."));

		return why_blame(w, CAUSE_PORT_ENDED, c->name, c->engine, finished_at);
	}

	if (c)
		return diagnose_stopped_container(w, c);
	return explain_unpublished_port(w);
}

/* ---- the step --------------------------------------------------------------------------------------- */

/* Another program's DNAT rule has sent the packet past @ep, which publishes the port. */
static bool is_diverted_by_foreign_dnat(struct why *w, const struct inventory_endpoint *ep)
{
	AUTO_FD int netns = netns_open(ep->netns_path, NULL);

	return netns >= 0 && !(w->server.netns >= 0 && netns_same(netns, w->server.netns)) &&
	       diagnose_hijacked_port(w, ep->display_name, false);
}

/* Whether rules translate the port, whoever wrote them; the packet does not leave this host. */
static bool is_host_port_dnatted(struct why *w)
{
	why_prepare_probe(w);
	w->probe_packet.keep_on_host = true;

	return why_send_probe(&w->probe_packet, NULL) == 0 &&
	       ip_is_set(&w->probe_packet.post_nat_dst) &&
	       (!ip_equal(&w->probe_packet.post_nat_dst, &w->target_ip) ||
		w->probe_packet.post_nat_dport != w->target_port);
}

static bool has_ipv6_address(const struct inventory_endpoint *ep)
{
	for (size_t i = 0; i < ep->n_ips; i++)
		if (ep->ips[i].addr.family == AF_INET6)
			return true;

	return false;
}

bool diagnose_host_port(struct why *w)
{
	const struct inventory_endpoint *ep;
	struct port_mapping port = { 0 };
	const bool has_mapping = find_published_port_mapping(w, &port, &ep);
	struct port_listeners p;
	struct ip_addr to;
	uint16_t to_port;

	snprintf(w->server.name, sizeof(w->server.name), "this host");
	w->server.netns = fcntl(w->host_netns, F_DUPFD_CLOEXEC, 3);
	w->is_target_this_host = true;
	if (is_host_port_dnatted(w)) {
		set_dnat_target(w, w->probe_packet.post_nat_dst, w->probe_packet.post_nat_dport);
		return ep && is_diverted_by_foreign_dnat(w, ep);
	}
	if (why_is_heddle_dns_target(w))
		return false;
	w->obeys_input_rules = ep && port.obeys_input_rules;
	if (diagnose_ipv6_relay(w, ep, &to, &to_port))
		return true;
	if (ip_is_set(&to)) {
		set_dnat_target(w, to, to_port);
		return false;
	}
	w->obeys_input_rules = false; /* it is not relayed either */
	/* These clients are reset before docker-proxy sees them. */
	if (ep && port.reserved_by_engine && w->target_ip.family == AF_INET6 &&
	    !has_ipv6_address(ep))
		return why_blame(w, CAUSE_PORT_WITHOUT_IPV6, ep->display_name);
	/* An engine reserves a published port by a socket, which accepts what no rule translates. */
	if (why_find_listeners(w->host_netns, w->proto, w->target_port, &w->target_ip, &p, NULL) ==
		    0 &&
	    p.has_match) {
		if (ep)
			return diagnose_incomplete_attachment(w, ep->display_name);
		return explain_running_port_publisher(w, true);
	}
	if (!has_mapping)
		return explain_closed_host_port(w, &p);
	for (size_t i = 0; ep && i < ep->n_ips; i++)
		if (ep->ips[i].addr.family == w->target_ip.family) {
			set_dnat_target(w, ep->ips[i].addr, port.container_port);
			return false; /* diagnose_with_probe() explains the missing DNAT */
		}
	if (ep && w->target_ip.family == AF_INET6)
		return why_blame(w, CAUSE_PORT_WITHOUT_IPV6, ep->display_name);

	return explain_closed_host_port(w, &p);
}
