/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * deferred-call - deferred operations, retried until they complete
 *
 * Some control calls must wait for another node: for an address range, a replicated row, or an
 * acknowledgement from its data plane.  Such a call has a step function that is retried after every
 * change, and periodically, until it succeeds, fails or times out.  Event sources therefore need no
 * lists of waiters.
 *
 * Operations that wait for the same thing form a queue, and only its head is retried.  A hundred
 * concurrent calls thus cost one step per event.
 */
#ifndef NETD_DEFERRED_CALL_H
#define NETD_DEFERRED_CALL_H

#include <ev.h>
#include <stdint.h>

struct control_call;
struct err;
struct deferred_op;

struct deferred_list {
	struct ev_loop *loop;
	struct ev_timer timer;
	struct deferred_op *first, **end; /* the oldest first */
};

struct deferred_op {
	/* Return: -EAGAIN to be retried; any other value completes the operation. */
	int (*step)(struct deferred_op *op, struct err *e);
	/*
	 * Called once with the result of step().  -EAGAIN means a timeout, and @e is from the last
	 * attempt.  @op has been unlinked and may be freed.
	 */
	void (*on_complete)(struct deferred_op *op, int r, const struct err *e);
	/*
	 * An opaque key for what is awaited, or NULL not to queue.  Operations with the same key
	 * succeed in FIFO order.
	 */
	const void *queue_key;
	int64_t deadline_ms; /* ms */
	struct deferred_list *list;
	struct deferred_op *next;
	struct deferred_op **pprev; /* NULL: not linked */
};

void deferred_list_init(struct deferred_list *list, struct ev_loop *loop);

/* Complete all operations as if they had timed out. */
void deferred_list_abort_all(struct deferred_list *list);

/*
 * Try @op now, or queue it, with a timeout of @ms.  on_complete() may be called before this
 * returns.
 */
void deferred_op_start(struct deferred_list *list, struct deferred_op *op, int ms);

/* Reset the timeout to @ms from now.  Call it from step(). */
void deferred_reset_timeout(struct deferred_op *op, int ms);

/* Cancel @op without calling on_complete().  Does nothing if it is not linked. */
void deferred_op_cancel(struct deferred_op *op);

/* A deferred control call.  It must be the first member of the caller's allocated struct. */
struct deferred_call {
	struct deferred_op op; /* the caller sets step() */
	struct control_call *call;
	/* Answers the call with the result of step(). */
	void (*respond)(struct deferred_call *c, int r, const struct err *e);
	/* Called after respond(), or on disconnect: releases unused resources and frees @c. */
	void (*release)(struct deferred_call *c);
};

/* Like deferred_op_start(), and cancels the operation if the client disconnects. */
void deferred_call_start(struct deferred_list *list, struct deferred_call *c, int ms);

/* Retry the pending operations after a change. */
void deferred_retry_all_calls(struct deferred_list *list);

#endif
