/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-cache - see engine-cache.h */
#include "cli/map/engine-cache.h"

#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "host/engines/recent-events.h"
#include "host/inventory/inventory.h"
#include "host/why/engine-networks.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/docker/dockerd-client.h"

#define MAX_AGE_S 30
#define SETTLE_S  3 /* an engine lists a container a moment after it has created its interfaces */
#define RENEWAL_WAIT_S	4 /* well below the time after which the page counts as stale */
#define MAX_CACHE_BYTES (64 << 20)

/* Bytes of the cache's file.  Reading needs LOCK_CONTENT too, as all processes share one file offset. */
enum cache_lock { LOCK_CONTENT, LOCK_RENEWAL };

static int cache_fd = -1;

void engine_cache_create(void)
{
	cache_fd = memfd_create("engines", MFD_CLOEXEC);
}

/* Returns a number that changes when dockerd or a container starts, stops or is removed, or a veth is added. */
static json_int_t get_change_stamp(void)
{
	static const char *const paths[] = { DOCKERD_PIDFILE, DOCKERD_SNAP_PIDFILE,
					     "/run/docker/netns", "/run/snap.docker/netns",
					     "/run/netns" };
	struct if_nameindex *links = if_nameindex();
	uint64_t stamp = recent_events_count();
	struct stat st;

	for (const struct if_nameindex *link = links; link && link->if_index; link++)
		stamp += (uint64_t)link->if_index * link->if_index;
	if (links)
		if_freenameindex(links);
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		stamp += stat(paths[i], &st) == 0 ? (uint64_t)stat_mtime_ns(&st) : 0;

	return (json_int_t)(stamp & INT64_MAX);
}

static json_int_t seconds_since_boot(void)
{
	struct timespec now = { 0 };

	(void)clock_gettime(CLOCK_BOOTTIME, &now);

	return now.tv_sec;
}

/* A POSIX lock belongs to the process; flock() would belong to the shared open file. */
static void set_lock(enum cache_lock which, short type)
{
	(void)fcntl(cache_fd, F_SETLKW,
		    &(struct flock){ .l_type = type, .l_start = which, .l_len = 1 });
}

/* Returns the cached answer; NULL if there is none. */
static json_t *read_cache(void)
{
	AUTO_FREE char *text = NULL;

	set_lock(LOCK_CONTENT, F_WRLCK);
	if (lseek(cache_fd, 0, SEEK_SET) == 0)
		(void)file_read(cache_fd, MAX_CACHE_BYTES, &text, NULL);
	set_lock(LOCK_CONTENT, F_UNLCK);

	return text ? json_loads(text, 0, NULL) : NULL;
}

static bool has_stamp(const json_t *cached, json_int_t stamp)
{
	return json_int(cached, "stamp") == stamp;
}

static bool is_fresh(const json_t *cached, json_int_t stamp)
{
	return has_stamp(cached, stamp) && seconds_since_boot() < json_int(cached, "expires");
}

/* Asks the engines.  Only root gets the crashes, which are of all users' containers on any network. */
static json_t *load_rows(const struct host_conf *host_conf)
{
	return engine_networks_load_rows(host_conf, geteuid() == 0);
}

/* Asks the engines, unless another process has just done so.  The caller holds LOCK_RENEWAL. */
static void renew_cache(const struct host_conf *host_conf)
{
	const json_int_t stamp = get_change_stamp();
	AUTO_JSON json_t *cached = read_cache(), *engines = NULL;
	AUTO_FREE char *text = NULL;
	json_int_t expires;

	if (is_fresh(cached, stamp))
		return;
	engines = load_rows(host_conf);
	expires = seconds_since_boot() + (has_stamp(cached, stamp) ? MAX_AGE_S : SETTLE_S);
	(void)json_object_update_new(engines,
				     json_pack("{s:I, s:I}", "stamp", stamp, "expires", expires));
	text = json_dumps(engines, JSON_COMPACT);
	set_lock(LOCK_CONTENT, F_WRLCK);
	if (text && ftruncate(cache_fd, 0) == 0 && lseek(cache_fd, 0, SEEK_SET) == 0)
		(void)file_write(cache_fd, text, strlen(text));
}

/*
 * Runs renew_cache() in a child, and returns whether that has ended within RENEWAL_WAIT_S.  If not, the
 * child goes on, so that an engine that hangs cannot hold up the response.
 */
static bool renew_cache_in_child(const struct host_conf *host_conf)
{
	AUTO_FD int exit_fd = -1;
	int ends[2], status;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return false;
	exit_fd = ends[0];
	pid = fork();
	if (pid == 0) {
		const int null = open("/dev/null", O_WRONLY | O_CLOEXEC);

		/* They are the browser's connection, whose end is that of the response. */
		if (null < 0 || dup2(null, STDOUT_FILENO) < 0 || dup2(null, STDERR_FILENO) < 0)
			_exit(1);
		alarm(RENEWAL_WAIT_S); /* so that children do not pile up behind one that hangs */
		set_lock(LOCK_RENEWAL, F_WRLCK);
		alarm(0);
		renew_cache(host_conf);
		_exit(0);
	}
	close(ends[1]);

	return pid > 0 &&
	       poll(&(struct pollfd){ exit_fd, POLLIN, 0 }, 1, RENEWAL_WAIT_S * 1000) > 0 &&
	       waitpid(pid, &status, 0) == pid && status == 0;
}

json_t *engine_cache_get_rows(const struct host_conf *host_conf)
{
	json_t *cached;
	bool is_renewed;

	if (cache_fd < 0)
		return load_rows(host_conf);
	cached = read_cache();
	if (is_fresh(cached, get_change_stamp()))
		return cached;
	json_decref(cached);
	is_renewed = renew_cache_in_child(host_conf);
	cached = read_cache() ?: json_pack("{s:[]}", "unseen");
	if (!is_renewed)
		(void)json_array_append_new(
			json_object_get(cached, "unseen"),
			json_string("Docker or Podman is slow to answer, so the containers on its "
				    "own networks may be missing or out of date"));

	return cached;
}
