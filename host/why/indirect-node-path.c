/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * indirect-node-path - see indirect-node-path.h
 *
 * With a cluster tunnel (`netd init --tunnel`) a third node relays between two hosts when NAT
 * traversal fails. The cause is derived from netd's observations (path.list), and from probes
 * through this host's own rules.
 */
#include "host/why/indirect-node-path.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/base/netd-request.h"
#include "host/why/causes.h"
#include "host/why/probe.h"
#include "host/why/rule-command.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/netns.h"

#define DISCARD_PORT	   9  /* the simulated peer's port, which no NAT assigns */
#define ENDPOINT_TEXT_SIZE 64 /* an address with its port */

/* ---- this host's own rules for WireGuard's port ------------------------------------------------- */

/* Ignores heddle's own rules: on this port they drop doubly encrypted packets. */
bool is_dropped_by_foreign_rule(const struct packet *p, struct trace_drop *ret)
{
	*ret = p->drop;

	return p->drop.found && !is_heddle_table(p->drop.table);
}

/*
 * Whether a rule drops an external host's datagram to @port. @is_reply: it is a reply, not
 * unsolicited.
 */
static bool is_wireguard_port_blocked(uint8_t family, uint16_t port, bool is_reply,
				      struct trace_drop *ret)
{
	AUTO(why_release_namespaces) struct why w = { .host_netns = netns_open_self(NULL) };
	struct packet out = { .dst = simulated_host_ip(family),
			      .dport = DISCARD_PORT,
			      .fixed_sport = port,
			      .proto = IPPROTO_UDP,
			      .timeout_ms = TRACE_WAIT_MS,
			      .traced_netns = { w.host_netns },
			      .n_traced_netns = 1 };
	struct packet in = { .dport = port,
			     .fixed_sport = DISCARD_PORT,
			     .proto = IPPROTO_UDP,
			     .timeout_ms = TRACE_WAIT_MS,
			     .n_traced_netns = 2,
			     .traces_target_netns = true };
	int r;

	if (w.host_netns < 0 || simulated_host_create(&w, &out.dst, NULL) < 0)
		return false;
	if (is_reply)
		r = why_send_probe(&out, NULL);
	else
		r = why_find_source_address(&out.dst, port, &out.src, NULL);
	if (r < 0)
		return false;
	if (is_dropped_by_foreign_rule(&out, ret))
		return true;
	in.traced_netns[0] = w.outside_client.netns;
	in.traced_netns[1] = w.host_netns;
	in.dst = out.src;

	return why_send_probe(&in, NULL) == 0 && is_dropped_by_foreign_rule(&in, ret);
}

/* ---- what path.list says about a host -------------------------------------- */

static bool has_path_type(const json_t *node, const char *path)
{
	return json_text_is(node, "path", path);
}

bool node_paths_load(const struct host_conf *host_conf, struct path_view *ret)
{
	*ret = (struct path_view){ .paths = NULL };
	if (netd_request_send(host_conf, "path.list", json_object(), NETD_REQUEST_MS, &ret->paths,
			      NULL) < 0)
		return false;
	JSON_EACH(node, json_object_get(ret->paths, "nodes")) {
		ret->has_udp_path |= has_path_type(node, "direct");
		ret->has_tcp_path |= has_path_type(node, "tcp");
	}

	return json_array_size(json_object_get(ret->paths, "nodes")) > 0;
}

void node_paths_clear(struct path_view *v)
{
	json_decref(v->paths);
}

static int tunnel_port(const json_t *host)
{
	return (int)json_int(host, "port");
}

static const char *first_local_address(const json_t *host)
{
	const char *ip = json_string_value(json_array_get(json_object_get(host, "own"), 0));

	return ip ? ip : "";
}

/*
 * The public address of the host's NAT, from its reflexive endpoint. Return: false if it has no
 * NAT.
 */
static bool get_nat_address(const json_t *host, char ret[ENDPOINT_TEXT_SIZE])
{
	const json_t *reflexive = json_object_get(host, "seen");
	const char *endpoint =
		json_string_value(json_array_get(reflexive, json_array_size(reflexive) - 1));
	const char *colon = endpoint ? strrchr(endpoint, ':') : NULL;

	if (!colon || json_flag(host, "public"))
		return false;
	endpoint += *endpoint == '[';
	snprintf(ret, ENDPOINT_TEXT_SIZE, "%.*s", (int)(colon - endpoint - (colon[-1] == ']')),
		 endpoint);

	return true;
}

/* Detects a symmetric NAT: the host has several reflexive ports. @ret: "40000 and 40001". */
static bool detect_symmetric_nat(const json_t *host, char ret[ENDPOINT_TEXT_SIZE])
{
	const char *first = NULL;
	char router[ENDPOINT_TEXT_SIZE];

	if (!get_nat_address(host, router))
		return false;
	JSON_EACH(endpoint, json_object_get(host, "seen")) {
		const char *text = json_string_value(endpoint), *port = strrchr(text, ':') + 1;

		/* A forwarded port does not count. */
		if (!strstr(text, router) || atoi(port) == tunnel_port(host))
			continue;
		if (first) {
			snprintf(ret, ENDPOINT_TEXT_SIZE, "%s and %s", first, port);
			return true;
		}
		first = port;
	}

	return false;
}

static bool has_address_family(const json_t *host, bool v6)
{
	JSON_EACH(address, json_object_get(host, "own"))
		if (!strchr(json_string_value(address), ':') == !v6)
			return true;

	return false;
}

/* ---- why there is no direct path ------------------------------------------------------------------ */

/*
 * A rule of this host drops WireGuard's packets. That affects all nodes, so the message names none.
 */
static bool diagnose_blocked_wireguard(struct path_view *v, bool is_reply,
				       const char *affected_hosts, struct why *ret)
{
	const json_t *self = json_object_get(v->paths, "self");
	const char *const port = cause_arg_int(tunnel_port(self));
	const struct trace_drop *d = &v->firewall_probes[is_reply].drop;
	struct fix_traits traits = { 0 };
	struct suggested_rule rule = { .traced_drop = d, .traits = &traits, .proto = IPPROTO_UDP };
	AUTO_FREE char *fix = NULL;

	if (!v->firewall_probes[is_reply].was_probed)
		v->firewall_probes[is_reply].is_dropped =
			is_wireguard_port_blocked(strchr(first_local_address(self), ':') ? AF_INET6
											 : AF_INET,
						  (uint16_t)tunnel_port(self), is_reply,
						  &v->firewall_probes[is_reply].drop);
	v->firewall_probes[is_reply].was_probed = true;
	if (!v->firewall_probes[is_reply].is_dropped)
		return false;
	rule.tool = rule_choose_tool(d);
	rule.is_local_source = d->is_locally_generated;
	if (d->is_locally_generated)
		rule.sport = (uint16_t)tunnel_port(self);
	else
		rule.dport = (uint16_t)tunnel_port(self);
	fix = rule_format_command(&rule);

	return why_blame_as(ret, traits, CAUSE_PATH_RULE, fix, d->chain, nft_family_name(d->family),
			    d->table, d->by_chain_policy ? ", by its policy," : "",
			    d->is_locally_generated ? "from" : "to", port, affected_hosts);
}

/* Both hosts are behind NAT. Port forwarding on one router is enough, whatever the other does. */
static bool diagnose_nat_traversal(const json_t *self, const json_t *node, const char *path_text,
				   const char *local_nat, const char *remote_nat, struct why *ret)
{
	const char *advertise = json_text(self, "advertise"), *name = json_text(node, "name");
	char ports[ENDPOINT_TEXT_SIZE], why[300];

	if (detect_symmetric_nat(node, ports))
		snprintf(why, sizeof(why),
			 "the router %s of %s is a symmetric NAT: it uses a different port for "
			 "each destination, such as %s",
			 remote_nat, name, ports);
	else if (detect_symmetric_nat(self, ports))
		snprintf(why, sizeof(why),
			 "the router %s of this host is a symmetric NAT: it uses a different port "
			 "for each destination, such as %s",
			 local_nat, ports);
	else
		snprintf(why, sizeof(why),
			 "the routers %s of this host and %s of %s block each other's packets, so "
			 "hole punching fails",
			 local_nat, remote_nat, name);

	return why_blame(ret, *advertise ? CAUSE_PATH_ROUTER_KNOWN : CAUSE_PATH_ROUTER, path_text,
			 why, cause_arg_int(tunnel_port(self)), *advertise ? advertise : local_nat,
			 first_local_address(self));
}

bool node_has_no_path(const json_t *node)
{
	return has_path_type(node, "none");
}

bool diagnose_indirect_path(struct path_view *v, const json_t *node, struct why *ret)
{
	const json_t *self = json_object_get(v->paths, "self"), *host;
	const char *name = json_text(node, "name"), *relay = json_text(node, "by");
	const bool v6 = has_address_family(self, true), v4 = has_address_family(self, false);
	char path_text[200], local_nat[ENDPOINT_TEXT_SIZE], remote_nat[ENDPOINT_TEXT_SIZE];

	if (has_path_type(node, "direct") || json_text_is(node, "state", "left") ||
	    /* The node may simply be down. */
	    (v->has_udp_path && json_text_is(node, "state", "dead")))
		return false;
	if (*relay)
		snprintf(path_text, sizeof(path_text), "packets to %s are relayed by %s", name,
			 relay);
	else if (has_path_type(node, "tcp"))
		snprintf(path_text, sizeof(path_text), "packets to %s go over TCP", name);
	else
		snprintf(path_text, sizeof(path_text), "no packet reaches %s", name);
	if (!(v->has_udp_path && *relay) && diagnose_blocked_wireguard(v, true, "any other", ret))
		return true;
	/* No node is reached by UDP: it is blocked, or all other nodes are down. */
	if (!v->has_udp_path)
		return v->has_tcp_path &&
		       why_blame(ret, CAUSE_PATH_NO_UDP, cause_arg_int(tunnel_port(self)),
				 first_local_address(self));
	if (has_path_type(node, "tcp"))
		return why_blame(ret, CAUSE_PATH_TCP_ALONE, path_text, name);
	/* One host is IPv4-only, and the other IPv6-only. */
	if (!(v6 && has_address_family(node, true)) && !(v4 && has_address_family(node, false)))
		return why_blame(ret, CAUSE_PATH_FAMILY, path_text, v4 ? "6" : "4", name,
				 v4 ? "4" : "6");
	/* One host has a public address, so its firewall must be dropping unsolicited packets. */
	if (!get_nat_address(self, local_nat))
		host = self;
	else if (!get_nat_address(node, remote_nat))
		host = node;
	else
		host = NULL;
	if (host)
		return (host == self &&
			diagnose_blocked_wireguard(v, false, "hosts behind some routers", ret)) ||
		       why_blame(ret,
				 host == self ? CAUSE_PATH_CLOSED_HERE : CAUSE_PATH_CLOSED_THERE,
				 path_text, cause_arg_int(tunnel_port(host)),
				 first_local_address(host), name);
	if (strcmp(local_nat, remote_nat) != 0)
		return diagnose_nat_traversal(self, node, path_text, local_nat, remote_nat, ret);

	return why_blame(ret, CAUSE_PATH_ONE_ROUTER, path_text, local_nat,
			 first_local_address(self), first_local_address(node),
			 cause_arg_int(tunnel_port(node)));
}
