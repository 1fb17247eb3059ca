/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * conflist-writer - writes the cluster's networks as CNI conflists; see conflist-writer.h
 *
 * Each sync compares all files, because the directory is small and rarely changes. A change triggers
 * it, and a timer notices a deleted directory.
 */
#include <dirent.h>
#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-watch.h"
#include "lib/base/file.h"
#include "lib/base/json-file.h"
#include "lib/base/json.h"

#define LOG_AREA "networks"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-dir.h"
#include "lib/cni/config-file.h"
#include "lib/cni/config-keys.h"
#include "lib/network/conflist.h"
#include "netd/loop/timer.h"
#include "netd/networks/private.h"
#include "netd/loop/log.h"

/* Not .conflist, which containerd would load, nor the CLI's temporary name, which it removes. */
#define TEMP	 ".netd.tmp"
#define RESCAN_S 30
#define RETRY_S	 1

struct conflists {
	struct ev_loop *loop;
	json_t *(*list_wanted)(void *ctx);
	void *ctx;
	char *dir;
	struct file_watch files;
	struct ev_io io;
	struct ev_timer timer;
	json_t *own_files;     /* {FILE: conflist}: written by this process, or found correct */
	json_t *local_subnets; /* as conflists_get_local_subnets() */
	json_t *taken_names;   /* {NAME: true}, as conflists_is_name_taken() */
	bool local_subnets_changed;
	bool failed;
	struct log_ratelimit ratelimit;
	struct conflist_counters counters;
};

/* ---- files --------------------------------------------------------------- */

/* Return: the document; NULL: missing or unreadable. */
static json_t *load_conflist(int dir, const char *file)
{
	json_t *doc = config_file_load(dir, file);

	config_keys_normalize(doc);

	return doc;
}

static bool is_netd_conflist(const json_t *doc)
{
	return json_is_string(json_object_get(json_object_get(doc, "heddle"), "netd"));
}

/* ---- one network --------------------------------------------------------- */

/* @synced: set of up-to-date files, to which @file is added */
static void write_conflist(struct conflists *c, int dir, const char *file, const json_t *doc,
			   const json_t *found, json_t *synced)
{
	const json_t *before = json_object_get(c->own_files, file);
	const bool is_restored = before && !json_equal(before, found);
	/* A symlink to anything but this network's conflist is replaced, and its target left alone. */
	const bool is_same_network = is_netd_conflist(found) &&
				     json_text_is(found, "name", json_text(doc, "name"));
	const size_t flags = JSON_INDENT(2) | JSON_FILE_NEWLINE |
			     (is_same_network ? JSON_FILE_REWRITE : 0);
	int r;

	/* A new file does not replace another program's new file; netd's own is replaced. */
	r = json_file_save(dir, doc, flags,
			   (struct file_new){ .name = file,
					      .temp_name = TEMP,
					      .mode = 0644,
					      .durable = true,
					      .no_replace = !found && !before });
	if (r < 0) {
		c->counters.failed++;
		c->failed = true;
		log_ratelimited(&c->ratelimit, LOG_ERROR, LOG_AREA, "write %s/%s: %s", c->dir, file,
				strerror(-r));
		return;
	}
	c->counters.written++;
	c->counters.restored += is_restored;
	if (is_restored)
		log_warning("%s/%s was %s and is written again, because it defines a cluster "
			    "network: use heddle network rm to remove the network on all nodes",
			    c->dir, file, found ? "changed" : "removed");
	json_object_set_new(synced, file, json_deep_copy(doc));
}

static void reconcile_conflist(struct conflists *c, int dir, const char *name, const json_t *doc,
			       json_t *synced)
{
	char file[NAME_MAX + 1];
	AUTO_JSON json_t *found = NULL;
	struct stat st;

	snprintf(file, sizeof(file), NETWORK_FILE_NAME("%s"), name);
	found = load_conflist(dir, file);
	if (found && json_equal(found, doc)) {
		json_object_set(synced, file, found);
		return;
	}
	if (!json_object_get(c->own_files, file) && !is_netd_conflist(found) &&
	    fstatat(dir, file, &st, AT_SYMLINK_NOFOLLOW) == 0) {
		json_object_set_new(c->taken_names, name, json_true());
		log_ratelimited(&c->ratelimit, LOG_WARNING, LOG_AREA,
				"%s/%s is a network of this host: the cluster's network %s cannot "
				"be used here until that file is removed",
				c->dir, file, name);
		return;
	}
	write_conflist(c, dir, file, doc, found, synced);
}

/* ---- all of them --------------------------------------------------------- */

/* Macvlan networks share their subnet with a LAN, and templates reserve none. */
static void add_local_subnets(json_t *local, const json_t *doc)
{
	const json_t *metadata = json_object_get(doc, "heddle");

	if (!json_text_is(metadata, "driver", "bridge"))
		return;
	JSON_EACH(subnet, json_object_get(metadata, "subnets"))
		(void)json_object_set_new(local, json_text(subnet, "subnet"),
					  json_string(json_text(doc, "name")));
}

/*
 * Whether @doc, in @file, hides one of netd's files @synced: of two with one network name, engines
 * use the first.  A config with the overlay plugin, such as the one for pods, leads to the
 * cluster's network.
 */
static bool hides_cluster_network(const char *file, const json_t *doc, const json_t *synced)
{
	AUTO_FREE char *netd_file = xasprintf(NETWORK_FILE_NAME("%s"), json_text(doc, "name"));

	return json_object_get(synced, netd_file) && strcmp(file, netd_file) < 0 &&
	       !is_netd_conflist(doc) && !conflist_find_plugin(doc, "overlay") &&
	       !json_text_is(doc, "type", "overlay");
}

/* Remove netd's files of removed networks, and read the names and subnets of this host's own networks. */
static void scan_other_conflists(struct conflists *c, int dir, const json_t *synced)
{
	AUTO_JSON json_t *local = json_object();
	int copy = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = NULL;
	const struct dirent *entry;

	if (copy >= 0)
		d = fdopendir(copy);
	if (!d && copy >= 0)
		close(copy);
	while (d && (entry = readdir(d))) {
		AUTO_JSON json_t *doc = NULL;

		if (!is_cni_config_name(entry->d_name) || json_object_get(synced, entry->d_name))
			continue;
		doc = load_conflist(dir, entry->d_name);
		if (hides_cluster_network(entry->d_name, doc, synced))
			json_object_set_new(c->taken_names, json_text(doc, "name"), json_true());
		if (fnmatch(NETWORK_FILE_NAME("?*"), entry->d_name, 0) != 0)
			continue;
		if (!is_netd_conflist(doc))
			add_local_subnets(local, doc);
		else if (unlinkat(dir, entry->d_name, 0) == 0)
			c->counters.removed++;
	}
	if (!d)
		return;
	closedir(d);
	c->local_subnets_changed |= !json_equal(c->local_subnets, local);
	json_decref(c->local_subnets);
	c->local_subnets = MOVE_PTR(local);
}

static int open_and_watch_conf_dir(struct conflists *c)
{
	int fd = open(c->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;

	if (fd < 0 && errno == ENOENT) {
		r = file_make_dirs(c->dir, 0755);
		if (r < 0)
			return r;
		fd = open(c->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	}
	if (fd < 0)
		return -errno;
	/* Idempotent; adds a new watch only if the directory was replaced. */
	(void)file_watch_add(&c->files, c->dir,
			     IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVE | IN_DELETE_SELF |
				     IN_MOVE_SELF | IN_ONLYDIR);

	return fd;
}

void conflists_sync_to_disk(struct conflists *c)
{
	AUTO_FD int dir = open_and_watch_conf_dir(c);
	AUTO_JSON json_t *wanted = NULL;
	AUTO_JSON json_t *synced = json_object();

	c->failed = dir < 0;
	if (dir < 0) {
		c->counters.failed++;
		log_ratelimited(&c->ratelimit, LOG_ERROR, LOG_AREA, "open %s: %s", c->dir,
				strerror(-dir));
	} else {
		json_object_clear(c->taken_names);
		wanted = c->list_wanted(c->ctx);
		JSON_EACH_MEMBER(name, doc, wanted)
			reconcile_conflist(c, dir, name, doc, synced);
		scan_other_conflists(c, dir, synced);
		c->counters.local_name_conflicts = json_object_size(c->taken_names);
		/*
		 * After a failure keep the old entries, so that the retry still counts as a
		 * restore.
		 */
		if (!c->failed)
			json_object_clear(c->own_files);
		json_object_update(c->own_files, synced);
	}
	timer_restart(c->loop, &c->timer, c->failed ? RETRY_S : RESCAN_S);
}

/* ---- watching ------------------------------------------------------------ */

static void on_conflist_sync_timer(struct ev_loop *, struct ev_timer *t, int)
{
	conflists_sync_to_disk(t->data);
}

/* netd's own writes trigger this too, but that sync changes nothing, so it does not loop. */
static void on_conf_dir_change(struct ev_loop *, struct ev_io *io, int)
{
	struct conflists *c = io->data;

	if (file_watch_drain(&c->files))
		conflists_sync_to_disk(c);
}

int conflist_writer_new(struct ev_loop *loop, const char *dir, json_t *(*wanted)(void *ctx),
			void *ctx, struct conflists **ret, struct err *e)
{
	AUTO_FREE struct conflists *c = xcalloc(1, sizeof(*c));
	const int r = file_watch_open(&c->files, e);

	if (r < 0)
		return r;
	c->dir = xstrdup(dir);
	c->loop = loop;
	c->list_wanted = wanted;
	c->ctx = ctx;
	c->own_files = json_object();
	c->taken_names = json_object();
	ev_init(&c->timer, on_conflist_sync_timer);
	c->timer.data = c;
	ev_io_init(&c->io, on_conf_dir_change, c->files.epoll_fd, EV_READ);
	c->io.data = c;
	ev_io_start(loop, &c->io);
	*ret = MOVE_PTR(c);

	return 0;
}

void conflist_writer_free(struct conflists *c)
{
	if (!c)
		return;
	ev_io_stop(c->loop, &c->io);
	ev_timer_stop(c->loop, &c->timer);
	file_watch_close(&c->files);
	json_decref(c->own_files);
	json_decref(c->taken_names);
	json_decref(c->local_subnets);
	free(c->dir);
	free(c);
}

json_t *conflists_get_local_subnets(const struct conflists *c)
{
	return c->local_subnets;
}

bool conflists_take_local_change(struct conflists *c)
{
	const bool changed = c->local_subnets_changed;

	c->local_subnets_changed = false;

	return changed;
}

bool conflists_is_name_taken(const struct conflists *c, const char *name)
{
	return c->counters.local_name_conflicts > 0 && json_object_get(c->taken_names, name);
}

bool conflists_are_synced(const struct conflists *c)
{
	return !c->failed;
}

const struct conflist_counters *conflists_counters(const struct conflists *c)
{
	return &c->counters;
}
