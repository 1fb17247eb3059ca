/* SPDX-License-Identifier: GPL-2.0-or-later */
/* relay-worker - the unprivileged process of the relay, see ports.h */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "libexec/ports/ports.h"

#define TICK_S	  1.0
#define RECHECK_S 0.01	/* between two batches */
#define MAX_TCP	  32768 /* connections of outside clients */
#define MAX_UDP	  8192	/* flows of outside clients; the host's own get as many again */

/* ---- limits -------------------------------------------------------------------------------- */

/* Outside clients get at most 5/8 of the descriptors, so they cannot starve local clients. */
static void init_flow_tables(struct worker *w)
{
	struct rlimit files = { .rlim_cur = 1024 };

	(void)getrlimit(RLIMIT_NOFILE, &files);
	flow_table_init(&w->tcp_flows, MIN(files.rlim_cur / 4, MAX_TCP));
	flow_table_init(&w->udp_flows, MIN(files.rlim_cur / 8, MAX_UDP));
}

/* ---- the channel --------------------------------------------------------------------------- */

[[noreturn]] static void hand_over_and_exit(struct worker *w)
{
	for (int i = 0; i < N_LISTENERS; i++) {
		const struct message m = { .kind = MESSAGE_LISTENER,
					   .id.proto = i & LISTENER_UDP ? IPPROTO_UDP : IPPROTO_TCP,
					   .fds = { w->sockets.listeners[i], -1 } };

		if (m.fds[0] >= 0 && channel_send_message(w->parent_channel, &m) < 0)
			_exit(0);
	}
	tcp_relay_hand_over_streams(w);
	udp_relay_hand_over_flows(w);
	_exit(0);
}

/* The parent sends nothing unsolicited, so without a request it has exited or is being replaced. */
static void on_channel_readable(struct ev_loop *, ev_io *io, int)
{
	struct worker *w = io->data;

	if (!w->connect.is_under_way || !udp_relay_handle_response(w))
		hand_over_and_exit(w);
}

/* ---- the process --------------------------------------------------------------------------- */

/*
 * An accepted socket is bound to the published port, and its client would wait for a container that
 * is gone.  This runs before each new client too, which may be one of the next container.
 */
static void close_flows_after_idle(struct worker *w)
{
	const unsigned int generation = w->generations->idle;

	if (generation == w->idle_generation)
		return;
	w->idle_generation = generation;
	tcp_relay_close_streams(w);
	udp_relay_close_flows(w);
}

static void on_listener_readable(struct ev_loop *, ev_io *io, int)
{
	struct worker *w = io->data;
	const ptrdiff_t i = io - w->listeners;
	const enum origin origin = (enum origin)(i / LISTENERS_PER_ORIGIN);

	close_flows_after_idle(w);
	if (i & LISTENER_UDP)
		udp_relay_forward_datagram(w, io->fd, origin);
	else
		tcp_relay_accept_client(w, (int)i, origin);
}

static void start_relay_listeners(struct worker *w)
{
	for (int i = 0; i < N_LISTENERS; i++)
		if (w->sockets.listeners[i] >= 0)
			ev_io_start(w->loop, &w->listeners[i]);
}

/* A busy connection is rechecked before it carries data; this is for the idle ones. */
static void on_recheck_timer(struct ev_loop *loop, ev_timer *timer, int)
{
	struct worker *w = timer->data;

	if (tcp_relay_recheck_streams(w, w->rechecked_generation))
		ev_timer_stop(loop, timer);
}

static void on_flow_expiry_timer(struct ev_loop *loop, ev_timer *timer, int)
{
	struct worker *w = timer->data;
	const unsigned int generation = w->generations->ruleset;

	/* A listener may have been stopped for lack of descriptors. */
	start_relay_listeners(w);
	close_flows_after_idle(w);
	udp_relay_expire_flows(w);
	tcp_relay_expire_streams(w);
	if (generation != w->rechecked_generation && !ev_is_active(&w->recheck_timer)) {
		w->rechecked_generation = generation;
		ev_timer_again(loop, &w->recheck_timer);
	}
}

static void adopt_inherited_flows(struct worker *w)
{
	for (size_t i = 0; i < w->sockets.n_inherited_flows; i++) {
		const struct message *m = &w->sockets.inherited_flows[i];
		const struct flow flow = { .worker = w, .id = m->id, .user = m->result };

		if (m->id.proto == IPPROTO_TCP)
			tcp_relay_adopt_connection(&flow, m->fds[0], m->fds[1]);
		else
			udp_relay_adopt_flow(&flow, m->fds[0]);
	}
	free(w->sockets.inherited_flows);
	w->sockets.inherited_flows = NULL;
	w->sockets.n_inherited_flows = 0;
}

void worker_run_relay_loop(struct sockets *s, int channel, const struct generations *generations)
{
	/* A UDP socket finds the source address of replies. */
	static const struct confinement confinement = { .name = "heddle-ports",
							.syscall_groups = SYSCALLS_IPV4 };
	static struct worker w;

	w.loop = ev_default_loop(EVFLAG_AUTO);
	w.parent_channel = channel;
	w.generations = generations;
	w.sockets = *s;
	udp_backlog_init(&w.udp_backlog);
	init_flow_tables(&w);
	if (confine_process(&confinement, NULL) < 0)
		_exit(1);
	if (!w.loop || channel_send_message(channel, &(struct message){ MESSAGE_READY,
									.fds = { -1, -1 } }) < 0)
		_exit(1);
	for (int i = 0; i < N_LISTENERS; i++) {
		ev_io_init(&w.listeners[i], on_listener_readable, s->listeners[i], EV_READ);
		w.listeners[i].data = &w;
	}
	start_relay_listeners(&w);
	ev_io_init(&w.channel_io, on_channel_readable, channel, EV_READ);
	ev_timer_init(&w.expiry_timer, on_flow_expiry_timer, TICK_S, TICK_S);
	ev_timer_init(&w.recheck_timer, on_recheck_timer, 0, RECHECK_S);
	w.rechecked_generation = generations->ruleset - 1;
	w.channel_io.data = w.expiry_timer.data = w.recheck_timer.data = &w;
	ev_io_start(w.loop, &w.channel_io);
	ev_timer_start(w.loop, &w.expiry_timer);
	adopt_inherited_flows(&w);
	ev_run(w.loop, 0);
	_exit(1);
}
