/* SPDX-License-Identifier: GPL-2.0-or-later */
/* store - see store.h */
#include "host/networks/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <sys/stat.h>

#include "host/networks/conf-file.h"
#include "host/networks/netavark.h"
#include "host/networks/ownership.h"
#include "host/base/disk-lock.h"
#include "host/base/paths.h"
#include "lib/base/file-watch.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"
#include "lib/base/strlist.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-dir.h"
#include "lib/cni/config-file.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist-migration.h"
#include "lib/network/conflist-mismatch.h"
#include "lib/network/network.h"

/* ---- writing --------------------------------------------------------------- */

#define LOCK_NAME   ".heddle.lock"
#define LOCK_MS	    30000 /* the holder may be waiting for a slow fsync */
#define TEMP_PREFIX ".heddle-"
#define TEMP_SUFFIX ".tmp"
#define CONF_FORMAT JSON_INDENT(2)

/* ---- directories --------------------------------------------------------- */

/* Return: a descriptor of @path, which is created with its parents if needed. */
static int open_or_create_dir(const char *path, struct err *e)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;

	if (fd < 0 && errno == ENOENT) {
		r = file_make_dirs(path, 0755);
		if (r < 0)
			return err_sys(e, -r, "make directory %s", path);
		fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}

	if (fd < 0)
		return err_sys(e, errno, "open directory %s", path);
	return fd;
}

static bool is_temp_file(const char *name)
{
	size_t len = strlen(name), suffix = strlen(TEMP_SUFFIX);

	return strncmp(name, TEMP_PREFIX, strlen(TEMP_PREFIX)) == 0 && len > suffix &&
	       strcmp(name + len - suffix, TEMP_SUFFIX) == 0;
}

/* Called under the lock, so any temporary file was left by a killed process. */
static void remove_temp_files(const char *path)
{
	AUTO_DIR DIR *dir = opendir(path);
	const struct dirent *d;

	while (dir && (d = readdir(dir)))
		if (is_temp_file(d->d_name))
			(void)unlinkat(dirfd(dir), d->d_name, 0);
}

static int open_store_lock(const struct host_conf *host_conf, struct err *e)
{
	AUTO_FD int dir = open_or_create_dir(host_conf->conf_dir, e);
	int fd;

	if (dir < 0)
		return dir;
	fd = openat(dir, LOCK_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_sys(e, errno, "open %s/" LOCK_NAME, host_conf->conf_dir);
	return fd;
}

/* @lock_fd: the lock file, which this takes over; or an errno, which it returns */
static int take_store_lock(const struct host_conf *host_conf, int lock_fd, struct err *e)
{
	AUTO_FREE char *config_only_dir = NULL;
	AUTO_FD int fd = lock_fd;
	int r;

	if (fd < 0)
		return fd;
	r = file_lock(fd, LOCK_MS);
	if (r == -ETIMEDOUT) {
		r = err_msg(e, EAGAIN, "another heddle process has held %s/" LOCK_NAME " for %d s",
			    host_conf->conf_dir, LOCK_MS / 1000);
		return err_advise(e, r, ": ", "try again");
	}
	if (r < 0)
		return err_sys(e, -r, "lock %s/" LOCK_NAME, host_conf->conf_dir);
	remove_temp_files(host_conf->conf_dir);
	config_only_dir = xasprintf("%s/networks", host_conf->state_dir);
	remove_temp_files(config_only_dir);

	return MOVE_FD(fd);
}

int store_lock(const struct host_conf *host_conf, struct err *e)
{
	return take_store_lock(host_conf, open_store_lock(host_conf, e), e);
}

int store_lock_for_reading(const struct host_conf *host_conf, struct err *e)
{
	AUTO_FREE char *path = xasprintf("%s/" LOCK_NAME, host_conf->conf_dir);
	int fd = open_store_lock(host_conf, e);

	if (fd == -EROFS) {
		fd = disk_lock_open_read_only(path);
		if (fd < 0)
			return err_sys(e, -fd, "lock %s", path);
	}

	return take_store_lock(host_conf, fd, e);
}

#define NETWORK_LOCK	"holders of network %s"
#define HOLDERS_WAIT_MS 5000 /* dockerd may be waiting for the removal */

int store_hold_network(const struct network *net, int *lock, struct err *e)
{
	AUTO_FREE char *name = xasprintf(NETWORK_LOCK, net->name);
	int r;

	if (lock_acquire_shared(lock, name, LOCK_MS) == -ETIMEDOUT) {
		r = err_msg(e, EAGAIN, "network %s has been in removal for %d s", net->name,
			    LOCK_MS / 1000);
		return err_advise(e, r, ": ", "try again");
	}
	if (net->conflist_path && access(net->conflist_path, F_OK) < 0 && errno == ENOENT)
		return err_msg(e, ENOENT, "network %s not found: it has just been removed",
			       net->name);

	return 0;
}

int store_lock_network(const struct network *net, int *lock, struct err *e)
{
	AUTO_FREE char *name = xasprintf(NETWORK_LOCK, net->name);

	*lock = lock_acquire(name, HOLDERS_WAIT_MS);
	if (*lock == -ETIMEDOUT)
		return err_msg(e, EBUSY,
			       "network %s has active endpoints: a container is being attached",
			       net->name);

	return 0;
}

/* ---- networks ------------------------------------------------------------ */

/* Return: as file_check_rewritable(), with the message. */
static int check_link_target(const char *path, struct err *e)
{
	const char *name = strrchr(path, '/') + 1;
	AUTO_FREE char *dir_path = xstrndup(path, (size_t)(name - path)), *target = NULL;
	AUTO_FD int dir = open(dir_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int r = 0;

	if (dir >= 0)
		r = file_check_rewritable(dir, name);
	if (r == 0)
		return 0;
	target = realpath(path, NULL);
	if (r == -EXDEV) {
		r = err_msg(e, EXDEV,
			    "cannot write %s: it leads to %s through a symlink of a user who does "
			    "not own that file",
			    path, target ?: "a file");
		return err_advise(e, r, "; ", "give the symlink to root with chown -h");
	}

	r = err_msg(e, EROFS, "cannot write %s: it is a symlink to %s, which is read-only", path,
		    target ?: "a file");

	return err_advise(e, r, "; ", "make the change with the tool that manages that file");
}

/* Whether @conf can be written to @path, and read again. */
static int check_conflist_file(const json_t *conf, const char *path, struct err *e)
{
	const size_t size = json_dumpb(conf, NULL, 0, CONF_FORMAT) + strlen("\n");
	int r;

	if (size > CONFIG_FILE_MAX) {
		r = err_msg(e, EFBIG,
			    "cannot write %s: it would have %zu bytes, and heddle reads only %u",
			    path, size, CONFIG_FILE_MAX);
		return err_advise(e, r, "; ", "use fewer or shorter labels");
	}

	return check_link_target(path, e);
}

static int write_conflist_file(const struct network *net, const char *path, bool is_new,
			       struct err *e)
{
	const char *name = strrchr(path, '/') + 1;
	AUTO_FREE char *dir_path = xstrndup(path, (size_t)(name - 1 - path));
	AUTO_FD int dir = open_or_create_dir(dir_path, e);
	char temp[NAME_MAX + 1];
	int r;

	if (dir < 0)
		return dir;
	r = check_conflist_file(net->conflist, path, e);
	if (r < 0)
		return r;
	snprintf(temp, sizeof(temp), TEMP_PREFIX "%d" TEMP_SUFFIX, getpid());
	r = json_file_save(dir, net->conflist, CONF_FORMAT | JSON_FILE_NEWLINE | JSON_FILE_REWRITE,
			   (struct file_new){ .name = name,
					      .temp_name = temp,
					      .mode = 0644, /* readable by all engines */
					      .durable = true,
					      .no_replace = is_new });
	if (r == -EEXIST) {
		r = err_msg(e, EEXIST, "%s already exists but is not a valid network", path);
		return err_advise(e, r, ": ", "remove it");
	}

	if (r < 0)
		return err_sys(e, -r, "write %s", path);
	return 0;
}

int store_add_network(const struct host_conf *host_conf, struct network *net, struct err *e)
{
	AUTO_FREE char *path =
		net->config_only
			? xasprintf("%s/networks/%s.json", host_conf->state_dir, net->name)
			: xasprintf("%s/" NETWORK_FILE_NAME("%s"), host_conf->conf_dir, net->name);
	const int r = write_conflist_file(net, path, true, e);

	if (r < 0)
		return r;
	free(net->conflist_path);
	net->conflist_path = MOVE_PTR(path);

	return 0;
}

/* A loaded conflist ends with its drop-in plugins, which would run twice if they were saved in it. */
int store_replace_network(const struct network *net, struct err *e)
{
	AUTO_JSON json_t *doc = json_deep_copy(net->conflist);
	json_t *plugins = json_object_get(doc, "plugins");
	struct conf_file saved;
	struct stat st;
	size_t n_inline;
	const int r = conf_file_read(net->conflist_path, false, &saved, &st, e);

	if (r < 0)
		return err_wrap(e, r, "%s", net->conflist_path);
	n_inline = json_array_size(json_object_get(saved.doc, "plugins"));
	json_decref(saved.doc);
	while (json_array_size(plugins) > n_inline)
		(void)json_array_remove(plugins, n_inline);

	return write_conflist_file(&(struct network){ .conflist = doc }, net->conflist_path, false,
				   e);
}

bool store_has_unsaved_migration(const struct network *net)
{
	AUTO_JSON json_t *migrated = nullptr;

	if (net->looser_conflist)
		migrated = conflist_migrate(net->looser_conflist, net);

	return migrated;
}

/* The file is read again: it may have changed, and @net has drop-in plugins and enforced settings. */
int store_save_migration(const struct host_conf *host_conf, const struct network *net,
			 struct err *e)
{
	AUTO(network_clear) struct network saved = { 0 }, migrated = { 0 };
	AUTO_FD int lock = store_lock(host_conf, e);
	struct conf_file file;
	struct stat st;
	int r;

	if (lock < 0)
		return lock;
	r = conf_file_read(net->conflist_path, false, &file, &st, e);
	if (r == 0) {
		r = network_from_conflist(file.doc, net->conflist_path, &saved, e);
		json_decref(file.doc);
	}
	if (r < 0)
		return err_wrap(e, r, "%s", net->conflist_path);
	migrated.conflist = conflist_migrate(saved.conflist, &saved);
	if (!migrated.conflist)
		return 0;
	r = write_conflist_file(&migrated, net->conflist_path, false, e);

	return r < 0 ? r : 1;
}

int store_check_replace_network(const struct network *net, struct err *e)
{
	return check_conflist_file(net->conflist, net->conflist_path, e);
}

int store_remove_network(const struct network *net, struct err *e)
{
	const char *slash = strrchr(net->conflist_path, '/');

	if (unlink(net->conflist_path) < 0 && errno != ENOENT)
		return err_sys(e, errno, "remove %s", net->conflist_path);
	/* nerdctl has a directory for each of its namespaces, and Podman 5 one of its own. */
	if (slash && (net->origin == NETWORK_NERDCTL || net->origin == NETWORK_PODMAN)) {
		AUTO_FREE char *path =
			xstrndup(net->conflist_path, (size_t)(slash - net->conflist_path));
		AUTO_FD int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

		if (dir >= 0)
			(void)fsync(dir);
	}

	return 0;
}

void store_fsync_conf_dir(const struct host_conf *host_conf)
{
	AUTO_FD int fd = open(host_conf->conf_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0)
		(void)fsync(fd);
}

/* ---- loading --------------------------------------------------------------- */

struct store_load {
	const struct host_conf *host_conf;
	void (*warn)(const char *text, const char *advice);
	bool skips_bridge_overlap_check;
	struct store store;
};

void store_clear(struct store *s)
{
	for (size_t i = 0; i < s->n_networks; i++)
		network_clear(&s->networks[i]);
	free(s->networks);
	for (size_t i = 0; i < s->n_netavark_networks; i++)
		network_clear(&s->netavark_networks[i]);
	free(s->netavark_networks);
	for (size_t i = 0; i < s->n_skipped_files; i++)
		free(s->skipped_files[i].name);
	free(s->skipped_files);
	network_pairs_clear(&s->heddle_name_by_podman_name);
	*s = (struct store){ 0 };
}

char *store_get_lease_dir(const struct host_conf *host_conf)
{
	return xasprintf("%s/" CNI_LEASES_SUBDIR, host_conf->cache_dir);
}

/* ---- the list ------------------------------------------------------------ */

struct network *store_network_by_name(const struct store *s, const char *name)
{
	for (size_t i = 0; i < s->n_networks; i++)
		if (strcmp(s->networks[i].name, name) == 0)
			return &s->networks[i];

	return NULL;
}

struct network *store_network_by_name_or_alias(const struct store *s, const char *name)
{
	struct network *net = store_network_by_name(s, name);

	for (size_t i = 0; !net && i < s->n_networks; i++)
		if (ownership_has_name_or_alias(&s->networks[i], name))
			net = &s->networks[i];

	return net;
}

/* Moves @net to the end of @list, which has @n elements. */
static void append_network(struct network **list, size_t *n, struct network *net)
{
	*list = xreallocarray(*list, *n + 1, sizeof(**list));
	(*list)[(*n)++] = *net;
	*net = (struct network){ 0 };
}

static void store_append_network(struct store *s, struct network *net)
{
	append_network(&s->networks, &s->n_networks, net);
}

static int compare_network_names(const void *a, const void *b)
{
	return natural_cmp(((const struct network *)a)->name, ((const struct network *)b)->name);
}

static void __attribute__((format(printf, 3, 4)))
store_warn(const struct store_load *load, const char *advice, const char *fmt, ...)
{
	AUTO_FREE char *text = NULL;
	va_list ap;

	if (!load->warn)
		return;
	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	load->warn(text, advice);
}

/* ---- one file ------------------------------------------------------------ */

static void record_file_version(struct network *net, const struct stat *st)
{
	net->file_inode = st->st_ino;
	net->file_ctime_ns =
		(uint64_t)st->st_ctim.tv_sec * 1000000000 + (uint64_t)st->st_ctim.tv_nsec;
}

bool store_has_file_changed(const struct network *net)
{
	struct network current = { 0 };
	struct stat st;

	if (!net->conflist_path || net->file_inode == 0 || stat(net->conflist_path, &st) < 0)
		return false;
	record_file_version(&current, &st);

	return current.file_inode != net->file_inode || current.file_ctime_ns != net->file_ctime_ns;
}

static void enforce_metadata(struct network *net)
{
	json_t *stricter = conflist_enforce_metadata(net->conflist, net);

	if (!stricter)
		return;
	net->looser_conflist = net->conflist;
	net->conflist = stricter;
}

static int read_network_file(const struct store_load *load, const char *path, bool config_only,
			     struct network *ret, char **ret_name, struct err *e)
{
	AUTO_JSON json_t *doc = NULL;
	struct conf_file file;
	const char *name;
	struct stat st;
	int r = conf_file_read(path, !config_only, &file, &st, e);

	if (r < 0)
		return r;
	doc = file.doc;
	name = json_text_or(doc, "name", NULL);
	*ret_name = name ? xstrdup(name) : NULL;
	r = network_from_conflist(doc, path, ret, e);
	if (r < 0)
		return r;
	if (ret->origin == NETWORK_OURS)
		enforce_metadata(ret);
	if (file.compat_warning.errnum && !config_only)
		store_warn(load, err_get_advice(&file.compat_warning), "%s: %s", path,
			   file.compat_warning.msg);
	if (!ret->created_rfc3339)
		ret->created_rfc3339 = network_time_str(&st.st_mtim);
	record_file_version(ret, &st);

	return 0;
}

static bool warn_if_name_taken(const struct store_load *load, const struct network *net,
			       const char *path)
{
	const struct network *other = store_network_by_name(&load->store, net->name);

	/* Many hosts have a conflist named "bridge" that engines use, so that one is allowed. */
	if (network_is_predefined(net->name) &&
	    (net->origin == NETWORK_OURS || strcmp(net->name, "bridge") != 0)) {
		store_warn(load, "", "%s: not used: the network %s is predefined", path, net->name);
		return true;
	}
	if (other)
		store_warn(load, "", "%s: not used: the network %s is already defined in %s", path,
			   net->name, other->conflist_path);

	return other;
}

/* @name: of its network, or NULL.  @r, @why: the error */
static void skip_unusable_file(struct store_load *load, const char *path, const char *name, int r,
			       struct err *why)
{
	struct store *s = &load->store;

	(void)err_wrap(why, r, "%s: not used", path);
	store_warn(load, err_get_advice(why), "%s", why->msg);
	if (load->warn)
		return;
	s->skipped_files =
		xreallocarray(s->skipped_files, s->n_skipped_files + 1, sizeof(*s->skipped_files));
	s->skipped_files[s->n_skipped_files++] = (struct store_skipped_file){
		.name = name ? xstrdup(name) : NULL,
		.why = *why,
		.may_be_ours = strstr(path, "/" NETWORK_FILE_PREFIX) ||
			       (r != -EINVAL && r != -EISDIR && r != -EFBIG),
	};
}

/* An invalid file is reported and skipped, and is not an error. */
static int load_network_file(struct store_load *load, const char *path, bool config_only,
			     struct err *)
{
	AUTO(network_clear) struct network net = { 0 };
	struct store *s = &load->store;
	AUTO_FREE char *name = NULL;
	struct err why;
	int r = read_network_file(load, path, config_only, &net, &name, &why);

	if (r == -ENOENT) /* removed since the directory was read */
		return 0;
	if (r < 0)
		skip_unusable_file(load, path, name, r, &why);
	else if (net.config_only != config_only)
		store_warn(load, "", "%s: not used: a config-only network belongs in %s/networks",
			   path, load->host_conf->state_dir);
	else if (!warn_if_name_taken(load, &net, path))
		store_append_network(s, &net);

	return 0;
}

static int load_conflist_file(struct store_load *load, const char *path, struct err *e)
{
	return load_network_file(load, path, false, e);
}

static int load_config_only_network(struct store_load *load, const char *path, struct err *e)
{
	return load_network_file(load, path, true, e);
}

/* ---- Podman's networks ----------------------------------------------------- */

static int read_podman_network(struct store_load *load, const char *path, struct err *e)
{
	AUTO(network_clear) struct network net = { 0 };
	AUTO_FREE char *lease_dir = store_get_lease_dir(load->host_conf);
	AUTO_JSON json_t *doc = NULL;
	const char *target_network;
	struct conf_file file;
	struct stat st;
	int r = conf_file_read(path, false, &file, &st, e);

	if (r < 0)
		return r;
	doc = file.doc;
	if (!netavark_uses_heddle_driver(doc)) {
		r = netavark_parse_settings(doc, &net, e);
		if (r == 0)
			append_network(&load->store.netavark_networks,
				       &load->store.n_netavark_networks, &net);
		return r;
	}
	target_network = netavark_get_joined_network(doc);
	if (target_network) {
		const char *name = json_text_or(doc, "name", NULL);

		if (name)
			network_pairs_set(&load->store.heddle_name_by_podman_name, name,
					  target_network);
		return 0;
	}
	r = netavark_parse_network(doc, lease_dir, &net, e);
	if (r < 0)
		return r;
	net.conflist_path = xstrdup(path);
	net.created_rfc3339 = network_time_str(&st.st_mtim);
	record_file_version(&net, &st);

	if (!warn_if_name_taken(load, &net, path))
		store_append_network(&load->store, &net);

	return 0;
}

static int load_podman_network(struct store_load *load, const char *path, struct err *)
{
	struct err why;
	int r = read_podman_network(load, path, &why);

	if (r < 0 && r != -ENOENT) {
		const char *file = strrchr(path, '/') + 1;
		AUTO_FREE char *name = xstrndup(file, strlen(file) - strlen(".json"));

		skip_unusable_file(load, path, name, r, &why);
	}

	return 0;
}

/* ---- directories --------------------------------------------------------- */

static bool has_suffix(const char *name, const char *end)
{
	size_t len = strlen(name), end_len = strlen(end);

	return len > end_len && strcmp(name + len - end_len, end) == 0;
}

static int is_config_file(const struct dirent *d)
{
	return is_cni_config_name(d->d_name);
}

static int is_json_file(const struct dirent *d)
{
	return has_suffix(d->d_name, ".json");
}

static int is_nerdctl_conflist(const struct dirent *d)
{
	return strncmp(d->d_name, "nerdctl-", 8) == 0 && has_suffix(d->d_name, ".conflist");
}

static int is_subdirectory(const struct dirent *d)
{
	return d->d_name[0] != '.' && (d->d_type == DT_DIR || d->d_type == DT_UNKNOWN);
}

/* Byte order, as in libcni. */
static int compare_file_names(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

/* Calls @fn with the path of each selected file. A missing @dir counts as empty. */
static int for_each_file(struct store_load *load, const char *dir,
			 int (*select)(const struct dirent *),
			 int (*fn)(struct store_load *load, const char *path, struct err *e),
			 struct err *e)
{
	struct dirent **names;
	int n = scandir(dir, &names, select, compare_file_names), r = 0;

	if (n < 0) {
		if (errno != ENOENT && errno != ENOTDIR)
			return err_sys(e, errno, "list %s", dir);
		return 0;
	}
	for (int i = 0; r == 0 && i < n; i++) {
		AUTO_FREE char *path = xasprintf("%s/%s", dir, names[i]->d_name);

		r = fn(load, path, e);
	}
	for (int i = 0; i < n; i++)
		free(names[i]);
	free(names);

	return r;
}

/* nerdctl keeps the networks of each namespace in a subdirectory. */
static int load_nerdctl_namespace(struct store_load *load, const char *path, struct err *e)
{
	return for_each_file(load, path, is_nerdctl_conflist, load_conflist_file, e);
}

static int load_builtin_networks(struct store_load *load, struct err *e)
{
	AUTO_FREE char *lease_dir = store_get_lease_dir(load->host_conf);
	const struct ip_net subnet =
		builtin_choose_bridge_subnet(load->store.networks, load->store.n_networks,
					     !load->skips_bridge_overlap_check);
	int r = 0;

	for (size_t i = 0; r == 0 && i < BUILTIN_COUNT; i++) {
		AUTO(network_clear) struct network net = { 0 };

		r = builtin_network_build(i, &subnet, lease_dir, &net, e);
		if (r == 0 && !store_network_by_name(&load->store, net.name))
			store_append_network(&load->store, &net);
	}

	return r;
}

static int load_all_networks(struct store_load *load, struct store *ret, struct err *e)
{
	AUTO_FREE char *config_only_dir = xasprintf("%s/networks", load->host_conf->state_dir);
	const char *conf_dir = load->host_conf->conf_dir,
		   *podman_dir = load->host_conf->podman_network_dir;
	struct err why = { 0 };
	int r = for_each_file(load, conf_dir, is_config_file, load_conflist_file, e);

	if (r == 0)
		r = for_each_file(load, conf_dir, is_subdirectory, load_nerdctl_namespace, e);
	if (r == 0 && podman_dir) {
		r = for_each_file(load, podman_dir, is_json_file, load_podman_network, &why);
		/* The directory is unreadable if HOME is another user's, as after `su`. */
		if (r == -EACCES)
			r = 0;
		else
			r = err_keep_first(0, e, r, &why);
	}
	if (r == 0)
		r = for_each_file(load, config_only_dir, is_json_file, load_config_only_network, e);
	if (r == 0)
		r = load_builtin_networks(load, e);
	if (r < 0) {
		store_clear(&load->store);
		return r;
	}
	if (load->store.networks)
		qsort(load->store.networks, load->store.n_networks, sizeof(*load->store.networks),
		      compare_network_names);
	*ret = load->store;

	return 0;
}

int store_load(const struct host_conf *host_conf,
	       void (*warn_fn)(const char *text, const char *advice), struct store *ret,
	       struct err *e)
{
	struct store_load load = { .host_conf = host_conf, .warn = warn_fn };

	return load_all_networks(&load, ret, e);
}

int store_load_skip_bridge_subnet(const struct host_conf *host_conf, struct store *ret,
				  struct err *e)
{
	struct store_load load = { .host_conf = host_conf, .skips_bridge_overlap_check = true };

	return load_all_networks(&load, ret, e);
}

const struct network *store_wait_for_network(const struct host_conf *host_conf, const char *name,
					     struct store *s)
{
	const struct timespec t = { .tv_nsec = 20000000 };
	const struct network *net = NULL;

	for (int i = 0; i < 100 && !net; i++) {
		if (i > 0)
			nanosleep(&t, NULL);
		store_clear(s);
		if (store_load(host_conf, NULL, s, NULL) < 0)
			return NULL;
		net = store_network_by_name(s, name);
	}

	return net;
}

void store_watch_conf_dirs(const struct host_conf *host_conf, struct file_watch *files)
{
	const uint32_t mask = IN_MOVED_TO | IN_MOVED_FROM | IN_CREATE | IN_DELETE | IN_CLOSE_WRITE;

	(void)file_make_dirs(host_conf->conf_dir, 0755);
	(void)file_watch_add(files, host_conf->conf_dir, mask);
	if (host_conf->podman_network_dir)
		(void)file_watch_add(files, host_conf->podman_network_dir, mask);
}

static bool has_config_symlink(const char *path)
{
	AUTO_DIR DIR *dir = NULL;
	const struct dirent *d;
	char target;

	if (path)
		dir = opendir(path);
	while (dir && (d = readdir(dir)))
		if ((d->d_type == DT_LNK || d->d_type == DT_UNKNOWN) && is_config_file(d) &&
		    readlinkat(dirfd(dir), d->d_name, &target, 1) > 0)
			return true;

	return false;
}

bool store_has_symlinks(const struct host_conf *host_conf)
{
	return has_config_symlink(host_conf->conf_dir) ||
	       has_config_symlink(host_conf->podman_network_dir);
}

bool store_has_changed(struct file_watch *files)
{
	const struct inotify_event *event;
	bool changed = false;

	/* An event without a name is a queue overflow, or the directory was removed. */
	while ((event = file_watch_next_event(files)))
		changed |= event->len == 0 || is_cni_config_name(event->name);

	return changed;
}

/* ---- lookup ---------------------------------------------------------------- */

bool store_may_have_unreadable(const struct store *s, const char *name)
{
	for (const struct store_skipped_file *file = s->skipped_files;
	     file < s->skipped_files + s->n_skipped_files; file++)
		if (name && file->name ? strcmp(file->name, name) == 0 : file->may_be_ours)
			return true;

	return false;
}

static int network_not_found_error(const struct store *s, const char *ref, struct err *e)
{
	static const char *const drivers[] = { "macvlan", "overlay", "ipvlan", "null" };
	int r = err_msg(e, ENOENT, "network %s not found", ref);
	enum network_scope scope;

	if (network_scope_parse(ref, &scope) == 0)
		err_detail(e, "%s is a scope: heddle network ls --filter scope=%s", ref, ref);
	for (size_t i = 0; i < ARRAY_SIZE(drivers); i++)
		if (strcmp(ref, drivers[i]) == 0)
			err_detail(e, "%s is a driver: heddle network ls --filter driver=%s", ref,
				   ref);
	/* An unreadable file may be the network's. */
	for (size_t i = 0; i < s->n_skipped_files; i++)
		if (!s->skipped_files[i].name || strcmp(s->skipped_files[i].name, ref) == 0)
			err_add_line(e, &s->skipped_files[i].why);

	return r;
}

int store_hint_not_a_container(const struct store *s, const char *ref, struct err *e)
{
	if (store_network_by_name(s, ref))
		err_detail(e, "%s is a network, and the command needs a container here", ref);

	return -ENOENT;
}

int store_find_network(const struct store *s, const char *ref, const struct network **ret,
		       struct err *e)
{
	const struct network *net = NULL;
	size_t n = 0;

	for (size_t i = 0; !net && i < s->n_networks; i++)
		if (strcmp(s->networks[i].id, ref) == 0)
			net = &s->networks[i];
	if (!net)
		net = store_network_by_name_or_alias(s, ref);
	if (net) {
		*ret = net;
		return 0;
	}

	for (size_t i = 0; strlen(ref) >= NETWORK_ID_PREFIX_MIN && i < s->n_networks; i++) {
		if (strncmp(s->networks[i].id, ref, strlen(ref)) == 0) {
			net = &s->networks[i];
			n++;
		}
	}
	if (n == 0)
		return network_not_found_error(s, ref, e);
	if (n > 1)
		return err_msg(e, ENOTUNIQ,
			       "network %s is ambiguous (%zu matches found based on ID prefix)",
			       ref, n);
	*ret = net;

	return 0;
}
