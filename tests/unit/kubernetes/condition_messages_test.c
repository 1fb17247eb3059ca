/* SPDX-License-Identifier: GPL-2.0-or-later */
/* condition_messages_test - what a Node's condition says for each state of netd */
#include "kubernetes/condition-messages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"

/* @step: part of what follows netd's reason; NULL: nothing may follow */
static void assert_reason(const struct err *e, const char *step)
{
	if (!step) {
		assert_string_equal(e->msg, "reason");
		return;
	}
	assert_memory_equal(e->msg, "reason. ", 8);
	assert_non_null(strstr(e->msg, step));
}

static void the_reason_of_netd_gets_a_step_for_kubernetes(void **)
{
	static const struct {
		const char *cluster, *step;
	} table[] = {
		{ "{}", NULL },
		{ "{\"locked_out\":false,\"draining\":false,\"numbers_ready\":true}", NULL },
		{ "{\"copy_of\":\"10.0.0.2\"}", "rm -r /var/lib/heddle/netd" },
		{ "{\"draining\":true}", "kubectl -n net exec" },
		{ "{\"numbers_ready\":false}", "kubectl -n net exec" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		AUTO_JSON json_t *status = json_pack("{s:s, s:o}", "why", "reason", "cluster",
						     json_loads(table[i].cluster, 0, NULL));
		struct err e = { 0 };

		assert_true(condition_check_netd_ready(status, "net", &e) < 0);
		assert_reason(&e, table[i].step);
		json_object_set_new(status, "ready", json_true());
		assert_int_equal(condition_check_netd_ready(status, "net", &e), 0);
	}
}

static void wireguard_is_advised_only_where_it_is_needed_and_missing(void **)
{
	AUTO_JSON json_t *status = json_pack("{s:{s:[{s:s, s:s}, {s:s, s:s}]}}", "networks",
					     "troubles", "network", "other", "error", "not this",
					     "network", "pods", "error", "reason");
	AUTO_JSON json_t *network = json_pack("{s:s}", "state", "known");
	struct err e = { 0 };

	assert_true(condition_check_network_joined(status, network, false, &e) < 0);
	assert_reason(&e, NULL);
	json_object_set_new(network, "options", json_pack("{s:s}", "encrypted", "true"));
	assert_true(condition_check_network_joined(status, network, true, &e) < 0);
	assert_reason(&e, NULL);
	assert_true(condition_check_network_joined(status, network, false, &e) < 0);
	assert_reason(&e, "the kernel's WireGuard");
	json_object_set_new(network, "state", json_string("served"));
	assert_int_equal(condition_check_network_joined(status, network, false, &e), 0);
}

static void pod_cidrs_are_compared_by_value(void **)
{
	static const struct {
		const char *cidrs;
		bool differs;
	} table[] = {
		{ "", false },
		{ "10.244.0.0/16,fd00:10::/56", false },
		{ "FD00:10:0::/56, 10.244.0.0/16", false },
		{ "10.244.0.0/16", true },
		{ "10.244.0.0/15,fd00:10::/56", true },
		{ "10.244.0.0/16,fd00:11::/56", true },
		{ "10.244.0.0/16,10.244.0.0/16", true },
		{ "typo", true },
	};
	AUTO_JSON json_t *network = json_pack("{s:[{s:s}, {s:s}]}", "subnets", "subnet",
					      "10.244.0.0/16", "subnet", "fd00:10::/56");

	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		if ((condition_check_pod_cidr(network, table[i].cidrs, "heddle", NULL) < 0) !=
		    table[i].differs)
			fail_msg("%s", table[i].cidrs);
}

static void missing_fields_are_no_fault(void **)
{
	AUTO_JSON json_t *empty = json_object();
	AUTO_FREE char *addresses = condition_format_node_addresses(empty);

	assert_string_equal(addresses, "");
	assert_int_equal(condition_check_encryption(empty, "heddle", NULL), 0);
	assert_int_equal(condition_check_network_joined(empty, empty, false, NULL), 0);
	assert_int_equal(condition_check_pod_cidr(NULL, "10.244.0.0/16", "heddle", NULL), 0);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_reason_of_netd_gets_a_step_for_kubernetes),
		cmocka_unit_test(wireguard_is_advised_only_where_it_is_needed_and_missing),
		cmocka_unit_test(pod_cidrs_are_compared_by_value),
		cmocka_unit_test(missing_fields_are_no_fault),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
