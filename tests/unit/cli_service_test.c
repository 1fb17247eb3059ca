/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cli_service_test - published ports and filters of services, and connections of containers */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/print/subcommand-args.h"
#include "cli/services/drain.h"
#include "cli/services/service-filter.h"
#include "cli/services/service-options.h"
#include "cli/services/service-format.h"
#include "cli/oci-drain-wrapper.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "tests/unit/addresses.h"

/* ---- publish ------------------------------------------------------------------- */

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

/* ---- filters --------------------------------------------------------------------- */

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

/* ---- connections -------------------------------------------------------------------- */

static void received_datagrams_are_counted_for_both_families(void **state)
{
	static const char snmp[] =
		"Tcp: RtoAlgorithm\nTcp: 1\nUdp: InDatagrams NoPorts\nUdp: 42 7\n"
		"UdpLite: InDatagrams\nUdpLite: 9\n";

	(void)state;
	assert_int_equal(snmp_count_udp_datagrams(snmp, "Udp6InDatagrams   \t3\n"), 45);
	assert_int_equal(snmp_count_udp_datagrams("", ""), 0);
}

/* ---- stops -------------------------------------------------------------------------- */

static void a_runtimes_kill_and_start_are_recognized(void **state)
{
	static const struct {
		const char *line[10];
		const char *id;	     /* NULL: neither a kill nor a start */
		int signal, globals; /* 0: a real-time signal; -1: a start */
	} cases[] = {
		{ { "runc", "kill", "c1", "15" }, "c1", SIGTERM, 1 },
		{ { "runc", "--root", "/run/runc", "--log-format=json", "--log", "kill", "kill",
		    "c1", "SIGQUIT" },
		  "c1",
		  SIGQUIT,
		  6 },
		{ { "crun", "--systemd-cgroup", "kill", "--all", "c1" }, "c1", SIGTERM, 2 },
		{ { "runc", "kill", "c1", "RTMIN+3" }, "c1", 0, 1 },
		{ { "runc", "--root", "/run/runc", "start", "c1" }, "c1", -1, 3 },
		{ { "runc", "kill", "c1", "nosuch" }, NULL, 0, 0 },
		{ { "runc", "kill" }, NULL, 0, 0 },
		{ { "runc", "create", "kill" }, NULL, 0, 0 },
		{ { "runc", "--root" }, NULL, 0, 0 },
		{ { "runc" }, NULL, 0, 0 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const int signal = cases[i].signal < 0	  ? 0
				   : cases[i].signal == 0 ? SIGRTMIN + 3
							  : cases[i].signal;
		struct runtime_args k;
		int n = 0;

		while (cases[i].line[n])
			n++;
		assert_int_equal(runtime_args_parse(n, (char *const *)cases[i].line, &k),
				 cases[i].id != NULL);
		if (!cases[i].id)
			continue;
		assert_string_equal(k.id, cases[i].id);
		assert_int_equal(k.signal, signal);
		assert_int_equal(k.globals, cases[i].globals);
	}
}

static void only_the_containers_own_stop_signal_is_a_stop(void **state)
{
	AUTO_JSON json_t *podman = json_pack("{s:s}", "org.opencontainers.image.stopSignal", "28");
	AUTO_JSON json_t *docker = json_pack("{s:{s:s}}", "Config", "StopSignal", "SIGQUIT");
	AUTO_JSON json_t *plain = json_pack("{s:{s:s}}", "Config", "StopSignal", "");
	AUTO_JSON json_t *cri = json_pack("{s:s}", "io.kubernetes.cri.container-type", "container");
	AUTO_JSON json_t *pause = json_pack("{s:s}", "io.kubernetes.cri.container-type", "sandbox");

	(void)state;
	assert_true(runtime_is_stop_signal(SIGQUIT, cri, NULL));
	assert_false(runtime_is_stop_signal(SIGKILL, cri, NULL));
	assert_true(runtime_is_pod_container(cri));
	assert_false(runtime_is_pod_container(pause));
	assert_false(runtime_is_pod_container(podman));
	assert_true(runtime_is_stop_signal(SIGTERM, NULL, NULL));
	assert_false(runtime_is_stop_signal(SIGHUP, NULL, NULL));
	assert_true(runtime_is_stop_signal(SIGWINCH, podman, NULL));
	assert_false(runtime_is_stop_signal(SIGTERM, podman, NULL));
	assert_true(runtime_is_stop_signal(SIGQUIT, NULL, docker));
	assert_false(runtime_is_stop_signal(SIGTERM, NULL, docker));
	assert_true(runtime_is_stop_signal(SIGTERM, NULL, plain));
}

/* ---- health -------------------------------------------------------------------------- */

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
	const struct command_option o = { .name = "health-retries", .to = health };

	(void)state;
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(service_parse_health_option(&o, bad[i], NULL), -EINVAL);
	assert_int_equal(service_parse_health_option(&o, "100", NULL), 0);
	assert_int_equal(json_integer_value(json_object_get(health, "retries")), 100);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_form_of_publish_is_read),
		cmocka_unit_test(an_invalid_publish_is_refused_with_the_reason),
		cmocka_unit_test(published_ports_are_removed_by_target_port),
		cmocka_unit_test(filters_select_services_and_tasks_as_dockers_do),
		cmocka_unit_test(received_datagrams_are_counted_for_both_families),
		cmocka_unit_test(a_runtimes_kill_and_start_are_recognized),
		cmocka_unit_test(only_the_containers_own_stop_signal_is_a_stop),
		cmocka_unit_test(a_health_check_url_is_parsed),
		cmocka_unit_test(health_retries_must_be_numeric),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
