/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * old-relay - stop a heddle-ports that has no unprivileged worker
 *
 * Needed for:	release 2.0.0-4
 * Until:	its relay has been replaced, at the latest with a reboot
 *
 * That relay occupies port 53, applies no policy, and re-executes itself only while it has no
 * clients.  It cannot hand over its connections.
 */
#ifndef COMPAT_OLD_RELAY_H
#define COMPAT_OLD_RELAY_H

/*
 * Terminates such a relay in the caller's network namespace, if one runs.  Then waits up to two
 * seconds until it has exited, or with systemd, until its successor runs.
 */
void old_relay_stop(void);

#endif
