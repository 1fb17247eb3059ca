/* SPDX-License-Identifier: GPL-2.0-or-later */
/* health_reporter_test - what a health reporter inspects and reports, with stand-ins for netd, the engine and the clock */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/clock.h"
#include "lib/base/json.h"
#include "lib/cni/netd-client.h"
#include "lib/docker/engine-container.h"

static int64_t now_ms;
static json_t *in_netd; /* {ID: status} */
static json_t *
	in_engine; /* {ID: status} of the containers whose inspection succeeds; NULL: no response */
static json_t *inspected; /* {ID: true} of the last run */

static int call_netd(const char *, const char *, const json_t *params, int, json_t **ret,
		     struct err *)
{
	(void)json_object_update(in_netd, json_object_get(params, "results"));
	*ret = json_pack("{s:o}", "containers", json_copy(in_netd));

	return 0;
}

#define clock_ms()	     now_ms
#define netd_call_idempotent call_netd
#include "host/health/engine-health.c" /* NOLINT(bugprone-suspicious-include) */

static struct engine_container_list *inspect_in_engine(const json_t *ids, const void *)
{
	json_t *all = in_engine ? json_array() : NULL, *item;
	size_t i;

	json_array_foreach(ids, i, item) {
		const char *id = json_string_value(item);

		(void)json_object_set_new(inspected, id, json_true());
		if (json_object_get(in_engine, id))
			(void)json_array_append_new(all,
						    json_pack("{s:s, s:{s:{s:[s]}}, s:{s:{s:s}}}",
							      "Id", id, "Config", "Healthcheck",
							      "Test", "CMD", "State", "Health",
							      "Status", json_text(in_engine, id)));
	}

	return engine_container_list_from_inspect(all);
}

static struct health_reporter reporter;

/* Let @seconds pass, and run the reporter once.  @engine: JSON for in_engine, or NULL */
static void run_after(int seconds, const char *engine)
{
	now_ms += seconds * INT64_C(1000);
	in_engine = engine ? json_loads(engine, 0, NULL) : NULL;
	(void)json_object_clear(inspected);
	(void)health_reporter_run(&reporter, NULL);
	json_decref(MOVE_PTR(in_engine));
}

static int create_reporter(void **)
{
	reporter = (struct health_reporter){ .engine = "docker", .inspect = inspect_in_engine };
	in_netd = json_pack("{s:s, s:s}", "one", "starting", "two", "starting");
	inspected = json_object();

	return 0;
}

static int free_reporter(void **)
{
	json_decref(reporter.history_by_container_id);
	json_decref(in_netd);
	json_decref(inspected);

	return 0;
}

#define ONLY_ONE "{\"one\": \"healthy\"}"
#define BOTH	 "{\"one\": \"healthy\", \"two\": \"unhealthy\"}"

static void only_valid_ids_reach_the_engine(void **state)
{
	static const char *const invalid[] = { "--log-level=debug", "a\r\nb", "a/top?", "" };

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		(void)json_object_set_new(in_netd, invalid[i], json_string("starting"));
	(void)json_object_set_new(in_netd, "u1000_Web.1-a", json_string("starting"));
	run_after(0, BOTH);
	assert_int_equal(json_object_size(inspected), 3);
	assert_non_null(json_object_get(inspected, "u1000_Web.1-a"));
	assert_string_equal(json_text(in_netd, "two"), "unhealthy");
}

static void one_failed_inspection_keeps_the_status_and_is_repeated(void **state)
{
	(void)state;
	run_after(0, BOTH);
	run_after(10, ONLY_ONE);
	assert_non_null(json_object_get(inspected, "two"));
	assert_string_equal(json_text(in_netd, "two"), "unhealthy");
	run_after(1, "{\"two\": \"healthy\"}");
	assert_string_equal(json_text(in_netd, "two"), "healthy");
}

static void a_task_has_no_check_only_while_its_inspections_fail(void **state)
{
	(void)state;
	run_after(0, ONLY_ONE);
	run_after(1, ONLY_ONE);
	assert_string_equal(json_text(in_netd, "two"), "none");
	run_after(1, ONLY_ONE);
	assert_null(json_object_get(inspected, "two"));
	run_after(9, BOTH);
	assert_string_equal(json_text(in_netd, "two"), "unhealthy");
}

static void podman_is_asked_about_a_foreign_container_until_it_responds(void **state)
{
	(void)state;
	reporter.gets_other_engines_ids = true;
	run_after(0, NULL);
	run_after(1, ONLY_ONE);
	assert_string_equal(json_text(in_netd, "two"), "none");
	run_after(1000, ONLY_ONE);
	assert_non_null(json_object_get(inspected, "one"));
	assert_null(json_object_get(inspected, "two"));
}

#define REPORTER_TEST(name) cmocka_unit_test_setup_teardown(name, create_reporter, free_reporter)

int main(void)
{
	const struct CMUnitTest tests[] = {
		REPORTER_TEST(only_valid_ids_reach_the_engine),
		REPORTER_TEST(one_failed_inspection_keeps_the_status_and_is_repeated),
		REPORTER_TEST(a_task_has_no_check_only_while_its_inspections_fail),
		REPORTER_TEST(podman_is_asked_about_a_foreign_container_until_it_responds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
