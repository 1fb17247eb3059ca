/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forwarding-handshake - let the watcher install the transit filter before forwarding is enabled
 *
 * The process that is about to enable forwarding connects to an abstract socket, and names the address
 * family.  The watcher installs the filter and replies.  It then waits until the connection is closed,
 * because its next sync would remove the filter while forwarding is still off.  On a host without a
 * transit filter, the socket has no listener.
 */
#ifndef FORWARDING_HANDSHAKE_H
#define FORWARDING_HANDSHAKE_H

#include <net/if.h>
#include <stdint.h>

struct forwarding_request {
	uint8_t family;
	char ifname[IFNAMSIZ]; /* the interface towards containers */
};

/*
 * Send the request, and wait up to two seconds for the reply.  Return: a descriptor, which the caller
 * closes once it has written the sysctls; or a negative errno, if no watcher has replied.
 */
int forwarding_handshake_begin(uint8_t family, const char *ifname);

/* Return: the watcher's listening socket, or a negative errno. */
int forwarding_handshake_listen(void);

/*
 * Read the next request.  Return: its connection, owned by the caller; -EPERM if the peer is neither
 * root, this user nor netd; or another negative errno.
 */
int forwarding_handshake_accept(int listener, struct forwarding_request *ret);

/* Reply on the connection @fd, and wait up to ten seconds until the peer closes it. */
void forwarding_handshake_finish(int fd);

#endif
