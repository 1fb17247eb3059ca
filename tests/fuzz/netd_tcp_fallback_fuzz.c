/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd_tcp_fallback_fuzz - fuzz the peer's side of a WireGuard-over-TCP connection
 *
 * The first byte selects whether the peer has replied to a hello.  A UDP socket stands in for
 * WireGuard; it must receive exactly the permitted packets, whole and in order.
 */
#include "tests/fuzz/fuzz.h"

#include <ev.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "netd/loop/sockaddr.h"
#include "netd/tunnel/tcp-fallback.h"
#include "netd/tunnel/path-probe.h"
#include "overlay/base/bytes.h"

#define TURNS 20 /* loop iterations per chunk */

static struct ev_loop *loop;
static struct tcp_fallback *carry;

static void on_called(void *ctx, const struct node_id *id, const struct node_addr *at)
{
	(void)ctx;
	(void)id;
	(void)at;
	MUST(!"this node has called a node");
}

static void on_lost(void *ctx, const struct node_id *id)
{
	(void)id;
	MUST(*(bool *)ctx);
}

static const struct tcp_fallback_ops carry_ops = { .opened = on_called, .closed = on_lost };

static void on_enter(void *ctx, struct conn *c)
{
	(void)ctx;
	MUST(conn_kind(c) == CONN_TCP_FALLBACK);
	tcp_fallback_accept(carry, c);
}

static const struct conn_ops door_ops = { .opened = on_enter };
static const struct conn_role door = { .idle_s = 1, .ops = &door_ops };

static void run_loop(void)
{
	for (int i = 0; i < TURNS; i++)
		ev_run(loop, EVRUN_NOWAIT);
}

static int make_wireguard(uint16_t *ret_port)
{
	struct node_addr at = { .ip = { .family = AF_INET, .bytes = { 127, 0, 0, 1 } } };
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_storage s;
	socklen_t len = node_addr_to_sockaddr(&at, &s);

	MUST(fd >= 0 && bind(fd, (struct sockaddr *)&s, len) == 0);
	MUST(getsockname(fd, (struct sockaddr *)&s, &len) == 0 && node_addr_from_sockaddr(&s, &at));
	*ret_port = at.port;

	return fd;
}

static int connect_one(void)
{
	static const struct packet_addrs path = {
		.from = { .ip = { .family = AF_INET, .bytes = { 192, 0, 2, 7 } }, .port = 5555 },
	};
	static const uint8_t ask[8] = { 'h', 'd', 'l', '1', CONN_TCP_FALLBACK, 0, 0xba, 0x12 };
	int fds[2];

	MUST(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) == 0);
	MUST(conn_accept(loop, fds[1], &path, &door, NULL));
	MUST(send(fds[0], ask, sizeof(ask), MSG_NOSIGNAL) == sizeof(ask));
	run_loop();

	return fds[0];
}

/* Authenticate the peer, as netd does after a reply at the port that its hello came from. */
static void authenticate_peer(int fd, int wireguard)
{
	static const struct node_id id = { { 7 } };
	uint8_t hello[4 + PATH_PROBE_LEN] = { PATH_PROBE_LEN,	 0, 0, 0, FRAME_VERSION,
					      PATH_PROBE_REQUEST };
	struct sockaddr_storage s;
	socklen_t len = sizeof(s);
	struct node_addr at;

	MUST(send(fd, hello, sizeof(hello), MSG_NOSIGNAL) == sizeof(hello));
	run_loop();
	MUST(recvfrom(wireguard, hello, sizeof(hello), 0, (struct sockaddr *)&s, &len) ==
	     PATH_PROBE_LEN);
	MUST(node_addr_from_sockaddr(&s, &at) && tcp_fallback_is_unauthenticated(carry, &at));
	tcp_fallback_authenticate(carry, &at, &id);
	MUST(!tcp_fallback_is_unauthenticated(carry, &at));
}

static void check_packets(int wireguard, bool proved, const uint8_t *data, size_t size)
{
	uint8_t got[TCP_FALLBACK_PACKET_MAX + 1];
	size_t len;

	while (size >= 4 && (len = get_le32(data)) <= TCP_FALLBACK_PACKET_MAX && size - 4 >= len) {
		const enum tcp_fallback_message_kind kind =
			tcp_fallback_message_kind(data + 4, len);

		if (kind == FALLBACK_PROBE || (kind == FALLBACK_WIREGUARD && proved)) {
			MUST(recv(wireguard, got, sizeof(got), 0) == (ssize_t)len);
			MUST(memcmp(got, data + 4, len) == 0);
		}
		data += 4 + len;
		size -= 4 + len;
	}
	MUST(recv(wireguard, got, sizeof(got), 0) < 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static int wireguard;
	static uint16_t port;
	bool proved;
	int fd;

	if (size < 2)
		return 0;
	if (!loop) {
		loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
		wireguard = make_wireguard(&port);
	}
	proved = data[0] & 1;
	carry = tcp_fallback_new(loop, port, 4794, &carry_ops, &proved);
	fd = connect_one();
	if (proved)
		authenticate_peer(fd, wireguard);
	for (size_t at = 1, piece; at < size; at += piece) {
		piece = data[at] + 1U < size - at ? data[at] + 1U : size - at;
		if (send(fd, data + at, piece, MSG_NOSIGNAL) != (ssize_t)piece)
			break;
		run_loop();
	}
	check_packets(wireguard, proved, data + 1, size - 1);
	close(fd);
	run_loop();
	tcp_fallback_free(carry);

	return 0;
}
