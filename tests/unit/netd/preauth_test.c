/* SPDX-License-Identifier: GPL-2.0-or-later */
/* preauth_test - eviction of unauthenticated connections when there are too many */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <ev.h>

#include "netd/transport/preauth.h"

#define SEEN_LEN 24

static struct ev_loop *loop;
static struct preauth_pool *door;
static struct conn *entered; /* the last one */
static int ended;

static void on_end(void *ctx, struct conn *c, int why)
{
	(void)ctx;
	(void)c;
	(void)why;
	ended++;
}

static void on_message(void *ctx, struct conn *c, const uint8_t *msg, size_t len)
{
	(void)ctx;
	(void)c;
	(void)msg;
	(void)len;
}

static const struct conn_ops entered_ops = { .message = on_message, .closed = on_end };
static const struct conn_role entered_role = { .max_message_len = 8,
					       .idle_s = 60,
					       .ops = &entered_ops };

static void on_enter(void *ctx, struct conn *c, enum conn_kind kind)
{
	(void)ctx;
	assert_int_equal(kind, CONN_HANDSHAKE);
	entered = c;
	conn_set_role(c, &entered_role, NULL);
}

static const struct preauth_ops ops = { .kind_received = on_enter };

static int setup(void **state)
{
	(void)state;
	loop = ev_loop_new(EVFLAG_AUTO);
	door = preauth_pool_new(loop, &ops, NULL);
	ended = 0;

	return 0;
}

static int teardown(void **state)
{
	(void)state;
	preauth_pool_free(door);
	ev_loop_destroy(loop);

	return 0;
}

static void run_loop(void)
{
	ev_now_update(loop);
	ev_run(loop, EVRUN_NOWAIT);
}

/* Connect and send the request.  Return: the unauthenticated client's socket. */
static int connect_client(const char *from)
{
	static const uint8_t ask[8] = { 'h', 'd', 'l', '1', CONN_HANDSHAKE, 0, 0xba, 0x12 };
	struct packet_addrs path = { .from.port = 5555 };
	int fds[2];

	assert_int_equal(ip_parse(from, &path.from.ip), 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds),
			 0);
	preauth_accept_conn(door, fds[1], &path);
	assert_int_equal(send(fds[0], ask, sizeof(ask), MSG_NOSIGNAL), sizeof(ask));
	run_loop();

	return fds[0];
}

static bool is_still_open(int fd)
{
	uint8_t seen[SEEN_LEN];

	while (recv(fd, seen, sizeof(seen), 0) > 0)
		;

	return recv(fd, seen, 1, 0) < 0;
}

static void send_message(int fd)
{
	static const uint8_t msg[] = { 1, 0, 0, 0, 'x' };

	assert_int_equal(send(fd, msg, sizeof(msg), MSG_NOSIGNAL), sizeof(msg));
	run_loop();
}

static void fill_slots(const char *from, int *fds, int n)
{
	for (int i = 0; i < n; i++)
		fds[i] = connect_client(from);
}

static void close_clients(const int *fds, int n)
{
	for (int i = 0; i < n; i++)
		close(fds[i]);
}

static void one_address_evicts_only_its_own_connections(void **state)
{
	int fds[PREAUTH_SLOTS], more;

	(void)state;
	fds[0] = connect_client("192.0.2.1");
	fill_slots("192.0.2.66", fds + 1, PREAUTH_SLOTS - 1);
	assert_int_equal(preauth_counters(door)->evicted, 0);
	/* The first client has been idle longest, but is not evicted. */
	more = connect_client("192.0.2.66");
	assert_true(is_still_open(more));
	assert_true(is_still_open(fds[0]));
	assert_false(is_still_open(fds[1]));
	assert_int_equal(ended, 1);
	assert_int_equal(preauth_counters(door)->evicted, 1);
	close(more);
	close_clients(fds, PREAUTH_SLOTS);
}

static void a_hosts_ipv6_prefix_counts_as_one_address(void **state)
{
	int fds[PREAUTH_SLOTS], more;

	(void)state;
	fds[0] = connect_client("2001:db8:0:1::1");
	fill_slots("2001:db8:0:2::1", fds + 1, PREAUTH_SLOTS - 1);
	more = connect_client("2001:db8:0:2:a:b:c:d");
	assert_true(is_still_open(fds[0]));
	assert_false(is_still_open(fds[1]));
	close(more);
	close_clients(fds, PREAUTH_SLOTS);
}

static void the_idlest_connection_is_evicted_for_another_address(void **state)
{
	int fds[PREAUTH_SLOTS], more;

	(void)state;
	fill_slots("192.0.2.66", fds, PREAUTH_SLOTS);
	send_message(fds[0]);
	more = connect_client("192.0.2.1");
	assert_true(is_still_open(more));
	assert_true(is_still_open(fds[0]));
	assert_false(is_still_open(fds[1]));
	close(more);
	close_clients(fds, PREAUTH_SLOTS);
}

static void an_authenticated_node_takes_no_preauth_slot(void **state)
{
	int fds[PREAUTH_SLOTS], node = connect_client("192.0.2.1");
	struct conn *proved = entered;

	(void)state;
	conn_mark_authenticated(proved);
	fill_slots("192.0.2.66", fds, PREAUTH_SLOTS);
	assert_int_equal(preauth_counters(door)->evicted, 0);
	preauth_close_all_conns(door);
	assert_int_equal(ended, PREAUTH_SLOTS);
	assert_true(is_still_open(node));
	assert_false(is_still_open(fds[0]));
	conn_close(proved);
	close(node);
	close_clients(fds, PREAUTH_SLOTS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(one_address_evicts_only_its_own_connections, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_hosts_ipv6_prefix_counts_as_one_address, setup,
						teardown),
		cmocka_unit_test_setup_teardown(
			the_idlest_connection_is_evicted_for_another_address, setup, teardown),
		cmocka_unit_test_setup_teardown(an_authenticated_node_takes_no_preauth_slot, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
