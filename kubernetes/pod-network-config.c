/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod-network-config - see pod-network-config.h */
#include "kubernetes/pod-network-config.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/ip.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/config-dir.h"
#include "lib/cni/config-file.h"
#include "lib/cni/config-keys.h"
#include "lib/kernel/kernel-options.h"
#include "lib/kernel/sysctl.h"

#define LOG_AREA "pods"
#include "netd/loop/log.h"

#define CONFLIST_MAX   (16u << 20) /* bytes */
#define WRITE_ATTEMPTS 3	   /* while another program edits the conflist */

/* ---- for netd --------------------------------------------------------------------------- */

static int add_pod_subnet(const char *text, json_t *subnets, bool has_family[2], struct err *e)
{
	struct ip_net net;
	char shown[IP_NET_STRLEN];
	bool *seen;

	if (ip_net_parse(text, &net) < 0)
		return err_msg(e, EINVAL, "pod-cidr: \"%.64s\" is not a CIDR such as 10.244.0.0/16",
			       text);
	seen = &has_family[net.addr.family == AF_INET6];
	if (*seen)
		return err_msg(e, EINVAL,
			       "pod-cidr: \"%.64s\": only one range per IP family is allowed",
			       text);
	*seen = true;
	json_array_append_new(subnets, json_pack("{s:s}", "subnet", ip_net_str(&net, shown)));

	return 0;
}

int pod_network_build_create_params(const char *cidrs, json_t **ret, struct err *e)
{
	AUTO_JSON json_t *subnets = json_array();
	AUTO_FREE char *list = xstrdup(cidrs);
	bool has_family[2] = { false, false };
	char *rest = NULL;
	int r = 0;

	for (char *cidr = strtok_r(list, ", ", &rest); r == 0 && cidr;
	     cidr = strtok_r(NULL, ", ", &rest))
		r = add_pod_subnet(cidr, subnets, has_family, e);
	if (r < 0)
		return r;
	if (json_array_size(subnets) == 0) {
		r = err_msg(e, EINVAL,
			    "pod-cidr is not set, and kube-system has no kubeadm-config with a "
			    "podSubnet");
		return err_advise(e, r, ": ",
				  "set pod-cidr in the ConfigMap heddle to the cluster's pod CIDR");
	}
	/* Name resolution is left to the cluster's DNS. */
	*ret = json_pack("{s:s, s:s, s:s, s:O, s:b, s:b, s:b}", "name", PODS_NETWORK, "driver",
			 "overlay", "scope", "swarm", "subnets", subnets, "ipv4", has_family[0],
			 "ipv6", has_family[1], "dns", false);

	return 0;
}

char *pod_network_parse_kubeadm_subnet(const char *yaml)
{
	static const char key[] = "podSubnet:";
	const char *at = strstr(yaml, key);
	size_t len;

	if (!at)
		return NULL;
	at += sizeof(key) - 1;
	at += strspn(at, " \"'");
	len = strcspn(at, " \"'\r\n#");

	return len ? xstrndup(at, len) : NULL;
}

/* ---- for the runtime -------------------------------------------------------------------- */

/* @plugin: the reference is stolen */
static json_t *wrap_in_conflist(json_t *plugin)
{
	AUTO_JSON json_t *common = json_pack("{s:{s:b, s:b, s:b, s:b}, s:{}, s:{}, s:{}, s:{}}",
					     "capabilities", "ips", true, "mac", true,
					     "portMappings", true, "bandwidth", true, "portmap",
					     "firewall", "bandwidth", "policy");

	json_object_update_missing(plugin, common);

	/*
	 * A runtime that supports CNI 1.1.0 calls STATUS.  Its GC would not list the pods that Multus
	 * has attached.
	 */
	return json_pack("{s:s, s:[s, s], s:s, s:b, s:[o]}", "cniVersion", "1.0.0", "cniVersions",
			 "1.0.0", "1.1.0", "name", PODS_NETWORK, "disableGC", true, "plugins",
			 plugin);
}

json_t *pod_network_overlay_conflist(void)
{
	return wrap_in_conflist(json_pack("{s:s, s:s, s:b}", "type", "overlay", "network",
					  PODS_NETWORK, "netdInPod", true));
}

json_t *pod_network_bridge_conflist(const char *bridge, int mtu, const json_t *ranges)
{
	json_t *sets = json_array();

	JSON_EACH(range, ranges)
		json_array_append_new(sets, json_pack("[{s:O}]", "subnet", range));

	/* Policies identify pods by address, so source address spoofing must be blocked. */
	return wrap_in_conflist(json_pack("{s:s, s:s, s:b, s:b, s:i, s:{s:s, s:o}, s:{s:b}}",
					  "type", PODS_BRIDGE, "bridge", bridge, "isDefaultGateway",
					  true, "hairpinMode", true, "mtu", mtu, "ipam", "type",
					  PODS_HOST_LOCAL, "ranges", sets, "firewall", "spoofchk",
					  true));
}

int replace_host_file(const char *dir, const char *name, const void *bytes, size_t len, mode_t mode,
		      struct err *e)
{
	AUTO_FD int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	AUTO_FREE char *temp = xasprintf(".%s.heddle", name);
	int r;

	if (dir_fd < 0)
		return err_sys(e, errno, "open %s", dir);
	r = file_replace(dir_fd, &(struct file_new){ .name = name,
						     .temp_name = temp,
						     .bytes = bytes,
						     .len = len,
						     .mode = mode,
						     .durable = true });
	if (r < 0)
		return err_sys(e, -r, "write %s/%s", dir, name);
	return 0;
}

/* The index of the agent's entry: 0, unless another program has put its own in front. */
static size_t find_own_plugin(const json_t *plugins)
{
	JSON_EACH_AT(i, plugin, plugins)
		if (json_text_is(plugin, "type", "overlay") ||
		    json_text_is(plugin, "type", PODS_BRIDGE))
			return i;

	return 0;
}

/* @found: may be NULL.  Return: @own with the other programs' keys and plugins; owned by the caller. */
static json_t *merge_conflists(const json_t *own, json_t *found)
{
	json_t *merged = json_deep_copy(own), *plugins = json_object_get(found, "plugins");
	const size_t own_index = find_own_plugin(plugins);

	(void)json_object_update_missing(merged, found);
	/* A runtime rejects the whole file for an entry without a type. */
	JSON_EACH_AT(i, plugin, plugins)
		if (i != own_index && *json_text(plugin, "type"))
			(void)json_array_append(json_object_get(merged, "plugins"), plugin);

	return merged;
}

/* Return: 1 if it was written; 0 if it is up to date; -ESTALE if it has changed meanwhile; or an errno. */
static int update_conflist(int dir, const json_t *own)
{
	AUTO_FD int fd = openat(dir, CNI_PODS_FILE, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	AUTO_JSON json_t *found = NULL, *merged = NULL;
	AUTO_FREE char *old = NULL;
	size_t len = 0;
	int r;

	if (fd < 0)
		r = -errno;
	else
		r = file_read(fd, CONFLIST_MAX, &old, &len);
	if (r < 0 && r != -ENOENT)
		return r;
	found = old ? json_loadb(old, len, 0, NULL) : NULL;
	config_keys_normalize(found);
	merged = merge_conflists(own, found);
	if (json_equal(found, merged))
		return 0;
	r = json_file_save(dir, merged, JSON_INDENT(2) | JSON_FILE_REWRITE,
			   (struct file_new){ .name = CNI_PODS_FILE,
					      .temp_name = "." CNI_PODS_FILE ".heddle",
					      .mode = 0644,
					      .durable = true,
					      .expected_contents = old ?: "",
					      .expected_len = len });

	return r < 0 ? r : 1;
}

int pod_network_write_conflist(const char *dir, const json_t *doc, struct err *e)
{
	AUTO_FD int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int r = -ESTALE;

	if (dir_fd < 0)
		return err_sys(e, errno, "open %s", dir);
	for (int i = 0; r == -ESTALE && i < WRITE_ATTEMPTS; i++)
		r = update_conflist(dir_fd, doc);
	if (r == -ESTALE)
		return err_msg(e, EAGAIN,
			       "cannot write %s/" CNI_PODS_FILE
			       ": another program keeps changing it",
			       dir);
	if (r < 0)
		return err_sys(e, -r, "write %s/" CNI_PODS_FILE, dir);
	if (r > 0)
		log_info("wrote %s/" CNI_PODS_FILE ": pods can start", dir);

	return r;
}

/* Whether a plugin's config is heddle's for pods, or that of Multus, which delegates to it. */
static bool leads_to_pod_network(const json_t *plugin)
{
	const char *type = json_text(plugin, "type");

	if (strcmp(type, "overlay") == 0)
		return json_text_is(plugin, "network", PODS_NETWORK);

	return strcmp(type, PODS_BRIDGE) == 0 || strcmp(type, "multus") == 0 ||
	       strcmp(type, "multus-shim") == 0;
}

int pod_network_check_first_config(const char *dir, struct err *e)
{
	AUTO_FREE char *first = NULL, *path = NULL;
	AUTO_JSON json_t *conf = NULL;

	if (cni_find_first_config(dir, &first, NULL) < 0 || !first ||
	    strcmp(first, CNI_PODS_FILE) >= 0)
		return 0;
	path = xasprintf("%s/%s", dir, first);
	conf = config_file_load(AT_FDCWD, path);
	config_keys_normalize(conf);
	if (leads_to_pod_network(conf))
		return 0;
	JSON_EACH(plugin, json_object_get(conf, "plugins"))
		if (leads_to_pod_network(plugin))
			return 0;

	return err_msg(e, EEXIST,
		       "the CNI config %s sorts before " CNI_PODS_FILE
		       ", so pods start on another network, without NetworkPolicies: remove that "
		       "file on the node, and restart its pods",
		       first);
}

/* Whether an interface has an address of @family that is not link-local. */
static bool has_address_family(const char *ifname, uint8_t family)
{
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *a = all; a && !found; a = a->ifa_next) {
		struct ip_addr ip;

		if (!a->ifa_addr || a->ifa_addr->sa_family != family ||
		    strcmp(a->ifa_name, ifname) != 0)
			continue;
		ip = ip_from_sockaddr(a->ifa_addr, NULL);
		found = !ip_is_link_local(&ip);
	}
	freeifaddrs(all);

	return found;
}

/* Log each change of forwarding in the pods' families. The agent cannot write sysctls either. */
static void log_forwarding(const char *bridge)
{
	static const char *const paths[] = { "net/ipv4/ip_forward",
					     "net/ipv6/conf/all/forwarding" };
	static const char *const names[] = { "net.ipv4.ip_forward",
					     "net.ipv6.conf.all.forwarding" };
	static bool was_off[2];

	for (int v6 = 0; v6 < 2; v6++) {
		const bool off = sysctl_equals("0", "%s", paths[v6]) &&
				 has_address_family(bridge, v6 ? AF_INET6 : AF_INET);

		if (off && !was_off[v6])
			log_warning(
				"%s is 0, so this node forwards nothing to or from pods until the "
				"next pod's start turns it on: set it to 1 in /etc/sysctl.d",
				names[v6]);
		else if (was_off[v6] && !off)
			log_info("%s is on now", names[v6]);
		was_off[v6] = off;
	}
}

int pod_network_publish_conflist(const char *dir, const char *bridge, json_t *doc, struct err *e)
{
	AUTO_JSON json_t *owned = doc;

	if (access("/proc/sys/net/bridge", F_OK) < 0)
		return err_msg(e, EOPNOTSUPP, "Services need " KERNEL_OPTION_LOAD_BR_NETFILTER);
	if (if_nametoindex(bridge) == 0)
		return err_msg(e, EAGAIN, "netd is not in the pods' network yet");
	log_forwarding(bridge);

	return pod_network_write_conflist(dir, owned, e);
}
