/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * time-parse - parse timestamps and durations, as for --filter until=
 *
 *	10m  1h30m  -1.5h			before now (Go's durations)
 *	1758524400  1758524400.5		seconds since 1970
 *	2026-11-22  2026-11-22T08:00  2026-11-22T08:00:00.5	local time
 *	2026-11-22T08:00:00Z  ...+02:00		RFC 3339
 *
 * Source: Docker's documentation of `until`; Go's time.ParseDuration.
 */
#ifndef PRINT_TIME_PARSE_H
#define PRINT_TIME_PARSE_H

#include <stdint.h>
#include <time.h>

/**
 * timestamp_parse() - read a point in time
 * @now:	durations are subtracted from it
 *
 * Return: 0, or -EINVAL.
 */
int timestamp_parse(const char *text, const struct timespec *now, struct timespec *ret);

/* Parse a Go duration, which may be negative, or have days. Return: whether it is valid. */
bool go_duration_parse(const char *text, int64_t *ret_ns);

/* Whether @a is earlier than @b. */
static inline int timestamp_is_before(const struct timespec *a, const struct timespec *b)
{
	return a->tv_sec < b->tv_sec || (a->tv_sec == b->tv_sec && a->tv_nsec < b->tv_nsec);
}

#endif
