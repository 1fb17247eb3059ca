/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * aardvark - the names of containers on networks of Podman's own driver
 *
 * A resolver takes the first server's NXDOMAIN as final.  A container that is on one of Podman's
 * networks and on one of ours would therefore lose the names of the former, unless this server knows
 * them too.  They are read from the files that netavark writes for aardvark-dns
 * (lib/names/aardvark-file.h).  Nothing is written there.
 */
#ifndef NAMES_AARDVARK_H
#define NAMES_AARDVARK_H

#include <ev.h>
#include <limits.h>
#include <stddef.h>

#include "lib/base/file-watch.h"

struct dns_zone;

struct aardvark {
	char dir[PATH_MAX];
	struct ev_loop *loop;
	struct file_watch dir_watch;
	ev_io dir_io;
	ev_timer retry_timer;
	bool has_read_failed; /* a file could not be read the last time */
	bool is_dir_watched;  /* the directory exists only after Podman has needed it */
	bool is_stale;	      /* @zones has to be read again */
	unsigned int refresh_loop_iteration; /* of the loop, at the last refresh */
	struct dns_zone *zones;
	size_t n_zones;
};

/* Start to follow Podman's files.  Return: 0 or an errno. */
int aardvark_watch_config_dir(struct aardvark *a, struct ev_loop *loop, struct err *e);

/* Bring @a->zones up to date, at most once per iteration of the loop. */
void aardvark_refresh_zones(struct aardvark *a);

#endif
