/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * clock-jump-detect - the gossip core's clock, and detection of suspend or VM cloning by clock
 * jumps
 */
#include <stdlib.h>
#include <time.h>

#include "netd/cluster/private.h"

static int64_t clock_read_ms(clockid_t clock)
{
	struct timespec t;

	clock_gettime(clock, &t);

	return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

ms_t cluster_now_ms(const struct cluster *)
{
	return (ms_t)clock_read_ms(CLOCK_BOOTTIME);
}

struct clocks clocks_take_snapshot(void)
{
	int64_t boot = clock_read_ms(CLOCK_BOOTTIME);

	return (struct clocks){ .slept_ms = boot - clock_read_ms(CLOCK_MONOTONIC),
				.realtime_offset_ms = clock_read_ms(CLOCK_REALTIME) - boot };
}

/*
 * Detect that the machine was suspended, or that its memory was cloned and its clock then set.
 * Merely stepping the clock looks the same, and costs only a few hellos.
 */
bool clocks_jumped(const struct clocks *before, const struct clocks *after)
{
	return llabs(after->slept_ms - before->slept_ms) > 1000 ||
	       llabs(after->realtime_offset_ms - before->realtime_offset_ms) > 5000;
}
