/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-conflict - find host sockets that a published port would shadow
 *
 * After ADD, packets for that port go to the container, and the listening process gets none.
 * Engines bind the ports that they publish in order to reserve them, so a listener may also stand
 * for another container, or for this one.
 *
 * Source: sock_diag(7), linux/inet_diag.h.
 */
#ifndef PORT_CONFLICT_H
#define PORT_CONFLICT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "lib/firewall/ports/dnat.h"

struct err;

struct listener {
	/* the port proxy that holds it for a container; 0: another process */
	pid_t engine_proxy_pid;
	uint32_t inode;		     /* of its socket */
	uid_t uid;		     /* the socket's owner */
	struct ip_addr ip;	     /* that it is bound to */
	bool is_loopback;	     /* bound to a loopback address */
	bool is_wildcard;	     /* bound to no address and to no interface */
	bool is_bound_not_listening; /* a TCP socket that does not listen */
};

/* Return: true to skip the other listeners on this port. */
typedef bool listener_fn(const struct port_mapping *port, const struct listener *l, void *data);

/**
 * for_each_shadowed_listener() - call a function for each listener that a mapping shadows
 * @p: the attachment
 * @fn: the function
 * @data: for @fn
 *
 * A TCP socket that is only bound counts if it is a port proxy's, as with Podman 6.
 * Sockets of the engine that runs this plugin are skipped.  Nothing is found if dockerd has
 * reserved the attachment's ports (lib/cni/plugin-env.h).
 *
 * Return: 0, or a negative errno.
 */
int for_each_shadowed_listener(const struct publish *p, listener_fn *fn, void *data, struct err *e);

/*
 * Port proxies: processes that hold host ports for an engine's container, and exit with it.  These
 * are conmon for Podman, docker-proxy for Docker, rootlessport for rootless containers, and
 * nerdctl's reserver (nerdctl-reserver.h).
 *
 * Source: proc(5); conmon(8).
 */

#define SOCKET_OWNER_STRLEN 160

/*
 * Describe the process that has a socket: "sshd (process 812)", or "a program of this host".
 * Return: its PID; 0 if none was found, as for the kernel's sockets.
 */
pid_t socket_owner_describe(uint32_t inode, char text[SOCKET_OWNER_STRLEN]);

/* Whether the process @pid has the command name @program. */
bool socket_owner_is_program(pid_t pid, const char *program);

#define PORT_PROXY_NAME_SIZE 65

/* @ret: the name of the Podman container whose ports @pid holds; "" for any other process */
void port_proxy_get_podman_name(pid_t pid, char ret[PORT_PROXY_NAME_SIZE]);

/* Return: the container's address to which the docker-proxy @pid forwards; unset for any other process. */
struct ip_addr port_proxy_get_docker_address(pid_t pid);

/**
 * port_proxy_describe_container() - describe the container that a port proxy belongs to
 * @container_id: a container to compare it with
 * @text: "container web of Podman", as far as the proxy's arguments name it
 *
 * Return: whether it is that container.
 */
bool port_proxy_describe_container(pid_t pid, const char *container_id,
				   char text[SOCKET_OWNER_STRLEN]);

#endif
