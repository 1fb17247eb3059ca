/* SPDX-License-Identifier: GPL-2.0-or-later */
/* aardvark - see aardvark.h. */
#include "libexec/names/aardvark.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/names/aardvark-file.h"
#include "lib/names/zone-file.h"

#define SUBDIR	 "/containers/networks/aardvark-dns"
#define FILE_MAX (16u << 20)
#define RETRY_S	 1.0 /* until the files are read again, when one could not be read */

/* Return: 0 or an errno. */
static int read_aardvark_file(const char *dir, const char *file, struct dns_zone *ret)
{
	AUTO_FREE char *path = xasprintf("%s/%s", dir, file);
	AUTO_FD int fd = file_broker_open(path, O_RDONLY | O_NONBLOCK);
	AUTO_FREE char *text = NULL;
	int r;

	if (fd < 0)
		return -errno;
	r = file_read(fd, FILE_MAX, &text, NULL);
	if (r < 0)
		return r;
	return aardvark_file_parse(text, file, ret);
}

/* Return: 0, or a transient errno such as -EMFILE. All readable files are read anyway. */
static int read_aardvark_dir(struct aardvark *a)
{
	DIR *d = file_broker_opendir(a->dir);
	int failure = d || errno == ENOENT ? 0 : -errno;
	const struct dirent *item;

	while (a->n_zones > 0)
		zone_clear(&a->zones[--a->n_zones]);
	while (d && (item = readdir(d))) {
		int r;

		if (*item->d_name == '.' || strcmp(item->d_name, "aardvark.pid") == 0)
			continue;
		a->zones = xreallocarray(a->zones, a->n_zones + 1, sizeof(*a->zones));
		r = read_aardvark_file(a->dir, item->d_name, &a->zones[a->n_zones]);
		if (r == 0)
			a->n_zones++;
		else if (r != -ENOENT && r != -EISDIR && r != -ELOOP && r != -EFBIG)
			failure = r;
	}
	if (d)
		closedir(d);

	return failure;
}

static void on_aardvark_retry_timer(struct ev_loop *, ev_timer *timer, int)
{
	struct aardvark *a = timer->data;

	a->is_stale = true;
}

static void reload_aardvark_zones(struct aardvark *a)
{
	const int r = read_aardvark_dir(a);

	if (r < 0 && !a->has_read_failed)
		syslog(LOG_WARNING, "read the names of Podman's networks in %s: %s; retrying",
		       a->dir, strerror(-r));
	a->is_stale = false;
	a->has_read_failed = r < 0;
	if (r < 0 && !ev_is_active(&a->retry_timer)) {
		ev_timer_set(&a->retry_timer, RETRY_S, 0.);
		ev_timer_start(a->loop, &a->retry_timer);
	}
}

static void on_aardvark_dir_change(struct ev_loop *, ev_io *io, int)
{
	struct aardvark *a = io->data;

	if (!file_watch_drain(&a->dir_watch))
		return;
	/* The directory itself may be gone; adding a watch that exists does no harm. */
	a->is_dir_watched = false;
	a->is_stale = true;
}

int aardvark_watch_config_dir(struct aardvark *a, struct ev_loop *loop, struct err *e)
{
	const char *user = getenv("_CONTAINERS_ROOTLESS_UID"), *run = getenv("XDG_RUNTIME_DIR");
	const bool is_rootless = user && strcmp(user, "0") != 0 && run;
	int r;

	*a = (struct aardvark){ .loop = loop, .refresh_loop_iteration = ev_iteration(loop) - 1 };
	snprintf(a->dir, sizeof(a->dir), "%s" SUBDIR, is_rootless ? run : "/run");
	r = file_watch_open(&a->dir_watch, e);
	if (r < 0)
		return r;
	ev_io_init(&a->dir_io, on_aardvark_dir_change, a->dir_watch.epoll_fd, EV_READ);
	ev_init(&a->retry_timer, on_aardvark_retry_timer);
	a->dir_io.data = a->retry_timer.data = a;
	ev_set_priority(&a->dir_io, EV_MAXPRI);
	ev_io_start(loop, &a->dir_io);

	return 0;
}

void aardvark_refresh_zones(struct aardvark *a)
{
	if (a->refresh_loop_iteration == ev_iteration(a->loop))
		return;
	a->refresh_loop_iteration = ev_iteration(a->loop);
	if (file_watch_poll_now(&a->dir_watch))
		on_aardvark_dir_change(a->loop, &a->dir_io, 0);
	if (!a->is_dir_watched &&
	    file_watch_add(&a->dir_watch, a->dir,
			   IN_CLOSE_WRITE | IN_MOVED_TO | IN_DELETE | IN_ONLYDIR) >= 0)
		a->is_dir_watched = a->is_stale = true;
	if (a->is_stale)
		reload_aardvark_zones(a);
}
