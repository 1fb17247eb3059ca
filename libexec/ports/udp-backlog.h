/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * udp-backlog - the datagrams of new UDP flows, which wait for a socket from the parent
 *
 * A new flow costs far more than a datagram of an open one, and all ports share the listeners.
 * So the worker keeps reading those, and new flows wait here.  Each port has a queue, and the ports take
 * turns: one that gets more flows than the parent can open loses only its own.
 *
 * A port may have an eighth as many bytes as are free, so that some are always left for the next one.
 */
#ifndef UDP_BACKLOG_H
#define UDP_BACKLOG_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "lib/base/hash-table.h"

constexpr size_t UDP_BACKLOG_BYTES = 16 << 20; /* for all ports */
constexpr size_t UDP_BACKLOG_FLOWS = 1024;     /* for each port; more would wait for seconds */

struct waiting_datagram {
	struct waiting_datagram *next;
	size_t len;
	char data[];
};

/* Part of a flow.  Zeroed: it does not wait. */
struct udp_waiter {
	TAILQ_ENTRY(udp_waiter) list;
	struct port_queue *queue;
	struct waiting_datagram *first, *last;
	size_t bytes;
};

struct udp_backlog {
	struct hash_table by_port;
	TAILQ_HEAD(port_queue_list, port_queue) turns;
	size_t bytes;
};

void udp_backlog_init(struct udp_backlog *b);
/*
 * Copy a datagram for @waiter, which joins the queue of @port with its first one.  @port: any number that
 * identifies it.  Return: false if there is no room; nothing has changed then.
 */
bool udp_backlog_append(struct udp_backlog *b, struct udp_waiter *waiter, uint32_t port,
			const void *data, size_t len);
/* Return: the oldest waiter of the port whose turn it is, which stays queued; NULL if none waits. */
struct udp_waiter *udp_backlog_take_turn(struct udp_backlog *b);
/* Return: the datagrams of the queued @waiter, oldest first.  The caller owns them. */
struct waiting_datagram *udp_backlog_remove(struct udp_backlog *b, struct udp_waiter *waiter);
void udp_backlog_free_datagrams(struct waiting_datagram *list);

#endif
