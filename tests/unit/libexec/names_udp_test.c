/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * names_udp_test - UDP queries to the DNS server, in a private network namespace
 *
 * 127.0.0.1 acts as a container named web.  The host's name server responds only when a test says so.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <poll.h>

#include "lib/base/cleanup.h"
#include "libexec/names/udp.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/unit/lab.h"

#define PATIENCE_MS 10000

static const char names[] = "heddle-names 1 heddle.internal\n"
			    "- lo lo idweb 127.0.0.1 web\n";

struct server {
	struct dns_zones zones;
	struct forwarder forwarder;
	struct udp udp;
	struct sockets sockets;
	struct sockaddr_in at;
	int silent;
};

static int server_bind(const char *address, uint16_t port, struct sockaddr_in *ret)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), on = 1;
	socklen_t len = sizeof(*ret);

	*ret = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(port) };
	assert_int_equal(inet_pton(AF_INET, address, &ret->sin_addr), 1);
	assert_int_equal(setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof(on)), 0);
	assert_int_equal(bind(fd, (const void *)ret, sizeof(*ret)), 0);
	assert_int_equal(getsockname(fd, (void *)ret, &len), 0);

	return fd;
}

/* Packet delivery may take a moment. */
static void await_packet(int fd)
{
	struct pollfd in = { .fd = fd, .events = POLLIN };

	assert_int_equal(poll(&in, 1, PATIENCE_MS), 1);
}

static void write_file(const char *dir, const char *name, const char *text)
{
	char path[256];
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	f = fopen(path, "we");
	assert_non_null(f);
	fputs(text, f);
	fclose(f);
}

static int open_server(void **state)
{
	static char dir[] = "/tmp/server-udp-XXXXXX", resolv[sizeof(dir) + 16];
	static struct server s;
	struct sockaddr_in silent;

	if (lab_setup_route(state) < 0)
		return -1;
	if (!*state)
		return 0;
	nl_close(*state);
	/* As in the server: a full table needs more than the usual limit of 1,024 descriptors. */
	fd_reserve_init();
	free(lab_run("ip link set lo up"));
	assert_non_null(mkdtemp(dir));
	write_file(dir, "blue", names);
	write_file(dir, ".resolv.conf", "nameserver 127.0.0.9\n");
	snprintf(resolv, sizeof(resolv), "%s/.resolv.conf", dir);
	for (int i = 0; i < SOCKETS_KINDS; i++)
		s.sockets.fd[i] = -1;
	s.sockets.fd[SOCKETS_UDP4] = server_bind("127.0.0.1", 0, &s.at);
	s.sockets.fd[SOCKETS_BATCH] = memfd_create("batch", MFD_CLOEXEC);
	s.silent = server_bind("127.0.0.9", 53, &silent);
	s.zones.dir = dir;
	s.forwarder =
		(struct forwarder){ ev_default_loop(EVFLAG_AUTO), resolv, .set_writer_fd = -1 };
	s.udp = (struct udp){ s.forwarder.loop, &s.zones, &s.forwarder };
	assert_done(zones_load_and_watch(&s.zones, s.udp.loop, &lab_err));
	assert_done(dns_udp_server_start(&s.udp, &s.sockets, &lab_err));
	dns_udp_server_replay(&s.udp);
	*state = &s;

	return 0;
}

/* The event loop stays: its timers own the queries that the tests leave pending. */
static int close_server(void **state)
{
	struct server *s = *state;
	char line[256];

	if (!s)
		return 0;
	snprintf(line, sizeof(line), "rm -r '%s'", s->zones.dir);
	free(lab_run(line));

	return 0;
}

static struct server *server_of(void **state)
{
	if (!*state)
		skip();

	return *state;
}

/* Build an address query with the ID @id. */
static size_t build_query(uint8_t *ret, uint16_t id, const char *name)
{
	uint8_t *at = ret + DNS_HEADER;

	memset(ret, 0, DNS_HEADER);
	dns_put16(ret, id);
	ret[2] = ret[5] = 1;
	for (size_t len; *name; name += len + (name[len] == '.')) {
		len = strcspn(name, ".");
		*at++ = (uint8_t)len;
		memcpy(at, name, len);
		at += len;
	}
	*at++ = 0;
	dns_put16(at, DNS_A);
	dns_put16(at + 2, DNS_IN);

	return (size_t)(at + 4 - ret);
}

/* ---- empty datagrams -------------------------------------------------------- */

static void answers_queries_queued_behind_an_empty_datagram(void **state)
{
	struct server *s = server_of(state);
	struct sockaddr_in own;
	int fd = server_bind("127.0.0.1", 0, &own);
	uint8_t packet[DNS_UDP_SIZE];

	assert_int_equal(connect(fd, (const void *)&s->at, sizeof(s->at)), 0);
	for (uint16_t id = 0; id < 6; id++) {
		size_t len = id % 3 == 0 ? 0 : build_query(packet, id, "web");

		assert_int_equal(send(fd, packet, len, 0), len);
	}
	/* Usually all of them are queued by the time the server reads its socket. */
	await_packet(s->sockets.fd[SOCKETS_UDP4]);
	for (uint16_t id = 0; id < 6; id++) {
		if (id % 3 == 0)
			continue;
		for (int ms = 0; ms < PATIENCE_MS && recv(fd, packet, 1, MSG_PEEK) < 0; ms++) {
			ev_run(s->udp.loop, EVRUN_NOWAIT);
			usleep(1000);
		}
		assert_true(recv(fd, packet, sizeof(packet), 0) > DNS_HEADER);
		assert_int_equal(dns_get16(packet), id);
	}
	assert_int_equal(recv(fd, packet, sizeof(packet), 0), -1);
	close(fd);
}

/* ---- copies of a query ------------------------------------------------------ */

static void send_query(struct server *s, int fd, uint16_t id, const char *name)
{
	uint8_t packet[DNS_UDP_SIZE];
	const size_t len = build_query(packet, id, name);

	assert_int_equal(sendto(fd, packet, len, 0, (const void *)&s->at, sizeof(s->at)), len);
	await_packet(s->sockets.fd[SOCKETS_UDP4]);
	ev_invoke(s->udp.loop, &s->udp.ports[0].io, EV_READ);
}

/* No timer has run, so none of the @n upstream queries is a retransmission. */
static void answer_upstream_queries(const struct server *s, size_t n)
{
	uint8_t packet[DNS_UDP_SIZE];

	for (size_t i = 0; i < n; i++) {
		struct sockaddr_in from;
		socklen_t size = sizeof(from);
		ssize_t len;

		await_packet(s->silent);
		len = recvfrom(s->silent, packet, sizeof(packet), 0, (void *)&from, &size);
		assert_true(len > DNS_HEADER);
		packet[2] |= 0x80;
		assert_int_equal(sendto(s->silent, packet, (size_t)len, 0, (void *)&from, size),
				 len);
	}
	assert_int_equal(recv(s->silent, packet, sizeof(packet), 0), -1);
	while (s->udp.forwarded_queries.count > 0)
		ev_run(s->udp.loop, EVRUN_ONCE);
}

static void assert_responses(int fd, size_t n)
{
	uint8_t packet[DNS_UDP_SIZE];

	for (size_t i = 0; i < n; i++) {
		await_packet(fd);
		assert_true(recv(fd, packet, sizeof(packet), 0) > DNS_HEADER);
		assert_int_equal(dns_rcode(packet), DNS_OK);
	}
	assert_int_equal(recv(fd, packet, sizeof(packet), 0), -1);
}

static void forwards_copies_of_a_query_once_and_answers_each(void **state)
{
	struct server *s = server_of(state);
	struct sockaddr_in own;
	AUTO_FD int fd = server_bind("127.0.0.1", 0, &own);
	AUTO_FD int translated = server_bind("127.0.0.1", 0, &own);

	send_query(s, fd, 1, "c.example");
	send_query(s, fd, 1, "c.example");
	send_query(s, translated, 1, "c.example");
	send_query(s, fd, 2, "c.example");
	send_query(s, fd, 1, "d.example");
	send_query(s, fd, 1, "c.example"); /* one more than libc has servers */
	answer_upstream_queries(s, 4);
	assert_responses(fd, 5);
	assert_responses(translated, 1);
}

/* ---- takeover from a killed server ----------------------------------------- */

/* Count the queries that reached the host's name server for a one-letter name in "example". */
static size_t count_upstream_queries(const struct server *s, uint8_t letter)
{
	uint8_t packet[DNS_UDP_SIZE];
	size_t n = 0;

	do {
		await_packet(s->silent);
		while (recv(s->silent, packet, sizeof(packet), 0) > 0)
			n += packet[DNS_HEADER + 1] == letter;
	} while (n == 0);

	return n;
}

/*
 * Simulate a previous server that had @n pending queries for a.example and had read one for
 * b.example.  Return: the socket that sent the latter.
 */
static int leave_pending_queries(struct server *s, size_t n)
{
	struct udp_memory *m = s->udp.shared_memory;
	uint8_t packet[DNS_UDP_SIZE];
	struct sockaddr_in own;
	int fd = server_bind("127.0.0.1", 0, &own);
	size_t len = build_query(packet, 7, "b.example");

	for (size_t i = 0; i < SAVED_SLOTS; i++) {
		struct udp_saved *saved = &m->saved[i];

		saved->client.ip4 = own;
		saved->len = i < n ? (uint16_t)build_query(saved->packet, (uint16_t)i, "a.example")
				   : 0;
	}
	assert_int_equal(sendto(fd, packet, len, 0, (const void *)&s->at, sizeof(s->at)), len);
	await_packet(s->sockets.fd[SOCKETS_UDP4]);
	assert_int_equal(recvmmsg(s->sockets.fd[SOCKETS_UDP4], m->batch.packets, BATCH_SIZE,
				  MSG_DONTWAIT, NULL),
			 1);

	return fd;
}

/* Make slot @i of the batch a copy of slot 0. */
static struct mmsghdr *copy_batch_slot(struct udp_batch *b, int i)
{
	b->packets[i] = b->packets[0];
	b->clients[i] = b->clients[0];
	memcpy(b->control[i], b->control[0], CONTROL);
	memcpy(b->bytes[i], b->bytes[0], b->packets[0].msg_len);
	dns_put16(b->bytes[i], 100 + (size_t)i);

	return &b->packets[i];
}

static void drops_what_no_intact_server_leaves_behind(void **state)
{
	struct server *s = server_of(state);
	struct udp_memory *m = s->udp.shared_memory;
	int fd = leave_pending_queries(s, 3);
	static struct udp next;
	size_t n = 0;

	m->saved[0].len = SAVED_SIZE + 1;
	m->saved[1].client.any.sa_family = AF_UNIX;
	copy_batch_slot(&m->batch, 1)->msg_len = DNS_SIZE + 1;
	copy_batch_slot(&m->batch, 2)->msg_hdr.msg_controllen = CONTROL + 1;
	(void)copy_batch_slot(&m->batch, 3);
	m->batch.clients[3].any.sa_family = AF_UNIX;

	next = (struct udp){ s->udp.loop, s->udp.zones, s->udp.forwarder };
	assert_done(dns_udp_server_start(&next, &s->sockets, &lab_err));
	assert_int_equal(next.forwarded_queries.count, 0);
	dns_udp_server_replay(&next);
	for (struct hash_node *at = NULL; (at = hash_table_iterate(&next.forwarded_queries, at));
	     n++) {
		const struct udp_query *q = HASH_ENTRY(struct udp_query, by_packet, at);

		assert_true(dns_get16(q->packet) == 2 || dns_get16(q->packet) == 7);
	}
	assert_int_equal(n, 2);
	assert_int_equal(count_upstream_queries(s, 'b'), 1);
	close(fd);
}

static void takes_over_each_pending_query_once(void **state)
{
	struct server *s = server_of(state);
	static struct udp next; /* its queries stay pending */
	int fd = leave_pending_queries(s, 100);

	next = (struct udp){ s->udp.loop, s->udp.zones, s->udp.forwarder };
	assert_done(dns_udp_server_start(&next, &s->sockets, &lab_err));
	dns_udp_server_replay(&next);
	assert_int_equal(count_upstream_queries(s, 'b'), 1);
	close(fd);
}

static void drops_a_query_of_a_client_at_its_limit(void **state)
{
	struct server *s = server_of(state);
	static struct udp next;
	int fd = leave_pending_queries(s, QUERIES_PER_SOURCE_MAX);
	uint8_t packet[DNS_UDP_SIZE];

	next = (struct udp){ s->udp.loop, s->udp.zones, s->udp.forwarder };
	assert_done(dns_udp_server_start(&next, &s->sockets, &lab_err));
	dns_udp_server_replay(&next);
	assert_in_range(next.forwarded_queries.count, 1, QUERIES_PER_SOURCE_MAX);
	for (struct hash_node *at = NULL; (at = hash_table_iterate(&next.forwarded_queries, at));)
		assert_int_equal(
			HASH_ENTRY(struct udp_query, by_packet, at)->packet[DNS_HEADER + 1], 'a');
	assert_int_equal(recv(fd, packet, sizeof(packet), 0), -1);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(answers_queries_queued_behind_an_empty_datagram),
		cmocka_unit_test(forwards_copies_of_a_query_once_and_answers_each),
		cmocka_unit_test(drops_what_no_intact_server_leaves_behind),
		cmocka_unit_test(takes_over_each_pending_query_once),
		cmocka_unit_test(drops_a_query_of_a_client_at_its_limit),
	};

	return cmocka_run_group_tests(tests, open_server, close_server);
}
