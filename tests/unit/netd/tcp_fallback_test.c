/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tcp_fallback_test - WireGuard over TCP: which packets are forwarded, and queue limits
 *
 * A UDP socket stands in for WireGuard, and one end of a socket pair for the peer node.
 */
#include <netinet/in.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <ev.h>

#include "netd/loop/sockaddr.h"
#include "netd/tunnel/tcp-fallback.h"
#include "netd/tunnel/path-probe.h"
#include "overlay/base/bytes.h"

#define TURNS	    20
#define PACKET	    1400
#define PACKETS	    2000
#define PATIENCE_MS 10000
#define LENGTH	    4 /* before each message */
#define SEEN_LEN    24

static struct ev_loop *loop;
static struct tcp_fallback *carry;
static int wireguard;

static void run_loop(void)
{
	for (int i = 0; i < TURNS; i++)
		ev_run(loop, EVRUN_NOWAIT);
}

static void on_called(void *ctx, const struct node_id *id, const struct node_addr *at)
{
	(void)ctx;
	(void)id;
	(void)at;
	fail();
}

static void on_lost(void *ctx, const struct node_id *id)
{
	(void)id;
	++*(int *)ctx;
}

static const struct tcp_fallback_ops carry_ops = { .opened = on_called, .closed = on_lost };

static void on_enter(void *ctx, struct conn *c)
{
	(void)ctx;
	tcp_fallback_accept(carry, c);
}

static const struct conn_ops door_ops = { .opened = on_enter };
static const struct conn_role door = { .idle_s = 1, .ops = &door_ops };

static int closed;

static int setup(void **state)
{
	struct node_addr at = { .ip = { .family = AF_INET, .bytes = { 127, 0, 0, 1 } } };
	struct sockaddr_storage s;
	socklen_t len = node_addr_to_sockaddr(&at, &s);

	(void)state;
	loop = ev_loop_new(EVFLAG_AUTO);
	wireguard = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(wireguard, (struct sockaddr *)&s, len), 0);
	assert_int_equal(getsockname(wireguard, (struct sockaddr *)&s, &len), 0);
	assert_true(node_addr_from_sockaddr(&s, &at));
	closed = 0;
	carry = tcp_fallback_new(loop, at.port, 4794, &carry_ops, &closed);

	return 0;
}

static int teardown(void **state)
{
	(void)state;
	tcp_fallback_free(carry);
	close(wireguard);
	ev_loop_destroy(loop);

	return 0;
}

/* Return: the peer's socket, after it has read the response. */
static int connect_from(uint8_t host)
{
	const struct packet_addrs path = {
		.from = { .ip = { .family = AF_INET, .bytes = { 192, 0, 2, host } }, .port = 5555 },
	};
	static const uint8_t ask[8] = { 'h', 'd', 'l', '1', CONN_TCP_FALLBACK, 0, 0xba, 0x12 };
	uint8_t seen[SEEN_LEN];
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds),
			 0);
	assert_non_null(conn_accept(loop, fds[1], &path, &door, NULL));
	assert_int_equal(send(fds[0], ask, sizeof(ask), MSG_NOSIGNAL), sizeof(ask));
	run_loop();
	(void)recv(fds[0], seen, sizeof(seen), 0);

	return fds[0];
}

static void send_message(int fd, const uint8_t *head, size_t head_len, uint32_t len)
{
	uint8_t msg[LENGTH + PACKET] = { 0 };

	put_le32(msg, len);
	memcpy(msg + LENGTH, head, head_len);
	assert_int_equal(send(fd, msg, LENGTH + len, MSG_NOSIGNAL), LENGTH + len);
	run_loop();
}

/* Wait briefly for a packet.  Return: its length. */
static ssize_t receive_packet(struct sockaddr_storage *from)
{
	struct pollfd in = { .fd = wireguard, .events = POLLIN };
	socklen_t len = sizeof(*from);
	uint8_t got[PACKET];

	assert_int_equal(poll(&in, 1, PATIENCE_MS), 1);

	return recvfrom(wireguard, got, sizeof(got), 0, (struct sockaddr *)from, &len);
}

static const uint8_t hello[] = { FRAME_VERSION, PATH_PROBE_REQUEST };
static const uint8_t data[] = { 4, 0, 0, 0 };

/* Make the peer reply to a hello.  Return: the local port that forwards to the peer. */
static struct sockaddr_storage authenticate_peer(int fd)
{
	static const struct node_id id = { { 7 } };
	struct sockaddr_storage s;
	struct node_addr at;

	send_message(fd, hello, sizeof(hello), PATH_PROBE_LEN);
	assert_int_equal(receive_packet(&s), PATH_PROBE_LEN);
	assert_true(node_addr_from_sockaddr(&s, &at));
	assert_true(tcp_fallback_is_unauthenticated(carry, &at));
	tcp_fallback_authenticate(carry, &at, &id);
	assert_false(tcp_fallback_is_unauthenticated(carry, &at));

	return s;
}

static void only_hellos_pass_before_the_node_has_answered(void **state)
{
	const int fd = connect_from(7);
	struct sockaddr_storage from;
	uint8_t got[PACKET];

	(void)state;
	send_message(fd, data, sizeof(data), 96);
	assert_int_equal(recv(wireguard, got, sizeof(got), 0), -1);
	(void)authenticate_peer(fd);
	send_message(fd, data, sizeof(data), 96);
	assert_int_equal(receive_packet(&from), 96);

	/* Any other packet is dropped, and the connection stays open. */
	send_message(fd, (const uint8_t *)"GET ", 4, 96);
	send_message(fd, data, sizeof(data), 8);
	assert_int_equal(recv(wireguard, got, sizeof(got), 0), -1);
	assert_int_equal(closed, 0);
	close(fd);
	run_loop();
	assert_int_equal(closed, 1);
}

/* Read one message, however it is fragmented.  Return: whether there was one. */
static bool read_message(int fd, uint8_t ret[LENGTH + PACKET])
{
	size_t len = 0;

	while (len < LENGTH + PACKET) {
		const ssize_t n = recv(fd, ret + len, LENGTH + PACKET - len, 0);

		run_loop();
		if (n <= 0)
			break;
		len += (size_t)n;
	}
	assert_true(len == 0 || len == LENGTH + PACKET);

	return len > 0;
}

static void packets_are_dropped_for_a_node_that_does_not_read(void **state)
{
	const int fd = connect_from(7);
	const struct sockaddr_storage to = authenticate_peer(fd);
	uint8_t packet[PACKET] = { 4 }, got[LENGTH + PACKET];
	uint32_t last = 0, n = 0;

	(void)state;
	for (uint32_t i = 1; i <= PACKETS; i++) {
		put_le32(packet + 4, i);
		assert_int_equal(sendto(wireguard, packet, sizeof(packet), 0,
					(const struct sockaddr *)&to, sizeof(struct sockaddr_in)),
				 PACKET);
		ev_run(loop, EVRUN_NOWAIT);
	}
	/* The peer receives whole packets in order; those that found the queue full are missing. */
	while (read_message(fd, got)) {
		assert_int_equal(get_le32(got), PACKET);
		assert_true(get_le32(got + LENGTH + 4) > last);
		last = get_le32(got + LENGTH + 4);
		n++;
	}
	assert_in_range(n, TCP_FALLBACK_QUEUE_MAX / (LENGTH + PACKET), PACKETS - 1);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(only_hellos_pass_before_the_node_has_answered,
						setup, teardown),
		cmocka_unit_test_setup_teardown(packets_are_dropped_for_a_node_that_does_not_read,
						setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
