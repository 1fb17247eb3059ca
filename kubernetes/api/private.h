/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * private - declarations shared by the files behind http-client.h
 *
 *	client-loop.c	the client's lifetime, and libcurl in the event loop
 *	watch.c		list and watch
 *	http-client.c	HTTP requests
 */
#ifndef KUBERNETES_API_PRIVATE_H
#define KUBERNETES_API_PRIVATE_H

#include <curl/curl.h>
#include <ev.h>

#include "kubernetes/api/http-client.h"
#include "lib/base/err.h"

struct reflector;
struct api_socket;

struct api {
	struct ev_loop *loop;
	char *url, *token_file, *ca_file;
	bool skips_proxy; /* NO_PROXY has an IPv6 range with the server */
	CURLM *multi;
	ev_timer timer; /* libcurl's */
	struct api_transfer *transfers;
	/* whose on_data() is running; NULL once cancelled */
	struct api_transfer *transfer_in_callback;
	struct api_socket *sockets;
	struct reflector *watches;
	struct api_counters counters;
	double retry_after_until; /* ev_now() at which Retry-After expires */
};

struct api_response {
	int status; /* HTTP status; 0: no complete response, see @error */
	char *text; /* what on_data() has not consumed; NUL-terminated */
	size_t len;
	struct err error;
};

/* Callbacks run outside libcurl, so they may start and cancel any request, including this one. */
struct api_request {
	const char *method, *path;
	const char *body;	     /* text; NULL: none */
	int timeout_s;		     /* for the whole request */
	int stall_timeout_s;	     /* without a response byte; 0: only @timeout_s */
	bool needs_fresh_connection; /* an idle one may lead to a dead server */
	/*
	 * Called when a 200 response starts (@len may be 0), and whenever more of it arrives. @text
	 * is NUL-terminated. Return: bytes consumed; the rest is passed again with the next data.
	 * If this is NULL, on_done() gets the whole body.
	 */
	size_t (*on_data)(void *ctx, char *text, size_t len);
	/* The request has finished and has been freed. */
	void (*on_done)(void *ctx, const struct api_response *response);
	api_response_fn on_response; /* alternative to on_done() */
	void *ctx;
};

/*
 * Start a request; on_done() is called later. @request: copied. Return: a handle for
 * api_cancel_request().
 */
struct api_transfer *api_start_request(struct api *a, const struct api_request *request);

/* Run the callbacks of the requests for which libcurl has new data or a result. */
void dispatch_curl_transfer_events(struct api *a);

/* Convert a response to the arguments of api_response_fn(), and count failures. */
int api_parse_response(struct api *a, const struct api_response *response, json_t **ret,
		       struct err *e);

/* Record that the server wants no request for @seconds seconds. */
void api_set_retry_after(struct api *a, json_int_t seconds);

/* Stop and free all watches, and cancel their version checks. */
void api_free_watches(struct api *a);

#endif
