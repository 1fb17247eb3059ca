/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * netd-client - the client for netd's control socket
 *
 *	AUTO(netd_closep) struct netd *netd = NULL;
 *	AUTO_JSON json_t *result = NULL;
 *
 *	if ((r = netd_connect(NULL, &netd, e)) < 0 ||
 *	    (r = netd_call(netd, "network.list", NULL, 5000, &result, e)) < 0)
 *		return r;
 *
 * The protocol is that of netd/loop/control-server.h; a connection serves one call after
 * another.  When it is closed, netd releases everything that it holds for it.
 */
#ifndef LIB_NETD_CLIENT_H
#define LIB_NETD_CLIENT_H

#include <jansson.h>

#include "lib/base/well-known-paths.h"

struct err;
struct netd;

#define NETD_SOCKET HEDDLE_RUN_DIR "/" NETD_SOCKET_NAME

/* Return: @path; if that is NULL, $HEDDLE_NETD_SOCKET, or NETD_SOCKET. */
const char *netd_socket(const char *path);

/**
 * netd_connect() - connect to netd
 * @path:	of its socket, or NULL, as for netd_socket()
 *
 * Return: 0; with CNI_E_AGAIN and "netd does not answer at PATH: …":
 *   -ENOENT, -ECONNREFUSED	netd is not running
 *   -EACCES			this user has no access
 * or another errno.
 */
int netd_connect(const char *path, struct netd **ret, struct err *e);
/* The same, but fails with -EAGAIN if a hung netd's backlog stays full for @timeout_ms; 0: no limit. */
int netd_connect_within(const char *path, int timeout_ms, struct netd **ret, struct err *e);
/* As netd_connect(), retrying for up to @ms while netd is not running. */
int netd_connect_retry(const char *path, int ms, struct netd **ret, struct err *e);
void netd_close(struct netd *n);
void netd_closep(struct netd **n);

/* Names the server in the errors of calls, if it is not netd.  @name: borrowed until the close. */
void netd_set_server_name(struct netd *n, const char *name);

/* The path that was connected to. */
const char *netd_connected_path(const struct netd *n);

/**
 * netd_call() - send a request and wait for its response
 * @params: an object, borrowed; NULL for none
 * @timeout_ms: for the whole call
 * @ret: the result, owned by the caller; may be NULL
 *
 * Return: 0; -ETIMEDOUT or -ECONNRESET with CNI_E_AGAIN; -EPROTO for an invalid response; or netd's
 * error, with its code in @e->cni_code and the matching errno (see err_cni()).
 */
int netd_call(struct netd *n, const char *method, const json_t *params, int timeout_ms,
	      json_t **ret, struct err *e);

/*
 * netd_call() in two steps, so that other work can overlap: send a request, then receive the
 * response to the last one.  Each step has its own @timeout_ms.
 */
int netd_send_request(struct netd *n, const char *method, const json_t *params, int timeout_ms,
		      struct err *e);
int netd_receive_response(struct netd *n, int timeout_ms, json_t **ret, struct err *e);

/*
 * Attempts per call.  A restart drops calls in progress, and the next connection waits for netd to
 * start.
 */
#define NETD_RESTARTS 3

/*
 * Connect and make one idempotent call, retrying if netd restarts meanwhile.  Return: as
 * netd_connect() and netd_call().
 */
int netd_call_idempotent(const char *path, const char *method, const json_t *params, int timeout_ms,
			 json_t **ret, struct err *e);

/*
 * CNI STATUS while a plugin's daemon is unreachable
 *
 * The CNI specification has code 50 for "an ADD cannot be served".  containerd (from 2.0.1) and
 * CRI-O call STATUS every few seconds, and mark the Kubernetes node NotReady after one error.
 * Kubernetes then schedules no pods there, and evicts running ones after five minutes.  But a
 * missing daemon does not break the network: running pods do not need it, and a failed ADD is
 * retried.
 *
 * So STATUS fails only if the daemon has never responded since boot.  Its first response creates
 * the file SOCKET.answered in /run.
 */

/* For an ADD that the daemon has served.  Nomad calls STATUS before DEL, but not before its first ADD. */
void daemon_status_mark_answered(const char *daemon_socket_path);

/**
 * daemon_status_result() - derive the result of CNI STATUS from a query to a daemon
 * @daemon_socket_path: path of the daemon's socket
 * @r: 0 if the daemon reported that it is ready; otherwise the query's negative errno
 * @why: the error for @r
 *
 * -ENOENT, -ECONNREFUSED, -ECONNRESET, -ETIMEDOUT and -EAGAIN count as transient.
 *
 * Return: 0, also for a transient error if the daemon has responded since boot; otherwise @r, with
 * @why copied to @e.  A missing code or CNI_E_AGAIN becomes CNI_E_UNAVAILABLE.
 */
int daemon_status_result(const char *daemon_socket_path, int r, const struct err *why,
			 struct err *e);

#endif
