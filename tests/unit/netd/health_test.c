/* SPDX-License-Identifier: GPL-2.0-or-later */
/* health_test - health check settings, state transitions, and probes of real sockets */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "netd/services/health-probe.h"
#include "netd/model/service-health.h"
#include "tests/unit/addresses.h"

/* @json uses ' in place of ". */
static int read_health(const char *json, struct service_health *ret, struct err *e)
{
	AUTO_FREE char *text = strdup(json);
	AUTO_JSON json_t *doc = NULL;
	struct jnode root;

	for (char *c = text; *c; c++)
		*c = *c == '\'' ? '"' : *c;
	*e = (struct err){ 0 };
	assert_int_equal(jn_parse(text, strlen(text), &doc, e), 0);
	root = jn_root(doc);

	return service_health_read_config(&root, ret, e);
}

/* ---- settings ---------------------------------------------------------------- */

static void settings_round_trip_and_can_be_updated_individually(void **state)
{
	struct service_health h = { 0 }, back = { 0 };
	AUTO_JSON json_t *json = NULL;
	struct jnode root;
	struct err e;

	(void)state;
	assert_int_equal(read_health("{'type':'http','port':80,'path':'/healthz'}", &h, &e), 0);
	assert_true(service_health_is_enabled(&h));
	assert_int_equal(h.interval_ms, 10000);
	assert_int_equal(h.retries, 3);
	assert_int_equal(read_health("{'interval':500}", &h, &e), 0);
	assert_string_equal(h.path, "/healthz");
	assert_int_equal(h.interval_ms, 500);
	json = service_health_config_json(&h);
	root = jn_root(json);
	assert_int_equal(service_health_read_config(&root, &back, &e), 0);
	assert_memory_equal(&back, &h, sizeof(h));
	assert_int_equal(read_health("{}", &h, &e), 0);
	assert_true(service_health_is_enabled(&h));
	assert_int_equal(read_health("{'type':'none'}", &h, &e), 0);
	assert_int_equal(h.type, SERVICE_HEALTH_NONE);
}

static void invalid_settings_are_refused_with_the_reason(void **state)
{
	static const struct {
		const char *json, *why;
	} cases[] = {
		{ "{'type':'tcp'}", "port is missing" },
		{ "{'type':'exec','port':80}", "must be none, tcp or http" },
		{ "{'interval':500}", "has no health check" },
		{ "{'type':'http','port':80,'path':'healthz'}", "does not begin with '/'" },
		{ "{'type':'http','port':80,'path':'/a b'}", "write it as %20" },
		{ "{'type':'http','port':80,'host':'a\\r\\nb'}", "not ASCII" },
		{ "{'type':'tcp','port':80,'interval':1}", "interval" },
		{ "{'type':'tcp','port':80,'retries':0}", "retries" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct service_health h = { 0 };
		struct err e;

		assert_int_equal(read_health(cases[i].json, &h, &e), -EINVAL);
		if (!strstr(e.msg, cases[i].why))
			fail_msg("%s: \"%s\" does not say %s", cases[i].json, e.msg, cases[i].why);
		assert_int_equal(h.type, SERVICE_HEALTH_UNSET);
	}
}

/* ---- results ------------------------------------------------------------------- */

static void failures_count_consecutively_and_one_success_resets_them(void **state)
{
	const struct service_health h = { .type = SERVICE_HEALTH_TCP,
					  .interval_ms = 1000,
					  .start_period_ms = 5000,
					  .retries = 2 };
	struct service_health_history past = { .started_at = 100 };
	static const struct {
		int64_t at;
		bool answers;
		enum endpoint_health after;
	} steps[] = {
		{ 100, false, ENDPOINT_STARTING },    { 7099, false, ENDPOINT_STARTING },
		{ 7100, false, ENDPOINT_UNHEALTHY },  { 8000, true, ENDPOINT_HEALTHY },
		{ 9000, false, ENDPOINT_HEALTHY },    { 10000, true, ENDPOINT_HEALTHY },
		{ 11000, false, ENDPOINT_HEALTHY },   { 12000, false, ENDPOINT_UNHEALTHY },
		{ 13000, false, ENDPOINT_UNHEALTHY }, { 14000, true, ENDPOINT_HEALTHY },
	};
	enum endpoint_health now = ENDPOINT_STARTING;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		now = service_health_next_state(&h, &past, now, steps[i].answers, steps[i].at);
		if (now != steps[i].after)
			fail_msg("at %d: %d", (int)steps[i].at, now);
	}
}

static void a_starting_container_is_probed_more_often(void **state)
{
	const struct service_health h = { .type = SERVICE_HEALTH_TCP, .interval_ms = 10000 };
	const struct service_health fast = { .type = SERVICE_HEALTH_TCP, .interval_ms = 200 };
	const struct service_health_history past = { .started_at = 1000 };

	(void)state;
	assert_int_equal(service_health_next_check_delay(&h, &past, ENDPOINT_STARTING, 1000), 50);
	assert_int_equal(service_health_next_check_delay(&h, &past, ENDPOINT_STARTING, 3000), 500);
	assert_int_equal(service_health_next_check_delay(&h, &past, ENDPOINT_STARTING, 99000),
			 1000);
	assert_int_equal(service_health_next_check_delay(&fast, &past, ENDPOINT_STARTING, 99000),
			 200);
	assert_int_equal(service_health_next_check_delay(&h, &past, ENDPOINT_HEALTHY, 1000), 10000);
	assert_int_equal(service_health_next_check_delay(&h, &past, ENDPOINT_UNHEALTHY, 1000),
			 10000);
}

/* ---- checks ---------------------------------------------------------------------- */

static void the_http_status_is_parsed_as_soon_as_it_arrives(void **state)
{
	static const struct {
		const char *text;
		int status;
	} cases[] = {
		{ "", -EAGAIN },
		{ "HTTP/1.", -EAGAIN },
		{ "HTTP/1.1 20", -EAGAIN },
		{ "HTTP/1.1 200", 200 },
		{ "HTTP/1.0 503 Service Unavailable\r\n", 503 },
		{ "HTTP/1.1 999 ", -EBADMSG },
		{ "HTTP/1.1  200", -EBADMSG },
		{ "SSH-2.0-", -EBADMSG },
		{ "hello", -EBADMSG },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(health_probe_parse_http_status(cases[i].text,
								strlen(cases[i].text)),
				 cases[i].status);
}

struct lab {
	struct health_probe check; /* first */
	ev_io io;
	const char *answer;
	char why[64], request[512];
	bool done;
};

static void on_probe_done(struct health_probe *c, const char *why)
{
	struct lab *lab = (struct lab *)c;

	lab->done = true;
	snprintf(lab->why, sizeof(lab->why), "%s", why ? why : "");
}

static void serve(struct ev_loop *loop, ev_io *io, int events)
{
	struct lab *lab = io->data;
	AUTO_FD int fd = accept(io->fd, NULL, NULL);
	ssize_t n;

	(void)loop;
	(void)events;
	/* A tcp check closes the connection without sending a request. */
	n = recv(fd, lab->request, sizeof(lab->request) - 1, 0);
	lab->request[n > 0 ? n : 0] = '\0';
	if (n > 0)
		(void)send(fd, lab->answer, strlen(lab->answer), MSG_NOSIGNAL);
}

/* Probe a loopback port that responds with @answer; NULL means that the port is closed. */
static void check_port(struct lab *lab, enum service_health_type type, const char *answer)
{
	struct service_health h = { .type = type, .timeout_ms = 10000, .path = "/healthz" };
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	struct ev_loop *loop = ev_loop_new(0);
	const struct ip_addr ip = ip_of("127.0.0.1");
	AUTO_FD int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	socklen_t len = sizeof(at);

	*lab = (struct lab){ .check.done = on_probe_done, .answer = answer };
	assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
	h.port = ntohs(at.sin_port);
	if (answer) {
		assert_int_equal(listen(fd, 4), 0);
		ev_io_init(&lab->io, serve, fd, EV_READ);
		lab->io.data = lab;
		/*
		 * The check's event must be handled first, because serve() blocks on its request.
		 */
		ev_set_priority(&lab->io, EV_MINPRI);
		ev_io_start(loop, &lab->io);
	}
	assert_int_equal(health_probe_start(&lab->check, loop, &h, &ip, "lo"), 0);
	while (!lab->done)
		ev_run(loop, EVRUN_ONCE);
	ev_io_stop(loop, &lab->io);
	ev_loop_destroy(loop);
}

static void a_probe_reports_whether_a_port_responds(void **state)
{
	static const struct {
		enum service_health_type type;
		const char *answer, *why;
	} cases[] = {
		{ SERVICE_HEALTH_TCP, "", "" },
		{ SERVICE_HEALTH_TCP, NULL, "Connection refused" },
		{ SERVICE_HEALTH_HTTP, "HTTP/1.1 200 OK\r\n\r\nfine", "" },
		{ SERVICE_HEALTH_HTTP, "HTTP/1.1 302 Found\r\n\r\n", "" },
		{ SERVICE_HEALTH_HTTP, "HTTP/1.1 503 Busy\r\n\r\n", "HTTP status 503" },
		{ SERVICE_HEALTH_HTTP, "220 mail\r\n", "the response is not HTTP" },
		{ SERVICE_HEALTH_HTTP, "", "connection closed without a response" },
		{ SERVICE_HEALTH_HTTP, NULL, "Connection refused" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab lab;

		check_port(&lab, cases[i].type, cases[i].answer);
		assert_string_equal(lab.why, cases[i].why);
		if (cases[i].type == SERVICE_HEALTH_HTTP && cases[i].answer)
			assert_non_null(strstr(lab.request, "GET /healthz HTTP/1.1\r\n"
							    "Host: 127.0.0.1\r\n"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(settings_round_trip_and_can_be_updated_individually),
		cmocka_unit_test(invalid_settings_are_refused_with_the_reason),
		cmocka_unit_test(failures_count_consecutively_and_one_success_resets_them),
		cmocka_unit_test(a_starting_container_is_probed_more_often),
		cmocka_unit_test(the_http_status_is_parsed_as_soon_as_it_arrives),
		cmocka_unit_test(a_probe_reports_whether_a_port_responds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
