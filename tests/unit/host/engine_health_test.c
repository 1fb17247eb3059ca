/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status of a container's health check, from the output of `docker inspect` and `podman inspect`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "host/health/engine-health.h"
#include "lib/base/cleanup.h"
#include "lib/docker/engine-container.h"

#define SECOND_NS 1000000000LL

/* A container with a check every 10 s that may take 5 s.  @checked: time of its last check, or NULL */
static json_t *make_inspect(bool podman, const char *status, const char *checked)
{
	return json_pack("{s:s*, s:{s:{s:[s, s], s:I, s:I}}, s:{s:{s:s, s:o*}}}", "OCIRuntime",
			 podman ? "runc" : NULL, "Config", "Healthcheck", "Test", "CMD-SHELL",
			 "true", "Interval", 10 * SECOND_NS, "Timeout", 5 * SECOND_NS, "State",
			 "Health", "Status", status, "Log",
			 checked ? json_pack("[{s:s}]", "Start", checked) : NULL);
}

static const char *get_status(json_t *inspect, json_t *history, bool has_timers, int64_t seconds)
{
	AUTO(engine_container_freep)
	struct engine_container *container = engine_container_from_inspect(inspect);

	return engine_health_get_status(container, history, has_timers, 1000 * seconds);
}

static void a_missing_or_unreadable_check_is_none(void **state)
{
	AUTO_JSON json_t *history = json_object();

	(void)state;
	assert_string_equal(get_status(NULL, history, true, 0), "none");
	assert_string_equal(get_status(json_pack("{s:{s:{s:s}}}", "State", "Health", "Status", ""),
				       history, true, 0),
			    "none");
}

static void dockers_status_counts_without_systemd(void **state)
{
	AUTO_JSON json_t *history = json_object();

	(void)state;
	assert_string_equal(get_status(make_inspect(false, "starting", NULL), history, false, 0),
			    "starting");
	assert_string_equal(get_status(make_inspect(false, "starting", NULL), history, false, 999),
			    "starting");
	assert_string_equal(get_status(make_inspect(false, "unhealthy", "1"), history, false, 999),
			    "unhealthy");
}

static void a_check_that_podman_does_not_run_is_none(void **state)
{
	AUTO_JSON json_t *history = json_object();

	(void)state;
	assert_string_equal(get_status(make_inspect(true, "starting", NULL), history, false, 0),
			    "none");
	assert_string_equal(get_status(make_inspect(true, "starting", NULL), history, true, 0),
			    "starting");
	assert_string_equal(get_status(make_inspect(true, "starting", NULL), history, true, 20),
			    "none");
	/* Each check in a long start period counts as progress. */
	assert_string_equal(get_status(make_inspect(true, "starting", "1"), history, true, 21),
			    "starting");
	assert_string_equal(get_status(make_inspect(true, "starting", "2"), history, true, 60),
			    "starting");
	assert_string_equal(get_status(make_inspect(true, "starting", "2"), history, true, 90),
			    "none");
	assert_string_equal(get_status(make_inspect(true, "healthy", "3"), history, false, 91),
			    "healthy");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_missing_or_unreadable_check_is_none),
		cmocka_unit_test(dockers_status_counts_without_systemd),
		cmocka_unit_test(a_check_that_podman_does_not_run_is_none),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
