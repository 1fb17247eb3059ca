/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * published-port-path - whether published ports lead to their containers; see container-sample.h
 *
 * A simulated client sends one SYN or datagram to the port.  The packet is traced through the host's
 * rules and dropped behind the last one, so no program receives it and no connection is completed.
 * A rule for certain addresses or ports is the administrator's decision, and no finding.
 */
#include <errno.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "cli/doctor/container-sample.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/probe-peers.h"
#include "host/why/blame-rule.h"
#include "host/why/drop-counters.h"
#include "host/why/dropping-rule.h"
#include "host/why/probe-result.h"
#include "host/why/probe.h"
#include "host/why/probes-for-doctor-and-users.h"
#include "host/why/target-listeners.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/allow-list.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-relay-policy.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

#define PORTS_PER_CONTAINER 4
#define PROBES_PER_ENGINE   8
#define PROBE_TIMEOUT_MS    100

struct prober {
	struct doctor *doctor;
	struct why why;		  /* has the simulated client, from the first probe on */
	struct ip_addr uplink_ip; /* the address for ports that are published on all; unset: none */
	struct ip_addr vpn_ip; /* the IPv4 address in a VPN that has the default route; or unset */
	int uplink_index;
	uint8_t family;
	bool has_noted_drop;
	unsigned int n_probes_by_engine[SAMPLE_ENGINES];
};

static void port_prober_clear(struct prober *p)
{
	simulated_host_destroy(&p->why);
	cleanup_fd(&p->why.host_netns);
}

/* Find the uplink of @p->family, and open the host's namespace.  Return: 0 or a negative errno. */
static int port_prober_open(struct prober *p, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	const int r = addr_list_all(p->doctor->route_nl, 0, &all, e);
	const struct ip_addr outside = simulated_host_ip(p->family);
	struct ip_addr source;

	if (r < 0)
		return r;
	p->uplink_ip = peers_find_host_address(p->doctor, p->family);
	if (p->family == AF_INET &&
	    why_find_source_address(&outside, TRIAL_PORT, &source, NULL) == 0 &&
	    !ip_equal(&source, &p->uplink_ip))
		p->vpn_ip = source;
	for (size_t i = 0; i < all.count; i++)
		if (ip_equal(&all.list[i].net.addr, &p->uplink_ip))
			p->uplink_index = all.list[i].ifindex;
	p->why.host_netns = netns_open_self(e);

	return p->why.host_netns < 0 ? p->why.host_netns : 0;
}

/*
 * Send a probe from @client, which arrives on the interface @in_ifindex, or with 0 on that of the route to it.
 * Return: 1; 0 if this host has no such route; or a negative errno.
 */
static int send_from_client(struct why *w, const struct ip_addr *client, int in_ifindex,
			    struct err *e)
{
	int r;

	if (!w->outside_client.host_veth_ifindex ||
	    !ip_equal(&w->outside_client.client_ip, client) ||
	    w->outside_client.in_ifindex != in_ifindex) {
		simulated_host_destroy(w);
		w->outside_client.client_ip = *client;
		w->outside_client.in_ifindex = in_ifindex;
		r = simulated_host_create(w, client, e);
		if (r < 0) {
			simulated_host_destroy(w);
			return r == -ENETUNREACH ? 0 : r;
		}
		w->client.netns = w->outside_client.netns;
	}
	why_prepare_probe(w);
	w->probe_packet.timeout_ms = PROBE_TIMEOUT_MS;
	w->probe_packet.traces_target_netns = true;
	r = why_send_probe(&w->probe_packet, e);

	return r < 0 ? r : 1;
}

/* ---- other programs' DNAT -------------------------------------------------- */

/*
 * The port may lead to another interface of the container.  It may also
 * lead to another container, which has published it on this very address.
 */
static bool is_expected_dnat_target(const struct doctor *d, const struct sample_container *c,
				    const struct ip_addr *ip)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct ip_addr *container_ip =
			inventory_find_ip(d->inventory.endpoints[i], ip->family);

		if (container_ip && ip_equal(container_ip, ip) &&
		    json_array_size(d->inventory.endpoints[i]->ports) > 0)
			return true;
	}

	return netns_nl_open(c->netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	       route_is_local_address(nl, ip, NULL) != 0;
}

/* Report a rule that has sent the last probe elsewhere, or has exempted it from conntrack. */
static void check_dnat_target(struct prober *p, const struct sample_container *c,
			      const struct inventory_endpoint *ep)
{
	struct why *w = &p->why;
	const struct packet *packet = &w->probe_packet;
	bool is_translated, is_explained;

	if (!ip_is_set(&packet->post_nat_dst) ||
	    is_expected_dnat_target(p->doctor, c, &packet->post_nat_dst))
		return;
	is_translated = !ip_equal(&packet->post_nat_dst, &w->target_ip) ||
			packet->post_nat_dport != w->target_port;
	snprintf(w->server.name, sizeof(w->server.name), "%s", cause_arg_ip(&packet->post_nat_dst));
	if (is_translated)
		is_explained = diagnose_hijacked_port(w, ep->display_name, true);
	else
		is_explained = diagnose_notrack(w, true);
	if (is_explained)
		doctor_add_finding(p->doctor, causes[CAUSE_PORT_TAKEN_UNTRACED].check, false,
				   w->cause, w->fix, w->fix_traits.interruption);
	else if (is_translated)
		doctor_report(p->doctor, CAUSE_PORT_TAKEN_UNTRACED, cause_arg_int(w->target_port),
			      ep->display_name, cause_arg_int(packet->post_nat_dport),
			      cause_arg_ip(&packet->post_nat_dst));
}

/* The same for a new probe from the VPN.  Return: as send_from_client(). */
static int check_dnat_from_tunnel(struct prober *p, const struct sample_container *c,
				  const struct inventory_endpoint *ep,
				  const struct port_mapping *port, struct err *e)
{
	const struct ip_addr client = pick_lan_neighbour_ip(&p->vpn_ip), target = p->why.target_ip;
	int r;

	if (ip_is_unspecified(&port->host_ip))
		p->why.target_ip = p->vpn_ip;
	r = send_from_client(&p->why, &client, 0, e);
	if (r > 0)
		check_dnat_target(p, c, ep);
	p->why.target_ip = target;

	return r;
}

/* ---- firewalls that drop by default ---------------------------------------- */

/* Return: words for the chain that has dropped the last probe by default, owned by the caller; or NULL. */
static char *find_default_drop(struct why *w)
{
	const struct trace_drop *drop = &w->probe_packet.drop;
	AUTO_FREE char *rule = NULL;

	if (!drop->found) {
		w->doctor_check = NULL;
		if (w->probe_packet.reply != PACKET_DELIVERED &&
		    w->probe_packet.reply != PACKET_ACCEPTED && reprobe_with_drop_counters(w) &&
		    doctor_is_legacy_drop(w))
			return xstrdup("iptables-legacy");
		return NULL;
	}
	/* The check "host-firewall" notes the settings with which firewalld closes published ports. */
	if (is_heddle_table(drop->table) || strcmp(drop->table, "firewalld") == 0)
		return NULL;
	rule = format_rule_text(drop);
	if (!drop->by_chain_policy && (!rule || strstr(rule, "addr ") || strstr(rule, "dport ")))
		return NULL;

	return xasprintf("chain %s of table %s %s", drop->chain, nft_family_name(drop->family),
			 drop->table);
}

/* Note such a chain, once for each family.  @cause: one of the two that take these arguments */
static void check_default_drop(struct prober *p, struct why *w, enum cause cause,
			       const struct inventory_endpoint *ep)
{
	AUTO_FREE char *chain = p->has_noted_drop ? NULL : find_default_drop(w);
	const char *value = chain ? find_missing_unpublished_value(w) : nullptr;

	if (!chain)
		return;
	p->has_noted_drop = true;
	if (value)
		doctor_report(p->doctor, CAUSE_PORTS_UNMARKED, chain, ep->network, value);
	else
		doctor_report(p->doctor, cause, chain, ep->display_name,
			      cause_arg_target(&w->target_ip), cause_arg_int(w->target_port),
			      portmappings_proto_name(w->proto));
}

/* Return: whether heddle-ports relays @client to @ret, in place of DNAT. */
static bool find_relay_target(const struct prober *p, const struct ip_addr *client,
			      struct relay_target *ret)
{
	const struct relay_client relayed = { .proto = p->why.proto,
					      .src = *client,
					      .dst = p->why.target_ip,
					      .published_port = p->why.target_port,
					      .is_from_outside_host = true };
	char chain[FORWARD_FILTER_STRLEN];
	const int filter = forward_filter_find_drop(p->doctor->nft, chain, NULL);

	return filter >= 0 &&
	       relay_find_container_target(p->doctor->nft, p->doctor->route_nl, &relayed,
					   filter > 0, ret) == 0 &&
	       (ret->obeys_input_rules || ret->ip.family != p->family);
}

/* Probe the relay's own connection, from this host to the container. */
static int probe_from_relay(struct prober *p, const struct inventory_endpoint *ep,
			    const struct relay_target *target, struct err *e)
{
	struct why w = p->why;
	int r;

	w.dnat_ip = target->ip;
	w.dnat_port = target->port;
	w.obeys_input_rules = target->obeys_input_rules;
	w = why_get_last_leg(&w);
	w.probe_priority = target->obeys_input_rules ? RULESET_RELAY_FROM_OUTSIDE : 0;
	why_prepare_probe(&w);
	r = why_send_probe(&w.probe_packet, e);
	if (r == 0)
		check_default_drop(p, &w, CAUSE_RELAY_BEHIND_FIREWALL, ep);

	return r;
}

/* ---- the route of replies -------------------------------------------------- */

/* Whether @client would arrive on the uplink, while some table routes it through another interface. */
static bool has_competing_route(const struct prober *p, const struct ip_addr *client)
{
	const bool is_public = allow_get_scope(client) == ALLOW_SCOPE_PUBLIC;
	const struct ip_addr routed_to_veth = simulated_host_ip(p->family);
	AUTO(route_list_clear) struct route_list routes = { 0 };
	bool by_uplink = false, by_other = false;
	char name[IFNAMSIZ];

	(void)route_list_all(p->doctor->route_nl, p->family, &routes, NULL);
	for (size_t i = 0; i < routes.count; i++) {
		const struct route *route = &routes.list[i];

		if (!ip_net_contains(&route->dst, client))
			continue;
		if (route->ifindex == p->uplink_index)
			by_uplink |= is_public || route->dst.len > 0;
		else if (if_indextoname((unsigned int)route->ifindex, name))
			by_other |= !is_heddle_ifname(name);
	}

	return by_uplink && by_other && !ip_equal(client, &routed_to_veth);
}

/*
 * Note replies to @client that leave by another interface than the uplink, as into a VPN.  Conntrack marks may
 * select their route, so this SYN goes on to the container's kernel, whose reply is dropped behind the last rule.
 */
static void check_reply_route(struct prober *p, const struct inventory_endpoint *ep,
			      const struct ip_addr *client)
{
	const struct packet *packet = &p->why.probe_packet;
	char uplink[IFNAMSIZ];
	int r;

	if (!has_competing_route(p, client) ||
	    !if_indextoname((unsigned int)p->uplink_index, uplink))
		return;
	/* The first probe proves that no other rule forwards this client's SYN to another machine. */
	if (send_from_client(&p->why, client, p->uplink_index, NULL) <= 0 || packet->drop.found)
		return;
	if (packet->reply == PACKET_SILENT &&
	    route_lookup_input(p->doctor->route_nl, p->uplink_index, client, inventory_get_ip(ep),
			       NULL) == -EXDEV)
		doctor_report(p->doctor, CAUSE_PORTS_FAIL_RP_FILTER, uplink);
	if (packet->reply != PACKET_DELIVERED ||
	    !ip_equal(&packet->post_nat_dst, inventory_find_ip(ep, p->family)))
		return;
	p->why.keeps_probes_on_host = false;
	r = send_from_client(&p->why, client, p->uplink_index, NULL);
	p->why.keeps_probes_on_host = true;
	if (r > 0 && *packet->reply_oifname && strcmp(packet->reply_oifname, uplink) != 0)
		doctor_report(p->doctor, CAUSE_PORT_REPLIES_DIVERTED, uplink, packet->reply_oifname,
			      cause_arg_ip(&p->uplink_ip), p->family == AF_INET6 ? "-6" : "-4");
}

/* ---- the check ------------------------------------------------------------- */

static int probe_published_port(struct prober *p, const struct sample_container *c,
				const struct inventory_endpoint *ep,
				const struct port_mapping *port, struct err *e)
{
	const struct network *net = store_network_by_name(&p->doctor->store, ep->network);
	const bool has_address = inventory_find_ip(ep, p->family);
	bool needs_relay;
	struct ip_addr clients[PEERS_MAX_CLIENTS];
	const size_t n_clients = peers_list_clients(p->doctor, net, &p->uplink_ip, port, clients);
	struct relay_target target = { 0 };
	struct why *w = &p->why;
	int r;

	w->target_ip = ip_is_unspecified(&port->host_ip) ? p->uplink_ip : port->host_ip;
	w->target_port = port->host_port;
	w->proto = port->proto;
	if (n_clients == 0 || route_is_local_address(p->doctor->route_nl, &w->target_ip, NULL) <= 0)
		return 0;
	needs_relay = find_relay_target(p, &clients[0], &target);
	if (!needs_relay && !has_address)
		return 0;
	/* The port may have no users over IPv6, or none at the address picked from a list. */
	p->doctor->demotes_findings_to_notes =
		p->family == AF_INET6 ||
		(net && conflist_get_firewall(net->conflist).ingress.is_allow_list);
	if (ip_is_set(&p->vpn_ip) && !p->doctor->demotes_findings_to_notes) {
		r = check_dnat_from_tunnel(p, c, ep, port, e);
		if (r < 0)
			return r;
		/* the port may be meant only for the VPN's clients */
		p->doctor->demotes_findings_to_notes = true;
	}
	r = send_from_client(w, &clients[0], 0, e);
	if (r <= 0)
		return r;
	if (!needs_relay)
		check_dnat_target(p, c, ep);
	check_default_drop(p, w, CAUSE_PORT_BEHIND_FIREWALL, ep);
	if (needs_relay)
		return probe_from_relay(p, ep, &target, e);
	if (w->proto == IPPROTO_TCP && ip_equal(&w->target_ip, &p->uplink_ip))
		for (size_t i = 0; i < n_clients; i++)
			check_reply_route(p, ep, &clients[i]);

	return 0;
}

/* A port without any listener is no finding: the program may be starting, or use it only at times. */
static void check_container_port_listener(struct doctor *d, const struct sample_container *c,
					  const struct inventory_endpoint *ep,
					  const struct port_mapping *port)
{
	struct port_listeners listeners;

	if (why_find_listeners(c->netns, port->proto, port->container_port,
			       inventory_find_ip(ep, AF_INET), &listeners, NULL) == 0 &&
	    !listeners.has_match && !listeners.is_on_other_address &&
	    ip_is_set(&listeners.loopback_ip))
		doctor_report(d, CAUSE_PORT_TO_LOOPBACK, cause_arg_int(port->host_port),
			      ep->display_name, cause_arg_int(port->container_port),
			      portmappings_proto_name(port->proto));
}

static int check_endpoint_published_ports(struct prober *p, const struct sample_container *c,
					  const struct inventory_endpoint *ep, struct err *e)
{
	const size_t limit = p->family == AF_INET ? PORTS_PER_CONTAINER : 1;
	size_t n = 0, checked = 0;
	AUTO_FREE struct port_mapping *ports = inventory_published_ports(ep, &n);

	if (p->family == AF_INET && !inventory_find_ip(ep, AF_INET))
		return 0;
	for (size_t i = 0; i < n && checked < limit; i++) {
		int r = 0;

		if (ports[i].host_ip.family != p->family || ports[i].proto == IPPROTO_SCTP)
			continue;
		checked++;
		if (p->family == AF_INET)
			check_container_port_listener(p->doctor, c, ep, &ports[i]);
		if (ip_is_set(&p->uplink_ip) && !ip_is_loopback(&ports[i].host_ip) &&
		    p->n_probes_by_engine[c->engine]++ < PROBES_PER_ENGINE)
			r = probe_published_port(p, c, ep, &ports[i], e);
		if (r < 0)
			return r;
		p->doctor->demotes_findings_to_notes = false;
	}

	return 0;
}

static int check_ports_of_family(struct doctor *d, const struct sample *s, uint8_t family,
				 struct err *e)
{
	AUTO(port_prober_clear)
	struct prober p = { .doctor = d,
			    .family = family,
			    .why = { .host_conf = d->host_conf,
				     .store = d->store,
				     .inventory = d->inventory,
				     .host_netns = -1,
				     .server.netns = -1,
				     .is_client_outside = true,
				     .is_published_port = true,
				     .keeps_probes_on_host = true } };
	int r = port_prober_open(&p, e);

	for (size_t i = 0; r == 0 && i < s->count; i++)
		for (size_t k = 0; r == 0 && k < s->containers[i].n_endpoints; k++)
			r = check_endpoint_published_ports(&p, &s->containers[i],
							   s->containers[i].endpoints[k], e);

	return r;
}

int check_published_port_paths(struct doctor *d, const struct sample *s, struct err *e)
{
	const int r = check_ports_of_family(d, s, AF_INET, e);

	if (r < 0 || doctor_has_error(d, NULL))
		return r;

	return check_ports_of_family(d, s, AF_INET6, e);
}
