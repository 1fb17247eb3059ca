/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-dns - see container-dns.h */
#include "drivers/podman/container-dns.h"

#include <glob.h>
#include <limits.h>
#include <linux/netlink.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/dns-servers.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/kernel/nl.h"
#include "lib/network/network.h"

/* Podman is the parent of netavark, our parent. */
static bool find_database(char ret[PATH_MAX])
{
	AUTO(globfree) glob_t fds = { 0 };
	AUTO_FREE char *pattern = NULL;
	char status[1024];
	const char *parent;

	(void)file_read_proc(getppid(), "status", status, sizeof(status));
	parent = strstr(status, "\nPPid:\t");
	if (!parent)
		return false;
	parent += strlen("\nPPid:\t");
	pattern = xasprintf("/proc/%.*s/fd/*", (int)strcspn(parent, "\n"), parent);
	(void)glob(pattern, GLOB_NOSORT, NULL, &fds);
	for (size_t i = 0; i < fds.gl_pathc; i++) {
		const ssize_t len = readlink(fds.gl_pathv[i], ret, PATH_MAX - 1);

		ret[len > 0 ? len : 0] = '\0';
		if (strcmp(strrchr(ret, '/') ?: "", "/db.sql") == 0)
			return true;
	}

	return false;
}

/* The pragma yields a row too, which is no JSON object or array, and so gives NULL. */
static int parse_row(void *ret, int, char **columns, char **)
{
	*(json_t **)ret =
		json_loads(columns[0] ?: "", JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);

	return 0;
}

/* @id: a valid container ID, which has no quotes.  Return: owned by the caller; or NULL. */
static json_t *read_container_config(const char *path, const char *id)
{
	/* Another Podman may be writing. */
	AUTO_FREE char *query = xasprintf(
		"PRAGMA busy_timeout = 30000; SELECT JSON FROM ContainerConfig WHERE ID = '%s'",
		id);
	json_t *config = NULL;
	sqlite3 *db = NULL;

	if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL) == SQLITE_OK)
		(void)sqlite3_exec(db, query, parse_row, &config, NULL);
	(void)sqlite3_close(db);

	return config;
}

/* Whether @ip is on a bridge that has only containers.  Routes show that only while the bridge exists. */
static bool is_on_own_bridge(const struct network *net, const struct ip_addr *ip)
{
	return (network_is_bridge(net) || network_is_overlay(net)) &&
	       !net->has_preexisting_bridge && network_find_subnet(net, ip);
}

static bool is_on_any_own_bridge(const struct store *store, const struct ip_addr *ip)
{
	for (size_t i = 0; i < store->n_networks; i++)
		if (is_on_own_bridge(&store->networks[i], ip))
			return true;
	for (size_t i = 0; i < store->n_netavark_networks; i++)
		if (is_on_own_bridge(&store->netavark_networks[i], ip))
			return true;

	return false;
}

/*
 * Return: NULL where the host's query would pass rules that the container's own does not: at the
 * host's addresses, and on other container networks.
 */
static const char *find_place(struct nl *nl, const struct store *store, const struct network *net,
			      const struct ip_addr *server)
{
	const struct network_subnet *subnet = network_find_subnet(net, server);
	struct allow_flow flow = { .peer = *server };

	allow_flow_locate(nl, &flow, false);
	if (flow.peer_location == ALLOW_PLACE_HOST || flow.peer_location == ALLOW_PLACE_NONE)
		return NULL;
	if (is_on_own_bridge(net, server))
		return network_subnet_is_reserved(subnet, server) ? NULL : "peer";
	if (subnet)
		return flow.is_peer_on_container_net ? "peer" : "lan";
	if (flow.is_peer_on_container_net || is_on_any_own_bridge(store, server))
		return NULL;

	return flow.peer_location == ALLOW_PLACE_LAN ? "lan" : "internet";
}

char *container_dns_format_arg(const struct host_conf *host_conf, const char *id,
			       const struct network *net)
{
	char path[PATH_MAX], text[DNS_SERVERS_MAX * (IP_STRLEN + 16)] = "", ip[IP_STRLEN];
	AUTO_JSON json_t *config = find_database(path) ? read_container_config(path, id) : NULL;
	struct dns_servers servers = { .count = 0 };
	AUTO(store_clear) struct store store = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	const json_t *item;
	size_t i;

	json_array_foreach(json_object_get(config, "dnsServer"), i, item)
		(void)dns_servers_add_text(&servers, json_string_value(item) ?: "", NULL);
	if (servers.count == 0 || nl_open(NETLINK_ROUTE, &nl, NULL) < 0 ||
	    store_load(host_conf, NULL, &store, NULL) < 0)
		return NULL;
	for (i = 0; i < servers.count; i++) {
		const char *place = find_place(nl, &store, net, &servers.list[i]);

		if (place)
			text_append(text, sizeof(text), ",", "%s/%s", place,
				    ip_str(&servers.list[i], ip));
	}

	return *text ? xstrdup(text) : NULL;
}
