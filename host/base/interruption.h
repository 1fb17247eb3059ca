/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * interruption - say which traffic a piece of advice interrupts
 *
 * Advice in prose comes with its kind of interruption.  A command such as `docker restart` needs none and is
 * recognised here, because commands are often built at run time, and differ between engines.
 */
#ifndef HOST_INTERRUPTION_H
#define HOST_INTERRUPTION_H

#include <stdio.h>

#include "lib/base/interruption-kind.h"

/*
 * Returns a constant sentence about the traffic that following @advice interrupts; NULL if it interrupts none, or
 * if @advice says so itself.
 */
const char *interruption_describe(enum interruption kind, const char *advice);

/* Prints that sentence, if any, after @indent spaces.  It is a shell comment, so pasting it does no harm. */
void interruption_print(FILE *to, enum interruption kind, const char *advice, int indent);

#endif
