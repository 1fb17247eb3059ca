/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * tuning-backup - save the interface settings and sysctls that the tuning plugin changes
 *
 * The kernel does not keep old values, so the file has them from ADD to DEL:
 * DIR/CONTAINER-ID_IFNAME.json, as the upstream plugin writes it.  Either program
 * restores values that the other one saved.  Two keys are ours, and the upstream plugin
 * ignores them:
 *
 *	"owner"		the attachment's tag (owner-tag.h), by which GC knows the network
 *	"sysctl"	{"net/core/somaxconn": ["4096", "1024"]}: old value, new value
 *
 * The file is written atomically.  It is not synced: it means nothing
 * after a reboot.
 *
 * Source: file as the upstream tuning plugin 1.9 writes it.
 */
#ifndef TUNING_BACKUP_H
#define TUNING_BACKUP_H

#include <stddef.h>

#include "lib/kernel/sysctl.h"
#include "lib/interface/link-tuning.h"

struct err;
struct gc;
struct owner;

#define BACKUP_DIR "/run/cni/tuning"

/* A setting of the namespace; strings are owned. */
struct backup_sysctl {
	char path[NETSYSCTL_PATH_SIZE];
	char *old_value; /* NULL: it cannot be read */
	char *new_value;
};

struct backup {
	struct tune link_settings;
	struct backup_sysctl *sysctls;
	size_t n_sysctls;
};

void tuning_backup_clear(struct backup *b);

/* Append a setting. */
void tuning_backup_add_sysctl(struct backup *b, const char *path, const char *old, const char *new);

/* Identifies an attachment's backup file; all borrowed. */
struct backup_location {
	const char *dir;
	const char *container_id, *ifname;
	const struct owner *owner;
};

/* Write or replace the file, creating the directory if needed.  Return: 0 or a negative errno. */
int tuning_backup_save(const struct backup_location *location, const struct backup *b,
		       struct err *e);

/**
 * tuning_backup_load() - read the file
 * @ret:	to be released with tuning_backup_clear()
 *
 * Return: 1; 0 if there is none, it is another attachment's, or it is truncated; -ENOENT if the
 * directory is missing; another errno of open() or read().
 */
int tuning_backup_load(const struct backup_location *location, struct backup *ret, struct err *e);

/*
 * Remove the file, and remains of a killed tuning_backup_save().  Another attachment's file stays.
 * Return: 0, also if there was none; or a negative errno.
 */
int tuning_backup_remove(const struct backup_location *location, struct err *e);

/*
 * Remove stale files from the directory @path.  The upstream plugin's files name no network, and
 * are kept.  Return: 0, or the first error.
 */
int tuning_backup_gc(const char *path, const struct gc *gc, struct err *e);

#endif
