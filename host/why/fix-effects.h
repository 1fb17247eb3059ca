/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fix-effects - say to whom a suggested fix opens something, and when it ends
 */
#ifndef WHY_FIX_EFFECTS_H
#define WHY_FIX_EFFECTS_H

#include <jansson.h>

struct why;

/*
 * Adds sentences about w->fix_traits to @answer: "opens" if it opens something, and "lasts" unless it survives a restart
 * of the containers, a reload of the firewall and a reboot.
 */
void fix_add_effects(const struct why *w, json_t *answer);

#endif
