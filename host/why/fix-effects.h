/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fix-effects - say to whom a suggested fix opens something, and when it ends
 *
 * Both are read from the fix's commands, which are often built at run time and passed from one cause to another.
 * A fix in prose that opens something, such as a -p, says so itself.
 */
#ifndef WHY_FIX_EFFECTS_H
#define WHY_FIX_EFFECTS_H

#include <jansson.h>

struct why;

/*
 * Adds sentences about w->fix to @answer: "opens" if it opens something, and "lasts" unless it survives a restart
 * of the containers, a reload of the firewall and a reboot.
 */
void fix_add_effects(const struct why *w, json_t *answer);

/* Return: the sentence for "opens" of a @fix that is no firewall rule, or NULL.  It asks no engine. */
const char *fix_get_opening(const char *fix);

#endif
