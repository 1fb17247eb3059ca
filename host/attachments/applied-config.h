/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * applied-config - which config a network's running attachments have, and which they should follow
 *
 *	/run/cni/heddle.applied/HOST-DIR-NETWORK	HOST: inode of the host's namespace
 *							DIR: hash of the config directory
 *
 * A cached result has the config of its ADD, and may be an engine's file.  So the conflist that was
 * last applied to all attachments is recorded once per network.  It stands in for a file that is
 * missing or invalid, and shows what an edit has changed.  Like the containers, it ends with the boot.
 *
 * Releases before 2.1.0 never removed a restriction or changed an MTU, so their attachments may differ
 * from the file.  Such a network is *held*: automatic repair only restores it, until the file changes
 * or a person runs repair or update.
 */
#ifndef ATTACHMENTS_APPLIED_CONFIG_H
#define ATTACHMENTS_APPLIED_CONFIG_H

#include <jansson.h>
#include <stdbool.h>
#include <time.h>

struct cache_entry;
struct err;
struct host_conf;
struct network;
struct store;

struct applied_config {
	bool has_record_file;
	bool is_held_by_upgrade; /* @conf was found at the upgrade, and has not been applied */
	json_t *conf;		 /* owned; NULL: unknown */
	json_t *possible_attachment_mtus; /* owned; the values of the key mtu that attachments may have, or NULL */
	time_t applied_time; /* when @conf was recorded */
	/*
	 * Other restrictions than @conf's may have been in force, so open connections must be
	 * rechecked.
	 */
	bool must_recheck_conns;
	/*
	 * Owned; has a key for each attachment whose ADD had other restrictions than @conf, and whose
	 * connections were rechecked since.  NULL in a record of 2.1.0.
	 */
	json_t *rechecked_attachments;
	int n_conns_ended_by_watcher; /* connections that the watcher ended when it applied @conf */
};

/* @ret: empty if there is no readable record; applied_config_clear() frees it. */
void applied_config_read(const struct host_conf *host_conf, const char *network,
			 struct applied_config *ret);
void applied_config_clear(struct applied_config *record);

/* Replaces the record atomically.  Return: 0 or a negative errno. */
int applied_config_write(const struct host_conf *host_conf, const char *network,
			 const struct applied_config *record, struct err *e);

void applied_config_remove(const struct host_conf *host_conf, const char *network);

/*
 * Removes the records of networks that have neither a file in @s nor an attachment.  That of a cluster
 * network stays for its clean-up, and its conflist is added to the array @of_cluster, which may be NULL.
 */
void applied_config_remove_stale(const struct host_conf *host_conf, const struct store *s,
				 json_t *of_cluster);

/* Whether automatic repair must not apply @net's file to @entry. */
bool applied_config_is_held(const struct applied_config *record, const struct network *net,
			    const struct cache_entry *entry);

/**
 * applied_config_validate() - let heddle's plugins parse a network's file
 *
 * Return: 0, also if the plugins cannot be asked; or -EINVAL with the key that they refuse.
 */
int applied_config_validate(const struct host_conf *host_conf, const struct network *net,
			    struct err *e);

/* The config by which one attachment is checked and repaired. */
struct attachment_config {
	json_t *conf;	      /* owned; NULL if the cache entry has none */
	char *prunable_parts; /* owned; for struct plugin_env, NULL: nothing */
};

/**
 * attachment_config_load() - merge the cached config with the current one (live-settings.h)
 * @ignores_hold: a person has asked for the repair
 * @ret: attachment_config_clear() frees it
 */
void attachment_config_load(const struct host_conf *host_conf, const struct store *s,
			    const struct cache_entry *entry, bool ignores_hold,
			    struct attachment_config *ret);
void attachment_config_clear(struct attachment_config *config);

#endif
