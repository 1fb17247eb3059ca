/* SPDX-License-Identifier: GPL-2.0-or-later */
/* compose-fix - suggested fixes for the containers of Compose, as changes to compose.yaml */
#ifndef WHY_COMPOSE_FIX_H
#define WHY_COMPOSE_FIX_H

#include "host/why/causes.h"

struct why;

/*
 * The fix of @cause as a change to compose.yaml, if it is about a container of Compose.  Of @w,
 * doctor needs only host_conf, store and inventory.  Return: owned by the caller; NULL: the usual fix applies.
 */
char *compose_format_fix(enum cause cause, const struct why *w, const char *const args[]);

#endif
