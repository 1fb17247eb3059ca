/* SPDX-License-Identifier: GPL-2.0-or-later */
/* map_connections_test - how heddle map parses published ports and rejected packets */
#include "cli/map/connections.h"
#include "cli/map/refusal-capture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"

static void a_published_port_maps_to_a_container_port(void **state)
{
	static const struct {
		const char *text, *address;
		unsigned int port, to;
	} cases[] = {
		{ "8080->80/tcp", "192.0.2.1", 8080, 80 },
		{ "8080->80/tcp", "192.0.2.1", 8081, 0 },
		{ "8080->80/udp", "192.0.2.1", 8080, 0 },
		{ "8080-8089->80-89/tcp", "192.0.2.1", 8089, 89 },
		{ "8080-8089->80-89/tcp", "192.0.2.1", 8090, 0 },
		{ "127.0.0.1:8080->80/tcp", "127.0.0.1", 8080, 80 },
		{ "127.0.0.1:8080->80/tcp", "192.0.2.1", 8080, 0 },
		{ "127.0.0.1:8080->80/tcp", "127.0.0.10", 8080, 0 },
		{ "[fd00::1]:8080->80/tcp", "fd00::1", 8080, 80 },
		{ "[fd00::10]:8080->80/tcp", "fd00::1", 8080, 0 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		if (published_port_target(cases[i].text, cases[i].address, cases[i].port) !=
		    cases[i].to)
			fail_msg("%s, %u of %s", cases[i].text, cases[i].port, cases[i].address);
}

static void assert_reply(const uint8_t *packet, size_t len, const char *client, const char *server)
{
	struct syn_reply is;
	char text[IP_STRLEN];

	assert_true(capture_parse_reply(packet, len, &is));
	assert_string_equal(ip_str(&is.client, text), client);
	assert_string_equal(ip_str(&is.server, text), server);
	assert_int_equal(is.port, 80);
	assert_int_equal(is.ack, 7);
	assert_false(is.is_accepted);
	for (size_t shorter = 0; shorter < len; shorter++)
		assert_false(capture_parse_reply(packet, shorter, &is));
}

static void a_rejection_yields_both_addresses_and_the_server_port(void **)
{
	const uint8_t v4[34] = {
		0x45, [9] = 6, [12] = 10, [15] = 3, 10, [19] = 2, 0, 80, [31] = 7
	};
	const uint8_t options[38] = { 0x46, [9] = 6,  [12] = 10, [15] = 3,
				      10,   [19] = 2, [25] = 80, [35] = 7 };
	const uint8_t v6[54] = { 0x60,	   [6] = 6, [8] = 0xfd, [23] = 3, 0xfd,
				 [39] = 2, 0,	    80,		[51] = 7 };
	uint8_t icmp[56] = { 0x45,	[9] = 1,  [20] = 3, 13,	      [28] = 0x45, [37] = 6,
			     [40] = 10, [43] = 2, 10,	    [47] = 3, [51] = 80,   [55] = 6 };
	struct syn_reply is;

	assert_reply(v4, sizeof(v4), "10.0.0.2", "10.0.0.3");
	assert_reply(options, sizeof(options), "10.0.0.2", "10.0.0.3");
	assert_reply(v6, sizeof(v6), "fd00::2", "fd00::3");
	assert_reply(icmp, sizeof(icmp), "10.0.0.2", "10.0.0.3");
	icmp[21] = 4; /* fragmentation needed */
	assert_false(capture_parse_reply(icmp, sizeof(icmp), &is));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_published_port_maps_to_a_container_port),
		cmocka_unit_test(a_rejection_yields_both_addresses_and_the_server_port),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
