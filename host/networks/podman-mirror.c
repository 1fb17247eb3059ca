/* SPDX-License-Identifier: GPL-2.0-or-later */
/* podman-mirror - see podman-mirror.h */
#include "host/networks/podman-mirror.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/networks/cluster-network.h"
#include "host/networks/cluster-obstacles.h"
#include "host/networks/draft-conf-dir.h"
#include "host/networks/leftovers.h"
#include "host/networks/netavark.h"
#include "host/networks/ownership.h"
#include "host/networks/container-references.h"
#include "host/networks/store.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-watch.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/tied-child.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-file.h"
#include "lib/kernel/async-close.h"
#include "lib/network/conflist-metadata.h"

#define LOCK_MS		10000
#define RESYNC_MS	60000	 /* for a directory that was replaced */
#define DEFAULT_NETWORK "podman" /* built into Podman, unless a file overrides it */

/* Podman warns about each network whose driver it lacks. */
static bool is_netavark_driver_installed(const struct host_conf *host_conf)
{
	static const char *const dirs[] = NETAVARK_PLUGIN_DIRS;

	for (size_t i = 0;
	     host_conf->podman_network_dir && !host_is_rootless() && i < ARRAY_SIZE(dirs); i++) {
		AUTO_FREE char *driver = xasprintf("%s/heddle", dirs[i]);

		if (access(driver, X_OK) == 0)
			return true;
	}

	return false;
}

/* ---- files ------------------------------------------------------------------- */

static char *format_backup_dir(const struct host_conf *host_conf)
{
	return xasprintf("%s/podman", host_conf->state_dir);
}

json_t *podman_mirror_load_file(const char *dir, const char *name)
{
	AUTO_FREE char *path = xasprintf("%s/%s.json", dir, name);

	return config_file_load(AT_FDCWD, path);
}

static void delete_podman_network(const char *dir, const char *name)
{
	AUTO_FREE char *path = xasprintf("%s/%s.json", dir, name);

	(void)unlink(path);
}

/* Without @replaces, a file that Podman has written in the meantime is kept. */
static void save_podman_network(const char *dir_path, const char *name, const json_t *doc,
				bool replaces)
{
	AUTO_FREE char *file = xasprintf("%s.json", name);
	AUTO_FD int dir = -1;
	int r;

	if (doc)
		r = file_make_dirs(dir_path, 0755);
	else
		r = -EINVAL;
	if (r == 0) {
		dir = open(dir_path, O_DIRECTORY | O_CLOEXEC);
		if (dir < 0)
			r = -errno;
	}
	if (r == 0)
		r = file_lock(dir, LOCK_MS);
	if (r == 0)
		r = json_file_save(dir, doc, JSON_INDENT(5) | JSON_FILE_REWRITE,
				   (struct file_new){ .name = file,
						      .temp_name = ".heddle.tmp",
						      .mode = 0644,
						      .durable = true,
						      .no_replace = !replaces });
	if (r < 0 && r != -EEXIST)
		notice_warn("cannot write Podman's network %s to %s/%s: %s", name, dir_path, file,
			    strerror(-r));
}

/* ---- mirrors ------------------------------------------------------------------- */

/* A mirror's ID is the hash of its name; an alias that a user created in Podman has a random ID. */
bool podman_mirror_is_mirror(const json_t *doc)
{
	char id[NETWORK_ID_DIGITS + 1];

	network_id(json_text(doc, "name"), id);

	return netavark_uses_heddle_driver(doc) && netavark_get_joined_network(doc) &&
	       json_text_is(doc, "id", id);
}

static json_t *format_podman_mirror_json(const struct network *net, const char *name)
{
	json_t *options = network_pairs_to_json(&net->options), *doc;
	struct network mirror = *net;
	char id[NETWORK_ID_DIGITS + 1];

	network_id(name, id);
	json_object_set_new(options, "network", json_string(net->name));
	doc = json_pack("{s:s, s:s, s:s, s:s, s:b, s:o, s:o}", "name", name, "id", id, "driver",
			NETAVARK_DRIVER, "created", net->created_rfc3339, "dns_enabled", false,
			"options", options, "labels", network_pairs_to_json(&net->labels));
	/* These options don't apply to mirrors. */
	mirror.has_dns = mirror.has_preexisting_bridge = false;
	if (doc)
		netavark_update_network_json(&mirror, doc);

	return doc;
}

/* Podman's containers refer to a network by its name, so a mirror can be updated in place. */
static void write_podman_mirror(const struct host_conf *host_conf, const struct network *net,
				const char *name)
{
	AUTO_JSON json_t *wanted = format_podman_mirror_json(net, name),
			 *existing = podman_mirror_load_file(host_conf->podman_network_dir, name);

	/* `podman network update` owns this list. */
	(void)json_object_set(wanted, "network_dns_servers",
			      json_object_get(existing, "network_dns_servers"));
	if (wanted && strcmp(name, DEFAULT_NETWORK) != 0 &&
	    (!existing || (podman_mirror_is_mirror(existing) && !json_equal(existing, wanted))))
		save_podman_network(host_conf->podman_network_dir, name, wanted, existing);
}

void podman_mirror_add_network(const struct host_conf *host_conf, const struct network *net)
{
	if (!is_netavark_driver_installed(host_conf) || net->origin != NETWORK_OURS ||
	    net->config_only)
		return;
	write_podman_mirror(host_conf, net, net->name);
	if (*ownership_get_network_alias(net))
		write_podman_mirror(host_conf, net, ownership_get_network_alias(net));
}

void podman_mirror_remove_network(const struct host_conf *host_conf, const char *name)
{
	AUTO_JSON json_t *doc = NULL;
	const char *target_network;

	if (!host_conf->podman_network_dir)
		return;
	doc = podman_mirror_load_file(host_conf->podman_network_dir, name);
	target_network = doc ? netavark_get_joined_network(doc) : NULL;
	if (target_network && strcmp(target_network, name) == 0)
		delete_podman_network(host_conf->podman_network_dir, name);
}

/* The network may have been removed on another host. */
static void delete_stale_podman_mirror(const struct host_conf *host_conf, const struct store *s,
				       const char *name, const char *target_network)
{
	AUTO_JSON json_t *doc = NULL;

	if (store_network_by_name_or_alias(s, target_network) ||
	    store_may_have_unreadable(s, target_network))
		return;
	doc = podman_mirror_load_file(host_conf->podman_network_dir, name);
	if (podman_mirror_is_mirror(doc))
		delete_podman_network(host_conf->podman_network_dir, name);
}

/* ---- networks that Podman created -------------------------------------------------- */

void podman_mirror_delete_backup(const struct host_conf *host_conf, const char *name)
{
	AUTO_FREE char *dir = format_backup_dir(host_conf);

	delete_podman_network(dir, name);
}

static void update_podman_network_backup(const struct host_conf *host_conf,
					 const struct network *net)
{
	AUTO_FREE char *dir = format_backup_dir(host_conf);
	AUTO_JSON json_t *doc = config_file_load(AT_FDCWD, net->conflist_path),
			 *copy = podman_mirror_load_file(dir, net->name);

	if (doc && !json_equal(doc, copy))
		save_podman_network(dir, net->name, doc, true);
}

struct removed_network {
	const struct host_conf *host_conf;
	const struct network *net;
};

/* For run_in_child().  Return: 1 if the network is in use.  After a failure, `heddle gc` does the rest. */
static int release_unless_busy(const void *data)
{
	const struct removed_network *removed = data;

	return leftovers_release(removed->host_conf, removed->net, NULL) == -EBUSY;
}

/* Removes the leftovers of an unused network. Return: 0; -EBUSY or -EAGAIN with the reason. */
static int release_unreferenced_network(struct references *refs, const struct network *net,
					struct err *e)
{
	const struct removed_network removed = { refs->host_conf, net };
	int r = references_check_network_unused(refs, net, CREATOR_PODMAN, e);

	if (r < 0)
		return r;
	if (run_in_child(release_unless_busy, &removed) != 0)
		return err_msg(e, EBUSY, "containers are attached to it");

	return 0;
}

/* Return: the backup of the network @name if Podman has removed its file, owned by the caller; or NULL. */
static json_t *load_removed_network(const struct host_conf *host_conf, const char *dir,
				    const char *name)
{
	AUTO_FREE char *original = xasprintf("%s/%s.json", host_conf->podman_network_dir, name);

	if (access(original, F_OK) == 0)
		return NULL;
	return podman_mirror_load_file(dir, name);
}

static void restore_network_if_referenced(struct references *refs, const char *dir,
					  const char *name)
{
	const struct host_conf *host_conf = refs->host_conf;
	AUTO(network_clear) struct network net = { 0 };
	AUTO_FREE char *lease_dir = store_get_lease_dir(host_conf);
	AUTO_JSON json_t *copy = NULL;
	struct err why = { 0 };
	const struct network *existing = store_network_by_name(refs->store, name);
	int r = 0;

	if (existing && ownership_get_network_creator(existing) == CREATOR_PODMAN)
		return;
	if (!existing)
		copy = load_removed_network(host_conf, dir, name);
	if (copy && netavark_parse_network(copy, lease_dir, &net, NULL) >= 0)
		r = release_unreferenced_network(refs, &net, &why);
	if (r == 0)
		delete_podman_network(dir, name);
	/* The removal of a network after the engines were asked brings another pass. */
	if (r == 0 || r == -ENODATA)
		return;
	save_podman_network(host_conf->podman_network_dir, name, copy, false);
	notice_advise(xasprintf("restored network %s, which Podman had removed: %s", name, why.msg),
		      "; ", "`heddle network rm %s` removes it for all engines", name);
}

/* Gets the engines' answers for restore_network_if_referenced(), before the store is locked. */
static void ask_engines_if_removed(struct references *refs, const char *dir, const char *name)
{
	AUTO_JSON json_t *copy = load_removed_network(refs->host_conf, dir, name);
	AUTO(network_clear) struct network net = { 0 };

	if (copy && netavark_parse_network(copy, NULL, &net, NULL) >= 0)
		(void)references_check_network_unused(refs, &net, CREATOR_PODMAN, NULL);
}

static void visit_backups(struct references *refs,
			  void (*visit)(struct references *refs, const char *dir, const char *name))
{
	AUTO_FREE char *path = format_backup_dir(refs->host_conf);
	AUTO_DIR DIR *dir = opendir(path);

	for (const struct dirent *file; dir && (file = readdir(dir));) {
		const char *suffix = strrchr(file->d_name, '.');
		AUTO_FREE char *name = NULL;

		if (!suffix || strcmp(suffix, ".json") != 0)
			continue;
		name = xstrndup(file->d_name, (size_t)(suffix - file->d_name));
		visit(refs, path, name);
	}
}

/* ---- sync ------------------------------------------------------------------ */

/* Holds the lock, or a mirror could be written after its network's removal. */
int podman_mirror_sync_networks(const struct host_conf *host_conf, struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO(references_clear) struct references refs = { .host_conf = host_conf, .store = &s };
	AUTO_FD int lock = -1;
	int r;

	if (!is_netavark_driver_installed(host_conf) || is_draft_conf_dir(host_conf))
		return 0;
	visit_backups(&refs, ask_engines_if_removed);
	references_stop_asking(&refs);
	lock = store_lock_for_reading(host_conf, e);
	if (lock < 0)
		return lock;
	r = store_load_skip_bridge_subnet(host_conf, &s, e);
	if (r < 0)
		return r;
	visit_backups(&refs, restore_network_if_referenced);
	for (size_t i = 0; i < s.heddle_name_by_podman_name.count; i++)
		delete_stale_podman_mirror(host_conf, &s, s.heddle_name_by_podman_name.items[i].key,
					   s.heddle_name_by_podman_name.items[i].value);
	for (size_t i = 0; i < s.n_networks; i++)
		if (ownership_get_network_creator(&s.networks[i]) == CREATOR_PODMAN)
			update_podman_network_backup(host_conf, &s.networks[i]);
		else
			podman_mirror_add_network(host_conf, &s.networks[i]);

	return 0;
}

bool podman_mirror_is_name_taken(const struct host_conf *host_conf, const struct network *net)
{
	AUTO_JSON json_t *doc = podman_mirror_load_file(host_conf->podman_network_dir, net->name);

	if (!doc)
		return false;

	return !netavark_uses_heddle_driver(doc) ||
	       strcmp(netavark_get_joined_network(doc) ?: "", net->name) != 0;
}

static void report_obstacles(const struct host_conf *host_conf)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO_FREE enum obstacle *obstacles = NULL;

	if (store_load_skip_bridge_subnet(host_conf, &s, NULL) < 0)
		return;
	obstacles = xcalloc(s.n_networks, sizeof(*obstacles));
	for (size_t i = 0; i < s.n_networks; i++)
		if (is_managed_by_netd(&s.networks[i]) &&
		    podman_mirror_is_name_taken(host_conf, &s.networks[i]))
			obstacles[i] = OBSTACLE_PODMAN_NAME;
	obstacles_report_to_netd(host_conf, "podman", &s, obstacles);
}

static void run_podman_mirror_sync_loop(const struct host_conf *host_conf)
{
	AUTO_FD int obstacle_reporter_lock = -1;
	struct pollfd changes = { .events = POLLIN };
	struct file_watch files;
	struct err e;

	if (file_watch_open(&files, &e) < 0)
		notice_warn_error(&e);
	changes.fd = files.epoll_fd;
	(void)lock_acquire_shared(&obstacle_reporter_lock, OBSTACLE_PODMAN_LOCK, OBSTACLE_LOCK_MS);
	for (;;) {
		/* Watch first, because a file may change during the sync. */
		store_watch_conf_dirs(host_conf, &files);
		if (podman_mirror_sync_networks(host_conf, &e) < 0)
			notice_warn_failure(&e, "cannot update Podman's networks");
		report_obstacles(host_conf);
		while (poll(&changes, 1, RESYNC_MS) > 0 && !store_has_changed(&files))
			;
	}
}

void podman_mirror_start_watch(const struct host_conf *host_conf)
{
	pid_t pid;

	if (!is_netavark_driver_installed(host_conf))
		return;
	pid = tied_child_fork(&(struct tied_child){ .death_signal = SIGTERM });
	if (pid < 0)
		notice_warn("cannot watch Podman's networks: %s", strerror(-pid));
	if (pid != 0)
		return;
	if (file_make_dirs(host_conf->podman_network_dir, 0755) == 0)
		run_podman_mirror_sync_loop(host_conf);
	_exit(0);
}
