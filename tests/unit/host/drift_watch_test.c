/* SPDX-License-Identifier: GPL-2.0-or-later */
/* drift_watch_test - which new nftables tables make the watcher check its containers */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/networks/store.h"
#include "host/repair/drift-watch.h"
#include "lib/base/cleanup.h"
#include "tests/unit/lab.h"

/* Otherwise the containers of overlays would wait for the backoff of their failed repairs. */
static void netd_restoring_its_table_affects_all_attachments(void **state)
{
	const struct store no_networks = { 0 };
	AUTO(drift_watch_closep) struct drift_watch *watch = NULL;

	(void)lab_nl(state);
	assert_int_equal(drift_watch_open(&no_networks, &watch, &lab_err), 0);
	drift_watch_reset(watch);

	lab_expect("nft add table inet site", "");
	assert_false(drift_watch_read_events(watch));

	lab_expect("nft add table inet heddle_overlay", "");
	assert_true(drift_watch_read_events(watch));
	assert_true(drift_affects_all_attachments(watch));
	drift_watch_reset(watch);

	/* netd adds the existing table again whenever it rebuilds a chain. */
	lab_expect("nft add table inet heddle_overlay", "");
	assert_false(drift_watch_read_events(watch));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(netd_restoring_its_table_affects_all_attachments,
						lab_setup, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
