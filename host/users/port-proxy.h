/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-proxy - unprivileged userspace proxy for a rootless container's published ports
 *
 * It does what rootlessport does for `podman run -p`. While it listens, heddle-users forwards
 * the port to the container (libexec/users/port-forward.h). It proxies the remaining clients
 * itself: those of 127.0.0.1, those of an internal network's port, and all while heddle-users is stopped.
 * It exits when the container's interface is gone.
 */
#ifndef USERS_PORT_PROXY_H
#define USERS_PORT_PROXY_H

#include <net/if.h>
#include <poll.h>
#include <stddef.h>
#include <sys/types.h>

#include "lib/base/ip.h"
#include "lib/firewall/ports/dnat.h"

struct err;

struct port_proxy {
	const struct port_mapping *ports;
	struct pollfd *sockets; /* one per port; fd -1: address or family unavailable */
	size_t n_ports;
};

/* Bind all ports. Return: 0; or -EADDRINUSE, -EACCES or the like, naming the port. */
int port_proxy_open(struct port_proxy *p, const struct port_mapping *ports, size_t n,
		    struct err *e);
void port_proxy_clear(struct port_proxy *p);

struct port_proxy_target {
	pid_t pid; /* of the container */
	char ifname[IFNAMSIZ];
	struct ip_addr ip4, ip6; /* unset: none */
};

/* Run the proxy in a background process. Return: 0 or an errno. */
int port_proxy_spawn(const struct port_proxy *p, const struct port_proxy_target *target,
		     struct err *e);

#endif
