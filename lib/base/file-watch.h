/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * file-watch - notice changes of files with inotify, or by polling while inotify is exhausted
 *
 * A user has 128 inotify instances by default, and root shares them with its containers.  A path that
 * gets no instance or no watch is compared with its previous state every second, until inotify accepts
 * it.  The caller waits for one descriptor in either case.
 */
#ifndef FILE_WATCH_H
#define FILE_WATCH_H

#include <stddef.h>
#include <stdint.h>
#include <sys/inotify.h>

struct err;

struct file_watch {
	/* an epoll set of the next two; if it is readable, call file_watch_next_event() */
	int epoll_fd;
	int inotify_fd, timer_fd;
	struct watched_path *watched;
	size_t n_watched;
	struct polled_path *polled;
	size_t n_polled;
	int64_t last_poll_ms; /* ms */
	bool has_polled_change;
	size_t events_offset, events_len; /* of the unread events */
	alignas(struct inotify_event) char events[4096];
};

#define FILE_WATCH_CLOSED { .epoll_fd = -1, .inotify_fd = -1, .timer_fd = -1 }

/*
 * Return: 0, also without inotify; or an errno such as -EMFILE, after which @w is closed.  A closed
 * watch may be used, and reports nothing.
 */
int file_watch_open(struct file_watch *w, struct err *e);
void file_watch_close(struct file_watch *w);

/**
 * file_watch_add() - watch the entries of a directory, or a small file
 * @mask: inotify's events; polling reports any change
 *
 * Add a path before reading it, and again if it may have been replaced.
 *
 * Return: 0 if inotify watches it; 1 if it is polled; -ENOENT if it is missing, and not watched.
 */
int file_watch_add(struct file_watch *w, const char *path, uint32_t mask);

/*
 * Stop watching @path, which may produce an IN_IGNORED event.  The kernel ends the watch of a deleted
 * file by itself, but not that of a file in /proc.
 */
void file_watch_remove(struct file_watch *w, const char *path);

/*
 * Return: the next event, valid until the next call; NULL if there is none.  A change that polling has
 * found is an IN_Q_OVERFLOW, which has no name: anything may have changed.
 */
const struct inotify_event *file_watch_next_event(struct file_watch *w);

/* Discard all events.  Return: whether there was one. */
bool file_watch_drain(struct file_watch *w);

/*
 * Poll ahead of time, for a caller that needs current data, but at most every 10 ms.  Makes no system
 * call while inotify works.  Return: whether that has produced an event.
 */
bool file_watch_poll_now(struct file_watch *w);

#endif
