/* SPDX-License-Identifier: GPL-2.0-or-later */
/* update-method - network.update, network.wait, network.repaired and network.checked; see docs/internals/control.md */
#include <errno.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/model/network-change.h"
#include "netd/networks/private.h"

#define WAIT_MS 5000 /* for the other nodes to apply a change */

/* ---- network.update -------------------------------------------------------- */

/* @ret: a new reference */
static int read_settings(const struct jnode *params, const char *key, json_t **ret, struct err *e)
{
	struct jnode n;
	int r;

	if (!jn_get(params, key, &n))
		return jn_error(params, e, "%s is missing", key);
	r = jn_object(&n, e);
	if (r == 0)
		*ret = network_settings_from_metadata(n.json);

	return r;
}

/* Checks a change on the node where it is made; other nodes cannot refuse it. */
static int check_settings_here(const struct cluster_network *n, json_t *settings, bool force,
			       struct err *e)
{
	AUTO(network_def_clear) struct network_def def = { 0 };
	const uint32_t max_mtu = n->def.net.scope == NETWORK_SWARM ? network_local_mtu(n) : 0;
	int r = network_build_changed_def(n, settings, &def, e);

	if (r < 0)
		return r;
	if (max_mtu > 0 && def.options.mtu > max_mtu && def.options.mtu != n->def.options.mtu) {
		r = err_cni(e, CNI_E_CONFIG,
			    "the MTU %u does not fit network %s: this host's link to the other "
			    "nodes leaves %u after encapsulation",
			    def.options.mtu, n->def.net.name, max_mtu);
		return err_advise(e, r, "; ",
				  "choose at most that, or raise the link's MTU on all hosts");
	}

	if (force)
		return 0;
	return networks_require_features(n->nets, &n->def.net, &def.net, e);
}

/*
 * The caller's change is merged like a concurrent one, because the network may have changed since
 * the caller read it.
 */
static int update_network(struct cluster_network *n, const struct jnode *params, struct err *e)
{
	AUTO_JSON json_t *before = NULL, *after = NULL, *merged = NULL, *dropped = NULL;
	bool force = false, dry_run = false;
	int r;

	r = jn_get_bool(params, "force", &force, e);
	if (r < 0)
		return r;
	r = jn_get_bool(params, "dry_run", &dry_run, e);
	if (r < 0)
		return r;
	r = read_settings(params, "before", &before, e);
	if (r < 0)
		return r;
	r = read_settings(params, "after", &after, e);
	if (r < 0)
		return r;
	r = network_check_supported(n, e);
	if (r < 0)
		return r;
	merged = network_settings_merge(&n->def.net, before, after, n->newest_settings, NULL);
	/* A new revision ends the report of a dropped change, even with the same settings. */
	dropped = network_dropped_changes_json(n);
	if (json_equal(merged, n->newest_settings) && json_array_size(dropped) == 0)
		return 0;
	r = check_settings_here(n, merged, force, e);
	if (r < 0)
		return r;

	return network_publish_change(n, merged, dry_run, e);
}

static void handle_network_update(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct networks *nets = ctx;
	struct cluster_network *n;
	struct err e = { 0 };
	uint32_t revision;

	if (!networks_require_writable_store(nets, call))
		return;
	n = networks_find_from_params(nets, call, params);
	if (!n)
		return;
	if (update_network(n, params, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	revision = n->change_history.revision;
	networks_reconcile(nets);
	zone_writer_flush(nets->zone_writer);
	conflists_sync_to_disk(nets->conflist_writer);
	control_reply(call, json_pack("{s:I}", "revision", (json_int_t)revision));
}

/* ---- network.wait ---------------------------------------------------------- */

struct wait_call {
	struct deferred_call deferred;
	struct networks *nets;
	struct network_id id;
};

static int poll_pending_nodes(struct deferred_op *op, struct err *)
{
	const struct wait_call *call = (struct wait_call *)op;
	const struct cluster_network *n = networks_find_by_id(call->nets, &call->id);
	AUTO_JSON json_t *pending = n ? network_pending_nodes_json(n) : NULL;

	JSON_EACH(node, pending)
		if (json_text_is(node, "reason", "behind") ||
		    (json_text_is(node, "reason", "unrepaired") && !json_flag(node, "self")))
			return -EAGAIN;
	/* Nodes confirm only recent revisions as free of obstacles. */
	if (n && clock_ms() < n->obstacle_check.started_at_ms + WAIT_MS &&
	    !obstacle_reports_are_complete(n))
		return -EAGAIN;

	return 0;
}

static void reply_to_network_wait(struct deferred_call *c, int, const struct err *)
{
	const struct wait_call *call = (struct wait_call *)c;
	const struct cluster_network *n = networks_find_by_id(call->nets, &call->id);

	control_reply(c->call,
		      json_pack("{s:o, s:o}", "pending",
				n ? network_pending_nodes_json(n) : json_array(), "obstacles",
				n ? obstacle_reports_to_json(n) : json_array()));
}

static void free_network_wait_call(struct deferred_call *c)
{
	free(c);
}

static void handle_network_wait(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct networks *nets = ctx;
	const struct cluster_network *n = networks_find_from_params(nets, call, params);
	struct wait_call *wait;

	if (!n)
		return;
	/* The network may have been created or changed in this very turn of the loop. */
	obstacle_reports_publish(nets);
	wait = xcalloc(1, sizeof(*wait));
	*wait = (struct wait_call){ { { .step = poll_pending_nodes },
				      call,
				      reply_to_network_wait,
				      free_network_wait_call },
				    .nets = nets,
				    .id = n->id };
	deferred_call_start(&nets->deferred_ops, &wait->deferred, WAIT_MS);
}

/* ---- network.repaired ------------------------------------------------------ */

static void handle_network_repaired(void *ctx, struct control_call *call,
				    const struct jnode *params)
{
	struct cluster_network *n = networks_find_from_params(ctx, call, params);
	struct err e = { 0 };
	struct definition_id change;

	if (!n)
		return;
	if (network_def_parse_hex_field(params, "change", change.bytes, DEFINITION_ID_LEN, NULL,
					&e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	if (definition_id_equal(&change, &n->change_history.change_id) &&
	    !n->is_removed_from_cluster)
		change_reports_mark_repaired(n);
	control_reply(call, NULL);
}

/* ---- network.checked ------------------------------------------------------- */

static void handle_network_checked(void *ctx, struct control_call *call, const struct jnode *params)
{
	struct err e = { 0 };

	if (obstacle_reports_record(ctx, params, &e) < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, NULL);
}

void update_methods_register(struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "network.update", handle_network_update },
		{ "network.wait", handle_network_wait },
		{ "network.repaired", handle_network_repaired },
		{ "network.checked", handle_network_checked },
		{ 0 },
	};

	control_register_methods(nets->daemon->control, methods, nets);
}
