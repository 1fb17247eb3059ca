/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-forward - forward published host ports to rootless containers
 *
 * For `-p`, rootless Podman runs a userspace proxy, which hides the client's address from the
 * server. While a process of the user's listens on such a port, and no other user's does, the
 * port leads straight to the container: by DNAT for the host itself, and through heddle-ports for all
 * other clients, who so pass the input rules. These rules come last (lib/firewall/ports/rootless-rules.h),
 * so the container gets only what the proxy would have got. An IPv4-only listener enables only the IPv4 mappings.
 *
 * The relay and the proxy bypass the network's rules.  So the port is closed to all but the host and listed clients, if the
 * network has an ingress list, or has become internal since the container was attached.  That holds before
 * the proxy listens, and ends when another user listens on the port, or the container's interface is gone.
 * Closing a shared port would let one user block another's.
 * While the service is stopped, the process users-keeper maintains these closures, until no container has ports.
 * Both processes undo another program's changes of their tables, such as a flush or a saved ruleset.
 * host/attachments/published-ports.h says where the requested ports are recorded.
 */
#ifndef USERS_PORT_FORWARD_H
#define USERS_PORT_FORWARD_H

struct host_conf;
struct err;

/* Create the wake-up eventfd; call it before forking. Return: 0 or an errno. */
int port_forward_create_eventfd(struct err *e);

/* Notify port_forward_run_reconciler() that containers were attached or detached. */
void port_forward_wake_reconciler(void);

/* Wait until the proxies of all attached containers are closed as needed. Return: 0 or -ETIMEDOUT. */
int port_forward_wait_until_closed(struct err *e);

/* Reconcile the port forwarding until SIGTERM. No user's attach can block it. */
[[noreturn]] void port_forward_run_reconciler(const struct host_conf *host_conf);

#endif
