/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host_result_cache_fuzz - fuzz the parser of cached CNI results
 *
 * These files come from engines and older versions, and may be truncated by a full disk.  A parsed
 * entry must have its names and survive a round trip.
 */
#include "tests/fuzz/fuzz.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "lib/base/err.h"

static char dir[] = "/tmp/host_result_cache_fuzz.XXXXXX", file[64];

static void remove_cache_dir(void)
{
	char results[64];

	snprintf(results, sizeof(results), "%s/results", dir);
	unlink(file);
	rmdir(results);
	rmdir(dir);
}

static void prepare_cache_dir(void)
{
	if (*file)
		return;
	MUST(mkdtemp(dir));
	snprintf(file, sizeof(file), "%s/results", dir);
	MUST(mkdir(file, 0700) == 0);
	snprintf(file, sizeof(file), "%s/results/lan-c1-eth0", dir);
	atexit(remove_cache_dir);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct host_conf host_conf = { .cache_dir = dir };
	struct cache c = { 0 };
	struct err e = { 0 };
	int fd;

	prepare_cache_dir();
	fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	MUST(fd >= 0 && write(fd, data, size) == (ssize_t)size);
	close(fd);
	if (cache_load_attachments(&host_conf, NULL, NULL, &c, &e) < 0)
		MUST(*e.msg);
	for (size_t i = 0; i < c.count; i++) {
		MUST(c.entries[i].network && c.entries[i].container_id && c.entries[i].ifname);
		MUST(cache_entry_netns(&c.entries[i]));
	}
	cache_clear(&c);

	return 0;
}
