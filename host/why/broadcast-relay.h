/* SPDX-License-Identifier: GPL-2.0-or-later */
/* broadcast-relay - IPv4 broadcasts to a published UDP port, which heddle-ports relays; see why.h */
#ifndef WHY_BROADCAST_RELAY_H
#define WHY_BROADCAST_RELAY_H

struct why;

/* If an outside client connects to such a port, notes a forward rule that keeps broadcasts from it. */
void note_filtered_broadcasts(struct why *w);

#endif
