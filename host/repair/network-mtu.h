/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-mtu - give the links of a running network the MTU of its config
 *
 * A veth silently drops a frame that is larger than the receiving end's MTU, so senders change
 * first when the MTU shrinks, and last when it grows:
 *
 *	smaller:	the bridge, which the host routes into; the containers' ends; the host's ends
 *	larger:		the host's ends; the containers' ends; the bridge
 *
 * Two containers are each other's senders, so all their ends change in one pass with no plugin in
 * between.  That is why this is not a step of REPAIR.  The exception is an overlay network, whose
 * plugin gets the MTU from netd; netd only raises its devices, and they are lowered here afterwards.
 *
 * Only links that heddle created are changed, and only from an MTU that a config gave them.
 */
#ifndef REPAIR_NETWORK_MTU_H
#define REPAIR_NETWORK_MTU_H

#include <jansson.h>
#include <stdint.h>

struct cache;
struct err;
struct link;
struct network;
struct nl;
struct reconcile_report;

/* The key mtu of a conflist's interface plugin; 0: the default. */
json_int_t network_mtu_of_conflist(json_t *conf);

/*
 * Set the MTU of a bridge port, or of the interface with the gateway.  @port, @link: as read before; one
 * that was too small for IPv6 gets heddle's IPv6 settings again.  Return: 0 or a negative errno.
 */
int network_mtu_set_port(struct nl *nl, const struct link *port, uint32_t mtu, struct err *e);
int network_mtu_set_gateway(struct nl *nl, const struct link *link, uint32_t mtu, struct err *e);

/**
 * network_mtu_reconcile() - set the MTU of a network's links
 * @attachments: the network's
 * @former_mtus: an array of the values of the key mtu since the links last agreed with a config
 * @report: gets a row for each container that was changed, left alone or could not be changed
 *
 * Return: 0, or a negative errno if a link of the host cannot be read or changed.
 */
int network_mtu_reconcile(const struct network *net, const struct cache *attachments,
			  const json_t *former_mtus, struct reconcile_report *report,
			  struct err *e);

#endif
