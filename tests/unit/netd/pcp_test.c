/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pcp_test - PCP and NAT-PMP port mapping requests, and handling of the router's responses */
#include "netd/tunnel/pcp.h"

#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/addresses.h"
#include "tests/unit/lab.h"

static struct pcp_mapping mapping_made(void)
{
	struct pcp_mapping m = { .internal_port = 51840, .local_ip = ip_of("192.168.1.10") };

	memcpy(m.nonce, "twelve bytes", sizeof(m.nonce));

	return m;
}

static void a_pcp_response_gives_the_external_port(void **state)
{
	static const uint8_t at[] = { 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 203, 0, 113, 21 };
	struct pcp_mapping m = mapping_made();
	uint8_t msg[PCP_MESSAGE_MAX];
	uint32_t seconds = 0;

	(void)state;
	assert_int_equal(pcp_build_request(&m, msg), 60);
	assert_false(pcp_parse_response(&m, msg, 60, &seconds)); /* no response */
	msg[1] |= 0x80;
	msg[42] = 0x12;
	msg[43] = 0x34;
	memcpy(msg + 44, at, sizeof(at));
	assert_false(pcp_parse_response(&m, msg, 59, &seconds));
	msg[3] = 2; /* refused */
	assert_false(pcp_parse_response(&m, msg, 60, &seconds));
	msg[3] = 0;
	msg[24] ^= 1; /* response to another request */
	assert_false(pcp_parse_response(&m, msg, 60, &seconds));
	assert_false(ip_is_set(&m.external_endpoint.ip));
	msg[24] ^= 1;
	assert_true(pcp_parse_response(&m, msg, 60, &seconds));
	assert_int_equal(seconds, 3600);
	assert_true(node_addr_equal(&m.external_endpoint,
				    &(struct node_addr){ ip_of("203.0.113.21"), 0x1234 }));
}

static void the_client_falls_back_to_nat_pmp(void **state)
{
	static const uint8_t unknown[] = { 0, 0x81, 0, 1, 0, 0, 0, 9 },
			     address[] = { 0, 0x80, 0, 0, 0, 0, 0, 9, 203, 0, 113, 21 },
			     port[] = { 0,    0x81, 0,	  0,	0, 0, 0,    9,
					0xca, 0x80, 0x12, 0x34, 0, 0, 0x0e, 0x10 };
	struct pcp_mapping m = mapping_made();
	uint8_t msg[PCP_MESSAGE_MAX];
	uint32_t seconds;

	(void)state;
	assert_true(pcp_parse_response(&m, unknown, sizeof(unknown), &seconds));
	assert_int_equal(pcp_build_request(&m, msg), 2);
	assert_true(pcp_parse_response(&m, address, sizeof(address), &seconds));
	assert_int_equal(pcp_build_request(&m, msg), 12);
	assert_false(ip_is_set(&m.external_endpoint.ip));
	assert_true(pcp_parse_response(&m, port, sizeof(port), &seconds));
	assert_int_equal(seconds, 3600);
	assert_true(node_addr_equal(&m.external_endpoint,
				    &(struct node_addr){ ip_of("203.0.113.21"), 0x1234 }));
}

/* ---- with a mock router on the loopback interface -------------------------- */

struct router {
	struct ev_loop *loop;
	ev_io io;
	ev_timer deadline;
	bool pmp_only, silent;
	uint8_t external; /* last byte of its external address */
	uint16_t lifetime;
	uint8_t nonce[12]; /* of the last request */
	struct pcp_mapping client;
};

static void router_serve(struct ev_loop *, ev_io *io, int)
{
	struct router *r = io->data;
	const uint8_t external[] = { 203, 0, 113, r->external };
	const uint16_t lifetime = htons(r->lifetime);
	uint8_t in[PCP_MESSAGE_MAX], out[PCP_MESSAGE_MAX] = { 0 };
	struct sockaddr_in from;
	socklen_t size = sizeof(from);
	size_t len;

	assert_true(recvfrom(io->fd, in, sizeof(in), 0, (struct sockaddr *)&from, &size) >= 2);
	if (in[0] == 2 && !r->pmp_only) {
		memcpy(out, in, len = 60);
		memcpy(r->nonce, in + 24, sizeof(r->nonce));
		memcpy(out + 6, &lifetime, 2);
		memcpy(out + 56, external, 4);
	} else if (in[0] == 2) {
		out[3] = 1; /* unsupported version */
		len = 8;
	} else if (in[1] == 0) {
		memcpy(out + 8, external, 4);
		len = 12;
	} else {
		memcpy(out + 8, in + 4, 4);
		memcpy(out + 14, &lifetime, 2);
		len = 16;
	}
	out[1] = in[1] | 0x80;
	if (!r->silent)
		assert_true(sendto(io->fd, out, len, 0, (struct sockaddr *)&from, size) > 0);
}

static void on_deadline(struct ev_loop *, ev_timer *, int)
{
	fail_msg("the mapping did not change");
}

static void on_changed(void *loop)
{
	ev_break(loop, EVBREAK_ALL);
}

static void client_start(struct router *r)
{
	static const uint8_t secret[PCP_SECRET_LEN] = { 7 };
	const struct ip_addr router = ip_of("127.0.0.2");

	pcp_init(&r->client, r->loop, 51840, on_changed, r->loop);
	pcp_request_mapping(&r->client, &router, secret);
	ev_run(r->loop, 0);
	assert_int_equal(r->client.external_endpoint.ip.bytes[3], r->external);
}

static void router_start(struct router *r)
{
	const struct sockaddr_in at = { .sin_family = AF_INET,
					.sin_port = htons(5351),
					.sin_addr.s_addr = inet_addr("127.0.0.2") };
	const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	assert_int_equal(system("ip link set lo up multicast on"), 0);
	assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof(at)), 0);
	r->loop = ev_loop_new(EVFLAG_NOENV);
	ev_io_init(&r->io, router_serve, fd, EV_READ);
	r->io.data = r;
	ev_io_start(r->loop, &r->io);
	/* Earlier than the regular renewal. */
	ev_timer_init(&r->deadline, on_deadline, 120., 0.);
	ev_timer_start(r->loop, &r->deadline);
	client_start(r);
}

static void router_stop(struct router *r)
{
	pcp_stop(&r->client);
	close(r->io.fd);
	ev_loop_destroy(r->loop);
}

static void an_announcement_renews_the_mapping(void **state)
{
	const struct sockaddr_in all = { .sin_family = AF_INET,
					 .sin_port = htons(5350),
					 .sin_addr.s_addr = htonl(INADDR_ALLHOSTS_GROUP) };

	(void)lab_nl(state);
	for (int pmp = 0; pmp < 2; pmp++) {
		struct router r = { .pmp_only = pmp, .external = 21, .lifetime = 3600 };
		const uint8_t announcement[24] = { pmp ? 0 : 2, 0x80 };

		router_start(&r);
		r.external = 22; /* the router has rebooted */
		assert_true(sendto(r.io.fd, announcement, pmp ? 12 : 24, 0,
				   (const struct sockaddr *)&all, sizeof(all)) > 0);
		ev_run(r.loop, 0);
		assert_true(node_addr_equal(&r.client.external_endpoint,
					    &(struct node_addr){ ip_of("203.0.113.22"), 51840 }));
		router_stop(&r);
	}
}

static void a_mapping_that_is_not_renewed_expires(void **state)
{
	struct router r = { .external = 21, .lifetime = 1 };

	(void)lab_nl(state);
	router_start(&r);
	r.silent = true;
	ev_run(r.loop, 0);
	assert_false(ip_is_set(&r.client.external_endpoint.ip));
	router_stop(&r);
}

static void the_nonce_is_stable_across_restarts(void **state)
{
	struct router r = { .external = 21, .lifetime = 3600 };
	uint8_t first[sizeof(r.nonce)] = { 0 };

	(void)lab_nl(state);
	router_start(&r);
	assert_memory_not_equal(first, r.nonce, sizeof(first));
	memcpy(first, r.nonce, sizeof(first));
	pcp_stop(&r.client);
	client_start(&r);
	assert_memory_equal(first, r.nonce, sizeof(first));
	router_stop(&r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_pcp_response_gives_the_external_port),
		cmocka_unit_test(the_client_falls_back_to_nat_pmp),
		cmocka_unit_test_setup_teardown(an_announcement_renews_the_mapping, lab_setup_route,
						lab_teardown),
		cmocka_unit_test_setup_teardown(a_mapping_that_is_not_renewed_expires,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(the_nonce_is_stable_across_restarts,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
