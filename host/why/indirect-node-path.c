/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * indirect-node-path - explain why there is no direct path to another node; see why.h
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
 * Whether a rule drops an external host's datagram to @port. @asked: it is a reply, not
 * unsolicited.
 */
static bool is_wireguard_port_blocked(uint8_t family, uint16_t port, bool asked,
				      struct trace_drop *ret)
{
	AUTO(why_release_namespaces) struct why w = { .self = netns_open_self(NULL) };
	struct packet out = { .to = simulated_host_ip(family),
			      .port = DISCARD_PORT,
			      .own_port = port,
			      .proto = IPPROTO_UDP,
			      .ms = TRACE_WAIT_MS,
			      .namespaces = { w.self },
			      .n_namespaces = 1 };
	struct packet in = { .port = port,
			     .own_port = DISCARD_PORT,
			     .proto = IPPROTO_UDP,
			     .ms = TRACE_WAIT_MS,
			     .n_namespaces = 2,
			     .ends_here = true };

	if (w.self < 0 || simulated_host_create(&w, &out.to, NULL) < 0 ||
	    (asked ? why_send_probe(&out, NULL)
		   : why_find_source_address(&out.to, port, &out.from, NULL)) < 0)
		return false;
	if (is_dropped_by_foreign_rule(&out, ret))
		return true;
	in.namespaces[0] = w.outside.netns;
	in.namespaces[1] = w.self;
	in.to = out.from;

	return why_send_probe(&in, NULL) == 0 && is_dropped_by_foreign_rule(&in, ret);
}

/* ---- what path.list says about a host -------------------------------------- */

static bool has_path_type(const json_t *node, const char *path)
{
	return strcmp(json_text(node, "path"), path) == 0;
}

bool node_paths_load(const struct host_paths *env, struct path_view *ret)
{
	const json_t *node;
	size_t i;

	*ret = (struct path_view){ .list = NULL };
	/* An earlier netd has no such method. */
	if (netd_request_send(env, "path.list", json_object(), NETD_REQUEST_MS, &ret->list, NULL) <
	    0)
		return false;
	json_array_foreach(json_object_get(ret->list, "nodes"), i, node) {
		ret->by_udp |= has_path_type(node, "direct");
		ret->by_tcp |= has_path_type(node, "tcp");
	}

	return json_array_size(json_object_get(ret->list, "nodes")) > 0;
}

void node_paths_clear(struct path_view *v)
{
	json_decref(v->list);
}

static int tunnel_port(const json_t *host)
{
	return (int)json_integer_value(json_object_get(host, "port"));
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
	const json_t *seen = json_object_get(host, "seen");
	const char *at = json_string_value(json_array_get(seen, json_array_size(seen) - 1));
	const char *colon = at ? strrchr(at, ':') : NULL;

	if (!colon || json_is_true(json_object_get(host, "public")))
		return false;
	at += *at == '[';
	snprintf(ret, ENDPOINT_TEXT_SIZE, "%.*s", (int)(colon - at - (colon[-1] == ']')), at);

	return true;
}

/* Detects a symmetric NAT: the host has several reflexive ports. @ret: "40000 and 40001". */
static bool detect_symmetric_nat(const json_t *host, char ret[ENDPOINT_TEXT_SIZE])
{
	const char *first = NULL;
	const json_t *at;
	char router[ENDPOINT_TEXT_SIZE];
	size_t i;

	if (!get_nat_address(host, router))
		return false;
	json_array_foreach(json_object_get(host, "seen"), i, at) {
		const char *text = json_string_value(at), *port = strrchr(text, ':') + 1;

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
	const json_t *at;
	size_t i;

	json_array_foreach(json_object_get(host, "own"), i, at)
		if (!strchr(json_string_value(at), ':') == !v6)
			return true;

	return false;
}

/* ---- why there is no direct path ------------------------------------------------------------------ */

/*
 * A rule of this host drops WireGuard's packets. That affects all nodes, so the message names none.
 */
static bool diagnose_blocked_wireguard(struct path_view *v, bool asked, const char *whom,
				       struct why *ret)
{
	const json_t *self = json_object_get(v->list, "self");
	const char *const port = cause_arg_int(tunnel_port(self));
	const struct trace_drop *d = &v->rules[asked].drop;
	struct suggested_rule rule = { .chain = d, .proto = IPPROTO_UDP };
	AUTO_FREE char *fix = NULL;

	if (!v->rules[asked].tried)
		v->rules[asked].found =
			is_wireguard_port_blocked(strchr(first_local_address(self), ':') ? AF_INET6
											 : AF_INET,
						  (uint16_t)tunnel_port(self), asked,
						  &v->rules[asked].drop);
	v->rules[asked].tried = true;
	if (!v->rules[asked].found)
		return false;
	rule.is_local_source = d->local_origin;
	if (d->local_origin)
		rule.sport = (uint16_t)tunnel_port(self);
	else
		rule.dport = (uint16_t)tunnel_port(self);
	fix = rule_format_command(&rule);

	return why_blame(ret, CAUSE_PATH_RULE, fix, d->chain, nft_family_name(d->family), d->table,
			 d->policy ? ", by its policy," : "", d->local_origin ? "from" : "to", port,
			 whom);
}

/* Both hosts are behind NAT. Port forwarding on one router is enough, whatever the other does. */
static bool diagnose_nat_traversal(const json_t *self, const json_t *node, const char *way,
				   const char *here, const char *there, struct why *ret)
{
	const char *advertise = json_text(self, "advertise"), *name = json_text(node, "name");
	char ports[ENDPOINT_TEXT_SIZE], why[300];

	if (detect_symmetric_nat(node, ports))
		snprintf(why, sizeof(why),
			 "the router %s of %s is a symmetric NAT: it uses a different port for "
			 "each destination, such as %s",
			 there, name, ports);
	else if (detect_symmetric_nat(self, ports))
		snprintf(why, sizeof(why),
			 "the router %s of this host is a symmetric NAT: it uses a different port "
			 "for each destination, such as %s",
			 here, ports);
	else
		snprintf(why, sizeof(why),
			 "the routers %s of this host and %s of %s block each other's packets, so "
			 "hole punching fails",
			 here, there, name);

	return why_blame(ret, *advertise ? CAUSE_PATH_ROUTER_KNOWN : CAUSE_PATH_ROUTER, way, why,
			 cause_arg_int(tunnel_port(self)), *advertise ? advertise : here,
			 first_local_address(self));
}

bool node_has_no_path(const json_t *node)
{
	return has_path_type(node, "none");
}

bool diagnose_indirect_path(struct path_view *v, const json_t *node, struct why *ret)
{
	const json_t *self = json_object_get(v->list, "self"), *host;
	const char *name = json_text(node, "name"), *by = json_text(node, "by");
	const bool v6 = has_address_family(self, true), v4 = has_address_family(self, false);
	char way[200], here[ENDPOINT_TEXT_SIZE], there[ENDPOINT_TEXT_SIZE];

	if (has_path_type(node, "direct") || strcmp(json_text(node, "state"), "left") == 0 ||
	    /* The node may simply be down. */
	    (v->by_udp && strcmp(json_text(node, "state"), "dead") == 0))
		return false;
	snprintf(way, sizeof(way),
		 *by			      ? "packets to %s are relayed by %s"
		 : has_path_type(node, "tcp") ? "packets to %s go over TCP"
					      : "no packet reaches %s",
		 name, by);
	if (!(v->by_udp && *by) && diagnose_blocked_wireguard(v, true, "any other", ret))
		return true;
	/* No node is reached by UDP: it is blocked, or all other nodes are down. */
	if (!v->by_udp)
		return v->by_tcp &&
		       why_blame(ret, CAUSE_PATH_NO_UDP, cause_arg_int(tunnel_port(self)),
				 first_local_address(self));
	if (has_path_type(node, "tcp"))
		return why_blame(ret, CAUSE_PATH_TCP_ALONE, way, name);
	/* One host is IPv4-only, and the other IPv6-only. */
	if (!(v6 && has_address_family(node, true)) && !(v4 && has_address_family(node, false)))
		return why_blame(ret, CAUSE_PATH_FAMILY, way, v4 ? "6" : "4", name, v4 ? "4" : "6");
	/* One host has a public address, so its firewall must be dropping unsolicited packets. */
	host = !get_nat_address(self, here) ? self : !get_nat_address(node, there) ? node : NULL;
	if (host)
		return (host == self &&
			diagnose_blocked_wireguard(v, false, "hosts behind some routers", ret)) ||
		       why_blame(ret,
				 host == self ? CAUSE_PATH_CLOSED_HERE : CAUSE_PATH_CLOSED_THERE,
				 way, cause_arg_int(tunnel_port(host)), first_local_address(host),
				 name);
	if (strcmp(here, there) != 0)
		return diagnose_nat_traversal(self, node, way, here, there, ret);

	return why_blame(ret, CAUSE_PATH_ONE_ROUTER, way, here, first_local_address(self),
			 first_local_address(node), cause_arg_int(tunnel_port(node)));
}
