/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The options of DHCP messages. */
#include "plugins/dhcp/message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define OPTIONS 240 /* offset in a message */

#define DECODE_ACK(lease, ...)                                                                     \
	decode_ack(lease, (uint8_t[]){ __VA_ARGS__ }, sizeof((uint8_t[]){ __VA_ARGS__ }))

static const uint8_t extras[] = { 12, 1, 'h', 61, 3, 0, 'c', '1', 60, 1, 'v' };
static const struct dhcp_client_message request = { .type = DHCP_REQUEST,
						    .xid = 7,
						    .encoded_options = extras,
						    .encoded_options_len = sizeof(extras) };

static int decode_ack(struct dhcp_lease *ret, const uint8_t *options, size_t len)
{
	static const uint8_t ack[] = {
		53, 1, DHCP_ACK, 54, 4, 192, 0, 2, 1, 1, 4, 255, 255, 255, 0
	};
	uint8_t msg[DHCP_SIZE], *end;
	char why[256];

	(void)dhcp_encode_message(&request, msg);
	msg[0] = 2;
	memcpy(msg + 16, (uint8_t[]){ 192, 0, 2, 50 }, 4);
	end = mempcpy(mempcpy(msg + OPTIONS, ack, sizeof(ack)), options, len);

	return dhcp_decode_reply(msg, (size_t)(end - msg), &request, ret, why);
}

static void a_reply_for_another_client_identifier_is_ignored(void **)
{
	struct dhcp_lease lease;

	assert_int_equal(DECODE_ACK(&lease, 255), DHCP_ACK);
	assert_int_equal(DECODE_ACK(&lease, 61, 3, 0, 'c', '1'), DHCP_ACK);
	assert_int_equal(DECODE_ACK(&lease, 61, 2, 0, 'c'), DHCP_ACK);
	assert_int_equal(DECODE_ACK(&lease, 61, 3, 0, 'c', '2'), 0);
	assert_int_equal(DECODE_ACK(&lease, 61, 4, 0, 'c', '1', 60), 0);
}

static void release_and_decline_have_only_the_client_identifier(void **)
{
	static const uint8_t types[] = { DHCP_RELEASE, DHCP_DECLINE };
	struct dhcp_client_message message = request;
	uint8_t msg[DHCP_SIZE];

	for (size_t i = 0; i < sizeof(types); i++) {
		const uint8_t expected[] = { 53, 1, types[i], 61, 3, 0, 'c', '1', 255 };

		message.type = types[i];
		(void)dhcp_encode_message(&message, msg);
		assert_memory_equal(msg + OPTIONS, expected, sizeof(expected));
	}
}

static void an_infinite_lease_is_renewed_only_if_it_has_t1(void **)
{
	struct dhcp_lease lease;

	assert_int_equal(DECODE_ACK(&lease, 51, 4, 255, 255, 255, 255), DHCP_ACK);
	assert_int_equal(lease.t1_s, UINT32_MAX);
	assert_int_equal(DECODE_ACK(&lease, 51, 4, 255, 255, 255, 255, 58, 4, 0, 0, 0, 60),
			 DHCP_ACK);
	assert_int_equal(lease.t1_s, 60);
	assert_int_equal(lease.t2_s, UINT32_MAX);
}

static void padding_is_skipped_and_control_characters_are_replaced(void **)
{
	struct dhcp_lease lease;

	assert_int_equal(DECODE_ACK(&lease, 0, 15, 3, 'a', '\n', 'b'), DHCP_ACK);
	assert_string_equal(lease.domain, "a?b");
}

static void a_static_route_is_a_host_route(void **)
{
	struct dhcp_lease lease;
	char text[IP_STRLEN];

	assert_int_equal(DECODE_ACK(&lease, 33, 8, 198, 51, 100, 7, 192, 0, 2, 9), DHCP_ACK);
	assert_int_equal(lease.n_routes, 1);
	assert_string_equal(ip_str(&lease.routes[0].dst.addr, text), "198.51.100.7");
	assert_int_equal(lease.routes[0].dst.len, 32);
	assert_string_equal(ip_str(&lease.routes[0].gw, text), "192.0.2.9");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_reply_for_another_client_identifier_is_ignored),
		cmocka_unit_test(release_and_decline_have_only_the_client_identifier),
		cmocka_unit_test(an_infinite_lease_is_renewed_only_if_it_has_t1),
		cmocka_unit_test(padding_is_skipped_and_control_characters_are_replaced),
		cmocka_unit_test(a_static_route_is_a_host_route),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
