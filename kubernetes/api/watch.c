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
	const struct api_watch_handlers *handlers;
	void *ctx;
	char *path;
	json_t *known_versions;	   /* "namespace/name" -> resourceVersion */
	json_t *listed_versions;   /* the same for the list in progress; NULL: none */
	char *continue_token;	   /* continue token of the next chunk */
	char *version;		   /* resourceVersion to watch from; NULL: a list is needed */
	uint64_t applied_version;  /* all changes up to this version have been reported */
	struct json_stream parser; /* parser of the current chunk */
	json_t *metadata;	   /* of the current chunk */
	struct api_transfer *watch;
	struct api_transfer *version_check; /* the version check in flight, or NULL */
	uint64_t checked_version;	    /* @applied_version when it was sent */
	bool predates_etcd_restore;	    /* the store is from before a restore */
	double watch_started_at;	    /* when the watch started */
	bool got_event;			    /* the watch has delivered an event */
	bool failing;			    /* the last request failed */
	struct log_ratelimit log_ratelimit, parse_log_ratelimit;
	struct err list_error; /* error of the last list; empty: none */
	ev_timer backoff, awaited_change_timer, stall_timer;
	double backoff_s;
};

static void request_api_list_page(struct reflector *reflector);
static void send_watch_request(struct reflector *reflector);
static void start_list_or_watch(struct reflector *reflector);

/* Exponential backoff with jitter, since all nodes retry at the same time. */
static void retry_watch_with_backoff(struct reflector *reflector)
{
	double jitter = .5 + randombytes_uniform(1000) / 1000.;

	reflector->backoff_s = reflector->backoff_s > 0 ? 2 * reflector->backoff_s : BACKOFF_MIN_S;
	if (reflector->backoff_s > BACKOFF_MAX_S)
		reflector->backoff_s = BACKOFF_MAX_S;
	timer_restart(reflector->api->loop, &reflector->backoff,
		      api_retry_after_s(reflector->api) + reflector->backoff_s * jitter);
}

/* The server is back, so cut short the backoff of the other watches that had failed. */
static void on_api_server_recovered(struct reflector *reflector)
{
	const double soon = BACKOFF_MIN_S * randombytes_uniform(1000) / 1000.;

	reflector->list_error = (struct err){ 0 };
	if (!reflector->failing)
		return;
	reflector->failing = false;
	for (struct reflector *other = reflector->api->watches; other; other = other->next)
		if (other->failing && ev_is_active(&other->backoff) &&
		    api_retry_after_s(reflector->api) == 0 &&
		    ev_timer_remaining(reflector->api->loop, &other->backoff) > soon)
			timer_restart(other->api->loop, &other->backoff, soon);
}

static void force_watch_relist(struct reflector *reflector)
{
	if (reflector->version_check)
		api_cancel_request(MOVE_PTR(reflector->version_check));
	free(reflector->version);
	free(reflector->continue_token);
	json_decref(reflector->listed_versions);
	reflector->version = reflector->continue_token = NULL;
	reflector->listed_versions = NULL;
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
static bool record_object_version(struct reflector *reflector, const json_t *object)
{
	AUTO_FREE char *key = format_namespaced_name(object);
	const char *version = get_resource_version(object), *known;

	known = json_text_or(reflector->known_versions, key, NULL);
	if (reflector->listed_versions)
		json_object_set_new(reflector->listed_versions, key, json_string(version));
	if (known && strcmp(known, version) == 0)
		return false;
	json_object_set_new(reflector->known_versions, key, json_string(version));
	reflector->api->counters.events++;

	return true;
}

/* @why: the parse error if @object has only the salvaged fields; NULL if it is complete */
static void notify_watched_object_updated(struct reflector *reflector, json_t *object,
					  const char *why)
{
	const char *namespace = api_object_namespace(object), *name = api_object_name(object);

	if (!record_object_version(reflector, object))
		return;
	if (!why) {
		reflector->handlers->updated(reflector->ctx, object);
		return;
	}
	log_ratelimited(&reflector->parse_log_ratelimit, LOG_ERROR, LOG_AREA,
			"%s: cannot parse %s/%s: %s", reflector->path, namespace, name, why);
	if (reflector->handlers->unreadable)
		reflector->handlers->unreadable(reflector->ctx, namespace, name);
}

static void notify_watched_object_deleted(struct reflector *reflector, const char *key)
{
	AUTO_FREE char *namespace = xstrdup(key);
	char *name = strchr(namespace, '/');

	if (!name || json_object_del(reflector->known_versions, key) < 0)
		return;
	*name++ = '\0';
	reflector->api->counters.events++;
	reflector->handlers->deleted(reflector->ctx, namespace, name);
}

/* The resourceVersions of one kind of object are increasing decimal numbers. */
static uint64_t parse_resource_version(const char *version)
{
	return strtoull(version, NULL, 10);
}

static void set_resource_version(struct reflector *reflector, const char *version)
{
	replace_string(&reflector->version, version);
	if (reflector->version)
		reflector->applied_version = parse_resource_version(reflector->version);
}

static bool is_list_older(const json_t *list, uint64_t version)
{
	const char *list_version = get_resource_version(list);

	return *list_version && parse_resource_version(list_version) < version;
}

static struct reflector *find_reflector(const struct api *a, const char *path)
{
	struct reflector *reflector = a->watches;

	while (reflector && strcmp(reflector->path, path) != 0)
		reflector = reflector->next;

	return reflector;
}

bool api_watch_has_caught_up(const struct api *a, const char *path, const json_t *list)
{
	const struct reflector *reflector = find_reflector(a, path);

	if (reflector &&
	    (reflector->predates_etcd_restore ||
	     (reflector->version_check && is_list_older(list, reflector->applied_version))))
		return false;
	JSON_EACH(object, json_object_get(list, "items"))
		if (!reflector || parse_resource_version(get_resource_version(object)) >
					  reflector->applied_version)
			return false;

	return true;
}

/* ---- a restored server ----------------------------------------------------- */

/* The objects stay until the new list is complete, but their versions may be in use again. */
static void relist_after_restore(struct reflector *reflector)
{
	JSON_EACH_MEMBER(key, version, reflector->known_versions)
		json_string_set(version, "");
	reflector->predates_etcd_restore = true;
	if (!reflector->version)
		return;
	if (reflector->watch)
		api_cancel_request(MOVE_PTR(reflector->watch));
	force_watch_relist(reflector);
	reflector->backoff_s = 0;
	retry_watch_with_backoff(reflector);
}

static void on_version_check_response(void *ctx, int r, json_t *list, const struct err *e)
{
	struct reflector *reflector = ctx;

	reflector->version_check = NULL;
	/* A watch that has failed too has logged that, and its next attempt has a new check. */
	if (r < 0 && reflector->watch) {
		log_ratelimited(&reflector->log_ratelimit, LOG_WARNING, LOG_AREA, "%s", e->msg);
		timer_restart(reflector->api->loop, &reflector->stall_timer, BACKOFF_MAX_S);
	}
	if (r < 0 || !is_list_older(list, reflector->checked_version))
		return;
	log_warning("the API server's resourceVersion went back from %" PRIu64 " to %s, as after a "
		    "restore of etcd; listing all objects again",
		    reflector->checked_version, get_resource_version(list));
	for (struct reflector *other = reflector->api->watches; other; other = other->next)
		relist_after_restore(other);
}

/* A check in flight goes on: a waiting pod reopens the watch sooner than a slow server responds. */
static void start_version_check(struct reflector *reflector)
{
	AUTO_FREE char *path =
		xasprintf("%s%climit=1", reflector->path, strchr(reflector->path, '?') ? '&' : '?');

	if (reflector->version_check)
		return;
	reflector->checked_version = reflector->applied_version;
	reflector->version_check =
		api_start_request(reflector->api,
				  &(struct api_request){ .method = "GET",
							 .path = path,
							 .timeout_s = CHECK_TIMEOUT_S,
							 .on_response = on_version_check_response,
							 .ctx = reflector });
}

void api_watch_check_for_restore(struct api *a, const char *path, const json_t *list)
{
	struct reflector *reflector = find_reflector(a, path);

	if (reflector && reflector->version && is_list_older(list, reflector->applied_version))
		start_version_check(reflector);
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
	struct json_stream members = { .on_value = salvage_member, .ctx = &s };

	(void)json_stream_feed(&members, text, len);

	return s.object;
}

/* ---- list ------------------------------------------------------------------ */

static void on_api_list_json_field(void *ctx, const char *key, char *text, size_t len)
{
	struct reflector *reflector = ctx;
	json_error_t why;
	AUTO_JSON json_t *piece = json_load_lenient(text, len, &why);

	if (strcmp(key, "metadata") == 0) {
		json_decref(reflector->metadata);
		reflector->metadata = MOVE_PTR(piece);
	}
	if (strcmp(key, reflector->parser.list_key) != 0)
		return;
	if (piece) {
		notify_watched_object_updated(reflector, piece, NULL);
		return;
	}
	piece = salvage_identity(text, len, object_path);
	if (*api_object_name(piece))
		notify_watched_object_updated(reflector, piece, why.text);
	else
		log_ratelimited(&reflector->parse_log_ratelimit, LOG_ERROR, LOG_AREA,
				"%s: cannot parse an object: %s", reflector->path, why.text);
}

static size_t on_api_list_body_chunk(void *ctx, char *text, size_t len)
{
	struct reflector *reflector = ctx;

	return json_stream_feed(&reflector->parser, text, len);
}

/* Store the continue token or, after the last chunk, the list's resourceVersion. */
static int finish_api_list_page(struct reflector *reflector, struct err *e)
{
	const char *continue_token = json_text(reflector->metadata, "continue");
	const char *version = json_text(reflector->metadata, "resourceVersion");

	if (reflector->parser.state != JSON_STREAM_END || (!*continue_token && !*version))
		return err_msg(e, EAGAIN, "the response is not a list");
	replace_string(&reflector->continue_token, continue_token);
	if (!reflector->continue_token)
		set_resource_version(reflector, version);

	return 0;
}

static void on_api_list_response(void *ctx, const struct api_response *response)
{
	struct reflector *reflector = ctx;
	AUTO_JSON json_t *answer = NULL;
	struct err e = { 0 };
	int r;
	const char *key;
	json_t *version;
	void *next;

	if (response->status == 200)
		r = finish_api_list_page(reflector, &e);
	else
		r = api_parse_response(reflector->api, response, &answer, &e);
	if (r < 0) {
		/*
		 * Only a continue token that is still valid resumes the same snapshot.  Any other
		 * attempt reads a new one, which may lack objects that this one has listed.
		 */
		if (r != -EAGAIN || !reflector->continue_token)
			force_watch_relist(reflector);
		log_ratelimited(&reflector->log_ratelimit, LOG_WARNING, LOG_AREA, "list %s: %s",
				reflector->path, e.msg);
		reflector->list_error = e;
		reflector->failing = true;
		retry_watch_with_backoff(reflector);
		return;
	}
	if (reflector->version) {
		on_api_server_recovered(reflector);
		json_object_foreach_safe(reflector->known_versions, next, key, version)
			if (!json_object_get(reflector->listed_versions, key))
				notify_watched_object_deleted(reflector, key);
		json_decref(reflector->listed_versions);
		reflector->listed_versions = NULL;
		reflector->predates_etcd_restore = false;
		if (reflector->handlers->synced)
			reflector->handlers->synced(reflector->ctx);
		send_watch_request(reflector);
	} else {
		request_api_list_page(reflector);
	}
}

/* ---- watch ----------------------------------------------------------------- */

/* Return: false if the event is malformed or of type ERROR. */
static bool apply_watch_event(struct reflector *reflector, char *text, size_t len)
{
	json_error_t why;
	json_t *parsed = json_load_lenient(text, len, &why);
	AUTO_JSON json_t *event = parsed ?: salvage_identity(text, len, event_path);
	const char *type = json_text_or(event, "type", NULL);
	json_t *object = json_object_get(event, "object");

	if (!type || !object ||
	    (!parsed && (!*api_object_name(object) || !*get_resource_version(object))))
		return false;
	if (strcmp(type, "ERROR") == 0) {
		/* Usually 410 Gone: our resourceVersion is too old. */
		const json_t *details = json_object_get(object, "details");

		api_set_retry_after(reflector->api, json_int(details, "retryAfterSeconds"));
		return false;
	}
	set_resource_version(reflector, get_resource_version(object));
	if (strcmp(type, "DELETED") == 0) {
		AUTO_FREE char *key = format_namespaced_name(object);

		notify_watched_object_deleted(reflector, key);
	} else if (strcmp(type, "BOOKMARK") != 0) {
		notify_watched_object_updated(reflector, object, parsed ? NULL : why.text);
	}

	return true;
}

/* The backoff grows until a watch delivers an event or lasts long. Return: whether this one did. */
static bool reset_backoff_if_watch_worked(struct reflector *reflector)
{
	const bool useful = reflector->got_event ||
			    ev_now(reflector->api->loop) - reflector->watch_started_at >
				    BACKOFF_MAX_S;

	if (useful)
		reflector->backoff_s = 0;

	return useful;
}

/* One event per line. */
static size_t on_watch_stream_data(void *ctx, char *text, size_t len)
{
	struct reflector *reflector = ctx;
	size_t at = 0;
	char *end;

	on_api_server_recovered(reflector);
	timer_restart(reflector->api->loop, &reflector->stall_timer, STALL_S);
	while ((end = memchr(text + at, '\n', len - at))) {
		char *line = text + at;

		at = (size_t)(end - text) + 1;
		if (apply_watch_event(reflector, line, (size_t)(end - line))) {
			reflector->got_event = true;
			ev_timer_stop(reflector->api->loop, &reflector->awaited_change_timer);
			continue;
		}
		/* Relist. */
		api_cancel_request(MOVE_PTR(reflector->watch));
		force_watch_relist(reflector);
		(void)reset_backoff_if_watch_worked(reflector);
		retry_watch_with_backoff(reflector);
		return len;
	}

	return at;
}

static void on_watch_closed(void *ctx, const struct api_response *response)
{
	struct reflector *reflector = ctx;
	AUTO_JSON json_t *rest = NULL;
	bool useful = reset_backoff_if_watch_worked(reflector);
	struct err e = { 0 };

	reflector->watch = NULL;
	/* The server closes every watch after timeoutSeconds. */
	if (response->status == 200) {
		if (useful)
			start_list_or_watch(reflector);
		else
			retry_watch_with_backoff(reflector);
		return;
	}
	if (api_parse_response(reflector->api, response, &rest, &e) != -EAGAIN)
		force_watch_relist(reflector);
	log_ratelimited(&reflector->log_ratelimit, LOG_WARNING, LOG_AREA, "watch %s: %s",
			reflector->path, e.msg);
	reflector->failing = true;
	retry_watch_with_backoff(reflector);
}

/* ---- requests -------------------------------------------------------------- */

static void request_api_list_page(struct reflector *reflector)
{
	char *continue_token =
		reflector->continue_token
			? xcheck_alloc(curl_easy_escape(NULL, reflector->continue_token, 0))
			: NULL;
	AUTO_FREE char *path = xasprintf("%s%climit=" CHUNK "%s%s", reflector->path,
					 strchr(reflector->path, '?') ? '&' : '?',
					 continue_token ? "&continue=" : "",
					 continue_token ? continue_token : "");

	curl_free(continue_token);
	if (!reflector->listed_versions)
		reflector->listed_versions = json_object();
	json_decref(reflector->metadata);
	reflector->metadata = NULL;
	reflector->parser = (struct json_stream){ .on_value = on_api_list_json_field,
						  .ctx = reflector,
						  .list_key = "items" };
	api_start_request(reflector->api, &(struct api_request){ .method = "GET",
								 .path = path,
								 .timeout_s = LIST_TIMEOUT_S,
								 .stall_timeout_s = LIST_STALL_S,
								 .on_data = on_api_list_body_chunk,
								 .on_done = on_api_list_response,
								 .ctx = reflector });
}

static void send_watch_request(struct reflector *reflector)
{
	AUTO_FREE char *path = xasprintf(
		"%s%cwatch=1&allowWatchBookmarks=true&timeoutSeconds=%d&resourceVersion=%s",
		reflector->path, strchr(reflector->path, '?') ? '&' : '?', WATCH_S,
		reflector->version);

	reflector->watch_started_at = ev_now(reflector->api->loop);
	reflector->got_event = false;
	timer_restart(reflector->api->loop, &reflector->stall_timer, STALL_S);
	reflector->watch = api_start_request(reflector->api,
					     &(struct api_request){ .method = "GET",
								    .path = path,
								    .timeout_s = WATCH_TIMEOUT_S,
								    .needs_fresh_connection = true,
								    .on_data = on_watch_stream_data,
								    .on_done = on_watch_closed,
								    .ctx = reflector });
}

static void start_list_or_watch(struct reflector *reflector)
{
	if (!reflector->version) {
		request_api_list_page(reflector);
		return;
	}
	send_watch_request(reflector);
	start_version_check(reflector);
}

static void on_watch_backoff_timer(struct ev_loop *, ev_timer *timer, int)
{
	start_list_or_watch(timer->data);
}

static void reopen_silent_watch(struct ev_loop *loop, ev_timer *timer, int)
{
	struct reflector *reflector = timer->data;

	if (!reflector->watch || ev_now(loop) - reflector->watch_started_at < REOPEN_S)
		return;
	if (api_retry_after_s(reflector->api) > 0) {
		timer_restart(loop, timer, api_retry_after_s(reflector->api));
		return;
	}
	api_cancel_request(MOVE_PTR(reflector->watch));
	start_list_or_watch(reflector);
}

void api_watch_expedite_retry(struct api *a, const char *path)
{
	struct reflector *reflector = find_reflector(a, path);

	if (!reflector)
		return;
	if (reflector->watch && !ev_is_active(&reflector->awaited_change_timer))
		timer_restart(a->loop, &reflector->awaited_change_timer, SILENCE_S);
	if (ev_is_active(&reflector->backoff) && api_retry_after_s(a) == 0 &&
	    ev_timer_remaining(a->loop, &reflector->backoff) > BACKOFF_MIN_S)
		timer_restart(a->loop, &reflector->backoff, BACKOFF_MIN_S);
}

void api_list_and_watch(struct api *a, const char *path, const struct api_watch_handlers *handlers,
			void *ctx)
{
	struct reflector *reflector = xcalloc(1, sizeof(*reflector));

	reflector->path = xstrdup(path);
	reflector->known_versions = json_object();
	reflector->api = a;
	reflector->handlers = handlers;
	reflector->ctx = ctx;
	ev_timer_init(&reflector->backoff, on_watch_backoff_timer, 0., 0.);
	ev_timer_init(&reflector->awaited_change_timer, reopen_silent_watch, 0., 0.);
	ev_timer_init(&reflector->stall_timer, reopen_silent_watch, 0., 0.);
	reflector->backoff.data = reflector->awaited_change_timer.data =
		reflector->stall_timer.data = reflector;
	reflector->next = a->watches;
	a->watches = reflector;
	start_list_or_watch(reflector);
}

const char *api_watch_last_error(const struct api *a)
{
	for (const struct reflector *reflector = a->watches; reflector; reflector = reflector->next)
		if (reflector->list_error.msg[0])
			return reflector->list_error.msg;

	return NULL;
}

void api_free_watches(struct api *a)
{
	while (a->watches) {
		struct reflector *reflector = a->watches;

		a->watches = reflector->next;
		ev_timer_stop(a->loop, &reflector->backoff);
		ev_timer_stop(a->loop, &reflector->awaited_change_timer);
		ev_timer_stop(a->loop, &reflector->stall_timer);
		force_watch_relist(reflector);
		json_decref(reflector->known_versions);
		json_decref(reflector->metadata);
		free(reflector->path);
		free(reflector);
	}
}
