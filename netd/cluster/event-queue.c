/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * event-queue - the queue of gossip events for subscribers
 *
 * An event's pointers are valid only during the gossip core's call, so the event and its data are
 * deep-copied into one allocation.
 */
#define LOG_AREA "cluster"

#include <stdlib.h>

#include "lib/base/memory.h"
#include "netd/cluster/private.h"
#include "netd/loop/log.h"
#include "overlay/blocks/distributed-ipam.h"
#include "overlay/members/member-profile.h"
#include "overlay/rows/endpoint-count-query.h"
#include "overlay/rows/remote-trace.h"
#include "overlay/rows/dataplane-ack.h"
#include "overlay/rows/row-replication.h"

struct queued_event {
	struct queued_event *next;
	struct event event;
	union {
		uint32_t generation;
		struct network_id network;
		struct row_event row;
		struct definition definition;
		struct block_event block;
		struct dataplane_ack_event dataplane_ack;
		struct endpoint_count_request count_request;
		struct trace_report trace_report;
	} payload;
	alignas(max_align_t) uint8_t copies[]; /* the profile, then the row or the body */
};

#define ALIGNED(n) (((n) + alignof(max_align_t) - 1) & ~(alignof(max_align_t) - 1))

/* The size of @ev->payload, by the event's kind. */
static size_t event_payload_size(const struct event *ev)
{
	switch (ev->kind) {
	case EVENT_ID_TAKEN:
		return sizeof(uint32_t);
	case EVENT_ROW:
		return sizeof(struct row_event);
	case EVENT_ROWS_REMOVED:
	case EVENT_OWN_ROWS_RECOVERED:
	case EVENT_ROWS_CONFIRMED:
		return sizeof(struct network_id);
	case EVENT_DEFINED:
	case EVENT_UNDEFINED:
	case EVENT_NAME_LOST:
	case EVENT_NAME_WON:
		return sizeof(struct definition);
	case EVENT_DATAPLANE_ACK:
		return sizeof(struct dataplane_ack_event);
	case EVENT_COUNT_REQUEST:
		return sizeof(struct endpoint_count_request);
	case EVENT_TRACE_REQUEST:
	case EVENT_TRACE_REPLY:
		return sizeof(struct trace_report);
	case EVENT_BLOCK_GAINED:
	case EVENT_BLOCK_LOST:
	case EVENT_BLOCK_FROZEN:
	case EVENT_BLOCK_DENIED:
		return sizeof(struct block_event);
	default:
		return 0;
	}
}

static bool event_carries_definition(const struct event *ev)
{
	return ev->kind >= EVENT_DEFINED && ev->kind <= EVENT_NAME_WON;
}

/* Return the data that @ev->payload itself points to; @ret_len is 0 if there is none. */
static const void *get_event_nested_payload(const struct event *ev, size_t *ret_len)
{
	*ret_len = 0;
	if (!ev->payload)
		return NULL;
	if (ev->kind == EVENT_ROW) {
		const struct row *row = ((const struct row_event *)ev->payload)->row;

		*ret_len = sizeof(*row) + row->key_len + row->value_len;
		return row;
	}
	if (event_carries_definition(ev)) {
		const struct definition *d = ev->payload;

		*ret_len = d->body_len;
		return d->body;
	}

	return NULL;
}

void cluster_queue_event(struct cluster *c, const struct event *ev)
{
	const size_t profile_len = ev->profile ? sizeof(*ev->profile) + ev->profile->len : 0;
	const size_t payload_len = ev->payload ? event_payload_size(ev) : 0;
	size_t indirect_len;
	const void *indirect = get_event_nested_payload(ev, &indirect_len);
	struct queued_event *q = xmalloc(sizeof(*q) + ALIGNED(profile_len) + indirect_len);
	void *copy = q->copies + ALIGNED(profile_len);

	q->next = NULL;
	q->event = *ev;
	q->event.payload = NULL;
	if (ev->profile)
		q->event.profile = memcpy(q->copies, ev->profile, profile_len);
	if (payload_len > 0)
		q->event.payload = memcpy(&q->payload, ev->payload, payload_len);
	if (indirect_len > 0)
		memcpy(copy, indirect, indirect_len);
	if (payload_len > 0 && ev->kind == EVENT_ROW)
		q->payload.row.row = copy;
	else if (payload_len > 0 && event_carries_definition(ev))
		q->payload.definition.body = copy;
	*c->events_end = q;
	c->events_end = &q->next;
}

static struct queued_event *dequeue_gossip_event(struct cluster *c)
{
	struct queued_event *q = c->events;

	if (!q)
		return NULL;
	c->events = q->next;
	if (!c->events)
		c->events_end = &c->events;

	return q;
}

/* Deliver the events that are queued now, but not those that the subscribers cause meanwhile. */
static void deliver_queued_events(struct cluster *c)
{
	size_t remaining = 0;

	for (const struct queued_event *q = c->events; q; q = q->next)
		remaining++;
	for (; remaining > 0 && c->events; remaining--) {
		struct queued_event *q = dequeue_gossip_event(c);

		for (size_t i = 0; i < c->n_subscribers; i++)
			if (c->subscribers[i].event)
				c->subscribers[i].event(c->subscribers[i].ctx, &q->event);
		free(q);
	}
}

void cluster_dispatch_events(struct cluster *c)
{
	for (unsigned int round = 1; round <= CLUSTER_EVENT_ROUNDS; round++) {
		deliver_queued_events(c);
		if (c->events && round < CLUSTER_EVENT_ROUNDS)
			continue;
		for (size_t i = 0; i < c->n_subscribers; i++)
			if (c->subscribers[i].before_sleep)
				c->subscribers[i].before_sleep(c->subscribers[i].ctx);
		if (!c->events)
			return;
	}
}

void cluster_drop_queued_events(struct cluster *c)
{
	struct queued_event *q;

	while ((q = dequeue_gossip_event(c)))
		free(q);
}
