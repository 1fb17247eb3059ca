/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * http-client - client of the Kubernetes API server: requests, and list-and-watch
 *
 *	static const struct api_watch_handlers pods = { .updated = on_pod_updated,
 *							.deleted = on_pod_deleted,
 *							.synced = on_pods_synced };
 *
 *	api_list_and_watch(api, "/api/v1/pods", &pods, p);
 *
 * put() is called for each existing object and after each change; synced() when the initial list is
 * complete. From then on the server reports changes within milliseconds. An outage of the server or
 * the network produces no event: objects keep their last known state, and the differences are
 * reported once the server responds again. An object that cannot be parsed is logged and passed to
 * unreadable() instead of put().
 *
 * Only the list and its watch trigger these callbacks, so they arrive in the server's order.  After
 * a restore of etcd, put() is called for every object, which may be older than before.
 * Responses to other requests never change the known state: see api_watch_has_caught_up().
 *
 * Lists are parsed one object at a time, so memory use is bounded by the largest object.
 *
 * Callbacks run in the event loop, one at a time, and may call any function here except api_client_free().
 *
 * Functions of the caller run in the loop, one at a time, and may call all functions here but
 * api_client_free().
 */
#ifndef KUBERNETES_HTTP_CLIENT_H
#define KUBERNETES_HTTP_CLIENT_H

#include <jansson.h>
#include <stdint.h>

struct api;
struct api_transfer;
struct err;
struct ev_loop;

struct api_server {
	const char *url;	/* https://10.96.0.1:443 */
	const char *token_file; /* reread per request, as the kubelet rotates it; or NULL */
	const char *ca_file;	/* CA for the server's certificate; NULL: the system's */
};

/* The files of a pod's service account. */
#define API_TOKEN_FILE "/var/run/secrets/kubernetes.io/serviceaccount/token"
#define API_CA_FILE    "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt"

/**
 * api_client_new() - create a client; sends nothing yet
 * @server: copied
 *
 * Return: 0; -ENOSYS if libcurl cannot be initialized.
 */
int api_client_new(struct ev_loop *loop, const struct api_server *server, struct api **ret,
		   struct err *e);
/* Cancel all requests and watches without calling their callbacks. @a may be NULL. */
void api_client_free(struct api *a);

/* ---- requests ------------------------------------------------------------------------- */

/*
 * @r: 0, or
 *
 *	-EAGAIN   the server is unreachable or overloaded: retry later
 *	-ENOENT   the object does not exist
 *	-EEXIST   an object of this name already exists
 *	-ESTALE   the resourceVersion conflicts: read the object again
 *	-EACCES   the service account is not authorized
 *	-EINVAL   the server rejected the request for another reason
 *
 * @answer: the response, borrowed; NULL after an error
 * @e: the server's error message
 */
typedef void (*api_response_fn)(void *ctx, int r, json_t *answer, const struct err *e);

/**
 * api_send_json_request() - send one request
 * @method: GET, POST, PUT, DELETE; PATCH for a strategic merge patch
 * @path: "/api/v1/namespaces/heddle/secrets/cluster"
 * @body: borrowed; NULL: none
 * @fn: called exactly once, from the event loop
 *
 * Return: a handle for api_cancel_request(), valid until @fn is called.
 */
struct api_transfer *api_send_json_request(struct api *a, const char *method, const char *path,
					   const json_t *body, api_response_fn fn, void *ctx);
/* Abort a request without calling its callback. */
void api_cancel_request(struct api_transfer *t);

/* ---- watches --------------------------------------------------------------- */

struct api_watch_handlers {
	/* @object: borrowed and read-only; keep it with json_incref(). */
	void (*updated)(void *ctx, json_t *object);
	/* @namespace: the namespace; "" for cluster-scoped kinds. */
	void (*deleted)(void *ctx, const char *namespace, const char *name);
	/* The object exists, but its latest version cannot be parsed. May be NULL. */
	void (*unreadable)(void *ctx, const char *namespace, const char *name);
	/* A list is complete: the initial one, or a relist after an outage. May be NULL. */
	void (*synced)(void *ctx);
};

/**
 * api_list_and_watch() - list and watch all objects of a kind, until api_client_free()
 * @path: of the list; may have a query: "/api/v1/pods?fieldSelector=spec.nodeName%3Dn1"
 * @handlers: must outlive @a
 * @ctx: first argument of the callbacks
 */
void api_list_and_watch(struct api *a, const char *path, const struct api_watch_handlers *handlers,
			void *ctx);

/**
 * api_watch_has_caught_up() - whether a watch has caught up with a response
 * @path: as given to api_list_and_watch()
 * @list: the response to a GET of some objects of that kind; borrowed
 *
 * Return: true if each object in @list has been reported in that version or a later one, or
 * has been deleted since.
 */
bool api_watch_has_caught_up(const struct api *a, const char *path, const json_t *list);

/*
 * If @list, as above, is older than the watch, ask the server whether it was restored from a backup.
 * If so, all kinds are listed again.  Until then, the watch has not caught up with @list.
 */
void api_watch_check_for_restore(struct api *a, const char *path, const json_t *list);

/*
 * The caller waits for a change of the objects at @path.  This cuts a backoff short, and reopens a
 * watch that then stays silent for a second, since its connection may be dead.  Call it again while
 * the wait lasts.
 */
void api_watch_expedite_retry(struct api *a, const char *path);

/* metadata.name and metadata.namespace of an object; "" if it has none. */
const char *api_object_name(const json_t *object);
const char *api_object_namespace(const json_t *object);

/* ---- state ---------------------------------------------------------------------------- */

struct api_counters {
	uint64_t requests;
	uint64_t failed; /* requests that failed */
	uint64_t events; /* object changes delivered */
};

const struct api_counters *api_counters(const struct api *a);

/* Return: the error of a watch whose list is failing; NULL if there is none. */
const char *api_watch_last_error(const struct api *a);

/* Return: seconds left of the server's Retry-After; 0 if there is none. */
double api_retry_after_s(const struct api *a);

#endif
