/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The store of followed objects against an API server that delays, reorders, truncates and expires
 * its responses, all chosen by a seed.  The store never goes back to an older version, is as current as
 * api_watch_has_caught_up() claims, and ends equal to the server's state.
 *
 * SEED=N runs one seed, SEEDS=N the first N.  The clock and the client's jitter are simulated, so
 * a seed repeats its history.  TRACE=1 prints the requests and the changes of the store.
 */
#include "kubernetes/api/http-client.h"

#include <arpa/inet.h>
#include <ev.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "tests/unit/lab.h"
#include "tests/unit/seeds.h"

#define OBJECTS	  6
#define CHUNK	  3   /* names that one chunk of a list covers */
#define STEPS	  120 /* per simulated run */
#define CONNS	  64
#define SEEDS	  SEED_COUNT(200)
#define TURN_MS	  7
#define END_STEPS 5000 /* after the last fault, for the store to catch up */
#define TURNS	  6    /* event loop iterations per step: enough to connect and send */

struct conn {
	int fd;		/* -1: unused */
	bool requested; /* the request has been read */
	bool watch;
	bool is_frozen; /* it stays open and sends nothing */
	int sent;	/* watch: the last version that it has delivered */
	char *response; /* computed when the request arrived, and not sent yet */
	int64_t due_ms; /* the response is not sent before */
};

struct history {
	unsigned int seed, random;
	struct api *api;
	int listener, step;
	int list_ms; /* how long the server takes for a list */
	struct conn conns[CONNS];
	/* The server: states[v][i] is the resourceVersion of object i at version v; 0: absent. */
	int states[STEPS + 2][OBJECTS], version, compacted;
	/* The client. */
	int store[OBJECTS], newest[OBJECTS], gets;
	bool whole;
	json_t *responses; /* to GETs beside the watch, until the store has caught up with them */
};

static int pick(struct history *h, int n)
{
	return rand_r(&h->random) % n;
}

static bool is_faulty(struct history *h, int one_in)
{
	return h->step < STEPS && pick(h, one_in) == 0;
}

/* ---- simulated time and jitter, also for libev and libcurl ---------------------------------- */

static int64_t now_ms;
static unsigned int jitter_state;
static bool tracing;

__attribute__((visibility("default"))) int clock_gettime(clockid_t, struct timespec *t)
{
	*t = (struct timespec){ .tv_sec = now_ms / 1000, .tv_nsec = now_ms % 1000 * 1000000 };

	return 0;
}

__attribute__((visibility("default"))) int gettimeofday(struct timeval *t, void *)
{
	*t = (struct timeval){ .tv_sec = now_ms / 1000, .tv_usec = now_ms % 1000 * 1000 };

	return 0;
}

uint32_t randombytes_uniform(const uint32_t n)
{
	return (uint32_t)rand_r(&jitter_state) % n;
}

/* ---- the server ----------------------------------------------------------------------------- */

static json_t *object_new(int i, int version)
{
	char name[16], text[16];

	snprintf(name, sizeof(name), "%d", i);
	snprintf(text, sizeof(text), "%d", version);

	return json_pack("{s:{s:s, s:s}}", "metadata", "name", name, "resourceVersion", text);
}

static void change_object(struct history *h)
{
	const int i = pick(h, OBJECTS);
	int *state = h->states[++h->version];

	memcpy(state, h->states[h->version - 1], sizeof(h->states[0]));
	state[i] = state[i] && pick(h, 3) ? 0 : h->version;
}

/* The objects @first to @end - 1 of a snapshot. */
static char *list_response(const struct history *h, int version, int first, int end)
{
	AUTO_JSON json_t *items = json_array();
	AUTO_FREE char *text = NULL;
	char token[32] = "";

	for (int i = first; i < end; i++)
		if (h->states[version][i])
			json_array_append_new(items, object_new(i, h->states[version][i]));
	if (end < OBJECTS)
		snprintf(token, sizeof(token), "%d", version * OBJECTS + end);
	text = json_dumps(items, JSON_COMPACT);

	return xasprintf("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"metadata\":{"
			 "\"resourceVersion\":\"%d\",\"continue\":\"%s\"},\"items\":%s}",
			 version, token, text);
}

static char *error_response(int status)
{
	return xasprintf("HTTP/1.1 %d Error\r\nConnection: close\r\n\r\n{}", status);
}

static int parameter(const char *request, const char *name)
{
	const char *at = strstr(request, name);

	return at ? (int)strtol(at + strlen(name), NULL, 10) : -1;
}

static void read_request(struct history *h, struct conn *c)
{
	char request[2048] = "";
	int token;

	if (recv(c->fd, request, sizeof(request) - 1, MSG_DONTWAIT) <= 0)
		return;
	c->requested = true;
	if (tracing)
		printf("%u %d: %.*s\n", h->seed, h->step, (int)strcspn(request, "\r"), request);
	token = parameter(request, "continue=");
	c->sent = parameter(request, "resourceVersion=");
	c->due_ms = now_ms + (c->sent < 0 ? h->list_ms : 0);
	if (is_faulty(h, 12)) {
		c->response = error_response(pick(h, 2) ? 503 : 403);
	} else if (c->sent >= 0) {
		c->watch = true;
		c->response = xstrdup("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n");
	} else if (!strstr(request, "limit=")) {
		c->response = list_response(h, h->version, 0, OBJECTS);
	} else if (token < 0) {
		c->response = list_response(h, h->version, 0, CHUNK);
	} else if (token / OBJECTS < h->compacted) {
		c->response = error_response(410);
	} else {
		c->response = list_response(h, token / OBJECTS, token % OBJECTS, OBJECTS);
	}
}

static void close_conn(struct conn *c)
{
	close(c->fd);
	free(c->response);
	*c = (struct conn){ .fd = -1 };
}

/* Return: whether all of @text was sent.  Otherwise the connection is closed. */
static bool send_text(struct history *h, struct conn *c, const char *text, int one_in)
{
	const size_t all = strlen(text);
	const int on = 1;
	/* Mostly near the end, where the client has already seen some objects. */
	const size_t len = is_faulty(h, one_in) ? all - 1 - (size_t)pick(h, (int)all / 4) : all;

	/* Nagle's algorithm would wait for the kernel's real timers. */
	setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	if (send(c->fd, text, len, MSG_NOSIGNAL) == (ssize_t)all)
		return true;
	close_conn(c);

	return false;
}

static void send_event(struct history *h, struct conn *c)
{
	AUTO_JSON json_t *object = NULL;
	AUTO_FREE char *text = NULL, *line = NULL;
	const int *old = h->states[c->sent], *new = h->states[c->sent + 1];
	int i = 0;

	if (c->sent < h->compacted) {
		if (send_text(h, c, "{\"type\":\"ERROR\",\"object\":{\"code\":410}}\n", 10))
			close_conn(c);
		return;
	}
	while (old[i] == new[i])
		i++;
	object = object_new(i, ++c->sent);
	text = json_dumps(object, JSON_COMPACT);
	line = xasprintf("{\"type\":\"%s\",\"object\":%s}\n",
			 !new[i]  ? "DELETED"
			 : old[i] ? "MODIFIED"
				  : "ADDED",
			 text);
	(void)send_text(h, c, line, 15);
}

static void serve(struct history *h)
{
	bool pending = true;

	for (struct conn *c = h->conns; c < h->conns + CONNS; c++) {
		if (c->fd < 0 && pending) {
			c->fd = accept4(h->listener, NULL, NULL, SOCK_CLOEXEC);
			pending = c->fd >= 0;
		}
		if (c->fd >= 0 && !c->requested)
			read_request(h, c);
		/* Connections stall independently, so responses and events overtake each other. */
		if (!c->requested || c->is_frozen || now_ms < c->due_ms || is_faulty(h, 2))
			continue;
		if (c->response) {
			AUTO_FREE char *response = MOVE_PTR(c->response);

			if (send_text(h, c, response, 4) && !c->watch)
				close_conn(c);
		} else if (c->sent < h->version) {
			send_event(h, c);
		}
	}
}

/* ---- the client ----------------------------------------------------------------------------- */

static int index_of(const char *name)
{
	return (int)strtol(name, NULL, 10);
}

static int version_of(const json_t *object)
{
	return index_of(json_text(json_object_get(object, "metadata"), "resourceVersion"));
}

static void on_put(void *ctx, json_t *object)
{
	struct history *h = ctx;
	const int i = index_of(api_object_name(object)), version = version_of(object);

	if (tracing)
		printf("%u %d: object %d is at version %d\n", h->seed, h->step, i, version);
	if (version <= h->newest[i])
		fail_msg("SEED=%u: object %d went from version %d to %d", h->seed, i, h->newest[i],
			 version);
	h->store[i] = h->newest[i] = version;
}

static void on_delete(void *ctx, const char *, const char *name)
{
	struct history *h = ctx;

	if (tracing)
		printf("%u %d: object %s is gone\n", h->seed, h->step, name);
	h->store[index_of(name)] = 0;
}

/* After a complete list the store is one of the server's snapshots. */
static void on_list_complete(void *ctx)
{
	struct history *h = ctx;
	int v = h->version;

	while (v >= 0 && memcmp(h->store, h->states[v], sizeof(h->store)) != 0)
		v--;
	if (v < 0)
		fail_msg("SEED=%u: after a list the store is in a state that never existed",
			 h->seed);
	h->whole = true;
}

static void on_response(void *ctx, int r, json_t *answer, const struct err *)
{
	struct history *h = ctx;

	h->gets--;
	if (r == 0)
		json_array_append(h->responses, answer);
}

static bool was_deleted_since(const struct history *h, int i, int version)
{
	while (version <= h->version && h->states[version][i])
		version++;

	return version <= h->version;
}

static void check_responses(struct history *h)
{
	for (size_t k = json_array_size(h->responses); k-- > 0;) {
		const json_t *list = json_array_get(h->responses, k), *object;
		size_t n;

		if (!api_watch_has_caught_up(h->api, "/pods", list))
			continue;
		json_array_foreach(json_object_get(list, "items"), n, object) {
			const int i = index_of(api_object_name(object)),
				  version = version_of(object);

			if (h->store[i] ? h->store[i] < version : !was_deleted_since(h, i, version))
				fail_msg("SEED=%u: object %d is older than version %d", h->seed, i,
					 version);
		}
		json_array_remove(h->responses, k);
	}
}

/* ---- simulated runs -------------------------------------------------------- */

static void history_start(struct history *h, struct ev_loop *loop, unsigned int seed)
{
	static const struct api_watch_handlers f = { .updated = on_put,
						     .deleted = on_delete,
						     .synced = on_list_complete };
	struct sockaddr_in at = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(at);
	char url[64];

	*h = (struct history){ .seed = seed, .random = seed, .responses = json_array() };
	for (int i = 0; i < CONNS; i++)
		h->conns[i].fd = -1;
	h->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	assert_int_equal(bind(h->listener, (struct sockaddr *)&at, len), 0);
	assert_int_equal(listen(h->listener, CONNS), 0);
	assert_int_equal(getsockname(h->listener, (struct sockaddr *)&at, &len), 0);
	snprintf(url, sizeof(url), "http://127.0.0.1:%d", ntohs(at.sin_port));
	assert_int_equal(api_client_new(loop, &(struct api_server){ .url = url }, &h->api, NULL),
			 0);
	api_list_and_watch(h->api, "/pods", &f, h);
}

/* Return: whether the faults have ended and the store equals the server's state. */
static bool history_step(struct history *h)
{
	if (is_faulty(h, 2))
		change_object(h);
	if (is_faulty(h, 25))
		h->compacted = h->version;
	if (is_faulty(h, 8)) {
		api_send_json_request(h->api, "GET", "/pods", NULL, on_response, h);
		h->gets++;
	}
	serve(h);
	check_responses(h);
	api_watch_expedite_retry(h->api, "/pods"); /* keeps the backoff short */

	return ++h->step > STEPS && h->whole && h->gets == 0 &&
	       json_array_size(h->responses) == 0 &&
	       memcmp(h->store, h->states[h->version], sizeof(h->store)) == 0;
}

static void history_end(struct history *h)
{
	api_client_free(h->api);
	for (int i = 0; i < CONNS; i++)
		if (h->conns[i].fd >= 0)
			close_conn(&h->conns[i]);
	close(h->listener);
	json_decref(h->responses);
}

static void run_seed(unsigned int seed)
{
	AUTO_FREE struct history *h = xcalloc(1, sizeof(*h));
	struct ev_loop *loop;

	now_ms = 1000000;
	jitter_state = seed;
	loop = ev_loop_new(EVFLAG_NOENV);
	history_start(h, loop, seed);
	while (!history_step(h)) {
		if (h->step > STEPS + END_STEPS)
			fail_msg("SEED=%u: the store does not reach the server's state", seed);
		/* Time must advance between iterations, or a timer of 0 s would never fire. */
		for (int i = 0; i < TURNS; i++) {
			now_ms += TURN_MS;
			ev_run(loop, EVRUN_NOWAIT);
		}
	}
	history_end(h);
	ev_loop_destroy(loop);
}

static void the_store_converges_to_the_server_state(void **state)
{
	const char *seed = getenv("SEED"), *seeds = getenv("SEEDS");
	const int first = seed ? index_of(seed) : 1;
	const int last = seed ? first : seeds ? index_of(seeds) : SEEDS;

	(void)lab_nl(state);
	assert_int_equal(system("ip link set lo up"), 0);
	tracing = getenv("TRACE") != NULL;
	for (int i = first; i <= last; i++)
		run_seed((unsigned int)i);
}

/* ---- a server that dies or is restored, while no pod starts ---------------- */

/* Return: the simulated seconds until the store equals the server's state; at most 1000. */
static int64_t run_until_equal(struct history *h, struct ev_loop *loop)
{
	const int64_t begin = now_ms;

	do {
		now_ms += 50;
		ev_run(loop, EVRUN_NOWAIT);
		serve(h);
	} while (memcmp(h->store, h->states[h->version], sizeof(h->store)) != 0 &&
		 now_ms - begin < 1000000);

	return (now_ms - begin) / 1000;
}

static void a_frozen_or_restored_server_is_noticed_within_90_s(void **state)
{
	AUTO_FREE struct history *h = xcalloc(1, sizeof(*h));
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);

	(void)lab_nl(state);
	assert_int_equal(system("ip link set lo up"), 0);
	history_start(h, loop, 1);
	h->step = STEPS;
	for (int i = 0; i < 20; i++) {
		change_object(h);
		assert_in_range(run_until_equal(h, loop), 0, 5);
	}
	for (int i = 0; i < CONNS; i++)
		h->conns[i].is_frozen = h->conns[i].fd >= 0;
	change_object(h);
	assert_in_range(run_until_equal(h, loop), 5, 89);

	/* An object that has the same version as before the restore must be reported, too. */
	memcpy(h->states[3], h->store, sizeof(h->store));
	h->version = 3;
	memset(h->store, 0, sizeof(h->store));
	memset(h->newest, 0, sizeof(h->newest));
	assert_in_range(run_until_equal(h, loop), 5, 89);
	history_end(h);
	ev_loop_destroy(loop);
}

/* The pod's list is older than the watch, as when an event has overtaken it. */
static void a_pod_waits_for_only_one_version_check_of_a_slow_server(void **state)
{
	AUTO_FREE struct history *h = xcalloc(1, sizeof(*h));
	AUTO_JSON json_t *list = json_pack("{s:{s:s}}", "metadata", "resourceVersion", "0");
	struct ev_loop *loop = ev_loop_new(EVFLAG_NOENV);
	int64_t begin;

	(void)lab_nl(state);
	assert_int_equal(system("ip link set lo up"), 0);
	history_start(h, loop, 1);
	h->step = STEPS;
	for (int i = 0; i < 5; i++) {
		change_object(h);
		assert_in_range(run_until_equal(h, loop), 0, 5);
	}
	h->list_ms = 8000;
	api_watch_check_for_restore(h->api, "/pods", list);
	for (begin = now_ms; !api_watch_has_caught_up(h->api, "/pods", list); now_ms += 50) {
		assert_in_range(now_ms - begin, 0, 2 * h->list_ms);
		api_watch_expedite_retry(h->api, "/pods");
		ev_run(loop, EVRUN_NOWAIT);
		serve(h);
	}
	assert_true(now_ms - begin >= h->list_ms);
	history_end(h);
	ev_loop_destroy(loop);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_store_converges_to_the_server_state,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_frozen_or_restored_server_is_noticed_within_90_s,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(
			a_pod_waits_for_only_one_version_check_of_a_slow_server, lab_setup_route,
			lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
