/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle names: list the DNS names of containers and services. */
#include <dirent.h>
#include <errno.h>
#include <net/if.h>
#include <string.h>

#include "cli/commands.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/store.h"
#include "cli/print/table.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/cni/container-name.h"
#include "lib/names/zone-file.h"
#include "lib/network/network.h"

static json_t *format_dns_name_row(const struct dns_zone *zone, const struct zone_entry *entry)
{
	json_t *names = json_array(), *addrs = json_array();
	size_t id_len = strcspn(entry->container_id, "@");
	const char *node = entry->is_service ? "" : entry->container_id + id_len;
	char text[IP_STRLEN];

	for (size_t i = 0; entry->names[i]; i++)
		(void)json_array_append_new(names, json_string(container_name_strip_mark(
							   entry->names[i])));
	for (size_t i = 0; i < entry->n_addrs; i++)
		(void)json_array_append_new(addrs, json_string(ip_str(&entry->addrs[i], text)));

	return json_pack("{s:s, s:s%, s:o, s:o, s:s, s:s}", "Network", zone->name, "Container",
			 entry->container_id, id_len, "Names", names, "Addresses", addrs, "Node",
			 node + (*node == '@'), "Domain", zone->domain);
}

/* Lists only live containers, the ones that the DNS server resolves. */
static int add_dns_name_rows(json_t *rows, const char *network, struct err *e)
{
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	int r = zone_read(zone_dir(), network, &zone, e);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	for (size_t i = 0; i < zone.n_entries; i++)
		if (!zone.entries[i].is_stopping_or_unhealthy && zone.entries[i].n_addrs > 0 &&
		    if_nametoindex(zone.entries[i].host_ifname) > 0)
			(void)json_array_append_new(rows,
						    format_dns_name_row(&zone, &zone.entries[i]));

	return 0;
}

static int is_visible_file(const struct dirent *item)
{
	return *item->d_name != '.';
}

/* Lists one network, or all if @network is NULL. */
static int list_dns_names(const struct host_conf *host_conf, const char *network, json_t *rows,
			  struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	struct dirent **files = NULL;
	const struct network *net;
	int n, r = 0;

	if (network) {
		docker_ids_wait_for_network(host_conf, network);
		r = store_load(host_conf, NULL, &store, e);
		if (r < 0)
			return r;
		r = store_find_network(&store, network, &net, e);
		if (r < 0)
			return r;
		return add_dns_name_rows(rows, net->name, e);
	}

	n = scandir(zone_dir(), &files, is_visible_file, alphasort);
	if (n < 0 && errno != ENOENT)
		return err_sys(e, errno, "read %s", zone_dir());
	for (int i = 0; i < n; i++) {
		if (r == 0)
			r = add_dns_name_rows(rows, files[i]->d_name, e);
		free(files[i]);
	}
	free(files);

	return r;
}

int command_list_dns_names(const struct host_conf *host_conf, struct command_line *line,
			   struct err *e)
{
	struct table_column columns[] = {
		{ .heading = "NETWORK", .field = "Network" },
		{ .heading = "CONTAINER", .field = "Container", .max_width = TABLE_ID_LEN },
		{ .heading = "NAMES", .field = "Names" },
		{ .heading = "ADDRESSES", .field = "Addresses" },
		{ .heading = "NODE", .field = "Node", .is_hidden = true },
		{ .heading = "DOMAIN", .field = "Domain", .is_hidden = true },
	};
	struct table_style style = { 0 };
	const struct command_option options[] = {
		{ "format", 0, "FORMAT", TABLE_FORMAT("{{.Container}}: {{.Names}}"),
		  .text = &style.format },
		{ "no-trunc", 0, NULL, "Do not truncate IDs", .flag = &style.no_trunc },
		{ 0 },
	};
	AUTO_JSON json_t *rows = json_array();
	int r;

	command_parse_args(line, options, "[NETWORK]",
			   "List the DNS names that containers on this host can resolve.");
	style.json = line->json;
	r = list_dns_names(host_conf, line->argc > 0 ? line->argv[0] : NULL, rows, e);
	if (r < 0)
		return r;

	/* Show the NODE column only if a container is on another node. */
	JSON_EACH(row, rows)
		if (json_string_length(json_object_get(row, "Node")) > 0)
			columns[4].is_hidden = false;

	return table_print(columns, ARRAY_SIZE(columns), rows, &style, e);
}
