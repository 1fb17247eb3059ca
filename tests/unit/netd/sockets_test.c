/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sockets_test - netd/transport/sockets.c, over the loopback interface */
#include <arpa/inet.h>
#include <errno.h>
#include <ev.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/loop/sockaddr.h"
#include "netd/transport/sockets.h"
#include "overlay/base/env.h"

#define WAIT_S 10

struct heard {
	struct ev_loop *loop;
	struct ev_timer patience;
	struct sockets *port;
	struct node_addr addr;
	unsigned int datagrams, connections;
	struct packet_addrs path;
	uint8_t data[DATAGRAM_MAX];
	size_t len;
};

static void on_datagram(void *ctx, const struct packet_addrs *path, const uint8_t *data, size_t len)
{
	struct heard *h = ctx;

	assert_in_range(len, 1, DATAGRAM_MAX);
	h->datagrams++;
	h->path = *path;
	h->len = len;
	memcpy(h->data, data, len);
}

static void on_accepted(void *ctx, int fd, const struct packet_addrs *path)
{
	struct heard *h = ctx;

	h->connections++;
	h->path = *path;
	close(fd);
}

static const struct sockets_ops ops = { .datagram = on_datagram, .accepted = on_accepted };

static void on_timeout(struct ev_loop *loop, struct ev_timer *t, int revents)
{
	(void)loop;
	(void)t;
	(void)revents;
	fail_msg("nothing came");
}

/* Find a port that is free for both UDP and TCP by trial. */
static void listen_on(struct heard *h, const char *ip)
{
	struct err e = { 0 };
	int r = -EADDRINUSE;

	*h = (struct heard){ .loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV) };
	assert_non_null(h->loop);
	assert_int_equal(ip_parse(ip, &h->addr.ip), 0);
	for (unsigned int i = 0; r == -EADDRINUSE && i < 100; i++) {
		h->addr.port = (uint16_t)(20000 + (unsigned int)getpid() % 5000 + i);
		r = sockets_listen(h->loop, &h->addr, 1, &ops, h, &h->port, &e);
	}
	if (r < 0)
		fail_msg("%s", e.msg);
	ev_timer_init(&h->patience, on_timeout, WAIT_S, 0);
	ev_timer_start(h->loop, &h->patience);
}

static void end(struct heard *h)
{
	ev_timer_stop(h->loop, &h->patience);
	sockets_free(h->port);
	ev_loop_destroy(h->loop);
}

/* Return a socket of @type connected to the port on @ip. */
static int dial(const struct heard *h, const char *ip, int type)
{
	struct node_addr to = { .port = h->addr.port };
	struct sockaddr_storage s;
	int fd;

	assert_int_equal(ip_parse(ip, &to.ip), 0);
	fd = socket(to.ip.family, type, 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&s, node_addr_to_sockaddr(&to, &s)), 0);

	return fd;
}

static void a_reply_is_sent_from_the_address_that_received_the_request(void **state)
{
	struct heard h;
	AUTO_FD int fd = -1;
	char answer[16], text[IP_STRLEN];

	(void)state;
	listen_on(&h, "0.0.0.0");
	fd = dial(&h, "127.0.0.5", SOCK_DGRAM);
	assert_int_equal(send(fd, "hello", 5, 0), 5);
	while (h.datagrams == 0)
		ev_run(h.loop, EVRUN_ONCE);
	assert_string_equal(ip_str(&h.path.local, text), "127.0.0.5");
	assert_memory_equal(h.data, "hello", 5);
	/* A connected socket accepts the reply only from that address. */
	assert_int_equal(sockets_send_datagram(h.port, &h.path.from, &h.path.local,
					       (const uint8_t *)"hi", 2),
			 0);
	assert_int_equal(recv(fd, answer, sizeof(answer), 0), 2);
	end(&h);
}

static void empty_and_too_large_datagrams_are_counted(void **state)
{
	static const uint8_t bytes[DATAGRAM_MAX + 1];
	const struct sockets_counters *n;
	struct heard h;
	AUTO_FD int fd = -1;

	(void)state;
	listen_on(&h, "127.0.0.1");
	n = sockets_counters(h.port);
	fd = dial(&h, "127.0.0.1", SOCK_DGRAM);
	assert_int_equal(send(fd, bytes, 0, 0), 0);
	assert_int_equal(send(fd, bytes, DATAGRAM_MAX + 1, 0), DATAGRAM_MAX + 1);
	assert_int_equal(send(fd, bytes, DATAGRAM_MAX, 0), DATAGRAM_MAX);
	while (h.datagrams == 0)
		ev_run(h.loop, EVRUN_ONCE);
	assert_int_equal(h.len, DATAGRAM_MAX);
	assert_int_equal(n->datagrams_in, 3);
	assert_int_equal(n->empty, 1);
	assert_int_equal(n->oversized, 1);
	end(&h);
}

static void a_drain_reads_all_waiting_datagrams(void **state)
{
	struct heard h;
	AUTO_FD int fd = -1;

	(void)state;
	listen_on(&h, "127.0.0.1");
	fd = dial(&h, "127.0.0.1", SOCK_DGRAM);
	for (unsigned int i = 0; i < 100; i++)
		assert_int_equal(send(fd, "x", 1, 0), 1);
	sockets_drain_datagrams(h.port);
	assert_int_equal(h.datagrams, 100);
	end(&h);
}

static void accepted_connections_are_passed_to_the_callback(void **state)
{
	struct heard h;
	AUTO_FD int fd = -1;
	char text[IP_STRLEN];

	(void)state;
	listen_on(&h, "0.0.0.0");
	fd = dial(&h, "127.0.0.9", SOCK_STREAM);
	assert_true(fd >= 0);
	while (h.connections == 0)
		ev_run(h.loop, EVRUN_ONCE);
	assert_string_equal(ip_str(&h.path.local, text), "127.0.0.9");
	assert_int_equal(sockets_counters(h.port)->accepted, 1);
	end(&h);
}

static void a_port_in_use_is_reported(void **state)
{
	struct heard h;
	struct sockets *second = NULL;
	struct err e = { 0 };
	char text[ADDRESS_STRLEN];

	(void)state;
	listen_on(&h, "127.0.0.1");
	assert_int_equal(sockets_listen(h.loop, &h.addr, 1, &ops, &h, &second, &e), -EADDRINUSE);
	assert_null(second);
	assert_non_null(strstr(e.msg, format_ip_and_port(&h.addr, text)));
	end(&h);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_reply_is_sent_from_the_address_that_received_the_request),
		cmocka_unit_test(empty_and_too_large_datagrams_are_counted),
		cmocka_unit_test(a_drain_reads_all_waiting_datagrams),
		cmocka_unit_test(accepted_connections_are_passed_to_the_callback),
		cmocka_unit_test(a_port_in_use_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
