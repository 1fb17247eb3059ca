/* SPDX-License-Identifier: GPL-2.0-or-later */
/* progress_bar_test - the layout of a progress bar, and when it appears */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"

static void a_progress_bar_fits_its_line(void **state)
{
	static const struct {
		size_t total, done, width;
		const char *want;
	} cases[] = {
		{ 10, 0, 30, "Work  [>               ]  0/10" },
		{ 10, 5, 30, "Work  [========>       ]  5/10" },
		{ 10, 10, 30, "Work  [===============]  10/10" },
		{ 10, 1, 14, "Work  1/10" },
		{ 0, 0, 20, "Work  [=======]  0/0" },
		{ 2, 1, 500, "Work  [====================>                   ]  1/2" },
	};
	char line[128];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct progress p = {
			.label = "Work",
			.total = cases[i].total,
			.done = cases[i].done,
		};

		progress_format_bar(&p, cases[i].width, line, sizeof(line));
		assert_true(strlen(line) <= cases[i].width);
		assert_string_equal(line, cases[i].want);
	}
}

/* Read all output; the kernel delivers it to the pty master with a short delay. */
static size_t read_screen(int screen, char *text, size_t size)
{
	size_t len = 0;
	ssize_t n;

	/* No other process has the terminal open, so read() fails at the end of the output. */
	while ((n = read(screen, text + len, size - len)) > 0)
		len += (size_t)n;

	return len;
}

/* Return the terminal output of a step that began the given seconds ago; "" if none. */
static const char *terminal_output(time_t seconds_ago)
{
	static char text[256];
	struct winsize size = { .ws_col = 40, .ws_row = 24 };
	AUTO_FD int screen = posix_openpt(O_RDWR | O_NOCTTY);
	AUTO_FD int saved = dup(STDERR_FILENO);
	struct progress p;
	int fd;

	assert_true(screen >= 0 && grantpt(screen) == 0 && unlockpt(screen) == 0);
	fd = open(ptsname(screen), O_RDWR | O_NOCTTY);
	assert_true(fd >= 0 && ioctl(fd, TIOCSWINSZ, &size) == 0);
	assert_true(dup2(fd, STDERR_FILENO) >= 0);
	close(fd);
	progress_bar_begin(&p, "Work", 4);
	p.start_time.tv_sec -= seconds_ago;
	progress_bar_step(&p);
	progress_bar_end(&p);
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	text[read_screen(screen, text, sizeof(text) - 1)] = '\0';

	return text;
}

static void a_progress_bar_appears_only_on_terminals_after_a_second(void **state)
{
	struct progress p;

	(void)state;
	/* This must hold however long the scheduler delays this process. */
	assert_string_equal(terminal_output(-60), "");
	assert_non_null(strstr(terminal_output(2), "1/4"));
	assert_non_null(strstr(terminal_output(2), "\r\033[K"));

	/* Here stderr is a temporary file. */
	p = (struct progress){ .label = "Work", .total = 1 };
	progress_bar_step(&p);
	assert_false(p.is_visible);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_progress_bar_fits_its_line),
		cmocka_unit_test(a_progress_bar_appears_only_on_terminals_after_a_second),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
