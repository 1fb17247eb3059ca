/* SPDX-License-Identifier: GPL-2.0-or-later */
/* terminal-report - what a command without a result tells a person, and not a script */
#ifndef PRINT_TERMINAL_REPORT_H
#define PRINT_TERMINAL_REPORT_H

struct command_line;

/* Whether stdout is a terminal, and --json was not given. */
bool command_is_at_terminal(const struct command_line *line);

/* Print a line on stdout if command_is_at_terminal(). */
void command_report_at_terminal(const struct command_line *line, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

#endif
