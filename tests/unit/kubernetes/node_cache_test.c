/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node_cache_test - mapping between Node names and member names */
#include "kubernetes/node-cache.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "overlay/secure/certificate.h"

#define SIXTY "a23456789012345678901234567890123456789012345678901234567890"

static void member_names_of_nodes_are_unique(void **state)
{
	static const char *const nodes[] = {
		"a",	    "a-b",	 "a.b",	       "a--b",	      "a-b.c",	    "a.b-c",
		"a.b.c",    "a-b-c",	 "a--b.c",     SIXTY "123",   SIXTY "1234", SIXTY "1235",
		SIXTY "12", SIXTY "1.3", SIXTY "1.34", SIXTY "-2.34",
	};
	char names[ARRAY_SIZE(nodes)][NODES_NAME_LEN];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
		node_to_member_name(nodes[i], names[i]);
		for (size_t j = 0; j < i; j++)
			assert_string_not_equal(names[i], names[j]);
		assert_true(certificate_name_is_valid(names[i]));
	}
	/* These names are unchanged from earlier releases. */
	assert_string_equal(names[1], "a-b");
	assert_string_equal(names[9], nodes[9]);
	assert_string_equal(names[2], "a--b");
}

static bool put_node(struct nodes *n, const char *name, const char *address, const char *ready)
{
	AUTO_JSON json_t *node = json_pack("{s:{s:s}, s:{s:[{s:s, s:s}], s:[{s:s, s:s}]}}",
					   "metadata", "name", name, "status", "addresses", "type",
					   "InternalIP", "address", address, "conditions", "type",
					   "Ready", "status", ready);

	return nodes_cache_upsert(n, node);
}

static const char *address(const struct nodes *n, const char *member)
{
	return json_string_value(json_object_get(n->address_by_member, member));
}

/* Members that joined with an earlier release are "a-b" for the Node a.b. */
static void a_legacy_name_resolves_unless_another_node_has_it(void **state)
{
	struct nodes n;

	(void)state;
	nodes_cache_init(&n, AF_INET);
	assert_true(put_node(&n, "a.b", "10.0.0.1", "False"));
	assert_false(put_node(&n, "a.b", "10.0.0.1", "False"));
	assert_string_equal(address(&n, "a--b"), "10.0.0.1");
	assert_string_equal(address(&n, "a-b"), "10.0.0.1");
	assert_true(nodes_member_name_belongs_to(&n, "a-b", "a.b"));

	assert_true(put_node(&n, "a-b", "10.0.0.2", "False"));
	assert_false(put_node(&n, "a.b", "10.0.0.1", "False"));
	assert_string_equal(address(&n, "a-b"), "10.0.0.2");
	assert_false(nodes_member_name_belongs_to(&n, "a-b", "a.b"));
	nodes_cache_remove(&n, "a.b");
	assert_null(address(&n, "a--b"));
	assert_string_equal(address(&n, "a-b"), "10.0.0.2");
	nodes_cache_clear(&n);
}

static void others_ready_excludes_the_node_itself(void **state)
{
	struct nodes n;

	(void)state;
	nodes_cache_init(&n, AF_INET);
	(void)put_node(&n, "a", "10.0.0.1", "True");
	assert_false(nodes_any_other_is_ready(&n, "a"));
	assert_true(nodes_any_other_is_ready(&n, "b"));
	(void)put_node(&n, "a", "10.0.0.1", "Unknown");
	assert_false(nodes_any_other_is_ready(&n, "b"));
	assert_false(put_node(&n, "v6", "fd00::1", "True"));
	assert_null(address(&n, "v6"));
	nodes_cache_clear(&n);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(member_names_of_nodes_are_unique),
		cmocka_unit_test(a_legacy_name_resolves_unless_another_node_has_it),
		cmocka_unit_test(others_ready_excludes_the_node_itself),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
