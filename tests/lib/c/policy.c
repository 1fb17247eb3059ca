/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * policy - the agent of NetworkPolicies, with objects from its input instead of an API server
 *
 *	policy NODE SOCKET
 *
 * Reads commands, one a line: the path of a list, and an object that is there or was changed, or
 * the namespace and name of one that has gone:
 *
 *	/api/v1/namespaces {"metadata": {"name": "shop"}}
 *	/api/v1/pods gone shop db
 *	whole
 *
 * "whole" says that all objects of each kind have been told.  After "late" the server has changes,
 * and answers questions, but reports them only after api_watch_expedite_retry(); after "away" it does neither.
 * "back" ends both.  "sync" is answered by "done" when the kernel has what was told before.  The
 * program ends with its input.
 */
#include <assert.h>
#include <ev.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "kubernetes/api/http-client.h"
#include "kubernetes/policy/agent.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"

/* ---- the API ------------------------------------------------------------------------------ */

struct follow {
	char path[64];
	const struct api_watch_handlers *handlers;
	void *ctx;
	json_t *objects, *told; /* "namespace/name" -> object: the server's, and the agent's */
};

struct api {
	struct follow list[8];
	size_t count;
	bool late, away;
};

/* An answer that is on its way. */
struct answer {
	struct api *api;
	char path[512];
	api_response_fn fn;
	void *ctx;
};

void api_list_and_watch(struct api *a, const char *path, const struct api_watch_handlers *handlers,
			void *ctx)
{
	struct follow *new = &a->list[a->count++];

	assert(a->count <= ARRAY_SIZE(a->list));
	snprintf(new->path, sizeof(new->path), "%s", path);
	new->handlers = handlers;
	new->ctx = ctx;
	new->objects = json_object();
	new->told = json_object();
}

static const char *metadata_of(const json_t *object, const char *key)
{
	const char *s =
		json_string_value(json_object_get(json_object_get(object, "metadata"), key));

	return s ? s : "";
}

const char *api_object_name(const json_t *object)
{
	return metadata_of(object, "name");
}

const char *api_object_namespace(const json_t *object)
{
	return metadata_of(object, "namespace");
}

static void report(struct follow *to, json_t *object)
{
	char key[512];

	snprintf(key, sizeof(key), "%s/%s", api_object_namespace(object), api_object_name(object));
	if (json_object_get(to->told, key) == object)
		return;
	json_object_set(to->told, key, object);
	to->handlers->updated(to->ctx, object);
}

static void report_gone(struct follow *to, const char *key)
{
	char space[512];
	char *name;

	snprintf(space, sizeof(space), "%s", key);
	name = strchr(space, '/');
	if (!name || json_object_del(to->told, key) < 0)
		return;
	*name++ = '\0';
	to->handlers->deleted(to->ctx, space, name);
}

/* All that has changed. */
static void report_news(struct follow *to)
{
	const char *key = NULL;
	json_t *object;
	void *next;

	json_object_foreach_safe(to->told, next, key, object)
		if (!json_object_get(to->objects, key))
			report_gone(to, key);
	json_object_foreach(to->objects, key, object)
		report(to, object);
}

bool api_watch_has_caught_up(const struct api *a, const char *path, const json_t *list)
{
	const json_t *object;
	char key[512];
	size_t k;

	json_array_foreach(json_object_get(list, "items"), k, object) {
		snprintf(key, sizeof(key), "%s/%s", api_object_namespace(object),
			 api_object_name(object));
		for (size_t i = 0; i < a->count; i++)
			if (strcmp(a->list[i].path, path) == 0 &&
			    json_object_get(a->list[i].told, key) !=
				    json_object_get(a->list[i].objects, key))
				return false;
	}

	return true;
}

/* This server is never restored, and never asks to wait. */
void api_watch_check_for_restore(struct api *, const char *, const json_t *)
{
}

double api_retry_after_s(const struct api *)
{
	return 0;
}

void api_watch_expedite_retry(struct api *a, const char *path)
{
	for (size_t i = 0; i < a->count; i++)
		if (!a->away && strcmp(a->list[i].path, path) == 0)
			report_news(&a->list[i]);
}

/* The objects of "/…/namespaces/SPACE/KIND", or one of them: "…?fieldSelector=metadata.name%3DNAME"
 */
static json_t *select_objects(const struct api *a, const char *path)
{
	char space[128] = "", kind[128] = "", name[256] = "";
	json_t *items = json_array(), *object;
	const char *key = NULL;

	sscanf(strstr(path, "/namespaces/"),
	       "/namespaces/%127[^/]/%127[a-z]?fieldSelector=metadata.name%%3D%255s", space, kind,
	       name);
	for (size_t i = 0; i < a->count; i++)
		if (strcmp(strrchr(a->list[i].path, '/') + 1, kind) == 0)
			json_object_foreach(a->list[i].objects, key, object)
				if (strcmp(api_object_namespace(object), space) == 0 &&
				    (!*name || strcmp(api_object_name(object), name) == 0))
					json_array_append(items, object);

	return json_pack("{s:o}", "items", items);
}

static void answer_now(int revents, void *arg)
{
	AUTO_FREE struct answer *answer = arg;
	AUTO_JSON json_t *objects = NULL;
	struct err e = { 0 };

	(void)revents;
	if (answer->api->away && answer->fn) {
		err_msg(&e, EAGAIN, "GET %s: the server is away", answer->path);
		answer->fn(answer->ctx, -EAGAIN, NULL, &e);
		return;
	}
	if (!answer->fn) /* cancelled */
		return;
	objects = select_objects(answer->api, answer->path);
	answer->fn(answer->ctx, 0, objects, &e);
}

struct api_transfer *api_send_json_request(struct api *a, const char *method, const char *path,
					   const json_t *body, api_response_fn fn, void *ctx)
{
	struct answer *answer = xcalloc(1, sizeof(*answer));

	(void)method;
	(void)body;
	*answer = (struct answer){ .api = a, .fn = fn, .ctx = ctx };
	snprintf(answer->path, sizeof(answer->path), "%s", path);
	ev_once(ev_default_loop(0), -1, 0, 0., answer_now, answer);

	return (struct api_transfer *)answer;
}

void api_cancel_request(struct api_transfer *t)
{
	((struct answer *)t)->fn = NULL;
}

/* ---- commands ------------------------------------------------------------------------------- */

static void tell_whole(const struct api *a)
{
	for (size_t i = 0; i < a->count; i++)
		a->list[i].handlers->synced(a->list[i].ctx);
}

static void change(struct follow *of, const char *what)
{
	AUTO_JSON json_t *object = NULL;
	char space[128], name[256], key[512];

	if (sscanf(what, "gone %127s %255s", space, name) == 2) {
		snprintf(key, sizeof(key), "%s/%s", strcmp(space, "-") == 0 ? "" : space, name);
		json_object_del(of->objects, key);
		return;
	}
	object = json_loads(what, 0, NULL);
	snprintf(key, sizeof(key), "%s/%s", api_object_namespace(object), api_object_name(object));
	if (object)
		json_object_set(of->objects, key, object);
	else
		fprintf(stderr, "no JSON: %s\n", what);
}

/* The agent writes its changes before the loop waits again. */
static void say_done(int revents, void *arg)
{
	(void)revents;
	(void)arg;
	puts("done");
	fflush(stdout);
}

static void command(struct api *a, const char *line)
{
	const size_t len = strcspn(line, " \n");
	char word[64];

	snprintf(word, sizeof(word), "%.*s", (int)len, line);
	if (strcmp(word, "whole") == 0)
		tell_whole(a);
	if (strcmp(word, "sync") == 0)
		ev_once(ev_default_loop(0), -1, 0, 0., say_done, NULL);
	if (strcmp(word, "back") == 0)
		a->late = a->away = false;
	if (strcmp(word, "late") == 0 || strcmp(word, "away") == 0)
		a->late = true;
	if (strcmp(word, "away") == 0)
		a->away = true;
	for (size_t i = 0; i < a->count; i++) {
		if (strcmp(a->list[i].path, word) == 0)
			change(&a->list[i], line + len + 1);
		if (!a->late)
			report_news(&a->list[i]);
	}
}

/* Lines may come in pieces, or several at once. */
static void readable(struct ev_loop *loop, ev_io *io, int revents)
{
	static char buf[1 << 20];
	static size_t len;
	ssize_t got = read(io->fd, buf + len, sizeof(buf) - 1 - len);
	char *line = buf, *end;

	(void)revents;
	if (got <= 0) {
		ev_break(loop, EVBREAK_ALL);
		return;
	}
	len += (size_t)got;
	buf[len] = '\0';
	for (; (end = strchr(line, '\n')); line = end + 1) {
		*end = '\0';
		command(io->data, line);
	}
	len -= (size_t)(line - buf);
	memmove(buf, line, len);
}

int main(int argc, char **argv)
{
	struct ev_loop *loop = ev_default_loop(0);
	struct policy_agent *agent;
	struct api api = { .count = 0 };
	struct err e;
	ev_io io;

	if (argc != 3) {
		fprintf(stderr, "usage: policy NODE SOCKET\n");
		return 2;
	}
	if (policy_agent_new(loop, &api, argv[1], argv[2], &agent, &e) < 0) {
		fprintf(stderr, "%s\n", e.msg);
		return 1;
	}
	ev_io_init(&io, readable, STDIN_FILENO, EV_READ);
	io.data = &api;
	ev_io_start(loop, &io);
	ev_run(loop, 0);
	policy_agent_free(agent);

	return 0;
}
