/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-changes - apply, publish and merge the changes of networks; see private.h
 *
 * A network's settings are those of its newest change (netd/model/change-history.h).  Applying one
 * replaces the parsed definition; the data plane and the conflist follow, and the watcher of
 * `heddle repair` then updates the running containers.
 *
 * Settings that this release rejects come from a later one.  The node then keeps the ones that it
 * has, and refuses new containers.
 *
 * Each node stores the history, so that a restart neither loses a pending merge nor returns to the
 * original settings while the newest change is still on its way:
 *
 *	STORE_CLUSTER, "network-change" + ID: {"history": …, "settings": …, "applied": …,
 *					       "dropped": …, "unrepaired": …}
 */
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "netd/model/network-change.h"
#include "netd/networks/private.h"
#include "netd/node/lmdb-store.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

#define KEY_PREFIX "network-change"

struct history_key {
	char prefix[sizeof(KEY_PREFIX)];
	struct network_id id;
};

static const struct node_id *local_node_id(const struct networks *nets)
{
	return gossip_node_id(cluster_gossip(nets->cluster));
}

int network_build_changed_def(const struct cluster_network *n, json_t *settings,
			      struct network_def *ret, struct err *e)
{
	struct definition_id id;
	struct definition def;

	memcpy(id.bytes, n->id.bytes, DEFINITION_ID_LEN);
	if (!definitions_find_by_id(cluster_definitions(n->nets->cluster), &id, &def))
		return err_cni(e, CNI_E_UNKNOWN, "network %s was removed", n->def.net.name);

	return network_settings_apply(&def, &n->def, settings, ret, e);
}

/* ---- applying settings ----------------------------------------------------- */

static int replace_network_def(struct cluster_network *n, json_t *settings, struct err *e)
{
	struct network_def def;
	const int r = network_build_changed_def(n, settings, &def, e);

	if (r < 0)
		return r;
	network_def_clear(&n->def);
	n->def = def;
	json_incref(settings);
	json_decref(n->applied_settings);
	n->applied_settings = settings;

	return 0;
}

/* Make @settings the newest ones, and the ones in force if this release supports them. */
static void apply_settings(struct cluster_network *n, json_t *settings)
{
	json_incref(settings);
	json_decref(n->newest_settings);
	n->newest_settings = settings;
	n->newer_settings_error = (struct err){ 0 };
	if (replace_network_def(n, settings, &n->newer_settings_error) < 0)
		log_warning("network %s keeps its previous settings on this node, and takes no new "
			    "containers: %s",
			    n->def.net.name, n->newer_settings_error.msg);
	n->nets->conflists_dirty = n->nets->change_reports_dirty = true;
	network_mark_dirty(n);
	zones_mark_dirty(n);
	notify_watcher_network_changed(n);
}

/* ---- the stored history ---------------------------------------------------- */

void network_save_history(const struct cluster_network *n)
{
	const struct history_key key = { KEY_PREFIX, n->id };
	AUTO_JSON json_t *doc = json_pack("{s:o, s:O, s:O*, s:s*, s:b}", "history",
					  change_history_to_json(&n->change_history), "settings",
					  n->newest_settings, "applied", n->applied_settings,
					  "dropped", n->merge_error, "unrepaired",
					  n->containers_lack_settings);
	AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
	struct store *store = n->nets->daemon->store;

	/* A full disk gets it later. */
	if (text && store_put(store, STORE_CLUSTER, &key, sizeof(key), text, strlen(text),
			      STORE_LAZY, NULL) == 0)
		(void)store_flush(store, NULL);
}

static void load_history(struct cluster_network *n)
{
	const struct history_key key = { KEY_PREFIX, n->id };
	const char *merge_error;
	AUTO_JSON json_t *doc = NULL;
	AUTO_FREE void *text = NULL;
	size_t len;

	if (store_get(n->nets->daemon->store, STORE_CLUSTER, &key, sizeof(key), &text, &len, NULL) <
		    0 ||
	    jn_parse(text, len, &doc, NULL) < 0 ||
	    !json_is_object(json_object_get(doc, "settings")) ||
	    change_history_from_json(&n->change_history, json_object_get(doc, "history")) < 0)
		return;
	if (json_object_get(doc, "applied"))
		(void)replace_network_def(n, json_object_get(doc, "applied"), NULL);
	apply_settings(n, json_object_get(doc, "settings"));
	n->containers_lack_settings = json_flag(doc, "unrepaired");
	merge_error = json_text_or(doc, "dropped", NULL);
	n->merge_error = merge_error ? xstrdup(merge_error) : NULL;
}

/* ---- changes of any node --------------------------------------------------- */

static void record_dropped_change(struct cluster_network *n, const char *why)
{
	log_warning("network %s was changed on two nodes at the same moment, and one change is "
		    "lost (%s): check the result with `heddle network inspect %s`",
		    n->def.net.name, why, n->def.net.name);
	free(n->merge_error);
	n->merge_error = xstrdup(why);
	n->nets->change_reports_dirty = true;
}

static void accept_change(struct cluster_network *n, const struct definition *def,
			  const struct network_edit *edit)
{
	char author[NODE_ID_TEXT + NODE_NAME_MAX];

	free(MOVE_PTR(n->merge_error));
	if (!change_history_advance(&n->change_history, def, edit->revision, local_node_id(n->nets),
				    json_incref(n->newest_settings)))
		record_dropped_change(n, "netd had no record of it after a restart");
	apply_settings(n, edit->settings);
	n->containers_lack_settings = true;
	log_info("network %s has revision %u, by node %s", n->def.net.name, edit->revision,
		 cluster_node_name(n->nets->cluster, &def->author, author));
}

/* @only: NULL, or the one network whose changes are wanted */
static void receive_change(struct networks *nets, const struct definition *def,
			   const struct network_id *only)
{
	AUTO(network_edit_clear) struct network_edit edit = { 0 };
	struct cluster_network *n;
	struct err e = { 0 };

	if (network_edit_parse(def, &edit, &e) < 0) {
		if (!only)
			log_warning("ignoring an invalid %s", e.msg);
		return;
	}
	n = only && !network_id_equal(only, &edit.network)
		    ? NULL
		    : networks_find_by_id(nets, &edit.network);
	if (!n || n->is_removed_from_cluster ||
	    !change_history_is_superseded_by(&n->change_history, def, edit.revision))
		return;
	accept_change(n, def, &edit);
	/* Until the merge is done, the stored history is the one from which a restart redoes it. */
	if (n->change_history.lost_changes)
		nets->has_pending_merges = true;
	else
		network_save_history(n);
}

void network_changes_on_definition(struct networks *nets, const struct definition *def)
{
	const struct network_id id = definition_network(&def->id);
	struct definition change;

	if (def->kind == DEFINITION_NETWORK_CHANGE)
		receive_change(nets, def, NULL);
	/* The changes of a network may arrive before it. */
	for (uint32_t cursor = 0;
	     def->kind == DEFINITION_NETWORK &&
	     definitions_next_of_kind(cluster_definitions(nets->cluster), DEFINITION_NETWORK_CHANGE,
				      &cursor, &change);)
		receive_change(nets, &change, &id);
}

void network_changes_load(struct networks *nets)
{
	struct definition def;

	for (struct cluster_network *n = nets->networks; n; n = n->next)
		load_history(n);
	for (uint32_t cursor = 0;
	     definitions_next_of_kind(cluster_definitions(nets->cluster), DEFINITION_NETWORK_CHANGE,
				      &cursor, &def);)
		receive_change(nets, &def, NULL);
}

void network_changes_remove(struct networks *nets, const struct network_id *id, bool of_all_nodes)
{
	const struct history_key key = { KEY_PREFIX, *id };
	struct definitions *defs = cluster_definitions(nets->cluster);
	struct definition def;

	for (uint32_t cursor = 0;
	     definitions_next_of_kind(defs, DEFINITION_NETWORK_CHANGE, &cursor, &def);) {
		AUTO(network_edit_clear) struct network_edit edit = { 0 };

		if ((of_all_nodes || cluster_is_local_node(nets->cluster, &def.author)) &&
		    network_edit_parse(&def, &edit, NULL) == 0 &&
		    network_id_equal(&edit.network, id))
			(void)definitions_remove(defs, &def.id, cluster_now_ms(nets->cluster),
						 NULL);
	}
	(void)store_put(nets->daemon->store, STORE_CLUSTER, &key, sizeof(key), NULL, 0, STORE_LAZY,
			NULL);
	nets->change_reports_dirty = true;
}

/* ---- changes of this node -------------------------------------------------- */

int network_publish_change(struct cluster_network *n, json_t *settings, bool dry_run, struct err *e)
{
	const struct network_edit edit = { n->id, n->change_history.revision + 1, settings };
	struct definitions *defs = cluster_definitions(n->nets->cluster);
	const struct definition_id previous = n->change_history.change_id;
	const ms_t now = cluster_now_ms(n->nets->cluster);
	AUTO(network_def_clear) struct network_def def = { 0 };
	AUTO_JSON json_t *before = json_incref(n->newest_settings);
	AUTO_FREE char *body = NULL;
	struct definition_id id;
	struct definition change;
	int r = network_build_changed_def(n, settings, &def, e);

	if (r < 0)
		return r;
	if (edit.revision == 0) {
		r = err_cni(e, CNI_E_CONFIG, "network %s has reached its last revision",
			    n->def.net.name);
		return err_advise(e, r, ": ", "create a new network");
	}
	body = network_edit_serialize(&edit, local_node_id(n->nets),
				      definitions_find_by_id(defs, &previous, &change) ? &change
										       : NULL);
	if (strlen(body) > DEFINITION_BODY_MAX) {
		r = err_cni(e, CNI_E_CONFIG,
			    "the options and labels of network %s would take %zu bytes, and a "
			    "cluster network has room for %d",
			    n->def.net.name, strlen(body), DEFINITION_BODY_MAX);
		return err_advise(e, r, ": ", "remove some");
	}
	if (dry_run)
		return 0;
	r = definitions_add(defs, DEFINITION_NETWORK_CHANGE, NULL, (const uint8_t *)body,
			    strlen(body), &id, now, e);
	if (r < 0 || !definitions_find_by_id(defs, &id, &change))
		return r;
	accept_change(n, &change, &edit);
	change_history_record_own(&n->change_history, MOVE_PTR(before));
	network_save_history(n);
	/* If this fails, the previous change stays stored until the network is removed. */
	if (edit.revision > 2)
		(void)definitions_remove(defs, &previous, now, NULL);

	return 0;
}

static void reapply_lost_change(struct cluster_network *n, const struct lost_change *lost)
{
	AUTO_JSON json_t *replaced = json_array();
	AUTO_JSON json_t *merged = network_settings_merge(&n->def.net, lost->before, lost->after,
							  n->newest_settings, replaced);
	struct err e = { 0 };

	if (!json_equal(merged, n->newest_settings) &&
	    network_publish_change(n, merged, false, &e) < 0) {
		record_dropped_change(n, e.msg);
	} else {
		log_info("network %s was changed on two nodes at the same moment: it has both "
			 "changes",
			 n->def.net.name);
		JSON_EACH(key, replaced)
			log_warning("network %s: both changes set %s, and this node's value wins",
				    n->def.net.name, json_string_value(key));
	}
	network_save_history(n);
	(void)definitions_remove(cluster_definitions(n->nets->cluster), &lost->id,
				 cluster_now_ms(n->nets->cluster), NULL);
}

void network_changes_merge_lost(struct networks *nets)
{
	struct lost_change *lost;

	if (!nets->is_cluster_up || !nets->has_pending_merges)
		return;
	nets->has_pending_merges = false;
	for (struct cluster_network *n = nets->networks; n; n = n->next)
		while ((lost = change_history_dequeue_lost(&n->change_history))) {
			if (!n->is_removed_from_cluster)
				reapply_lost_change(n, lost);
			lost_change_free(lost);
		}
}
