/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pcp - see pcp.h */
#include "netd/tunnel/pcp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "netd/loop/sockaddr.h"
#include "netd/loop/timer.h"

#define ROUTER_PORT	    5351
#define CLIENT_PORT	    5350 /* of announcements */
#define RENEW_MIN_S	    4.	 /* RFC 6887, section 11.2.1 */
#define RENEW_MAX_S	    300.
#define JITTER_S	    5.	/* before reacting to an announcement: RFC 6887, section 14.1.3 */
#define RETRY_S		    60. /* after a failed renewal */
#define LIFETIME_S	    3600
#define TRIES		    5	 /* with exponential backoff */
#define UNSUPPORTED_RETRY_S 600. /* before trying again: the router may have been replaced */

enum { PMP = 0, PCP = 2 };					      /* versions */
enum { PMP_ADDRESS = 0, PMP_UDP = 1, PCP_ANNOUNCE = 0, PCP_MAP = 1 }; /* opcodes */
#define RESPONSE 0x80

static void write_be16(uint8_t *to, uint16_t n)
{
	n = htons(n);
	memcpy(to, &n, sizeof(n));
}

static uint16_t read_be16(const uint8_t *from)
{
	return (uint16_t)(from[0] << 8 | from[1]);
}

static uint32_t read_be32(const uint8_t *from)
{
	return (uint32_t)read_be16(from) << 16 | read_be16(from + 2);
}

/* PCP encodes IPv4 addresses as IPv4-mapped IPv6 addresses. */
static const uint8_t v4_mapped_prefix[12] = { [10] = 0xff, 0xff };

size_t pcp_build_request(const struct pcp_mapping *m, uint8_t ret[PCP_MESSAGE_MAX])
{
	memset(ret, 0, PCP_MESSAGE_MAX);
	if (m->is_natpmp && !ip_is_set(&m->external_ip)) {
		ret[1] = PMP_ADDRESS;
		return 2;
	}
	if (m->is_natpmp) {
		ret[1] = PMP_UDP;
		write_be16(ret + 4, m->internal_port);
		write_be16(ret + 6, m->internal_port);
		write_be16(ret + 10, LIFETIME_S);
		return 12;
	}
	ret[0] = PCP;
	ret[1] = PCP_MAP;
	write_be16(ret + 6, LIFETIME_S);
	memcpy(ret + 8, v4_mapped_prefix, sizeof(v4_mapped_prefix));
	memcpy(ret + 20, m->local_ip.bytes, 4);
	memcpy(ret + 24, m->nonce, sizeof(m->nonce));
	ret[36] = IPPROTO_UDP;
	write_be16(ret + 40, m->internal_port);
	write_be16(ret + 42, m->internal_port);
	memcpy(ret + 44, v4_mapped_prefix, sizeof(v4_mapped_prefix));

	return 60;
}

static bool set_mapped_external_endpoint(struct pcp_mapping *m, const struct ip_addr *ip,
					 uint16_t port)
{
	if (port == 0 || ip_is_unspecified(ip) || !ip_is_set(ip))
		return false;
	m->external_endpoint = (struct node_addr){ *ip, port };

	return true;
}

static bool parse_natpmp_response(struct pcp_mapping *m, const uint8_t *msg, size_t len,
				  uint32_t *ret)
{
	const uint16_t result = read_be16(msg + 2);

	*ret = 0;
	/* A NAT-PMP response to a PCP request means "unsupported version". */
	if (!m->is_natpmp) {
		m->is_natpmp = true;
		return true;
	}
	if (result == 0 && msg[1] == (RESPONSE + PMP_ADDRESS) && len >= 12) {
		m->external_ip = (struct ip_addr){ .family = AF_INET };
		memcpy(m->external_ip.bytes, msg + 8, 4);
		return true;
	}
	if (result != 0 || msg[1] != (RESPONSE + PMP_UDP) || len < 16 ||
	    read_be16(msg + 8) != m->internal_port)
		return false;
	*ret = read_be32(msg + 12);

	if (*ret == 0 || !set_mapped_external_endpoint(m, &m->external_ip, read_be16(msg + 10)))
		return false;
	/* The ISP may change the external address, so each renewal requests it first. */
	m->external_ip = (struct ip_addr){ 0 };

	return true;
}

bool pcp_parse_response(struct pcp_mapping *m, const uint8_t *msg, size_t len, uint32_t *ret)
{
	struct ip_addr outside = { .family = AF_INET };

	if (len < 8 || !(msg[1] & RESPONSE))
		return false;
	if (msg[0] == PMP)
		return parse_natpmp_response(m, msg, len, ret);
	if (msg[0] != PCP || msg[1] != (RESPONSE + PCP_MAP) || msg[3] != 0 || len < 60 ||
	    memcmp(msg + 24, m->nonce, sizeof(m->nonce)) != 0 ||
	    read_be16(msg + 40) != m->internal_port || memcmp(msg + 44, v4_mapped_prefix, 12) != 0)
		return false;
	memcpy(outside.bytes, msg + 56, 4);
	*ret = read_be32(msg + 4);

	return *ret > 0 && set_mapped_external_endpoint(m, &outside, read_be16(msg + 42));
}

/* ---- requests and renewal -------------------------------------------------- */

static void on_pcp_request_timer(struct ev_loop *, struct ev_timer *timer, int)
{
	struct pcp_mapping *m = timer->data;
	uint8_t msg[PCP_MESSAGE_MAX];

	if (m->n_unanswered == TRIES) {
		m->n_unanswered = 0;
		m->is_natpmp = false;
		m->external_ip = (struct ip_addr){ 0 };
		timer_restart(m->loop, &m->timer,
			      ip_is_set(&m->external_endpoint.ip) ? RETRY_S : UNSUPPORTED_RETRY_S);
		return;
	}
	(void)send(m->io.fd, msg, pcp_build_request(m, msg), MSG_DONTWAIT | MSG_NOSIGNAL);
	timer_restart(m->loop, &m->timer, 0.25 * (1 << m->n_unanswered++));
}

static void on_pcp_response(struct ev_loop *, struct ev_io *io, int)
{
	struct pcp_mapping *m = io->data;
	const struct node_addr before = m->external_endpoint;
	uint8_t msg[1100]; /* Source: RFC 6887, section 7 */
	const ssize_t len = recv(io->fd, msg, sizeof(msg), MSG_DONTWAIT);
	uint32_t seconds;

	if (len <= 0 || !pcp_parse_response(m, msg, (size_t)len, &seconds))
		return;
	m->n_unanswered = 0;
	if (seconds == 0) { /* NAT-PMP needs another request to get the mapping. */
		timer_restart(m->loop, &m->timer, 0);
		return;
	}
	timer_restart(m->loop, &m->timer, MIN(MAX(seconds / 2., RENEW_MIN_S), RENEW_MAX_S));
	timer_restart(m->loop, &m->expiry_timer, seconds);
	if (!node_addr_equal(&before, &m->external_endpoint))
		m->on_endpoint_change(m->ctx);
}

static void on_port_mapping_expired(struct ev_loop *, struct ev_timer *timer, int)
{
	struct pcp_mapping *m = timer->data;

	m->external_endpoint = (struct node_addr){ 0 };
	m->on_endpoint_change(m->ctx);
}

static bool is_pcp_announcement(const uint8_t *msg, ssize_t len)
{
	return (len >= 12 && msg[0] == PMP && msg[1] == RESPONSE + PMP_ADDRESS) ||
	       (len >= 24 && msg[0] == PCP && msg[1] == RESPONSE + PCP_ANNOUNCE);
}

/* An announcement only triggers a request; nothing in it is trusted. */
static void on_pcp_announcement(struct ev_loop *loop, struct ev_io *io, int)
{
	struct pcp_mapping *m = io->data;
	const struct node_addr server = { m->server, ROUTER_PORT };
	struct sockaddr_storage s = { 0 };
	socklen_t size = sizeof(s);
	struct node_addr from;
	uint8_t msg[24];
	const ssize_t len =
		recvfrom(io->fd, msg, sizeof(msg), MSG_DONTWAIT, (struct sockaddr *)&s, &size);

	if (!is_pcp_announcement(msg, len) || !node_addr_from_sockaddr(&s, &from) ||
	    !node_addr_equal(&from, &server) || ev_timer_remaining(loop, &m->timer) <= JITTER_S)
		return;
	m->n_unanswered = 0;
	timer_restart(loop, &m->timer, JITTER_S * randombytes_uniform(1000) / 1000.);
}

/* Best effort.  Other clients on this host share the port: RFC 6886, section 3.2.1. */
static void listen_for_pcp_announcements(struct pcp_mapping *m)
{
	const struct sockaddr_in addr = { .sin_family = AF_INET,
					  .sin_port = htons(CLIENT_PORT),
					  .sin_addr.s_addr = htonl(INADDR_ALLHOSTS_GROUP) };
	AUTO_FD int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const int on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) < 0 ||
	    bind(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0)
		return;
	ev_io_set(&m->announcement_io, MOVE_FD(fd), EV_READ);
	ev_io_start(m->loop, &m->announcement_io);
}

/* Derive a separate nonce for each router, so that no router learns another's. */
static void derive_pcp_nonce(struct pcp_mapping *m, const uint8_t secret[PCP_SECRET_LEN])
{
	uint8_t text[] = "....heddle pcp nonce", hash[crypto_generichash_BYTES_MIN];

	memcpy(text, m->server.bytes, 4);
	crypto_generichash(hash, sizeof(hash), text, sizeof(text), secret, PCP_SECRET_LEN);
	memcpy(m->nonce, hash, sizeof(m->nonce));
}

void pcp_init(struct pcp_mapping *m, struct ev_loop *loop, uint16_t port,
	      void (*changed)(void *ctx), void *ctx)
{
	*m = (struct pcp_mapping){
		.loop = loop, .internal_port = port, .on_endpoint_change = changed, .ctx = ctx
	};
	ev_io_init(&m->io, on_pcp_response, -1, EV_READ);
	ev_init(&m->timer, on_pcp_request_timer);
	ev_io_init(&m->announcement_io, on_pcp_announcement, -1, EV_READ);
	ev_init(&m->expiry_timer, on_port_mapping_expired);
	m->io.data = m->announcement_io.data = m->timer.data = m->expiry_timer.data = m;
}

void pcp_request_mapping(struct pcp_mapping *m, const struct ip_addr *router,
			 const uint8_t secret[PCP_SECRET_LEN])
{
	AUTO_FD int fd = -1;
	const struct node_addr to = { *router, ROUTER_PORT };
	struct sockaddr_storage s;
	struct node_addr own;
	socklen_t len = node_addr_to_sockaddr(&to, &s);

	if (m->io.fd >= 0 || router->family != AF_INET)
		return;
	fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0 || connect(fd, (struct sockaddr *)&s, len) < 0 ||
	    getsockname(fd, (struct sockaddr *)&s, &len) < 0 || !node_addr_from_sockaddr(&s, &own))
		return;
	m->local_ip = own.ip;
	m->server = *router;
	derive_pcp_nonce(m, secret);
	listen_for_pcp_announcements(m);
	ev_io_set(&m->io, MOVE_FD(fd), EV_READ);
	ev_io_start(m->loop, &m->io);
	timer_restart(m->loop, &m->timer, 0);
}

void pcp_stop(struct pcp_mapping *m)
{
	if (m->io.fd < 0)
		return;
	ev_io_stop(m->loop, &m->io);
	ev_timer_stop(m->loop, &m->timer);
	ev_timer_stop(m->loop, &m->expiry_timer);
	ev_io_stop(m->loop, &m->announcement_io);
	if (m->announcement_io.fd >= 0)
		close(m->announcement_io.fd);
	close(m->io.fd);
	pcp_init(m, m->loop, m->internal_port, m->on_endpoint_change, m->ctx);
}
