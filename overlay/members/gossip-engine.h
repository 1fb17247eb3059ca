/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gossip-engine - the gossip protocol engine, which is the overlay's control plane
 *
 * The caller provides sockets and a clock.  It calls
 *
 *	engine_new_gossip -> engine_attach_module* -> engine_restore_record* -> engine_start_gossip -> engine_join_cluster
 *
 * and then engine_receive_gossip() for each decrypted message, and engine_run_gossip_timers() at engine_next_gossip_deadline().
 * If both are due after a pause, call engine_receive_gossip() first: the message may show that a member
 * is alive.
 *
 * Calls are never reentrant; env's functions must not call back.
 */
#ifndef OVERLAY_GOSSIP_ENGINE_H
#define OVERLAY_GOSSIP_ENGINE_H

#include "lib/base/version.h"
#include "overlay/base/module.h"
#include "overlay/base/gossip-settings.h"

struct gossip_engine;
struct members;
struct broadcast_queue;

/* The identity of a node at startup. */
struct engine_self {
	uint8_t key[NODE_KEY_LEN];
	char name[NODE_NAME_MAX + 1];
	struct node_addr addr;
	uint32_t generation; /* the caller has incremented and persisted it */
	uint8_t admission[NODE_SIG_LEN];
	struct version software;
	uint32_t features;	/* bits of enum member_feature */
	bool drained, admitter; /* node flags; see struct profile */
};

/**
 * engine_new_gossip() - create an engine
 * @env:	copied; its ctx must outlive the engine
 * @settings:	copied; NULL for the defaults
 * @self:	copied
 *
 * Return: the engine.
 */
struct gossip_engine *engine_new_gossip(const struct env *env, const struct settings *settings,
					const struct engine_self *self);
void engine_free_gossip(struct gossip_engine *e);

/* Add a module.  Pings and acks carry the modules' digests in this order. */
int engine_attach_module(struct gossip_engine *e, const struct module_ops *ops, void *self,
			 struct err *err);

/* Pass a record of an earlier process to its module; unknown kinds are ignored. */
void engine_restore_record(struct gossip_engine *e, const struct record *r);

/* Start the protocol. */
void engine_start_gossip(struct gossip_engine *e, ms_t now);

/**
 * engine_join_cluster() - join the cluster through seed nodes
 * @seeds: addresses; tried in random order until one replies
 * @n: 0 if this is the first node, or it has members on its disk
 */
void engine_join_cluster(struct gossip_engine *e, const struct node_addr *seeds, size_t n,
			 ms_t now);

/*
 * Ask @from for the member @id, also if it has left.  If @from knows it, it is in the table a moment
 * later.  There is no retry.
 */
void engine_request_member(struct gossip_engine *e, const struct peer *from,
			   const struct node_id *id, ms_t now);

/* Leave the cluster; run the engine until engine_has_left_cluster(), at most a few seconds. */
void engine_leave_cluster(struct gossip_engine *e, ms_t now);
bool engine_has_left_cluster(const struct gossip_engine *e);

/* Set this node's flags, and gossip them if they changed. */
void engine_set_member_flags(struct gossip_engine *e, bool drained, bool admitter, ms_t now);

/* Change this node's name or address and gossip it.  A new name needs a new certificate. */
int engine_set_name_and_address(struct gossip_engine *e, const char *name,
				const uint8_t admission[NODE_SIG_LEN], const struct node_addr *addr,
				ms_t now, struct err *err);

void engine_receive_gossip(struct gossip_engine *e, const struct origin *o, const uint8_t *plain,
			   size_t len, ms_t now);
void engine_run_gossip_timers(struct gossip_engine *e, ms_t now);
ms_t engine_next_gossip_deadline(const struct gossip_engine *e);

/* For modules. */
const struct env *engine_env(const struct gossip_engine *e);
const struct settings *engine_settings(const struct gossip_engine *e);
const struct node_id *engine_id(const struct gossip_engine *e);
uint32_t engine_own_generation(const struct gossip_engine *e);
const struct engine_self *
engine_self(const struct gossip_engine *e); /* as of the last engine_set_name_and_address() */
struct members *engine_members(struct gossip_engine *e);
struct broadcast_queue *engine_broadcast_queue(struct gossip_engine *e);

/* A random number below @n (at least 1); the generator is seeded by env's random(). */
uint32_t engine_random(struct gossip_engine *e, uint32_t n);

/* Send a datagram, and piggyback queued broadcasts of @scope in its free space. */
void engine_send_gossip_datagram(struct gossip_engine *e, const struct peer *to,
				 struct tlv_writer *w, uint16_t scope);

/* Send without piggybacking, as a datagram or over a stream. */
void engine_send_without_gossip(struct gossip_engine *e, const struct peer *to,
				const struct tlv_writer *w);
void engine_send_stream(struct gossip_engine *e, const struct peer *to, const struct tlv_writer *w);

/* Write the modules' state digests for a ping or ack, and compare those of a peer. */
size_t engine_write_digests(struct gossip_engine *e, const struct node_id *to, uint8_t *buf,
			    size_t cap);
void engine_compare_digests(struct gossip_engine *e, const struct origin *o,
			    const uint8_t *greeting, size_t len, ms_t now);

/*
 * The same with 4 bytes per module, salted with the random @number, so that a collision in one ping
 * does not recur in the next.
 */
size_t engine_write_short_digests(struct gossip_engine *e, const struct node_id *to,
				  uint32_t number, uint8_t *buf, size_t cap);
void engine_compare_short_digests(struct gossip_engine *e, const struct origin *o, uint32_t number,
				  const uint8_t *roots, size_t len, ms_t now);

/* Report an event to every module, then to env. */
void engine_emit_event(struct gossip_engine *e, const struct event *ev, ms_t now);

/* Counts of rejected input, for operators and the simulator. */
struct engine_counters {
	uint64_t bad_message;	 /* not a valid sequence of TLVs */
	uint64_t bad_tlv;	 /* a TLV that its module cannot read */
	uint64_t unknown_tlv;	 /* skipped: of an unknown kind */
	uint64_t unknown_member; /* a claim about an id without a profile here */
	uint64_t forged;	 /* an invalid signature or certificate */
};

struct engine_counters *engine_counters(struct gossip_engine *e);

#endif
