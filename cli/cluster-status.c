/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle cluster status: the nodes, the keys, and doctor's findings about the cluster on one page. */
#include <stdio.h>

#include "cli/cluster.h"
#include "cli/doctor/cluster-checks.h"
#include "cli/doctor/doctor.h"
#include "cli/print/table.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/text.h"

static void print_summary(const json_t *cluster, const json_t *nodes)
{
	size_t members = 0, alive = 0, forgotten = 0;
	char holders[512] = "";

	JSON_EACH(node, nodes) {
		if (json_text_is(node, "state", "left"))
			continue;
		members++;
		alive += json_text_is(node, "state", "alive");
		forgotten += json_flag(node, "forgotten");
		if (json_flag(node, "admitter"))
			text_append(holders, sizeof(holders), ", ", "%s", json_text(node, "name"));
	}
	printf("Cluster:      %.*s\n", TABLE_ID_LEN, json_text(cluster, "cluster"));
	printf("This node:    %s\n", json_text(cluster, "name"));
	printf("Nodes:        %zu of %zu alive", alive, members);
	if (forgotten > 0)
		printf(", %zu forgotten", forgotten);
	putchar('\n');
	printf("Cluster key:  %s%s\n", *holders ? "held by " : "no node holds it: no host can join",
	       holders);
}

/* The keys are listed from the oldest to the newest. */
static const char *describe_key_rotation(const json_t *keys)
{
	JSON_EACH(key, keys)
		if (!json_flag(key, "held"))
			return "this node has not received the new key";
	if (json_array_size(keys) <= 1)
		return "no rotation in progress";
	if (json_flag(json_array_get(keys, json_array_size(keys) - 1), "seals"))
		return "the new key is in use, and an old one is still valid (next: heddle key "
		       "rotate remove)";

	return "a new key was added (next: heddle key rotate use)";
}

static int print_nodes(const struct host_conf *host_conf, const json_t *nodes, struct err *e)
{
	static const struct table_column columns[] = {
		{ .heading = "NAME", .field = "Name" },
		{ .heading = "STATE", .field = "State", .red_value = "dead" },
		{ .heading = "ADDRESS", .field = "Address" },
		{ .heading = "VERSION", .field = "Version" },
		{ .heading = "PATH", .field = "Path", .red_value = "none" },
		{ .heading = "TRAFFIC", .field = "Traffic" },
		{ .heading = "NOTES", .field = "Notes" },
	};
	AUTO_JSON json_t *rows = cluster_format_node_rows(host_conf, nodes);

	return table_print(columns, ARRAY_SIZE(columns), rows, &(struct table_style){ 0 }, e);
}

static int print_status_page(const struct host_conf *host_conf, const json_t *status,
			     const json_t *nodes, const json_t *findings, struct err *e)
{
	const json_t *cluster = json_object_get(status, "cluster");
	const json_t *keyring = json_object_get(cluster, "keys");
	int r;

	print_summary(cluster, nodes);
	printf("Gossip key:   version %lld, %s\n\n", json_int(keyring, "order"),
	       json_flag(cluster, "locked_out")
		       ? "out of date: this node is locked out"
		       : describe_key_rotation(json_object_get(keyring, "keys")));
	r = print_nodes(host_conf, nodes, e);
	if (r < 0)
		return r;
	puts(json_array_size(findings) > 0 ? "" : "\nNo problems found.");
	doctor_print_findings(findings);

	return 0;
}

int command_cluster_status(const struct host_conf *host_conf, struct command_line *line,
			   struct err *e)
{
	AUTO_JSON json_t *status = NULL, *list = NULL, *findings = NULL, *page = NULL;
	int r;

	command_parse_args(
		line, NULL, NULL,
		"Show the cluster as this node sees it: the nodes, their versions, the "
		"paths to them, the keys, and any problems.\vThe exit status is 1 if this "
		"host is not in a cluster, and otherwise 0, even if there are problems.");
	r = netd_request_send(host_conf, "node.list", json_object(), NETD_REQUEST_MS, &list, e);
	if (r < 0)
		return r;
	r = netd_request_send(host_conf, "status", json_object(), NETD_REQUEST_MS, &status, e);
	if (r < 0)
		return r;
	r = doctor_run_cluster_checks(host_conf, json_object_get(list, "nodes"), &findings, e);
	if (r < 0)
		return r;
	if (!line->json)
		return print_status_page(host_conf, status, json_object_get(list, "nodes"),
					 findings, e);
	doctor_remove_interruptions(findings);
	page = json_pack("{s:O?, s:O?, s:O}", "cluster", json_object_get(status, "cluster"),
			 "nodes", json_object_get(list, "nodes"), "findings", findings);
	command_print_json(page, JSON_INDENT(4));

	return 0;
}
