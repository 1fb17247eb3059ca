/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle network ls: list this host's networks, as `docker network ls` does. */
#include "cli/network-ls.h"

#include <unistd.h>

#include "cli/print/network-filter.h"
#include "cli/print/table.h"
#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "host/inventory/inventory.h"
#include "host/inventory/network-json.h"
#include "host/networks/cluster-network.h"
#include "host/networks/ownership.h"
#include "host/networks/private-networks.h"
#include "host/networks/store.h"
#include "host/users/users-daemon-client.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/conflist.h"

/*
 * Marks the networks that heddle-users allows for this user, and the user's private ones. Return: whether the rows got the
 * field, which needs heddle-users.
 */
static bool add_user_allowed_column(const struct host_conf *host_conf, const struct store *s,
				    json_t *rows)
{
	AUTO_JSON json_t *allowed = NULL;
	struct err e = { 0 };

	if (!users_daemon_is_needed(host_conf) || !users_daemon_is_available())
		return false;
	if (users_daemon_call("networks", json_object(), -1, &allowed, &e) < 0)
		notice_warn_error(&e);
	JSON_EACH(row, rows) {
		const struct network *stored = store_network_by_name(s, json_text(row, "Name"));

		json_object_set_new(row, "Allowed",
				    json_boolean(stored && is_unseen_private_network(stored)));
		JSON_EACH(net, allowed) {
			if (json_equal(json_object_get(net, "Name"), json_object_get(row, "Name")))
				json_object_set_new(row, "Allowed", json_true());
		}
	}

	return true;
}

/* A cluster tunnel encrypts all overlay networks.  Return: whether @rows has an overlay network. */
static bool complete_encrypted_column(const struct host_conf *host_conf, json_t *rows)
{
	AUTO_JSON json_t *list = NULL;
	bool has_overlay = false;

	JSON_EACH(row, rows) {
		if (!json_text_is(row, "Scope", network_scope_str(NETWORK_SWARM)))
			continue;
		if (!has_overlay)
			(void)netd_request_send(host_conf, "node.list", json_object(),
						NETD_REQUEST_MS, &list, NULL);
		has_overlay = true;
		/* Only with a tunnel do nodes have an outer address. */
		if (json_object_get(json_array_get(json_object_get(list, "nodes"), 0), "outside"))
			json_object_set_new(row, "Encrypted", json_true());
	}

	return has_overlay;
}

/* Return: what limits the traffic of @net's containers, as an array of words owned by the caller. */
static json_t *list_restrictions(const struct network *net, bool is_internal)
{
	const struct firewall_conf firewall = conflist_get_firewall(net->conflist);
	json_t *words = json_array();

	if (is_internal)
		json_array_append_new(words, json_string("internal"));
	if (firewall.egress.drops_unlisted)
		json_array_append_new(words, json_string("egress"));
	if (firewall.ingress.drops_unlisted)
		json_array_append_new(words, json_string("ingress"));
	if (firewall.is_audit && firewall.has_allow_list)
		json_array_append_new(words, json_string("audit"));
	if (firewall.isolation == FIREWALL_ISOLATED)
		json_array_append_new(words, json_string("icc=false"));

	return words;
}

/* Adds to @row what only the table at a terminal shows. */
static void add_terminal_fields(const struct network *net, json_t *row)
{
	const bool is_internal = json_flag(row, "Internal");

	json_object_set_new(row, "Restricted", list_restrictions(net, is_internal));
	/* Origin is "podman" both for Podman's own networks and for those with heddle's driver. */
	if (ownership_get_network_creator(net) == CREATOR_PODMAN)
		json_object_set_new(row, "Origin", json_string("heddle (podman)"));
}

static bool has_restricted_row(const json_t *rows)
{
	JSON_EACH(row, rows)
		if (json_array_size(json_object_get(row, "Restricted")) > 0)
			return true;

	return false;
}

static int print_network_rows(const struct host_conf *host_conf, const struct store *s,
			      json_t *rows, const struct table_style *style, bool is_terminal_table,
			      struct err *e)
{
	const bool has_overlay = complete_encrypted_column(host_conf, rows);
	const bool has_allowed = add_user_allowed_column(host_conf, s, rows);
	const struct table_column all[] = {
		{ .heading = "NETWORK ID",
		  .field = "ID",
		  .max_width = TABLE_ID_LEN,
		  .hide_order_if_narrow = 3 },
		{ .heading = "NAME", .field = "Name" },
		{ .heading = "DRIVER", .field = "Driver" },
		{ .heading = "SCOPE", .field = "Scope", .hide_order_if_narrow = 2 },
		{ .heading = "SUBNETS", .field = "Subnets" },
		{ .heading = "CREATED AT", .field = "CreatedAt", .is_hidden = true },
		{ .heading = "IPV4", .field = "IPv4", .is_hidden = true },
		{ .heading = "IPV6", .field = "IPv6", .is_hidden = true },
		{ .heading = "INTERNAL", .field = "Internal", .is_hidden = true },
		{ .heading = "LABELS", .field = "Labels", .is_hidden = true },
		{ .heading = "ORIGIN",
		  .field = "Origin",
		  .is_hidden = !is_terminal_table,
		  .hide_order_if_narrow = 1 },
		/* A column without a field is left out. */
		{ .heading = "RESTRICTED",
		  .field = is_terminal_table ? "Restricted" : NULL,
		  .hide_order_if_narrow = has_restricted_row(rows) ? 0 : 1 },
		{ .heading = "ALLOWED", .field = has_allowed ? "Allowed" : NULL },
		{ .heading = "ENCRYPTED", .field = "Encrypted", .is_hidden = !has_overlay },
	};
	struct table_column columns[ARRAY_SIZE(all)];
	size_t n_columns = 0;

	for (size_t i = 0; i < ARRAY_SIZE(all); i++)
		if (all[i].field)
			columns[n_columns++] = all[i];

	return table_print(columns, n_columns, rows, style, e);
}

/* Attachments are read only for --filter dangling. */
int command_network_ls(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(filters_clear) struct filters filters = { 0 };
	struct table_style style = { 0 };
	const struct command_option options[] = {
		{ "filter", 'f', "KEY=VALUE",
		  "Filter by dangling, driver, id, label, name, scope, type",
		  .parse = filters_parse_option, .dest = &filters },
		{ "format", 0, "FORMAT", TABLE_FORMAT("{{.ID}}: {{.Name}}"),
		  .text = &style.format },
		{ "no-trunc", 0, NULL, "Do not truncate IDs", .flag = &style.no_trunc },
		{ "quiet", 'q', NULL, "Print IDs only", .flag = &style.quiet },
		{ 0 },
	};
	AUTO(store_clear) struct store s = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *rows = json_array();
	bool has_cluster_network = false, is_terminal_table;
	int r;

	command_parse_args(
		line, options, NULL,
		"List heddle's networks, and the CNI networks of Podman, nerdctl and others. "
		"Docker's own networks are not listed.");
	r = filters_validate_for_ls(&filters, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, notice_warn_text, &s, e);
	if (r < 0)
		return r;
	if (filters_need_attachments(&filters)) {
		private_networks_warn(host_conf, "network ls OPTIONS", NULL);
		heap_use_huge_pages();
		r = inventory_load_attachments(host_conf, &s, &inventory, e);
		if (r < 0)
			return r;
	}
	for (size_t i = 0; i < s.n_networks; i++)
		has_cluster_network = has_cluster_network || s.networks[i].scope != NETWORK_LOCAL;
	if (has_cluster_network)
		cluster_network_warn_conflicts(host_conf);

	style.json = line->json;
	is_terminal_table = !style.json && !style.format && isatty(STDOUT_FILENO);
	for (size_t i = 0; i < s.n_networks; i++) {
		const struct network *net = &s.networks[i];
		json_t *row;

		if (!filters_match_network(&filters, net,
					   inventory_find_endpoint_in_use(&inventory, net->name)))
			continue;
		row = network_json_ls_row(net);
		if (is_terminal_table)
			add_terminal_fields(net, row);
		(void)json_array_append_new(rows, row);
	}

	return print_network_rows(host_conf, &s, rows, &style, is_terminal_table, e);
}
