/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * udp - relay UDP flows; see ports.h
 *
 * Each flow has a socket that is connected to the container.  After a ruleset change a flow looks
 * its target up again, so it follows a restarted container.  Until the parent has sent
 * that socket, the flow waits in the backlog (udp-backlog.h).
 */
#include <errno.h>
#include <netinet/udp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"
#include "libexec/ports/ports.h"

#define KEPT_BYTES 2048 /* largest datagram that is kept for the fallback to IPv4 */

struct udp_flow {
	struct flow flow; /* must be first: the lists link this member */
	struct hash_node by_id;
	struct udp_waiter waiter;
	int fd; /* -1: it waits */
	ev_io readable;
	struct in_addr source;	 /* of IPv4 replies */
	unsigned int generation; /* of the ruleset in which @flow.id.container_addr was found */
	void *first_datagram;	 /* sent over IPv6 and not answered yet; owned, or NULL */
	size_t first_len;
};

static bool is_same_address(const union address *a, const union address *b)
{
	const struct ip_addr ip_a = ip_from_sockaddr(a, NULL), ip_b = ip_from_sockaddr(b, NULL);

	return a->ip4.sin_port == b->ip4.sin_port && ip_equal(&ip_a, &ip_b) &&
	       (ip_a.family == AF_INET || a->ip6.sin6_scope_id == b->ip6.sin6_scope_id);
}

static uint32_t hash_flow_id(const struct worker *w, const struct flow_id *id)
{
	uint8_t key[2 * (sizeof(struct in6_addr) + sizeof(uint16_t))], *end = key;
	const union address *const addresses[] = { &id->client, &id->original_dst };

	for (size_t i = 0; i < ARRAY_SIZE(addresses); i++) {
		uint16_t port;
		const struct ip_addr ip = ip_from_sockaddr(addresses[i], &port);

		end = mempcpy(mempcpy(end, &port, sizeof(port)), ip.bytes, ip_size(ip.family));
	}

	return flow_hash_key(&w->udp_flows, key, (size_t)(end - key));
}

static struct udp_flow *find_udp_flow(struct worker *w, const struct flow_id *id)
{
	const uint32_t hash = hash_flow_id(w, id);

	for (auto n = hash_table_find(&w->udp_flows_by_id, hash); n; n = hash_table_find_next(n)) {
		struct udp_flow *f = HASH_ENTRY(struct udp_flow, by_id, n);

		if (is_same_address(&f->flow.id.client, &id->client) &&
		    is_same_address(&f->flow.id.original_dst, &id->original_dst) &&
		    f->flow.id.origin == id->origin &&
		    f->flow.id.ingress_ifindex == id->ingress_ifindex)
			return f;
	}

	return nullptr;
}

/* Return: a flow without a socket, which is not yet in the backlog. */
static struct udp_flow *add_udp_flow(const struct flow *flow)
{
	struct worker *w = flow->worker;
	struct udp_flow *f = xcalloc(1, sizeof(*f));

	f->flow = *flow;
	f->fd = -1;
	hash_table_add(&w->udp_flows_by_id, &f->by_id, hash_flow_id(w, &flow->id));

	return f;
}

/* This leaves the flow's conntrack entry. */
static void free_udp_flow(struct udp_flow *f)
{
	struct worker *w = f->flow.worker;

	if (f->fd >= 0) {
		ev_io_stop(w->loop, &f->readable);
		close(f->fd);
		flow_lru_remove(&w->udp_flows, &f->flow);
	}
	if (f->waiter.queue)
		udp_backlog_free_datagrams(udp_backlog_remove(&w->udp_backlog, &f->waiter));
	if (f == w->connecting_flow)
		w->connecting_flow = nullptr;
	hash_table_remove(&w->udp_flows_by_id, &f->by_id);
	free(f->first_datagram);
	free(f);
}

static void close_udp_flow(struct udp_flow *f)
{
	const bool has_entry = f->fd >= 0 && client_port_is_shown(f->fd);
	const struct flow flow = f->flow;

	free_udp_flow(f);
	if (has_entry)
		worker_report_closed(&flow);
}

/* Return: false if the flow was closed, as its target has changed or it is now forbidden. */
static bool revalidate_udp_flow(struct udp_flow *f)
{
	const unsigned int generation = f->flow.worker->generations->ruleset;
	struct flow now = f->flow;
	int r;

	if (f->generation == generation)
		return true;
	r = worker_request_from_parent(&now, MESSAGE_LOOKUP);
	if (r == -EPIPE ||
	    (r == 0 && is_same_address(&now.id.container_addr, &f->flow.id.container_addr))) {
		f->generation = generation;
		return true;
	}
	close_udp_flow(f);

	return false;
}

/*
 * Reply from the address and port that the client sent to, through a raw socket.  Nothing is bound
 * there, so the port stays free for Podman and Docker, which bind the ports that they publish.
 */
static int send_from_reply_source(const struct udp_flow *f, size_t len)
{
	struct worker *w = f->flow.worker;
	const struct flow_id *id = &f->flow.id;
	const bool v4 = id->client.any.sa_family == AF_INET;
	struct udphdr header = { .source = id->original_dst.ip4.sin_port,
				 .dest = id->client.ip4.sin_port,
				 .len = htons((uint16_t)(sizeof(header) + len)) };
	struct iovec parts[] = { { &header, sizeof(header) }, { w->buffer, len } };
	alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))] = { 0 };
	union address to = id->client;
	struct msghdr msg = { &to, address_size(&to), parts, ARRAY_SIZE(parts), control };
	const struct in6_pktinfo source6 = { id->original_dst.ip6.sin6_addr,
					     id->original_dst.ip6.sin6_scope_id };
	const struct in_pktinfo source4 = { .ipi_spec_dst = f->source };
	struct cmsghdr *c = (void *)control;

	to.ip4.sin_port = 0; /* a raw socket reads this field as a protocol */
	*c = v4 ? (struct cmsghdr){ CMSG_LEN(sizeof(source4)), IPPROTO_IP, IP_PKTINFO }
		: (struct cmsghdr){ CMSG_LEN(sizeof(source6)), IPPROTO_IPV6, IPV6_PKTINFO };
	memcpy(CMSG_DATA(c), v4 ? (const void *)&source4 : &source6,
	       v4 ? sizeof(source4) : sizeof(source6));
	msg.msg_controllen = v4 ? CMSG_SPACE(sizeof(source4)) : CMSG_SPACE(sizeof(source6));

	return sendmsg(w->sockets.raw_reply_fds[!v4], &msg, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

/*
 * The source address for IPv4 replies: the original destination, or for a broadcast the source of
 * the route to the client.  Without SO_BROADCAST, connect() refuses a broadcast address.
 */
static struct in_addr find_reply_source_address(const struct flow_id *id)
{
	const struct ip_addr original_dst = ip_from_sockaddr(&id->original_dst, NULL);
	union address local = { .ip4 = { 0 } };
	AUTO_FD int fd = -1;

	if (original_dst.family != AF_INET || ip_is_loopback(&original_dst))
		return id->original_dst.ip4.sin_addr;
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (connect(fd, &id->original_dst.any, address_size(&id->original_dst)) == 0)
		return id->original_dst.ip4.sin_addr;
	if (connect(fd, &id->client.any, address_size(&id->client)) == 0)
		(void)getsockname(fd, &local.any, &(socklen_t){ sizeof(local) });

	return local.ip4.sin_addr;
}

/* The kernel refuses a broadcast address as the source, so only such a flow pays for finding another. */
static void send_udp_reply_to_client(struct udp_flow *f, size_t len)
{
	const int r = send_from_reply_source(f, len);

	if ((r != -ENETUNREACH && r != -EINVAL) || f->flow.id.client.any.sa_family != AF_INET ||
	    f->source.s_addr != f->flow.id.original_dst.ip4.sin_addr.s_addr)
		return;
	f->source = find_reply_source_address(&f->flow.id);
	(void)send_from_reply_source(f, len);
}

/* The container has refused a datagram over IPv6: its server may listen on 0.0.0.0 only. */
static void retry_udp_flow_over_ipv4(struct udp_flow *f)
{
	struct flow flow = f->flow;
	int fd;

	flow.id.container_refused_ipv6 = true;
	if (flow.id.container_addr.any.sa_family != AF_INET6)
		return;
	fd = worker_request_from_parent(&flow, MESSAGE_CONNECT);
	if (fd < 0)
		return;
	if (f->first_datagram)
		(void)send(fd, f->first_datagram, f->first_len, MSG_NOSIGNAL);
	close_udp_flow(f);
	udp_relay_adopt_flow(&flow, fd);
}

static void on_container_udp_reply(struct ev_loop *, ev_io *io, int)
{
	struct udp_flow *f = io->data;
	struct worker *w = f->flow.worker;
	const ssize_t n = recv(f->fd, w->buffer, sizeof(w->buffer), 0);

	/*
	 * After the IPv4 fallback there is nothing left to try: the next datagram starts a new
	 * flow.
	 */
	if (n < 0 && errno == ECONNREFUSED && f->flow.id.container_refused_ipv6)
		close_udp_flow(f);
	else if (n < 0 && errno == ECONNREFUSED)
		retry_udp_flow_over_ipv4(f);
	if (n < 0 || !revalidate_udp_flow(f))
		return;
	free(f->first_datagram);
	f->first_datagram = NULL;
	flow_lru_touch(&w->udp_flows, &f->flow);
	send_udp_reply_to_client(f, (size_t)n);
}

static void start_udp_flow(struct udp_flow *f, int fd)
{
	struct worker *w = f->flow.worker;

	f->fd = fd;
	f->source = f->flow.id.original_dst.ip4.sin_addr;
	ev_io_init(&f->readable, on_container_udp_reply, fd, EV_READ);
	f->readable.data = f;
	ev_io_start(w->loop, &f->readable);
	flow_lru_insert(&w->udp_flows, &f->flow);
}

void udp_relay_adopt_flow(const struct flow *flow, int container_fd)
{
	struct udp_flow *f = add_udp_flow(flow);

	f->generation = flow->worker->generations->ruleset - 1;
	start_udp_flow(f, container_fd);
}

/* This can replace @f by another flow.  Return: false if @f has lost its conntrack entry, and was closed. */
static bool send_to_container(struct udp_flow *f, const void *data, size_t len)
{
	flow_lru_touch(&f->flow.worker->udp_flows, &f->flow);
	if (send(f->fd, data, len, MSG_NOSIGNAL) >= 0)
		return true;
	if (errno == ECONNREFUSED) {
		retry_udp_flow_over_ipv4(f);
	} else if (errno == EPERM && client_port_is_shown(f->fd)) {
		close_udp_flow(f);
		return false;
	}

	return true;
}

static void connect_next_waiting_flow(struct worker *w)
{
	struct udp_waiter *waiter;
	struct udp_flow *f;

	if (w->connect.is_under_way)
		return;
	waiter = udp_backlog_take_turn(&w->udp_backlog);
	if (!waiter)
		return;
	f = w->connecting_flow = HASH_ENTRY(struct udp_flow, waiter, waiter);
	f->generation = w->generations->ruleset;
	if (worker_begin_connect(&f->flow) < 0)
		close_udp_flow(f);
}

static void send_or_queue_datagram(struct worker *w, const struct flow_id *id, const void *data,
				   size_t len)
{
	/* The host's own clients have queues of their own, as they have their own limit. */
	const uint32_t port = (uint32_t)is_from_outside(id) << 16 |
			      ntohs(id->original_dst.ip4.sin_port);
	struct udp_flow *f = find_udp_flow(w, id);

	if (f && f->fd >= 0) {
		if (revalidate_udp_flow(f) && send_to_container(f, data, len))
			return;
		f = nullptr;
	}
	if (!f)
		f = add_udp_flow(&(struct flow){ .worker = w, .id = *id });
	if (!udp_backlog_append(&w->udp_backlog, &f->waiter, port, data, len) && !f->waiter.queue)
		close_udp_flow(f);
	connect_next_waiting_flow(w);
}

/* Give the waiting flow @f its socket, and send its datagrams.  @id: as its client has sent them. */
static void open_udp_flow(struct udp_flow *f, int fd, const struct flow_id *id)
{
	struct worker *w = f->flow.worker;
	struct flow *excess = flow_find_over_limit(&w->udp_flows, &f->flow);
	struct waiting_datagram *first = udp_backlog_remove(&w->udp_backlog, &f->waiter);

	if (excess)
		close_udp_flow((struct udp_flow *)excess);
	start_udp_flow(f, fd);
	if (f->flow.id.container_addr.any.sa_family == AF_INET6 && first->len > 0 &&
	    first->len <= KEPT_BYTES) {
		f->first_datagram = xmemdup(first->data, first->len);
		f->first_len = first->len;
	}
	/* A new entry does not match if the host's rules put the flow into a conntrack zone. */
	if (!send_to_container(f, first->data, first->len)) {
		struct flow_id without_entry = *id;

		without_entry.hides_client_port = true;
		send_or_queue_datagram(w, &without_entry, first->data, first->len);
	}
	for (auto d = first->next; d; d = d->next)
		send_or_queue_datagram(w, id, d->data, d->len);
	udp_backlog_free_datagrams(first);
}

bool udp_relay_handle_response(struct worker *w)
{
	struct udp_flow *f = w->connecting_flow;
	struct flow closed = { .worker = w }, *flow = f ? &f->flow : &closed;
	const struct flow_id id = flow->id;
	const int fd = worker_finish_connect(flow);

	if (fd == -EPIPE)
		return false;
	w->connecting_flow = nullptr;
	if (f && fd >= 0)
		open_udp_flow(f, fd, &id);
	else if (f)
		close_udp_flow(f);
	else if (fd >= 0)
		close(fd);
	connect_next_waiting_flow(w);

	return true;
}

static void parse_cmsgs(struct msghdr *msg, struct flow_id *id)
{
	struct in6_pktinfo info6;
	struct in_pktinfo info4;

	for (struct cmsghdr *c = CMSG_FIRSTHDR(msg); c; c = CMSG_NXTHDR(msg, c)) {
		const bool v4 = c->cmsg_level == IPPROTO_IP;

		if (c->cmsg_type == (v4 ? IP_ORIGDSTADDR : IPV6_ORIGDSTADDR)) {
			memcpy(&id->original_dst, CMSG_DATA(c),
			       v4 ? sizeof(id->original_dst.ip4) : sizeof(id->original_dst.ip6));
		} else if (v4 && c->cmsg_type == IP_PKTINFO) {
			memcpy(&info4, CMSG_DATA(c), sizeof(info4));
			id->ingress_ifindex = info4.ipi_ifindex;
		} else if (!v4 && c->cmsg_type == IPV6_PKTINFO) {
			memcpy(&info6, CMSG_DATA(c), sizeof(info6));
			id->ingress_ifindex = (int32_t)info6.ipi6_ifindex;
		}
	}
}

void udp_relay_forward_datagram(struct worker *w, int listener, enum origin origin)
{
	struct flow_id id = { .proto = IPPROTO_UDP, .origin = origin };
	alignas(struct cmsghdr) char control[256];
	struct iovec iov = { w->buffer, sizeof(w->buffer) };
	struct msghdr msg = { &id.client, sizeof(id.client), &iov, 1, control, sizeof(control) };
	const ssize_t n = recvmsg(listener, &msg, 0);

	if (n < 0)
		return;
	parse_cmsgs(&msg, &id);
	if (id.original_dst.any.sa_family)
		send_or_queue_datagram(w, &id, w->buffer, (size_t)n);
}

void udp_relay_hand_over_flows(struct worker *w)
{
	for (struct flow *f = TAILQ_LAST(&w->udp_flows.list, flow_list); f;
	     f = TAILQ_PREV(f, flow_list, list)) {
		const struct message m = { .kind = MESSAGE_FLOW,
					   .result = f->user,
					   .id = f->id,
					   .fds = { ((const struct udp_flow *)f)->fd, -1 } };

		(void)channel_send_message(w->parent_channel, &m);
	}
}

void udp_relay_close_flows(struct worker *w)
{
	struct udp_waiter *waiter;

	while ((waiter = udp_backlog_take_turn(&w->udp_backlog)))
		close_udp_flow(HASH_ENTRY(struct udp_flow, waiter, waiter));
	for (struct flow *f = TAILQ_FIRST(&w->udp_flows.list), *next; f; f = next) {
		next = TAILQ_NEXT(f, list);
		close_udp_flow((struct udp_flow *)f);
	}
}

void udp_relay_expire_flows(struct worker *w)
{
	const ev_tstamp timeout_s = w->generations->udp_timeout_s;

	for (struct flow *f = TAILQ_LAST(&w->udp_flows.list, flow_list), *newer;
	     f && ev_now(w->loop) - f->last_active > timeout_s; f = newer) {
		newer = TAILQ_PREV(f, flow_list, list);
		free_udp_flow((struct udp_flow *)f); /* its entry has been idle for as long */
	}
}
