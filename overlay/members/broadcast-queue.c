/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * broadcast-queue - the broadcast queue: epidemic dissemination (gossip) of changes
 *
 * All items are in one pool.  The items of one (scope, class) form a lane, which has one list per
 * transmission count, so the least often sent items are found without a search.  A hash table finds
 * items by lane and key.
 */
#include "lib/base/memory.h"
#include "overlay/members/broadcast-queue.h"

#include <assert.h>
#include <stdlib.h>

#include "overlay/members/gossip-private.h"
#include "overlay/members/broadcast-private.h"

#define NONE UINT32_MAX

static uint32_t hash_broadcast_key(const struct broadcast_queue *queue, uint16_t lane, uint32_t key)
{
	uint64_t h = ((uint64_t)lane << 32 | key) * 0x9e3779b97f4a7c15U;

	return (uint32_t)(h >> 32) & (queue->n_hash_buckets - 1);
}

static uint32_t find_queued_broadcast(const struct broadcast_queue *queue, uint16_t lane,
				      uint32_t key)
{
	uint32_t i;

	if (queue->n_hash_buckets == 0)
		return NONE;
	for (i = queue->hash_buckets[hash_broadcast_key(queue, lane, key)]; i != NONE;
	     i = queue->items[i].hash_next)
		if (queue->items[i].key == key && queue->items[i].lane_index == lane)
			break;
	return i;
}

static uint16_t find_broadcast_lane(const struct broadcast_queue *queue, uint16_t scope,
				    enum broadcast_class class)
{
	uint16_t i;

	for (i = 0; i < queue->n_lanes; i++)
		if (queue->lanes[i].scope == scope && queue->lanes[i].class == class)
			break;
	return i;
}

/* The lane of (scope, class), created if needed.  Return: its index. */
static uint16_t get_or_create_broadcast_lane(struct broadcast_queue *queue, uint16_t scope,
					     enum broadcast_class class)
{
	uint16_t i = find_broadcast_lane(queue, scope, class);

	if (i < queue->n_lanes)
		return i;
	queue->lanes = xreallocarray(queue->lanes, i + 1U, sizeof(*queue->lanes));
	queue->lanes[i] = (struct broadcast_lane){ .scope = scope, .class = (uint8_t)class };
	for (unsigned int n = 0; n < BROADCAST_SEND_LIMIT; n++)
		queue->lanes[i].head_by_send_count[n] = NONE;
	queue->n_lanes++;
	return i;
}

/* ---- lists ------------------------------------------------------------------ */

/* The newest item comes first. */
static void link_broadcast_into_lane(struct broadcast_queue *queue, uint32_t i)
{
	struct broadcast_item *item = &queue->items[i];
	struct broadcast_lane *lane = &queue->lanes[item->lane_index];
	uint32_t *head = &lane->head_by_send_count[item->n_sends];

	item->prev = NONE;
	item->next = *head;
	if (*head != NONE)
		queue->items[*head].prev = i;
	*head = i;
	lane->nonempty_lists |= 1U << item->n_sends;
	lane->count++;
}

static void unlink_broadcast_from_lane(struct broadcast_queue *queue, uint32_t i)
{
	struct broadcast_item *item = &queue->items[i];
	struct broadcast_lane *lane = &queue->lanes[item->lane_index];

	if (item->prev != NONE)
		queue->items[item->prev].next = item->next;
	else
		lane->head_by_send_count[item->n_sends] = item->next;
	if (item->next != NONE)
		queue->items[item->next].prev = item->prev;
	if (lane->head_by_send_count[item->n_sends] == NONE)
		lane->nonempty_lists &= ~(1U << item->n_sends);
	lane->count--;
}

/* Free an item that is in no list. */
static void free_broadcast(struct broadcast_queue *queue, uint32_t i)
{
	uint32_t *at = &queue->hash_buckets[hash_broadcast_key(queue, queue->items[i].lane_index,
							       queue->items[i].key)];

	while (*at != i)
		at = &queue->items[*at].hash_next;
	*at = queue->items[i].hash_next;
	queue->items[i].used = false;
	queue->items[i].next = queue->first_free;
	queue->first_free = i;
	queue->n_items--;
}

/* ---- pool ------------------------------------------------------------------- */

/* Make room for items. */
static void grow_broadcast_pool(struct broadcast_queue *queue)
{
	uint32_t cap = queue->cap ? queue->cap * 2 : 16;

	queue->items = xreallocarray(queue->items, cap, sizeof(*queue->items));
	queue->hash_buckets = xreallocarray(queue->hash_buckets, cap, sizeof(*queue->hash_buckets));
	for (uint32_t i = queue->cap; i < cap; i++)
		queue->items[i] = (struct broadcast_item){ .next = i + 1 < cap ? i + 1 : NONE };
	queue->first_free = queue->cap;
	queue->cap = queue->n_hash_buckets = cap;
	for (uint32_t i = 0; i < queue->n_hash_buckets; i++)
		queue->hash_buckets[i] = NONE;
	for (uint32_t i = 0; i < queue->cap; i++) {
		struct broadcast_item *item = &queue->items[i];
		uint32_t *head;

		if (!item->used)
			continue;
		head = &queue->hash_buckets[hash_broadcast_key(queue, item->lane_index, item->key)];
		item->hash_next = *head;
		*head = i;
	}
}

static uint32_t alloc_broadcast(struct broadcast_queue *queue, uint16_t lane, uint32_t key)
{
	uint32_t i, *head;

	if (queue->first_free == NONE)
		grow_broadcast_pool(queue);

	i = queue->first_free;
	queue->first_free = queue->items[i].next;
	head = &queue->hash_buckets[hash_broadcast_key(queue, lane, key)];
	queue->items[i] = (struct broadcast_item){
		.key = key, .lane_index = lane, .used = true, .hash_next = *head
	};
	*head = i;
	queue->n_items++;
	return i;
}

/* ---- the interface ---------------------------------------------------------- */

struct broadcast_queue *broadcast_queue_new(struct gossip *gossip)
{
	struct broadcast_queue *queue = xcalloc(1, sizeof(*queue));

	queue->gossip = gossip;
	queue->first_free = NONE;
	queue->tokens = gossip_settings(gossip)->gossip_bytes_per_s;
	return queue;
}

void broadcast_queue_free(struct broadcast_queue *queue)
{
	if (!queue)
		return;
	free(queue->items);
	free(queue->hash_buckets);
	free(queue->lanes);
	free(queue);
}

void broadcast_set_source(struct broadcast_queue *queue, enum broadcast_class class,
			  struct broadcast_source source)
{
	assert(class < BROADCAST_CLASSES);
	queue->sources[class] = source;
}

void broadcast_set_targets(struct broadcast_queue *queue, uint16_t scope,
			   struct broadcast_targets targets)
{
	assert(scope < BROADCAST_SCOPES);
	queue->targets[scope] = targets;
}

/* The time of the flush after @now.  Ticks have a fixed phase, even if there is nothing to send. */
static ms_t next_gossip_flush_time(const struct broadcast_queue *queue, ms_t now)
{
	const struct settings *settings = gossip_settings(queue->gossip);

	if (!settings->gossips_only_on_tick)
		return now + settings->gossip_interval;
	return queue->next_flush_at +
	       (now - queue->next_flush_at) / settings->gossip_interval *
		       settings->gossip_interval +
	       settings->gossip_interval;
}

/* Whether the lane's next flush is urgent: it goes to all members of a small scope. */
static bool broadcast_lane_is_urgent(const struct broadcast_queue *queue,
				     const struct broadcast_lane *lane)
{
	const struct settings *settings = gossip_settings(queue->gossip);

	return !settings->gossips_only_on_tick && lane->fanout > settings->gossip_fanout;
}

void broadcast_enqueue(struct broadcast_queue *queue, uint16_t scope, enum broadcast_class class,
		       uint32_t key, unsigned int limit, unsigned int fanout, ms_t now)
{
	uint16_t lane = get_or_create_broadcast_lane(queue, scope, class);
	unsigned int left;
	uint32_t i;

	if (queue->n_items == 0 && gossip_settings(queue->gossip)->gossips_only_on_tick &&
	    queue->next_flush_at <= now)
		queue->next_flush_at = next_gossip_flush_time(queue, now);
	i = find_queued_broadcast(queue, lane, key);
	if (i != NONE)
		unlink_broadcast_from_lane(queue, i);
	else
		i = alloc_broadcast(queue, lane, key);

	left = queue->items[i].max_sends - queue->items[i].n_sends;
	if (limit > left)
		left = limit < BROADCAST_SEND_LIMIT ? limit : BROADCAST_SEND_LIMIT;
	queue->items[i].n_sends = 0;
	queue->items[i].max_sends = (uint8_t)left;
	queue->items[i].queued_at = now;
	if (fanout > queue->lanes[lane].fanout)
		queue->lanes[lane].fanout = (uint8_t)fanout;
	if (broadcast_lane_is_urgent(queue, &queue->lanes[lane]))
		queue->urgent_flush_at = now;
	link_broadcast_into_lane(queue, i);
}

void broadcast_cancel(struct broadcast_queue *queue, uint16_t scope, enum broadcast_class class,
		      uint32_t key)
{
	uint16_t lane = find_broadcast_lane(queue, scope, class);
	uint32_t i = lane < queue->n_lanes ? find_queued_broadcast(queue, lane, key) : NONE;

	if (i == NONE)
		return;
	unlink_broadcast_from_lane(queue, i);
	free_broadcast(queue, i);
}

size_t broadcast_queue_length(const struct broadcast_queue *queue)
{
	return queue->n_items;
}

/* ---- filling ---------------------------------------------------------------- */

/*
 * Add the items of one list until one does not fit.  Smaller items after it come first in the
 * next datagram.  Return: whether there may be room for more.
 */
static bool fill_datagram_from_list(struct broadcast_queue *queue,
				    const struct broadcast_lane *lane, unsigned int sends,
				    struct tlv_writer *w, uint32_t *sent)
{
	const struct broadcast_source *source = &queue->sources[lane->class];
	uint32_t i, next;

	for (i = lane->head_by_send_count[sends]; i != NONE; i = next) {
		int r = source->render(source->self, queue->items[i].key, w);

		next = queue->items[i].next;
		if (r == 0)
			return false;
		unlink_broadcast_from_lane(queue, i);
		if (r < 0) {
			free_broadcast(queue, i);
			continue;
		}
		queue->items[i].next = *sent;
		*sent = i;
	}
	return true;
}

/* @send_count_limit: add only items with fewer sends than this. */
static void fill_datagram_from_lane(struct broadcast_queue *queue, struct broadcast_lane *lane,
				    unsigned int send_count_limit, struct tlv_writer *w)
{
	struct tlv_writer part = *w;
	uint32_t sent = NONE, next;

	if (lane->class == BROADCAST_MEMBER && part.cap > part.len + DATAGRAM_PAYLOAD / 2)
		part.cap = part.len + DATAGRAM_PAYLOAD / 2;
	for (unsigned int n = 0; n < send_count_limit; n++)
		if (lane->nonempty_lists >> n & 1 &&
		    !fill_datagram_from_list(queue, lane, n, &part, &sent))
			break;
	w->len = part.len;
	/* Requeue the sent items only now, so that none is added to the datagram twice. */
	for (; sent != NONE; sent = next) {
		struct broadcast_item *item = &queue->items[sent];

		next = item->next;
		if (++item->n_sends >= item->max_sends)
			free_broadcast(queue, sent);
		else
			link_broadcast_into_lane(queue, sent);
	}
}

static void fill_datagram_from_scope(struct broadcast_queue *queue, uint16_t scope,
				     unsigned int send_count_limit, struct tlv_writer *w)
{
	for (unsigned int class = 0; class < BROADCAST_CLASSES; class ++) {
		uint16_t lane = find_broadcast_lane(queue, scope, class);

		if (lane < queue->n_lanes && queue->lanes[lane].count > 0)
			fill_datagram_from_lane(queue, &queue->lanes[lane], send_count_limit, w);
	}
}

void broadcast_piggyback(struct broadcast_queue *queue, uint16_t scope, struct tlv_writer *w)
{
	if (queue->n_items == 0)
		return;
	if (scope != 0)
		fill_datagram_from_scope(queue, scope, BROADCAST_SEND_LIMIT, w);
	fill_datagram_from_scope(queue, 0, BROADCAST_SEND_LIMIT, w);
}

void gossip_send_datagram(struct gossip *gossip, const struct peer *to, struct tlv_writer *w,
			  uint16_t scope)
{
	broadcast_piggyback(gossip->broadcasts, scope, w);
	gossip_send_no_piggyback(gossip, to, w);
}

/* ---- flushing --------------------------------------------------------------- */

/* The fanout of this flush.  An urgent item raises it for one flush only. */
static unsigned int consume_gossip_fanout(struct broadcast_queue *queue, uint16_t scope)
{
	unsigned int fanout = gossip_settings(queue->gossip)->gossip_fanout;

	for (uint16_t i = 0; i < queue->n_lanes; i++) {
		if (queue->lanes[i].scope != scope || queue->lanes[i].count == 0)
			continue;
		if (queue->lanes[i].fanout > fanout)
			fanout = queue->lanes[i].fanout;
		queue->lanes[i].fanout = 0;
	}
	return fanout < BROADCAST_FANOUT ? fanout : BROADCAST_FANOUT;
}

/*
 * @only_new_items:	send only items that were added since the last flush of the scope.  The i-th
 *		datagram then contains items with up to i sends.
 */
static void gossip_to_scope(struct broadcast_queue *queue, uint16_t scope, bool only_new_items,
			    ms_t now)
{
	struct broadcast_targets *targets = &queue->targets[scope];
	struct peer to[BROADCAST_FANOUT];
	size_t n = 0;

	if (targets->pick)
		n = targets->pick(targets->self, scope, consume_gossip_fanout(queue, scope), to,
				  now);
	for (size_t i = 0; i < n && queue->n_items > 0; i++) {
		uint8_t buf[DATAGRAM_PAYLOAD];
		struct tlv_writer w = { .buf = buf, .cap = sizeof(buf) };

		if (only_new_items)
			fill_datagram_from_scope(queue, scope, (unsigned int)i + 1, &w);
		else
			broadcast_piggyback(queue, scope, &w);
		if (w.len == 0)
			break;
		queue->tokens -= (int64_t)w.len + FRAME_OVERHEAD;
		gossip_send_no_piggyback(queue->gossip, &to[i], &w);
	}
}

static void mark_gossip_scope_flushed(struct broadcast_queue *queue, uint16_t scope)
{
	for (uint16_t i = 0; i < queue->n_lanes; i++)
		if (queue->lanes[i].scope == scope)
			queue->lanes[i].flushed_until = queue->next_flush_at;
}

/* Add @rate tokens (bytes) per second, up to a burst of one second. */
static void refill_token_bucket(int64_t *tokens, ms_t *filled_at, int64_t rate, ms_t now)
{
	ms_t passed = now - *filled_at;

	*tokens += passed > 1000 ? rate : rate * (int64_t)passed / 1000;
	if (*tokens > rate)
		*tokens = rate;
	*filled_at = now;
}

/*
 * Urgent flushes are not paced, so that a container does not wait for earlier ones.  They have
 * their own token bucket, so that a burst of containers does not starve retransmissions.
 */
static void flush_urgent_broadcasts(struct broadcast_queue *queue, ms_t now)
{
	int64_t rate = gossip_settings(queue->gossip)->gossip_bytes_per_s, tokens = queue->tokens;

	queue->urgent_flush_at = MS_NEVER;
	refill_token_bucket(&queue->urgent_tokens, &queue->urgent_filled_at,
			    BROADCAST_URGENT_FACTOR * rate, now);
	for (uint16_t i = 0; i < queue->n_lanes && queue->urgent_tokens > 0; i++) {
		if (queue->lanes[i].count == 0 ||
		    !broadcast_lane_is_urgent(queue, &queue->lanes[i]))
			continue;
		gossip_to_scope(queue, queue->lanes[i].scope, true, now);
		queue->urgent_tokens -= tokens - queue->tokens;
		queue->tokens = tokens;
	}
}

void broadcast_tick(void *self, ms_t now)
{
	struct broadcast_queue *queue = self;

	if (queue->n_items > 0 && now < queue->next_flush_at && now >= queue->urgent_flush_at)
		flush_urgent_broadcasts(queue, now);
	if (queue->n_items == 0 || now < queue->next_flush_at)
		return;
	refill_token_bucket(&queue->tokens, &queue->tokens_filled_at,
			    gossip_settings(queue->gossip)->gossip_bytes_per_s, now);
	queue->next_flush_at = next_gossip_flush_time(queue, now);
	if (queue->tokens <= 0)
		return;

	if (now - queue->pruned_at >= BROADCAST_TTL_MS / 4) {
		/* Drop old items: anti-entropy has delivered them by now. */
		for (uint32_t i = 0; i < queue->cap; i++)
			if (queue->items[i].used &&
			    now - queue->items[i].queued_at > BROADCAST_TTL_MS) {
				unlink_broadcast_from_lane(queue, i);
				free_broadcast(queue, i);
			}
		queue->pruned_at = now;
	}
	/* Lanes of one scope are sent together. */
	for (uint16_t i = 0; i < queue->n_lanes; i++)
		if (queue->lanes[i].count > 0 &&
		    queue->lanes[i].flushed_until != queue->next_flush_at) {
			mark_gossip_scope_flushed(queue, queue->lanes[i].scope);
			gossip_to_scope(queue, queue->lanes[i].scope, false, now);
		}
}

ms_t broadcast_deadline(const void *self)
{
	const struct broadcast_queue *queue = self;

	if (queue->n_items == 0)
		return MS_NEVER;

	if (queue->urgent_flush_at < queue->next_flush_at)
		return queue->urgent_flush_at;
	return queue->next_flush_at;
}

void broadcast_start_flush_timer(struct broadcast_queue *queue, ms_t now)
{
	const struct settings *settings = gossip_settings(queue->gossip);

	queue->tokens_filled_at = queue->pruned_at = queue->urgent_filled_at = now;
	queue->next_flush_at = now;
	queue->urgent_tokens = BROADCAST_URGENT_FACTOR * (int64_t)settings->gossip_bytes_per_s;
	queue->urgent_flush_at = MS_NEVER;
	if (settings->gossips_only_on_tick)
		queue->next_flush_at +=
			gossip_random(queue->gossip, (uint32_t)settings->gossip_interval);
}
