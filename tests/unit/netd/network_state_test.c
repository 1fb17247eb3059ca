/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network_state_test - storing this node's own address in a network */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "netd/networks/network-state.c" /* NOLINT(bugprone-suspicious-include) */

static void a_failed_write_is_repeated(void **)
{
	static struct daemon d;
	static struct networks nets = { .daemon = &d };
	static struct cluster_network n = { .nets = &nets,
					    .def.net.n_subnets = 1,
					    .own_node_ips = { { AF_INET, { 10, 1, 0, 2 } } } };
	char dir[] = "/tmp/heddle-address-XXXXXX";
	AUTO_JSON json_t *stored = NULL;
	struct rlimit before;
	struct err e;
	int r;

	assert_non_null(mkdtemp(dir));
	assert_int_equal(store_open(NULL, dir, &d.store, &e), 0);
	assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, before.rlim_max }), 0);
	r = persist_node_addresses(&n, &e);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_true(r < 0);

	assert_int_equal(store_flush(d.store, &e), 0);
	store_close(d.store);
	assert_int_equal(store_open(NULL, dir, &d.store, &e), 0);
	stored = load_stored_addresses(&n);
	assert_string_equal(json_string_value(json_array_get(stored, 0)), "10.1.0.2");

	store_close(d.store);
	assert_int_equal(chdir(dir), 0);
	assert_int_equal(unlink("store.mdb") | unlink("store.lock") | rmdir(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_write_is_repeated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
