/* SPDX-License-Identifier: GPL-2.0-or-later */
/* underlay-private - the cache that underlay.c fills, and underlay-lans.c reads */
#ifndef NETD_UNDERLAY_PRIVATE_H
#define NETD_UNDERLAY_PRIVATE_H

#include <ev.h>

#include "lib/kernel/host-settings.h"
#include "lib/kernel/tunnel-ifname.h"
#include "netd/node/underlay.h"

#define LISTENERS 4

struct listener {
	void (*fn)(void *ctx);
	void *ctx;
};

struct underlay_link {
	int index;
	char name[IFNAMSIZ];
	unsigned int flags; /* IFF_UP, IFF_LOOPBACK */
	uint32_t mtu;
	bool for_containers;	   /* made for containers by heddle, Docker or similar tools */
	bool is_vpn;		   /* a tunnel */
	bool is_data_plane_device; /* a device of the data plane */
};

/* A growable array. */
struct list {
	void *items;
	size_t count, capacity;
};

/* The results of the last netlink dump. */
struct tables {
	struct list links;  /* struct underlay_link: those with addresses or routes */
	struct list addrs;  /* struct addr, in the kernel's order; no link-local ones */
	struct list routes; /* struct route: default ones, and those with an MTU */
};

/* The last route to a member that has counted; see underlay_set_members(). */
struct member_route {
	struct ip_addr member_ip;
	uint32_t mtu; /* the smallest of the route and its interfaces; 0: no route */
	int ifindex;  /* of the first next hop */
	uint8_t prefix_len;
	bool bypasses_own_address;   /* see underlay_has_indirect_routes() */
	bool has_unconfirmed_change; /* the kernel has another route now */
};

struct underlay {
	struct ev_loop *loop;
	struct nl *nl; /* for dumps */
	struct tables cache;
	ev_io io;
	ev_timer refresh_timer;
	ev_timer routes_timer;	   /* for changes that can affect only the routes to members */
	struct ip_addr own_ip;	   /* of underlay_set_members() */
	struct list member_routes; /* struct member_route */
	uint32_t own_mtu;
	bool has_route_bypassing_own_ip;
	struct listener change_callbacks[LISTENERS];
	size_t n_change_callbacks;
	struct listener routes_callback;
};

#define EACH(type, var, list)                                                                      \
	for (const type *var = (list).items, *end_ = var + (list).count; var < end_; var++)

static inline const struct underlay_link *underlay_find_link(const struct tables *t, int index)
{
	EACH(struct underlay_link, link, t->links)
	if (link->index == index)
		return link;

	return NULL;
}

static inline bool is_underlay_link(const struct underlay_link *link)
{
	return link && !(link->flags & IFF_LOOPBACK) && !is_heddle_ifname(link->name) &&
	       !is_heddle_tunnel_ifname(link->name);
}

#endif
