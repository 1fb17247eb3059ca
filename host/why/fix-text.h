/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fix-text - put values into a suggested fix, which an administrator may paste into root's shell
 *
 * Containers, images, users and other nodes choose many of the names in a fix.  Every value is therefore
 * quoted if a shell would interpret it.  Where quotes cannot make it safe, the whole fix is replaced by
 * a sentence.  That is so for a value that
 *
 *	- has a control character, or is not UTF-8;
 *	- begins a word with "-", and so would be an option.  Only -4 and -6 pass;
 *	- needs quotes, but is between quotes already, or goes to nft or ssh, which parse their
 *	  arguments again;
 *	- has a backquote, which would end a command in a sentence.
 *
 * A fix that begins with a capital letter is a sentence.  It has commands between backquotes, or from
 * a colon to its end.  Elsewhere in a sentence, spaces alone need no quotes: "this host".
 *
 * An unsafe value leaves a control character as a mark.  The mark survives when fixes are joined or
 * copied, until fix_get_safe_text() sees it.
 */
#ifndef WHY_FIX_TEXT_H
#define WHY_FIX_TEXT_H

#include <stdio.h>

#include "host/why/causes.h"

#define FIX_UNSAFE_VALUE    "\x1a"
#define FIX_UNSAFE_CHAIN    "\x18" /* in place of the names of a table and a chain */
#define FIX_FIREWALLD_CHAIN "\x19" /* in place of a rule for firewalld's table */

/*
 * Builds a fix, or a part of one, for a cause whose fix is {1}: fix_format("docker restart {1}", name).
 * Return: owned by the caller.
 */
#define fix_format(text, ...)                                                                      \
	cause_expand_text(text, true, NULL, (const char *const[]){ "", __VA_ARGS__ })

/* Writes @value for the placeholder at @at, of @len bytes, in the fix @text. */
void fix_write_value(FILE *out, const char *text, const char *at, size_t len, const char *value);

/* Whether @name of a table or chain is safe as an argument of nft, which splits its arguments at ";". */
bool fix_is_safe_nft_name(const char *name);

/* Return: @fix, or a constant sentence if it has a mark or anything else that is not printable. */
const char *fix_get_safe_text(const char *fix);

/* Return: @fix; on a node of heddle's DaemonSet, the constant sentence that replaces a fix of @kind, if any. */
const char *fix_adapt_to_daemonset(enum fix_kind kind, const char *fix);

#endif
