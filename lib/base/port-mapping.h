/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-mapping - a container's published port, and its form in CNI's "portMappings"
 *
 *	{"hostPort": 8080, "containerPort": 80, "protocol": "tcp", "hostIP": "127.0.0.1"}
 *
 * Runtimes pass such entries to plugins, and cached results keep them.  The other keys are heddle's
 * extensions, and are named at their members below.
 *
 * Source: CNI conventions, "portMappings"; engines as they send it: keys in any case, protocol in
 * any case or absent (tcp), hostIP absent or "" for every address of both families.
 */
#ifndef PORT_MAPPING_H
#define PORT_MAPPING_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;
struct jnode;

struct port_mapping {
	uint8_t proto;			    /* IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP */
	uint16_t host_port, container_port; /* neither is 0 */
	/* unset: every address of both families; 0.0.0.0 or ::, every address of that family only */
	struct ip_addr host_ip;
	/* "range" minus one: how many ports after the first are mapped too, on both sides */
	uint16_t n_following_ports;
	/*
	 * "reserved": the engine's proxy listens on it, and serves no client.  A TCP client that is
	 * neither translated nor relayed is reset after the input rules, so it can try the other family.
	 */
	bool reserved_by_engine;
	/* "reservedAllIPv4", "reservedAllIPv6": that proxy has every address, whatever @host_ip is */
	bool engine_reserves_wildcard[2];
	/* "afterServices": the container is a pod, even if CNI_ARGS do not say so */
	bool is_pod_port;
	/*
	 * "direct": the engine forwards it to the container's own address, as rootless Podman 6 can.
	 * The container's port is then open at that address too, except to packets from other bridges.
	 */
	bool engine_forwards_without_dnat;
	/* "inputRules": the engine's firewall is off, so the host's input rules decide who reaches it */
	bool obeys_input_rules;
	/* "inputRulesIPv6": the same for IPv6 alone; portmappings_parse() maps it to @obeys_input_rules */
	bool ipv6_obeys_input_rules;
	/* "listRestricts": with either, an ingress allow-list does not replace the input rules */
	bool list_only_restricts;
};

/* Parses one entry, and ignores unknown keys.  Return: 0; -EINVAL with the bad value's path. */
int port_mapping_from_json(const struct jnode *entry, struct port_mapping *ret, struct err *e);

/* Return: the entry, without the keys of unset members; owned by the caller. */
json_t *port_mapping_to_json(const struct port_mapping *port);

/*
 * Parses a stored list, NULL for none, and skips its invalid entries.  To validate a request and
 * expand it to single ports, use portmappings_parse().
 * Return: @ret_n mappings in the list's order, owned by the caller.
 */
struct port_mapping *port_mapping_list_from_json(const json_t *list, size_t *ret_n);

/* Return: an array of @n entries, owned by the caller. */
json_t *port_mapping_list_to_json(const struct port_mapping *ports, size_t n);

#endif
