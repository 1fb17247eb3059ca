/* SPDX-License-Identifier: GPL-2.0-or-later */
/* deferred-call - see deferred-call.h */
#include "netd/loop/deferred-call.h"

#include <errno.h>
#include <stdbool.h>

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

void deferred_list_init(struct deferred_list *ws, struct ev_loop *loop)
{
	*ws = (struct deferred_list){ .loop = loop, .end = &ws->first };
	ev_init(&ws->timer, on_deferred_retry_timer);
	ws->timer.data = ws;
}

void deferred_list_abort_all(struct deferred_list *ws)
{
	struct err e = { 0 };

	(void)err_cni(&e, CNI_E_AGAIN, "netd is shutting down");
	for (struct deferred_op *op = ws->first; op; op = ws->first) {
		deferred_op_cancel(op);
		op->done(op, -EAGAIN, &e);
	}
	if (ws->loop)
		ev_timer_stop(ws->loop, &ws->timer);
}

void deferred_op_cancel(struct deferred_op *op)
{
	if (!op->at)
		return;
	*op->at = op->next;
	if (op->next)
		op->next->at = op->at;
	else
		op->list->end = op->at;
	op->at = NULL;
	op->next = NULL;
}

/* Arm the timer for the next poll, or for an earlier deadline. */
static void arm_deferred_retry_timer(struct deferred_list *ws)
{
	int64_t now = clock_ms(), wait = POLL_MS;

	ev_timer_stop(ws->loop, &ws->timer);
	if (!ws->first)
		return;
	for (const struct deferred_op *op = ws->first; op; op = op->next)
		if (op->deadline - now < wait)
			wait = op->deadline > now ? op->deadline - now : 0;
	/* libev's cached time dates from the start of this iteration and may be stale. */
	ev_now_update(ws->loop);
	ev_timer_set(&ws->timer, (double)wait / 1000, 0);
	ev_timer_start(ws->loop, &ws->timer);
}

/* Return: whether @op has completed, in which case it may have been freed. */
static bool try_deferred_op(struct deferred_op *op)
{
	struct err e = { 0 };
	int r = op->step(op, &e);

	if (r == -EAGAIN && clock_ms() < op->deadline)
		return false;
	deferred_op_cancel(op);
	op->done(op, r, &e);

	return true;
}

/* The queues whose first operation is still blocked. */
struct blocked_queues {
	const void *v[BLOCKED_QUEUES];
	unsigned int n;
};

static bool deferred_queue_is_blocked(const struct blocked_queues *l, const void *line)
{
	for (unsigned int i = 0; i < l->n; i++)
		if (l->v[i] == line)
			return true;

	return false;
}

void deferred_retry_all_calls(struct deferred_list *ws)
{
	struct blocked_queues blocked = { .n = 0 };
	int64_t now = clock_ms();

	/* A completed operation may free itself, but no other. */
	for (struct deferred_op *op = ws->first, *next; op; op = next) {
		const void *line = op->line;

		next = op->next;
		if (now < op->deadline && deferred_queue_is_blocked(&blocked, line))
			continue;
		if (!try_deferred_op(op) && line && blocked.n < BLOCKED_QUEUES &&
		    !deferred_queue_is_blocked(&blocked, line))
			blocked.v[blocked.n++] = line;
	}
	arm_deferred_retry_timer(ws);
}

static bool op_is_queued_behind_another(const struct deferred_op *op)
{
	const struct deferred_op *first = op->list->first;

	while (op->line && first != op && first->line != op->line)
		first = first->next;

	return op->line && first != op;
}

void deferred_reset_timeout(struct deferred_op *op, int ms)
{
	op->deadline = clock_ms() + ms;
}

void deferred_op_start(struct deferred_list *ws, struct deferred_op *op, int ms)
{
	op->deadline = clock_ms() + ms;
	op->list = ws;
	op->next = NULL;
	op->at = ws->end;
	*ws->end = op;
	ws->end = &op->next;
	if (!op_is_queued_behind_another(op))
		(void)try_deferred_op(op);
	arm_deferred_retry_timer(ws);
}

/* ---- deferred control calls ------------------------------------------------ */

static void complete_deferred_call(struct deferred_op *op, int r, const struct err *e)
{
	struct deferred_call *c = (struct deferred_call *)op;
	struct err why = *e;

	control_set_cancel_callback(c->call, NULL, NULL);
	/* The call timed out, but the client may retry. */
	if (r == -EAGAIN)
		why.cni = CNI_E_AGAIN;
	c->respond(c, r, &why);
	c->end(c);
}

static void cancel_deferred_call(void *ctx, struct control_call *)
{
	struct deferred_call *c = ctx;

	deferred_op_cancel(&c->w);
	c->end(c);
}

void deferred_call_start(struct deferred_list *ws, struct deferred_call *c, int ms)
{
	c->w.done = complete_deferred_call;
	control_set_cancel_callback(c->call, cancel_deferred_call, c);
	deferred_op_start(ws, &c->w, ms);
}
