/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * resolver - see resolver.h
 *
 * Each forwarded UDP query has its own socket, and each TCP connection its own process.  A UDP query
 * that may be for a new container's name is deferred, and the others are answered meanwhile.
 *
 * Source: RFC 1035, RFC 7766.
 */
#include "drivers/docker/resolver.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/netlink.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/confine.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/file-broker.h"
#include "lib/base/memory.h"
#include "lib/base/open-file-limit.h"
#include "lib/docker/sandbox-state.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/proc-walk.h"
#include "lib/names/dns-wire.h"
#include "lib/names/zone-file.h"
#include "drivers/docker/sandbox.h"
#include "lib/docker-dns/docker-dns.h"

#define UDP_PENDING  1024      /* forwarded queries, as in Docker's resolver and heddle-names */
#define OTHER_FDS    64	       /* descriptors that those queries must leave */
#define UDP_RCVBUF   (1 << 20) /* bytes, for a burst of so many queries */
#define UDP_BATCH    16	       /* queries per recvmmsg(); each one used costs a page */
#define UDP_DEFERRED 128       /* queries; further ones do not wait for a new container's names */
#define RETRY_MS     5	       /* between the lookups of such a query */
#define TCP_CLIENTS  32	       /* connections; each is a process outside the container's limits */
#define FORWARD_MS   15000     /* Docker's resolver tries three servers for four seconds each */
#define FALLBACK_MS  2000      /* the same if there is a fallback response */
#define IDLE_MS	     10000     /* of a TCP client; and between checks that the container exists */
#define BIND_TRIES   200       /* 10 ms apart, while the previous resolver is exiting */

/* A UDP query that Docker's resolver has not answered yet. */
struct pending {
	struct sockaddr_in client;
	int64_t deadline_ms; /* ms */
	struct lookup_verdict verdict;
	uint8_t *response; /* the fallback response, or SERVFAIL */
	size_t len;
};

/* A UDP query whose verdict was premature. */
struct deferred {
	struct sockaddr_in client;
	int64_t deadline_ms; /* ms */
	uint8_t *packet;
	size_t len;
};

enum { UDP, TCP, LISTENERS };

struct resolver {
	struct lookup *lookup;
	struct nl *nft;
	int netns;
	pid_t broker_pid;
	struct pollfd fds[LISTENERS + UDP_PENDING];
	struct pending pending[UDP_PENDING]; /* of fds[LISTENERS + i] */
	struct deferred deferred[UDP_DEFERRED];
	size_t n_pending, n_deferred, n_clients;
	size_t max_pending;  /* UDP_PENDING, or what the limit on descriptors allows */
	int64_t retry_at_ms; /* ms; of @deferred */
};

static volatile sig_atomic_t stopping, child_ended = 1;

/* Room for the length that precedes a message on TCP. */
static uint8_t query[2 + DNS_SIZE], local_response[2 + DNS_SIZE], remote_response[2 + DNS_SIZE];

static struct sockaddr_in make_resolver_sockaddr(uint16_t port)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
				     .sin_port = htons(port),
				     .sin_addr.s_addr = inet_addr(RESOLVER_ADDRESS) };
}

/* IP_FREEBIND: the loopback interface of a new container may still be down. */
static int bind_resolver_socket(int type, uint16_t port)
{
	const struct sockaddr_in addr = make_resolver_sockaddr(port);
	AUTO_FD int fd = socket(AF_INET, type | SOCK_CLOEXEC, 0);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on)) < 0 ||
	    (port && type & SOCK_STREAM &&
	     setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0) ||
	    bind(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0)
		return -errno;

	return MOVE_FD(fd);
}

/* The source address exempts the socket from our DNAT, and Docker's DNAT then applies. */
static int connect_to_docker_dns(int type)
{
	const struct sockaddr_in to = make_resolver_sockaddr(53);
	AUTO_FD int fd = bind_resolver_socket(type, 0);

	if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof(to)) < 0)
		return -1;
	return MOVE_FD(fd);
}

static int connect_upstream(const struct lookup_verdict *v, int type)
{
	struct sockaddr_storage to;
	AUTO_FD int fd = -1;
	socklen_t len;

	if (!ip_is_set(&v->heddle_names_ip))
		return connect_to_docker_dns(type);
	len = ip_to_sockaddr(&v->heddle_names_ip, 53, &to);
	fd = socket(v->heddle_names_ip.family, type | SOCK_CLOEXEC, 0);

	return fd < 0 || connect(fd, (const struct sockaddr *)&to, len) < 0 ? -1 : MOVE_FD(fd);
}

/* Return: the length of the SERVFAIL response in @ret; 0 if @packet is not a query. */
static size_t make_servfail(const uint8_t *packet, size_t len, uint8_t *ret)
{
	struct dns_response resp;
	struct dns_query q;

	if (dns_parse_query(packet, len, &q) < 0)
		return 0;
	dns_response_begin(&resp, ret, DNS_UDP_SIZE, packet, &q, DNS_SERVFAIL);

	return dns_response_finish(&resp);
}

static int choose_forward_timeout_ms(const struct lookup_verdict *v)
{
	return v->result == LOOKUP_UNKNOWN ? FORWARD_MS : FALLBACK_MS;
}

/* ---- UDP ------------------------------------------------------------------ */

static void send_dns_udp_response(const struct resolver *resolver, const struct sockaddr_in *to,
				  const uint8_t *response, size_t len)
{
	if (len > 0)
		(void)sendto(resolver->fds[UDP].fd, response, len, 0, (const struct sockaddr *)to,
			     sizeof(*to));
}

/* @len: of Docker's response in @remote_response, 0 if there is none */
static void finish_pending_dns_query(struct resolver *resolver, size_t i, size_t len)
{
	struct pending *p = &resolver->pending[i];

	lookup_verdict_correct_rcode(&p->verdict, remote_response, len);
	if (lookup_verdict_prefers_docker(&p->verdict, remote_response, len))
		send_dns_udp_response(resolver, &p->client, remote_response, len);
	else
		send_dns_udp_response(resolver, &p->client, p->response, p->len);
	free(p->response);
	lookup_verdict_clear(&p->verdict);
	close(resolver->fds[LISTENERS + i].fd);
	resolver->n_pending--;
	*p = resolver->pending[resolver->n_pending];
	resolver->fds[LISTENERS + i] = resolver->fds[LISTENERS + resolver->n_pending];
}

/* Answer or forward a query.  Return: false if it has done neither, since @may_wait and the verdict is premature. */
static bool handle_dns_udp_query(struct resolver *resolver, const struct sockaddr_in *client,
				 uint8_t *packet, size_t len, bool may_wait)
{
	const bool has_room = resolver->n_pending < resolver->max_pending;
	struct pending p = { .client = *client };
	AUTO_FD int fd = -1;

	if (len < DNS_HEADER)
		return true;
	p.verdict = dns_lookup_answer_query(resolver->lookup, packet, len, false, local_response,
					    &p.len);
	if (p.verdict.should_retry && may_wait) {
		lookup_verdict_clear(&p.verdict);
		return false;
	}
	/* At the limit no response is sent: a client repeats that query, but takes SERVFAIL as final. */
	if (p.verdict.result == LOOKUP_UNKNOWN)
		p.len = has_room ? make_servfail(packet, len, local_response) : 0;
	if (p.verdict.result != LOOKUP_FOUND && has_room)
		fd = connect_upstream(&p.verdict, SOCK_DGRAM | SOCK_NONBLOCK);
	if (fd < 0 || send(fd, packet, dns_remove_cookie(packet, len), 0) < 0) {
		send_dns_udp_response(resolver, &p.client, local_response, p.len);
		lookup_verdict_clear(&p.verdict);
		return true;
	}
	p.deadline_ms = clock_ms() + choose_forward_timeout_ms(&p.verdict);
	p.response = memcpy(xmalloc(p.len + 1), local_response, p.len);
	resolver->fds[LISTENERS + resolver->n_pending] =
		(struct pollfd){ .fd = MOVE_FD(fd), .events = POLLIN };
	resolver->pending[resolver->n_pending++] = p;

	return true;
}

static void defer_dns_udp_query(struct resolver *resolver, const struct sockaddr_in *client,
				const uint8_t *packet, size_t len)
{
	resolver->deferred[resolver->n_deferred++] =
		(struct deferred){ .client = *client,
				   .deadline_ms = clock_ms() + ALIAS_WAIT_MS,
				   .packet = memcpy(xmalloc(len), packet, len),
				   .len = len };
}

/* Look the deferred queries up again, at most every RETRY_MS. */
static void retry_deferred_dns_queries(struct resolver *resolver)
{
	const int64_t now = clock_ms();
	size_t n = 0;

	if (resolver->n_deferred == 0 || now < resolver->retry_at_ms)
		return;
	dns_lookup_expire_checks(resolver->lookup);
	for (size_t i = 0; i < resolver->n_deferred; i++) {
		const struct deferred *deferred = &resolver->deferred[i];

		if (handle_dns_udp_query(resolver, &deferred->client, deferred->packet,
					 deferred->len, now < deferred->deadline_ms))
			free(deferred->packet);
		else
			resolver->deferred[n++] = *deferred;
	}
	resolver->n_deferred = n;
	resolver->retry_at_ms = clock_ms() + RETRY_MS;
}

/* Answer, forward or defer the queries that have arrived, at most UDP_BATCH. */
static void handle_dns_udp_queries(struct resolver *resolver)
{
	static uint8_t packets[UDP_BATCH][DNS_SIZE];
	struct sockaddr_in clients[UDP_BATCH];
	struct mmsghdr batch[UDP_BATCH];
	struct iovec parts[UDP_BATCH];
	int n;

	for (size_t i = 0; i < UDP_BATCH; i++) {
		parts[i] = (struct iovec){ packets[i], DNS_SIZE };
		batch[i].msg_hdr = (struct msghdr){ .msg_name = &clients[i],
						    .msg_namelen = sizeof(clients[i]),
						    .msg_iov = &parts[i],
						    .msg_iovlen = 1 };
	}
	n = recvmmsg(resolver->fds[UDP].fd, batch, UDP_BATCH, 0, NULL);
	dns_lookup_expire_checks(resolver->lookup);
	for (int i = 0; i < n; i++)
		if (!handle_dns_udp_query(resolver, &clients[i], packets[i], batch[i].msg_len,
					  resolver->n_deferred < UDP_DEFERRED))
			defer_dns_udp_query(resolver, &clients[i], packets[i], batch[i].msg_len);
}

/* Return: the earliest deadline of the queries that stay pending, at most @latest. */
static int64_t handle_pending_dns_queries(struct resolver *resolver, int64_t latest)
{
	const int64_t now = clock_ms();

	for (size_t i = resolver->n_pending; i-- > 0;) {
		const struct pollfd *fd = &resolver->fds[LISTENERS + i];
		ssize_t len = 0;

		if (fd->revents)
			len = recv(fd->fd, remote_response, DNS_SIZE, 0);
		if (fd->revents || resolver->pending[i].deadline_ms <= now)
			finish_pending_dns_query(resolver, i, len > 0 ? (size_t)len : 0);
		else if (resolver->pending[i].deadline_ms < latest)
			latest = resolver->pending[i].deadline_ms;
	}

	return latest;
}

/* ---- TCP ------------------------------------------------------------------ */

/* Return: the length of the message after the length prefix in @frame; 0 on timeout or error. */
static size_t dns_tcp_receive_message(int fd, uint8_t *frame, int timeout_ms)
{
	const struct timeval timeout = { .tv_sec = timeout_ms / 1000 };
	ssize_t len;

	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0 ||
	    recv(fd, frame, 2, MSG_WAITALL) != 2)
		return 0;
	len = dns_get16(frame);

	if (len >= DNS_HEADER && recv(fd, frame + 2, (size_t)len, MSG_WAITALL) == len)
		return (size_t)len;
	return 0;
}

static bool dns_tcp_send_message(int fd, uint8_t *frame, size_t len)
{
	dns_put16(frame, len);

	return len > 0 && send(fd, frame, 2 + len, MSG_NOSIGNAL) == (ssize_t)(2 + len);
}

/*
 * Look up the message of @len bytes in @query, until the verdict is not premature.  The response is
 * in @local_response.
 */
static struct lookup_verdict look_up_dns_tcp_query(struct lookup *lookup, size_t len,
						   size_t *ret_len)
{
	const int64_t deadline = clock_ms() + ALIAS_WAIT_MS;

	for (;;) {
		struct lookup_verdict v;

		dns_lookup_expire_checks(lookup);
		*ret_len = 0;
		v = dns_lookup_answer_query(lookup, query + 2, len, true, local_response + 2,
					    ret_len);
		if (!v.should_retry || clock_ms() >= deadline)
			return v;
		lookup_verdict_clear(&v);
		(void)poll(NULL, 0, RETRY_MS);
	}
}

static bool handle_dns_tcp_query(struct lookup *lookup, int client)
{
	const size_t len =
		dns_remove_cookie(query + 2, dns_tcp_receive_message(client, query, IDLE_MS));
	size_t local_len = 0, remote_len = 0;
	AUTO(lookup_verdict_clear) struct lookup_verdict v = { 0 };
	AUTO_FD int upstream_fd = -1;

	if (len == 0)
		return false;
	v = look_up_dns_tcp_query(lookup, len, &local_len);
	if (v.result != LOOKUP_FOUND)
		upstream_fd = connect_upstream(&v, SOCK_STREAM);
	if (upstream_fd >= 0 && dns_tcp_send_message(upstream_fd, query, len))
		remote_len = dns_tcp_receive_message(upstream_fd, remote_response,
						     choose_forward_timeout_ms(&v));
	lookup_verdict_correct_rcode(&v, remote_response + 2, remote_len);
	if (lookup_verdict_prefers_docker(&v, remote_response + 2, remote_len))
		return dns_tcp_send_message(client, remote_response, remote_len);
	if (v.result == LOOKUP_UNKNOWN)
		local_len = make_servfail(query + 2, len, local_response + 2);

	return dns_tcp_send_message(client, local_response, local_len);
}

static void accept_dns_tcp_connection(struct resolver *resolver)
{
	AUTO_FD int client = accept4(resolver->fds[TCP].fd, NULL, NULL, SOCK_CLOEXEC);
	pid_t child = -1;

	if (client >= 0)
		child = fork();
	resolver->n_clients += child > 0;
	if (child != 0)
		return;
	/* The listeners and the owned nftables table must not outlive the parent. */
	for (size_t i = 0; i < LISTENERS + resolver->n_pending; i++)
		close(resolver->fds[i].fd);
	nl_closep(&resolver->nft);
	do
		alarm((IDLE_MS + 2 * FORWARD_MS) / 1000); /* for a client that does not read */
	while (handle_dns_tcp_query(resolver->lookup, client));
	_exit(0);
}

/* ---- the process ---------------------------------------------------------- */

static void on_resolver_signal(int number)
{
	stopping |= number == SIGTERM;
	child_ended |= number == SIGCHLD;
}

/*
 * The file at the sandbox's path when the resolver started: the namespace, or its mount point if dockerd has a mount
 * namespace of its own.  st_ino is 0 if the host does not have that either.
 */
static struct stat sandbox_file;

/* dockerd may have removed the container while the driver was not running. */
static bool is_sandbox_gone(const char *sandbox)
{
	AUTO_FD int fd = file_broker_open(sandbox, O_RDONLY);
	struct stat current;

	if (fd < 0)
		return sandbox_file.st_ino && errno != EMFILE && errno != ENFILE;

	return fstat(fd, &current) < 0 || current.st_dev != sandbox_file.st_dev ||
	       current.st_ino != sandbox_file.st_ino;
}

/* Return: false if the file broker has died. */
static bool reap_children(struct resolver *resolver)
{
	pid_t child;

	/* ppoll() delivers no signal while queries keep arriving. */
	if (!child_ended && resolver->n_clients == 0)
		return true;
	child_ended = 0;
	while ((child = waitpid(-1, NULL, WNOHANG)) > 0 && child != resolver->broker_pid)
		resolver->n_clients--;

	return child != resolver->broker_pid;
}

static void serve_dns_queries(struct resolver *resolver, const char *sandbox)
{
	int64_t check_at_ms = clock_ms() + IDLE_MS, wake_at_ms = check_at_ms;
	bool was_used = false;
	sigset_t none;

	sigemptyset(&none);
	while (!stopping) {
		const int64_t now = clock_ms(), ms = wake_at_ms > now ? wake_at_ms - now : 0;
		const struct timespec timeout = { .tv_sec = ms / 1000,
						  .tv_nsec = ms % 1000 * 1000000 };

		if (!reap_children(resolver))
			return;
		resolver->fds[TCP].events = resolver->n_clients < TCP_CLIENTS ? POLLIN : 0;
		if (ppoll(resolver->fds, LISTENERS + resolver->n_pending, &timeout, &none) < 0)
			continue;
		if (resolver->fds[UDP].revents)
			handle_dns_udp_queries(resolver);
		if (resolver->fds[TCP].revents)
			accept_dns_tcp_connection(resolver);
		retry_deferred_dns_queries(resolver);
		was_used |= resolver->fds[UDP].revents != 0;
		if (clock_ms() >= check_at_ms) {
			if (is_sandbox_gone(sandbox))
				return;
			if (!was_used)
				dns_lookup_flush_zones(resolver->lookup);
			was_used = false;
			check_at_ms = clock_ms() + IDLE_MS;
		}
		wake_at_ms = handle_pending_dns_queries(resolver, resolver->n_deferred > 0
									  ? resolver->retry_at_ms
									  : check_at_ms);
	}
}

/* Make room for a burst of UDP_PENDING queries, in the listener and among the descriptors. */
static void raise_udp_limits(struct resolver *resolver)
{
	const int fd = resolver->fds[UDP].fd, size = UDP_RCVBUF;
	struct rlimit files = { .rlim_cur = 1024 };

	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)) < 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size));
	open_file_limit_raise(UDP_PENDING + OTHER_FDS);
	(void)getrlimit(RLIMIT_NOFILE, &files);
	resolver->max_pending = UDP_PENDING;
	if (files.rlim_cur < UDP_PENDING + OTHER_FDS)
		resolver->max_pending = files.rlim_cur > OTHER_FDS ? files.rlim_cur - OTHER_FDS : 1;
}

/* Return: as dns_redirect_add_rules(). */
static int open_dns_listeners(struct resolver *resolver, struct err *e)
{
	static const int types[] = { [UDP] = SOCK_DGRAM, [TCP] = SOCK_STREAM };
	int ret;

	for (size_t i = 0; i < LISTENERS; i++) {
		int fd, tries = 0;

		while ((fd = bind_resolver_socket(types[i] | SOCK_NONBLOCK, RESOLVER_PORT)) ==
			       -EADDRINUSE &&
		       ++tries < BIND_TRIES)
			(void)poll(NULL, 0, 10);
		if (fd < 0 || (i == TCP && listen(fd, SOMAXCONN) < 0))
			return err_sys(e, fd < 0 ? -fd : errno, "listen at %s:%d in the container",
				       RESOLVER_ADDRESS, RESOLVER_PORT);
		resolver->fds[i] = (struct pollfd){ .fd = fd, .events = POLLIN };
	}
	raise_udp_limits(resolver);
	ret = nl_open(NETLINK_NETFILTER, &resolver->nft, e);
	for (int tries = 0;
	     ret == 0 && (ret = dns_redirect_add_rules(resolver->nft, e)) == -EPERM &&
	     ++tries < BIND_TRIES;
	     ret = 0)
		(void)poll(NULL, 0, 10);

	return ret;
}

/* The files are in directories of root and of netd's user.  Call it in the host's namespace. */
static pid_t start_file_broker(const char *sandbox, const char *state_file, struct err *e)
{
	const struct file_rule rules[] = {
		{ zone_dir(), FILE_ACCESS_ENTRIES },
		{ SANDBOX_DIR, FILE_ACCESS_ENTRIES, NETWORK_ORDER_SUFFIX },
		{ state_file },
		{ sandbox },
		{ 0 },
	};
	const struct file_broker broker = { .name = "resolver-files",
					    .rules = rules,
					    .kept_capabilities = 1U << CAP_DAC_READ_SEARCH };

	return file_broker_start(&broker, e);
}

/*
 * Without an owned table, CAP_NET_ADMIN is needed to remove the rules at the end.  rtnetlink could then
 * change other namespaces, so it is refused, and inherited_dns_is_redirected() is never true.
 */
static int confine_resolver(bool keep_net_admin, struct err *e)
{
	const struct confinement confinement = {
		.name = PROC_NAME_RESOLVER,
		.kept_capabilities = keep_net_admin ? 1U << CAP_NET_ADMIN : 0,
		.syscall_groups = SYSCALLS_FORK | SYSCALLS_BROKER | SYSCALLS_IPV4 | SYSCALLS_IPV6 |
				  SYSCALLS_BIND | (keep_net_admin ? 0 : SYSCALLS_ROUTES),
	};

	/* Otherwise the first JSON object would make jansson open /dev/urandom. */
	json_object_seed(0);

	return confine_process(&confinement, e);
}

/* The lock is held until the process exits; resolver_find_pid() reads the PID from it. */
static int take_resolver_lock(const char *state_file, struct err *e)
{
	AUTO_FREE char *file = xasprintf("%s.resolver", state_file);
	const int fd = open(file, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0 || fcntl(fd, F_SETLK, &(struct flock){ .l_type = F_WRLCK }) < 0)
		return err_sys(e, errno, "lock %s", file);

	return 0;
}

static void install_signal_handlers(void)
{
	const struct sigaction action = { .sa_handler = on_resolver_signal };
	sigset_t blocked; /* except in ppoll() */

	sigemptyset(&blocked);
	sigaddset(&blocked, SIGTERM);
	sigaddset(&blocked, SIGCHLD);
	sigprocmask(SIG_SETMASK, &blocked, NULL);
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGCHLD, &action, NULL);
}

/* Listen in the container's namespace, and drop privileges.  Return: as open_dns_listeners(). */
static int set_up_resolver(struct resolver *resolver, const char *sandbox, const char *state_file,
			   struct err *e)
{
	int table_has_owner_flag, r;

	resolver->netns = netns_open(sandbox, e);
	if (resolver->netns < 0)
		return resolver->netns;
	r = take_resolver_lock(state_file, e);
	if (r < 0)
		return r;
	resolver->broker_pid = start_file_broker(sandbox, state_file, e);
	if (resolver->broker_pid < 0)
		return resolver->broker_pid;
	r = netns_enter(resolver->netns, e);
	if (r < 0)
		return r;
	table_has_owner_flag = open_dns_listeners(resolver, e);
	if (table_has_owner_flag < 0)
		return table_has_owner_flag;
	r = confine_resolver(!table_has_owner_flag, e);

	return r < 0 ? r : table_has_owner_flag;
}

int resolver_main(const char *sandbox)
{
	static struct resolver resolver;
	AUTO_FREE char *state_file = sandbox_state_get_file(sandbox);
	struct err e = { 0 };
	int table_has_owner_flag;

	(void)prctl(PR_SET_NAME, PROC_NAME_RESOLVER);
	install_signal_handlers();
	resolver.lookup = dns_lookup_create(state_file);
	(void)stat(sandbox, &sandbox_file);
	table_has_owner_flag = set_up_resolver(&resolver, sandbox, state_file, &e);
	if (table_has_owner_flag < 0) {
		if (dprintf(RESOLVER_READY, "%s", e.msg) < 0)
			escape_print_line(stderr, "heddle-docker: %s", e.msg);
		return EXIT_FAILURE;
	}
	close(RESOLVER_READY);
	serve_dns_queries(&resolver, sandbox);
	if (!table_has_owner_flag)
		dns_redirect_remove_rules(resolver.nft);
	_exit(EXIT_SUCCESS);
}
