/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle links: list the connections of all containers. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/commands.h"
#include "cli/map/connections.h"
#include "cli/print/table.h"
#include "host/inventory/network-json.h"
#include "host/why/engine-networks.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/container-name.h"
#include "lib/kernel/netns.h"
#include "lib/names/zone-file.h"

#define SECOND_LOOK_US 500000 /* longer than a handshake takes */

/* Adds the DNS names of services and of containers on other hosts. */
static void add_remote_dns_names(const char *network, json_t *names)
{
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	char ip[IP_STRLEN];

	if (zone_read(zone_dir(), network, &zone, NULL) < 0)
		return;
	for (size_t i = 0; i < zone.n_entries; i++)
		for (size_t k = 0; zone.entries[i].names[0] && k < zone.entries[i].n_addrs; k++)
			if (!json_object_get(names, ip_str(&zone.entries[i].addrs[k], ip)))
				(void)json_object_set_new(names, ip,
							  json_string(container_name_strip_mark(
								  zone.entries[i].names[0])));
}

/* Return: {address: name} for services and for containers whose sockets are readable. */
static json_t *map_addresses_to_names(const json_t *containers)
{
	AUTO_JSON json_t *networks = json_object();
	json_t *names = json_object();
	unsigned int n_unreadable = 0;

	JSON_EACH(row, containers) {
		if (!json_is_object(json_object_get(row, "Listens"))) {
			n_unreadable += strcmp(json_text_or(row, "Status", NULL), "alive") == 0;
			continue;
		}
		JSON_EACH(address, json_object_get(row, "Addresses")) {
			const char *ip = json_string_value(address);

			(void)json_object_setn(names, ip, strcspn(ip, "/"),
					       json_object_get(row, "Name"));
		}
	}
	JSON_EACH(row, containers) {
		const char *network = json_text_or(row, "Network", NULL);

		if (!json_object_get(networks, network))
			add_remote_dns_names(network, names);
		(void)json_object_set_new(networks, network, json_true());
	}
	if (n_unreadable > 0) {
		AUTO_FREE char *problem = xasprintf(
			"the connections of %u containers are not listed, as this user may "
			"not enter their namespaces",
			n_unreadable);
		struct err warning;

		(void)netns_report_no_permission(problem, &warning);
		notice_warn_error(&warning);
	}

	return names;
}

/* Returns the "links" of connections_list().  A handshake that two looks find has got no answer. */
static json_t *look_at_connections(const struct host_conf *host_conf, const json_t *containers)
{
	AUTO_JSON json_t *first = connections_list(host_conf, containers, NULL, 0), *second = NULL;
	json_t *pending = json_object_get(first, "handshakes"), *links;

	if (json_object_size(pending) == 0)
		return json_incref(json_object_get(first, "links"));
	(void)usleep(SECOND_LOOK_US);
	second = connections_list(host_conf, containers, NULL, 0);
	links = json_object_get(second, "links");
	JSON_EACH_MEMBER(key, value, pending)
		if (json_object_get(json_object_get(second, "handshakes"), key))
			(void)json_object_set_new(links, key,
						  json_pack("[i, i, i, i]", 1, 1, 0, 0));

	return json_incref(links);
}

/* @key and @sums are a member of those links. */
static json_t *format_connection_row(const char *key, const json_t *sums, const json_t *names)
{
	char client[IP_STRLEN], server[IP_STRLEN];
	const json_t *client_name, *server_name;
	const char *status = "ended";
	char port[16];
	json_int_t counters[4];

	if (sscanf(key, "%45s %45s %15s", client, server, port) != 3)
		return NULL;
	for (size_t i = 0; i < 4; i++)
		counters[i] = json_integer_value(json_array_get(sums, i));
	client_name = json_object_get(names, client);
	server_name = json_object_get(names, server);
	if (counters[1] > 0)
		status = "no answer";
	else if (counters[0] > 0)
		status = "open";

	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:I, s:s}", "Client",
			 client_name ? json_string_value(client_name) : client, "ClientAddress",
			 client, "Server", server_name ? json_string_value(server_name) : server,
			 "ServerAddress", server, "Port", port, "Connections", counters[0], "Ended",
			 counters[3], "Bytes", counters[2], "Status", status);
}

int command_list_connections(const struct host_conf *host_conf, struct command_line *line,
			     struct err *e)
{
	static const struct table_column columns[] = {
		{ .heading = "CLIENT", .field = "Client" },
		{ .heading = "SERVER", .field = "Server" },
		{ .heading = "PORT", .field = "Port" },
		{ .heading = "CONNECTIONS", .field = "Connections", .hide_order_if_narrow = 2 },
		{ .heading = "BYTES", .field = "Bytes", .hide_order_if_narrow = 1 },
		{ .heading = "STATUS", .field = "Status", .red_value = "no answer" },
		{ .heading = "CLIENT ADDRESS", .field = "ClientAddress", .is_hidden = true },
		{ .heading = "SERVER ADDRESS", .field = "ServerAddress", .is_hidden = true },
		{ .heading = "ENDED", .field = "Ended", .is_hidden = true },
	};
	struct table_style style = { 0 };
	bool all = false;
	const struct command_option options[] = {
		{ "all", 0, NULL, "Also the containers on Docker's and Podman's own networks",
		  .flag = &all },
		{ "format", 0, "FORMAT", TABLE_FORMAT("{{.Client}} {{.Server}}:{{.Port}}"),
		  .text = &style.format },
		{ 0 },
	};
	AUTO_JSON json_t *containers = NULL, *links = NULL, *names = NULL, *rows = json_array();
	int r;

	command_parse_args(
		line, options, NULL,
		"List the connections of all containers, including those that closed in the "
		"last minute.");
	style.json = line->json;
	if (all)
		r = engine_networks_list_all_rows(host_conf, NULL, &containers, e);
	else
		r = ps_list_attachment_rows(host_conf, NULL, &containers, e);
	if (r < 0)
		return r;
	links = look_at_connections(host_conf, containers);
	names = map_addresses_to_names(containers);
	JSON_EACH_MEMBER(key, sums, links)
		(void)json_array_append_new(rows, format_connection_row(key, sums, names));

	return table_print(columns, ARRAY_SIZE(columns), rows, &style, e);
}
