/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * living - whether an attachment still has an interface or a namespace
 *
 * An engine that crashed, or was made to forget its containers, leaves behind what they had.  So
 * does a ruleset that is loaded after a boot.
 */
#ifndef LIVING_H
#define LIVING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ip_addr;

struct living {
	const char *tag; /* of the attachment (owner.h); NULL: not known */
	/*
	 * An address of it: interfaces that another program's plugin has made have no mark.  NULL:
	 * look for the mark alone.
	 */
	const struct ip_addr *ip;
	/* Without its interface on the host it has nothing.  netd may not look into namespaces. */
	bool by_link;
	int beside; /* a new container's namespace, which does not count; 0 or less: none */
};

/*
 * Asks the kernel once if the attachment has an interface on the host, else each namespace.
 * Return: false if it has nothing.  What cannot be read counts as living.
 */
bool living(const struct living *l);

/*
 * ---- attachments whose DEL has begun --------------------------------------------------------
 *
 * An engine detaches a container by one plugin after another, and only then forgets it.  A
 * repair meanwhile would restore the parts already removed.  So DEL writes a note, and ADD removes
 * it.  The notes are in a small file in /run; later ones are written over older ones.
 *
 * An attachment is known by its interface on the host (owner.h).
 * /
 */

#define DEPARTED_S     60 /* seconds that a note counts: a DEL may have failed for good */
#define DEPARTED_NEVER INT64_MAX

void departed_note(const char *host_ifname);
void departed_forget(const char *host_ifname);
bool departed_is(const char *host_ifname);
/* Return: the age of its note in milliseconds, also of an old one; DEPARTED_NEVER: it has none. */
int64_t departed_ago(const char *host_ifname);
/* Whether a DEL of any attachment has begun in the last two seconds. */
bool departed_lately(void);

#endif
