/* SPDX-License-Identifier: GPL-2.0-or-later */
/* published-ports - published ports: parse -p, format mappings, and allocate host ports */
#ifndef ATTACHMENTS_PUBLISHED_PORTS_H
#define ATTACHMENTS_PUBLISHED_PORTS_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct cache;
struct cache_entry;
struct host_conf;
struct err;
struct port_spec;
struct store;

/*
 * port-view - published ports as Docker lists them
 *
 *	8080->80/tcp  127.0.0.1:53->53/udp  [::1]:8443->443/tcp
 *
 * Pure.  The list has the form that runtimes pass to plugins
 * (lib/base/port-mapping.h).
 */

/**
 * port_mappings_format() - a list of mappings as texts
 * @mappings:	NULL: none; invalid entries are skipped
 *
 * Return: array of strings, owned by the caller.
 */
json_t *port_mappings_format(const json_t *mappings);

/*
 * port-spec - parse the value of -p
 *
 *	[HOSTIP:][HOSTPORT[-LAST]:]PORT[-LAST][/PROTOCOL]
 *
 * An IPv6 address is in brackets.  A missing HOSTPORT is chosen; from a range
 * for a single PORT, the first free one is used.  Pure.
 *
 * Source: Docker's documentation of `docker run --publish`.
 */

struct port_spec {
	struct ip_addr host_ip;	 /* unset: every address of the host */
	uint16_t host_port;	 /* 0: to be chosen */
	uint16_t last_host_port; /* the end of the range to choose from, or of the ports */
	uint16_t container_port, last_container_port; /* in the container */
	uint8_t proto;				      /* IPPROTO_TCP, _UDP or _SCTP */
	/* as in struct port_mapping; never set by port_spec_parse() */
	bool engine_forwards_without_dnat, obeys_input_rules, ipv6_obeys_input_rules;
};

/* Return: 0; -EINVAL naming the text and the error. */
int port_spec_parse(const char *text, struct port_spec *ret, struct err *e);

/* Whether the host port must be allocated, from a range or by the kernel. */
static inline int port_spec_needs_host_port(const struct port_spec *spec)
{
	return spec->host_port == 0 || spec->last_host_port - spec->host_port !=
					       spec->last_container_port - spec->container_port;
}

/**
 * port_spec_append_mapping() - one mapping as runtimes pass it to plugins
 * @host_port:	of the host
 * @port:	in the container
 * @list:	gets {"hostPort", "containerPort", "protocol"[, "hostIP"]}
 */
void port_spec_append_mapping(const struct port_spec *spec, uint16_t host_port, uint16_t port,
			      json_t *list);

/* Whether host_ports_allocate() can have made @mappings, NULL for none, from these @n @specs. */
bool port_specs_match_mappings(const struct port_spec *specs, size_t n, const json_t *mappings);

/*
 * host-ports - choose host ports for published ports without one
 *
 * A port is free if a socket can be bound to it and no cached attachment
 * publishes it, except dead ones: engines bind published ports, plugins do not.
 * The cache is read after the port is bound, and the socket is kept until the
 * attachment is cached, so two processes never choose the same port.
 */

struct host_port {
	const struct port_spec *spec;	    /* borrowed */
	uint16_t host_port, container_port; /* of the host, in the container */
	int reserving_fd; /* the socket that holds an allocated port; -1: a fixed port */
};

struct host_ports {
	json_t *mappings; /* as runtimes pass them, a port each */
	struct host_port *items;
	size_t count;
};

/**
 * host_ports_allocate() - all ports of an attachment
 * @specs:	@n of them, which must outlive @ret
 * @ret:	owned by the caller, host_ports_release()
 *
 * Raises the limit of open files as far as the sockets need.
 *
 * Return: 0; -EADDRINUSE if a range of the host has no free port; -EMFILE; the errno of
 * bind(), as for an address that is not the host's.
 */
int host_ports_allocate(const struct host_conf *host_conf, const struct port_spec *specs, size_t n,
			struct host_ports *ret, struct err *e);
void host_ports_release(struct host_ports *p);

/*
 * Checks that publishing these ports takes no external connections away from a host process.
 * Loopback listeners and other containers' ports are not affected.  Return: 0; -EADDRINUSE naming
 * the process.
 */
int host_ports_check_listeners(const struct host_ports *p, struct err *e);

/*
 * Return: the ports of the rootless attachment @entry of @cache, as "portMappings"; owned by the caller.
 * Those of an internal network pass to the container's first open one.  They are recorded as "ports",
 * or as "proxyPorts" if the network was internal.
 */
json_t *published_ports_list_rootless(const struct store *store, const struct cache *cache,
				      const struct cache_entry *entry);

#endif
