/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service_filter_test - --filter for services and tasks */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/services/service-filter.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static bool selects(const char *filter, enum service_filter_kind of, const json_t *row)
{
	struct filters f = { 0 };
	struct err e;
	bool matches;

	assert_int_equal(filters_add(&f, filter, &e), 0);
	assert_int_equal(service_filter_check(&f, of, &e), 0);
	matches = service_filter_matches(&f, of, row);
	filters_clear(&f);

	return matches;
}

static void filters_select_services_and_tasks_as_dockers_do(void **state)
{
	AUTO_JSON json_t *service = json_pack("{s:s, s:s, s:s, s:{s:s}}", "ID", "4cdfb1", "Name",
					      "hello-world", "Mode", "replicated", "Labels", "tier",
					      "front");
	AUTO_JSON json_t *task = json_pack("{s:s, s:s, s:s, s:s}", "ID", "77", "Name", "one",
					   "Node", "a", "DesiredState", "Running");
	struct filters unknown = { 0 };
	struct err e;

	(void)state;
	assert_true(selects("name=hello", SELECT_LS, service));
	assert_false(selects("name=world", SELECT_LS, service));
	assert_true(selects("id=4cd", SELECT_LS, service));
	assert_true(selects("label=tier", SELECT_LS, service));
	assert_true(selects("label=tier=front", SELECT_LS, service));
	assert_false(selects("label=tier=back", SELECT_LS, service));
	assert_false(selects("mode=global", SELECT_LS, service));
	assert_true(selects("desired-state=running", SELECT_PS, task));
	assert_false(selects("node=b", SELECT_PS, task));
	assert_int_equal(filters_add(&unknown, "node=b", &e), 0);
	assert_true(service_filter_check(&unknown, SELECT_LS, &e) < 0);
	filters_clear(&unknown);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(filters_select_services_and_tasks_as_dockers_do),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
