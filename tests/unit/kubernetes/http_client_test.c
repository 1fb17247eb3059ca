/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * http_client_test - the Kubernetes API client: chunked lists, watch events, outages and expired
 * resource versions
 */
#include "kubernetes/api/http-client.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ev.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "tests/unit/lab.h"

/* ---- scripted server: one response per connection -------------------------- */

struct answer {
	const char *path; /* expected prefix of the request */
	int status;
	const char *body;
	const char *header; /* NULL: only the default headers */
};

struct lab {
	struct ev_loop *loop;
	struct api *api;
	ev_io io;
	ev_timer late;
	char url[64], token[32];
	const struct answer *next;
	char said[1024]; /* log of the watch callbacks */
	int wanted;	 /* stop the loop after this many list or response callbacks */
	int result;
};

static void lab_serve(struct ev_loop *loop, ev_io *w, int events)
{
	struct lab *l = w->data;
	int fd = accept(w->fd, NULL, NULL);
	char head[4096], text[4096];
	ssize_t n = read(fd, head, sizeof(head) - 1);

	(void)loop;
	(void)events;
	assert_true(n > 0);
	head[n] = '\0';
	assert_non_null(strstr(head, "Authorization: Bearer secret\r\n"));
	/* Version checks run beside the watch, in any order.  This response passes them. */
	if (strstr(head, "?limit=1 ")) {
		dprintf(fd, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{}");
		close(fd);
		return;
	}
	assert_non_null(l->next->path);
	if (strncmp(head, l->next->path, strlen(l->next->path)) != 0)
		fail_msg("asked %.200s, not %s", head, l->next->path);
	snprintf(text, sizeof(text),
		 "HTTP/1.1 %d So\r\nContent-Length: %zu\r\nConnection: close\r\n%s\r\n%s",
		 l->next->status, strlen(l->next->body), l->next->header ?: "", l->next->body);
	assert_true(write(fd, text, strlen(text)) > 0);
	close(fd);
	l->next++;
}

static void log_event(struct lab *l, const char *what, const char *space, const char *name)
{
	size_t len = strlen(l->said);

	snprintf(l->said + len, sizeof(l->said) - len, "%s%s%s%s ", what, space, *space ? "/" : "",
		 name);
}

static void on_put(void *ctx, json_t *object)
{
	log_event(ctx, "+", api_object_namespace(object), api_object_name(object));
}

static void on_delete(void *ctx, const char *space, const char *name)
{
	log_event(ctx, "-", space, name);
}

static void on_unreadable(void *ctx, const char *space, const char *name)
{
	log_event(ctx, "?", space, name);
}

static void on_list_complete(void *ctx)
{
	struct lab *l = ctx;

	log_event(l, "whole", "", "");
	if (--l->wanted == 0)
		ev_break(l->loop, EVBREAK_ALL);
}

static const struct api_watch_handlers follower = { .updated = on_put,
						    .deleted = on_delete,
						    .unreadable = on_unreadable,
						    .synced = on_list_complete };

static void on_late(struct ev_loop *loop, ev_timer *t, int events)
{
	(void)loop;
	(void)events;
	fail_msg("nothing more came after: %s", ((struct lab *)t->data)->said);
}

static void lab_start(struct lab *l, const struct answer *script)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(at);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), token;

	l->loop = ev_loop_new(EVFLAG_NOENV);
	l->next = script;
	assert_int_equal(bind(fd, (struct sockaddr *)&at, len), 0);
	assert_int_equal(listen(fd, 8), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
	snprintf(l->url, sizeof(l->url), "http://127.0.0.1:%d", ntohs(at.sin_port));
	strcpy(l->token, "/tmp/heddle-token-XXXXXX");
	token = mkstemp(l->token);
	assert_int_equal(write(token, "secret\n", 7), 7);
	close(token);
	ev_io_init(&l->io, lab_serve, fd, EV_READ);
	ev_timer_init(&l->late, on_late, 120., 0.);
	l->io.data = l->late.data = l;
	ev_io_start(l->loop, &l->io);
	ev_timer_start(l->loop, &l->late);
	assert_int_equal(api_client_new(l->loop,
					&(struct api_server){ .url = l->url,
							      .token_file = l->token },
					&l->api, NULL),
			 0);
}

static void lab_stop(struct lab *l)
{
	api_client_free(l->api);
	close(l->io.fd);
	unlink(l->token);
	ev_loop_destroy(l->loop);
}

/* ---- tests ------------------------------------------------------------------------------ */

#define POD(name, version)                                                                         \
	"{\"metadata\":{\"namespace\":\"s\",\"name\":\"" name "\",\"resourceVersion\":\"" version  \
	"\"}}"
#define EVENT(type, object) "{\"type\":\"" type "\",\"object\":" object "}\n"

static void the_watch_delivers_lists_and_events(void **state)
{
	static const struct answer script[] = {
		{ "GET /pods?limit=500 ", 503, "{\"message\":\"starting\"}" },
		{ "GET /pods?limit=500 ", 200,
		  "{\"metadata\":{\"continue\":\"a=b\"},\"items\":[" POD("one", "1") "]}" },
		{ "GET /pods?limit=500&continue=a%3Db ", 200,
		  "{\"metadata\":{\"resourceVersion\":\"5\"},\"items\":[" POD("two", "2") "]}" },
		{ "GET "
		  "/pods?watch=1&allowWatchBookmarks=true&timeoutSeconds=300&resourceVersion=5 ",
		  200,
		  EVENT("ADDED", POD("three", "6")) EVENT("DELETED", POD("one", "7"))
			  EVENT("BOOKMARK", "{\"metadata\":{\"resourceVersion\":\"9\"}}") },
		{ "GET "
		  "/pods?watch=1&allowWatchBookmarks=true&timeoutSeconds=300&resourceVersion=9 ",
		  200, EVENT("ERROR", "{\"code\":410}") },
		/* Objects deleted or created in the meantime show up in the next list. */
		{ "GET /pods?limit=500 ", 200,
		  "{\"metadata\":{\"resourceVersion\":\"20\"},\"items\":[" POD("two", "2") "," POD(
			  "three", "11") "," POD("four", "12") "]}" },
		{ 0 },
	};
	struct lab l = { .wanted = 2 };

	(void)lab_nl(state);
	lab_start(&l, script);
	api_list_and_watch(l.api, "/pods", &follower, &l);
	ev_run(l.loop, 0);
	assert_string_equal(l.said, "+s/one +s/two whole +s/three -s/one +s/three +s/four whole ");
	assert_int_equal(api_counters(l.api)->failed, 1);
	lab_stop(&l);
}

/* The response to another request is compared with the store, and never changes it. */
static void has_seen_compares_a_response_with_the_store(void **state)
{
	static const struct answer script[] = {
		{ "GET /pods?limit=500 ", 200,
		  "{\"metadata\":{\"resourceVersion\":\"5\"},\"items\":[" POD("one", "1") "]}" },
		{ "GET /pods?watch=1", 200,
		  EVENT("ADDED", POD("two", "8")) EVENT("DELETED", POD("two", "9"))
			  EVENT("ADDED", POD("two", "10")) EVENT("MODIFIED", POD("two", "11"))
				  EVENT("ERROR", "{\"code\":410}") },
		{ "GET /pods?limit=500 ", 200,
		  "{\"metadata\":{\"resourceVersion\":\"20\"},\"items\":[" POD("two", "11") "]}" },
		{ 0 },
	};
	AUTO_JSON json_t *two = json_loads("{\"items\":[" POD("two", "10") "]}", 0, NULL);
	struct lab l = { .wanted = 1 };

	(void)lab_nl(state);
	lab_start(&l, script);
	api_list_and_watch(l.api, "/pods", &follower, &l);
	ev_run(l.loop, 0);
	assert_false(api_watch_has_caught_up(l.api, "/pods", two));
	assert_string_equal(l.said, "+s/one whole ");
	l.wanted = 1;
	ev_run(l.loop, 0);
	assert_true(api_watch_has_caught_up(l.api, "/pods", two));
	assert_string_equal(l.said, "+s/one whole +s/two -s/two +s/two +s/two -s/one whole ");
	lab_stop(&l);
}

#define LIST	"GET /pods?limit=500 "
#define CHANGES "GET /pods?watch=1&allowWatchBookmarks=true&timeoutSeconds=300&resourceVersion="
/* An object with extra content, which any user can write. */
#define POD_WITH(name, version, more)                                                              \
	"{\"metadata\":{\"annotations\":" more ",\"namespace\":\"s\",\"name\":\"" name             \
	"\",\"resourceVersion\":\"" version "\"}}"
#define UNREADABLE "{\"a\":1e999}"

static void watch_script(const struct answer *script, int wholes, const char *said)
{
	struct lab l = { .wanted = wholes };

	lab_start(&l, script);
	api_list_and_watch(l.api, "/pods", &follower, &l);
	ev_run(l.loop, 0);
	assert_string_equal(l.said, said);
	assert_null(l.next->path);
	lab_stop(&l);
}

static void an_unusual_object_does_not_affect_the_others(void **state)
{
	static const struct answer script[] = {
		/* Everything that the API server lets users write must be parsable. */
		{ LIST, 200,
		  "{\"items\":[" POD_WITH("one", "1", "{\"a\":\"\\u0000]}\\\\\"}") "," POD_WITH(
			  "two", "2", "{\"\\u0000\":1}") "],\"metadata\":{\"resourceVersion\":"
							 "\"5\"}}" },
		{ CHANGES "5 ", 200,
		  EVENT("ADDED", POD_WITH("three", "6", "{\"\\u0000\":\"\\u0000\"}"))
			  EVENT("MODIFIED", POD_WITH("one", "7", UNREADABLE)) },
		/* The watch goes on after an unreadable object, which is reported once. */
		{ CHANGES "7 ", 200, EVENT("ERROR", "{\"code\":410}") },
		{ LIST, 200,
		  "{\"metadata\":{\"resourceVersion\":\"9\"},\"items\":[" POD_WITH(
			  "one", "7", UNREADABLE) "," POD_WITH("new", "8",
							       UNREADABLE) "," POD("three",
										   "6") "]}" },
		{ 0 },
	};

	(void)lab_nl(state);
	watch_script(script, 2, "+s/one +s/two whole +s/three ?s/one ?s/new -s/two whole ");
}

static void the_client_waits_the_requested_delay_after_an_error(void **state)
{
	static const char list[] = "{\"metadata\":{\"resourceVersion\":\"5\"},\"items\":[]}";
	static const struct answer script[] = {
		{ LIST, 429, "{}", "Retry-After: 1\r\n" },
		{ LIST, 200, list },
		{ CHANGES "5 ", 200,
		  EVENT("ERROR", "{\"code\":429,\"details\":{\"retryAfterSeconds\":1}}") },
		{ LIST, 200, list },
		{ 0 },
	};
	struct lab l = { .wanted = 1 };
	double began;

	(void)lab_nl(state);
	lab_start(&l, script);
	began = ev_now(l.loop);
	api_list_and_watch(l.api, "/pods", &follower, &l);
	ev_run(l.loop, 0);
	assert_true(ev_now(l.loop) - began >= 1);
	began = ev_now(l.loop);
	l.wanted = 1;
	ev_run(l.loop, 0);
	assert_true(ev_now(l.loop) - began >= 1.5);
	lab_stop(&l);
}

static void on_any_response(void *ctx, int, json_t *, const struct err *)
{
	ev_break(((struct lab *)ctx)->loop, EVBREAK_ALL);
}

/* Return: whether the request went to the proxy, which the script plays, instead of to ::1. */
static bool uses_proxy(const char *no_proxy)
{
	static const struct answer script[] = { { "GET http://[::1]:1/pods ", 200, "{}" }, { 0 } };
	struct lab l = { .wanted = 1 };

	lab_start(&l, script);
	api_client_free(l.api);
	setenv("http_proxy", l.url, 1);
	setenv("no_proxy", no_proxy, 1);
	assert_int_equal(api_client_new(l.loop,
					&(struct api_server){ .url = "http://[::1]:1",
							      .token_file = l.token },
					&l.api, NULL),
			 0);
	api_send_json_request(l.api, "GET", "/pods", NULL, on_any_response, &l);
	ev_run(l.loop, 0);
	unsetenv("http_proxy");
	unsetenv("no_proxy");
	lab_stop(&l);

	return l.next != script;
}

static void no_proxy_may_have_an_ipv6_range(void **state)
{
	(void)lab_nl(state);
	assert_true(uses_proxy("10.96.0.0/12,fd00::/64"));
	assert_false(uses_proxy("10.96.0.0/12, ::/112,.svc"));
}

/* ---- a long list ---------------------------------------------------------------------------- */

#define LONG_PODS 80
#define LONG_POD  (1 << 20) /* bytes of an annotation */

static void write_all(int fd, const char *text, size_t len)
{
	for (ssize_t n; len > 0; text += n, len -= (size_t)n) {
		n = write(fd, text, len);
		if (n <= 0)
			_exit(1);
	}
}

/* Runs in a child process, because it blocks on the reader. */
static void serve_long_list(int listener)
{
	int fd = accept(listener, NULL, NULL);
	char *filler = malloc(LONG_POD), text[4096];

	if (!filler || read(fd, text, sizeof(text)) <= 0)
		_exit(1);
	memset(filler, 'x', LONG_POD);
	strcpy(text, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
		     "{\"metadata\":{\"resourceVersion\":\"5\"},\"items\":[");
	write_all(fd, text, strlen(text));
	for (int i = 0; i < LONG_PODS; i++) {
		snprintf(text, sizeof(text),
			 "%s{\"metadata\":{\"name\":\"p%d\",\"annotations\":{\"a\":\"",
			 i > 0 ? "," : "", i);
		write_all(fd, text, strlen(text));
		write_all(fd, filler, LONG_POD);
		write_all(fd, "\"}}}", 4);
	}
	write_all(fd, "]}", 2);
	_exit(0);
}

static void a_list_of_any_length_needs_the_memory_of_one_object(void **state)
{
	struct lab l = { .wanted = 1 };
	struct rusage before, after;
	pid_t server;

	(void)lab_nl(state);
	lab_start(&l, NULL);
	ev_io_stop(l.loop, &l.io);
	server = fork();
	if (server == 0)
		serve_long_list(l.io.fd);
	getrusage(RUSAGE_SELF, &before);
	api_list_and_watch(l.api, "/pods", &follower, &l);
	ev_run(l.loop, 0);
	getrusage(RUSAGE_SELF, &after);
	assert_int_equal(api_counters(l.api)->events, LONG_PODS);
#ifndef __SANITIZE_ADDRESS__ /* it retains freed memory */
	assert_in_range(after.ru_maxrss - before.ru_maxrss, 0, 16 * LONG_POD / 1024);
#endif
	assert_int_equal(waitpid(server, NULL, 0), server);
	lab_stop(&l);
}

static void on_response(void *ctx, int r, json_t *answer, const struct err *e)
{
	struct lab *l = ctx;

	l->result = r;
	snprintf(l->said, sizeof(l->said), "%s", r < 0 ? e->msg : api_object_name(answer));
	ev_break(l->loop, EVBREAK_ALL);
}

static void lab_send(const struct answer *script, int r, const char *said)
{
	struct lab l = { 0 };

	lab_start(&l, script);
	api_send_json_request(l.api, "POST", "/secrets", NULL, on_response, &l);
	ev_run(l.loop, 0);
	assert_int_equal(l.result, r);
	assert_non_null(strstr(l.said, said));
	lab_stop(&l);
}

static void http_statuses_map_to_errnos(void **state)
{
	(void)lab_nl(state);
	lab_send((const struct answer[]){ { "POST /secrets ", 201, POD("one", "1") }, { 0 } }, 0,
		 "one");
	lab_send(
		(const struct answer[]){
			{ "POST ", 409, "{\"reason\":\"AlreadyExists\",\"message\":\"is there\"}" },
			{ 0 } },
		-EEXIST, "POST /secrets: HTTP status 409: is there");
	lab_send((const struct answer[]){ { "POST ", 409, "{\"reason\":\"Conflict\"}" }, { 0 } },
		 -ESTALE, "409");
	lab_send((const struct answer[]){ { "POST ", 403, "no JSON" }, { 0 } }, -EACCES, "403");
	lab_send((const struct answer[]){ { "POST ", 500, "" }, { 0 } }, -EAGAIN, "500");
}

/* The loopback interface is up. */
static int setup(void **state)
{
	int r = lab_setup_route(state);

	if (r == 0 && *state)
		r = system("ip link set lo up") == 0 ? 0 : -1;

	return r;
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(no_proxy_may_have_an_ipv6_range, setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(the_watch_delivers_lists_and_events, setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(has_seen_compares_a_response_with_the_store, setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(http_statuses_map_to_errnos, setup, lab_teardown),
		cmocka_unit_test_setup_teardown(an_unusual_object_does_not_affect_the_others, setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(the_client_waits_the_requested_delay_after_an_error,
						setup, lab_teardown),
		cmocka_unit_test_setup_teardown(a_list_of_any_length_needs_the_memory_of_one_object,
						setup, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
