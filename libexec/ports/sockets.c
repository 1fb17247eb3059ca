/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sockets - the sockets that only a privileged process can open for the worker, see ports.h */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "libexec/ports/ports.h"

#define BACKLOG		1024
#define HANDOVER_WAIT_S 5 /* for each message of the previous worker */

/* The kernel charges 2,304 bytes for a datagram of 1,200, and its default holds 92 of those. */
constexpr int SHARED_BUFFER_BYTES = 8 << 20; /* of a UDP socket for all ports */
constexpr int FLOW_BUFFER_BYTES = 512 << 10;

static bool set_int_sockopt(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value)) == 0;
}

/* @force_option may exceed the host's maximum, but not in a user namespace.  A larger default stays. */
static void enlarge_buffer(int fd, int option, int force_option, int bytes)
{
	int now = 0;

	(void)getsockopt(fd, SOL_SOCKET, option, &now, &(socklen_t){ sizeof(now) });
	/* The kernel doubles the value. */
	if (now < bytes && !set_int_sockopt(fd, SOL_SOCKET, force_option, bytes / 2))
		(void)set_int_sockopt(fd, SOL_SOCKET, option, bytes / 2);
}

void relay_sockets_enlarge_flow_buffer(int fd)
{
	enlarge_buffer(fd, SO_RCVBUF, SO_RCVBUFFORCE, FLOW_BUFFER_BYTES);
}

static union address make_listener_sockaddr(int i)
{
	static const struct {
		const char *ip4, *ip6;
	} addresses[N_ORIGINS] = {
		[ORIGIN_HOST] = { RULESET_RELAY4, RULESET_RELAY6 },
		[ORIGIN_OUTSIDE] = { RULESET_RELAY_OUTSIDE4, RULESET_RELAY_OUTSIDE6 },
		[ORIGIN_REDIRECT] = { RULESET_RELAY_REDIRECTED4, RULESET_RELAY_REDIRECTED6 },
	};
	const int origin = i / LISTENERS_PER_ORIGIN;
	union address addr = { .ip6 = { .sin6_port = htons(RULESET_RELAY_PORT) } };

	addr.any.sa_family = i & LISTENER_IP6 ? AF_INET6 : AF_INET;
	if (i & LISTENER_IP6)
		(void)inet_pton(AF_INET6, addresses[origin].ip6, &addr.ip6.sin6_addr);
	else
		(void)inet_pton(AF_INET, addresses[origin].ip4, &addr.ip4.sin_addr);

	return addr;
}

/*
 * An accepted socket is bound to the published port, and inherits SO_REUSEADDR.  Without that its
 * TIME_WAIT would keep an engine from binding the port when the container restarts.
 *
 * Return: a socket or an errno.
 */
static int open_relay_listener(int i)
{
	const union address addr = make_listener_sockaddr(i);
	const bool v6 = i & LISTENER_IP6, udp = i & LISTENER_UDP;
	const int level = v6 ? IPPROTO_IPV6 : IPPROTO_IP;
	AUTO_FD int fd = socket(addr.any.sa_family,
				(udp ? SOCK_DGRAM : SOCK_STREAM) | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0 || !set_int_sockopt(fd, level, v6 ? IPV6_TRANSPARENT : IP_TRANSPARENT, 1) ||
	    (udp &&
	     (!set_int_sockopt(fd, level, v6 ? IPV6_RECVORIGDSTADDR : IP_RECVORIGDSTADDR, 1) ||
	      !set_int_sockopt(fd, level, v6 ? IPV6_RECVPKTINFO : IP_PKTINFO, 1))) ||
	    (!udp && !set_int_sockopt(fd, SOL_SOCKET, SO_REUSEADDR, 1)) ||
	    bind(fd, &addr.any, address_size(&addr)) < 0 || (!udp && listen(fd, BACKLOG) < 0))
		return -errno;

	return MOVE_FD(fd);
}

/*
 * A send-only socket.  It is connected to the loopback address so that it receives no copies of
 * other hosts' datagrams.
 */
static int open_raw_reply_socket(int family)
{
	union address self = { .ip6 = { AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT } };
	int fd = socket(family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_UDP);

	if (family == AF_INET6)
		(void)set_int_sockopt(fd, IPPROTO_IPV6, IPV6_CHECKSUM, 6);
	else
		self.ip4 = (struct sockaddr_in){ AF_INET, 0, { htonl(INADDR_LOOPBACK) } };
	(void)set_int_sockopt(fd, SOL_SOCKET, SO_PRIORITY, RULESET_RELAY_REPLY);
	enlarge_buffer(fd, SO_SNDBUF, SO_SNDBUFFORCE, SHARED_BUFFER_BYTES);
	(void)connect(fd, &self.any, address_size(&self));

	return fd;
}

/* Keep a handed-over listener if this release listens on the same address. */
static void adopt_inherited_listener(struct sockets *s, struct message *m)
{
	union address addr = { .ip6 = { 0 } };

	if (getsockname(m->fds[0], &addr.any, &(socklen_t){ sizeof(addr) }) < 0)
		return;
	for (int i = m->id.proto == IPPROTO_UDP; i < N_LISTENERS; i += 2) {
		const union address wanted = make_listener_sockaddr(i);

		if (s->listeners[i] < 0 && memcmp(&addr, &wanted, address_size(&wanted)) == 0)
			s->listeners[i] = MOVE_FD(m->fds[0]);
	}
}

void relay_sockets_inherit(struct sockets *s, int channel)
{
	const struct timeval wait = { .tv_sec = HANDOVER_WAIT_S };
	struct message m;
	size_t capacity = 0;

	*s = (struct sockets){ .raw_reply_fds = { -1, -1 } };
	for (int i = 0; i < N_LISTENERS; i++)
		s->listeners[i] = -1;
	if (channel < 0 || setsockopt(channel, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) < 0)
		return;
	while (channel_receive_message(channel, &m) == 0) {
		if (m.kind == MESSAGE_FLOW && m.fds[0] >= 0) {
			s->inherited_flows = array_grow(s->inherited_flows, s->n_inherited_flows,
							&capacity, sizeof(*s->inherited_flows));
			s->inherited_flows[s->n_inherited_flows++] = m;
			continue;
		}
		if (m.kind == MESSAGE_LISTENER)
			adopt_inherited_listener(s, &m);
		message_close_fds(&m);
	}
	close(channel);
}

int relay_sockets_open(struct sockets *s, struct err *e)
{
	for (int i = 0; i < N_LISTENERS; i++) {
		int fd;

		if (s->listeners[i] >= 0)
			fd = s->listeners[i];
		else
			fd = open_relay_listener(i);
		s->listeners[i] = fd;
		if (fd >= 0 && (i & LISTENER_UDP))
			enlarge_buffer(fd, SO_RCVBUF, SO_RCVBUFFORCE, SHARED_BUFFER_BYTES);
		/* A host may have no IPv6. */
		if (fd == -EADDRINUSE || (fd < 0 && !(i & LISTENER_IP6)))
			return err_sys(e, -fd,
				       "listen on %s port %d for clients of published ports",
				       i & LISTENER_UDP ? "udp" : "tcp", RULESET_RELAY_PORT);
	}
	s->raw_reply_fds[0] = open_raw_reply_socket(AF_INET);
	s->raw_reply_fds[1] = open_raw_reply_socket(AF_INET6);

	return 0;
}

void relay_sockets_close(struct sockets *s)
{
	for (int i = 0; i < N_LISTENERS; i++)
		if (s->listeners[i] >= 0)
			close(s->listeners[i]);
	for (size_t i = 0; i < ARRAY_SIZE(s->raw_reply_fds); i++)
		if (s->raw_reply_fds[i] >= 0)
			close(s->raw_reply_fds[i]);
	for (size_t i = 0; i < s->n_inherited_flows; i++)
		message_close_fds(&s->inherited_flows[i]);
	free(s->inherited_flows);
	relay_sockets_inherit(s, -1);
}
