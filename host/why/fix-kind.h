/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fix-kind - what a suggested fix does, and what follows from that
 *
 * Each row of causes.inc names its kind, without the prefix.  Code decides by the kind, never by the words of a fix.
 */
#ifndef WHY_FIX_KIND_H
#define WHY_FIX_KIND_H

#include "lib/base/interruption-kind.h"

enum fix_kind {
	FIX_ADVICE,	       /* a sentence, or no fix */
	FIX_COMMAND,	       /* a command for root */
	FIX_INSIDE,	       /* a command in a container's namespace, which its owner may run */
	FIX_EDIT,	       /* opens a file in the user's editor */
	FIX_REPAIR,	       /* the command `heddle repair` */
	FIX_REPAIR_NAMED,      /* the command `heddle repair CONTAINER` */
	FIX_REPAIR_ADVICE,     /* a sentence that says when a repair will help */
	FIX_WATCHER_START,     /* a sentence that suggests `heddle repair --watch` or its unit */
	FIX_NETD_LOG,	       /* a command that shows netd's log */
	FIX_NETD_START,	       /* a command that starts or restarts netd */
	FIX_NETD_START_ADVICE, /* a sentence that suggests it */
	FIX_NETD_STOP,	       /* a command that stops netd */
	FIX_NETD_RESET,	       /* a command that deletes netd's store */
	FIX_NETD_ADVERTISE,    /* a command that sets `advertise` in netd.conf */
	FIX_UPGRADE,	       /* a sentence that suggests an upgrade of heddle */
	N_FIX_KINDS,
};

/* What is known about a fix besides its text. */
struct fix_traits {
	enum fix_kind kind;
	enum interruption interruption;
};

/* Whether the fix is a command that only root can run. */
bool fix_kind_needs_root(enum fix_kind kind);

/* Whether it relies on a repair, which does nothing for a container of other plugins. */
bool fix_kind_is_repair(enum fix_kind kind);

/* Return: the constant sentence that replaces it where heddle's DaemonSet has replaced the unit or file; or NULL. */
const char *fix_kind_get_daemonset_text(enum fix_kind kind);

/* Returns how following that sentence interrupts traffic. */
enum interruption fix_kind_get_daemonset_interruption(enum fix_kind kind);

#endif
