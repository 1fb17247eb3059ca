/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sim - a deterministic discrete-event simulator of a cluster, with fault injection
 *
 * Every node is a real gossip core (overlay/members/gossip-core.h) in a simulated environment: a virtual
 * clock, datagrams as events in one queue, and an in-memory disk.  The same seed reproduces a run
 * byte for byte.
 *
 * sim_new -> sim_add* -> sim_start* -> sim_run_until ... -> sim_free
 *
 * Not simulated: frame encryption (FRAME_OVERHEAD bytes are counted per datagram) and Ed25519 (a
 * signature is a hash that includes its key, so forged ones still fail).
 */
#ifndef SIM_H
#define SIM_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "overlay/members/gossip-core.h"
#include "overlay/base/event.h"

typedef uint64_t us_t; /* virtual time in microseconds since the simulation began */

#define MS(n)	   ((us_t)(n) * 1000)
#define SECONDS(n) ((us_t)(n) * 1000 * 1000)

/* The network between any two nodes, unless a rule of the experiment's says otherwise. */
struct net {
	us_t delay;	  /* minimum one-way delay */
	us_t jitter;	  /* uniform extra delay up to this; also reorders */
	double loss;	  /* share of datagrams lost */
	double duplicate; /* share that arrives twice */
	uint64_t rate;	  /* bits a second of a node's link, each way */
	uint32_t queue;	  /* link buffer in bytes; beyond it datagrams are dropped */
	uint32_t socket;  /* socket buffer of a paused process, in datagrams */
};

extern const struct net net_lan; /* 0.5 to 1.5 ms, no loss, 100 Mbit/s */

/* Traffic counters of a node. */
struct traffic {
	uint64_t datagrams_out, datagrams_in; /* in: delivered to the gossip core */
	uint64_t bytes_out, bytes_in;	      /* UDP payload with the frame */
	uint64_t stream_out, stream_in;	      /* bytes over streams */
	uint64_t streams_out;		      /* messages over streams */
	uint64_t lost, overflown;
};

struct sim;
struct store;
struct held; /* a message queued for a paused process */

struct sim_node {
	struct sim *sim;
	uint32_t index;
	struct gossip *gossip; /* NULL: not running */
	struct gossip_self self;
	struct node_id id;
	int64_t clock_ahead;	/* ms by which its clock differs from the simulation's */
	us_t tick_at;		/* of the tick event that counts; others are stale */
	us_t link_out, link_in; /* when the link is free again */
	bool paused;
	bool blocked; /* its network is blocked: its first send pauses it */
	bool doomed;  /* crashed inside a gossip call: it sends nothing more */
	bool started;
	uint32_t life;			 /* number of starts */
	uint32_t crash_in;		 /* durable writes until it crashes in one; 0: never */
	struct held *held, **held_end;	 /* received while paused */
	struct held *stuck, **stuck_end; /* sent while it was blocked */
	uint32_t n_held;
	struct store *store;
	struct traffic traffic;
	struct {
		uint32_t to;
		us_t at;
	} streams[4]; /* when the last message of a stream arrives: streams keep order */
	uint8_t next_stream;
	void *user; /* the experiment's */
};

/* Callbacks of an experiment; each may be NULL. */
struct sim_hooks {
	/* @subject: the node that the event concerns, or UINT32_MAX if it is not simulated. */
	void (*event)(struct sim *s, struct sim_node *n, const struct event *ev, uint32_t subject);
	/* The loss rate between two nodes, if it is higher than the network's. */
	double (*loss)(struct sim *s, uint32_t from, uint32_t to);
	/* Each message, as its sender gives it to the network. */
	void (*sent)(struct sim *s, uint32_t from, uint32_t to, const uint8_t *plain, size_t len);
	/* Attach the experiment's modules before the gossip core starts. */
	void (*attach_modules)(struct sim *s, struct sim_node *n);
	/* Free what attach_modules() made. */
	void (*free_modules)(struct sim *s, struct sim_node *n);
};

struct sim {
	us_t now;
	uint64_t seed;
	uint64_t random;
	struct net net;
	struct settings settings;
	struct sim_hooks hooks;
	struct sim_node *nodes;
	uint32_t n_nodes, cap_nodes;
	struct queue *queue;
	struct profiles *profiles;
	struct trace *trace;
	bool timers_first; /* after a pause, run timers before queued messages */
	bool keep_members; /* store members' profiles and rows, so that a restart knows them */
	uint64_t events;   /* run so far */
	void *user;	   /* the experiment's */
};

struct sim *sim_new(uint64_t seed, const struct settings *settings, const struct net *net);
void sim_free(struct sim *s);

/* @n more nodes, not running yet.  Pointers to nodes are valid until the next call. */
void sim_add(struct sim *s, uint32_t n);

/* Run a node: first start or restart, in the next generation; its store is restored. */
void sim_start(struct sim *s, uint32_t node);
void sim_join(struct sim *s, uint32_t node, uint32_t seed_node);

/* All nodes started, each with all others in its table. */
void sim_start_known(struct sim *s);

/* Power off: what was not durable is lost. */
void sim_crash(struct sim *s, uint32_t node);
/* Crash inside the @n-th durable write from now, before or after it is on the disk. */
void sim_crash_in_write(struct sim *s, uint32_t node, uint32_t n);
/* Pause the process; incoming messages queue in its socket. */
void sim_pause(struct sim *s, uint32_t node);
void sim_resume(struct sim *s, uint32_t node);
/*
 * Lifeguard's anomaly: all of the node's traffic is held until it is unblocked.  Its timers keep
 * running until one of them sends, and then it hangs as in a blocking system call.
 */
void sim_block(struct sim *s, uint32_t node);
void sim_unblock(struct sim *s, uint32_t node);
/* Move a node's clock forward; a boot clock never goes back. */
void sim_jump_clock(struct sim *s, uint32_t node, uint32_t ms);
/* The disk of @from, as it is now, becomes that of @to: a backup, or a clone. */
void sim_copy_disk(struct sim *s, uint32_t from, uint32_t to);

void sim_run_until(struct sim *s, us_t until);
/* Run until @done, polled every @step, is true.  Return: whether that was before @limit. */
bool sim_run_while(struct sim *s, us_t step, us_t limit, bool (*done)(struct sim *s));

/* Call @fn at a time of the experiment's. */
void sim_at(struct sim *s, us_t at, void (*fn)(struct sim *s, uint32_t arg), uint32_t arg);

static inline bool sim_is_up(const struct sim *s, uint32_t node)
{
	return s->nodes[node].gossip != NULL;
}

ms_t sim_clock(const struct sim_node *n);
/* The index of the node with this address, or UINT32_MAX. */
uint32_t sim_index_of(const struct sim *s, const struct node_addr *addr);

/* How @observer sees @subject: enum member_state, -1: not at all. */
int sim_view(struct sim *s, uint32_t observer, uint32_t subject);

struct traffic sim_traffic(const struct sim *s);

/* ---- random numbers -------------------------------------------------------- */

uint64_t sim_random(struct sim *s);
uint32_t sim_random_below(struct sim *s, uint32_t n);
double sim_random_fraction(struct sim *s); /* 0 to 1 */

/* ---- inside: queue.c, net.c, node.c, profiles.c, store.c, trace.c ------------------ */

enum sim_event_kind { SIM_EVENT_TICK, SIM_EVENT_DELIVER, SIM_EVENT_CALL };

struct sim_event {
	us_t at;
	uint64_t order; /* of insertion: what is due at one time runs in this order */
	enum sim_event_kind what;
	uint32_t node;
	union {
		struct message *message;
		struct {
			void (*fn)(struct sim *s, uint32_t arg);
			uint32_t arg;
		} call;
	};
};

struct queue *queue_new(void);
void queue_free(struct queue *q);
void queue_put(struct queue *q, const struct sim_event *h);
bool queue_take(struct queue *q, us_t until, struct sim_event *ret);

struct message {
	uint32_t from, to;
	uint32_t life; /* the receiver's start count: a later process cannot decrypt it */
	uint32_t len;
	bool stream;
	bool through; /* the receiver's link has carried it */
	uint8_t plain[];
};

void net_send(struct sim_node *n, const struct peer *to, bool stream, const uint8_t *plain,
	      size_t len);
void net_deliver(struct sim *s, struct message *m);
void net_release(struct sim_node *n);	   /* deliver what was queued during a pause */
void net_release_sent(struct sim_node *n); /* send what was held while blocked */

extern const struct env_ops sim_env;
void node_schedule_tick(struct sim_node *n); /* make sure that its next tick is queued */
void node_tick(struct sim_node *n);
void node_destroy_gossip(struct sim_node *n);

struct profiles *profiles_new(void);
void profiles_free(struct profiles *p);
const struct profile *profiles_find(struct profiles *p, const uint8_t *bytes, size_t len);
const struct profile *profiles_intern(struct profiles *p, struct profile *mine);

struct store *store_new(void);
void store_free(struct store *st);
int store_put(struct store *st, const struct record *r, bool durable, us_t now);
void store_crash(struct store *st, us_t now); /* loses recent lazy writes */
void store_each(const struct store *st, void (*fn)(void *ctx, const struct record *r), void *ctx);
void store_copy(struct store *to, const struct store *from);

enum trace_kind { TRACE_SEND, TRACE_STREAM, TRACE_LOST, TRACE_RECEIVE, TRACE_EVENT, TRACE_DO };

struct trace *trace_new(void);
void trace_free(struct trace *t);
void trace_add(struct sim *s, enum trace_kind kind, uint32_t node, uint32_t other, uint32_t what);
/* Print the latest events of all nodes, in order. */
void trace_print(const struct sim *s, FILE *out);

#endif
