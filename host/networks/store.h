/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * store - the networks of this host, in the CNI config directory
 *
 *	CONFDIR/zz-heddle-NAME.conflist		heddle's networks
 *	CONFDIR/....conflist, ....conf, ....json	other tools' networks
 *	CONFDIR/NAME/....conf			drop-in plugins of network NAME (conf-file.h)
 *	CONFDIR/NAMESPACE/nerdctl-NAME.conflist	nerdctl's
 *	PODMANDIR/NAME.json			of Podman 5, for heddle's driver (netavark.h)
 *	CONFDIR/.heddle-*.tmp			one that is being written
 *	CONFDIR/.heddle.lock			flock()ed for every change
 *	STATEDIR/networks/NAME.json		a config-only network
 *
 * Files appear atomically: they are written under a temporary name in the same directory and
 * then hard-linked, because containerd doesn't notice a rename.
 *  Files
 * of other engines are read; only `rm` changes them, at the user's request.
 */
#ifndef NETWORKS_STORE_H
#define NETWORKS_STORE_H

#include <stddef.h>

#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/network/network.h"

struct host_conf;
struct file_watch;
struct network;

/*
 * The predefined networks: bridge, host and none.
 *
 * They are never on disk and cannot be removed. attach and the hooks default to "bridge": the
 * interface hb-bridge with 10.87.0.0/16, outside Podman's 10.88.0.0/16 and Docker's pools. If a LAN
 * or another network overlaps that, it takes the next free subnet of a fixed list.
 */

#define BUILTIN_COUNT 3

/* Whether @ref is the name, ID or an ID prefix of the network "bridge". */
bool builtin_is_bridge_network(const char *ref);

/*
 * Choose the subnet of "bridge", avoiding the @n networks @others and the host's LANs. While
 * hb-bridge exists, its address decides. Without @avoid_overlaps, no overlap is checked.
 */
struct ip_net builtin_choose_bridge_subnet(const struct network *others, size_t n,
					   bool avoid_overlaps);

/**
 * builtin_network_build() - build a predefined network
 * @i: 0..BUILTIN_COUNT-1
 * @subnet: the subnet for "bridge"
 * @lease_dir: lease directory; NULL for the default
 * @ret: free with network_clear()
 *
 * Return: as network_build_conflist().
 */
int builtin_network_build(size_t i, const struct ip_net *subnet, const char *lease_dir,
			  struct network *ret, struct err *e);

/* A config file that could not be loaded. */
struct store_skipped_file {
	char *name;	  /* the network's name; NULL if unreadable */
	struct err why;	  /* "PATH: not used: ..." */
	bool may_be_ours; /* by the file's name, or because it could not be read at all */
};

struct store {
	struct network *networks; /* in natural name order, including the predefined ones */
	size_t n_networks;
	/* Of Podman's own drivers: unusable, but their subnets are taken. */
	struct network *netavark_networks;
	size_t n_netavark_networks;
	/* collected only if there is no warn() callback */
	struct store_skipped_file *skipped_files;
	size_t n_skipped_files;
	/* Podman network name -> the heddle network that it joins */
	struct network_pairs heddle_name_by_podman_name;
};

/**
 * store_load() - load all networks
 * @warn: called for each invalid file, and each that engines cannot read; may be NULL
 * @ret: free with store_clear()
 *
 * If two files have the same network name the first wins, as in libcni. Predefined networks take
 * precedence over both, except that another tool's "bridge" (nerdctl's default) is kept. A missing
 * directory counts as empty.
 *
 * Return: 0, or the errno of reading the directory.
 */
int store_load(const struct host_conf *host_conf,
	       void (*warn)(const char *text, const char *advice), struct store *ret,
	       struct err *e);

/*
 * A faster store_load() without @warn, for callers that attach nothing to the predefined "bridge".
 * Until that has a container, its reported subnet may overlap the host's: avoiding that needs a
 * dump of all routes and addresses, which grows with every container.
 */
int store_load_skip_bridge_subnet(const struct host_conf *host_conf, struct store *ret,
				  struct err *e);
void store_clear(struct store *s);

/*
 * Whether a file that could not be loaded may define the network @name, which then must not count as
 * removed.  @name: NULL for any of heddle's networks.  @s: loaded without a warn() callback
 */
bool store_may_have_unreadable(const struct store *s, const char *name);

/**
 * store_find_network() - find a network by name or ID
 * @ref: as in Docker: a full ID, else a name or alias, else an ID prefix
 * @ret: borrowed from @s
 *
 * Return: 0; -ENOENT "network X not found", with a hint if X is a scope or driver, and with the
 * unreadable files that may define it; -ENOTUNIQ for an ambiguous prefix.
 */
int store_find_network(const struct store *s, const char *ref, const struct network **ret,
		       struct err *e);

/* After a failed container lookup, add a hint to @e if @ref names a network. Return: -ENOENT. */
int store_hint_not_a_container(const struct store *s, const char *ref, struct err *e);

/* The network of exactly that name, borrowed from @s; NULL: there is none. */
struct network *store_network_by_name(const struct store *s, const char *name);

/* The same, or else the network with that alias (ownership.h). */
struct network *store_network_by_name_or_alias(const struct store *s, const char *name);

/* Add the config directories to @files. Repeat it if one may have been replaced. */
void store_watch_conf_dirs(const struct host_conf *host_conf, struct file_watch *files);

/*
 * Whether a network's file is a symlink.  Such files must be polled: the directories' watches miss
 * a change of the target, and of any symlink on the way to it.
 */
bool store_has_symlinks(const struct host_conf *host_conf);

/* Whether the file of @net has been replaced or edited since the store was loaded.  One stat(). */
bool store_has_file_changed(const struct network *net);

/* Drain @files. Return: whether an event concerned a network. */
bool store_has_changed(struct file_watch *files);

/*
 * Reload @s for up to 2 s until it contains @name: netd writes a cluster network's file shortly
 * after creating it. Return: as store_network_by_name().
 */
const struct network *store_wait_for_network(const struct host_conf *host_conf, const char *name,
					     struct store *s);

/**
 * store_lock() - take the lock that serialises changes to networks
 *
 * Creates the config directory if needed, and removes temporary files that killed processes left
 * there and in the template directory.
 *
 * Return: a descriptor, which close() unlocks; -EAGAIN after waiting 30 s; the errno of creating
 * the directory or the lock file.
 */
int store_lock(const struct host_conf *host_conf, struct err *e);
/* The same lock, for a caller that changes no network's file: the directory may be read-only. */
int store_lock_for_reading(const struct host_conf *host_conf, struct err *e);

/**
 * store_hold_network() - keep a network from being removed while a container is attached to it
 * @lock: negative; receives a shared lock, which the caller closes, also after a failure
 *
 * Return: 0, also if locking is impossible, as with a read-only /run; -ENOENT if the network's file
 * is gone by now; -EAGAIN if a removal has held it for 30 s.
 */
int store_hold_network(const struct network *net, int *lock, struct err *e);

/**
 * store_lock_network() - wait for the holders of a network, and keep new ones out
 * @lock: receives the lock, which the caller closes; negative if locking is impossible
 *
 * Return: 0, or -EBUSY if it is still held after 5 s.
 */
int store_lock_network(const struct network *net, int *lock, struct err *e);

/**
 * store_add_network() - save a new network; call it under store_lock()
 * @net: must have @net->conflist; receives @net->conflist_path
 *
 * The write is atomic and durable.
 *
 * Return: 0; -EEXIST if the file exists; -EFBIG above CONFIG_FILE_MAX; the errno of writing.
 */
int store_add_network(const struct host_conf *host_conf, struct network *net, struct err *e);

/*
 * Save a changed @net->conflist over @net->conflist_path as file_rewrite() does, under
 * store_lock().
 * Return: 0; as store_check_replace_network(); the errno of writing.
 */
int store_replace_network(const struct network *net, struct err *e);

/* Whether @net was migrated as it was read (lib/network/conflist-migration.h), and its file was not. */
bool store_has_unsaved_migration(const struct network *net);

/*
 * Migrate the file of @net, which CNI runtimes read by themselves.  This takes store_lock().
 * Return: 1 if it has written the file, or 0; as store_lock() and store_replace_network().
 */
int store_save_migration(const struct host_conf *host_conf, const struct network *net,
			 struct err *e);

/*
 * Return: 0; -EFBIG above CONFIG_FILE_MAX; -EROFS if @net->conflist_path is a symlink to a read-only
 * file.
 */
int store_check_replace_network(const struct network *net, struct err *e);

/*
 * Delete a network's file. Call store_fsync_conf_dir() after the last removal.
 * Return: 0, also if it is already gone; the errno of unlink().
 */
int store_remove_network(const struct network *net, struct err *e);

/* fsync the config directory, once for any number of removals. */
void store_fsync_conf_dir(const struct host_conf *host_conf);

/* Return: the lease directory for network_build_conflist(), owned by the caller. */
char *store_get_lease_dir(const struct host_conf *host_conf);

#endif
