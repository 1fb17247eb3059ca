/* SPDX-License-Identifier: GPL-2.0-or-later */
/* terminal-report - see terminal-report.h */
#include "cli/print/terminal-report.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/print/subcommand-args.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"

bool command_is_at_terminal(const struct command_line *line)
{
	return !line->json && isatty(STDOUT_FILENO);
}

void command_report_at_terminal(const struct command_line *line, const char *fmt, ...)
{
	AUTO_FREE char *text = NULL;
	va_list ap;

	if (!command_is_at_terminal(line))
		return;
	va_start(ap, fmt);
	text = xvasprintf(fmt, ap);
	va_end(ap);
	escape_print_line(stdout, "%s", text);
}
