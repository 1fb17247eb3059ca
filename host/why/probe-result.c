/* SPDX-License-Identifier: GPL-2.0-or-later */
/* probe-result - see probe-result.h */
#include "host/why/probe-result.h"

#include <errno.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "host/attachments/container-find.h"
#include "host/attachments/result-cache.h"
#include "host/repair/docker-route.h"
#include "host/why/allow-list-steps.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/client-interfaces.h"
#include "host/why/container-inventory.h"
#include "host/why/container-state.h"
#include "host/why/docker-host-state.h"
#include "host/why/drop-counters.h"
#include "host/why/dropping-rule.h"
#include "host/why/external-client.h"
#include "host/why/incomplete-attachment.h"
#include "host/why/mtu-black-hole.h"
#include "host/why/neighbour-table.h"
#include "host/why/overlay-guest.h"
#include "host/why/probe-progress.h"
#include "host/why/probe.h"
#include "host/why/remote-node.h"
#include "host/why/remote-task.h"
#include "host/why/route.h"
#include "host/why/subnet-overlap.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/interface/dad.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "lib/network/network.h"

/* ---- the probe cannot be sent ---------------------------------------------- */

/* Whether a repair of the client would restore a default route, or the probe's address family. */
static bool can_repair_reopen_client(struct why *w)
{
	const struct inventory_endpoint *ep;
	struct inside_state state;
	size_t cursor = 0;

	while ((ep = next_container_attachment(w, w->client.name, &cursor))) {
		if (!ep->cache_entry)
			continue;
		inside_read_state(ep->cache_entry, &state);
		if (state.lacks_default_route ||
		    (state.is_ipv6_off && w->target_ip.family == AF_INET6))
			return true;
	}

	return false;
}

static bool blame_missing_default_route(struct why *w, const char *network)
{
	const struct network *net = network ? store_network_by_name(&w->store, network) : NULL;
	AUTO_FREE char *caution = why_format_reopening_caution(w->host_conf, w->client.name);
	const char *engine = can_repair_reopen_client(w) ? ""
							 : why_get_container_engine(w, &w->client);

	if (strcmp(engine, "docker") == 0 && net && !net->internal &&
	    !docker_route_is_expected(net))
		return why_blame(w, CAUSE_CONFIG_NO_GATEWAY, w->client.name, net->name);
	/* A Docker container's default route is in no result, so no repair restores it. */
	if (strcmp(engine, "docker") == 0)
		return why_blame(w, CAUSE_OWN_NO_DEFAULT_ROUTE, engine);
	return why_blame(w, CAUSE_NO_DEFAULT_ROUTE, caution);
}

static bool diagnose_probe_send_error(struct why *w)
{
	const int error = w->probe_packet.send_errno;
	bool is_attached = false, has_family = false;
	const char *routeless_network = NULL, *routed_network = NULL;
	const struct inventory_endpoint *ep;
	const char *engine;
	size_t cursor = 0;

	if (error == EADDRINUSE)
		return why_blame(w, CAUSE_NO_SOURCE_PORT);
	if (diagnose_missing_dnat(w))
		return true;
	if (error != ENETUNREACH)
		return why_blame(w, CAUSE_ROUTE_SAYS_NO, why_route_type_of_errno(error),
				 w->target_ip.family == AF_INET6 ? "-6" : "-4");
	if (!w->client.is_container)
		return diagnose_missing_host_route(w);
	if (diagnose_internal_network(w))
		return true;
	while ((ep = next_container_attachment(w, w->client.name, &cursor))) {
		is_attached = true;
		for (size_t i = 0; i < ep->n_ips; i++)
			has_family |= ep->ips[i].addr.family == w->target_ip.family;
		if (cache_entry_omits_default_route(ep->cache_entry, w->target_ip.family))
			routeless_network = ep->network;
		else
			routed_network = ep->network;
	}
	if (!has_family && w->target_ip.family == AF_INET6 && diagnose_disabled_slaac(w))
		return true;
	if (has_family && !routed_network)
		return why_blame(w, CAUSE_CONFIG_NO_DEFAULT_ROUTE,
				 ip_family_name(w->target_ip.family), routeless_network,
				 w->target_ip.family == AF_INET ? "0.0.0.0/0" : "::/0");
	engine = is_attached ? "heddle" : why_get_container_engine(w, &w->client);
	if (strcmp(engine, "heddle") != 0) {
		if (w->target_ip.family == AF_INET)
			return why_blame(w, CAUSE_OWN_NO_DEFAULT_ROUTE, engine);
		return why_blame(w, CAUSE_NO_ROUTE6);
	}

	if (is_attached && !has_family)
		return why_blame(w, CAUSE_NO_FAMILY, ip_family_name(w->target_ip.family));
	return blame_missing_default_route(w, routed_network);
}

/* ---- no reply -------------------------------------------------------------- */

/* Whether the probe's source or destination is in a subnet of @ep. */
static bool is_attachment_on_path(const struct why *w, const struct inventory_endpoint *ep)
{
	for (size_t i = 0; i < ep->n_ips; i++)
		if (ip_net_contains(&ep->ips[i], &w->probe_packet.src) ||
		    ip_net_contains(&ep->ips[i], &w->dnat_ip))
			return true;

	return false;
}

/* Whether the probe is known to use another network of @container, and not @network. */
static bool is_network_off_path(const struct why *w, const char *container, const char *network)
{
	const struct inventory_endpoint *ep;
	bool uses_another = false;
	size_t cursor = 0;

	while ((ep = next_container_attachment(w, container, &cursor))) {
		if (!is_attachment_on_path(w, ep))
			continue;
		if (strcmp(ep->network, network) == 0)
			return false;
		uses_another = true;
	}

	return uses_another;
}

/* Two containers on one network need no default route. */
static bool is_closed_for_probe(const struct why *w, const struct inside_state *inside)
{
	return inside_is_closed(inside) &&
	       ((inside->is_ipv6_off && w->target_ip.family == AF_INET6) ||
		(inside->lacks_default_route &&
		 !(w->client.is_container && w->server.is_container)));
}

/* @on_path_only: skip the container's networks that the probe does not use */
static bool blame_missing_part(struct why *w, const char *container, bool on_path_only)
{
	AUTO(cache_clear) struct cache c = { 0 };

	(void)container_find_attachments(w->host_conf, container, &c, NULL);
	for (size_t i = 0; i < c.count; i++) {
		AUTO(attachment_gaps_clear) struct attachment_gaps gaps = { 0 };
		const char *network = c.entries[i].network;

		if (on_path_only && is_network_off_path(w, container, network))
			continue;
		attachment_gaps_find(w->host_conf, &w->store, &c.entries[i], &gaps);
		if (gaps.missing_part)
			return why_blame(w, gaps.cause, container, gaps.missing_part, network,
					 gaps.repair_reopens_clause);
		if (is_closed_for_probe(w, &gaps.container_state))
			return why_blame(w, CAUSE_CONTAINER_CLOSED, container,
					 gaps.repair_reopens_text, network);
	}

	return false;
}

bool diagnose_incomplete_attachment(struct why *w, const char *container)
{
	return blame_missing_part(w, container, false);
}

/* Whether a datagram has left for another machine, whose silence proves nothing. */
static bool is_unanswered_datagram(const struct why *w)
{
	const struct packet *p = &w->probe_packet;

	return w->proto == IPPROTO_UDP && w->server.netns < 0 && p->reply == PACKET_SILENT &&
	       !p->drop.found && (*p->oifname || !why_probe_was_seen_in(p, w->host_netns));
}

/* Whether the client has sent the probe straight to the LAN, past this host's rules and routes. */
static bool has_bypassed_host(struct why *w)
{
	struct link link;

	return !why_probe_was_seen_in(&w->probe_packet, w->host_netns) &&
	       find_client_egress_link(w, &link) && link.flags & IFF_RUNNING &&
	       (strcmp(link.kind, "macvlan") == 0 || strcmp(link.kind, "ipvlan") == 0);
}

/* Checks both containers for missing state, such as flushed rules or a veth outside its bridge. */
static bool diagnose_incomplete_endpoints(struct why *w)
{
	const struct packet *p = &w->probe_packet;

	/* It was forwarded and masqueraded, and no reply has come in: whatever is missing did not stop it. */
	if (w->server.netns < 0 && !w->is_target_service && !p->is_vxlan_encapsulated &&
	    *p->oifname && !*p->reply_iifname && !ip_equal(&p->post_nat_src, &p->src))
		return false;
	if (is_unanswered_datagram(w) && has_bypassed_host(w))
		return false;

	return (w->client.is_container && blame_missing_part(w, w->client.name, true)) ||
	       (w->server.is_container && blame_missing_part(w, w->server.name, true)) ||
	       diagnose_docker_bridge(w, &w->client) || diagnose_docker_bridge(w, &w->server);
}

/* A VPN inside the client captures traffic for its network. */
static bool diagnose_client_vpn(struct why *w)
{
	const struct inventory_endpoint *ep;
	struct link link;
	size_t cursor = 0;

	/* Without an attachment the interface may be that of slirp4netns or pasta. */
	if (!w->client.is_container)
		return false;
	ep = next_container_attachment(w, w->client.name, &cursor);
	if (!ep || !find_client_egress_link(w, &link) || link.flags & IFF_LOOPBACK)
		return false;
	for (; ep; ep = next_container_attachment(w, w->client.name, &cursor))
		if (strcmp(inventory_get_ifname(ep), link.name) == 0)
			return false;

	/* An engine's interface has its peer or parent in another namespace. */
	return (!is_engine_link_kind(link.kind) || link.peer_netns_id < 0) &&
	       why_blame(w, CAUSE_OWN_WAY, link.name);
}

/* Nothing has answered this host's or the client's ARP request or neighbour solicitation. */
static bool explain_unanswered_arp(struct why *w)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link link;
	int index;

	if (w->server.netns >= 0 || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return false;
	index = route_find_connected_link(nl, &w->dnat_ip, NULL);
	if (index > 0 && link_get_by_index(nl, index, &link, NULL) == 0 &&
	    strcmp(link.kind, "bridge") == 0)
		return why_blame(w, CAUSE_NOTHING_ON_BRIDGE, link.name, cause_arg_ip(&w->dnat_ip));

	return why_blame(w, index > 0 ? CAUSE_NO_MACHINE : CAUSE_NO_ROUTER);
}

/* In a crash loop, the server gets a new MAC address at each start. */
static bool explain_stale_mac(struct why *w)
{
	if (!diagnose_wrong_neighbour_mac(w))
		return false;
	(void)diagnose_container_restart_loop(w, inventory_get_container(w, w->server.name));

	return true;
}

/* The engine writes the masquerade rules of its own networks. */
bool diagnose_missing_masquerade(struct why *w, bool host_gets_reply)
{
	const char *from = cause_arg_ip(&w->probe_packet.src);
	const char *engine = next_container_attachment(w, w->client.name, &(size_t){ 0 })
				     ? "heddle"
				     : why_get_container_engine(w, &w->client);
	const char *note = host_gets_reply ? ", which answers this host" : "";

	if (strcmp(engine, "podman") == 0)
		return why_blame(w, CAUSE_PODMAN_NOT_MASQUERADED, from, note);
	if (strcmp(engine, "docker") == 0)
		return why_blame(w, CAUSE_DOCKER_NOT_MASQUERADED, from, note);
	return why_blame(w, CAUSE_NOT_MASQUERADED, from, note);
}

static bool diagnose_forwarding_disabled(struct why *w)
{
	const bool v6 = w->target_ip.family == AF_INET6;

	return w->server.netns < 0 && w->client.is_container && !*w->probe_packet.oifname &&
	       why_probe_was_seen_in(&w->probe_packet, w->host_netns) &&
	       sysctl_equals("0", v6 ? "net/ipv6/conf/all/forwarding" : "net/ipv4/ip_forward") &&
	       why_blame(w, CAUSE_FORWARDS_NOTHING,
			 v6 ? "net.ipv6.conf.all.forwarding" : "net.ipv4.ip_forward");
}

/* The reply arrived, but this host routed it via another interface than the client's. */
static bool diagnose_misrouted_reply(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	AUTO(nl_closep) struct nl *nl = NULL;
	int index;

	return w->client.is_container && *p->reply_oifname &&
	       nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	       (index = route_find_connected_link(nl, &p->src, NULL)) > 0 &&
	       index != (int)if_nametoindex(p->reply_oifname) &&
	       why_blame(w, CAUSE_ANSWER_ASTRAY, p->reply_oifname, cause_arg_ip(&p->src),
			 p->src.family == AF_INET6 ? "-6" : "-4");
}

enum host_trial { HOST_NOT_TRIED, HOST_NO_REPLY, HOST_GETS_REPLY };

/* The same SYN as a container's, but from this host, for comparison. */
static enum host_trial send_probe_from_host(const struct why *w, struct packet *ret)
{
	*ret = (struct packet){ .dst = w->target_ip,
				.dport = w->target_port,
				.proto = w->proto,
				.timeout_ms = ANSWER_MS,
				.traced_netns = { w->host_netns },
				.n_traced_netns = 1 };
	/* No reply proves nothing for UDP, and an ordinary user may not send as root. */
	if (!w->client.is_container || w->proto != IPPROTO_TCP || w->keeps_probes_on_host ||
	    w->is_caller_unprivileged || why_send_probe(ret, NULL) < 0 || !*ret->oifname ||
	    ret->drop.found)
		return HOST_NOT_TRIED;

	if (ret->reply == PACKET_ACCEPTED || ret->reply == PACKET_REFUSED)
		return HOST_GETS_REPLY;
	return HOST_NO_REPLY;
}

/* Whether the probe's target is another machine, to which this host has routed it. */
static bool has_left_host(const struct why *w)
{
	return w->server.netns < 0 && (!w->client.is_container || *w->probe_packet.oifname);
}

/* The target is on-link, but does not answer ARP or neighbour discovery. */
static bool diagnose_absent_machine(struct why *w)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link link;
	struct dad_probe job = { .mac = link.mac, .addrs = &w->target_ip, .n_addrs = 1 };

	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0)
		job.ifindex = route_find_connected_link(nl, &w->target_ip, NULL);

	/* A more specific route may hide the interface that has the machine. */
	return job.ifindex > 0 && !w->is_target_service && !w->is_target_this_host &&
	       link_get_by_index(nl, job.ifindex, &link, NULL) == 0 && !(link.flags & IFF_NOARP) &&
	       dad_probe_run(&job, NULL) == 0 &&
	       (diagnose_wrong_egress(w) || explain_unanswered_arp(w));
}

/* Compares a probe that got no reply from another machine with one from this host itself. */
static bool diagnose_loss_beyond_host(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	AUTO(nl_closep) struct nl *nl = NULL;
	char client[IP_NET_STRLEN];
	struct packet host_probe;
	const enum host_trial trial = send_probe_from_host(w, &host_probe);

	if (trial == HOST_GETS_REPLY && strcmp(host_probe.oifname, p->oifname) != 0)
		return why_blame(w, CAUSE_POLICY_ROUTED, p->oifname, host_probe.oifname,
				 w->target_ip.family == AF_INET6 ? "-6" : "-4",
				 why_format_rule_address(w, &p->src, client));
	if (diagnose_wrong_egress(w))
		return true;
	if (!w->client.is_container)
		return false;
	/* If the target ignores this host, too, masquerading would not help. */
	if (ip_equal(&p->post_nat_src, &p->src))
		return trial != HOST_NO_REPLY &&
		       diagnose_missing_masquerade(w, trial == HOST_GETS_REPLY);

	return nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
	       route_is_local_address(nl, &p->post_nat_src, NULL) == 0 && diagnose_snat(w);
}

static bool explain_silent_machine(struct why *w)
{
	return w->proto == IPPROTO_TCP &&
	       why_blame(w, CAUSE_MACHINE_SILENT, *w->probe_packet.oifname ? ", via " : "",
			 w->probe_packet.oifname);
}

/* Another program's DNAT, unless it publishes a local container's port. */
static bool diagnose_foreign_dnat(struct why *w)
{
	return !(w->is_published_port && w->server.is_container) &&
	       diagnose_dnat(w, CAUSE_LED_AWAY);
}

/* A drop that shows only in counters, or in the netdev and bridge families. */
static bool diagnose_untraced_drop(struct why *w)
{
	return reprobe_with_drop_counters(w) ||
	       (w->probe_packet.drop.found && diagnose_dropping_rule(w));
}

static bool diagnose_target_on_other_node(struct why *w)
{
	return w->server.netns < 0 && diagnose_remote_target(w, 0);
}

/* ---- ICMP errors and resets ------------------------------------------------ */

static bool is_address_unreachable(const struct packet *p)
{
	return p->icmp.code ==
	       (p->dst.family == AF_INET ? ICMP_HOST_UNREACH : ICMP6_DST_UNREACH_ADDR);
}

static bool is_time_exceeded(const struct packet *p)
{
	return p->icmp.type ==
	       (p->dst.family == AF_INET ? ICMP_TIME_EXCEEDED : ICMP6_TIME_EXCEEDED);
}

static bool explain_icmp_error(struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const char *sender = cause_arg_ip(&p->icmp.sender);

	if (is_time_exceeded(p))
		return why_blame(w, CAUSE_TTL, sender);
	if (is_address_unreachable(p))
		return why_blame(w, CAUSE_ROUTER_FINDS_NONE, sender);

	return why_blame(w, p->icmp.code == 0 ? CAUSE_ROUTER_KNOWS_NO_WAY : CAUSE_ROUTER_REFUSES,
			 sender);
}

static bool diagnose_untracked_port(struct why *w)
{
	return diagnose_notrack(w, false);
}

/* A TCP reset from a server that is known to listen has another cause. */
static bool diagnose_closed_port(struct why *w)
{
	return (w->server.netns < 0 || w->probe_packet.reply == PACKET_ICMP_ERROR) &&
	       (diagnose_refusing_service(w) || why_blame(w, CAUSE_MACHINE_REFUSES));
}

/* ---- the explanations of a failed probe ------------------------------------ */

/* What was seen of a failed probe.  Several can apply. */
enum symptom {
	UNSENT = 1 << 0,	/* the client's kernel has not sent it */
	DROPPED = 1 << 1,	/* a traced rule has dropped it or its reply */
	SILENT = 1 << 2,	/* nothing has come back */
	SILENT_BEYOND = 1 << 3, /* that, after this host has routed it to another machine */
	REFUSED = 1 << 4,	/* a TCP reset, or the target's "port unreachable" */
	REFUSED_HERE = 1 << 5,	/* that, for a server on this host */
	ICMP_ERROR = 1 << 6,	/* any other ICMP error */
	ICMP_OF_HOST = 1 << 7,	/* that, from this host */
	UNRESOLVED =
		1 << 8, /* that, for failed ARP or neighbour discovery of this host or the client */
	ICMP_ERROR_OF_TARGET = 1 << 9, /* ICMP_ERROR, from the target */
	ANY_SYMPTOM = (1 << 10) - 1,
};

/* The first one that applies is the cause.  Routes come first: a drop on a wrong path is only their effect. */
static const struct explanation {
	bool (*diagnose)(struct why *w);
	unsigned int symptoms;
	bool is_inferred; /* it concludes from the missing reply, and has no evidence of its own */
} explanations[] = {
	{ diagnose_diverted_source, DROPPED },
	{ diagnose_guest_of_overlay, DROPPED },
	{ diagnose_absent_overlay, UNSENT | DROPPED | SILENT | ICMP_ERROR | UNRESOLVED,
	  .is_inferred = true },
	{ diagnose_engine_overlap, DROPPED | SILENT | UNRESOLVED },
	{ diagnose_route_conflict, ANY_SYMPTOM },
	{ diagnose_probe_send_error, UNSENT },
	{ diagnose_dropping_rule, DROPPED },
	{ diagnose_allow_list_filter, ANY_SYMPTOM },
	{ diagnose_forwarding_disabled, SILENT },
	{ diagnose_client_vpn, SILENT | UNRESOLVED, .is_inferred = true },
	{ explain_stale_mac, SILENT | UNRESOLVED | REFUSED_HERE },
	{ diagnose_untraced_drop, SILENT },
	{ diagnose_untracked_port, REFUSED_HERE },
	{ diagnose_foreign_dnat, SILENT | ICMP_OF_HOST | REFUSED, .is_inferred = true },
	{ diagnose_forwarding_route, ICMP_OF_HOST },
	{ diagnose_incomplete_endpoints, SILENT | UNRESOLVED | REFUSED_HERE },
	{ diagnose_missing_dnat, REFUSED_HERE },
	{ diagnose_neighbour_failure, SILENT | UNRESOLVED },
	{ diagnose_target_on_other_node, SILENT | UNRESOLVED },
	{ diagnose_gateway_on_overlay, SILENT, .is_inferred = true },
	{ diagnose_rp_filter, SILENT, .is_inferred = true },
	{ diagnose_silent_remote_task, SILENT_BEYOND, .is_inferred = true },
	{ diagnose_misrouted_reply, SILENT },
	{ diagnose_gateway_overlap, SILENT_BEYOND | UNRESOLVED },
	{ diagnose_absent_machine, SILENT_BEYOND },
	{ diagnose_loss_beyond_host, SILENT_BEYOND, .is_inferred = true },
	{ explain_silent_machine, SILENT_BEYOND },
	{ diagnose_forwarding_route, SILENT, .is_inferred = true },
	{ explain_unanswered_arp, UNRESOLVED },
	{ diagnose_remote_refusal, ICMP_ERROR_OF_TARGET },
	{ explain_icmp_error, ICMP_ERROR },
	{ diagnose_remote_refusal, REFUSED },
	{ diagnose_closed_port, REFUSED },
};

static unsigned int find_symptoms(const struct why *w)
{
	const struct packet *p = &w->probe_packet;
	const uint8_t no_port = p->dst.family == AF_INET ? ICMP_PORT_UNREACH
							 : ICMP6_DST_UNREACH_NOPORT;
	AUTO(nl_closep) struct nl *nl = NULL;
	bool is_of_host;

	if (p->reply == PACKET_UNSENT && p->send_errno != EPERM)
		return UNSENT;
	if (p->drop.found)
		return DROPPED;
	if (p->reply != PACKET_REFUSED && p->reply != PACKET_ICMP_ERROR)
		return SILENT | (has_left_host(w) ? SILENT_BEYOND : 0);
	if (p->reply == PACKET_REFUSED ||
	    (ip_equal(&p->icmp.sender, &p->dst) && p->icmp.code == no_port))
		return REFUSED | (w->server.netns >= 0 ? REFUSED_HERE : 0);
	if (is_time_exceeded(p))
		return ICMP_ERROR;
	is_of_host = nl_open(NETLINK_ROUTE, &nl, NULL) == 0 &&
		     route_is_local_address(nl, &p->icmp.sender, NULL) > 0;
	if (is_address_unreachable(p) && (is_of_host || ip_equal(&p->icmp.sender, &p->src)))
		return UNRESOLVED | (is_of_host ? ICMP_OF_HOST : 0);

	return ICMP_ERROR | (is_of_host ? ICMP_OF_HOST : 0) |
	       (ip_equal(&p->icmp.sender, &p->dst) ? ICMP_ERROR_OF_TARGET : 0);
}

/* Ends without a verdict.  @has_suspicion: keep the cause that is set, as a possible one. */
static bool report_unanswered_datagram(struct why *w, bool has_suspicion)
{
	AUTO_FREE char *cause = xstrdup(w->cause), *fix = xstrdup(w->fix);
	const struct fix_traits traits = w->fix_traits;
	const char *out = w->probe_packet.oifname;

	(void)why_blame(w, CAUSE_UDP_UNANSWERED, *out ? "this host" : w->client.name,
			*out ? " via " : "", out,
			w->has_unanswered_dns_query
				? "a DNS query gets no answer"
				: "most UDP servers do not answer an empty one");
	if (has_suspicion)
		(void)why_blame_as(w, traits, CAUSE_UDP_SUSPICION, fix, w->cause, cause);
	w->outcome = WHY_UNKNOWN;

	return true;
}

static bool explain_failed_probe(struct why *w)
{
	const unsigned int symptoms = find_symptoms(w);
	const bool may_work = is_unanswered_datagram(w);

	for (size_t i = 0; i < ARRAY_SIZE(explanations); i++) {
		if (!(explanations[i].symptoms & symptoms) || !explanations[i].diagnose(w))
			continue;
		if (may_work && explanations[i].is_inferred)
			return report_unanswered_datagram(w, true);
		return true;
	}

	if (may_work)
		return report_unanswered_datagram(w, false);
	return report_probe_progress(w);
}

/* ---- the step ------------------------------------------------------------------------------------------------------- */

/* Probes the connection up to the first socket, which may be the relay's.  Return: true. */
static bool diagnose_leg(struct why *w)
{
	struct packet *p = &w->probe_packet;
	struct err e;

	why_prepare_probe(w);
	p->simulates_udp_reply = w->proto == IPPROTO_UDP && p->traces_target_netns;
	p->trace_error = why_send_probe(p, &e);
	if (p->trace_error < 0)
		return why_set_cause_unknown(w, e.msg);
	if (p->reply != PACKET_ACCEPTED && p->reply != PACKET_DELIVERED)
		return explain_failed_probe(w);
	if (diagnose_wrong_neighbour_mac(w) || diagnose_asymmetric_reply(w) ||
	    (!w->keeps_probes_on_host && diagnose_mtu_black_hole(w)))
		return true;
	(void)diagnose_udp_reply_source(w); /* only a note: the server may choose its source */
	note_ingress_list(w);
	if (!w->outside_client.targets_macvlan_directly)
		note_source_blocklist(w);
	note_asymmetric_routing(w);
	w->outcome = WHY_CONNECTS;

	return true;
}

/*
 * heddle-ports gives other clients than this host a source outside the container's subnet, so their
 * replies need a route.  A cause replaces @leg.
 */
static void check_route_to_relay(struct why *leg)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct ip_addr source;

	(void)ip_parse(leg->target_ip.family == AF_INET ? RULESET_RELAY_SOURCE4
							: RULESET_RELAY_SOURCE6,
		       &source);
	if (netns_nl_open(leg->server.netns, NETLINK_ROUTE, &nl, NULL) < 0 ||
	    route_lookup_oif(nl, &leg->target_ip, &source, NULL) != 0)
		return;
	leg->client = leg->server;
	leg->target_ip = source;
	leg->probe_packet.send_errno = ENETUNREACH;
	(void)diagnose_probe_send_error(leg);
}

bool diagnose_with_probe(struct why *w)
{
	struct why leg = why_get_last_leg(w);

	(void)diagnose_leg(w);
	if (w->outcome != WHY_CONNECTS || !why_is_relayed(w))
		return true;
	if (!netns_same(w->client.netns, w->host_netns))
		leg.probe_priority = RULESET_RELAY_FROM_OUTSIDE;
	(void)diagnose_leg(&leg);
	if (leg.probe_priority)
		check_route_to_relay(&leg);
	if (leg.outcome != WHY_CONNECTS)
		(void)why_blame_as(w, leg.fix_traits, CAUSE_BEHIND_RELAY, leg.fix, leg.cause);
	w->outcome = leg.outcome;

	return true;
}
