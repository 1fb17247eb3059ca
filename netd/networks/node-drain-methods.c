/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-drain-methods - node.drain and endpoint.hold on the control socket; see node-drain.h */
#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "netd/cluster/drain-flag.h"
#include "netd/networks/node-drain.h"
#include "netd/networks/private.h"

/* ---- node.drain ------------------------------------------------------------ */

/* The reply waits until the peers have acknowledged the changed rows. */
struct node_drain_call {
	struct deferred_call deferred;
	struct networks *nets;
	struct ack_wait *waits; /* one for each network with containers */
	size_t n_waits;
};

static int poll_acks(struct deferred_op *op, struct err *)
{
	const struct node_drain_call *call = (struct node_drain_call *)op;
	int r = 0;

	for (size_t i = 0; r == 0 && i < call->n_waits; i++)
		r = acks_poll_all_received(call->nets, &call->waits[i]);

	return r;
}

static void reply_to_node_drain(struct deferred_call *c, int r, const struct err *)
{
	const struct node_drain_call *call = (struct node_drain_call *)c;
	json_t *endpoints = json_array();
	bool peers_are_programmed = r == 0;

	for (size_t i = 0; peers_are_programmed && i < call->n_waits; i++)
		peers_are_programmed = !acks_are_skipped(call->nets, &call->waits[i]);
	for (const struct endpoint *ep = call->nets->endpoints; ep; ep = ep->next)
		if (endpoint_is_published(ep))
			(void)json_array_append_new(endpoints, endpoint_drain_json(ep));
	control_reply(c->call, json_pack("{s:b, s:b, s:o}", "draining",
					 cluster_is_draining(call->nets->cluster), "programmed",
					 peers_are_programmed, "endpoints", endpoints));
}

static void free_node_drain_call(struct deferred_call *c)
{
	free(((struct node_drain_call *)c)->waits);
	free(c);
}

static void handle_node_drain(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct networks *nets = ctx;
	struct node_drain_call *drain;
	struct err e = { 0 };
	bool on = true;

	if (jn_get_bool(params, "on", &on, &e) < 0 ||
	    cluster_set_draining(nets->cluster, on, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	for (struct endpoint *ep = nets->endpoints; ep; ep = ep->next) {
		ep->info.draining = on || ep->drained_by_request;
		if (endpoint_is_published(ep) && endpoint_reconcile(ep, NULL) < 0)
			endpoint_mark_dirty(ep);
	}
	drain = xcalloc(1, sizeof(*drain));
	*drain = (struct node_drain_call){
		{ { .step = poll_acks }, call, reply_to_node_drain, free_node_drain_call },
		.nets = nets,
	};
	for (const struct cluster_network *n = nets->networks; n; n = n->next) {
		if (n->n_local_endpoints == 0)
			continue;
		drain->waits =
			xreallocarray(drain->waits, drain->n_waits + 1, sizeof(*drain->waits));
		drain->waits[drain->n_waits++] = acks_begin_dataplane_wait(nets, &n->id);
	}
	deferred_call_start(&nets->deferred_ops, &drain->deferred, DATAPLANE_ACK_MS);
}

/* ---- endpoint.hold --------------------------------------------------------- */

#define HOLD_MAX_S 86400

static void handle_endpoint_hold(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct networks *nets = ctx;
	const char *name = "", *key;
	struct err e = { 0 };
	uint64_t seconds = 0;
	json_t *until;
	void *next;

	if (jn_get_str(params, "name", &name, &e) < 0 ||
	    jn_get_uint(params, "seconds", 0, HOLD_MAX_S, &seconds, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	if (!nets->hold_expiry_ms_by_name)
		nets->hold_expiry_ms_by_name = json_object();
	(void)json_object_set_new(nets->hold_expiry_ms_by_name, name,
				  json_integer(clock_ms() + 1000 * (int64_t)seconds));
	json_object_foreach_safe(nets->hold_expiry_ms_by_name, next, key, until)
		if (json_integer_value(until) <= clock_ms())
			(void)json_object_del(nets->hold_expiry_ms_by_name, key);
	control_reply(call, NULL);
}

void node_drain_register_methods(struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "node.drain", handle_node_drain },
		{ "endpoint.hold", handle_endpoint_hold },
		{ 0 },
	};

	control_register_methods(nets->daemon->control, methods, nets);
}
