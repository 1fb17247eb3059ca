/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-configs - checks of network configs, plugins, the pods' network, leftovers, leases and /etc/heddle/users */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host/attachments/plugin-chain.h"
#include "cli/doctor/doctor.h"
#include "cli/install/engine-config.h"
#include "cli/install/config-edit-plan.h"
#include "host/base/paths.h"
#include "host/engines/podman-network-dir.h"
#include "host/networks/cri-default-network.h"
#include "cli/print/subcommand-args.h"
#include "host/inventory/lease-count.h"
#include "host/gc/stale-host-state.h"
#include "host/repair/cache-rebuild.h"
#include "host/users/users-acl.h"
#include "host/why/fix-text.h"
#include "lib/base/decimal.h"
#include "lib/base/strlist.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-dir.h"
#include "lib/cni/exec.h"
#include "lib/cni/kubernetes-node.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/pod-registry.h"
#include "lib/network/conflist.h"

#define CONFIG_VERSION_MS 5000
#define CONFIG_BYTES	  4096 /* as much as a lease and a result take */

/* ---- invalid files in the config directory --------------------------------- */

static struct doctor *current_doctor; /* the callback of store_load() receives only the text */

static void report_config_warning(const char *text, const char *)
{
	const char *colon = strchr(text, ':');
	AUTO_FREE char *file = xstrndup(text, colon ? (size_t)(colon - text) : 0);

	if (*file == '/' && access(file, F_OK) == 0)
		doctor_report(current_doctor, CAUSE_CONFIG_FILE, text, file);
	else
		doctor_report(current_doctor, CAUSE_CONFIG_DIR, text,
			      current_doctor->host_conf->conf_dir);
}

/* minikube renames every *bridge* and *podman* file.  With --driver=none, that is on this host. */
static void report_configs_disabled_by_minikube(struct doctor *d)
{
	static const char prefix[] = NETWORK_FILE_PREFIX, suffix[] = ".mk_disabled";
	AUTO_DIR DIR *dir = opendir(d->host_conf->conf_dir);
	const struct dirent *file;

	while (dir && (file = readdir(dir))) {
		const char *end = strrchr(file->d_name, '.');
		AUTO_FREE char *path = NULL;

		if (strncmp(file->d_name, prefix, strlen(prefix)) != 0 || !end ||
		    strcmp(end, suffix) != 0)
			continue;
		path = xasprintf("%s/%.*s", d->host_conf->conf_dir, (int)(end - file->d_name),
				 file->d_name);
		if (access(path, F_OK) < 0)
			doctor_report(d, CAUSE_CONFIG_DISABLED, path);
	}
}

int doctor_check_config_dir(struct doctor *d, struct err *e)
{
	AUTO(store_clear) struct store reloaded = { 0 };

	report_configs_disabled_by_minikube(d);
	current_doctor = d;

	return store_load(d->host_conf, report_config_warning, &reloaded, e);
}

/* ---- how engines use the configs ------------------------------------------- */

/* Whether Podman has a file for one of heddle's networks.  Podman 4 lists it, but cannot run its driver. */
static bool has_network_for_podman(const struct doctor *d)
{
	for (size_t i = 0; d->host_conf->podman_network_dir && i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		AUTO_FREE char *file =
			xasprintf("%s/%s.json", d->host_conf->podman_network_dir, net->name);

		if (net->origin == NETWORK_OURS && access(file, F_OK) == 0)
			return true;
	}

	return false;
}

int doctor_check_podman_backend(struct doctor *d, struct err *)
{
	AUTO_FREE char *text = NULL;

	if (install_read_config_file("", PODMAN_DROP_IN, &text, NULL) < 0)
		return 0;
	if (text && strstr(text, "network_backend = \"cni\"") && podman_supports_cni(NULL) == 0)
		doctor_report(d, CAUSE_PODMAN_WITHOUT_CNI, PODMAN_DROP_IN);
	if (!text && has_network_for_podman(d) && !podman_is_backend_cni() &&
	    podman_supports_cni(NULL) > 0)
		doctor_report(d, CAUSE_PODMAN_NOT_SET_UP);

	return 0;
}

int doctor_check_pod_network(struct doctor *d, struct err *e)
{
	const char *cri_socket_path = find_cri_runtime_socket();
	AUTO_FREE char *first = NULL;
	AUTO_FREE char *agent_file = xasprintf("%s/" CNI_PODS_FILE, d->host_conf->conf_dir);
	const bool has_agent = access(agent_file, F_OK) == 0 || kubernetes_node_has_daemonset();
	int r = 0;

	if (cri_socket_path || has_agent)
		r = cni_find_first_config(d->host_conf->conf_dir, &first, e);
	if (has_agent && first && strcmp(first, CNI_PODS_FILE) < 0)
		doctor_report(d, CAUSE_PODS_ON_OTHER, first, d->host_conf->conf_dir);
	for (size_t i = 0; cri_socket_path && r == 0 && first && i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		const char *name = net->conflist_path ? strrchr(net->conflist_path, '/') : NULL;

		if (net->origin == NETWORK_OURS && name && strcmp(name + 1, first) == 0)
			doctor_report(d, CAUSE_PODS_ON_OURS, first, d->host_conf->conf_dir,
				      cri_socket_path, net->name);
	}

	return r;
}

int doctor_check_network_policies(struct doctor *d, struct err *)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	int r;

	if (policy_table_is_wanted(&d->store)) {
		r = netd_connect(POLICY_SOCKET, &agent, NULL);
		if (r < 0)
			doctor_report(d, CAUSE_NO_AGENT, strerror(-r));
	}

	return 0;
}

/* CRI-O's garbage collection detaches containers that it does not know: those of heddle's commands. */
int doctor_check_crio_gc(struct doctor *d, struct err *)
{
	for (size_t i = 0; crio_socket_exists() && i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		const char *end = net->conflist_path ? strrchr(net->conflist_path, '.') : NULL;
		size_t n, k = 0;
		struct inventory_endpoint *const *endpoints =
			inventory_network_endpoints(&d->inventory, net->name, &n);

		while (k < n &&
		       (endpoints[k]->state != INVENTORY_ALIVE || !endpoints[k]->cache_entry ||
			!endpoints[k]->cache_entry->heddle_metadata))
			k++;
		/* libcni reads the key in lists alone. */
		if (k < n && end && strcmp(end, ".conflist") == 0 &&
		    !json_object_get(net->conflist, "disableGC"))
			doctor_report(d, CAUSE_CRIO_GC, endpoints[k]->display_name, net->name,
				      net->conflist_path);
	}

	return 0;
}

/* Podman keeps its second name for a network after that is removed, possibly on another host. */
int doctor_check_podman_aliases(struct doctor *d, struct err *)
{
	const struct network_pairs *aliases = &d->store.heddle_name_by_podman_name;
	const struct network *found;

	for (size_t i = 0; i < aliases->count; i++)
		if (store_find_network(&d->store, aliases->items[i].value, &found, NULL) < 0)
			doctor_report(d, CAUSE_SECOND_NAME, aliases->items[i].key,
				      aliases->items[i].value);

	return 0;
}

/* ---- plugins ------------------------------------------------------------------------------------------- */

/* Checks a plugin once per origin and CNI version. @seen: those that are done */
static void check_plugin_binary(struct doctor *d, const struct network *net, const char *type,
				bool is_ipam, json_t *seen)
{
	const char *version = json_text(net->conflist, "cniVersion"),
		   *dirs = d->host_conf->plugin_path;
	AUTO_FREE char *key = xasprintf("%d %s %s", net->origin, version, type);
	AUTO_FREE char *first_dir = xstrndup(dirs, strcspn(dirs, ":"));
	/* make install picks a directory that is searched first and has no foreign plugins. */
	AUTO_FREE char *install = d->host_conf->is_default_plugin_path
					  ? xstrdup("make install")
					  : fix_format("make install CNIBINDIR={1}", first_dir);
	/* Others come with the program that made the network, such as flannel or Calico. */
	static const char own_plugins[] =
		" bandwidth bridge dhcp dnsname dummy firewall host tap ipvlan macvlan host-device "
		"loopback host-local none tuning policy portmap ptp sbr overlay static vlan vrf ";
	bool versions[CNI_N_VERSIONS] = { false };
	char path[PATH_MAX];
	enum cni_version v;
	struct err e = { 0 };

	if (!*type || json_object_get(seen, key))
		return;
	json_object_set_new(seen, key, json_true());
	if (exec_find_plugin(dirs, type, path) < 0) {
		if (word_in_list(own_plugins, type))
			doctor_report(d, CAUSE_PLUGIN_MISSING, install, type, net->name, dirs);
		else
			doctor_report(d, CAUSE_PLUGIN_OF_OTHER,
				      net->conflist_path ? net->conflist_path
							 : d->host_conf->conf_dir,
				      type, net->name, dirs);
		return;
	}
	if ((net->origin == NETWORK_OURS || net->origin == NETWORK_BUILTIN) &&
	    !plugin_is_heddle(path))
		doctor_report(d, CAUSE_PLUGIN_NOT_OURS, install, path, type, net->name);
	if (is_ipam || !*version) /* engines do not check those */
		return;
	/* Engines skip a network if one of its plugins does not list exactly this version. */
	if (plugin_query_cni_versions(d->host_conf, type, path, CONFIG_VERSION_MS, versions, &e) <
	    0)
		doctor_report(d, CAUSE_PLUGIN_FAILS, install, path, net->name, e.msg);
	else if (cni_version_parse(version, &v) < 0 || !versions[v])
		doctor_report(d, CAUSE_PLUGIN_VERSION, install, path, version, net->name);
}

int doctor_check_plugins(struct doctor *d, struct err *)
{
	AUTO_JSON json_t *seen = json_object();

	for (size_t i = 0; i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];

		if (!net->conflist_path && !inventory_find_live_endpoint(&d->inventory, net->name))
			continue;
		JSON_EACH(plugin, json_object_get(net->conflist, "plugins")) {
			const json_t *ipam = json_object_get(plugin, "ipam");

			/* The upstream plugins also treat this as "no addresses". */
			if (net->conflist_path && json_object_size(ipam) > 0 &&
			    !json_object_get(ipam, "type"))
				doctor_report(d, CAUSE_IPAM_WITHOUT_TYPE, net->name,
					      net->conflist_path);
			check_plugin_binary(d, net, json_text(plugin, "type"), false, seen);
			check_plugin_binary(d, net, json_text(ipam, "type"), true, seen);
		}
	}

	return 0;
}

/* ---- CNI STATUS ------------------------------------------------------------ */

/* The conflist as CNI 1.1, reduced to heddle's plugins that answer STATUS without netd. */
static json_t *build_status_conflist(const struct doctor *d, const struct network *net)
{
	json_t *conf = json_copy(net->conflist), *own_plugins = json_array();
	char path[PATH_MAX];

	JSON_EACH(plugin, json_object_get(net->conflist, "plugins"))
		if (!json_text_is(plugin, "type", "overlay") &&
		    exec_find_plugin(d->host_conf->plugin_path, json_text(plugin, "type"), path) ==
			    0 &&
		    plugin_is_heddle(path))
			(void)json_array_append(own_plugins, plugin);
	(void)json_object_del(conf, "cniVersions");
	(void)json_object_set_new(conf, "cniVersion", json_string("1.1.0"));
	(void)json_object_set_new(conf, "plugins", own_plugins);

	return conf;
}

/*
 * Networks made by heddle differ only in name, bridge and addresses.  So STATUS of one is valid
 * for all, as long as host-local reads its ranges and has addresses left.
 */
static bool is_equivalent_config_checked(const struct network *net, const json_t *conf,
					 json_t *seen)
{
	AUTO_JSON json_t *shape = json_deep_copy(json_object_get(conf, "plugins"));
	AUTO_FREE struct leases_count *counts = NULL;
	AUTO_FREE char *key = NULL;
	json_t *ipam = json_object_get(json_array_get(shape, 0), "ipam");
	size_t n = 0;

	(void)json_object_del(json_array_get(shape, 0), "bridge");
	if (json_object_del(ipam, "ranges") < 0 || leases_count(net, &counts, &n, NULL) < 0 ||
	    n == 0)
		return false;
	for (size_t i = 0; i < n; i++)
		if (counts[i].available == 0)
			return false;
	key = json_dumps(shape, JSON_COMPACT | JSON_SORT_KEYS);
	if (json_object_get(seen, key))
		return true;
	(void)json_object_set_new(seen, key, json_true());

	return false;
}

/* Counting leases would restore the deleted ones, and doctor is to report them and change nothing. */
static bool network_lacks_leases(const struct doctor *d, const struct network *net)
{
	size_t n;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(&d->inventory, net->name, &n);

	for (size_t i = 0; i < n; i++) {
		size_t leases = 0;

		JSON_EACH(resource, endpoints[i]->host_resources)
			leases += json_text_is(resource, "kind", "lease");
		if (endpoints[i]->state == INVENTORY_ALIVE && endpoints[i]->cache_entry &&
		    leases < endpoints[i]->n_ips)
			return true;
	}

	return false;
}

static bool is_invalid_config(const struct err *error)
{
	return error->cni_code == CNI_E_VERSION || error->cni_code == CNI_E_FIELD ||
	       error->cni_code == CNI_E_DECODE || error->cni_code == CNI_E_CONFIG;
}

/* Reports why @net takes no container: with an editor if its config is invalid, else with the plugin's advice. */
static void report_failed_status(struct doctor *d, const struct network *net,
				 const struct err *error)
{
	AUTO_FREE char *cause = xstrndup(error->msg, (size_t)err_measure_cause(error));
	const char *advice = err_get_advice(error);
	AUTO_FREE char *fix = NULL;

	if (is_invalid_config(error)) {
		doctor_report(d, CAUSE_NO_ATTACHMENT, error->msg, net->conflist_path);
		return;
	}
	/* A plugin's errno does not reach its caller. */
	if (geteuid() != 0) {
		doctor_skip_check(d, "only root can ask the plugins whether they are ready");
		return;
	}
	if (*advice)
		fix = xasprintf("%c%s.", toupper((unsigned char)*advice), advice + 1);
	doctor_report_with_fix(d, ((struct fix_traits){ FIX_ADVICE, error->interruption }),
			       CAUSE_PLUGIN_NOT_READY, fix ?: "", cause);
}

/*
 * STATUS does not look for free addresses, as Kubernetes evicts the pods of a node where it fails.
 * A full disk would be reported for every network.
 */
int doctor_check_cni_status(struct doctor *d, struct err *)
{
	AUTO_JSON json_t *seen = json_object();

	for (size_t i = 0; i < d->store.n_networks && !d->is_state_dir_unwritable; i++) {
		const struct network *net = &d->store.networks[i];
		AUTO_JSON json_t *conf =
			net->conflist && net->conflist_path ? build_status_conflist(d, net) : NULL;
		struct network status_net = *net;
		struct err why = { 0 };

		status_net.conflist = conf;
		if (json_array_size(json_object_get(conf, "plugins")) > 0 &&
		    !is_equivalent_config_checked(net, conf, seen) &&
		    (plugin_chain_run_status(d->host_conf, &status_net, &why) < 0 ||
		     (!network_lacks_leases(d, net) &&
		      leases_check_available(&status_net, &why) < 0)))
			report_failed_status(d, net, &why);
	}

	return 0;
}

/* ---- left-overs and leases ---------------------------------------------------------------------------------- */

/* Returns "c1 eth0 of web", to be freed.  A truncated owner tag may lack any of the three names. */
static char *describe_attachment(const struct inventory_endpoint *ep)
{
	return xasprintf("%s%s%s%s%s",
			 *ep->display_name ? ep->display_name : "an unknown container",
			 *ep->ifname ? " " : "", ep->ifname, *ep->network ? " of " : "",
			 ep->network);
}

int doctor_check_stale_resources(struct doctor *d, struct err *e)
{
	AUTO_JSON json_t *stale = json_array(), *kept = json_array();
	int r;

	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		AUTO_FREE char *attachment = NULL;

		if (ep->state != INVENTORY_GONE || !inventory_is_endpoint_listed(ep))
			continue;
		attachment = describe_attachment(ep);
		doctor_report(d, CAUSE_REMAINS,
			      cause_arg_int((long long)json_array_size(ep->host_resources)),
			      attachment, ep->state_reason);
	}
	r = gc_find_stale_host_state(d->host_conf, &d->store, stale, kept, e);
	JSON_EACH(resource, stale)
		doctor_report(d, CAUSE_LEFT_OVER, "heddle gc", json_text(resource, "kind"),
			      json_text(resource, "name"),
			      *json_text(resource, "why") ? json_text(resource, "why")
							  : "its network is gone");
	JSON_EACH(resource, kept)
		doctor_report(d, CAUSE_LEFT_OVER, "ip -details link", json_text(resource, "kind"),
			      json_text(resource, "name"), json_text(resource, "why"));

	return r;
}

/* Reports a missing machine ID, if a network has leases that would get a boot stamp. */
static void check_machine_id(struct doctor *d)
{
	const off_t digits = 32;
	struct stat st;

	if (stat(MACHINE_ID_FILE, &st) == 0 ? st.st_size >= digits : errno != ENOENT)
		return;
	for (const struct network *net = d->store.networks;
	     net < d->store.networks + d->store.n_networks; net++)
		if (net->conflist_path &&
		    json_text_is(network_get_ipam_config(net), "type", "host-local"))
			doctor_report(d, CAUSE_NO_MACHINE_ID);
}

int doctor_check_leases(struct doctor *d, struct err *)
{
	check_machine_id(d);
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];
		const struct network *net = store_network_by_name(&d->store, ep->network);
		struct ip_addr ip;

		if (cache_rebuild_is_needed(ep) &&
		    !cache_rebuild_is_behind_multus(&d->inventory, ep))
			doctor_report(d, CAUSE_RESULT_GONE, ep->display_name, ep->ifname,
				      ep->network);
		if (!net || net->n_subnets == 0 || ep->state == INVENTORY_GONE)
			continue;
		/* Apptainer has a network "bridge" of its own. */
		if (net->origin == NETWORK_BUILTIN && ep->cache_entry &&
		    ep->cache_entry->add_conflist && !ep->cache_entry->heddle_metadata &&
		    !json_object_get(ep->cache_entry->add_conflist, "heddle"))
			continue;
		/* A network may be recreated with another subnet while it has containers. */
		JSON_EACH(resource, ep->host_resources)
			if (json_text_is(resource, "kind", "lease") &&
			    ip_parse(json_text(resource, "name"), &ip) == 0 &&
			    !network_find_subnet(net, &ip))
				doctor_report(d, CAUSE_LEASE_OUTSIDE, ep->container_id, ep->ifname,
					      json_text(resource, "name"), net->name);
	}

	return 0;
}

/* ---- whether the directories can be written ------------------------------- */

/*
 * Try to write a file.  @path: a directory; it is cut to its nearest parent that exists.
 * Return: 0, also if that cannot be tested; or a negative errno.
 */
static int probe_directory(char *path)
{
	static const char zeros[CONFIG_BYTES];
	AUTO_FD int dir = -1, file = -1;
	int r;

	dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	while (dir < 0 && errno == ENOENT && strrchr(path, '/') > path) {
		*strrchr(path, '/') = '\0';
		dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	/* O_TMPFILE leaves nothing behind, but not every file system supports it. */
	if (dir >= 0)
		file = openat(dir, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (file < 0)
		r = -errno;
	else
		r = file_write(file, zeros, sizeof(zeros));
	if ((dir >= 0 && (r == -EOPNOTSUPP || r == -EISDIR)) ||
	    ((r == -EACCES || r == -EPERM) && geteuid() != 0))
		return 0;

	return r;
}

static void check_directory_writable(struct doctor *d, const char *wanted, json_t *seen)
{
	AUTO_FREE char *path = xstrdup(wanted);
	int r = 0;

	if (!json_object_get(seen, wanted))
		r = probe_directory(path);
	(void)json_object_set_new(seen, wanted, json_true());
	if (r == 0)
		return;
	d->is_state_dir_unwritable = true;
	doctor_report(d, r == -EROFS ? CAUSE_READ_ONLY : CAUSE_NO_ROOM, wanted, strerror(-r), path);
}

/* The directories are usually on one file system, so only the first is reported. */
static void check_run_dirs_writable(struct doctor *d)
{
	static const char *const dirs[] = { CNI_RUN_DIR, HEDDLE_RUN_DIR };
	int r = 0;

	for (size_t i = 0; i < ARRAY_SIZE(dirs) && r == 0; i++) {
		AUTO_FREE char *path = xstrdup(dirs[i]);

		r = probe_directory(path);
		if (r < 0)
			doctor_report(d,
				      r == -ENOSPC || r == -EDQUOT ? CAUSE_RUN_FULL
								   : CAUSE_RUN_UNWRITABLE,
				      dirs[i], strerror(-r), path);
	}
}

int doctor_check_state_dirs_writable(struct doctor *d, struct err *)
{
	AUTO_JSON json_t *seen = json_object();
	AUTO_FREE char *results = xasprintf("%s/" CNI_RESULTS_SUBDIR, d->host_conf->cache_dir);
	AUTO_FREE char *conf_dir = xstrdup(d->host_conf->conf_dir);
	int r;

	check_run_dirs_writable(d);
	check_directory_writable(d, results, seen);
	/* Rootless Podman keeps its leases beside the results.  The other directories are root's. */
	if (host_is_in_podman_userns())
		return 0;
	for (size_t i = 0; i < d->store.n_networks && !d->is_state_dir_unwritable; i++)
		if (d->store.networks[i].conflist && d->store.networks[i].conflist_path)
			check_directory_writable(d, network_get_lease_dir(&d->store.networks[i]),
						 seen);
	if (!d->is_state_dir_unwritable) {
		r = probe_directory(conf_dir);
		if (r < 0)
			doctor_report(d, CAUSE_CONFIG_UNWRITABLE, d->host_conf->conf_dir,
				      strerror(-r), conf_dir);
	}

	return 0;
}

/* ---- /etc/heddle/users ----------------------------------------------------- */

/* Reports a line whose user, group, network or addresses do not exist. */
static void check_users_acl_line(struct doctor *d, const struct users_acl_line *line)
{
	const bool is_group = *line->user_or_group == '@';
	const char *const number = cause_arg_int(line->line_number), *const name =
									     line->user_or_group +
									     is_group;
	const struct network *net = store_network_by_name(&d->store, line->network);
	char subnet[IP_NET_STRLEN];
	const int64_t id = decimal_parse_lenient(name, 0, UINT32_MAX);

	if (is_group ? !getgrnam(name) && (id < 0 || !getgrgid((gid_t)id))
		     : !getpwnam(name) && (id < 0 || !getpwuid((uid_t)id)))
		doctor_report(d, CAUSE_USER_UNKNOWN, number, is_group ? "group" : "user", name);
	if (!net)
		doctor_report(d, CAUSE_USER_NETWORK, number, line->network);
	for (size_t i = 0; net && i < USERS_ACL_MAX_ADDRESSES; i++) {
		const struct ip_net *addresses = &line->grant.allowed_addresses[i];

		if (ip_is_set(&addresses->addr) && !network_find_subnet(net, &addresses->addr))
			doctor_report(d, CAUSE_USER_ADDRESSES, number,
				      ip_net_str(addresses, subnet), net->name);
	}
}

int doctor_check_users_acl(struct doctor *d, struct err *)
{
	AUTO_FREE char *text = NULL;
	struct users_acl_line line = { 0 };
	struct err why = { 0 };
	char *rest;
	int r;

	/* In that namespace, root's file seems to belong to another user. */
	if (host_is_in_podman_userns())
		return 0;
	r = users_acl_load(USERS_ACL_FILE, &text, &why);
	if (r == -EILSEQ)
		doctor_report(d, CAUSE_FILE_NOT_UTF8, "heddle-users refuses all requests", why.msg);
	else if (r < 0)
		doctor_report(d, CAUSE_USERS_REFUSED, why.msg);
	if (r < 0)
		return 0;
	rest = text;
	while ((r = users_acl_parse_next_line(&rest, &line, &why)) != 0)
		if (r < 0)
			doctor_report(d, CAUSE_USER_LINE, cause_arg_int(line.line_number), why.msg);
		else
			check_users_acl_line(d, &line);

	return 0;
}
