/* SPDX-License-Identifier: GPL-2.0-or-later */
/* map_connections_test - how heddle map parses published ports and rejected packets */
#include "cli/map/connections.h"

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

static void a_rejection_yields_both_addresses_and_the_server_port(void **state)
{
	const uint8_t v4[24] = { [0] = 0x45, [12] = 10, 1, 0, 3, 10, 1, 0, 2, [20] = 0x15, 0x38 };
	const uint8_t v6[44] = {
		[0] = 0x60, [8] = 0xfd, [23] = 3, [24] = 0xfd, [39] = 2, [40] = 0, 80
	};
	struct refused_connection is;
	uint8_t options[26] = { 0 };

	(void)state;
	assert_true(connections_parse_tcp_reset(v4, sizeof(v4), &is));
	assert_string_equal(is.client, "10.1.0.2");
	assert_string_equal(is.server, "10.1.0.3");
	assert_int_equal(is.port, 5432);
	assert_true(connections_parse_tcp_reset(v6, sizeof(v6), &is));
	assert_string_equal(is.client, "fd00::2");
	assert_string_equal(is.server, "fd00::3");
	assert_int_equal(is.port, 80);

	memcpy(options, v4, 20);
	options[0] = 0x46;
	options[25] = 80;
	assert_true(connections_parse_tcp_reset(options, sizeof(options), &is));
	assert_int_equal(is.port, 80);
	assert_false(connections_parse_tcp_reset(options, 25, &is));
	assert_false(connections_parse_tcp_reset(v4, 21, &is));
	assert_false(connections_parse_tcp_reset(v6, 41, &is));
	assert_false(connections_parse_tcp_reset(v4, 0, &is));
	options[0] = 0x40;
	assert_false(connections_parse_tcp_reset(options, sizeof(options), &is));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_published_port_maps_to_a_container_port),
		cmocka_unit_test(a_rejection_yields_both_addresses_and_the_server_port),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
