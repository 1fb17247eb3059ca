/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * driver-call-counters - dockerd's calls to heddle-docker since boot, for netd's metrics
 *
 * The driver has one process per connection, so the counters are kept in a file, under flock().
 */
#ifndef DOCKER_DRIVER_CALL_COUNTERS_H
#define DOCKER_DRIVER_CALL_COUNTERS_H

#include <stdint.h>

struct docker_counters {
	uint64_t calls, refused_calls, ipam_pool_requests;
	uint64_t responses_after_timeout; /* responses sent after dockerd's timeout */
};

/* Add @more to the file.  A failure only loses the count. */
void docker_counters_add(const struct docker_counters *more);

/* Return: all zero if the driver has not been called yet. */
struct docker_counters docker_counters_load_file(void);

#endif
