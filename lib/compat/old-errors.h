/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * old-errors - recognise the errors of earlier releases by their words
 *
 * Needed for:	the plugins, netd and heddle-users of releases up to 2.5.0
 * Until:	none of those can run beside this release, as they do during an upgrade
 *
 * They send an error without a reason.  The phrases here are those of 2.5.0, and do not follow a change
 * of today's messages.
 */
#ifndef COMPAT_OLD_ERRORS_H
#define COMPAT_OLD_ERRORS_H

struct err;

/* Give @e, which has only its code and message, its reason and @details, as this release would send them. */
void old_error_complete(struct err *e, const char *details);

/* Returns the result of a REPAIR without the advice to run `heddle repair`; owned by the caller. */
char *old_error_omit_repair_advice(const char *repaired);

#endif
