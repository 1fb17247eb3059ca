/* SPDX-License-Identifier: GPL-2.0-or-later */
/* log - see log.h.  A line is one write(), so that lines of several processes do not mix. */
#include "netd/loop/log.h"

#include <errno.h>
#include <jansson.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"

#define TEXT_MAX       1024
#define LINE_MAX       (TEXT_MAX + 128)
#define READER_WAIT_MS 100 /* for a reader that is only behind a burst */

const char *const log_level_names[LOG_LEVELS] = {
	[LOG_ERROR] = "error",
	[LOG_WARNING] = "warning",
	[LOG_INFO] = "info",
	[LOG_DEBUG] = "debug",
};

/* syslog(3) priorities, as journald expects them. */
static const int priority[LOG_LEVELS] = {
	[LOG_ERROR] = 3,
	[LOG_WARNING] = 4,
	[LOG_INFO] = 6,
	[LOG_DEBUG] = 7,
};

static enum log_level max_level = LOG_INFO;
static enum log_format format = LOG_TEXT;
static unsigned long long n_dropped; /* lines since the last one that was written */

void log_set_level_and_format(enum log_level level, enum log_format how)
{
	max_level = level;
	format = how;
}

bool log_level_is_enabled(enum log_level level)
{
	return level <= max_level;
}

static void log_write_text(enum log_level level, const char *area, const char *text)
{
	char line[LINE_MAX];
	int n;

	if (isatty(STDERR_FILENO))
		n = snprintf(line, sizeof(line), "%s: %s: %s\n", log_level_names[level], area,
			     text);
	else
		n = snprintf(line, sizeof(line), "<%d>%s: %s\n", priority[level], area, text);

	(void)!write(STDERR_FILENO, line, (size_t)n);
}

static void log_write_json(enum log_level level, const char *area, const char *text)
{
	struct timespec t;
	json_t *line;
	char *dump;

	clock_gettime(CLOCK_REALTIME, &t);
	line = json_pack("{s:f, s:s, s:s, s:s}", "time", (double)t.tv_sec + (double)t.tv_nsec / 1e9,
			 "level", log_level_names[level], "area", area, "msg", text);
	dump = line ? json_dumps(line, JSON_COMPACT | JSON_REAL_PRECISION(13)) : NULL;
	if (dump) {
		char *end = dump + strlen(dump);

		*end = '\n'; /* overwrites the NUL; the length is passed to write() */
		(void)!write(STDERR_FILENO, dump, (size_t)(end + 1 - dump));
	} else { /* out of memory, or invalid UTF-8 */
		log_write_text(level, area, text);
	}
	free(dump);
	json_decref(line);
}

/*
 * Write a line, unless that would block.  O_NONBLOCK is not used, because other processes share the
 * open file.  Return: whether it was written.
 */
static bool log_try_write(enum log_level level, const char *area, const char *text)
{
	struct pollfd out = { .fd = STDERR_FILENO, .events = POLLOUT };

	if (TEMP_FAILURE_RETRY(poll(&out, 1, n_dropped > 0 ? 0 : READER_WAIT_MS)) == 0)
		return false;
	if (format == LOG_JSON)
		log_write_json(level, area, text);
	else
		log_write_text(level, area, text);

	return true;
}

static void log_write_line(enum log_level level, const char *area, const char *fmt, va_list ap)
{
	char text[TEXT_MAX], plain[TEXT_MAX];
	size_t n = 0;

	vsnprintf(text, sizeof(text), fmt, ap);
	/* Escape control characters, so that untrusted input cannot forge a log line. */
	for (const char *c = text; *c && n + 5 < sizeof(plain); c++)
		if ((unsigned char)*c < ' ' || *c == 127)
			n += (size_t)snprintf(plain + n, sizeof(plain) - n, "\\x%02x", *c);
		else
			plain[n++] = *c;
	plain[n] = '\0';
	if (n_dropped > 0) {
		snprintf(text, sizeof(text), "dropped %llu lines, because the log was not read",
			 n_dropped);
		if (log_try_write(LOG_WARNING, "log", text))
			n_dropped = 0;
	}
	if (n_dropped > 0 || !log_try_write(level, area, plain))
		n_dropped++;
}

void log_write(enum log_level level, const char *area, const char *fmt, ...)
{
	va_list ap;

	if (!log_level_is_enabled(level))
		return;

	va_start(ap, fmt);
	log_write_line(level, area, fmt, ap);
	va_end(ap);
}

void log_ratelimited(struct log_ratelimit *ratelimit, enum log_level level, const char *area,
		     const char *fmt, ...)
{
	int64_t now = clock_ms();
	va_list ap;

	if (!log_level_is_enabled(level))
		return;
	if (now < ratelimit->next_ms) {
		ratelimit->suppressed++;
		return;
	}
	if (ratelimit->suppressed > 0)
		log_write(level, area, "suppressed %llu messages like the next one",
			  (unsigned long long)ratelimit->suppressed);
	*ratelimit = (struct log_ratelimit){ .next_ms = now + LOG_RATELIMIT_MS };

	va_start(ap, fmt);
	log_write_line(level, area, fmt, ap);
	va_end(ap);
}
