/* SPDX-License-Identifier: GPL-2.0-or-later */
/* zone-writer - see zone-writer.h */
#include "netd/names/zone-writer.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/names/zone-file.h"
#include "netd/loop/timer.h"

#define LOG_AREA "names"
#include "netd/loop/log.h"

#define PAUSE_FACTOR 10	   /* pause after a write, as a multiple of its CPU time */
#define BUSY_S	     0.002 /* retry delay while another process holds the lock */
#define RETRY_S	     1
#define REWRITE_S    30

struct file {
	struct file *next;
	ino_t ino; /* of the last full write; 0 if not by this process */
	bool wanted;
	char name[];
};

struct zone_writer {
	struct ev_loop *loop;
	const char *dir;
	struct zone_writer_owner callbacks;
	struct ev_timer cooldown_timer, rewrite_timer;
	struct file *files; /* written by netd */
	bool has_scanned;   /* for files of a previous netd process */
	bool dirty, all_dirty;
	bool lock_was_busy, failed; /* in the current pass */
	struct log_ratelimit ratelimit;
	struct zone_writer_counters counters;
};

/* ---- files that netd has written ------------------------------------------ */

static struct file *track_zone_file(struct zone_writer *writer, const char *name)
{
	struct file *file = writer->files;
	size_t len = strlen(name) + 1;

	while (file && strcmp(file->name, name) != 0)
		file = file->next;
	if (file)
		return file;
	file = xmalloc(sizeof(*file) + len);
	memcpy(file->name, name, len);
	file->ino = 0;
	file->wanted = false;
	file->next = writer->files;
	writer->files = file;

	return file;
}

static bool is_netd_zone_file(const struct zone_writer *writer, const char *name)
{
	AUTO(zone_clear) struct dns_zone zone = { 0 };

	if (*name == '.' || zone_read(writer->dir, name, &zone, NULL) < 0)
		return false;
	for (size_t i = 0; i < zone.n_entries; i++)
		if (strcmp(zone.entries[i].owner_tag_key, "-") == 0)
			return true;

	return false;
}

static void remove_stale_zone_files(struct zone_writer *writer)
{
	for (struct file **at = &writer->files; *at;) {
		struct file *file = *at;

		if (file->wanted || zone_writer_write_file(writer, file->name, NULL) < 0) {
			at = &file->next;
			continue;
		}
		*at = file->next;
		free(file);
	}
}

/* ---- writing -------------------------------------------------------------- */

void zone_writer_keep_file(struct zone_writer *writer, const char *name)
{
	track_zone_file(writer, name)->wanted = true;
}

static int count_zone_write_result(struct zone_writer *writer, int r, const struct err *e)
{
	if (r == -ETIMEDOUT) {
		writer->lock_was_busy = true;
	} else if (r < 0) {
		writer->failed = true;
		writer->counters.failed++;
		log_ratelimited(&writer->ratelimit, LOG_ERROR, LOG_AREA,
				"%s: local containers cannot resolve new containers on other nodes",
				e->msg);
	} else {
		writer->counters.written++;
	}

	return r;
}

int zone_writer_write_file(struct zone_writer *writer, const char *name, const char *text)
{
	struct file *file = NULL;
	struct err e = { 0 };
	int r;

	if (text)
		file = track_zone_file(writer, name);
	r = zone_write(writer->dir, name, text, 0, file ? &file->ino : NULL, &e);
	return count_zone_write_result(writer, r, &e);
}

int zone_writer_update_line(struct zone_writer *writer, const char *name, const char *line,
			    bool gone)
{
	const struct file *file = track_zone_file(writer, name);
	struct err e = { 0 };
	int r;

	if (!file->ino)
		return -ESTALE;
	r = zone_update_line(writer->dir, name, file->ino, line, gone, &e);
	if (r == -ESTALE)
		return r;
	return count_zone_write_result(writer, r, &e);
}

static double thread_cpu_seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);

	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void write_pending_zone_files(struct zone_writer *writer)
{
	double cpu_start = thread_cpu_seconds(), cooldown;
	bool all = writer->all_dirty;

	writer->dirty = writer->all_dirty = writer->lock_was_busy = writer->failed = false;
	if (!writer->has_scanned) {
		DIR *d = opendir(writer->dir);
		const struct dirent *item;

		while (d && (item = readdir(d)))
			if (is_netd_zone_file(writer, item->d_name))
				(void)track_zone_file(writer, item->d_name);
		if (d)
			closedir(d);
		writer->has_scanned = true;
	}
	for (struct file *file = writer->files; file; file = file->next)
		file->wanted = false;
	if (writer->callbacks.write(writer->callbacks.ctx, all))
		remove_stale_zone_files(writer);
	cooldown = PAUSE_FACTOR * (thread_cpu_seconds() - cpu_start);
	if (writer->lock_was_busy && cooldown < BUSY_S)
		cooldown = BUSY_S;
	if (writer->failed)
		cooldown = RETRY_S;
	writer->dirty |= writer->lock_was_busy || writer->failed;
	timer_restart(writer->loop, &writer->cooldown_timer, cooldown);
}

void zone_writer_mark_dirty(struct zone_writer *writer, bool all)
{
	writer->dirty = true;
	writer->all_dirty |= all;
}

void zone_writer_flush(struct zone_writer *writer)
{
	if (writer->dirty && !ev_is_active(&writer->cooldown_timer))
		write_pending_zone_files(writer);
}

static void on_zone_write_cooldown_end(struct ev_loop *, struct ev_timer *t, int)
{
	zone_writer_flush(t->data);
}

static void on_zone_rewrite_timer(struct ev_loop *, struct ev_timer *t, int)
{
	zone_writer_mark_dirty(t->data, true);
	zone_writer_flush(t->data);
}

/* ---- construction ---------------------------------------------------------- */

struct zone_writer *zone_writer_new(struct ev_loop *loop, const char *dir,
				    const struct zone_writer_owner *owner)
{
	struct zone_writer *writer = xcalloc(1, sizeof(*writer));

	writer->loop = loop;
	writer->dir = dir;
	writer->callbacks = *owner;
	ev_timer_init(&writer->cooldown_timer, on_zone_write_cooldown_end, 0, 0);
	ev_timer_init(&writer->rewrite_timer, on_zone_rewrite_timer, REWRITE_S, REWRITE_S);
	writer->cooldown_timer.data = writer->rewrite_timer.data = writer;
	ev_timer_start(loop, &writer->rewrite_timer);

	return writer;
}

void zone_writer_free(struct zone_writer *writer)
{
	if (!writer)
		return;
	ev_timer_stop(writer->loop, &writer->cooldown_timer);
	ev_timer_stop(writer->loop, &writer->rewrite_timer);
	while (writer->files) {
		struct file *file = writer->files;

		writer->files = file->next;
		free(file);
	}
	free(writer);
}

const struct zone_writer_counters *zone_writer_counters(const struct zone_writer *writer)
{
	return &writer->counters;
}
