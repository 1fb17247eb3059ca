/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Warnings and progress reports on stderr. */
#ifndef HOST_PROGRESS_AND_WARNINGS_H
#define HOST_PROGRESS_AND_WARNINGS_H

#include <stdbool.h>
#include <stddef.h>
#include <time.h>

/*
 * progress - a progress bar for slow commands
 *
 *	Removing networks  [=========>           ]  90/200
 *
 *	struct progress p;
 *
 *	progress_bar_begin(&p, "Removing networks", n);
 *	for each: ... progress_bar_step(&p);
 *	progress_bar_end(&p);
 *
 * It appears on stderr after a second, if that is a terminal, and vanishes at the
 * end.  Call progress_bar_hide() before any other output to the terminal.
 */

struct progress {
	const char *label; /* borrowed */
	size_t total, done;
	struct timespec start_time, redraw_time; /* CLOCK_MONOTONIC: start and last redraw */
	bool is_terminal, is_visible;
};

void progress_bar_begin(struct progress *p, const char *what, size_t total);
void progress_bar_step(struct progress *p);
void progress_bar_hide(struct progress *p);
void progress_bar_end(struct progress *p);

/**
 * progress_format_bar() - format the bar
 * @width: available columns
 * @buf: @len bytes
 *
 * Return: @buf.
 */
const char *progress_format_bar(const struct progress *p, size_t width, char *buf, size_t len);

/*
 * Escape control characters written to stderr from now on, so that an argument or a file cannot
 * hide the message.
 */
void stderr_escape_control_chars(void);

/* Print "heddle: warning: TEXT" on stderr. */
void notice_warn(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
/* notice_warn() for a plain string; usable as the callback of store_load(). */
void notice_warn_text(const char *text);

/*
 * If more than two seconds pass between these calls and stderr is a terminal, print "heddle:
 * waiting for TEXT". Uses SIGALRM.
 */
void notice_wait_begin(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void notice_wait_end(void);

#endif
