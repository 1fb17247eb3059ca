/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fix-kind - what a suggested fix does, and what follows from that
 *
 * Each row of causes.inc names its kind, without the prefix.  Code decides by the kind, never by the words of a fix.
 */
#ifndef WHY_FIX_KIND_H
#define WHY_FIX_KIND_H

#include <net/if.h>

#include "lib/base/interruption-kind.h"
#include "lib/base/ip.h"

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

/* Whom a fix admits.  fix-effects.c has the sentences. */
enum fix_opening {
	OPENS_NOTHING, /* or the fix says so itself */
	OPENS_EGRESS,
	OPENS_NAME,
	OPENS_INGRESS,
	OPENS_NETWORK,
	OPENS_HOST_ACCESS,
	OPENS_SPOOFING,
	OPENS_SHIM,
	OPENS_ROUTING,
	OPENS_SOURCES,
	OPENS_MAIN_TABLE,
	OPENS_LISTENER,
	OPENS_MARKED,
	/* Firewall rules, with the matches in struct fix_traits. */
	OPENS_PACKETS,
	OPENS_REPLIES,
	OPENS_TUNNEL, /* to one other node */
};

/* What undoes a fix. */
enum fix_end {
	ENDS_NEVER,
	ENDS_WITH_FIREWALL,
	ENDS_WITH_SYSCTLS,
	ENDS_WITH_ROUTES,
	ENDS_WITH_CONTAINER,
	ENDS_WITH_NETWORK,
};

/* The source or the destination that a fix names.  A member is "" if the fix does not match it. */
struct fix_match {
	char address[2 * IP_NET_STRLEN]; /* also a subnet, a list, or words such as CLIENT */
	char ifname[IFNAMSIZ];
};

/* What is known about a fix besides its text. */
struct fix_traits {
	enum fix_kind kind;
	enum interruption interruption;
	enum fix_opening opening;
	enum fix_end end;
	struct fix_match from, to;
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
