/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * interruption - say which traffic a suggested command interrupts
 *
 * That follows from the words of the advice, and not from its cause: one cause has different fixes for different
 * engines, and a plugin, netd or another node sends only the text.
 */
#ifndef HOST_INTERRUPTION_H
#define HOST_INTERRUPTION_H

#include <stdio.h>

/*
 * Returns a constant sentence about the traffic that following @advice interrupts; NULL if it interrupts none, or
 * if @advice says so itself.
 */
const char *interruption_describe(const char *advice);

/* Prints that sentence, if any, after @indent spaces.  It is a shell comment, so pasting it does no harm. */
void interruption_print(FILE *to, const char *advice, int indent);

#endif
