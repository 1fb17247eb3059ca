/* SPDX-License-Identifier: GPL-2.0-or-later */
/* stale_host_state_test - what heddle gc reports as removed */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/base/paths.h"
#include "host/gc/stale-host-state.h"
#include "lib/base/cleanup.h"
#include "tests/unit/lab.h"

static void a_bridge_that_has_gained_a_port_is_not_reported_as_removed(void **state)
{
	AUTO_JSON json_t *gone = json_pack("[{s:s, s:s}]", "kind", "bridge", "name", "hb-0");
	struct host_conf host_conf;

	(void)lab_nl(state);
	host_conf_init(&host_conf);
	lab_expect("ip link add hb-0 type bridge && ip link add port0 master hb-0 type veth", "");
	assert_done(gc_remove_stale_host_state(&host_conf, gone, &lab_err));
	assert_int_equal(lab_number("ip -oneline link show type bridge | wc -l"), 1);
	assert_int_equal(json_array_size(gone), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			a_bridge_that_has_gained_a_port_is_not_reported_as_removed, lab_setup_route,
			lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
