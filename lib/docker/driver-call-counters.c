/* SPDX-License-Identifier: GPL-2.0-or-later */
/* driver-call-counters - see driver-call-counters.h */
#include "lib/docker/driver-call-counters.h"

#include <fcntl.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/docker/endpoint-record.h"

#define COUNTERS_FILE DOCKER_ENDPOINT_DIR "/.counters"
#define LOCK_MS	      100

static struct docker_counters read_docker_counters_file(int fd)
{
	struct docker_counters c;

	if (fd >= 0 && pread(fd, &c, sizeof(c), 0) == sizeof(c))
		return c;
	return (struct docker_counters){ 0 };
}

void docker_counters_add(const struct docker_counters *more)
{
	AUTO_FD int fd = open(COUNTERS_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
	struct docker_counters c;

	if (fd < 0 || file_lock(fd, LOCK_MS) < 0)
		return;
	c = read_docker_counters_file(fd);
	c.calls += more->calls;
	c.refused_calls += more->refused_calls;
	c.ipam_pool_requests += more->ipam_pool_requests;
	c.responses_after_timeout += more->responses_after_timeout;
	(void)file_write(fd, (const char *)&c, sizeof(c));
}

struct docker_counters docker_counters_load_file(void)
{
	AUTO_FD int fd = open(COUNTERS_FILE, O_RDONLY | O_CLOEXEC);

	return read_docker_counters_file(fd);
}
