/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network_json_test - a network's row in `heddle network ls` */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "host/inventory/network-json.h"
#include "lib/base/cleanup.h"
#include "lib/network/network.h"

static void a_time_is_shown_as_go_shows_it(void **state)
{
	static const struct {
		const char *created, *want;
	} cases[] = {
		{ "2026-11-22T08:00:00.123456789Z", "2026-11-22 08:00:00.123456789 +0000 UTC" },
		{ "2026-11-22T08:00:00.500000000Z", "2026-11-22 08:00:00.5 +0000 UTC" },
		{ "2026-11-22T08:00:00.000000000Z", "2026-11-22 08:00:00 +0000 UTC" },
		{ "2026-11-22T08:00:10Z", "2026-11-22 08:00:10 +0000 UTC" },
		{ "2026-11-22T10:00:00+02:00", "2026-11-22T10:00:00+02:00" },
		{ "Z", " +0000 UTC" },
		{ "", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_FREE char *created = strdup(cases[i].created);
		char name[] = "n", driver[] = "bridge";
		const struct network net = {
			.name = name,
			.driver = driver,
			.created_rfc3339 = created,
		};
		AUTO_JSON json_t *row = network_json_ls_row(&net);

		assert_string_equal(json_string_value(json_object_get(row, "CreatedAt")),
				    cases[i].want);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_time_is_shown_as_go_shows_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
