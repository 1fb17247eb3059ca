/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Warnings and progress reports on stderr. */
#ifndef HOST_PROGRESS_AND_WARNINGS_H
#define HOST_PROGRESS_AND_WARNINGS_H

#include <stddef.h>
#include <time.h>

struct err;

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
/**
 * notice_advise() - print a warning with a next step
 * @cause: allocated, as by xasprintf(); it is freed
 * @separator: ": ", "; " or ". "
 * @fmt: what to do
 */
void notice_advise(char *cause, const char *separator, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Print @text as a warning.  @advice: the next step with which it ends, or "".  A callback for store_load(). */
void notice_warn_text(const char *text, const char *advice);
/* Print @e as a warning, with its next step and without its details. */
void notice_warn_error(const struct err *e);
/* The same after @fmt, which says what has failed, and a colon. */
void notice_warn_failure(const struct err *e, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/*
 * If more than two seconds pass between these calls and stderr is a terminal, print "heddle:
 * waiting for TEXT". Uses SIGALRM.
 */
void notice_wait_begin(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void notice_wait_end(void);

#endif
