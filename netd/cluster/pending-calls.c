/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pending-calls - pending control calls, which wait for a join, leave or node.forget to finish */
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/cluster/private.h"

/* ---- join and leave -------------------------------------------------------- */

static void on_join_call_cancelled(void *ctx, struct control_call *)
{
	struct cluster *c = ctx;

	c->deferred_calls.join = NULL;
}

void cluster_defer_join_reply(struct cluster *c, struct control_call *call)
{
	c->deferred_calls.join = call;
	control_set_cancel_callback(call, on_join_call_cancelled, c);
}

bool cluster_complete_join_call(struct cluster *c, const struct err *failure)
{
	struct control_call *call = c->deferred_calls.join;

	if (!call)
		return false;
	c->deferred_calls.join = NULL;
	control_set_cancel_callback(call, NULL, NULL);
	if (failure)
		control_reply_error(call, failure);
	else
		control_reply(call, cluster_local_node_json(c));

	return true;
}

static void on_leave_call_cancelled(void *ctx, struct control_call *)
{
	struct cluster *c = ctx;

	c->deferred_calls.leave = NULL;
}

void cluster_defer_leave_reply(struct cluster *c, struct control_call *call)
{
	c->deferred_calls.leave = call;
	control_set_cancel_callback(call, on_leave_call_cancelled, c);
}

void cluster_complete_leave_call(struct cluster *c, const struct err *failure)
{
	struct control_call *call = c->deferred_calls.leave;
	const struct err warning = c->deferred_calls.leave_warning;

	c->deferred_calls.leave_warning.errnum = 0;
	if (!call)
		return;
	c->deferred_calls.leave = NULL;
	control_set_cancel_callback(call, NULL, NULL);
	if (failure)
		control_reply_error(call, failure);
	else if (warning.errnum)
		control_reply(call, json_pack("{s:s, s:s}", "warning", warning.msg, "advice",
					      err_get_advice(&warning)));
	else
		control_reply(call, NULL);
}

/* ---- node.forget ----------------------------------------------------------- */

static void on_forget_call_cancelled(void *ctx, struct control_call *)
{
	struct forget_call *pending = ctx;

	pending->call = NULL;
}

void cluster_defer_forget_reply(struct cluster *c, struct control_call *call,
				const struct node_id *id)
{
	for (unsigned int i = 0; i < CLUSTER_FORGETS; i++) {
		struct forget_call *pending = &c->forget_calls[i];

		if (pending->call)
			continue;
		*pending = (struct forget_call){ .call = call, .node = *id };
		control_set_cancel_callback(call, on_forget_call_cancelled, pending);
		return;
	}
	control_reply_error_msg(
		call, CNI_E_AGAIN,
		"the node is being forgotten, but %d other commands are already waiting: "
		"follow the progress with heddle node ls",
		CLUSTER_FORGETS);
}

void cluster_complete_forget_calls(struct cluster *c, const struct node_id *id)
{
	for (unsigned int i = 0; i < CLUSTER_FORGETS; i++) {
		struct control_call *call = c->forget_calls[i].call;

		if (!call || !node_id_equal(&c->forget_calls[i].node, id))
			continue;
		c->forget_calls[i].call = NULL;
		control_reply(call, NULL);
	}
}

void cluster_fail_forget_calls(struct cluster *c)
{
	for (unsigned int i = 0; i < CLUSTER_FORGETS; i++) {
		struct control_call *call = c->forget_calls[i].call;

		if (!call)
			continue;
		c->forget_calls[i].call = NULL;
		control_reply_error_msg(
			call, CNI_E_AGAIN,
			"this node left the cluster or restarted its membership while the "
			"command was waiting");
	}
}
