/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * del-marker - markers for attachments whose DEL has started
 *
 * An engine runs DEL on each plugin in turn, and only then removes its cached result.  A concurrent
 * repair would restore what was already removed.  So DEL writes a marker, and a successful ADD
 * clears it.  Markers are slots of a small hash file in /run and can overwrite each other, so the
 * lack of one does not show that an attachment is alive (attachment-liveness.h).
 *
 * The key is the attachment's host-side interface name (owner-tag.h).
 */
#ifndef DEL_MARKER_H
#define DEL_MARKER_H

#define DEL_MARKER_TTL_S 60 /* seconds until a marker expires: the DEL may have failed */

void del_marker_write(const char *host_ifname);
/* A marker that does not expire, for a DEL that has failed after it has removed the interface. */
void del_marker_write_lasting(const char *host_ifname);
void del_marker_clear(const char *host_ifname);
bool del_marker_exists(const char *host_ifname);
bool del_marker_is_lasting(const char *host_ifname);
/* Whether a DEL of any attachment has begun in the last two seconds. */
bool del_ran_recently(void);

#endif
