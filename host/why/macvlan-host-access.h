/* SPDX-License-Identifier: GPL-2.0-or-later */
/* macvlan-host-access - causes between this host and a macvlan network that can have host-access */
#ifndef WHY_MACVLAN_HOST_ACCESS_H
#define WHY_MACVLAN_HOST_ACCESS_H

struct link;
struct why;

/* The client's macvlan @link, on the host's @parent, leads to an address of this host. */
bool diagnose_host_access_from_container(struct why *w, const struct link *link,
					 const char *parent);

/* This host routes the target, which is on the macvlan @link, via its @parent. */
bool diagnose_host_access_to_container(struct why *w, const struct link *link, const char *parent);

/* The client is a container behind this host, and the target's network has the option. */
bool diagnose_host_access_forwarding(struct why *w, const struct link *link);

/* The client's macvlan @link leads to a port that is published at the host access address. */
bool diagnose_host_access_port(struct why *w, const struct link *link);

/* w->probe_packet.drop is in the forward chain of a host access device. */
bool diagnose_host_access_filter(struct why *w);

#endif
