/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-logs - see docker-logs.h */
#include "cli/services/docker-logs.h"

#include <endian.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "cli/print/time-parse.h"
#include "host/engines/engine.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-container.h"

/* Precedes each piece of a log, unless the container has a terminal. */
struct frame_header {
	uint8_t fd, unused[3];
	uint32_t size; /* big-endian */
};

char *docker_logs_format_query(const struct log_options *options)
{
	char query[256] = "stdout=1&stderr=1";
	struct timespec now, since;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (options->since && timestamp_parse(options->since, &now, &since) < 0)
		return nullptr;
	if (options->since)
		text_append(query, sizeof(query), "&", "since=%lld.%09ld", (long long)since.tv_sec,
			    since.tv_nsec);
	if (options->follows)
		text_append(query, sizeof(query), "&", "follow=1");
	if (options->has_timestamps)
		text_append(query, sizeof(query), "&", "timestamps=1");
	if (options->tail)
		text_append(query, sizeof(query), "&", "tail=%s", options->tail);

	return xstrdup(query);
}

/* Copy @size bytes, or up to the end.  Return: how many are missing. */
static size_t copy_bytes(FILE *from, FILE *to, size_t size)
{
	for (int c; size > 0 && (c = getc_unlocked(from)) != EOF; size--)
		(void)putc_unlocked(c, to);

	return size;
}

int docker_logs_print(const char *name, const char *query)
{
	AUTO(engine_container_freep) struct engine_container *container = nullptr;
	AUTO(dockerd_closep) FILE *log = nullptr;
	struct frame_header frame;

	if (engine_inspect_docker_container(name, &container) == ENGINE_ANSWERED && container)
		log = engine_open_docker_log(name, query);
	if (!log)
		return -ENOENT;
	(void)setvbuf(stdout, nullptr, _IOLBF, BUFSIZ);
	(void)setvbuf(stderr, nullptr, _IOLBF, BUFSIZ);
	if (container->has_terminal)
		(void)copy_bytes(log, stdout, SIZE_MAX);
	while (fread(&frame, sizeof(frame), 1, log) == 1)
		if (copy_bytes(log, frame.fd == STDOUT_FILENO ? stdout : stderr,
			       be32toh(frame.size)) > 0 ||
		    frame.fd > STDERR_FILENO)
			return -EIO;

	return 0;
}
