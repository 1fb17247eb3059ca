/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-cache - see engine-cache.h */
#include "cli/map/engine-cache.h"

#include <fcntl.h>
#include <net/if.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "host/inventory/inventory.h"
#include "host/why/engine-networks.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/docker/dockerd-client.h"

#define MAX_AGE_S	30
#define SETTLE_S	3 /* an engine lists a container a moment after it has created its interfaces */
#define MAX_CACHE_BYTES (64 << 20)

static int cache_fd = -1;

void engine_cache_create(void)
{
	cache_fd = memfd_create("engines", MFD_CLOEXEC);
}

/* Returns a number that changes when dockerd or a container starts or stops, or a veth is added. */
static json_int_t get_change_stamp(void)
{
	static const char *const paths[] = { DOCKERD_PIDFILE, "/run/docker/netns", "/run/netns" };
	struct if_nameindex *links = if_nameindex();
	uint64_t stamp = 0;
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

/* The caller holds the lock, because all processes share one file offset. */
static json_t *read_or_renew(const struct host_paths *env)
{
	const json_int_t stamp = get_change_stamp();
	AUTO_FREE char *old = NULL, *text = NULL;
	AUTO_JSON json_t *kept = NULL;
	json_t *engines;
	bool is_same;

	if (lseek(cache_fd, 0, SEEK_SET) == 0 &&
	    file_read(cache_fd, MAX_CACHE_BYTES, &old, NULL) == 0)
		kept = json_loads(old, 0, NULL);
	is_same = json_integer_value(json_object_get(kept, "stamp")) == stamp;
	if (is_same && seconds_since_boot() < json_integer_value(json_object_get(kept, "expires")))
		return MOVE_PTR(kept);
	engines = engine_networks_load_rows(env);
	(void)json_object_update_new(engines, json_pack("{s:I, s:I}", "stamp", stamp, "expires",
							seconds_since_boot() +
								(is_same ? MAX_AGE_S : SETTLE_S)));
	text = json_dumps(engines, JSON_COMPACT);
	if (text && ftruncate(cache_fd, 0) == 0 && lseek(cache_fd, 0, SEEK_SET) == 0)
		(void)file_write(cache_fd, text, strlen(text));

	return engines;
}

json_t *engine_cache_get_rows(const struct host_paths *env)
{
	/* A POSIX lock belongs to the process; flock() would belong to the shared open file. */
	struct flock lock = { .l_type = F_WRLCK };
	json_t *engines;

	if (fcntl(cache_fd, F_SETLKW, &lock) < 0)
		return engine_networks_load_rows(env);
	engines = read_or_renew(env);
	lock.l_type = F_UNLCK;
	(void)fcntl(cache_fd, F_SETLK, &lock);

	return engines;
}
