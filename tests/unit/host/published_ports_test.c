/* SPDX-License-Identifier: GPL-2.0-or-later */
/* published_ports_test - automatic allocation of host ports, on the loopback interface */
#include "host/attachments/published-ports.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "tests/unit/cache_lab.h"

static int choose_host_ports(const struct lab *lab, const char *text, struct port_spec *spec,
			     struct host_ports *ret, struct err *e)
{
	assert_int_equal(port_spec_parse(text, spec, NULL), 0);

	return host_ports_allocate(&lab->host_conf, spec, 1, ret, e);
}

/*
 * Cache an engine's attachment that publishes @count ports from @port at @host_ip, without a process
 * listening on them.  It has no namespace, so it is not known to be dead.
 */
static void publish(const struct lab *lab, const char *host_ip, int port, int count)
{
	json_t *mappings = json_array();
	AUTO(cache_entry_clear)
	struct cache_entry entry = {
		.network = strdup("n"),
		.container_id = strdup("c"),
		.ifname = strdup("eth0"),
		.netns_path = strdup(""),
		.add_conflist = json_object(),
		.result = json_object(),
		.capability_args = json_pack("{s:o}", "portMappings", mappings),
	};

	for (int i = 0; i < count; i++)
		json_array_append_new(mappings,
				      json_pack("{s:s, s:i, s:i}", "HostIP", host_ip, "HostPort",
						port + i, "ContainerPort", 80));
	assert_int_equal(cache_write_attachment(&lab->host_conf, &entry, NULL), 0);
}

/* Find two consecutive free ports. */
static int find_free_port_pair(const struct lab *lab)
{
	for (int port = 20000; port < 60000; port += 2) {
		AUTO(host_ports_release) struct host_ports p = { 0 }, q = { 0 };
		struct port_spec a, b;
		char text[64];

		snprintf(text, sizeof(text), "127.0.0.1:%d-%d:80", port, port + 1);
		if (choose_host_ports(lab, text, &a, &p, NULL) == 0 &&
		    p.items[0].host_port == port && choose_host_ports(lab, text, &b, &q, NULL) == 0)
			return port;
	}
	fail_msg("no two ports are free");

	return 0;
}

static void a_fixed_host_port_is_not_changed(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 };
	AUTO_JSON json_t *want = NULL;
	struct port_spec spec;

	assert_int_equal(choose_host_ports(lab, "8080-8081:80-81/udp", &spec, &p, NULL), 0);
	want = json_loads("[{\"hostPort\":8080,\"containerPort\":80,\"protocol\":\"udp\"},"
			  "{\"hostPort\":8081,\"containerPort\":81,\"protocol\":\"udp\"}]",
			  0, NULL);
	assert_true(json_equal(p.mappings, want));
	assert_int_equal(p.items[0].reserving_fd, -1);
}

static void a_chosen_host_port_is_reserved_until_its_release(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports first = { 0 }, second = { 0 };
	struct port_spec a, b;
	char text[64];

	assert_int_equal(choose_host_ports(lab, "127.0.0.1::80", &a, &first, NULL), 0);
	assert_true(first.items[0].host_port > 0);
	/* A range that starts at the reserved port skips it. */
	snprintf(text, sizeof(text), "127.0.0.1:%d-%d:80", first.items[0].host_port,
		 first.items[0].host_port + 200);
	assert_int_equal(choose_host_ports(lab, text, &b, &second, NULL), 0);
	assert_true(second.items[0].host_port > first.items[0].host_port);
}

static void each_mapping_gets_a_distinct_host_port(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 };
	struct port_spec spec;

	assert_int_equal(choose_host_ports(lab, "127.0.0.1::80-99", &spec, &p, NULL), 0);
	assert_int_equal(p.count, 20);
	for (size_t i = 0; i < p.count; i++) {
		for (size_t k = 0; k < i; k++)
			assert_int_not_equal(p.items[i].host_port, p.items[k].host_port);
	}
}

static void a_published_port_is_skipped(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 };
	int port = find_free_port_pair(lab);
	struct port_spec spec;
	char text[64];

	publish(lab, "", port, 1);
	snprintf(text, sizeof(text), "127.0.0.1:%d-%d:80", port, port + 1);
	assert_int_equal(choose_host_ports(lab, text, &spec, &p, NULL), 0);
	assert_int_equal(p.items[0].host_port, port + 1);
}

static void a_range_is_searched_to_its_end(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 };
	int port = find_free_port_pair(lab);
	struct port_spec spec;
	char text[64];

	publish(lab, "", port - 300, 300);
	snprintf(text, sizeof(text), "127.0.0.1:%d-%d:80", port - 300, port);
	assert_int_equal(choose_host_ports(lab, text, &spec, &p, NULL), 0);
	assert_int_equal(p.items[0].host_port, port);
}

static void a_port_that_is_published_at_another_address_is_free(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 };
	int port = find_free_port_pair(lab);
	struct port_spec spec;
	char text[64];

	publish(lab, "127.0.0.2", port, 1);
	snprintf(text, sizeof(text), "127.0.0.1:%d-%d:80", port, port + 1);
	assert_int_equal(choose_host_ports(lab, text, &spec, &p, NULL), 0);
	assert_int_equal(p.items[0].host_port, port);
}

static void a_range_without_a_free_port_is_an_error(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 }, q = { 0 }, none = { 0 };
	int port = find_free_port_pair(lab);
	struct port_spec a, b, c;
	struct err e = { 0 };
	char text[64];

	snprintf(text, sizeof(text), "127.0.0.1:%d-%d:80", port, port + 1);
	assert_int_equal(choose_host_ports(lab, text, &a, &p, NULL), 0);
	assert_int_equal(choose_host_ports(lab, text, &b, &q, NULL), 0);
	assert_int_equal(choose_host_ports(lab, text, &c, &none, &e), -EADDRINUSE);
	assert_non_null(strstr(e.msg, "is in use"));
	assert_null(none.items);
}

static void an_address_that_the_host_does_not_have_is_an_error(void **state)
{
	const struct lab *lab = *state;
	AUTO(host_ports_release) struct host_ports p = { 0 };
	struct port_spec spec;
	struct err e = { 0 };

	/* A documentation address (RFC 5737), which no host has. */
	assert_int_equal(choose_host_ports(lab, "192.0.2.1::80", &spec, &p, &e), -EADDRNOTAVAIL);
	assert_non_null(strstr(e.msg, "choose a port of the host"));
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, lab_setup, lab_teardown)
	const struct CMUnitTest tests[] = {
		TEST(a_fixed_host_port_is_not_changed),
		TEST(a_chosen_host_port_is_reserved_until_its_release),
		TEST(each_mapping_gets_a_distinct_host_port),
		TEST(a_published_port_is_skipped),
		TEST(a_range_is_searched_to_its_end),
		TEST(a_port_that_is_published_at_another_address_is_free),
		TEST(a_range_without_a_free_port_is_an_error),
		TEST(an_address_that_the_host_does_not_have_is_an_error),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
