/* SPDX-License-Identifier: GPL-2.0-or-later */
/* kubernetes-node - see kubernetes-node.h */
#include "lib/cni/kubernetes-node.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/config-dir.h"
#include "lib/cni/config-file.h"
#include "lib/cni/config-keys.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

#define DEFAULT_BRIDGE "cni0" /* of the plugin bridge, and so of flannel and CRI-O */

/* The others are of minikube, kubenet and kube-router. */
static const char *const pod_bridges[] = { DEFAULT_BRIDGE, "bridge", "cbr0", "kube-bridge" };

/* Whether one plugin's config uses the bridge @name.  flannel passes "delegate" on to bridge. */
static bool plugin_uses_bridge(const json_t *plugin, const char *name)
{
	const bool is_flannel = json_text_is(plugin, "type", "flannel");
	const char *bridge =
		json_text(is_flannel ? json_object_get(plugin, "delegate") : plugin, "bridge");

	if (!*bridge && (is_flannel || json_text_is(plugin, "type", "bridge")))
		bridge = DEFAULT_BRIDGE;

	return strcmp(bridge, name) == 0;
}

/* Copy the name of a config file in @dir that uses the bridge, if there is one. */
static void find_config_of_bridge(const char *dir, struct leftover_bridge *b)
{
	AUTO_DIR DIR *files = opendir(dir);
	const struct dirent *file;

	while (files && (file = readdir(files))) {
		AUTO_FREE char *path = xasprintf("%s/%s", dir, file->d_name);
		AUTO_JSON json_t *conf = NULL;
		bool uses;

		if (is_cni_config_name(file->d_name))
			conf = config_file_load(AT_FDCWD, path);
		config_keys_normalize(conf);
		uses = plugin_uses_bridge(conf, b->name);
		JSON_EACH(plugin, json_object_get(conf, "plugins"))
			uses = uses || plugin_uses_bridge(plugin, b->name);
		if (uses)
			snprintf(b->config_file_name, sizeof(b->config_file_name), "%s",
				 file->d_name);
	}
}

static bool overlaps_network(const struct ip_net *address, const json_t *network)
{
	struct ip_net subnet;

	JSON_EACH(item, json_object_get(network, "subnets"))
		if (ip_net_parse(json_text(item, "subnet"), &subnet) == 0 &&
		    ip_net_overlaps(&subnet, address))
			return true;

	return false;
}

/* Whether the bridge @name has an address in @network; then all of @ret but the conflist is set. */
static bool find_overlapping_bridge(struct nl *nl, const char *name, const json_t *network,
				    struct leftover_bridge *ret)
{
	AUTO(addr_list_clear) struct addr_list all = { 0 };
	struct link link;
	size_t ports = 0;

	if (link_find(nl, name, &link, NULL) <= 0 || strcmp(link.kind, "bridge") != 0 ||
	    addr_list_all(nl, link.index, &all, NULL) < 0 ||
	    bridge_count_ports(nl, link.index, &ports, NULL) < 0)
		return false;
	for (size_t i = 0; i < all.count; i++) {
		if (!overlaps_network(&all.list[i].net, network))
			continue;
		*ret = (struct leftover_bridge){ .has_bridge_ports = ports > 0 };
		snprintf(ret->name, sizeof(ret->name), "%s", name);
		(void)ip_net_str(&all.list[i].net, ret->address);
		return true;
	}

	return false;
}

bool kubernetes_node_find_leftover_bridge(const json_t *network, const char *conf_dir,
					  struct leftover_bridge *ret)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	if (nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(pod_bridges); i++) {
		if (find_overlapping_bridge(nl, pod_bridges[i], network, ret)) {
			find_config_of_bridge(conf_dir, ret);
			return true;
		}
	}

	return false;
}
