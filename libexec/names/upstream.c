/* SPDX-License-Identifier: GPL-2.0-or-later */
/* upstream - see upstream.h. */
#include "libexec/names/upstream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/hash-table.h"
#include "libexec/names/dns-tcp-framing.h"
#include "libexec/names/server.h"

#define NEXT_S	      1.0 /* until the next server is added, or a UDP query is retransmitted */
#define NEXT_SILENT_S 0.2 /* the same after a silent server */
#define SILENT_S      5.0 /* how long a server counts as silent */
#define TIMEOUT_S     10.0
#define SHORT_S	      2.0 /* timeout for a single-label name: mostly a container that is gone */
#define LINGERING     32  /* finished queries that still wait for a silent server */

/* The exchange with one server. */
struct attempt {
	ev_io io; /* fd is -1 when the attempt has failed */
	struct upstream_query *query;
	const union resolv_address *server;
	double started_at;
	bool was_silent;       /* the server, at the start */
	size_t sent, received; /* TCP only, as is the next */
	uint8_t *response;     /* owned, a frame */
};

struct upstream_query {
	struct ev_loop *loop;
	struct upstream_request rq; /* points to the copies below */
	struct resolv servers;
	struct attempt attempts[DNS_SERVERS_MAX];
	size_t n_attempts;
	ev_timer next_server_timer, timeout;
	uint32_t name_hash;
	uint16_t client_query_id;
	bool has_short_timeout;
	bool is_lingering; /* the client has its response, and a silent server may still send one */
	int failure_rcode; /* of the response if no server gives a usable one */
	uint8_t frame[];   /* the query, with the ID that servers see */
};

/* ---- silent servers ------------------------------------------------------- */

/* A firewall may drop TCP alone, so a server has one of these for each transport. */
struct health {
	union resolv_address server;
	bool by_tcp;
	double used_at, responded_at, silent_until; /* monotonic seconds */
	/* Of the queries that it has left unanswered since its last response: */
	enum { UNANSWERED_NONE, UNANSWERED_ONE_NAME, UNANSWERED_SEVERAL_NAMES } unanswered;
	uint32_t unanswered_name_hash; /* with UNANSWERED_ONE_NAME */
};

static double monotonic_seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);

	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Return: NULL for a query's only server, which cannot be skipped.  Evicts the oldest entry. */
static struct health *get_nameserver_health(const struct attempt *a)
{
	static struct health table[8 * DNS_SERVERS_MAX];
	const bool by_tcp = a->query->rq.by_tcp;
	struct health *oldest = table;

	if (a->query->servers.n_servers == 1)
		return NULL;
	for (struct health *h = table; h < table + sizeof(table) / sizeof(*table); h++) {
		if (h->by_tcp == by_tcp &&
		    memcmp(&h->server, a->server, resolv_size(a->server)) == 0) {
			h->used_at = monotonic_seconds();
			return h;
		}
		if (h->used_at < oldest->used_at)
			oldest = h;
	}
	*oldest = (struct health){ .server = *a->server,
				   .by_tcp = by_tcp,
				   .used_at = monotonic_seconds() };

	return oldest;
}

static void mark_nameserver_responsive(const struct attempt *a)
{
	struct health *h = get_nameserver_health(a);

	if (!h)
		return;
	h->responded_at = monotonic_seconds();
	h->silent_until = 0;
	h->unanswered = UNANSWERED_NONE;
}

/* The brief wait for a silent server proves nothing, so it does not prolong that state. */
static void mark_nameserver_silent(const struct attempt *a)
{
	struct health *h = get_nameserver_health(a);

	if (!h || a->io.fd < 0 || a->was_silent || h->responded_at >= a->started_at)
		return;
	h->silent_until = monotonic_seconds() + SILENT_S;
	if (h->unanswered == UNANSWERED_NONE) {
		h->unanswered = UNANSWERED_ONE_NAME;
		h->unanswered_name_hash = a->query->name_hash;
	} else if (h->unanswered_name_hash != a->query->name_hash) {
		h->unanswered = UNANSWERED_SEVERAL_NAMES;
	}
}

/* One unanswered name may be the fault of its zone, and says nothing about other names. */
static bool is_silent_for_query(const struct health *h, const struct attempt *a)
{
	return a->started_at < h->silent_until && (h->unanswered == UNANSWERED_SEVERAL_NAMES ||
						   h->unanswered_name_hash == a->query->name_hash);
}

/* ---- the end of a query --------------------------------------------------- */

static void close_upstream_socket(struct attempt *a)
{
	if (a->io.fd < 0)
		return;
	ev_io_stop(a->query->loop, &a->io);
	close(a->io.fd);
	a->io.fd = -1;
}

static bool needs_fallback(const struct upstream_request *rq, const uint8_t *response)
{
	if (rq->fallback_len == 0)
		return false;
	if (dns_rcode(response) == DNS_OK)
		return rq->use_local_answer_on == DNS_FALLBACK_ON_NODATA && dns_is_nodata(response);

	return dns_rcode(response) == DNS_NXDOMAIN ||
	       rq->use_local_answer_on != DNS_FALLBACK_ON_NXDOMAIN;
}

static size_t n_lingering;

static void free_upstream_query(struct upstream_query *q)
{
	for (size_t i = 0; i < q->n_attempts; i++) {
		close_upstream_socket(&q->attempts[i]);
		free(q->attempts[i].response);
	}
	free(q);
}

static void on_linger_timeout(struct ev_loop *, ev_timer *timer, int)
{
	n_lingering--;
	free_upstream_query(timer->data);
}

/*
 * Keep the sockets of a finished query to silent servers open for the usual wait.  Otherwise a
 * server that needs more than NEXT_SILENT_S could not show that it responds.  Return: false if
 * nothing is kept.
 */
static bool start_lingering(struct upstream_query *q)
{
	if (n_lingering == LINGERING)
		return false;
	for (size_t i = 0; i < q->n_attempts; i++) {
		if (!q->attempts[i].was_silent)
			close_upstream_socket(&q->attempts[i]);
		q->is_lingering |= q->attempts[i].io.fd >= 0;
	}
	if (!q->is_lingering)
		return false;
	n_lingering++;
	ev_timer_init(&q->timeout, on_linger_timeout, NEXT_S, 0.);
	ev_timer_start(q->loop, &q->timeout);

	return true;
}

static void finish_upstream_query(struct upstream_query *q, uint8_t *response, size_t len)
{
	ev_timer_stop(q->loop, &q->next_server_timer);
	ev_timer_stop(q->loop, &q->timeout);
	if (needs_fallback(&q->rq, response)) {
		response = q->frame + FRAME_PREFIX + q->rq.len;
		len = q->rq.fallback_len;
	}
	dns_put16(response, q->client_query_id);
	q->rq.on_response(response, len, q->rq.data);
	if (!start_lingering(q))
		free_upstream_query(q);
}

size_t upstream_write_error_response(uint8_t *ret, const uint8_t *packet, size_t len, int code)
{
	struct dns_response resp;
	struct dns_query q;

	if (dns_parse_query(packet, len, &q) < 0)
		return 0;
	dns_response_begin(&resp, ret, DNS_UDP_SIZE, packet, &q, code);

	return dns_response_finish(&resp);
}

static void on_upstream_query_timeout(struct ev_loop *, ev_timer *timer, int)
{
	struct upstream_query *q = timer->data;
	uint8_t response[DNS_UDP_SIZE];

	finish_upstream_query(q, response,
			      upstream_write_error_response(response, q->rq.packet, q->rq.len,
							    q->failure_rcode));
}

/* ---- interfaces ----------------------------------------------------------- */

/* Since Linux 5.7 this needs no capability.  @device: "" for any.  Return: 0, or -1 with errno. */
static int connect_via(int fd, const union resolv_address *server, const char *device)
{
	if (*device &&
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, device, (socklen_t)strlen(device)) < 0)
		return -1;

	return connect(fd, &server->any, resolv_size(server));
}

/* Return: the source address of queries to @server; unset if there is no route by @device. */
static struct ip_addr find_source(const union resolv_address *server, const char *device)
{
	AUTO_FD int fd = socket(server->any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	union resolv_address source = { 0 };
	socklen_t len = sizeof(source);

	if (fd < 0 || connect_via(fd, server, device) < 0 || getsockname(fd, &source.any, &len) < 0)
		return (struct ip_addr){ 0 };

	return ip_from_sockaddr(&source.any, NULL);
}

/* The confined server cannot read routes, but a route shows in the source address that it gives. */
void upstream_choose_device(const union resolv_address *server, const char *devices,
			    char ret[IFNAMSIZ])
{
	struct ip_addr unbound_source;
	bool has_usable_device = false;

	snprintf(ret, IFNAMSIZ, "%.*s", (int)strcspn(devices, ","), devices);
	if (!strchr(devices, ','))
		return;
	unbound_source = find_source(server, "");
	for (const char *at = devices; *at; at += *at == ',') {
		const size_t len = strcspn(at, ",");
		char name[IFNAMSIZ];
		struct ip_addr source;

		snprintf(name, sizeof(name), "%.*s", (int)len, at);
		at += len;
		source = find_source(server, name);
		if (len == 0 || !ip_is_set(&source) ||
		    (has_usable_device && !ip_equal(&source, &unbound_source)))
			continue;
		memcpy(ret, name, IFNAMSIZ);
		has_usable_device = true;
	}
}

/* ---- attempts ------------------------------------------------------------- */

static void on_upstream_socket_ready(struct ev_loop *loop, ev_io *io, int events);

static bool query_next_nameserver(struct upstream_query *q)
{
	const union resolv_address *server = &q->servers.servers[q->n_attempts];
	const char *device = q->rq.bind_ifnames[q->n_attempts];
	struct attempt *a = &q->attempts[q->n_attempts++];
	const int type = q->rq.by_tcp ? SOCK_STREAM : SOCK_DGRAM;
	int fd = fd_reserve_reject_reserved_fd(
		socket(server->any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	const struct health *h;

	*a = (struct attempt){ .query = q, .server = server, .started_at = monotonic_seconds() };
	ev_io_init(&a->io, on_upstream_socket_ready, fd, q->rq.by_tcp ? EV_WRITE : EV_READ);
	a->io.data = a;
	if (fd < 0)
		return false;
	if (connect_via(fd, server, device) < 0 && errno != EINPROGRESS)
		goto fail;
	if (q->rq.by_tcp) {
		a->response = malloc(FRAME_SIZE);
		if (!a->response)
			goto fail;
	} else if (send(fd, q->rq.packet, q->rq.len, 0) < 0) {
		goto fail;
	}
	ev_io_start(q->loop, &a->io);
	h = get_nameserver_health(a);
	a->was_silent = h && is_silent_for_query(h, a);
	q->next_server_timer.repeat = a->was_silent ? NEXT_SILENT_S : NEXT_S;
	ev_timer_again(q->loop, &q->next_server_timer);

	return true;

fail:
	close_upstream_socket(a);
	return false;
}

/* Add the next server.  If none is left and none is pending, the query fails from the event loop. */
static void try_next_nameserver(struct upstream_query *q)
{
	while (q->n_attempts < q->servers.n_servers)
		if (query_next_nameserver(q))
			return;
	for (size_t i = 0; i < q->n_attempts; i++)
		if (q->attempts[i].io.fd >= 0)
			return;
	ev_feed_event(q->loop, &q->timeout, EV_TIMER);
}

static void on_next_nameserver_timer(struct ev_loop *loop, ev_timer *timer, int)
{
	struct upstream_query *q = timer->data;

	if (q->n_attempts < q->servers.n_servers) {
		mark_nameserver_silent(&q->attempts[q->n_attempts - 1]);
		try_next_nameserver(q);
		return;
	}
	/* A datagram may be lost, also on the way to a server of this host. */
	for (size_t i = 0; !q->rq.by_tcp && i < q->n_attempts; i++)
		if (q->attempts[i].io.fd >= 0)
			(void)!send(q->attempts[i].io.fd, q->rq.packet, q->rq.len, 0);
	timer->repeat = NEXT_S;
	ev_timer_again(loop, timer);
}

/* Return, for both transports: bytes of the response at @ret; 0 to wait on; -EPIPE. */
static ssize_t exchange_dns_over_udp(const struct attempt *a, uint8_t **ret)
{
	static uint8_t buffer[DNS_SIZE];
	const struct upstream_request *rq = &a->query->rq;
	ssize_t len = recv(a->io.fd, buffer, sizeof(buffer), 0);

	if (len < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : -EPIPE;
	*ret = buffer;

	return dns_is_response_to(buffer, (size_t)len, rq->packet, rq->len) ? len : 0;
}

static ssize_t exchange_dns_over_tcp(struct attempt *a, int events, uint8_t **ret)
{
	const struct upstream_query *q = a->query;
	int r;

	if (events & EV_WRITE)
		r = dns_tcp_send(a->io.fd, q->frame, &a->sent);
	else
		r = dns_tcp_receive(a->io.fd, a->response, &a->received);
	if (r <= 0)
		return r;
	if (events & EV_WRITE) {
		ev_io_stop(q->loop, &a->io);
		ev_io_set(&a->io, a->io.fd, EV_READ);
		ev_io_start(q->loop, &a->io);
		return 0;
	}
	*ret = a->response + FRAME_PREFIX;
	if (!dns_is_response_to(*ret, dns_get16(a->response), q->rq.packet, q->rq.len))
		return -EPIPE;

	return dns_get16(a->response);
}

static void on_upstream_socket_ready(struct ev_loop *, ev_io *io, int events)
{
	struct attempt *a = io->data;
	struct upstream_query *q = a->query;
	uint8_t *response = NULL;
	ssize_t len;

	if (q->rq.by_tcp)
		len = exchange_dns_over_tcp(a, events, &response);
	else
		len = exchange_dns_over_udp(a, &response);
	if (len == 0)
		return;
	close_upstream_socket(a);
	if (len > 0)
		mark_nameserver_responsive(a);
	if (q->is_lingering)
		return;
	if (len > 0) {
		int code = dns_rcode(response);

		if (code != DNS_SERVFAIL && code != DNS_NOTIMP && code != DNS_REFUSED) {
			finish_upstream_query(q, response, (size_t)len);
			return;
		}
		if (!q->has_short_timeout)
			q->failure_rcode = code;
	}
	try_next_nameserver(q);
}

struct upstream_query *upstream_start_query(struct ev_loop *loop, const struct upstream_request *rq)
{
	struct upstream_query *q =
		calloc(1, sizeof(*q) + FRAME_PREFIX + rq->len + rq->fallback_len);
	struct dns_query question;
	uint16_t id;

	if (!q || dns_parse_query(rq->packet, rq->len, &question) < 0 ||
	    getrandom(&id, sizeof(id), 0) != sizeof(id)) {
		free(q);
		return NULL;
	}
	q->loop = loop;
	q->servers = *rq->servers;
	q->rq = *rq;
	q->rq.servers = &q->servers;
	q->rq.packet = q->frame + FRAME_PREFIX;
	q->name_hash = hash_table_fnv1a(question.name, strlen(question.name));
	q->client_query_id = dns_get16(rq->packet);
	q->has_short_timeout =
		dns_query_is_single_label(&question) ||
		(rq->fallback_len > 0 && rq->use_local_answer_on != DNS_FALLBACK_ON_NXDOMAIN);
	q->failure_rcode = q->has_short_timeout ? DNS_NXDOMAIN : DNS_SERVFAIL;
	memcpy(q->frame + FRAME_PREFIX, rq->packet, rq->len);
	q->rq.len = dns_remove_cookie(q->frame + FRAME_PREFIX, rq->len);
	dns_put16(q->frame, q->rq.len);
	if (rq->fallback_len > 0)
		memcpy(q->frame + FRAME_PREFIX + q->rq.len, rq->fallback_response,
		       rq->fallback_len);
	dns_put16(q->frame + FRAME_PREFIX, id);
	ev_init(&q->next_server_timer, on_next_nameserver_timer);
	ev_timer_init(&q->timeout, on_upstream_query_timeout,
		      q->has_short_timeout ? SHORT_S : TIMEOUT_S, 0.);
	q->next_server_timer.data = q->timeout.data = q;
	ev_timer_start(loop, &q->timeout);
	try_next_nameserver(q);

	return q;
}
