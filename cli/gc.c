/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle gc: remove stale state that belongs to no live attachment. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/commands.h"
#include "host/networks/store.h"
#include "cli/print/subcommand-args.h"
#include "host/gc/dead-attachments.h"
#include "host/gc/stale-host-state.h"
#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/firewall/lists/allow-log.h"

/* Adds one row for each resource of the attachment. */
static int add_gc_report_rows(json_t *list, const struct inventory_endpoint *ep, struct err *e)
{
	JSON_EACH(resource, ep->host_resources) {
		json_t *row = json_pack("{s:O, s:O, s:s, s:s, s:s, s:s}", "kind",
					json_object_get(resource, "kind"), "name",
					json_object_get(resource, "name"), "network", ep->network,
					"container", ep->container_id, "interface", ep->ifname,
					"why", ep->state_reason);

		if (json_array_append_new(list, row) < 0)
			return err_msg(
				e, EINVAL,
				"cannot list the leftovers of network %s: a name is not UTF-8",
				ep->network);
	}

	return 0;
}

static void print_gc_report(const char *verb, const json_t *list)
{
	static const char *const owner_keys[] = { "network", "container", "interface" };

	JSON_EACH(row, list) {
		const char *why = json_text(row, "why");
		char owner[1024] = "";

		for (size_t k = 0; k < ARRAY_SIZE(owner_keys); k++)
			if (*json_text(row, owner_keys[k]))
				text_append(owner, sizeof(owner), " ", "%s",
					    json_text(row, owner_keys[k]));
		escape_print_line(stdout, "%s %s %s%s%s%s%s", verb, json_text(row, "kind"),
				  json_text(row, "name"), *owner ? " of " : "", owner,
				  *why ? ": " : "", why);
	}
}

/* For --own: gc keeps what is unknown, and reports the reason. */
static void keep_other_attachments(struct attachment_inventory *inv)
{
	for (size_t i = 0; i < inv->n_endpoints; i++) {
		struct inventory_endpoint *ep = inv->endpoints[i];

		if (ep->state != INVENTORY_GONE || ep->origin != ORIGIN_OTHER)
			continue;
		ep->state = INVENTORY_UNKNOWN;
		snprintf(ep->state_reason, sizeof(ep->state_reason), "%s", ORIGIN_OTHER_REASON);
	}
}

/* @only_own: leave out the saved rules of others' networks; upstream's look the same as heddle's */
static int find_stale_resources(const struct host_conf *host_conf, const struct store *store,
				bool only_own, json_t *stale, json_t *kept, struct err *e)
{
	const int r = gc_find_stale_host_state(host_conf, store, stale, kept, e);

	for (size_t i = json_array_size(stale); only_own && i-- > 0;) {
		const struct network *net =
			store_network_by_name(store,
					      json_text(json_array_get(stale, i), "network"));

		if (net && net->origin != NETWORK_OURS && net->origin != NETWORK_BUILTIN)
			(void)json_array_remove(stale, i);
	}

	return r;
}

/* Scans again with attachments paused: a container may have started since @stale was listed. */
static int remove_stale_resources(const struct host_conf *host_conf, bool only_own, json_t *stale,
				  json_t *kept, struct err *e)
{
	AUTO(gc_resume_cni_adds) struct add_pause pause = ADD_PAUSE_NONE;
	AUTO(store_clear) struct store store = { 0 };
	int r;

	if (json_array_size(stale) == 0)
		return 0;
	(void)json_array_clear(stale);
	(void)json_array_clear(kept);
	r = gc_pause_cni_adds(host_conf, &pause, e);
	if (r >= 0)
		r = store_load(host_conf, NULL, &store, e);
	if (r >= 0)
		r = find_stale_resources(host_conf, &store, only_own, stale, kept, e);
	if (r < 0) {
		(void)json_array_clear(stale);
		return r;
	}

	return gc_remove_stale_host_state(host_conf, stale, e);
}

static int report_attachments(const struct attachment_inventory *inventory, bool dry_run,
			      json_t *removed, json_t *kept, struct err *e)
{
	int r;

	for (size_t i = 0; i < inventory->n_endpoints; i++) {
		const struct inventory_endpoint *ep = inventory->endpoints[i];

		if (ep->is_removed_by_gc || (dry_run && ep->state == INVENTORY_GONE)) {
			r = add_gc_report_rows(removed, ep, e);
			if (r < 0)
				return r;
		}
		if (ep->state == INVENTORY_UNKNOWN) {
			r = add_gc_report_rows(kept, ep, e);
			if (r < 0)
				return r;
		}
	}

	return 0;
}

static void print_gc_result(json_t *removed, json_t *kept, bool dry_run, bool json)
{
	AUTO_JSON json_t *all = NULL;

	if (json) {
		all = json_pack("{s:b, s:O, s:O}", "dryRun", dry_run, "removed", removed, "kept",
				kept);
		command_print_json(all, JSON_INDENT(2));
	} else {
		print_gc_report(dry_run ? "would remove" : "removed", removed);
		print_gc_report("kept", kept);
	}
}

int command_gc(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *leftovers = json_array(), *removed = json_array(), *kept = json_array();
	AUTO(progress_bar_end) struct progress progress = { 0 };
	struct gc_context c = { .host_conf = host_conf,
				.store = &store,
				.inventory = &inventory,
				.progress = &progress };
	AUTO_FD int lock = -1;
	bool dry_run = false;
	struct err step_error;
	const struct command_option options[] = {
		{ "dry-run", 'n', NULL, "Only print what would be removed", .flag = &dry_run },
		{ "own", 0, NULL, "Keep what other CNI plugins left behind",
		  .flag = &c.only_heddle_networks },
		{ 0 },
	};
	int r, status = COMMAND_OK;

	command_parse_args(
		line, options, NULL,
		"Remove the stale state of deleted containers and networks: cached results, "
		"leases, nftables elements, interfaces, bridges and files.  Attachments that "
		"may be in use are kept, with the reason.");
	if (!dry_run) {
		lock = store_lock_for_reading(host_conf, e);
		if (lock < 0)
			return lock;
	}
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(host_conf, &store, &inventory, e);
	if (r < 0)
		return r;
	r = find_stale_resources(host_conf, &store, c.only_heddle_networks, leftovers, kept, e);
	if (r < 0)
		return r;
	if (c.only_heddle_networks)
		keep_other_attachments(&inventory);
	if (!dry_run) {
		progress_bar_begin(&progress, "Collecting garbage", gc_count_dead_attachments(&c));
		r = gc_all_networks(&c, e);
		r = err_keep_first(r, e,
				   remove_stale_resources(host_conf, c.only_heddle_networks,
							  leftovers, kept, &step_error),
				   &step_error);
		r = err_keep_first(r, e,
				   gc_files_of_absent_networks(host_conf, &store, &step_error),
				   &step_error);
		cleanup_fd(&lock);
		r = err_keep_first(r, e, gc_removed_cluster_networks(host_conf, &step_error),
				   &step_error);
		allow_log_prune();
		progress_bar_hide(&progress);
		if (r < 0)
			status = command_error(e);
	}

	r = report_attachments(&inventory, dry_run, removed, kept, e);
	if (r < 0)
		return r;
	(void)json_array_extend(removed, leftovers);
	print_gc_result(removed, kept, dry_run, line->json);

	return status;
}
