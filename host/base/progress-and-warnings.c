/* SPDX-License-Identifier: GPL-2.0-or-later */
/* progress-and-warnings - see progress-and-warnings.h */
#include "host/base/progress-and-warnings.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include "host/base/message-layout.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"

/* ---- progress ----------------------------------------------------------------------- */

#define DELAY_MS  1000 /* before the bar appears */
#define REDRAW_MS 100
#define BAR_MAX	  40

static long elapsed_ms(const struct timespec *from, const struct timespec *to)
{
	return (to->tv_sec - from->tv_sec) * 1000 + (to->tv_nsec - from->tv_nsec) / 1000000;
}

void progress_bar_begin(struct progress *p, const char *what, size_t total)
{
	*p = (struct progress){
		.label = what,
		.total = total,
		.is_terminal = isatty(STDERR_FILENO),
	};
	clock_gettime(CLOCK_MONOTONIC, &p->start_time);
}

const char *progress_format_bar(const struct progress *p, size_t width, char *buf, size_t len)
{
	char count[48], bar[BAR_MAX + 1];
	size_t used, bar_width, full;

	snprintf(count, sizeof(count), "%zu/%zu", p->done, p->total);
	used = strlen(p->label) + strlen("  []  ") + strlen(count);
	if (width < used + 4) {
		snprintf(buf, len, "%s  %s", p->label, count);
		return buf;
	}
	bar_width = width - used;
	if (bar_width > BAR_MAX)
		bar_width = BAR_MAX;
	full = p->total > 0 ? bar_width * p->done / p->total : bar_width;
	memset(bar, ' ', bar_width);
	memset(bar, '=', full);
	if (full < bar_width)
		bar[full] = '>';
	bar[bar_width] = '\0';
	snprintf(buf, len, "%s  [%s]  %s", p->label, bar, count);

	return buf;
}

void progress_bar_step(struct progress *p)
{
	struct winsize size = { 0 };
	struct timespec now;
	char line[256];

	p->done++;
	if (!p->is_terminal)
		return;
	clock_gettime(CLOCK_MONOTONIC, &now);
	if (elapsed_ms(&p->start_time, &now) < DELAY_MS ||
	    elapsed_ms(&p->redraw_time, &now) < REDRAW_MS)
		return;
	p->redraw_time = now;
	p->is_visible = true;
	(void)ioctl(STDERR_FILENO, TIOCGWINSZ, &size);
	/* Leave the last column free: some terminals wrap there. */
	dprintf(STDERR_FILENO, "\r%s\033[K",
		progress_format_bar(p, (size.ws_col > 0 ? size.ws_col : 80) - 1u, line,
				    sizeof(line)));
}

void progress_bar_hide(struct progress *p)
{
	if (!p->is_visible)
		return;
	dprintf(STDERR_FILENO, "\r\033[K");
	p->is_visible = false;
}

void progress_bar_end(struct progress *p)
{
	progress_bar_hide(p);
}

static ssize_t write_escaped_stderr(void *, const char *text, size_t len)
{
	char out[1024];
	size_t used = 0;

	for (size_t i = 0; i < len;) {
		if (text[i] == '\n' || text[i] == '\t') {
			out[used++] = text[i++];
		} else {
			i += escape_char(text + i, len - i, out + used);
			used += strlen(out + used);
		}
		if (used + ESCAPE_CHAR_SIZE > sizeof(out) || i == len) {
			if (file_write(STDERR_FILENO, out, used) < 0)
				return 0;
			used = 0;
		}
	}

	return (ssize_t)len;
}

void stderr_escape_control_chars(void)
{
	FILE *guarded =
		fopencookie(NULL, "w", (cookie_io_functions_t){ .write = write_escaped_stderr });

	if (!guarded)
		return;
	setvbuf(guarded, NULL, _IOLBF, 0);
	stderr = guarded;
}

/* ---- wait message and warnings --------------------------------------------- */

#define WARNING_PREFIX "heddle: warning"
#define WAIT_DELAY_S   2

static char wait_message[256];

static void print_wait_message(int)
{
	if (write(STDERR_FILENO, wait_message, strlen(wait_message)) < 0)
		return;
}

void notice_wait_begin(const char *fmt, ...)
{
	const struct sigaction action = { .sa_handler = print_wait_message,
					  .sa_flags = SA_RESTART };
	AUTO_FREE char *text = NULL, *escaped = NULL;
	va_list ap;

	if (!isatty(STDERR_FILENO))
		return;
	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	escaped = escape_text(text);
	snprintf(wait_message, sizeof(wait_message), "heddle: waiting for %.200s …\n", escaped);
	(void)sigaction(SIGALRM, &action, NULL);
	(void)alarm(WAIT_DELAY_S);
}

void notice_wait_end(void)
{
	(void)alarm(0);
}

void notice_warn_text(const char *text, const char *advice)
{
	message_print(WARNING_PREFIX, &(struct message){ .text = text, .advice = advice });
}

void notice_warn(const char *fmt, ...)
{
	AUTO_FREE char *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	notice_warn_text(text, "");
}

void notice_advise(char *cause, const char *separator, const char *fmt, ...)
{
	AUTO_FREE char *advice = NULL, *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	advice = xvasprintf(fmt, ap);
	va_end(ap);
	text = xasprintf("%s%s%s", cause, separator, advice);
	free(cause);
	notice_warn_text(text, advice);
}

/* @text: ends with the message of @e */
static void warn_of_error(const char *text, const struct err *e)
{
	struct message message = message_from_error(e);

	message.text = text;
	message.details = NULL;
	message_print(WARNING_PREFIX, &message);
}

void notice_warn_error(const struct err *e)
{
	warn_of_error(e->msg, e);
}

void notice_warn_failure(const struct err *e, const char *fmt, ...)
{
	AUTO_FREE char *context = NULL, *text = NULL;
	va_list ap;

	va_start(ap, fmt);
	context = xvasprintf(fmt, ap);
	va_end(ap);
	text = xasprintf("%s: %s", context, e->msg);
	warn_of_error(text, e);
}
