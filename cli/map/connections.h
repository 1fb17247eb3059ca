/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * connections - list the connections between containers, from their sockets (sock_diag)
 *
 * conntrack misses bridged packets, and all that a firewall drops. The sockets exist in both cases.
 */
#ifndef MAP_CONNECTIONS_H
#define MAP_CONNECTIONS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct host_conf;

struct refused_connection {
	char client[IP_STRLEN], server[IP_STRLEN];
	unsigned int port;
};

/**
 * connections_list() - the connections of containers
 * @rows:	of ps_format_attachment_row(); each that is looked at gets the member Listens: {"80/tcp": true, …}, or
 *		null if its namespace is not this user's to enter
 * @networks:	@n names of networks whose containers are looked at; none: all
 *
 * A key has a client's address, a server's, and its port, as the container sees them; for a published
 * port of this host, the container's that it leads to.  UDP has no bytes, and only connected sockets.
 * netd's health probes are left out.
 *
 * Return: an object, owned by the caller, with
 *	"links": {"10.1.0.2 10.1.0.3 80/tcp": [connections, those without an answer, bytes,
 *		connections that ended in the last minute], …}
 *	"handshakes": {KEY: true, …}, for other keys with a SYN that has not been retransmitted yet
 *	"addresses": [ADDRESS, …] of this host
 */
json_t *connections_list(const struct host_conf *host_conf, const json_t *rows,
			 char *const *networks, int n);

/*
 * Waits up to @seconds for a refused connection from or to a container, other than heddle's own probes.
 * Return: {KEY: true}, owned by the caller; {} on timeout, or without permission to capture.  If an
 * allow-list has refused it, the value is {"Network": …, "List": "allow-egress", "cause": …, "fix": …}.
 */
json_t *connections_wait_refused(const struct host_conf *host_conf, const json_t *rows,
				 int seconds);

/* Parses the IP packet of a TCP reset. Return: false if it is truncated. */
bool connections_parse_tcp_reset(const uint8_t *packet, size_t len, struct refused_connection *ret);

/*
 * @text: "127.0.0.1:8080-8089->80-89/tcp". Return: the container port for @port of @address, or 0.
 */
unsigned int published_port_target(const char *text, const char *address, unsigned int port);

#endif
