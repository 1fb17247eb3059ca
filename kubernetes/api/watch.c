/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * watch - list and watch the objects of one kind (a reflector)
 *
 * The known objects and their resourceVersions survive an outage, so a relist reports only the
 * differences. As in client-go's reflector, only the list and the watch write to this store, and
 * only a list that was read to its end removes objects.
 *
 * A restore of etcd can lower the server's resourceVersion.  The server accepts a watch from a future
 * version and sends nothing, so each watch that is resumed comes with a version check: a list of one
 * object, whose resourceVersion must not be below ours.
 */
#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kubernetes/api/json-stream.h"
#include "kubernetes/api/private.h"
#include "lib/base/cleanup.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/loop/timer.h"

#define LOG_AREA "api"
#include "netd/loop/log.h"

#define CHUNK		"500" /* objects per list response */
#define LIST_TIMEOUT_S	300   /* lifetime of the server's continue token */
#define LIST_STALL_S	60
#define WATCH_S		300 /* timeoutSeconds of a watch */
#define WATCH_TIMEOUT_S (WATCH_S + 30)
#define BACKOFF_MIN_S	0.5
#define BACKOFF_MAX_S	15.
#define SILENCE_S	1. /* of a watch while a change is awaited */
#define REOPEN_S	5. /* minimum age of a watch that is reopened for its silence */
/*
 * A watch without data for this long is reopened: its server may be frozen, or dead behind a proxy
 * that answers TCP keepalives.  Servers send a bookmark about once a minute.
 */
#define STALL_S		70.
#define CHECK_TIMEOUT_S 15 /* of a version check */

struct reflector {
	struct api *api;
	struct reflector *next;
	const struct api_watch_handlers *f;
	void *ctx;
	char *path;
	json_t *known;		   /* "namespace/name" -> resourceVersion */
	json_t *listed;		   /* the same for the list in progress; NULL: none */
	char *more;		   /* continue token of the next chunk */
	char *version;		   /* resourceVersion to watch from; NULL: a list is needed */
	uint64_t applied;	   /* all changes up to this version have been reported */
	struct json_stream parser; /* parser of the current chunk */
	json_t *metadata;	   /* of the current chunk */
	struct api_transfer *watch;
	struct api_transfer *check; /* the version check in flight, or NULL */
	uint64_t checked;	    /* @applied when it was sent */
	bool is_outdated;	    /* the store is from before a restore */
	double since;		    /* when the watch started */
	bool got_event;		    /* the watch has delivered an event */
	bool failing;		    /* the last request failed */
	struct log_ratelimit log, parse_log;
	struct err why; /* error of the last list; empty: none */
	ev_timer backoff, idle_timer, stall_timer;
	double backoff_s;
};

static void request_api_list_page(struct reflector *w);
static void send_watch_request(struct reflector *w);
static void start_list_or_watch(struct reflector *w);

/* Exponential backoff with jitter, since all nodes retry at the same time. */
static void retry_watch_with_backoff(struct reflector *w)
{
	double jitter = .5 + randombytes_uniform(1000) / 1000.;

	w->backoff_s = w->backoff_s > 0 ? 2 * w->backoff_s : BACKOFF_MIN_S;
	if (w->backoff_s > BACKOFF_MAX_S)
		w->backoff_s = BACKOFF_MAX_S;
	timer_restart(w->api->loop, &w->backoff, api_retry_after_s(w->api) + w->backoff_s * jitter);
}

/* The server is back, so cut short the backoff of the other watches that had failed. */
static void on_api_server_recovered(struct reflector *w)
{
	const double soon = BACKOFF_MIN_S * randombytes_uniform(1000) / 1000.;

	w->why = (struct err){ 0 };
	if (!w->failing)
		return;
	w->failing = false;
	for (struct reflector *o = w->api->watches; o; o = o->next)
		if (o->failing && ev_is_active(&o->backoff) && api_retry_after_s(w->api) == 0 &&
		    ev_timer_remaining(w->api->loop, &o->backoff) > soon)
			timer_restart(o->api->loop, &o->backoff, soon);
}

static void force_watch_relist(struct reflector *w)
{
	if (w->check)
		api_cancel_request(MOVE_PTR(w->check));
	free(w->version);
	free(w->more);
	json_decref(w->listed);
	w->version = w->more = NULL;
	w->listed = NULL;
}

static void replace_string(char **text, const char *value)
{
	free(*text);
	*text = value && *value ? xstrdup(value) : NULL;
}

/* ---- objects ---------------------------------------------------------------------------- */

static const char *get_resource_version(const json_t *object)
{
	return json_text(json_object_get(object, "metadata"), "resourceVersion");
}

static char *format_namespaced_name(const json_t *object)
{
	return xasprintf("%s/%s", api_object_namespace(object), api_object_name(object));
}

/* Record that an object exists in its version. Return: whether that version is new. */
static bool record_object_version(struct reflector *w, const json_t *object)
{
	AUTO_FREE char *key = format_namespaced_name(object);
	const char *version = get_resource_version(object), *known;

	known = json_string_value(json_object_get(w->known, key));
	if (w->listed)
		json_object_set_new(w->listed, key, json_string(version));
	if (known && strcmp(known, version) == 0)
		return false;
	json_object_set_new(w->known, key, json_string(version));
	w->api->counters.events++;

	return true;
}

/* @why: the parse error if @object has only the salvaged fields; NULL if it is complete */
static void notify_watched_object_updated(struct reflector *w, json_t *object, const char *why)
{
	const char *space = api_object_namespace(object), *name = api_object_name(object);

	if (!record_object_version(w, object))
		return;
	if (!why) {
		w->f->put(w->ctx, object);
		return;
	}
	log_ratelimited(&w->parse_log, LOG_ERROR, LOG_AREA, "%s: cannot parse %s/%s: %s", w->path,
			space, name, why);
	if (w->f->unreadable)
		w->f->unreadable(w->ctx, space, name);
}

static void notify_watched_object_deleted(struct reflector *w, const char *key)
{
	AUTO_FREE char *space = xstrdup(key);
	char *name = strchr(space, '/');

	if (!name || json_object_del(w->known, key) < 0)
		return;
	*name++ = '\0';
	w->api->counters.events++;
	w->f->deleted(w->ctx, space, name);
}

/* The resourceVersions of one kind of object are increasing decimal numbers. */
static uint64_t parse_resource_version(const char *version)
{
	return strtoull(version, NULL, 10);
}

static void set_resource_version(struct reflector *w, const char *version)
{
	replace_string(&w->version, version);
	if (w->version)
		w->applied = parse_resource_version(w->version);
}

static bool is_list_older(const json_t *list, uint64_t version)
{
	const char *own = get_resource_version(list);

	return *own && parse_resource_version(own) < version;
}

static struct reflector *find_reflector(const struct api *a, const char *path)
{
	struct reflector *w = a->watches;

	while (w && strcmp(w->path, path) != 0)
		w = w->next;

	return w;
}

bool api_watch_has_caught_up(const struct api *a, const char *path, const json_t *list)
{
	const struct reflector *w = find_reflector(a, path);
	const json_t *object;
	size_t i;

	if (w && (w->is_outdated || (w->check && is_list_older(list, w->applied))))
		return false;
	json_array_foreach(json_object_get(list, "items"), i, object)
		if (!w || parse_resource_version(get_resource_version(object)) > w->applied)
			return false;

	return true;
}

/* ---- a restored server ----------------------------------------------------- */

/* The objects stay until the new list is complete, but their versions may be in use again. */
static void relist_after_restore(struct reflector *w)
{
	const char *key;
	json_t *version;

	json_object_foreach(w->known, key, version)
		json_string_set(version, "");
	w->is_outdated = true;
	if (!w->version)
		return;
	if (w->watch)
		api_cancel_request(MOVE_PTR(w->watch));
	force_watch_relist(w);
	w->backoff_s = 0;
	retry_watch_with_backoff(w);
}

static void on_version_check_response(void *ctx, int r, json_t *list, const struct err *e)
{
	struct reflector *w = ctx;

	w->check = NULL;
	/* A watch that has failed too has logged that, and its next attempt has a new check. */
	if (r < 0 && w->watch) {
		log_ratelimited(&w->log, LOG_WARNING, LOG_AREA, "%s", e->msg);
		timer_restart(w->api->loop, &w->stall_timer, BACKOFF_MAX_S);
	}
	if (r < 0 || !is_list_older(list, w->checked))
		return;
	log_warning("the API server's resourceVersion went back from %" PRIu64 " to %s, as after a "
		    "restore of etcd; listing all objects again",
		    w->checked, get_resource_version(list));
	for (struct reflector *o = w->api->watches; o; o = o->next)
		relist_after_restore(o);
}

/* A check in flight goes on: a waiting pod reopens the watch sooner than a slow server responds. */
static void start_version_check(struct reflector *w)
{
	AUTO_FREE char *path = xasprintf("%s%climit=1", w->path, strchr(w->path, '?') ? '&' : '?');

	if (w->check)
		return;
	w->checked = w->applied;
	w->check = api_start_request(w->api, &(struct api_request){
						     .method = "GET",
						     .path = path,
						     .timeout_s = CHECK_TIMEOUT_S,
						     .on_response = on_version_check_response,
						     .ctx = w });
}

void api_watch_check_for_restore(struct api *a, const char *path, const json_t *list)
{
	struct reflector *w = find_reflector(a, path);

	if (w && w->version && is_list_older(list, w->applied))
		start_version_check(w);
}

/* ---- identifying an object that cannot be parsed --------------------------- */

static const char *const event_path[] = { "object", "metadata", NULL };
static const char *const object_path[] = { "metadata", NULL };

struct salvage {
	json_t *object;
	const char *const *path;
};

static json_t *salvage_identity(char *text, size_t len, const char *const *path);

static void salvage_member(void *ctx, const char *key, char *text, size_t len)
{
	static const char *const strings[] = { "type", "name", "namespace", "resourceVersion" };
	const struct salvage *s = ctx;

	for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
		if (strcmp(key, strings[i]) == 0)
			json_object_set_new(s->object, key,
					    json_loadb(text, len, JSON_DECODE_ANY, NULL));
	if (*s->path && strcmp(key, *s->path) == 0)
		json_object_set_new(s->object, key, salvage_identity(text, len, s->path + 1));
}

/*
 * Return: a copy of an event or an object with only the fields that identify it, which the caller
 * owns. @path: the keys that lead to the metadata, followed by NULL.
 */
static json_t *salvage_identity(char *text, size_t len, const char *const *path)
{
	struct salvage s = { .object = json_object(), .path = path };
	struct json_stream members = { .found = salvage_member, .ctx = &s };

	(void)json_stream_feed(&members, text, len);

	return s.object;
}

/* ---- list ------------------------------------------------------------------ */

static void on_api_list_json_field(void *ctx, const char *key, char *text, size_t len)
{
	struct reflector *w = ctx;
	json_error_t why;
	AUTO_JSON json_t *piece = json_load_lenient(text, len, &why);

	if (strcmp(key, "metadata") == 0) {
		json_decref(w->metadata);
		w->metadata = MOVE_PTR(piece);
	}
	if (strcmp(key, w->parser.list) != 0)
		return;
	if (piece) {
		notify_watched_object_updated(w, piece, NULL);
		return;
	}
	piece = salvage_identity(text, len, object_path);
	if (*api_object_name(piece))
		notify_watched_object_updated(w, piece, why.text);
	else
		log_ratelimited(&w->parse_log, LOG_ERROR, LOG_AREA,
				"%s: cannot parse an object: %s", w->path, why.text);
}

static size_t on_api_list_body_chunk(void *ctx, char *text, size_t len)
{
	struct reflector *w = ctx;

	return json_stream_feed(&w->parser, text, len);
}

/* Store the continue token or, after the last chunk, the list's resourceVersion. */
static int finish_api_list_page(struct reflector *w, struct err *e)
{
	const char *more = json_text(w->metadata, "continue");
	const char *version = json_text(w->metadata, "resourceVersion");

	if (w->parser.state != JSON_STREAM_END || (!*more && !*version))
		return err_msg(e, EAGAIN, "the response is not a list");
	replace_string(&w->more, more);
	if (!w->more)
		set_resource_version(w, version);

	return 0;
}

static void on_api_list_response(void *ctx, const struct api_response *end)
{
	struct reflector *w = ctx;
	AUTO_JSON json_t *answer = NULL;
	struct err e = { 0 };
	int r = end->status == 200 ? finish_api_list_page(w, &e)
				   : api_parse_response(w->api, end, &answer, &e);
	const char *key;
	json_t *version;
	void *next;

	if (r < 0) {
		/*
		 * Only a continue token that is still valid resumes the same snapshot.  Any other
		 * attempt reads a new one, which may lack objects that this one has listed.
		 */
		if (r != -EAGAIN || !w->more)
			force_watch_relist(w);
		log_ratelimited(&w->log, LOG_WARNING, LOG_AREA, "list %s: %s", w->path, e.msg);
		w->why = e;
		w->failing = true;
		retry_watch_with_backoff(w);
		return;
	}
	if (w->version) {
		on_api_server_recovered(w);
		json_object_foreach_safe(w->known, next, key, version)
			if (!json_object_get(w->listed, key))
				notify_watched_object_deleted(w, key);
		json_decref(w->listed);
		w->listed = NULL;
		w->is_outdated = false;
		if (w->f->synced)
			w->f->synced(w->ctx);
		send_watch_request(w);
	} else {
		request_api_list_page(w);
	}
}

/* ---- watch ----------------------------------------------------------------- */

/* Return: false if the event is malformed or of type ERROR. */
static bool apply_watch_event(struct reflector *w, char *text, size_t len)
{
	json_error_t why;
	json_t *parsed = json_load_lenient(text, len, &why);
	AUTO_JSON json_t *event = parsed ?: salvage_identity(text, len, event_path);
	const char *type = json_string_value(json_object_get(event, "type"));
	json_t *object = json_object_get(event, "object");

	if (!type || !object ||
	    (!parsed && (!*api_object_name(object) || !*get_resource_version(object))))
		return false;
	if (strcmp(type, "ERROR") == 0) {
		/* Usually 410 Gone: our resourceVersion is too old. */
		const json_t *details = json_object_get(object, "details");

		api_set_retry_after(w->api, json_integer_value(
						    json_object_get(details, "retryAfterSeconds")));
		return false;
	}
	set_resource_version(w, get_resource_version(object));
	if (strcmp(type, "DELETED") == 0) {
		AUTO_FREE char *key = format_namespaced_name(object);

		notify_watched_object_deleted(w, key);
	} else if (strcmp(type, "BOOKMARK") != 0) {
		notify_watched_object_updated(w, object, parsed ? NULL : why.text);
	}

	return true;
}

/* The backoff grows until a watch delivers an event or lasts long. Return: whether this one did. */
static bool reset_backoff_if_watch_worked(struct reflector *w)
{
	const bool useful = w->got_event || ev_now(w->api->loop) - w->since > BACKOFF_MAX_S;

	if (useful)
		w->backoff_s = 0;

	return useful;
}

/* One event per line. */
static size_t on_watch_stream_data(void *ctx, char *text, size_t len)
{
	struct reflector *w = ctx;
	size_t at = 0;
	char *end;

	on_api_server_recovered(w);
	timer_restart(w->api->loop, &w->stall_timer, STALL_S);
	while ((end = memchr(text + at, '\n', len - at))) {
		char *line = text + at;

		at = (size_t)(end - text) + 1;
		if (apply_watch_event(w, line, (size_t)(end - line))) {
			w->got_event = true;
			ev_timer_stop(w->api->loop, &w->idle_timer);
			continue;
		}
		/* Relist. */
		api_cancel_request(MOVE_PTR(w->watch));
		force_watch_relist(w);
		(void)reset_backoff_if_watch_worked(w);
		retry_watch_with_backoff(w);
		return len;
	}

	return at;
}

static void on_watch_closed(void *ctx, const struct api_response *end)
{
	struct reflector *w = ctx;
	AUTO_JSON json_t *rest = NULL;
	bool useful = reset_backoff_if_watch_worked(w);
	struct err e = { 0 };

	w->watch = NULL;
	/* The server closes every watch after timeoutSeconds. */
	if (end->status == 200) {
		if (useful)
			start_list_or_watch(w);
		else
			retry_watch_with_backoff(w);
		return;
	}
	if (api_parse_response(w->api, end, &rest, &e) != -EAGAIN)
		force_watch_relist(w);
	log_ratelimited(&w->log, LOG_WARNING, LOG_AREA, "watch %s: %s", w->path, e.msg);
	w->failing = true;
	retry_watch_with_backoff(w);
}

/* ---- requests -------------------------------------------------------------- */

static void request_api_list_page(struct reflector *w)
{
	char *more = w->more ? xcheck_alloc(curl_easy_escape(NULL, w->more, 0)) : NULL;
	AUTO_FREE char *path = xasprintf("%s%climit=" CHUNK "%s%s", w->path,
					 strchr(w->path, '?') ? '&' : '?', more ? "&continue=" : "",
					 more ? more : "");

	curl_free(more);
	if (!w->listed)
		w->listed = json_object();
	json_decref(w->metadata);
	w->metadata = NULL;
	w->parser =
		(struct json_stream){ .found = on_api_list_json_field, .ctx = w, .list = "items" };
	api_start_request(w->api, &(struct api_request){ .method = "GET",
							 .path = path,
							 .timeout_s = LIST_TIMEOUT_S,
							 .stall_s = LIST_STALL_S,
							 .more = on_api_list_body_chunk,
							 .done = on_api_list_response,
							 .ctx = w });
}

static void send_watch_request(struct reflector *w)
{
	AUTO_FREE char *path = xasprintf(
		"%s%cwatch=1&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
		w->path, strchr(w->path, '?') ? '&' : '?', WATCH_S, w->version);

	w->since = ev_now(w->api->loop);
	w->got_event = false;
	timer_restart(w->api->loop, &w->stall_timer, STALL_S);
	w->watch = api_start_request(w->api, &(struct api_request){ .method = "GET",
								    .path = path,
								    .timeout_s = WATCH_TIMEOUT_S,
								    .own_connection = true,
								    .more = on_watch_stream_data,
								    .done = on_watch_closed,
								    .ctx = w });
}

static void start_list_or_watch(struct reflector *w)
{
	if (!w->version) {
		request_api_list_page(w);
		return;
	}
	send_watch_request(w);
	start_version_check(w);
}

static void on_watch_backoff_timer(struct ev_loop *, ev_timer *timer, int)
{
	start_list_or_watch(timer->data);
}

static void reopen_silent_watch(struct ev_loop *loop, ev_timer *timer, int)
{
	struct reflector *w = timer->data;

	if (!w->watch || ev_now(loop) - w->since < REOPEN_S)
		return;
	if (api_retry_after_s(w->api) > 0) {
		timer_restart(loop, timer, api_retry_after_s(w->api));
		return;
	}
	api_cancel_request(MOVE_PTR(w->watch));
	start_list_or_watch(w);
}

void api_watch_expedite_retry(struct api *a, const char *path)
{
	struct reflector *w = find_reflector(a, path);

	if (!w)
		return;
	if (w->watch && !ev_is_active(&w->idle_timer))
		timer_restart(a->loop, &w->idle_timer, SILENCE_S);
	if (ev_is_active(&w->backoff) && api_retry_after_s(a) == 0 &&
	    ev_timer_remaining(a->loop, &w->backoff) > BACKOFF_MIN_S)
		timer_restart(a->loop, &w->backoff, BACKOFF_MIN_S);
}

void api_list_and_watch(struct api *a, const char *path, const struct api_watch_handlers *f,
			void *ctx)
{
	struct reflector *w = xcalloc(1, sizeof(*w));

	w->path = xstrdup(path);
	w->known = json_object();
	w->api = a;
	w->f = f;
	w->ctx = ctx;
	ev_timer_init(&w->backoff, on_watch_backoff_timer, 0., 0.);
	ev_timer_init(&w->idle_timer, reopen_silent_watch, 0., 0.);
	ev_timer_init(&w->stall_timer, reopen_silent_watch, 0., 0.);
	w->backoff.data = w->idle_timer.data = w->stall_timer.data = w;
	w->next = a->watches;
	a->watches = w;
	start_list_or_watch(w);
}

const char *api_watch_last_error(const struct api *a)
{
	for (const struct reflector *w = a->watches; w; w = w->next)
		if (w->why.msg[0])
			return w->why.msg;

	return NULL;
}

void api_free_watches(struct api *a)
{
	while (a->watches) {
		struct reflector *w = a->watches;

		a->watches = w->next;
		ev_timer_stop(a->loop, &w->backoff);
		ev_timer_stop(a->loop, &w->idle_timer);
		ev_timer_stop(a->loop, &w->stall_timer);
		force_watch_relist(w);
		json_decref(w->known);
		json_decref(w->metadata);
		free(w->path);
		free(w);
	}
}
