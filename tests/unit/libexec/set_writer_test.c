/* SPDX-License-Identifier: GPL-2.0-or-later */
/* set_writer_test - what the process that keeps CAP_NET_ADMIN for heddle-names accepts */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "libexec/names/set-writer.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/unit/lab.h"

#define NAMES "allow_0123456789ab_name_0123456789ab_"
#define LAN   "allow_0123456789ab_lname_0123456789ab_"

static int start_writer(void **state)
{
	int writer;

	(void)lab_nl(state);
	free(lab_run(
		"nft 'add table inet heddle; add set inet heddle admitted4 { type ipv4_addr; };"
		"add set inet heddle " LAN "4 { type ipv4_addr; timeout 1h; };"
		"add set inet heddle " LAN "6 { type ipv6_addr; timeout 1h; };"
		"add set inet heddle " NAMES "4 { type ipv4_addr; size 3; timeout 1h; };"
		"add set inet heddle " NAMES "6 { type ipv6_addr; size 3; timeout 1h; }'"));
	writer = set_writer_start(&lab_err);
	assert_true(writer >= 0);

	return writer;
}

static int send_request(int writer, const struct set_request *rq)
{
	AUTO_FD int response = set_writer_send(writer, rq);

	assert_true(response >= 0);

	return set_writer_receive(response);
}

/* @addresses: with spaces between them */
static int add(int writer, const char *set, const char *addresses)
{
	struct set_request rq = { .n_sets = 1 };
	char text[256], *rest = text;

	snprintf(rq.set_names[0], sizeof(rq.set_names[0]), "%s", set);
	snprintf(text, sizeof(text), "%s", addresses);
	while (rest)
		assert_int_equal(ip_parse(strsep(&rest, " "), &rq.addresses[rq.n_addresses++]), 0);

	return send_request(writer, &rq);
}

static void assert_elements(const char *wanted)
{
	AUTO_FREE char *found =
		lab_run("nft list table inet heddle | grep -oE '[0-9a-f]+([.:]+[0-9a-f]+)+' |"
			"LC_ALL=C sort | xargs printf '%s '");

	assert_string_equal(found, wanted);
}

static uint32_t get_generation(void **state)
{
	uint32_t genid;

	assert_done(nft_get_genid(lab_nl(state), &genid, &lab_err));

	return genid;
}

static void test_only_public_addresses_for_the_sets_of_names(void **state)
{
	AUTO_FD int writer = start_writer(state);
	const uint32_t before = get_generation(state);
	struct set_request rq = { 1, DNS_ANSWER_ADDRESSES + 1, { NAMES "4" } };

	assert_int_equal(add(writer, "admitted4", "203.0.113.1"), -EINVAL);
	assert_int_equal(add(writer, NAMES "4x", "203.0.113.1"), -EINVAL);
	assert_int_equal(add(writer, "allow_0123456789ab_refused_4", "203.0.113.1"), -EINVAL);
	assert_int_equal(send_request(writer, &rq), -EINVAL);
	rq.n_addresses = 1; /* of no family */
	assert_int_equal(send_request(writer, &rq), -EINVAL);
	rq = (struct set_request){ .n_sets = SET_REQUEST_SETS + 1 };
	assert_int_equal(send_request(writer, &rq), -EINVAL);
	assert_int_equal(add(writer, NAMES "4",
			     "10.0.0.1 192.168.1.1 100.64.0.1 127.0.0.1 0.0.0.0 169.254.7.7 "
			     "224.0.0.1 fd00::1 fe80::1 ::1 ::ffff:10.0.0.1 ff02::1"),
			 0);
	assert_int_equal(get_generation(state), before);

	assert_int_equal(add(writer, NAMES "4", "203.0.113.1 10.0.0.1 2001:db8::1 203.0.113.1"), 0);
	assert_elements("2001:db8::1 203.0.113.1 ");
}

static void test_the_set_of_a_lan_name_also_takes_private_addresses(void **state)
{
	AUTO_FD int writer = start_writer(state);

	assert_int_equal(add(writer, LAN "4",
			     "10.0.0.1 127.0.0.1 169.254.7.7 203.0.113.1 fd00::1 fe80::1"),
			 0);
	assert_elements("10.0.0.1 203.0.113.1 fd00::1 ");
}

static void test_only_old_elements_are_renewed(void **state)
{
	AUTO_FD int writer = start_writer(state);
	uint32_t before;

	free(lab_run("nft add element inet heddle " NAMES "4 '{ 203.0.113.1 timeout 5m }'"));
	assert_int_equal(add(writer, NAMES "4", "203.0.113.1"), 0);
	free(lab_run("nft list table inet heddle | grep -qE '203.0.113.1 .*expires (1h|5[0-9]m)'"));
	before = get_generation(state);
	assert_int_equal(add(writer, NAMES "4", "203.0.113.1"), 0);
	assert_int_equal(get_generation(state), before);
}

static void test_a_full_or_missing_set_is_an_error(void **state)
{
	AUTO_FD int writer = start_writer(state);

	assert_int_equal(add(writer, NAMES "4", "203.0.113.1 203.0.113.2 203.0.113.3"), 0);
	assert_int_equal(add(writer, NAMES "4", "203.0.113.4"), -ENFILE);
	assert_int_equal(add(writer, NAMES "4", "203.0.113.5"), -ENFILE);
	assert_int_equal(add(writer, NAMES "4", "203.0.113.2"), 0);
	assert_elements("203.0.113.1 203.0.113.2 203.0.113.3 ");
	assert_int_equal(add(writer, "allow_0123456789ab_name_ffffffffffff_4", "203.0.113.1"),
			 -ENOENT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_only_public_addresses_for_the_sets_of_names,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(
			test_the_set_of_a_lan_name_also_takes_private_addresses, lab_setup,
			lab_teardown),
		cmocka_unit_test_setup_teardown(test_only_old_elements_are_renewed, lab_setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(test_a_full_or_missing_set_is_an_error, lab_setup,
						lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
