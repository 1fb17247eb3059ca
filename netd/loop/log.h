/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * log - logging to stderr, one line per event
 *
 *	<6>cluster: node b joined from 10.0.0.2:4794
 *	{"time":1795345000.123,"level":"info","area":"cluster","msg":"node b joined from …"}
 *
 * journald reads the priority from the first form; on a terminal the level is a word.  Log an error
 * once, in the function that handles it, not in those that return it.  Use a log_ratelimit for events
 * that unauthenticated hosts can trigger at a high rate.
 *
 * While stderr is blocked, lines are dropped.  Their number is logged before the next line.
 *
 * A file of netd/ defines its area before it includes this, or in its first lines:
 *
 *	#define LOG_AREA "cluster"
 */
#ifndef NETD_LOG_H
#define NETD_LOG_H

#include <stdint.h>

enum log_level { LOG_ERROR, LOG_WARNING, LOG_INFO, LOG_DEBUG, LOG_LEVELS };
enum log_format { LOG_TEXT, LOG_JSON };

/* "error", "warning", "info", "debug" */
extern const char *const log_level_names[LOG_LEVELS];

/* Set the most verbose level that is logged, and the format.  Default: info, as text. */
void log_set_level_and_format(enum log_level level, enum log_format format);

bool log_level_is_enabled(enum log_level level);

/* Log one line.  Control characters are escaped as "\xNN". */
void log_write(enum log_level level, const char *area, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

#define log_error(...)	 log_write(LOG_ERROR, LOG_AREA, __VA_ARGS__)
#define log_warning(...) log_write(LOG_WARNING, LOG_AREA, __VA_ARGS__)
#define log_info(...)	 log_write(LOG_INFO, LOG_AREA, __VA_ARGS__)
#define log_debug(...)                                                                             \
	do {                                                                                       \
		if (log_level_is_enabled(LOG_DEBUG))                                               \
			log_write(LOG_DEBUG, LOG_AREA, __VA_ARGS__);                               \
	} while (0)

/* Rate limiter state.  Use one zero-initialized instance per call site. */
struct log_ratelimit {
	int64_t next_ms;
	uint64_t suppressed;
};

#define LOG_RATELIMIT_MS 10000

/*
 * Like log_write(), but at most once per LOG_RATELIMIT_MS.  The number of suppressed messages is logged
 * with the next one.  Use counters (metrics.h) for exact figures.
 */
void log_ratelimited(struct log_ratelimit *ratelimit, enum log_level level, const char *area,
		     const char *fmt, ...) __attribute__((format(printf, 4, 5)));

#endif
