/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-proxy - see port-proxy.h */
#include "host/users/port-proxy.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

#define CHECK_MS  1000 /* between checks that the container is still attached */
#define BACKLOG	  1024
#define MAX_FLOWS 256 /* UDP clients; a further one replaces the least recently used */

/* ---- sockets -------------------------------------------------------------------- */

static int bind_host_port(const struct port_mapping *port)
{
	const int type = port->proto == IPPROTO_TCP ? SOCK_STREAM : SOCK_DGRAM, yes = 1;
	AUTO_FD int fd = socket(port->host_ip.family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_storage addr;
	socklen_t len = ip_to_sockaddr(&port->host_ip, port->host_port, &addr);

	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &yes, sizeof(yes));
	if (type == SOCK_STREAM)
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
	else if (port->host_ip.family == AF_INET)
		(void)setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &yes, sizeof(yes));
	else
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &yes, sizeof(yes));
	if (bind(fd, (struct sockaddr *)&addr, len) < 0)
		return -errno;

	return MOVE_FD(fd);
}

int port_proxy_open(struct port_proxy *p, const struct port_mapping *ports, size_t n, struct err *e)
{
	*p = (struct port_proxy){ .ports = ports,
				  .sockets = xcalloc(n + MAX_FLOWS, sizeof(struct pollfd)) };
	for (; p->n_ports < n; p->n_ports++) {
		const struct port_mapping *port = &ports[p->n_ports];
		int fd = -EPROTONOSUPPORT;

		if (port->proto != IPPROTO_SCTP)
			fd = bind_host_port(port);
		if (fd < 0 && fd != -EAFNOSUPPORT && fd != -EADDRNOTAVAIL)
			return err_sys(e, -fd, "publish: listen on port %u of this host",
				       port->host_port);
		p->sockets[p->n_ports] =
			(struct pollfd){ .fd = fd < 0 ? -1 : fd, .events = POLLIN };
	}

	return 0;
}

void port_proxy_clear(struct port_proxy *p)
{
	for (size_t i = 0; i < p->n_ports; i++)
		cleanup_fd(&p->sockets[i].fd);
	free(p->sockets);
	*p = (struct port_proxy){ 0 };
}

/* ---- connections ------------------------------------------------------------------ */

/*
 * Copy one chunk, and set what the two sockets wait for.  As in heddle-ports, data leaves the queue of @from only
 * when @to has taken it, so a slow reader does not stop the other direction.  Return: false when this direction has ended.
 */
static bool relay_bytes(struct pollfd *from, struct pollfd *to)
{
	char bytes[1 << 16];
	const ssize_t n = recv(from->fd, bytes, sizeof(bytes), MSG_PEEK | MSG_DONTWAIT);
	const ssize_t sent = n > 0 ? send(to->fd, bytes, (size_t)n, MSG_NOSIGNAL | MSG_DONTWAIT)
				   : n;

	from->events &= ~POLLIN;
	to->events &= ~POLLOUT;
	if (n == 0 || (sent < 0 && errno != EAGAIN)) {
		(void)shutdown(to->fd, SHUT_WR);
		return false;
	}
	if (sent > 0)
		(void)recv(from->fd, bytes, (size_t)sent, MSG_TRUNC);
	if (sent < n)
		to->events |= POLLOUT;
	else
		from->events |= POLLIN;

	return true;
}

[[noreturn]] static void proxy_tcp_connection(int client, const struct ip_addr *ip, uint16_t port)
{
	struct sockaddr_storage addr;
	socklen_t len = ip_to_sockaddr(ip, port, &addr);
	const int server = socket(ip->family, SOCK_STREAM | SOCK_CLOEXEC, 0), yes = 1;
	struct pollfd sides[] = { { client, POLLIN }, { server, POLLIN } };
	bool is_open[] = { true, true };

	if (server < 0 || connect(server, (struct sockaddr *)&addr, len) < 0)
		_exit(EXIT_FAILURE);
	for (int i = 0; i < 2; i++) {
		(void)setsockopt(sides[i].fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
		(void)setsockopt(sides[i].fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof(yes));
	}
	while (is_open[0] || is_open[1]) {
		struct pollfd ready[] = { sides[0], sides[1] };

		/* A socket that has hung up is always ready. */
		for (int i = 0; i < 2; i++)
			if (!ready[i].events)
				ready[i].fd = -1;
		if (poll(ready, 2, -1) < 0)
			break;
		for (int i = 0; i < 2; i++)
			if (is_open[i] && ready[ready[i].events & POLLIN ? i : !i].revents)
				is_open[i] = relay_bytes(&sides[i], &sides[!i]);
	}
	_exit(EXIT_SUCCESS);
}

/* A UDP client.  The socket of flow i to the container follows those of the ports, at n_ports + i. */
static struct udp_flow {
	uint64_t last_use; /* of n_datagrams; 0: the flow is free */
	int port_fd;
	struct sockaddr_in6 client; /* or a sockaddr_in */
	/* the address that it has sent to, from which it expects the replies */
	alignas(struct cmsghdr) char pktinfo[CMSG_SPACE(sizeof(struct in6_pktinfo))];
} flows[MAX_FLOWS];
static size_t n_flows;
static uint64_t n_datagrams;
static char datagram[UINT16_MAX];

static struct msghdr make_flow_message(struct udp_flow *flow, struct iovec *iov)
{
	const bool v4 = flow->client.sin6_family == AF_INET;
	const size_t len = v4 ? CMSG_SPACE(sizeof(struct in_pktinfo)) : sizeof(flow->pktinfo);

	return (struct msghdr){ .msg_name = &flow->client,
				.msg_namelen = sizeof(flow->client),
				.msg_iov = iov,
				.msg_iovlen = 1,
				.msg_control = flow->pktinfo,
				.msg_controllen = len };
}

static void relay_datagram(const struct port_proxy *p, size_t i, const struct ip_addr *ip)
{
	struct pollfd *const servers = p->sockets + p->n_ports;
	struct udp_flow flow = { .port_fd = p->sockets[i].fd, .last_use = ++n_datagrams };
	struct iovec iov = { datagram, sizeof(datagram) };
	struct msghdr m = make_flow_message(&flow, &iov);
	const ssize_t len = recvmsg(flow.port_fd, &m, 0);
	struct sockaddr_storage addr;
	const socklen_t addr_len = ip_to_sockaddr(ip, p->ports[i].container_port, &addr);
	size_t k = 0;

	if (len < 0)
		return;
	while (k < MAX_FLOWS && (flows[k].port_fd != flow.port_fd ||
				 memcmp(&flows[k].client, &flow.client, sizeof(flow.client)) != 0))
		k++;
	if (k == MAX_FLOWS) {
		k = 0;
		for (size_t other = 1; other < MAX_FLOWS; other++)
			if (flows[other].last_use < flows[k].last_use)
				k = other;
		if (k < n_flows)
			cleanup_fd(&servers[k].fd);
		else
			n_flows++;
		servers[k] = (struct pollfd){
			socket(ip->family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), POLLIN
		};
		(void)connect(servers[k].fd, (struct sockaddr *)&addr, addr_len);
	}
	flows[k] = flow;
	(void)send(servers[k].fd, datagram, (size_t)len, 0);
}

static void relay_reply(int server, struct udp_flow *flow)
{
	const ssize_t len = recv(server, datagram, sizeof(datagram), 0);
	struct iovec iov = { datagram, (size_t)len };
	const struct msghdr m = make_flow_message(flow, &iov);

	flow->last_use = ++n_datagrams;
	if (len >= 0)
		(void)sendmsg(flow->port_fd, &m, 0);
}

static void accept_proxy_client(const struct port_proxy *p, size_t i,
				const struct port_proxy_target *target)
{
	const struct ip_addr *ip = ip_is_set(&target->ip4) ? &target->ip4 : &target->ip6;
	int client;

	if (p->ports[i].proto != IPPROTO_TCP) {
		relay_datagram(p, i, ip);
		return;
	}
	client = accept4(p->sockets[i].fd, NULL, NULL, SOCK_CLOEXEC);
	if (client >= 0 && fork() == 0) {
		/* An idle connection outlives the attachment, and must not keep its ports. */
		for (size_t k = 0; k < p->n_ports; k++)
			cleanup_fd(&p->sockets[k].fd);
		proxy_tcp_connection(client, ip, p->ports[i].container_port);
	}
	if (client >= 0)
		close(client);
}

/* ---- the process ------------------------------------------------------------------- */

/* The interface disappears on detach, and the /proc file when the container exits. */
static bool is_container_attached(const struct port_proxy_target *target)
{
	AUTO_FREE char *path = xasprintf("/proc/%d/net/dev", target->pid), *line = NULL;
	const size_t len = strlen(target->ifname);
	FILE *f = fopen(path, "re");
	bool found = false;
	size_t capacity = 0;

	while (f && !found && getline(&line, &capacity, f) > 0) {
		const char *name = line + strspn(line, " ");

		found = strncmp(name, target->ifname, len) == 0 && name[len] == ':';
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): AUTO_FREE frees the line */
	if (f)
		(void)fclose(f);

	return found;
}

/* Close all but stdio and the sockets, which were opened in order and so have ascending numbers. */
static void close_inherited_fds(const struct port_proxy *p)
{
	int fd = STDERR_FILENO + 1;

	for (size_t i = 0; i < p->n_ports; i++)
		for (; fd <= p->sockets[i].fd; fd++)
			if (fd != p->sockets[i].fd)
				close(fd);
	closefrom(fd);
}

int port_proxy_spawn(const struct port_proxy *p, const struct port_proxy_target *target,
		     struct err *e)
{
	pid_t child;
	int null;

	/* Not earlier: only the attach has closed the ports to unlisted clients. */
	for (size_t i = 0; i < p->n_ports; i++)
		if (p->sockets[i].fd >= 0 && p->ports[i].proto == IPPROTO_TCP &&
		    listen(p->sockets[i].fd, BACKLOG) < 0)
			return err_sys(e, errno, "publish: listen on port %u of this host",
				       p->ports[i].host_port);
	child = fork();
	if (child != 0) {
		if (child < 0)
			return err_sys(e, errno, "publish: start a process");
		return 0;
	}
	/* No caller must wait for the end of our output, or for a lock that we have inherited. */
	null = open("/dev/null", O_RDWR | O_CLOEXEC);
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		(void)dup2(null, fd);
	close_inherited_fds(p);
	(void)setsid();
	(void)!chdir("/");
	(void)signal(SIGCHLD, SIG_IGN);
	/* These datagrams may have arrived before the attach has closed the ports. */
	for (size_t i = 0; i < p->n_ports; i++)
		while (recv(p->sockets[i].fd, datagram, 1, 0) >= 0)
			;
	while (is_container_attached(target)) {
		const size_t n_servers = n_flows;
		const int ready = poll(p->sockets, p->n_ports + n_servers, CHECK_MS);

		for (size_t k = 0; ready > 0 && k < n_servers; k++)
			if (p->sockets[p->n_ports + k].revents)
				relay_reply(p->sockets[p->n_ports + k].fd, &flows[k]);
		for (size_t i = 0; ready > 0 && i < p->n_ports; i++)
			if (p->sockets[i].revents)
				accept_proxy_client(p, i, target);
	}
	_exit(EXIT_SUCCESS);
}
