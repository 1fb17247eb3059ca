/* SPDX-License-Identifier: GPL-2.0-or-later */
/* http-client - HTTP requests; see http-client.h */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "kubernetes/api/private.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

#define REQUEST_TIMEOUT_S 30
#define CONNECT_TIMEOUT_S 5
/* TCP keepalive ends an idle connection to a dead server within a minute. */
#define KEEPALIVE_IDLE_S     15
#define KEEPALIVE_INTERVAL_S 5
#define RETRY_AFTER_MAX	     600		/* seconds */
#define BODY_MAX	     (64 * 1024 * 1024) /* limit on buffered response bytes */
#define TOKEN_MAX	     (64 * 1024)

struct api_transfer {
	struct api *api;
	struct api_transfer *next, **pprev;
	struct api_request request; /* its strings are no longer valid */
	char *label;		    /* "METHOD PATH", for errors */
	CURL *easy;
	struct curl_slist *headers;
	char *text; /* @len bytes and a NUL; capacity @size */
	size_t len, size;
	bool has_new_data; /* data has arrived since on_data() was last called */
	bool finished;	   /* @result is valid */
	CURLcode result;
	char error[CURL_ERROR_SIZE];
};

/* ---- responses ------------------------------------------------------------- */

/* @reason: of the Status object; distinguishes the meanings of 409. */
static int http_status_to_errno(int status, const char *reason)
{
	switch (status) {
	case 401:
	case 403:
		return EACCES;
	case 404:
		return ENOENT;
	case 409:
		return strcmp(reason, "AlreadyExists") == 0 ? EEXIST : ESTALE;
	case 410:
		return ESTALE;
	case 408:
	case 429:
		return EAGAIN;
	default:
		return status >= 500 ? EAGAIN : EINVAL;
	}
}

void api_set_retry_after(struct api *a, json_int_t seconds)
{
	const double until = ev_now(a->loop) + (double)seconds;

	if (seconds > 0 && until > a->retry_after_until)
		a->retry_after_until = until;
}

double api_retry_after_s(const struct api *a)
{
	const double seconds = a->retry_after_until - ev_now(a->loop);

	return seconds > 0 ? seconds : 0;
}

int api_parse_response(struct api *a, const struct api_response *response, json_t **ret,
		       struct err *e)
{
	AUTO_JSON json_t *answer = NULL;
	const char *message;
	json_error_t bad;
	int r;

	if (response->status == 0) {
		*e = response->error;
		r = -EAGAIN;
	} else {
		answer = json_load_lenient(response->text, response->len, &bad);
		message = json_text_or(answer, "message", NULL);
		if (response->status < 200 || response->status > 299)
			r = err_msg(e,
				    http_status_to_errno(response->status,
							 json_text(answer, "reason")),
				    "HTTP status %d: %s", response->status,
				    message ? message : "no reason given");
		else if (answer)
			r = 0;
		else
			r = err_msg(e, EAGAIN, "the response is not JSON: %s", bad.text);
	}
	if (r < 0)
		a->counters.failed++;
	else
		*ret = MOVE_PTR(answer);

	return r;
}

/* ---- receiving ------------------------------------------------------------- */

static size_t on_http_body(char *bytes, size_t, size_t len, void *ctx)
{
	struct api_transfer *t = ctx;
	size_t need = t->len + len + 1;

	if (need > BODY_MAX)
		return 0;
	if (need > t->size) {
		size_t size = need < 4096 ? 4096 : 2 * need;

		t->text = xreallocarray(t->text, size, 1);
		t->size = size;
	}
	memcpy(t->text + t->len, bytes, len);
	t->len += len;
	t->text[t->len] = '\0';
	t->has_new_data = true;

	return len;
}

/* An empty line ends the headers. */
static size_t on_http_header(char *, size_t, size_t len, void *ctx)
{
	struct api_transfer *t = ctx;

	if (len <= 2)
		t->has_new_data = true;

	return len;
}

static int get_http_status(const struct api_transfer *t)
{
	long status = 0;

	curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);

	return (int)status;
}

/* The callback may cancel this transfer, so the buffer is detached from it during the call. */
static void deliver_http_body_chunk(struct api_transfer *t)
{
	struct api *a = t->api;
	AUTO_FREE char *text = NULL;
	size_t len = t->len, n;
	char nothing[1] = "";

	t->has_new_data = false;
	if (!t->request.on_data || get_http_status(t) != 200)
		return;
	text = MOVE_PTR(t->text);
	a->transfer_in_callback = t;
	n = t->request.on_data(t->request.ctx, text ? text : nothing, len);
	if (a->transfer_in_callback == t && text) {
		if (n > 0)
			memmove(text, text + n, len - n + 1);
		t->text = MOVE_PTR(text);
		t->len = len - n;
	}
	a->transfer_in_callback = NULL;
}

static void complete_http_transfer(struct api_transfer *t)
{
	const struct api_request request = t->request;
	AUTO_FREE char *text = MOVE_PTR(t->text), *label = MOVE_PTR(t->label);
	struct api_response response = { .status = t->result == CURLE_OK ? get_http_status(t) : 0,
					 .len = text ? t->len : 0 };
	AUTO_JSON json_t *answer = NULL;
	struct api *a = t->api;
	curl_off_t retry_after = 0;
	char nothing[1] = "";
	struct err e = { 0 };
	int r;

	response.text = text ? text : nothing;
	if (response.status == 0)
		err_msg(&response.error, EAGAIN, "%s",
			*t->error ? t->error : curl_easy_strerror(t->result));
	curl_easy_getinfo(t->easy, CURLINFO_RETRY_AFTER, &retry_after);
	api_set_retry_after(a, retry_after > RETRY_AFTER_MAX ? RETRY_AFTER_MAX : retry_after);
	api_cancel_request(t);
	if (request.on_done) {
		request.on_done(request.ctx, &response);
		return;
	}
	r = api_parse_response(a, &response, &answer, &e);
	if (r < 0)
		err_wrap(&e, r, "%s", label);
	request.on_response(request.ctx, r, answer, &e);
}

/* Runs outside libcurl, which must not be reentered from its own callbacks. */
void dispatch_curl_transfer_events(struct api *a)
{
	struct api_transfer *t;
	CURLMsg *m;
	int left;

	while ((m = curl_multi_info_read(a->multi, &left))) {
		if (m->msg != CURLMSG_DONE)
			continue;
		curl_easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &t);
		t->finished = true;
		t->result = m->data.result;
	}
	for (;;) {
		for (t = a->transfers; t && !t->has_new_data && !t->finished;)
			t = t->next;
		if (!t)
			return;
		if (t->has_new_data)
			deliver_http_body_chunk(t);
		else
			complete_http_transfer(t);
	}
}

/* ---- requests --------------------------------------------------------------------------- */

/* Return: "Authorization: Bearer …"; NULL without a token. */
static char *build_authorization_header(const struct api *a)
{
	AUTO_FD int fd = -1;
	AUTO_FREE char *token = NULL;

	if (!a->token_file)
		return NULL;
	fd = open(a->token_file, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || file_read(fd, TOKEN_MAX, &token, NULL) < 0)
		return NULL;
	token[strcspn(token, "\r\n")] = '\0';

	return xasprintf("Authorization: Bearer %s", token);
}

static void set_curl_options(struct api_transfer *t, const struct api_request *request)
{
	AUTO_FREE char *url = xasprintf("%s%s", t->api->url, request->path);
	CURL *easy = t->easy;

	curl_easy_setopt(easy, CURLOPT_URL, url);
	curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request->method);
	if (request->body)
		curl_easy_setopt(easy, CURLOPT_COPYPOSTFIELDS, request->body);
	if (t->api->ca_file)
		curl_easy_setopt(easy, CURLOPT_CAINFO, t->api->ca_file);
	curl_easy_setopt(easy, CURLOPT_HTTPHEADER, t->headers);
	curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
	curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
	curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
	curl_easy_setopt(easy, CURLOPT_TIMEOUT, (long)request->timeout_s);
	curl_easy_setopt(easy, CURLOPT_FRESH_CONNECT, (long)request->needs_fresh_connection);
	curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, (long)request->needs_fresh_connection);
	if (t->api->skips_proxy)
		curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
	if (request->stall_timeout_s) {
		curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
		curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, (long)request->stall_timeout_s);
	}
	curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L);
	curl_easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, (long)KEEPALIVE_IDLE_S);
	curl_easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, (long)KEEPALIVE_INTERVAL_S);
	curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, t->error);
	curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_http_header);
	curl_easy_setopt(easy, CURLOPT_HEADERDATA, t);
	curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_http_body);
	curl_easy_setopt(easy, CURLOPT_WRITEDATA, t);
	curl_easy_setopt(easy, CURLOPT_PRIVATE, t);
}

struct api_transfer *api_start_request(struct api *a, const struct api_request *request)
{
	AUTO_FREE char *authorization = build_authorization_header(a);
	const char *const headers[] = {
		"Accept: application/json",
		strcmp(request->method, "PATCH") == 0
			? "Content-Type: application/strategic-merge-patch+json"
			: "Content-Type: application/json",
		authorization
	};
	struct api_transfer *t = xcalloc(1, sizeof(*t));

	a->counters.requests++;
	t->api = a;
	t->request = *request;
	t->label = xasprintf("%s %s", request->method, request->path);
	t->next = a->transfers;
	t->pprev = &a->transfers;
	if (t->next)
		t->next->pprev = &t->next;
	a->transfers = t;
	t->easy = xcheck_alloc(curl_easy_init());
	for (size_t i = 0; i < ARRAY_SIZE(headers) && headers[i]; i++)
		t->headers = xcheck_alloc(curl_slist_append(t->headers, headers[i]));
	set_curl_options(t, request);
	/* This fails only without memory. */
	xcheck_alloc(curl_multi_add_handle(a->multi, t->easy) == CURLM_OK ? t : NULL);

	return t;
}

void api_cancel_request(struct api_transfer *t)
{
	if (t->api->transfer_in_callback == t)
		t->api->transfer_in_callback = NULL;
	*t->pprev = t->next;
	if (t->next)
		t->next->pprev = t->pprev;
	curl_multi_remove_handle(t->api->multi, t->easy);
	curl_easy_cleanup(t->easy);
	curl_slist_free_all(t->headers);
	free(t->label);
	free(t->text);
	free(t);
}

struct api_transfer *api_send_json_request(struct api *a, const char *method, const char *path,
					   const json_t *body, api_response_fn fn, void *ctx)
{
	AUTO_FREE char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;

	return api_start_request(a, &(struct api_request){ .method = method,
							   .path = path,
							   .body = text,
							   .timeout_s = REQUEST_TIMEOUT_S,
							   .on_response = fn,
							   .ctx = ctx });
}

/* ---- accessors ------------------------------------------------------------- */

const char *api_object_name(const json_t *object)
{
	return json_text(json_object_get(object, "metadata"), "name");
}

const char *api_object_namespace(const json_t *object)
{
	return json_text(json_object_get(object, "metadata"), "namespace");
}

const struct api_counters *api_counters(const struct api *a)
{
	return &a->counters;
}
