/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-relay-sync - wait until heddle-ports has followed a change of the published ports
 *
 * heddle-ports copies the ports from nftables' notifications into a BPF map.  A plugin connects to an
 * abstract socket, and the relay closes the connection once it has read all notifications.  No data
 * is exchanged, so other users gain nothing by connecting.
 */
#ifndef PORT_RELAY_SYNC_H
#define PORT_RELAY_SYNC_H

/* For heddle-ports.  Return: a non-blocking listener, which the caller owns; or a negative errno. */
int relay_sync_listen(void);

/* Return: true once the relay is up to date; false if none listens, or after two seconds. */
bool relay_sync_wait(void);

#endif
