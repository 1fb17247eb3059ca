/* SPDX-License-Identifier: GPL-2.0-or-later */
/* attach - setup and teardown: attach one container to one network, or detach it; see plugin.h */
#include <jansson.h>
#include <net/if.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/container-attach.h"
#include "host/networks/bridge.h"
#include "host/networks/ownership.h"
#include "host/networks/podman-isolation.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/cni/result.h"
#include "drivers/podman/plugin.h"

/* ---- the response ---------------------------------------------------------- */

static json_t *strings_to_json(char *const *texts)
{
	AUTO_JSON json_t *list = json_array();

	for (; list && texts && *texts; texts++)
		if (json_array_append_new(list, json_string(*texts)) < 0)
			return NULL;

	return MOVE_PTR(list);
}

json_t *netavark_format_status(const json_t *attach_report)
{
	AUTO(cni_result_clear) struct cni_result res = { 0 };
	json_t *result = json_object_get(attach_report, "Result");
	const struct jnode root = jn_root(result);
	enum cni_version v = CNI_1_0_0;
	json_t *subnets;

	(void)cni_version_parse(json_text_or(result, "cniVersion", NULL), &v);
	if (cni_result_from_json(&root, v, &res, NULL) < 0)
		return NULL;
	subnets = json_array();
	for (size_t i = 0; i < res.n_ips; i++) {
		json_t *item = json_object();

		json_array_append_new(subnets, item);
		ip_net_json_set(item, "ipnet", &res.ips[i].address);
		ip_json_set(item, "gateway", &res.ips[i].gateway);
	}

	return json_pack("{s:o, s:o, s:{s:{s:O, s:o}}}", "dns_search_domains",
			 strings_to_json(res.dns.search), "dns_server_ips",
			 strings_to_json(res.dns.nameservers), "interfaces",
			 json_text_or(attach_report, "Interface", NULL), "mac_address",
			 json_object_get(attach_report, "MacAddress"), "subnets", subnets);
}

/* ---- the bridge ---------------------------------------------------------- */

/* The lock keeps other containers from joining while the bridge is removed. */
static int remove_unused_bridge(const struct host_conf *host_conf, const struct network *net,
				struct err *e)
{
	AUTO_FD int lock = -1;
	int r = cache_has_network_entries(host_conf, net->name, e);
	struct bridge_users users;

	if (r != 0)
		return r < 0 ? r : 0;
	lock = cache_lock_all_containers(host_conf, e);
	if (lock < 0)
		return lock;
	r = cache_has_network_entries(host_conf, net->name, e);

	if (r != 0)
		return r < 0 ? r : 0;
	return bridge_remove(net, &users, e);
}

/* ---- setup --------------------------------------------------------------- */

static int attach_container(const struct host_conf *host_conf, const struct request *request,
			    const char *netns, json_t **ret, struct err *e)
{
	const struct container c = { .id = request->id,
				     .name = request->name,
				     .netns_path = netns };
	const struct container_request attach_request = {
		.networks = &request->spec,
		.ports = request->ports,
		.n_ports = request->n_ports,
		.is_from_engine = true,
		.container_is_starting = true,
	};
	struct host_conf attach_conf = *host_conf;
	AUTO_JSON json_t *rows = NULL;
	AUTO_FD int lock = cache_lock_container(host_conf, request->id, e);
	int r;

	if (lock < 0)
		return lock;
	/* As on Podman's bridge.  A conflist that heddle did not write keeps upstream's order. */
	attach_conf.plugin_env.fixed_ip_keeps_round_robin =
		request->net->origin == NETWORK_OURS ||
		ownership_get_network_creator(request->net) == CREATOR_PODMAN ||
		request->is_podman_network;
	r = container_attach(&attach_conf, &request->store, &c, &attach_request, &rows, e);
	if (r < 0)
		return r;
	*ret = netavark_format_status(json_array_get(rows, 0));

	return 0;
}

/* For hosts without heddle-repair, and for rootless Podman: the container that creates the bridge does the watcher's job. */
static void prepare_isolation(const struct host_conf *host_conf, const struct network *net)
{
	if (net->bridge_or_parent && !if_nametoindex(net->bridge_or_parent))
		podman_isolation_load_and_sync(host_conf);
}

int netavark_handle_setup(const struct host_conf *host_conf, const char *netns, json_t *doc,
			  json_t **ret, struct err *e)
{
	AUTO(netavark_request_clear) struct request request = { 0 };
	int r = netavark_parse_setup_request(host_conf, doc, &request, e);

	if (r == 0) {
		prepare_isolation(host_conf, request.net);
		r = attach_container(host_conf, &request, netns, ret, e);
	}
	if (r < 0 && request.is_podman_network && request.net)
		(void)remove_unused_bridge(host_conf, request.net, NULL);

	return r;
}

/* ---- teardown ------------------------------------------------------------ */

/* A cached result identifies the original namespace; without one, only the path is known. */
static int detach_container(const struct host_conf *host_conf, const struct request *request,
			    const char *netns, struct err *e)
{
	AUTO(cache_entry_clear) struct cache_entry cached = { 0 };
	const char *ifname = request->spec.items[0].ifname;
	const struct cache_entry entry = {
		.network = (char *)(uintptr_t)request->network,
		.container_id = (char *)(uintptr_t)request->id,
		.ifname = (char *)(uintptr_t)ifname,
		.netns_path = (char *)(uintptr_t)netns,
	};
	AUTO_FD int lock = cache_lock_container(host_conf, request->id, e);
	int r = lock;

	if (r >= 0)
		r = cache_load_attachment(host_conf, request->network, request->id, ifname, &cached,
					  e);
	if (r < 0)
		return r;
	/* If both the network and the cached result are gone, there is nothing to detach. */
	if (r > 0 || request->net)
		r = container_detach(host_conf, &request->store, r > 0 ? &cached : &entry, e);
	container_republish_ports(host_conf, request->id, NULL);

	return r;
}

int netavark_handle_teardown(const struct host_conf *host_conf, const char *netns, json_t *doc,
			     struct err *e)
{
	AUTO(netavark_request_clear) struct request request = { 0 };
	struct err step_error = { 0 };
	int r = netavark_parse_teardown_request(host_conf, doc, &request, e);

	if (r < 0)
		return r;
	r = detach_container(host_conf, &request, netns, e);
	/* The bridge of a heddle network stays until `heddle network rm`. */
	if (!request.is_podman_network)
		return r;

	return err_keep_first(r, e, remove_unused_bridge(host_conf, request.net, &step_error),
			      &step_error);
}
