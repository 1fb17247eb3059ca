/* SPDX-License-Identifier: GPL-2.0-or-later */
/* udp-backlog - see udp-backlog.h */
#include "libexec/ports/udp-backlog.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/memory.h"

/* Charged for each datagram: its header, and perhaps its flow and its port's queue. */
constexpr size_t OVERHEAD_BYTES = 512;

struct port_queue {
	struct hash_node by_port; /* its hash is the port itself */
	TAILQ_ENTRY(port_queue) turn;
	TAILQ_HEAD(waiter_list, udp_waiter) waiters;
	size_t n_waiters, bytes;
};

void udp_backlog_init(struct udp_backlog *b)
{
	*b = (struct udp_backlog){ 0 };
	TAILQ_INIT(&b->turns);
}

static struct port_queue *add_port_queue(struct udp_backlog *b, uint32_t port)
{
	struct port_queue *queue = xcalloc(1, sizeof(*queue));

	TAILQ_INIT(&queue->waiters);
	hash_table_add(&b->by_port, &queue->by_port, port);
	TAILQ_INSERT_TAIL(&b->turns, queue, turn);

	return queue;
}

bool udp_backlog_append(struct udp_backlog *b, struct udp_waiter *waiter, uint32_t port,
			const void *data, size_t len)
{
	struct hash_node *node = hash_table_find(&b->by_port, port);
	struct port_queue *queue = node ? HASH_ENTRY(struct port_queue, by_port, node) : nullptr;
	const size_t cost = len + OVERHEAD_BYTES;
	struct waiting_datagram *d;

	if ((queue ? queue->bytes : 0) + cost > (UDP_BACKLOG_BYTES - b->bytes) / 8 ||
	    (queue && !waiter->queue && queue->n_waiters == UDP_BACKLOG_FLOWS))
		return false;
	if (!queue)
		queue = add_port_queue(b, port);
	d = xcalloc(1, sizeof(*d) + len);
	d->len = len;
	memcpy(d->data, data, len);
	if (waiter->queue) {
		waiter->last->next = d;
	} else {
		*waiter = (struct udp_waiter){ .queue = queue, .first = d };
		TAILQ_INSERT_TAIL(&queue->waiters, waiter, list);
		queue->n_waiters++;
	}
	waiter->last = d;
	waiter->bytes += cost;
	queue->bytes += cost;
	b->bytes += cost;

	return true;
}

struct udp_waiter *udp_backlog_take_turn(struct udp_backlog *b)
{
	struct port_queue *queue = TAILQ_FIRST(&b->turns);

	if (!queue)
		return nullptr;
	TAILQ_REMOVE(&b->turns, queue, turn);
	TAILQ_INSERT_TAIL(&b->turns, queue, turn);

	return TAILQ_FIRST(&queue->waiters);
}

struct waiting_datagram *udp_backlog_remove(struct udp_backlog *b, struct udp_waiter *waiter)
{
	struct waiting_datagram *list = waiter->first;
	struct port_queue *queue = waiter->queue;

	TAILQ_REMOVE(&queue->waiters, waiter, list);
	queue->bytes -= waiter->bytes;
	b->bytes -= waiter->bytes;
	*waiter = (struct udp_waiter){ 0 };
	if (--queue->n_waiters == 0) {
		TAILQ_REMOVE(&b->turns, queue, turn);
		hash_table_remove(&b->by_port, &queue->by_port);
		free(queue);
	}

	return list;
}

void udp_backlog_free_datagrams(struct waiting_datagram *list)
{
	while (list) {
		struct waiting_datagram *next = list->next;

		free(list);
		list = next;
	}
}
