/* SPDX-License-Identifier: GPL-2.0-or-later */
/* metrics_test - the Prometheus metrics page, its HTTP server, and log output */
#include "lib/base/metrics.h"

#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <jansson.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/socket-activation.h"
#include "netd/node/config.h"
#include "netd/loop/log.h"
#include "netd/node/metrics-server.h"

#define PATIENCE_MS 20000

static struct err err;

struct numbers {
	uint64_t big;
	uint32_t small;
	uint16_t tiny;
	double part;
	bool yes;
};

static const struct numbers numbers = { 9007199254740991, 4294967295, 65535, 0.1, true };

static const struct metric table[] = {
	{ "t_big_total", NULL, "Much.", METRIC_COUNTER, METRIC_U64, offsetof(struct numbers, big) },
	{ "t_by", "size=\"small\"", "By size.", METRIC_GAUGE, METRIC_U32,
	  offsetof(struct numbers, small) },
	{ "t_by", "size=\"tiny\"", NULL, METRIC_GAUGE, METRIC_U16, offsetof(struct numbers, tiny) },
	{ "t_part", NULL, "Some.", METRIC_GAUGE, METRIC_DOUBLE, offsetof(struct numbers, part) },
	{ "t_yes", NULL, "If.", METRIC_GAUGE, METRIC_BOOL, offsetof(struct numbers, yes) },
	{ NULL },
};

static const char page[] = "# HELP t_big_total Much.\n"
			   "# TYPE t_big_total counter\n"
			   "t_big_total 9007199254740991\n"
			   "# HELP t_by By size.\n"
			   "# TYPE t_by gauge\n"
			   "t_by{size=\"small\"} 4294967295\n"
			   "t_by{size=\"tiny\"} 65535\n"
			   "# HELP t_part Some.\n"
			   "# TYPE t_part gauge\n"
			   "t_part 0.1\n"
			   "# HELP t_yes If.\n"
			   "# TYPE t_yes gauge\n"
			   "t_yes 1\n"
			   "# HELP t_age Of each.\n"
			   "# TYPE t_age gauge\n"
			   "t_age{node=\"a\"} 1.5\n"
			   "t_age{node=\"b\"} 2\n";

static void write_ages(void *ctx, struct metrics_page *p)
{
	const char *const *names = ctx;

	metrics_write_header(p, "t_age", METRIC_GAUGE, "Of each.");
	metrics_write_sample(p, "t_age", 1.5, "node=\"%s\"", names[0]);
	metrics_write_sample(p, "t_age", 2, "node=\"%s\"", names[1]);
}

static struct metrics *make(void)
{
	static const char *names[] = { "a", "b" };
	struct metrics *m = metrics_new();

	assert_non_null(m);
	metrics_register(m, table, &numbers);
	metrics_register_collector(m, write_ages, names);

	return m;
}

static void the_page_is_in_the_prometheus_text_format(void **state)
{
	struct metrics *m = make();
	AUTO_FREE char *text = NULL;
	size_t len;

	(void)state;
	text = metrics_render(m, &len);
	assert_string_equal(text, page);
	assert_int_equal(len, sizeof(page) - 1);
	metrics_free(m);
}

/* ---- HTTP ------------------------------------------------------------------ */

struct lab {
	char dir[64];
	struct config_metrics where;
	struct ev_loop *loop;
	struct metrics *metrics;
	struct metrics_server *server;
};

static int setup(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	snprintf(lab->dir, sizeof(lab->dir), "/tmp/heddle-metrics-XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	assert_true(asprintf(&lab->where.path, "%s/metrics.sock", lab->dir) > 0);
	lab->loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
	lab->metrics = make();
	assert_int_equal(metrics_server_open(lab->metrics, lab->loop, &lab->where, (gid_t)-1,
					     &lab->server, &err),
			 0);
	*state = lab;

	return 0;
}

static int teardown(void **state)
{
	struct lab *lab = *state;

	metrics_server_close(lab->server);
	metrics_free(lab->metrics);
	assert_int_equal(access(lab->where.path, F_OK), -1);
	assert_int_equal(rmdir(lab->dir), 0);
	ev_loop_destroy(lab->loop);
	free(lab->where.path);
	free(lab);

	return 0;
}

static int dial(const struct lab *lab)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	snprintf(addr.sun_path, sizeof(addr.sun_path), "%s", lab->where.path);
	assert_int_equal(connect(fd, (struct sockaddr *)&addr, sizeof(addr)), 0);

	return fd;
}

static void send_text(const struct lab *lab, int fd, const char *text)
{
	assert_int_equal(send(fd, text, strlen(text), MSG_NOSIGNAL), strlen(text));
	ev_run(lab->loop, EVRUN_NOWAIT);
}

/* Read until the connection is closed. */
static const char *read_response(const struct lab *lab, int fd)
{
	static char text[8192];
	int64_t deadline = clock_ms() + PATIENCE_MS;
	size_t len = 0;
	ssize_t n;

	do {
		ev_run(lab->loop, EVRUN_NOWAIT);
		n = recv(fd, text + len, sizeof(text) - 1 - len, 0);
		if (n > 0)
			len += (size_t)n;
	} while ((n > 0 || (n < 0 && errno == EAGAIN)) && clock_ms() < deadline);
	assert_true(clock_ms() < deadline);
	text[len] = '\0';
	close(fd);

	return text;
}

static void a_scraper_gets_the_page(void **state)
{
	const struct lab *lab = *state;
	int fd = dial(lab);
	const char *answer;

	send_text(lab, fd, "GET /met");
	send_text(lab, fd, "rics HTTP/1.1\r\nHost: x\r\n");
	send_text(lab, fd, "\r\n");
	answer = read_response(lab, fd);
	assert_int_equal(strncmp(answer, "HTTP/1.1 200 OK\r\n", 17), 0);
	assert_string_equal(strstr(answer, "\r\n\r\n") + 4, page);
}

static void a_post_request_gets_status_404(void **state)
{
	const struct lab *lab = *state;
	int fd = dial(lab);

	send_text(lab, fd, "POST /metrics HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
	assert_int_equal(strncmp(read_response(lab, fd), "HTTP/1.1 404 ", 13), 0);
}

/* libmicrohttpd 0.9 sends an error; 1.0 closes the connection without a response. */
static void the_request_size_is_limited(void **state)
{
	const struct lab *lab = *state;
	char line[16 * 1024 + 1];
	int fd = dial(lab);
	const char *answer;

	memset(line, 'x', sizeof(line) - 1);
	line[sizeof(line) - 1] = '\0';
	send_text(lab, fd, line);
	answer = read_response(lab, fd);
	assert_true(!*answer || strncmp(answer, "HTTP/1.1 4", 10) == 0);
}

/* ---- the log -------------------------------------------------------------------------- */

/* Capture what is written to stderr during the call. */
static const char *capture_log(enum log_format format, void (*fn)(void))
{
	static char text[4096];
	int ends[2], saved = dup(STDERR_FILENO);
	ssize_t n;

	assert_int_equal(pipe(ends), 0);
	assert_true(dup2(ends[1], STDERR_FILENO) >= 0);
	log_set_level_and_format(LOG_INFO, format);
	fn();
	log_set_level_and_format(LOG_INFO, LOG_TEXT);
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	close(saved);
	close(ends[1]);
	n = read(ends[0], text, sizeof(text) - 1);
	close(ends[0]);
	text[n > 0 ? n : 0] = '\0';

	return text;
}

static void log_two_lines(void)
{
	log_write(LOG_WARNING, "cluster", "node %s\n<0>forged: \"line\"", "b");
	log_write(LOG_DEBUG, "cluster", "not asked for");
}

static void a_line_break_in_a_log_message_is_escaped(void **state)
{
	AUTO_JSON json_t *line = NULL;
	const char *text;

	(void)state;
	assert_string_equal(capture_log(LOG_TEXT, log_two_lines),
			    "<4>cluster: node b\\x0a<0>forged: \"line\"\n");
	text = capture_log(LOG_JSON, log_two_lines);
	assert_ptr_equal(strchr(text, '\n'), text + strlen(text) - 1);
	line = json_loads(text, 0, NULL);
	assert_string_equal(json_string_value(json_object_get(line, "level")), "warning");
	assert_string_equal(json_string_value(json_object_get(line, "area")), "cluster");
	assert_string_equal(json_string_value(json_object_get(line, "msg")),
			    "node b\\x0a<0>forged: \"line\"");
	assert_true(json_is_number(json_object_get(line, "time")));
}

static struct log_ratelimit pace;

static void log_repeatedly(void)
{
	for (int i = 0; i < 1000; i++)
		log_ratelimited(&pace, LOG_INFO, "port", "a stranger");
	pace.next_ms = 0; /* LOG_RATELIMIT_MS later */
	log_ratelimited(&pace, LOG_INFO, "port", "a stranger");
}

static void repeated_log_lines_are_counted_and_not_written(void **state)
{
	(void)state;
	assert_string_equal(capture_log(LOG_TEXT, log_repeatedly),
			    "<6>port: a stranger\n"
			    "<6>port: suppressed 999 messages like the next one\n"
			    "<6>port: a stranger\n");
}

static void an_activated_socket_keeps_its_file(void **)
{
	char dir[] = "/tmp/heddle-metrics-XXXXXX", pid[16];
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	const struct config_metrics where = { .path = addr.sun_path };
	struct metrics_server *server;
	struct ev_loop *loop;
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	assert_non_null(mkdtemp(dir));
	snprintf(addr.sun_path, sizeof(addr.sun_path), "%s/metrics.sock", dir);
	assert_int_equal(bind(fd, (const struct sockaddr *)&addr, sizeof(addr)), 0);
	assert_int_equal(listen(fd, 1), 0);
	assert_int_equal(dup2(fd, SOCKET_ACTIVATION_FIRST_FD), SOCKET_ACTIVATION_FIRST_FD);
	if (fd != SOCKET_ACTIVATION_FIRST_FD)
		close(fd);
	snprintf(pid, sizeof(pid), "%d", getpid());
	assert_int_equal(setenv("LISTEN_PID", pid, 1) | setenv("LISTEN_FDS", "1", 1), 0);

	loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
	assert_int_equal(metrics_server_open(NULL, loop, &where, (gid_t)-1, &server, &err), 0);
	metrics_server_close(server);
	ev_loop_destroy(loop);
	assert_int_equal(unlink(addr.sun_path), 0);
	assert_int_equal(rmdir(dir), 0);
}

static void a_name_cannot_leave_its_label(void **)
{
	char *text = metrics_format_labels(
		(const char *const[]){ "name", "a\"} 1\nb\\", "id", "", nullptr });

	assert_string_equal(text, "name=\"a\\\"} 1\\\\nb\\\\\",id=\"\"");
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_page_is_in_the_prometheus_text_format),
		cmocka_unit_test(a_name_cannot_leave_its_label),
		cmocka_unit_test_setup_teardown(a_scraper_gets_the_page, setup, teardown),
		cmocka_unit_test_setup_teardown(a_post_request_gets_status_404, setup, teardown),
		cmocka_unit_test_setup_teardown(the_request_size_is_limited, setup, teardown),
		cmocka_unit_test(a_line_break_in_a_log_message_is_escaped),
		cmocka_unit_test(repeated_log_lines_are_counted_and_not_written),
		cmocka_unit_test(an_activated_socket_keeps_its_file),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
