/* SPDX-License-Identifier: GPL-2.0-or-later */
/* neighbour-table - diagnose wrong MAC addresses, and failed ARP or neighbour discovery; see why.h */
#ifndef WHY_NEIGHBOUR_TABLE_H
#define WHY_NEIGHBOUR_TABLE_H

struct why;

/* The target's MAC address in the client's neighbour table.  Return: owned by the caller; "": none. */
char *neighbour_get_mac(const struct why *w);
/* The client's neighbour entry has another MAC address than the target's; or resolution fails. */
bool diagnose_wrong_neighbour_mac(struct why *w);
bool diagnose_neighbour_failure(struct why *w);

#endif
