/* SPDX-License-Identifier: GPL-2.0-or-later */
/* file-watch - see file-watch.h */
#include "lib/base/file-watch.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/hash-table.h"
#include "lib/base/memory.h"

#define POLL_S	       1
#define POLL_MIN_MS    10
#define SETTLE_MS      20 /* file times advance only with the kernel's tick */
#define DIGEST_UNKNOWN 0  /* differs from every digest, and from itself */

struct watched_path {
	char *path;
	int inotify_wd;
};

struct polled_path {
	char *path;
	uint32_t mask;
	uint64_t digest;
};

/* ---- polling --------------------------------------------------------------- */

/* Hash the start of a file.  A sysctl's times do not change with its value. */
static uint64_t digest_file(const char *path)
{
	AUTO_FD int fd = file_broker_open(path, O_RDONLY | O_NONBLOCK);
	char text[256];
	ssize_t len = -1;

	if (fd >= 0)
		len = read(fd, text, sizeof(text));
	return len < 0 ? DIGEST_UNKNOWN : 1ULL + hash_table_fnv1a(text, (size_t)len);
}

/* Hash the entries of a directory.  A file that has just changed may do so again with the same time. */
static uint64_t digest_path(const char *path)
{
	AUTO_DIR DIR *dir = file_broker_opendir(path);
	const struct dirent *item;
	struct timespec now;
	uint64_t sum = 1;
	struct stat st;

	if (!dir)
		return digest_file(path);
	(void)clock_gettime(CLOCK_REALTIME, &now);
	while ((item = readdir(dir))) {
		if (*item->d_name == '.' || fstatat(dirfd(dir), item->d_name, &st, 0) < 0)
			continue;
		const int64_t version[] = { hash_table_fnv1a(item->d_name, strlen(item->d_name)),
					    (int64_t)st.st_ino, st.st_size, st.st_ctim.tv_sec,
					    st.st_ctim.tv_nsec };

		if (llabs((now.tv_sec - st.st_ctim.tv_sec) * 1000LL +
			  (now.tv_nsec - st.st_ctim.tv_nsec) / 1000000) < SETTLE_MS)
			return DIGEST_UNKNOWN;
		sum += hash_table_fnv1a(version, sizeof(version));
	}

	return sum;
}

static void compare_polled_paths(struct file_watch *w)
{
	for (struct polled_path *p = w->polled; p < w->polled + w->n_polled; p++) {
		const uint64_t digest = digest_path(p->path);

		w->has_polled_change |= digest != p->digest || digest == DIGEST_UNKNOWN;
		p->digest = digest;
	}
}

/* @seconds: 0 stops the timer */
static void set_poll_interval(const struct file_watch *w, time_t seconds)
{
	const struct itimerspec interval = { .it_interval.tv_sec = seconds,
					     .it_value.tv_sec = seconds };

	(void)timerfd_settime(w->timer_fd, 0, &interval, NULL);
}

static void stop_polling(struct file_watch *w, size_t i)
{
	free(w->polled[i].path);
	w->polled[i] = w->polled[--w->n_polled];
	if (w->n_polled == 0)
		set_poll_interval(w, 0);
}

bool file_watch_poll_now(struct file_watch *w)
{
	if (w->n_polled == 0 || clock_ms() - w->last_poll_ms < POLL_MIN_MS)
		return false;
	w->last_poll_ms = clock_ms();
	compare_polled_paths(w);

	return w->has_polled_change;
}

/* ---- inotify --------------------------------------------------------------- */

static int add_to_epoll(const struct file_watch *w, int fd)
{
	return epoll_ctl(w->epoll_fd, EPOLL_CTL_ADD, fd,
			 &(struct epoll_event){ .events = EPOLLIN });
}

static void open_inotify(struct file_watch *w)
{
	w->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	if (w->inotify_fd >= 0 && add_to_epoll(w, w->inotify_fd) < 0)
		close(MOVE_FD(w->inotify_fd));
}

static struct watched_path *find_watched_path(const struct file_watch *w, const char *path)
{
	for (size_t i = 0; i < w->n_watched; i++)
		if (strcmp(w->watched[i].path, path) == 0)
			return &w->watched[i];

	return NULL;
}

/* End the watch of @watched, unless another path leads to the same file. */
static void remove_inotify_watch(struct file_watch *w, struct watched_path *watched)
{
	const int descriptor = watched->inotify_wd;

	free(watched->path);
	*watched = w->watched[--w->n_watched];
	for (size_t i = 0; i < w->n_watched; i++)
		if (w->watched[i].inotify_wd == descriptor)
			return;
	(void)inotify_rm_watch(w->inotify_fd, descriptor);
}

/* Store the @descriptor of @path, and end the watch of a file that had this path before. */
static void record_inotify_watch(struct file_watch *w, const char *path, int descriptor)
{
	struct watched_path *former = find_watched_path(w, path);

	if (former && former->inotify_wd == descriptor)
		return;
	if (former)
		remove_inotify_watch(w, former);
	w->watched = xreallocarray(w->watched, w->n_watched + 1, sizeof(*w->watched));
	w->watched[w->n_watched++] = (struct watched_path){ xstrdup(path), descriptor };
}

/* Return: as file_watch_add(), where 1 means that the path has to be polled. */
static int add_inotify_watch(struct file_watch *w, const char *path, uint32_t mask)
{
	int descriptor = -1;

	if (w->inotify_fd < 0 && access(path, F_OK) == 0)
		open_inotify(w);
	if (w->inotify_fd >= 0)
		descriptor = inotify_add_watch(w->inotify_fd, path, mask);
	if (descriptor < 0)
		return errno == ENOENT || errno == ENOTDIR ? -ENOENT : 1;
	record_inotify_watch(w, path, descriptor);

	return 0;
}

/* Stop polling the paths that inotify accepts by now, or that are gone. */
static void return_to_inotify(struct file_watch *w)
{
	for (size_t i = w->n_polled; i-- > 0;) {
		if (add_inotify_watch(w, w->polled[i].path, w->polled[i].mask) > 0)
			continue;
		stop_polling(w, i);
		w->has_polled_change = true;
	}
}

/* ---- the watch ------------------------------------------------------------- */

int file_watch_open(struct file_watch *w, struct err *e)
{
	*w = (struct file_watch)FILE_WATCH_CLOSED;
	w->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (w->epoll_fd >= 0)
		w->timer_fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
	if (w->epoll_fd < 0 || w->timer_fd < 0 || add_to_epoll(w, w->timer_fd) < 0) {
		const int r = err_sys(e, errno, "prepare to watch files");

		file_watch_close(w);
		return r;
	}
	open_inotify(w);

	return 0;
}

void file_watch_close(struct file_watch *w)
{
	cleanup_fd(&w->epoll_fd);
	cleanup_fd(&w->inotify_fd);
	cleanup_fd(&w->timer_fd);
	while (w->n_watched > 0)
		free(w->watched[--w->n_watched].path);
	free(w->watched);
	while (w->n_polled > 0)
		free(w->polled[--w->n_polled].path);
	free(w->polled);
	*w = (struct file_watch)FILE_WATCH_CLOSED;
}

int file_watch_add(struct file_watch *w, const char *path, uint32_t mask)
{
	int r;

	for (size_t i = 0; i < w->n_polled; i++)
		if (strcmp(w->polled[i].path, path) == 0)
			return 1;
	r = add_inotify_watch(w, path, mask);
	if (r <= 0)
		return r;
	if (w->n_polled == 0)
		set_poll_interval(w, POLL_S);
	w->polled = xreallocarray(w->polled, w->n_polled + 1, sizeof(*w->polled));
	w->polled[w->n_polled++] = (struct polled_path){ xstrdup(path), mask, digest_path(path) };

	return 1;
}

void file_watch_remove(struct file_watch *w, const char *path)
{
	struct watched_path *watched = find_watched_path(w, path);

	if (watched)
		remove_inotify_watch(w, watched);
	for (size_t i = w->n_polled; i-- > 0;)
		if (strcmp(w->polled[i].path, path) == 0)
			stop_polling(w, i);
}

const struct inotify_event *file_watch_next_event(struct file_watch *w)
{
	static const struct inotify_event any_change = { .wd = -1, .mask = IN_Q_OVERFLOW };
	const struct inotify_event *event;
	uint64_t ticks;

	if (w->n_polled > 0 && read(w->timer_fd, &ticks, sizeof(ticks)) > 0) {
		return_to_inotify(w);
		compare_polled_paths(w);
	}
	if (w->has_polled_change) {
		w->has_polled_change = false;
		return &any_change;
	}
	if (w->events_offset == w->events_len) {
		ssize_t len = 0;

		if (w->inotify_fd >= 0)
			len = read(w->inotify_fd, w->events, sizeof(w->events));
		if (len <= 0)
			return NULL;
		w->events_offset = 0;
		w->events_len = (size_t)len;
	}
	event = (const void *)(w->events + w->events_offset);
	w->events_offset += sizeof(*event) + event->len;

	return event;
}

bool file_watch_drain(struct file_watch *w)
{
	bool has_changed = false;

	while (file_watch_next_event(w))
		has_changed = true;

	return has_changed;
}
