/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-network - see cluster-network.h */
#include "host/networks/cluster-network.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/base/netd-request.h"
#include "host/base/paths.h"
#include "host/networks/store.h"
#include "host/base/progress-and-warnings.h"
#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/kubernetes-node.h"
#include "lib/cni/netd-client.h"
#include "lib/network/conflist-metadata.h"
#include "lib/network/network.h"

#define INSPECT_MS 5000
#define LIST_MS	   1000
#define ID_DIGITS  32
#define TIMEOUT_MS 15000 /* netd asks other nodes for a VNI or a subnet, 500 ms each */

bool is_managed_by_netd(const struct network *net)
{
	return *json_text(json_object_get(net->conflist, "heddle"), "netd");
}

bool is_cluster_network(const struct host_conf *host_conf, const struct network *net)
{
	AUTO(netd_closep) struct netd *netd = NULL;

	/* It was created while netd was not running, and the cluster may have another of its name. */
	if (net->scope == NETWORK_GLOBAL && net->conflist_path && !is_managed_by_netd(net))
		return false;

	return net->scope == NETWORK_SWARM ||
	       (net->scope == NETWORK_GLOBAL &&
		netd_connect(host_conf->netd_socket, &netd, NULL) == 0);
}

bool store_has_service_network(const struct store *s)
{
	for (size_t i = 0; i < s->n_networks; i++)
		if (s->networks[i].scope == NETWORK_SWARM)
			return true;

	return false;
}

int cluster_network_create(const struct host_conf *host_conf, const struct network *net,
			   bool dry_run, struct err *e)
{
	AUTO(netd_closep) struct netd *netd = NULL;
	AUTO_JSON json_t *params = network_metadata_to_json(net);
	AUTO_JSON json_t *response = NULL;
	const char *warning;
	int r;

	(void)json_object_set_new(params, "name", json_string(net->name));
	r = netd_connect(host_conf->netd_socket, &netd, e);
	if (r < 0 && r != -EACCES && e && e->reason == ERR_NETD_AWAY &&
	    !kubernetes_node_has_daemonset())
		r = err_set_reason(e, r, ERR_NETWORK_NEEDS_NETD);
	if (r < 0)
		return err_wrap(e, r, "cannot create a %s scoped network when swarm is not active",
				network_scope_str(net->scope));

	notice_wait_begin("the cluster's other hosts");
	r = netd_call(netd, dry_run ? "network.preview" : "network.create", params, TIMEOUT_MS,
		      &response, e);
	notice_wait_end();
	warning = json_text_or(response, "warning", NULL);
	if (warning)
		notice_warn_text(warning, json_text(response, "advice"));

	return r;
}

int cluster_network_remove(const struct host_conf *host_conf, const struct network *net, bool force,
			   struct err *e)
{
	return cluster_network_remove_by_id(host_conf, net->name, force, e);
}

bool is_cluster_network_id(const char *ref)
{
	return strlen(ref) == ID_DIGITS && strspn(ref, "0123456789abcdef") == ID_DIGITS;
}

int cluster_network_remove_by_id(const struct host_conf *host_conf, const char *id, bool force,
				 struct err *e)
{
	return netd_request_send(host_conf, "network.remove",
				 json_pack("{s:s, s:b}", "name", id, "force", force), TIMEOUT_MS,
				 NULL, e);
}

bool cluster_network_is_gone(const struct host_conf *host_conf, const struct network *net)
{
	const char *id = json_text(json_object_get(net->conflist, "heddle"), "netd");
	AUTO_JSON json_t *status = NULL, *list = NULL;
	const json_t *cluster;

	if (netd_request_send(host_conf, "status", json_object(), LIST_MS, &status, NULL) < 0 ||
	    netd_request_send(host_conf, "network.list", json_object(), LIST_MS, &list, NULL) < 0)
		return false;
	JSON_EACH(item, json_object_get(list, "networks"))
		if (json_text_is(item, "id", id))
			return false;
	cluster = json_object_get(status, "cluster");

	/* A member lists no networks until it is up. */
	return json_text_is(cluster, "phase", "up") ||
	       json_is_false(json_object_get(cluster, "member"));
}

void cluster_network_report_repaired(const struct host_conf *host_conf, const struct network *net)
{
	const json_t *metadata = json_object_get(net->conflist, "heddle");
	json_t *change = json_object_get(metadata, "change");

	if (change)
		(void)netd_request_send(host_conf, "network.repaired",
					json_pack("{s:s, s:O}", "name", json_text(metadata, "netd"),
						  "change", change),
					LIST_MS, NULL, NULL);
}

/* ---- conflicts between networks -------------------------------------------- */

void cluster_mark_subnets_in_use(const struct host_conf *host_conf, struct pools *pools)
{
	AUTO_JSON json_t *response = NULL;

	if (netd_request_send(host_conf, "subnet.list", json_object(), LIST_MS, &response, NULL) <
	    0)
		return;
	JSON_EACH(subnet, json_object_get(response, "subnets")) {
		struct pools_use use = { .must_not_overlap = true };

		if (ip_net_parse(json_string_value(subnet) ?: "", &use.net) == 0)
			subnet_pools_mark_used(pools, &use);
	}
}

void cluster_network_warn_conflicts(const struct host_conf *host_conf)
{
	AUTO_JSON json_t *response = NULL;

	if (netd_request_send(host_conf, "network.list", json_object(), LIST_MS, &response, NULL) <
	    0)
		return;
	JSON_EACH(net, json_object_get(response, "networks")) {
		if (json_object_get(net, "unsupported"))
			notice_warn_text(json_text(net, "unsupported"),
					 json_text(net, "unsupportedAdvice"));
		JSON_EACH(conflict, json_object_get(net, "conflicts"))
			notice_advise(xasprintf("network %s (%s) has lost %s in a conflict with "
						"network %s (%s), and takes no new containers",
						json_text(net, "name"), json_text(net, "id"),
						json_text(conflict, "text"),
						json_text(conflict, "network"),
						json_text(conflict, "id")),
				      ": ", "see heddle doctor");
	}
}

/* ---- containers of other nodes ------------------------------------------- */

/* Formats a container of another node like a local one in `network inspect`. */
static json_t *format_remote_container(const struct network *net, const json_t *endpoint)
{
	const json_t *names = json_object_get(endpoint, "names");
	const char *id = json_text_or(endpoint, "container", NULL);
	const char *name = json_string_value(json_array_get(names, 0));
	json_t *container = json_pack("{s:s, s:s, s:O, s:s, s:s}", "Name", name ? name : id,
				      "EndpointID", "", "MacAddress",
				      json_object_get(endpoint, "mac"), "IPv4Address", "",
				      "IPv6Address", "");
	struct ip_net with_length; /* netd sends addresses without a prefix length */
	struct ip_addr ip;

	JSON_EACH(text, json_object_get(endpoint, "ips")) {
		if (ip_parse(json_string_value(text), &ip) < 0)
			continue;
		with_length = network_add_prefix_length(net, &ip);
		(void)json_object_set_new(container,
					  ip.family == AF_INET ? "IPv4Address" : "IPv6Address",
					  ip_net_json(&with_length));
	}

	return container;
}

/* A named namespace uses its name as ID, so IDs can repeat across hosts; those get "@NODE". */
static int add_remote_containers(const struct network *net, const json_t *endpoints,
				 json_t *containers)
{
	JSON_EACH(endpoint, endpoints) {
		const char *id = json_text(endpoint, "container");
		const char *node = json_text(endpoint, "node");
		json_t *container = json_object_get(containers, id);
		AUTO_FREE char *key =
			xasprintf("%s%s%s", id, container ? "@" : "", container ? node : "");

		if (!container ||
		    !json_text_is(container, "MacAddress", json_text(endpoint, "mac"))) {
			container = format_remote_container(net, endpoint);
			if (json_object_set_new(containers, key, container) < 0)
				return -1;
		}
		if (json_object_set_new(container, "Node", json_string(node)) < 0)
			return -1;
	}

	return 0;
}

/* Set "Status" as for a local network, with the quarantine. */
static void set_address_status(const json_t *counts, json_t *doc)
{
	AUTO_JSON json_t *subnets = json_object();

	JSON_EACH(count, counts)
		(void)json_object_set_new(
			subnets, json_text(count, "subnet"),
			json_pack("{s:O, s:O, s:O, s:O}", "IPsInUse",
				  json_object_get(count, "inUse"), "DynamicIPsAvailable",
				  json_object_get(count, "available"), "IPsInQuarantine",
				  json_object_get(count, "quarantined"), "QuarantineSeconds",
				  json_object_get(count, "quarantineSeconds")));
	if (json_object_size(subnets) == 0)
		return;
	(void)json_object_del(doc, ".Status");
	(void)json_object_set_new(doc, "Status",
				  json_pack("{s:{s:O}}", "IPAM", "Subnets", subnets));
}

int cluster_network_inspect(const struct host_conf *host_conf, const struct network *net,
			    json_t *doc, struct err *e)
{
	AUTO_JSON json_t *response = NULL, *peers = json_array(), *conflicts = json_array();
	json_int_t n_missing;
	int r = netd_request_send(host_conf, "network.inspect",
				  json_pack("{s:s}", "name", net->name), INSPECT_MS, &response, e);

	if (r < 0)
		return r;
	n_missing = json_int(response, "unheard");
	if (n_missing > 0)
		notice_advise(xasprintf("network %s: %d containers of other nodes are missing from "
					"this list",
					net->name, (int)n_missing),
			      ": ", "try again");

	JSON_EACH(item, json_object_get(response, "peers"))
		r |= json_array_append_new(peers, json_pack("{s:O, s:O}", "Name",
							    json_object_get(item, "name"), "IP",
							    json_object_get(item, "ip")));
	r |= json_object_set(doc, "Peers", peers);
	set_address_status(json_object_get(response, "addresses"), doc);
	r |= add_remote_containers(net, json_object_get(response, "endpoints"),
				   json_object_get(doc, "Containers"));
	JSON_EACH(item, json_object_get(response, "conflicts"))
		r |= json_array_append_new(conflicts, json_pack("{s:s, s:s, s:s}", "Lost",
								json_text(item, "text"), "Network",
								json_text(item, "network"), "ID",
								json_text(item, "id")));
	if (json_array_size(conflicts) > 0)
		r |= json_object_set(doc, "Conflicts", conflicts);

	if (r < 0)
		return err_sys(e, ENOMEM, "inspect network %s", net->name);
	return 0;
}
