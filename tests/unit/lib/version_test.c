/* SPDX-License-Identifier: GPL-2.0-or-later */
/* version_test - versions as text, in gossip and in a program's file */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/build-id.h"
#include "lib/base/cleanup.h"
#include "lib/base/version.h"

static void assert_reads_as(const char *text, const char *expected)
{
	struct version v = version_parse(text);
	uint8_t packed[VERSION_PACKED_LEN];
	char buf[VERSION_STRLEN];

	assert_string_equal(version_format(&v, buf), expected);
	version_pack(&v, packed);
	v = version_unpack(packed);
	assert_string_equal(version_format(&v, buf), expected);
}

static void a_version_survives_parsing_and_packing(void **)
{
	assert_reads_as("2.1.0", "2.1.0");
	assert_reads_as("2.1.0+5.g1b3e46a", "2.1.0+5.g1b3e46a");
	assert_reads_as("2.1.0+0.g0012abc", "2.1.0+0.g0012abc");
	assert_reads_as("255.255.255+65535.gfffffff", "255.255.255+65535.gfffffff");
}

static void other_suffixes_are_ignored_and_other_text_is_unknown(void **)
{
	static const char *const unknown[] = { "",	  "2",	    "2.1",    "2.1.", "v2.1.0",
					       "2.256.0", "2.-1.0", "2. 1.0", "2.a.0" };

	assert_reads_as("2.0.0+20261228.123000", "2.0.0");
	assert_reads_as("2.1.0-3+deb13u1", "2.1.0");
	for (size_t i = 0; i < sizeof(unknown) / sizeof(*unknown); i++)
		assert_reads_as(unknown[i], "unknown");
}

static void versions_sort_by_release_and_then_distance(void **)
{
	static const char *const order[] = {
		"",	 "2.0.0",  "2.1.0", "2.1.0+9.gfffffff", "2.1.0+10.g0000001",
		"2.1.1", "2.10.0", "3.0.0"
	};
	const size_t n = sizeof(order) / sizeof(*order);

	for (size_t i = 0; i < n * n; i++) {
		const struct version a = version_parse(order[i / n]),
				     b = version_parse(order[i % n]);

		assert_int_equal(version_cmp(&a, &b), (i / n > i % n) - (i / n < i % n));
	}
}

static void a_program_has_its_version_in_a_note(void **)
{
	AUTO_FD int own = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
	AUTO_FD int other = open("/bin/sh", O_RDONLY | O_CLOEXEC);
	const struct version want = version_parse(heddle_version);
	struct version got = build_id_read_version(own);

	assert_true(version_is_known(&got));
	assert_int_equal(version_cmp(&got, &want), 0);
	assert_int_equal(got.commit, want.commit);
	got = build_id_read_version(other);
	assert_false(version_is_known(&got));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_version_survives_parsing_and_packing),
		cmocka_unit_test(other_suffixes_are_ignored_and_other_text_is_unknown),
		cmocka_unit_test(versions_sort_by_release_and_then_distance),
		cmocka_unit_test(a_program_has_its_version_in_a_note),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
