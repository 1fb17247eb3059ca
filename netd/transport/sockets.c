/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sockets - see sockets.h. */
#include "netd/transport/sockets.h"

#include <assert.h>
#include <errno.h>
#include <ev.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/loop/sockaddr.h"
#include "netd/node/config.h"
#include "netd/loop/timer.h"
#include "overlay/base/env.h"

#define BATCH	       16   /* datagrams read by one call */
#define DRAIN_MAX      4096 /* datagrams: bounds sockets_drain_datagrams() during a flood */
#define ACCEPT_BATCH   16
#define BACKLOG	       1024	     /* large enough for a whole cluster starting at once */
#define RECEIVE_BUFFER (1024 * 1024) /* receive buffer, for while this process is busy */
#define ACCEPT_PAUSE_S 1.0	     /* seconds to pause accepting when out of descriptors */

#define PREFER_SRC_PUBLIC 2 /* RFC 5014; linux/in6.h has it, but conflicts with netinet/in.h */

/* Room for a datagram, plus one byte to detect oversized ones. */
#define SLOT	     (DATAGRAM_MAX + 1)
#define CONTROL_ROOM (CMSG_SPACE(sizeof(struct in6_pktinfo)) + CMSG_SPACE(sizeof(uint32_t)))

struct pair {
	struct sockets *sockets;
	struct node_addr addr;
	struct ev_io udp, tcp;
	uint32_t rxq_drops; /* the last value of SO_RXQ_OVFL */
};

struct sockets {
	struct ev_loop *loop;
	const struct sockets_ops *ops;
	void *ctx;
	struct pair pairs[CONFIG_LISTEN_MAX + 1]; /* one extra for sockets_add_listener() */
	size_t n_pairs;
	struct ev_timer accept_timer; /* resumes accepting after a pause */
	struct sockets_counters counters;
	uint8_t data[BATCH][SLOT];
	alignas(struct cmsghdr) uint8_t control[BATCH][CONTROL_ROOM];
};

/* ---- receiving ------------------------------------------------------------------------ */

static void deliver_datagram(struct pair *pair, struct mmsghdr *m, const uint8_t *data)
{
	struct sockets *socks = pair->sockets;
	struct packet_addrs path = { 0 };
	uint32_t lost;

	socks->counters.datagrams_in++;
	socks->counters.bytes_in += m->msg_len;
	for (struct cmsghdr *c = CMSG_FIRSTHDR(&m->msg_hdr); c; c = CMSG_NXTHDR(&m->msg_hdr, c)) {
		if (pktinfo_get_destination(c, &path.local))
			path.ifindex = pktinfo_get_ifindex(c);
		if (c->cmsg_level != SOL_SOCKET || c->cmsg_type != SO_RXQ_OVFL)
			continue;
		memcpy(&lost, CMSG_DATA(c), sizeof(lost));
		socks->counters.kernel_dropped += lost - pair->rxq_drops;
		pair->rxq_drops = lost;
	}
	if (!node_addr_from_sockaddr(m->msg_hdr.msg_name, &path.from))
		return;

	if (m->msg_hdr.msg_flags & MSG_TRUNC || m->msg_len > DATAGRAM_MAX)
		socks->counters.oversized++;
	else if (m->msg_len == 0)
		socks->counters.empty++;
	else
		socks->ops->datagram(socks->ctx, &path, data, m->msg_len);
}

/* Return: the number of datagrams. */
static unsigned int receive_datagram_batch(struct pair *pair)
{
	struct sockets *socks = pair->sockets;
	struct sockaddr_storage from[BATCH];
	struct iovec data[BATCH];
	struct mmsghdr m[BATCH] = { 0 };
	int n;

	for (unsigned int i = 0; i < BATCH; i++) {
		data[i] = (struct iovec){ .iov_base = socks->data[i], .iov_len = SLOT };
		m[i].msg_hdr = (struct msghdr){ .msg_name = &from[i],
						.msg_namelen = sizeof(from[i]),
						.msg_iov = &data[i],
						.msg_iovlen = 1,
						.msg_control = socks->control[i],
						.msg_controllen = CONTROL_ROOM };
	}
	n = recvmmsg(pair->udp.fd, m, BATCH, MSG_DONTWAIT, NULL);
	for (int i = 0; i < n; i++)
		deliver_datagram(pair, &m[i], socks->data[i]);

	return n < 0 ? 0 : (unsigned int)n;
}

/* Read one batch per loop iteration; remaining datagrams wake the loop again immediately. */
static void on_udp_readable(struct ev_loop *, struct ev_io *io, int)
{
	receive_datagram_batch(io->data);
}

void sockets_drain_datagrams(struct sockets *socks)
{
	for (size_t i = 0; i < socks->n_pairs; i++)
		for (unsigned int n = 0; n < DRAIN_MAX / BATCH; n++)
			if (receive_datagram_batch(&socks->pairs[i]) < BATCH)
				break;
}

/* ---- connections ---------------------------------------------------------------------- */

static void resume_accepting_connections(struct ev_loop *loop, struct ev_timer *t, int)
{
	struct sockets *socks = t->data;

	for (size_t i = 0; i < socks->n_pairs; i++)
		ev_io_start(loop, &socks->pairs[i].tcp);
}

static bool accept_one_connection(struct pair *pair)
{
	struct sockets *socks = pair->sockets;
	struct sockaddr_storage from = { 0 }, local = { 0 };
	socklen_t from_len = sizeof(from), local_len = sizeof(local);
	struct packet_addrs path = { 0 };
	struct node_addr local_addr;
	AUTO_FD int fd = accept4(pair->tcp.fd, (struct sockaddr *)&from, &from_len,
				 SOCK_NONBLOCK | SOCK_CLOEXEC);

	if (fd < 0) {
		if (errno == EAGAIN)
			return false;
		if (errno == ECONNABORTED || errno == EINTR)
			return true;
		/*
		 * When descriptors run out, the connection stays queued and the loop would spin, so
		 * pause accepting.
		 */
		for (size_t i = 0; i < socks->n_pairs; i++)
			ev_io_stop(socks->loop, &socks->pairs[i].tcp);
		timer_restart(socks->loop, &socks->accept_timer, ACCEPT_PAUSE_S);
		return false;
	}
	if (!node_addr_from_sockaddr(&from, &path.from))
		return true;
	if (getsockname(fd, (struct sockaddr *)&local, &local_len) == 0 &&
	    node_addr_from_sockaddr(&local, &local_addr))
		path.local = local_addr.ip;
	socks->counters.accepted++;
	socks->ops->accepted(socks->ctx, MOVE_FD(fd), &path);

	return true;
}

static void on_listener_readable(struct ev_loop *, struct ev_io *io, int)
{
	for (unsigned int i = 0; i < ACCEPT_BATCH; i++)
		if (!accept_one_connection(io->data))
			break;
}

/* ---- opening -------------------------------------------------------------------------- */

static int setsockopt_int(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof(value));
}

/* Errors from options that are only optimizations are ignored. */
static int set_socket_options(int fd, const struct node_addr *a, int type)
{
	bool v6 = a->ip.family == AF_INET6;
	int level = v6 ? IPPROTO_IPV6 : IPPROTO_IP;

	if (v6 && setsockopt_int(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1) < 0)
		return -errno;
	if (setsockopt_int(fd, level, v6 ? IPV6_FREEBIND : IP_FREEBIND, 1) < 0)
		return -errno;
	if (type == SOCK_STREAM)
		return setsockopt_int(fd, SOL_SOCKET, SO_REUSEADDR, 1) < 0 ? -errno : 0;

	if (setsockopt_int(fd, level, v6 ? IPV6_RECVPKTINFO : IP_PKTINFO, 1) < 0)
		return -errno;
	/* Allow fragmentation on a low-MTU underlay.  The value is the same for both families. */
	setsockopt_int(fd, level, v6 ? IPV6_MTU_DISCOVER : IP_MTU_DISCOVER, IP_PMTUDISC_DONT);
	setsockopt_int(fd, SOL_SOCKET, SO_RXQ_OVFL, 1);
	if (setsockopt_int(fd, SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BUFFER) < 0)
		setsockopt_int(fd, SOL_SOCKET, SO_RCVBUF, RECEIVE_BUFFER);

	return 0;
}

static int open_bound_socket(const struct node_addr *a, int type, struct err *e)
{
	AUTO_FD int fd = socket(a->ip.family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const char *name = type == SOCK_STREAM ? "TCP" : "UDP";
	struct sockaddr_storage s;
	char text[ADDRESS_STRLEN];
	int r;

	if (fd < 0)
		return err_sys(e, errno, "create a %s socket for %s", name,
			       format_ip_and_port(a, text));
	r = set_socket_options(fd, a, type);
	if (r < 0)
		return err_sys(e, -r, "set up the %s socket of %s", name,
			       format_ip_and_port(a, text));
	if (bind(fd, (struct sockaddr *)&s, node_addr_to_sockaddr(a, &s)) < 0)
		return err_sys(e, errno, "listen on %s port of %s", name,
			       format_ip_and_port(a, text));
	if (type == SOCK_STREAM && listen(fd, BACKLOG) < 0)
		return err_sys(e, errno, "listen on %s", format_ip_and_port(a, text));

	return MOVE_FD(fd);
}

static int open_udp_and_tcp(struct sockets *socks, const struct node_addr *a, struct err *e)
{
	struct pair *pair = &socks->pairs[socks->n_pairs];
	AUTO_FD int udp = -1;
	int tcp;

	udp = open_bound_socket(a, SOCK_DGRAM, e);
	if (udp < 0)
		return udp;
	tcp = open_bound_socket(a, SOCK_STREAM, e);
	if (tcp < 0)
		return tcp;

	*pair = (struct pair){ .sockets = socks, .addr = *a };
	ev_io_init(&pair->udp, on_udp_readable, MOVE_FD(udp), EV_READ);
	ev_io_init(&pair->tcp, on_listener_readable, tcp, EV_READ);
	pair->udp.data = pair->tcp.data = pair;
	/* Read datagrams before timers run, so that no timer takes a queued reply for lost. */
	ev_set_priority(&pair->udp, 1);
	ev_io_start(socks->loop, &pair->udp);
	ev_io_start(socks->loop, &pair->tcp);
	socks->n_pairs++;

	return 0;
}

int sockets_listen(struct ev_loop *loop, const struct node_addr *addrs, size_t n,
		   const struct sockets_ops *ops, void *ctx, struct sockets **ret, struct err *e)
{
	struct sockets *socks = xcalloc(1, sizeof(*socks));
	int r = 0;

	assert(n <= CONFIG_LISTEN_MAX);
	socks->loop = loop;
	socks->ops = ops;
	socks->ctx = ctx;
	ev_timer_init(&socks->accept_timer, resume_accepting_connections, 0, 0);
	socks->accept_timer.data = socks;
	for (size_t i = 0; r == 0 && i < n; i++)
		r = open_udp_and_tcp(socks, &addrs[i], e);
	if (r < 0) {
		sockets_free(socks);
		return r;
	}
	*ret = socks;

	return 0;
}

int sockets_add_listener(struct sockets *socks, const struct node_addr *addr, struct err *e)
{
	for (size_t i = 0; i < socks->n_pairs; i++) {
		const struct ip_addr *listen_ip = &socks->pairs[i].addr.ip;

		if (listen_ip->family == addr->ip.family &&
		    (ip_is_unspecified(listen_ip) || ip_equal(listen_ip, &addr->ip)))
			return 0;
	}
	if (socks->n_pairs == ARRAY_SIZE(socks->pairs))
		return err_sys(e, ENOSPC, "listen on one more address");

	return open_udp_and_tcp(socks, addr, e);
}

void sockets_free(struct sockets *socks)
{
	if (!socks)
		return;
	ev_timer_stop(socks->loop, &socks->accept_timer);
	for (size_t i = 0; i < socks->n_pairs; i++) {
		ev_io_stop(socks->loop, &socks->pairs[i].udp);
		ev_io_stop(socks->loop, &socks->pairs[i].tcp);
		close(socks->pairs[i].udp.fd);
		close(socks->pairs[i].tcp.fd);
	}
	free(socks);
}

/* ---- sending -------------------------------------------------------------------------- */

static int find_source_address(const struct node_addr *to, bool stable, struct ip_addr *ret)
{
	AUTO_FD int fd = socket(to->ip.family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_storage s = { 0 };
	socklen_t len = sizeof(s);
	struct node_addr local_addr;

	if (fd < 0)
		return -errno;
	if (stable && to->ip.family == AF_INET6)
		(void)setsockopt_int(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, PREFER_SRC_PUBLIC);
	/* Connecting a datagram socket sends nothing; it only looks up the route. */
	if (connect(fd, (struct sockaddr *)&s, node_addr_to_sockaddr(to, &s)) < 0 ||
	    getsockname(fd, (struct sockaddr *)&s, &len) < 0)
		return -errno;
	if (!node_addr_from_sockaddr(&s, &local_addr))
		return -EAFNOSUPPORT;
	*ret = local_addr.ip;

	return 0;
}

int source_address_for_destination(const struct node_addr *to, struct ip_addr *ret)
{
	return find_source_address(to, false, ret);
}

int sockets_find_stable_source(const struct node_addr *to, struct ip_addr *ret)
{
	return find_source_address(to, true, ret);
}

static const struct pair *select_send_socket(const struct sockets *socks,
					     const struct node_addr *to, const struct ip_addr *from)
{
	const struct pair *any = NULL;

	for (size_t i = 0; i < socks->n_pairs; i++) {
		const struct pair *pair = &socks->pairs[i];

		if (pair->addr.ip.family != to->ip.family)
			continue;
		if (ip_is_set(from) && ip_equal(&pair->addr.ip, from))
			return pair;
		if (!any || ip_is_unspecified(&pair->addr.ip))
			any = pair;
	}

	return any;
}

static int count_send_failure(struct sockets *socks, int error)
{
	if (error == EAGAIN || error == ENOBUFS)
		socks->counters.send_buffer_full++;
	else
		socks->counters.send_failed++;

	return -error;
}

int sockets_send_datagram(struct sockets *socks, const struct node_addr *to,
			  const struct ip_addr *from, const uint8_t *data, size_t len)
{
	const struct pair *pair = select_send_socket(socks, to, from);
	alignas(struct cmsghdr) uint8_t control[CONTROL_ROOM] = { 0 };
	struct sockaddr_storage s;
	struct iovec iov = { .iov_base = (void *)data, .iov_len = len };
	struct msghdr h = { .msg_name = &s, .msg_iov = &iov, .msg_iovlen = 1 };

	if (!pair)
		return count_send_failure(socks, EAFNOSUPPORT);
	h.msg_namelen = node_addr_to_sockaddr(to, &s);
	h.msg_control = control;
	if (from->family == to->ip.family && ip_is_unspecified(&pair->addr.ip))
		pktinfo_set_source(&h, from);
	if (h.msg_controllen == 0)
		h.msg_control = NULL;
	if (sendmsg(pair->udp.fd, &h, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return count_send_failure(socks, errno);
	socks->counters.datagrams_out++;
	socks->counters.bytes_out += len;

	return 0;
}

const struct sockets_counters *sockets_counters(const struct sockets *socks)
{
	return &socks->counters;
}
