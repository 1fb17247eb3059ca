/* SPDX-License-Identifier: GPL-2.0-or-later */
/* deferred-call - see deferred-call.h */
#include "netd/loop/deferred-call.h"

#include <errno.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "netd/loop/control-server.h"

/*
 * Events trigger nearly all retries.  Polling covers the rest, and limits the effect of a missed
 * event.
 */
#define POLL_MS 50

#define BLOCKED_QUEUES 8 /* blocked queues tracked per pass; in any others every step is tried */

static void on_deferred_retry_timer(struct ev_loop *, struct ev_timer *t, int)
{
	deferred_retry_all_calls(t->data);
}

void deferred_list_init(struct deferred_list *list, struct ev_loop *loop)
{
	*list = (struct deferred_list){ .loop = loop, .end = &list->first };
	ev_init(&list->timer, on_deferred_retry_timer);
	list->timer.data = list;
}

void deferred_list_abort_all(struct deferred_list *list)
{
	struct err e = { 0 };

	(void)err_cni(&e, CNI_E_AGAIN, "netd is shutting down");
	for (struct deferred_op *op = list->first; op; op = list->first) {
		deferred_op_cancel(op);
		op->on_complete(op, -EAGAIN, &e);
	}
	if (list->loop)
		ev_timer_stop(list->loop, &list->timer);
}

void deferred_op_cancel(struct deferred_op *op)
{
	if (!op->pprev)
		return;
	*op->pprev = op->next;
	if (op->next)
		op->next->pprev = op->pprev;
	else
		op->list->end = op->pprev;
	op->pprev = NULL;
	op->next = NULL;
}

/* Arm the timer for the next poll, or for an earlier deadline. */
static void arm_deferred_retry_timer(struct deferred_list *list)
{
	int64_t now = clock_ms(), wait = POLL_MS;

	ev_timer_stop(list->loop, &list->timer);
	if (!list->first)
		return;
	for (const struct deferred_op *op = list->first; op; op = op->next)
		if (op->deadline_ms - now < wait)
			wait = op->deadline_ms > now ? op->deadline_ms - now : 0;
	/* libev's cached time dates from the start of this iteration and may be stale. */
	ev_now_update(list->loop);
	ev_timer_set(&list->timer, (double)wait / 1000, 0);
	ev_timer_start(list->loop, &list->timer);
}

/* Return: whether @op has completed, in which case it may have been freed. */
static bool try_deferred_op(struct deferred_op *op)
{
	struct err e = { 0 };
	int r = op->step(op, &e);

	if (r == -EAGAIN && clock_ms() < op->deadline_ms)
		return false;
	deferred_op_cancel(op);
	op->on_complete(op, r, &e);

	return true;
}

/* The queues whose first operation is still blocked. */
struct blocked_queues {
	const void *keys[BLOCKED_QUEUES];
	unsigned int count;
};

static bool deferred_queue_is_blocked(const struct blocked_queues *blocked, const void *queue_key)
{
	for (unsigned int i = 0; i < blocked->count; i++)
		if (blocked->keys[i] == queue_key)
			return true;

	return false;
}

void deferred_retry_all_calls(struct deferred_list *list)
{
	struct blocked_queues blocked = { .count = 0 };
	int64_t now = clock_ms();

	/* A completed operation may free itself, but no other. */
	for (struct deferred_op *op = list->first, *next; op; op = next) {
		const void *queue_key = op->queue_key;

		next = op->next;
		if (now < op->deadline_ms && deferred_queue_is_blocked(&blocked, queue_key))
			continue;
		if (!try_deferred_op(op) && queue_key && blocked.count < BLOCKED_QUEUES &&
		    !deferred_queue_is_blocked(&blocked, queue_key))
			blocked.keys[blocked.count++] = queue_key;
	}
	arm_deferred_retry_timer(list);
}

static bool op_is_queued_behind_another(const struct deferred_op *op)
{
	const struct deferred_op *first = op->list->first;

	while (op->queue_key && first != op && first->queue_key != op->queue_key)
		first = first->next;

	return op->queue_key && first != op;
}

void deferred_reset_timeout(struct deferred_op *op, int ms)
{
	op->deadline_ms = clock_ms() + ms;
}

void deferred_op_start(struct deferred_list *list, struct deferred_op *op, int ms)
{
	op->deadline_ms = clock_ms() + ms;
	op->list = list;
	op->next = NULL;
	op->pprev = list->end;
	*list->end = op;
	list->end = &op->next;
	if (!op_is_queued_behind_another(op))
		(void)try_deferred_op(op);
	arm_deferred_retry_timer(list);
}

/* ---- deferred control calls ------------------------------------------------ */

static void complete_deferred_call(struct deferred_op *op, int r, const struct err *e)
{
	struct deferred_call *c = (struct deferred_call *)op;
	struct err why = *e;

	control_set_cancel_callback(c->call, NULL, NULL);
	/* The call timed out, but the client may retry. */
	if (r == -EAGAIN)
		why.cni_code = CNI_E_AGAIN;
	c->respond(c, r, &why);
	c->release(c);
}

static void cancel_deferred_call(void *ctx, struct control_call *)
{
	struct deferred_call *c = ctx;

	deferred_op_cancel(&c->op);
	c->release(c);
}

void deferred_call_start(struct deferred_list *list, struct deferred_call *c, int ms)
{
	c->op.on_complete = complete_deferred_call;
	control_set_cancel_callback(c->call, cancel_deferred_call, c);
	deferred_op_start(list, &c->op, ms);
}
