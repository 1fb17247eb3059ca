/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dataplane-ack - acknowledge that a row is installed in the kernel's data plane
 *
 * A node that has programmed an owner's row into its kernel acknowledges it with one datagram,
 * which is not retransmitted.  The owner may wait for all members before it reports an endpoint as
 * up.  It bounds that wait (40 ms), because the datagram can be lost.  Acknowledgements are
 * cumulative.
 *
 * This applies only to small networks: in larger ones nodes send no acknowledgements, and owners do
 * not wait.
 */
#ifndef OVERLAY_DATAPLANE_ACK_H
#define OVERLAY_DATAPLANE_ACK_H

#include "overlay/base/module.h"
#include "overlay/rows/row.h"

#define DATAPLANE_ACK_MEMBERS	  16 /* size limit of a network, including this node */
#define DATAPLANE_ACK_INTERVAL_MS 5  /* ms between datagrams to one owner */

struct dataplane_acks;
struct rows;

/* Data of EVENT_DATAPLANE_ACK; the event's node is the sender. */
struct dataplane_ack_event {
	struct network_id network;
	uint64_t version;
};

extern const struct module_ops dataplane_ack_ops;

/**
 * dataplane_ack_new() - for gossip_attach_module(gossip, &dataplane_ack_ops, acks)
 * @rows:	must outlive it
 */
struct dataplane_acks *dataplane_ack_new(struct gossip *gossip, struct rows *rows);
void dataplane_ack_free(struct dataplane_acks *acks);

/*
 * Acknowledge that this node's kernel has @owner's rows of the network up to @version.  The next
 * gossip_run_timers() sends it, at once or within DATAPLANE_ACK_INTERVAL_MS.  Pending
 * acknowledgements to one owner share a datagram.
 */
void dataplane_ack_send(struct dataplane_acks *acks, const struct network_id *network,
			const struct node_id *owner, uint64_t version, ms_t now);

/**
 * dataplane_ack_received_from_all() - whether all live members of a network have acknowledged a version
 * @version:	from rows_own_latest_version()
 *
 * Check again at each EVENT_DATAPLANE_ACK, and when a member dies or leaves.
 *
 * Return: also true if there is no other member; false if the network has more than
 * DATAPLANE_ACK_MEMBERS, or if this node is not in it.
 */
bool dataplane_ack_received_from_all(const struct dataplane_acks *acks,
				     const struct network_id *network, uint64_t version);

#endif
