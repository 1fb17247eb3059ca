/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dataplane-ack - acknowledges rows once the local data plane has them, and waits for such acks
 *
 * Received rows are queued. When the data plane reports that the kernel has all entries, their
 * owners get an acknowledgement. The data plane gets rows earlier than this module (inside the
 * gossip core's call), so a queued row needs another flush.
 */
#include <errno.h>
#include <stdlib.h>

#include "lib/base/memory.h"
#include "netd/networks/private.h"
#include "overlay/rows/dataplane-ack.h"

/* ---- sending acknowledgements ---------------------------------------------- */

void acks_queue_for_gossip_row(struct networks *nets, const struct network_id *network,
			       const struct node_id *owner, uint64_t version)
{
	for (size_t i = 0; i < nets->n_pending_acks; i++) {
		struct pending_ack *ack = &nets->pending_acks[i];

		if (!network_id_equal(&ack->network, network) || !node_id_equal(&ack->owner, owner))
			continue;
		ack->version = version > ack->version ? version : ack->version;
		return;
	}
	nets->pending_acks = array_grow(nets->pending_acks, nets->n_pending_acks,
					&nets->cap_pending_acks, sizeof(*nets->pending_acks));
	nets->pending_acks[nets->n_pending_acks++] =
		(struct pending_ack){ *network, *owner, version };
}

void acks_send_pending(void *ctx)
{
	struct networks *nets = ctx;

	for (size_t i = 0; nets->is_cluster_up && i < nets->n_pending_acks; i++) {
		const struct pending_ack *ack = &nets->pending_acks[i];

		dataplane_ack_send(cluster_dataplane_acks(nets->cluster), &ack->network,
				   &ack->owner, ack->version, cluster_now_ms(nets->cluster));
		nets->counters.acks_sent++;
	}
	nets->n_pending_acks = 0;
}

/* ---- waiting for acknowledgements ------------------------------------------ */

struct ack_wait acks_begin_dataplane_wait(const struct networks *nets,
					  const struct network_id *network)
{
	return (struct ack_wait){
		*network, rows_own_latest_version(cluster_gossip_rows(nets->cluster), network),
		cluster_now_ms(nets->cluster)
	};
}

/* Large networks do not use acknowledgements. */
bool acks_are_skipped(const struct networks *nets, const struct ack_wait *w)
{
	return rows_member_count(cluster_gossip_rows(nets->cluster), &w->network) >
	       DATAPLANE_ACK_MEMBERS;
}

int acks_timeout_ms(const struct networks *nets, const struct ack_wait *w)
{
	if (rows_initial_sync_is_done(cluster_gossip_rows(nets->cluster), &w->network))
		return DATAPLANE_ACK_MS;
	return INITIAL_SYNC_MS;
}

int acks_poll_all_received(const struct networks *nets, const struct ack_wait *w)
{
	if (!nets->is_cluster_up)
		return 0;
	if (!rows_initial_sync_is_done(cluster_gossip_rows(nets->cluster), &w->network))
		return -EAGAIN;
	if (acks_are_skipped(nets, w) ||
	    dataplane_ack_received_from_all(cluster_dataplane_acks(nets->cluster), &w->network,
					    w->version))
		return 0;

	if (cluster_now_ms(nets->cluster) - w->published_at < DATAPLANE_ACK_MS)
		return -EAGAIN;
	return -ETIME;
}

bool acks_finish_dataplane_wait(struct networks *nets, const struct ack_wait *w, int r)
{
	if (!nets->is_cluster_up)
		return false;
	nets->counters.ack_wait_s +=
		(double)(cluster_now_ms(nets->cluster) - w->published_at) / 1000;
	if (r < 0)
		nets->counters.ack_timeouts++;
	else if (acks_are_skipped(nets, w))
		nets->counters.acks_skipped++;
	else
		nets->counters.adds_acked++;

	return r == 0 && !acks_are_skipped(nets, w);
}
