/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * connections - list the connections between containers, from their sockets (sock_diag)
 *
 * conntrack misses bridged packets, and all that a firewall drops. The sockets exist in both cases.
 */
#ifndef MAP_CONNECTIONS_H
#define MAP_CONNECTIONS_H

#include <jansson.h>

#include "lib/base/ip.h"

struct host_conf;

#define CONNECTION_KEY_SIZE (2 * IP_STRLEN + 16)

/**
 * connections_list() - the connections of containers
 * @rows:	of ps_format_attachment_row(); each that is looked at gets the member Listens: {"80/tcp": true, …}, or
 *		null if its namespace is not this user's to enter.  All get AgeMs, the age of that namespace.
 * @networks:	@n names of networks whose containers are looked at; none: all
 *
 * A key has a client's address, a server's, and its port, as the container sees them; for a published
 * port of this host, the container's that it leads to.  UDP has no bytes, and only connected sockets.
 * netd's health probes are left out.
 *
 * Return: an object, owned by the caller, with
 *	"links": {"10.1.0.2 10.1.0.3 80/tcp": [connections, those without an answer, bytes,
 *		connections that ended in the last minute, ms since the last of them ended], …}
 *	"handshakes": {KEY: true, …}, with a SYN that has not been retransmitted yet, unless another
 *		connection of that key is open or has just ended
 *	"addresses": [ADDRESS, …] of this host
 */
json_t *connections_list(const struct host_conf *host_conf, const json_t *rows,
			 char *const *networks, int n);

void connections_format_key(const char *client, const char *server, unsigned int port,
			    const char *proto, char ret[CONNECTION_KEY_SIZE]);

/*
 * Deletes netd's health probes from @refusals, an object with such keys.  @host_ips: the caller's cache of
 * this host's addresses, which is filled if it is NULL
 */
void connections_remove_health_probes(const struct host_conf *host_conf, json_t **host_ips,
				      json_t *refusals);

/*
 * @text: "127.0.0.1:8080-8089->80-89/tcp". Return: the container port for @port of @address, or 0.
 */
unsigned int published_port_target(const char *text, const char *address, unsigned int port);

#endif
