/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ip-reservation - see ip-reservation.h */
#include "host/attachments/ip-reservation.h"

#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/plugin-chain.h"
#include "host/attachments/endpoint-spec.h"
#include "host/attachments/netns-target.h"
#include "host/base/paths.h"
#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/exec.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

/* ---- network-prepare ---------------------------------------------------------------- */

int network_precreate_bridge(const struct host_conf *host_conf, const struct network *net,
			     struct err *e)
{
	AUTO_FD int netns = -1;
	char path[64], id[64];
	struct chain_attachment a = {
		.network = net->name,
		.container_id = id,
		.ifname = "eth0",
		.netns_path = path,
	};
	int r;

	if (!net->bridge_or_parent || !network_is_bridge(net))
		return err_msg(e, EINVAL, "network %s has no bridge", net->name);
	if (if_nametoindex(net->bridge_or_parent) > 0)
		return 0;
	netns = netns_create_anonymous(e);
	if (netns < 0)
		return netns;
	/* The plugins are other processes, so they need a path to the descriptor of this one. */
	snprintf(path, sizeof(path), "/proc/%d/fd/%d", getpid(), netns);
	snprintf(id, sizeof(id), "heddle-prepare-%d", getpid());
	r = plugin_chain_run_add(host_conf, net, &a, NULL, e);
	if (r < 0)
		return r;

	return plugin_chain_run_del(host_conf, net, &a, e);
}

/* ---- reservation -------------------------------------------------------------------- */

#define IPAM	   "host-local"
#define TIMEOUT_MS (30 * 1000)

/* ---- host-local ---------------------------------------------------------- */

static void append_ip_if_set(json_t *list, const struct ip_addr *ip)
{
	char text[IP_STRLEN];

	if (ip_is_set(ip))
		(void)json_array_append_new(list, json_string(ip_str(ip, text)));
}

/* Runs host-local with the config that the bridge plugin would give it. */
static int reservation_run_ipam(const struct host_conf *host_conf, const struct conflist *conf,
				const char *name, enum cni_command command,
				const struct endpoint_spec *spec, struct err *e)
{
	AUTO_JSON json_t *ips = json_array(), *doc = NULL;
	AUTO_FREE char *text = NULL, *result = NULL;
	char path[PATH_MAX];
	size_t len;
	struct exec exec = {
		.path = path,
		.name = IPAM,
		.command = command,
		.container_id = name,
		.ifname = RESERVATION_IFNAME,
		.netns = "/proc/self/ns/net", /* host-local ignores it */
		.cni_path = host_conf->plugin_path,
		.timeout_ms = TIMEOUT_MS,
	};

	if (exec_find_plugin(host_conf->plugin_path, IPAM, path) < 0)
		return err_msg(e, ENOENT, "there is no plugin \"" IPAM "\" in %s",
			       host_conf->plugin_path);

	doc = conflist_build_plugin_config(conf, 0, conflist_newest_version(conf->allowed_versions),
					   &(struct chain_input){ 0 });
	if (spec) {
		append_ip_if_set(ips, &spec->ip4);
		append_ip_if_set(ips, &spec->ip6);
	}
	if (json_array_size(ips) > 0)
		(void)json_object_set_new(doc, "runtimeConfig", json_pack("{s:O}", "ips", ips));
	text = json_dumps(doc, JSON_COMPACT);
	exec.config = text;
	exec.config_len = strlen(text);

	return exec_plugin(&exec, &result, &len, e);
}

/* ---- leases -------------------------------------------------------------- */

/*
 * Finds the leases of @name, and stamps them as reservations.  Return: 0, also without any; an
 * errno.
 */
static int mark_leases_as_reserved(const struct network *net, const char *name, struct ip_net **ret,
				   size_t *ret_n, struct err *e)
{
	static const char stamp[] = RESERVATION_STAMP;
	AUTO(lease_store_close) struct lease_store s = LEASE_CLOSED;
	AUTO_FREE struct ip_addr *ips = NULL;
	struct lease_owner owner;
	char text[IP_STRLEN];
	size_t n = 0;
	int r;

	*ret_n = 0;
	r = lease_owner_init(&owner, name, RESERVATION_IFNAME, e);
	if (r < 0)
		return r;
	r = lease_store_open(&s, network_get_lease_dir(net), net->name, LEASE_CHANGE, LEASE_LOCK_MS,
			     e);
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = lease_find_by_owner(&s, &owner, &ips, &n, e);
	if (r < 0 || n == 0)
		return r;
	*ret = xcalloc(n, sizeof(**ret));
	for (size_t i = 0; i < n; i++) {
		AUTO_FREE char *path = xasprintf("%s/%s", s.path, ip_str(&ips[i], text));

		/* If this fails, a lease that has a stamp becomes stale at the next boot. */
		(void)setxattr(path, LEASE_STAMP_XATTR, stamp, sizeof(stamp) - 1, 0);
		(*ret)[i] = network_add_prefix_length(net, &ips[i]);
	}
	*ret_n = n;

	return 0;
}

/* ---- reserving ----------------------------------------------------------- */

static int check_can_reserve_ip(const struct host_conf *host_conf, const struct network *net,
				const char *name, struct conflist *ret, struct err *e)
{
	AUTO(cache_clear) struct cache attached = { 0 };
	struct jnode root, ipam, type;
	int r;

	if (!net->conflist)
		return err_msg(e, EINVAL, "network %s has no config", net->name);
	r = cni_validate_id(name, "name", CNI_E_ENV, e);
	if (r < 0)
		return r;
	r = cache_load_attachments(host_conf, net->name, name, &attached, e);
	if (r < 0)
		return r;
	if (attached.count > 0)
		return err_msg(
			e, EEXIST,
			"container %s is attached to network %s: cannot reserve an address for it",
			name, net->name);
	r = conflist_parse(net->conflist, ret, e);
	if (r < 0)
		return r;

	root = jn_root(ret->plugins[0].conf);
	if (jn_get(&root, "ipam", &ipam) && jn_get(&ipam, "type", &type) &&
	    json_is_string(type.json) && strcmp(json_string_value(type.json), IPAM) == 0)
		return 0;

	return err_msg(e, EINVAL, "network %s does not get its addresses from " IPAM, ret->name);
}

int ip_reservation_create(const struct host_conf *host_conf, const struct network *net,
			  const char *name, const struct endpoint_spec *spec, struct ip_net **ret,
			  size_t *ret_n, struct err *e)
{
	AUTO(conflist_clear) struct conflist conf = { 0 };
	int r = check_can_reserve_ip(host_conf, net, name, &conf, e);

	if (r == 0)
		r = mark_leases_as_reserved(net, name, ret, ret_n, e);
	if (r < 0 || *ret_n > 0)
		return r;
	r = reservation_run_ipam(host_conf, &conf, name, CNI_ADD, spec, e);
	if (r < 0)
		return r;

	return mark_leases_as_reserved(net, name, ret, ret_n, e);
}

int ip_reservation_release(const struct host_conf *host_conf, const struct network *net,
			   const char *name, struct err *e)
{
	AUTO(conflist_clear) struct conflist conf = { 0 };
	int r = check_can_reserve_ip(host_conf, net, name, &conf, e);

	if (r < 0)
		return r;
	return reservation_run_ipam(host_conf, &conf, name, CNI_DEL, NULL, e);
}
