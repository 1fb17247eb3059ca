/* SPDX-License-Identifier: GPL-2.0-or-later */
/* client-interfaces - diagnose a client whose interfaces are down or missing; see why.h */
#ifndef WHY_CLIENT_INTERFACES_H
#define WHY_CLIENT_INTERFACES_H

struct why;

bool diagnose_client_links(struct why *w); /* are the client's interfaces up? */

/* Whether engines give containers interfaces of this kind; a VPN makes others. */
bool is_engine_link_kind(const char *kind);

/* Blames an interface of the client on the LAN, such as a macvlan, that ignores router advertisements. */
bool diagnose_disabled_slaac(struct why *w);

#endif
