/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * broadcast-private - internal state of the broadcast queue, and its functions for the gossip core
 */
#ifndef OVERLAY_BROADCAST_PRIVATE_H
#define OVERLAY_BROADCAST_PRIVATE_H

#include "overlay/members/broadcast-queue.h"

#define BROADCAST_SEND_LIMIT 32 /* maximum transmissions of an item by one node */
#define BROADCAST_URGENT_FACTOR                                                                    \
	8 /* rate limit of urgent flushes, in multiples of gossip_bytes_per_s */
#define BROADCAST_TTL_MS (10 * 1000) /* items older than this are dropped */

struct broadcast_item {
	uint32_t key;
	uint16_t lane_index;
	uint8_t n_sends; /* number of sends so far: selects the list */
	uint8_t max_sends;
	bool used;
	uint32_t prev, next; /* in the list, or in that of free items */
	uint32_t hash_next;
	ms_t queued_at;
};

struct broadcast_lane {
	uint16_t scope;
	uint8_t class;
	uint8_t fanout; /* of the next flush, if it is to a whole scope */
	uint32_t count;
	ms_t flushed_until;	 /* @next_flush_at of the queue at its latest flush */
	uint32_t nonempty_lists; /* bit i: head_by_send_count[i] is not empty */
	uint32_t head_by_send_count[BROADCAST_SEND_LIMIT]; /* lists by number of sends */
};

struct broadcast_queue {
	struct gossip *gossip;
	struct broadcast_source sources[BROADCAST_CLASSES];
	struct broadcast_targets targets[BROADCAST_SCOPES];
	struct broadcast_lane *lanes;
	struct broadcast_item *items;
	uint32_t *hash_buckets;
	uint32_t cap, first_free, n_items, n_hash_buckets;
	uint16_t n_lanes;
	int64_t tokens; /* bytes; negative after a datagram that exceeded the balance */
	ms_t tokens_filled_at, pruned_at, next_flush_at;
	/* A separate token bucket for urgent items, which go to a whole small scope at once. */
	ms_t urgent_flush_at, urgent_filled_at;
	int64_t urgent_tokens;
};

struct broadcast_queue *broadcast_queue_new(struct gossip *gossip);
void broadcast_queue_free(struct broadcast_queue *queue);
void broadcast_start_flush_timer(struct broadcast_queue *queue, ms_t now);
void broadcast_tick(void *self, ms_t now);
ms_t broadcast_deadline(const void *self);

#endif
