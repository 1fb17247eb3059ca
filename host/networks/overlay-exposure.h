/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * overlay-exposure - which unpublished ports of an overlay are open to the outside
 *
 * Without masquerading, replies may enter by any node, so no node can tell them from new connections
 * to another node's containers.  Only a TCP SYN can be recognised without state.
 */
#ifndef NETWORKS_OVERLAY_EXPOSURE_H
#define NETWORKS_OVERLAY_EXPOSURE_H

struct network;

/* By the network's own settings, not those of a node.  False for other drivers. */
bool overlay_has_open_udp(const struct network *net);

/* Warn of what is open on @net, unless the same was open on @before, which may be NULL. */
void overlay_warn_of_exposure(const struct network *net, const struct network *before);

#endif
