/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * route-localnet - route_localnet, and the chains that guard it
 *
 * Published ports at 127.0.0.1 need route_localnet on the interface that leads to the container.  It
 * also lets everything behind that interface reach the host's services at 127.0.0.1 (CVE-2020-8558),
 * unless the chains of ruleset_localnet drop those packets.  The setting stays until the network is
 * removed, so the chains belong to the setting, not to a port.
 *
 * @nft is an open NETLINK_NETFILTER socket.
 */
#ifndef ROUTE_LOCALNET_H
#define ROUTE_LOCALNET_H

#include <net/if.h>

struct err;
struct nl;

bool localnet_is_on(const char *ifname);

/*
 * Create the guard, then set route_localnet on an interface.  Return: 0, also where /proc/sys is
 * read-only or the kernel has no nftables; or a negative errno.
 */
int localnet_enable(struct nl *nft, const char *ifname, struct err *e);

/**
 * localnet_find_enabled_link() - an interface on which heddle has set route_localnet
 * @ret:	its name
 *
 * The record may be missing (host-settings.h), so a bridge is also recognised by its name or its arp_notify.
 *
 * Return: 1, 0 if there is none, or a negative errno.
 */
int localnet_find_enabled_link(char ret[IFNAMSIZ], struct err *e);

/* As localnet_find_enabled_link(), but 0 while the guard exists. */
int localnet_find_unguarded(struct nl *nft, char ret[IFNAMSIZ], struct err *e);

/* Remove the guard if no interface and no published port needs it.  Return: 0 or a negative errno. */
int localnet_release_guard(struct nl *nft, struct err *e);

#endif
