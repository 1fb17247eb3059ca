/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * control-server - the server of netd's control socket
 *
 * Both directions carry one JSON object per line, in UTF-8:
 *
 *	{"id": 7, "method": "network.create", "params": {...}}
 *	{"id": 7, "result": {...}}
 *	{"id": 7, "error": {"code": 7, "msg": "...", "details": "..."}}
 *
 * Addresses are text ("10.1.0.5/24"), MACs text, ids hex, times seconds since 1970.  A connection
 * may have several outstanding requests, answered in any order.  Codes are those of CNI
 * (lib/base/err.h): 6 for an invalid request, 4 for an unknown method, 7 for invalid params, 11 if
 * a retry can succeed.
 *
 * The mode of the socket's file admits root, netd's own user and control-group; a method may refuse
 * the latter.  At level debug netd logs each call with the caller's pid and uid.
 *
 * A call is freed once it has been answered or its connection has closed.
 */
#ifndef NETD_CONTROL_SERVER_H
#define NETD_CONTROL_SERVER_H

#include <jansson.h>
#include <sys/types.h>

#include "lib/base/json-reader.h"

struct control;
struct control_call;
struct err;
struct ev_loop;
struct metrics;

#define CONTROL_LINE_MAX    (256 * 1024) /* bytes of a request; more closes the connection */
#define CONTROL_DEPTH_MAX   32		 /* nesting of a request */
#define CONTROL_CLIENTS_MAX 256		 /* concurrent connections, and so container starts */
#define CONTROL_CALLS_MAX   64		 /* unanswered calls of a connection */
/* Bytes queued for a slow reader; more closes the connection. */
#define CONTROL_UNREAD_MAX (4 * 1024 * 1024)

struct control_method {
	const char *name;
	/*
	 * Reply to @call now or later.  To reply later, keep the pointer and use
	 * control_set_cancel_callback() to learn of a disconnect.  @params is an object, possibly empty, and
	 * is valid as long as @call.
	 */
	void (*fn)(void *ctx, struct control_call *call, const struct jnode *params);
	bool root_only; /* only for root and netd's user, who can read the store anyway */
};

/**
 * control_server_new() - listen
 * @path:	of the socket; a socket without a listener is replaced
 * @group:	may connect, like root and netd's user; (gid_t)-1: no group
 *
 * Return: 0; -EADDRINUSE: another process listens there; other errnos of sockets.
 */
int control_server_new(struct ev_loop *loop, const char *path, gid_t group, struct control **ret,
		       struct err *e);

/* Cancels all calls, closes, and removes the socket's file. */
void control_server_free(struct control *c);

/**
 * control_register_methods() - add methods
 * @methods:	terminated by an entry without a name; must outlive @c
 * @ctx:	first argument of their functions
 */
void control_register_methods(struct control *c, const struct control_method *methods, void *ctx);

/*
 * The next three functions reply to @call and free it.  This one takes ownership of @result; NULL
 * sends an empty object.
 */
void control_reply(struct control_call *call, json_t *result);
/* The error code is @e->cni_code if set, CNI_E_AGAIN for transient errnos, else CNI_E_INTERNAL. */
void control_reply_error(struct control_call *call, const struct err *e);
void control_reply_error_msg(struct control_call *call, int code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/**
 * control_set_cancel_callback() - register a function for the case that the client disconnects first
 * @fn:		called once; must not answer @call, which is freed afterwards.  NULL: none
 */
void control_set_cancel_callback(struct control_call *call,
				 void (*fn)(void *ctx, struct control_call *call), void *ctx);

/*
 * A disconnect callback for state that is tied to a connection, such as an uncommitted address
 * reservation.  The caller provides the storage.
 */
struct control_watch {
	void (*on_client_closed)(struct control_watch *w); /* called after @w has been unlinked */
	struct control_watch *next, **pprev; /* private; @pprev is NULL if not linked */
};

void control_watch(struct control_call *call, struct control_watch *w);
void control_unwatch(struct control_watch *w); /* does nothing if @w is not linked */

/* The calling process, for logs. */
struct control_peer {
	pid_t pid;
	uid_t uid;
};

struct control_peer control_peer(const struct control_call *call);

void control_register_metrics(struct control *c, struct metrics *m);

#endif
