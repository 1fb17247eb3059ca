/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * address-shares - decides when this node shares its subnets, VNIs and subnet pools
 *
 * overlay/blocks/range-share.h has the rules for one space.  This module applies them to all spaces,
 * shortly after a cluster event and on the control method node.share.
 */
#ifndef NETD_NETWORKS_ADDRESS_SHARES_H
#define NETD_NETWORKS_ADDRESS_SHARES_H

struct networks;

/* Initialize @nets->address_share_timer, which the caller stops, and register the method. */
void address_shares_init(struct networks *nets);

/* Look for spaces that need a share soon, unless that is scheduled already. */
void address_shares_schedule(struct networks *nets);

#endif
