/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service_options_test - parsing of a service's published ports and health check */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/print/subcommand-args.h"
#include "cli/services/service-options.h"
#include "cli/services/service-format.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

/* ---- publish -------------------------------------------------------------- */

/* "tcp 8080 80 ingress, …" */
static const char *format_ports(const json_t *ports)
{
	static char text[512];
	const json_t *p;
	size_t i;

	*text = '\0';
	json_array_foreach(ports, i, p) {
		size_t len = strlen(text);

		snprintf(text + len, sizeof(text) - len, "%s%s %d %d %s", i ? ", " : "",
			 json_string_value(json_object_get(p, "protocol")),
			 (int)json_integer_value(json_object_get(p, "publishedPort")),
			 (int)json_integer_value(json_object_get(p, "targetPort")),
			 json_string_value(json_object_get(p, "publishMode")));
	}

	return text;
}

static void each_form_of_publish_is_read(void **state)
{
	static const struct {
		const char *text, *ports;
	} cases[] = {
		{ "8080:80", "tcp 8080 80 ingress" },
		{ "80", "tcp 0 80 ingress" },
		{ "53:53/udp", "udp 53 53 ingress" },
		{ "8000-8001:80-81", "tcp 8000 80 ingress, tcp 8001 81 ingress" },
		{ "published=8080,target=80", "tcp 8080 80 ingress" },
		{ "target=80,mode=host,protocol=udp", "udp 0 80 host" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *ports = json_array();
		struct err e = { 0 };

		if (service_add_published_ports(cases[i].text, ports, &e) < 0)
			fail_msg("%s: %s", cases[i].text, e.msg);
		assert_string_equal(format_ports(ports), cases[i].ports);
	}
}

static void an_invalid_publish_is_refused_with_the_reason(void **state)
{
	static const struct {
		const char *text, *why;
	} cases[] = {
		{ "localhost:8080:80", "neither an address nor a CIDR" },
		{ "8000-8002:80", "differ in length" },
		{ "published=8080", "target port is missing" },
		{ "target=80,mode=all", "neither ingress nor host" },
		{ "target=80,to=90", "the keys are" },
		{ "target=80,udp", "not KEY=VALUE" },
		{ "target=http", "container's port" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *ports = json_array();
		struct err e = { 0 };

		if (service_add_published_ports(cases[i].text, ports, &e) == 0)
			fail_msg("taken: %s", cases[i].text);
		if (!strstr(e.msg, cases[i].why))
			fail_msg("%s: \"%s\" does not say %s", cases[i].text, e.msg, cases[i].why);
	}
}

static void published_ports_are_removed_by_target_port(void **state)
{
	AUTO_JSON json_t *ports = json_array();
	struct err e;

	(void)state;
	assert_int_equal(service_add_published_ports("8080:80", ports, &e), 0);
	assert_int_equal(service_add_published_ports("9090:80", ports, &e), 0);
	assert_int_equal(service_add_published_ports("53:80/udp", ports, &e), 0);
	assert_int_equal(service_remove_published_ports("81", ports, &e), 0);
	assert_int_equal(service_remove_published_ports("80", ports, &e), 2);
	assert_string_equal(format_ports(ports), "udp 53 80 ingress");
	assert_true(service_remove_published_ports("8080:80", ports, &e) < 0);
}

/* ---- health --------------------------------------------------------------- */

static void a_health_check_url_is_parsed(void **state)
{
	static const struct {
		const char *text, *shown; /* NULL: rejected */
	} cases[] = {
		{ ":80/healthz", "http :80/healthz" },
		{ "80", "http :80/" },
		{ "example.com:8080/a?b=c:d", "http example.com:8080/a?b=c:d" },
		{ "http://example.com:80/", "http example.com:80/" },
		{ "https://example.com:443/", NULL },
		{ "/healthz", NULL },
		{ ":0/", NULL },
		{ "example.com/", NULL },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *health = json_object();
		AUTO_FREE char *text = NULL;
		struct err e = { 0 };
		int r = service_parse_health_http(cases[i].text, health, &e);

		if ((r == 0) != (cases[i].shown != NULL))
			fail_msg("%s: %d %s", cases[i].text, r, e.msg);
		text = r == 0 ? service_format_health(health) : NULL;
		if (text && strncmp(text, cases[i].shown, strlen(cases[i].shown)) != 0)
			fail_msg("%s: %s", cases[i].text, text);
	}
}

static void health_retries_must_be_numeric(void **state)
{
	static const char *const bad[] = { "3x", "1.5", "2 3", "0", "101", "-1", "" };
	AUTO_JSON json_t *health = json_object();
	const struct command_option o = { .name = "health-retries", .dest = health };

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(service_parse_health_option(&o, bad[i], NULL), -EINVAL);
	assert_int_equal(service_parse_health_option(&o, "100", NULL), 0);
	assert_int_equal(json_integer_value(json_object_get(health, "retries")), 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_form_of_publish_is_read),
		cmocka_unit_test(an_invalid_publish_is_refused_with_the_reason),
		cmocka_unit_test(published_ports_are_removed_by_target_port),
		cmocka_unit_test(a_health_check_url_is_parsed),
		cmocka_unit_test(health_retries_must_be_numeric),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
