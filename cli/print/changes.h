/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * changes - what a command changes in a network or a service, and its dry run
 *
 * A change is {"setting": "option", "name": "mtu", "from": null, "to": "1400"}, and may have "live".
 */
#ifndef PRINT_CHANGES_H
#define PRINT_CHANGES_H

#include <jansson.h>
#include <stdio.h>

#include "cli/print/subcommand-args.h"

/* Rows for a table of options, which set these members of the struct command_line @line. */
/* clang-format off */
#define DRY_RUN_OPTIONS(line) \
	{ "dry-run", 'n', NULL, "Print the changes, and change nothing", .flag = &(line)->dry_run }, \
	{ "exit-code", 0, NULL, "With --dry-run: exit with 2 if something would change", \
	  .flag = &(line)->wants_exit_code }
/* clang-format on */

/* Append a change, unless @from equals @to.  NULL: no name, or not set.  Return: the change, borrowed; or NULL. */
json_t *changes_add(json_t *changes, const char *setting, const char *name, const char *from,
		    const char *to);

/* Print a line for each change. */
void changes_print(FILE *out, const struct command_line *line, const json_t *changes);

/* Return: the exit status of a command that has succeeded. */
static inline enum command_exit changes_get_status(const struct command_line *line, bool differs)
{
	return line->wants_exit_code && differs ? COMMAND_DIFFERS : COMMAND_OK;
}

#endif
