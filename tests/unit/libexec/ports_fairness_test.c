/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ports_fairness_test - the relay's limits and its backlog keep clients, ports and users apart */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <arpa/inet.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "libexec/ports/ports.h"

static struct worker worker;

static struct flow make_flow(const char *client, uint16_t port, int32_t user, enum origin origin)
{
	struct flow f = { .worker = &worker, .user = user, .id.origin = origin };
	union address *a = &f.id.client;

	f.id.original_dst.ip4.sin_port = htons(port);
	a->any.sa_family = inet_pton(AF_INET, client, &a->ip4.sin_addr) ? AF_INET : AF_INET6;
	(void)inet_pton(AF_INET6, client, &a->ip6.sin6_addr);

	return f;
}

/* A side has 8 flows, a user 6, a port 4, a /64 3, and an address 2. */
static void each_limit_names_its_least_recently_active_flow(void **)
{
	static const struct {
		const char *client;
		uint16_t port;
		int32_t user;
		enum origin origin;
		int excess; /* the index of the flow that it would replace; -1: it is added */
	} rows[] = {
		{ "::1", 80, 1, ORIGIN_HOST, -1 },
		{ "192.0.2.1", 90, 2, ORIGIN_OUTSIDE, -1 },
		{ "2001:db8::1", 81, 1, ORIGIN_OUTSIDE, -1 },
		{ "192.0.2.1", 80, 1, ORIGIN_OUTSIDE, -1 },
		{ "2001:db8::2", 80, 1, ORIGIN_OUTSIDE, -1 },
		{ "2001:db8::1", 80, 1, ORIGIN_OUTSIDE, -1 },
		{ "2001:db8::1", 80, 1, ORIGIN_REDIRECT, -1 },
		{ "2001:db8::1", 80, 1, ORIGIN_OUTSIDE, 5 },
		{ "2001:db8::3", 80, 1, ORIGIN_OUTSIDE, 4 },
		{ "2001:db8:1::1", 80, 1, ORIGIN_OUTSIDE, 3 },
		{ "192.0.2.1", 82, 1, ORIGIN_OUTSIDE, -1 },
		{ "192.0.2.1", 83, 1, ORIGIN_OUTSIDE, 2 },
		{ "192.0.2.1", 80, 0, ORIGIN_OUTSIDE, -1 },
		{ "192.0.2.1", 91, 3, ORIGIN_OUTSIDE, 1 },
		{ "::1", 80, 1, ORIGIN_HOST, -1 },
		{ "::1", 80, 1, ORIGIN_HOST, -1 },
	};
	struct flow all[ARRAY_SIZE(rows)];
	struct flows flows;

	worker.loop = ev_default_loop(0);
	flow_table_init(&flows, 8);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		all[i] = make_flow(rows[i].client, rows[i].port, rows[i].user, rows[i].origin);
		assert_ptr_equal(flow_find_over_limit(&flows, &all[i]),
				 rows[i].excess < 0 ? nullptr : &all[rows[i].excess]);
		if (rows[i].excess < 0)
			flow_lru_insert(&flows, &all[i]);
	}
	flow_lru_touch(&flows, &all[5]);
	assert_ptr_equal(flow_find_over_limit(&flows, &all[7]), &all[6]);
	flow_lru_remove(&flows, &all[6]);
	assert_null(flow_find_over_limit(&flows, &all[7]));
	while (flows.count > 0)
		flow_lru_remove(&flows, TAILQ_FIRST(&flows.list));
	assert_int_equal(flows.groups.count, 0);
	hash_table_clear(&flows.groups);
}

static void empty_backlog(struct udp_backlog *b)
{
	struct udp_waiter *waiter;

	while ((waiter = udp_backlog_take_turn(b)))
		udp_backlog_free_datagrams(udp_backlog_remove(b, waiter));
	assert_int_equal(b->bytes, 0);
	assert_int_equal(b->by_port.count, 0);
	hash_table_clear(&b->by_port);
}

static void a_full_port_leaves_the_next_turn_to_another(void **)
{
	static struct udp_waiter busy[UDP_BACKLOG_FLOWS + 1], quiet;
	struct waiting_datagram *list;
	struct udp_backlog b;

	udp_backlog_init(&b);
	for (size_t i = 0; i < ARRAY_SIZE(busy); i++)
		assert_true(udp_backlog_append(&b, &busy[i], 53, "a", 1) ==
			    (i < UDP_BACKLOG_FLOWS));
	assert_true(udp_backlog_append(&b, &busy[0], 53, "", 0));
	assert_true(udp_backlog_append(&b, &quiet, 69, "b", 1));

	assert_ptr_equal(udp_backlog_take_turn(&b), &busy[0]);
	list = udp_backlog_remove(&b, &busy[0]);
	assert_true(list->len == 1 && list->next->len == 0 && !list->next->next);
	udp_backlog_free_datagrams(list);
	assert_ptr_equal(udp_backlog_take_turn(&b), &quiet);
	assert_ptr_equal(udp_backlog_take_turn(&b), &busy[1]);
	empty_backlog(&b);
}

static void many_full_ports_leave_room_for_another(void **)
{
	static struct udp_waiter waiters[41];
	static const char data[1200];
	struct udp_backlog b;

	udp_backlog_init(&b);
	for (uint32_t port = 0; port < ARRAY_SIZE(waiters); port++) {
		size_t n = 0;

		while (n < 10'000 &&
		       udp_backlog_append(&b, &waiters[port], port, data, sizeof(data)))
			n++;
		assert_in_range(n, 1, UDP_BACKLOG_BYTES / 9 / sizeof(data));
	}
	assert_true(b.bytes <= UDP_BACKLOG_BYTES);
	empty_backlog(&b);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_limit_names_its_least_recently_active_flow),
		cmocka_unit_test(a_full_port_leaves_the_next_turn_to_another),
		cmocka_unit_test(many_full_ports_leave_room_for_another),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
