/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * zone-writer - write netd's DNS zone files for heddle-names, with rate limiting
 *
 * Theory of operation
 *
 * A change is written before the event loop sleeps: one line for a single container, the whole file
 * for several.  Writing then pauses for ten times the CPU time that it took, and the changes during
 * the pause are coalesced.  So a storm of changes costs at most a tenth of a CPU, and a single
 * change is not delayed.
 *
 * The owner lists all files that should exist.  Other files that netd has written are removed,
 * including those of a previous process, which are recognised by lines without a key.  A missing or
 * modified file is restored within half a minute.
 */
#ifndef NETD_NAMES_ZONE_WRITER_H
#define NETD_NAMES_ZONE_WRITER_H

#include <ev.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct zone_writer;

struct zone_writer_owner {
	/*
	 * Call zone_writer_keep_file() for each file that should exist, and zone_writer_write_file() for those that have
	 * changed, or for all of them if @all is set.
	 *
	 * Return: false if the set of files is not known yet; none is removed then.
	 */
	bool (*write)(void *ctx, bool all);
	void *ctx;
};

struct zone_writer_counters {
	uint64_t written, failed;
};

/* @dir: zone_dir(), borrowed. */
struct zone_writer *zone_writer_new(struct ev_loop *loop, const char *dir,
				    const struct zone_writer_owner *owner);
/* The files stay on disk. */
void zone_writer_free(struct zone_writer *writer);

/* Schedule a write.  @all: any file may have changed */
void zone_writer_mark_dirty(struct zone_writer *writer, bool all);
/* Write pending changes, unless writing is paused.  Call it before the event loop sleeps. */
void zone_writer_flush(struct zone_writer *writer);

/* Mark a file as wanted.  Only valid within owner.write(). */
void zone_writer_keep_file(struct zone_writer *writer, const char *name);
/*
 * Replace a file; a NULL @text removes it.  Return: 0, or a negative errno, and owner.write() is
 * retried later.
 */
int zone_writer_write_file(struct zone_writer *writer, const char *name, const char *text);
/*
 * Update one line, which is cheaper than a full write.  Return: as zone_writer_write_file(); -ESTALE if a full
 * write is needed.
 */
int zone_writer_update_line(struct zone_writer *writer, const char *name, const char *line,
			    bool gone);

const struct zone_writer_counters *zone_writer_counters(const struct zone_writer *writer);

#endif
