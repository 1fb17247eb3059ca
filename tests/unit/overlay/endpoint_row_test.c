/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint_row_test - round-trip encoding of endpoints in rows */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "overlay/rows/endpoint-row.h"
#include "tests/unit/addresses.h"

static struct row *row_of(const struct endpoint_info *t)
{
	uint8_t value[ROW_VALUE_MAX];
	size_t len = endpoint_encode_row(t, value);
	const struct row_content text = {
		.kind = ROW_ENDPOINT,
		.key = (const uint8_t *)"key",
		.key_len = 3,
		.value = value,
		.value_len = (uint16_t)len,
	};
	struct row *row;

	assert_true(len > 0);
	row = row_create(&text, 1, false);
	assert_non_null(row);

	return row;
}

static void all_fields_of_an_endpoint_are_read(void **state)
{
	const struct endpoint_info said = {
		.mac = { 2, 1, 2, 3, 4, 5 },
		.ips = { ip_of("10.1.0.5"), ip_of("fd01::5") },
		.n_ips = 2,
		.container_or_endpoint_id = "0123456789abcdef",
		.engine_container_id = "fedcba9876543210",
		.ifname = "eth0",
		.names = { "web", "www" },
		.n_names = 2,
		.mtu = 1450,
		.draining = true,
		.stopping = true,
	};
	struct row *row = row_of(&said);
	struct endpoint_info t;

	(void)state;
	assert_true(endpoint_decode_row(row, &t));
	assert_memory_equal(t.mac, said.mac, 6);
	assert_int_equal(t.n_ips, 2);
	assert_true(ip_equal(&t.ips[0], &said.ips[0]) && ip_equal(&t.ips[1], &said.ips[1]));
	assert_string_equal(t.container_or_endpoint_id, said.container_or_endpoint_id);
	assert_string_equal(endpoint_get_id(&t), said.engine_container_id);
	assert_string_equal(t.ifname, "eth0");
	assert_true(t.draining && t.stopping);
	assert_int_equal(t.n_names, 2);
	assert_string_equal(t.names[1], "www");
	assert_int_equal(t.mtu, 1450);
	free(row);
}

/* As commit 5c93cf8 wrote a container with eight names, n0 to n7, which was the limit there. */
static const uint8_t stored[] = {
	0x0a, 0x06, 0x02, 0x01, 0x02, 0x03, 0x04, 0x05, 0x12, 0x04, 0x0a, 0x01, 0x00, 0x05, 0x12,
	0x10, 0xfd, 0x01, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
	0x00, 0x05, 0x1a, 0x10, '0',  '1',  '2',  '3',	'4',  '5',  '6',  '7',	'8',  '9',  'a',
	'b',  'c',  'd',  'e',	'f',  0x22, 0x04, 'e',	't',  'h',  '0',  0x2a, 0x02, 'n',  '0',
	0x2a, 0x02, 'n',  '1',	0x2a, 0x02, 'n',  '2',	0x2a, 0x02, 'n',  '3',	0x2a, 0x02, 'n',
	'4',  0x2a, 0x02, 'n',	'5',  0x2a, 0x02, 'n',	'6',  0x2a, 0x02, 'n',	'7',
};

static void earlier_versions_read_only_the_first_eight_names(void **state)
{
	const struct row_content text = { .kind = ROW_ENDPOINT,
					  .key = (const uint8_t *)"key",
					  .key_len = 3,
					  .value = stored,
					  .value_len = sizeof(stored) };
	struct row *row = row_create(&text, 1, false);
	uint8_t value[ROW_VALUE_MAX];
	struct endpoint_info t;
	size_t len;

	(void)state;
	assert_non_null(row);
	assert_true(endpoint_decode_row(row, &t));
	free(row);
	assert_int_equal(t.n_names, 8);
	assert_string_equal(t.names[7], "n7");
	assert_int_equal(endpoint_encode_row(&t, value), sizeof(stored));
	assert_memory_equal(value, stored, sizeof(stored));

	/* The remaining names are in a field of their own. */
	snprintf(t.names[t.n_names++], sizeof(t.names[0]), "n8");
	len = endpoint_encode_row(&t, value);
	assert_int_equal(len, sizeof(stored) + 4);
	assert_memory_equal(value, stored, sizeof(stored));
	row = row_of(&t);
	assert_true(endpoint_decode_row(row, &t));
	free(row);
	assert_int_equal(t.n_names, 9);
	assert_string_equal(t.names[8], "n8");
}

static void each_name_has_a_health_of_its_own(void **state)
{
	struct endpoint_info said = { .names = { "one", "hello", "shop" }, .n_names = 3 }, t;
	uint8_t value[ROW_VALUE_MAX];
	struct row *row;

	(void)state;
	endpoint_set_health(&said, "HELLO", ENDPOINT_UNHEALTHY);
	endpoint_set_health(&said, "shop", ENDPOINT_STARTING);
	endpoint_set_health(&said, "shop", ENDPOINT_HEALTHY);
	endpoint_set_health(&said, "nosuch", ENDPOINT_UNHEALTHY);
	row = row_of(&said);
	assert_true(endpoint_decode_row(row, &t));
	free(row);
	assert_int_equal(endpoint_health(&t, "one"), ENDPOINT_UNCHECKED);
	assert_int_equal(endpoint_health(&t, "hello"), ENDPOINT_UNHEALTHY);
	assert_int_equal(endpoint_health(&t, "shop"), ENDPOINT_HEALTHY);
	assert_int_equal(endpoint_health(&t, "nosuch"), ENDPOINT_UNCHECKED);

	/* Names that fit without the engine ID still fit. */
	for (said.n_names = 8; endpoint_encode_row(&said, value) != ROW_VALUE_MAX;)
		for (size_t i = 0; i < said.n_names; i++) {
			size_t len = strlen(said.names[i]);

			said.health_bits_per_name = 0;
			if (len < ENDPOINT_NAME_MAX &&
			    endpoint_encode_row(&said, value) < ROW_VALUE_MAX)
				memcpy(said.names[i] + len, "x", 2);
		}
	said.names[0][strlen(said.names[0]) - 4] = '\0';
	said.health_bits_per_name = ENDPOINT_HEALTHY;
	endpoint_set_image(&said, "shop:2", "0123456789abcdef");
	row = row_of(&said);
	assert_true(endpoint_decode_row(row, &t));
	free(row);
	assert_int_equal(t.health_bits_per_name, ENDPOINT_HEALTHY);
	assert_string_equal(t.image, "");

	said.health_bits_per_name = UINT32_MAX;
	said.stopping = true;
	row = row_of(&said);
	assert_true(endpoint_decode_row(row, &t));
	free(row);
	assert_int_equal(t.health_bits_per_name, 0);
}

static void an_endpoint_that_is_too_large_for_a_row_is_refused(void **state)
{
	struct endpoint_info t = { .n_names = ENDPOINT_NAMES };
	uint8_t value[ROW_VALUE_MAX];

	(void)state;
	for (size_t i = 0; i < ENDPOINT_NAMES; i++)
		snprintf(t.names[i], sizeof(t.names[i]), "%063d", 1);
	assert_int_equal(endpoint_encode_row(&t, value), 0);
	t.n_names = 4;
	assert_true(endpoint_encode_row(&t, value) > 0);
}

static void the_engine_id_yields_to_names_and_health(void **state)
{
	struct endpoint_info said = { .container_or_endpoint_id = "e1",
				      .n_names = 7,
				      .health_bits_per_name = 2 },
			     t;
	struct row *row;

	(void)state;
	for (size_t i = 0; i < said.n_names; i++)
		snprintf(said.names[i], sizeof(said.names[i]), "%063d", 1);
	snprintf(said.engine_container_id, sizeof(said.engine_container_id), "%064d", 1);
	row = row_of(&said);
	assert_true(endpoint_decode_row(row, &t));
	free(row);
	assert_string_equal(endpoint_get_id(&t), "e1");
	assert_int_equal(t.n_names, 7);
	assert_int_equal(t.health_bits_per_name, 2);
}

static void an_invalid_engine_id_is_ignored(void **state)
{
	static const char *const bad[] = {
		"\033[2J", "c1\nkey", "c1 c2", "c1@node", "-c1", "c\xff"
	};

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		struct endpoint_info sent = { .container_or_endpoint_id = "e1" }, t;
		struct row *row;

		snprintf(sent.engine_container_id, sizeof(sent.engine_container_id), "%s", bad[i]);
		row = row_of(&sent);
		assert_true(endpoint_decode_row(row, &t));
		free(row);
		assert_string_equal(endpoint_get_id(&t), "e1");
	}
}

static void an_invalid_endpoint_row_is_refused(void **state)
{
	static const uint8_t bad[][8] = {
		{ 0x0a, 9, 1, 2 },     /* a truncated MAC */
		{ 0x12, 3, 10, 1, 0 }, /* an address of three bytes */
	};
	struct endpoint_info t;

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		const struct row_content text = {
			.kind = ROW_ENDPOINT,
			.key = (const uint8_t *)"key",
			.key_len = 3,
			.value = bad[i],
			.value_len = 5,
		};
		struct row *row = row_create(&text, 1, false);

		assert_non_null(row);
		assert_false(endpoint_decode_row(row, &t));
		free(row);
	}
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_fields_of_an_endpoint_are_read),
		cmocka_unit_test(earlier_versions_read_only_the_first_eight_names),
		cmocka_unit_test(each_name_has_a_health_of_its_own),
		cmocka_unit_test(an_endpoint_that_is_too_large_for_a_row_is_refused),
		cmocka_unit_test(the_engine_id_yields_to_names_and_health),
		cmocka_unit_test(an_invalid_engine_id_is_ignored),
		cmocka_unit_test(an_invalid_endpoint_row_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
