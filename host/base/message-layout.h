/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * message-layout - print an error or a warning for a person or for a script
 *
 * A message is written as one sentence, "CAUSE: NEXT STEP" or "CAUSE; NEXT STEP", and a script gets it as one
 * line.  At a terminal, the next step has a line of its own, and both are wrapped:
 *
 *	heddle: none and all are not entries
 *	  Use --allow-egress none
 */
#ifndef HOST_MESSAGE_LAYOUT_H
#define HOST_MESSAGE_LAYOUT_H

#include <stdio.h>

#include "lib/base/err.h"

/* An error or a warning of any length.  The strings are borrowed, and all but @text may be NULL. */
struct message {
	const char *text;
	const char *advice; /* the next step; ignored unless @text ends with a separator and this */
	enum interruption interruption;
	const char *details, *advice_in_details; /* likewise, for a further line */
	enum interruption interruption_in_details;
	enum err_reason reason; /* selects a rewording: everyday-messages.h */
	const char *subject;
};

/* Returns @e as a message, which points into it. */
struct message message_from_error(const struct err *e);

/* Prints all later messages as for a script, even at a terminal.  For --json. */
void message_disable_terminal_layout(void);

/**
 * message_print() - print an error or a warning on stderr, with its control characters escaped
 * @prefix: such as "heddle" or "heddle: warning"; a colon follows it
 */
void message_print(const char *prefix, const struct message *message);

/**
 * message_print_wrapped() - print @text escaped; at a terminal, wrap it between words
 * @to: stdout or stderr
 * @indent: the number of spaces before each line but the first
 *
 * A command in @text stays on one line, so that it can be copied.
 */
void message_print_wrapped(FILE *to, const char *text, int indent);

#endif
