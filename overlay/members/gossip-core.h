/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * gossip-core - the gossip core, which is the overlay's control plane
 *
 * The caller provides sockets and a clock.  It calls
 *
 *	gossip_new -> gossip_attach_module* -> gossip_restore_record* -> gossip_start
 *		-> gossip_join_cluster
 *
 * and then gossip_receive() for each decrypted message, and gossip_run_timers() at
 * gossip_next_deadline().  If both are due after a pause, call gossip_receive() first: the message
 * may show that a member is alive.
 *
 * Calls are never reentrant; env's functions must not call back.
 */
#ifndef OVERLAY_GOSSIP_CORE_H
#define OVERLAY_GOSSIP_CORE_H

#include "lib/base/version.h"
#include "overlay/base/module.h"
#include "overlay/base/gossip-settings.h"

struct gossip;
struct members;
struct broadcast_queue;

/* The identity of a node at startup. */
struct gossip_self {
	uint8_t key[NODE_KEY_LEN];
	char name[NODE_NAME_MAX + 1];
	struct node_addr addr;
	uint32_t generation; /* the caller has incremented and persisted it */
	uint8_t certificate[NODE_SIG_LEN];
	struct version software_version;
	uint32_t features;	      /* bits of enum member_feature */
	bool is_drained, is_admitter; /* node flags; see struct profile */
};

/**
 * gossip_new() - create a gossip core
 * @env:	copied; its ctx must outlive the gossip core
 * @settings:	copied; NULL for the defaults
 * @self:	copied
 *
 * Return: the gossip core.
 */
struct gossip *gossip_new(const struct env *env, const struct settings *settings,
			  const struct gossip_self *self);
void gossip_free(struct gossip *gossip);

/* Add a module.  Pings and acks carry the modules' digests in this order. */
int gossip_attach_module(struct gossip *gossip, const struct module_ops *ops, void *self,
			 struct err *err);

/* Pass a record of an earlier process to its module; unknown kinds are ignored. */
void gossip_restore_record(struct gossip *gossip, const struct record *record);

/* Start the protocol. */
void gossip_start(struct gossip *gossip, ms_t now);

/**
 * gossip_join_cluster() - join the cluster through seed nodes
 * @seeds: addresses; tried in random order until one replies
 * @n: 0 if this is the first node, or it has members on its disk
 */
void gossip_join_cluster(struct gossip *gossip, const struct node_addr *seeds, size_t n, ms_t now);

/*
 * Ask @from for the member @id, also if it has left.  If @from knows it, it is in the table a
 * moment later.  There is no retry.
 */
void gossip_request_member(struct gossip *gossip, const struct peer *from, const struct node_id *id,
			   ms_t now);

/* Leave the cluster; run the gossip core until gossip_has_left_cluster(), at most a few seconds. */
void gossip_leave_cluster(struct gossip *gossip, ms_t now);
bool gossip_has_left_cluster(const struct gossip *gossip);

/* Set this node's flags, and gossip them if they changed. */
void gossip_set_member_flags(struct gossip *gossip, bool drained, bool admitter, ms_t now);

/* Change this node's name or address and gossip it.  A new name needs a new certificate. */
int gossip_set_name_and_address(struct gossip *gossip, const char *name,
				const uint8_t certificate[NODE_SIG_LEN],
				const struct node_addr *addr, ms_t now, struct err *err);

void gossip_receive(struct gossip *gossip, const struct origin *o, const uint8_t *plain, size_t len,
		    ms_t now);
void gossip_run_timers(struct gossip *gossip, ms_t now);
ms_t gossip_next_deadline(const struct gossip *gossip);

/* For modules. */
const struct env *gossip_env(const struct gossip *gossip);
const struct settings *gossip_settings(const struct gossip *gossip);
const struct node_id *gossip_node_id(const struct gossip *gossip);
uint32_t gossip_own_generation(const struct gossip *gossip);
const struct gossip_self *
gossip_self(const struct gossip *gossip); /* as of the last gossip_set_name_and_address() */
struct members *gossip_members(struct gossip *gossip);
struct broadcast_queue *gossip_broadcast_queue(struct gossip *gossip);

/* A random number below @n (at least 1); the generator is seeded by env's random(). */
uint32_t gossip_random(struct gossip *gossip, uint32_t n);

/* Send a datagram, and piggyback queued broadcasts of @scope in its free space. */
void gossip_send_datagram(struct gossip *gossip, const struct peer *to, struct tlv_writer *w,
			  uint16_t scope);

/* Send without piggybacking, as a datagram or over a stream. */
void gossip_send_no_piggyback(struct gossip *gossip, const struct peer *to,
			      const struct tlv_writer *w);
void gossip_send_stream(struct gossip *gossip, const struct peer *to, const struct tlv_writer *w);

/*
 * Write the modules' state digests for a ping or ack, and compare those of a peer.  Each has 4 bytes,
 * salted with the random @salt, so that a collision in one ping does not recur in the next.
 */
size_t gossip_write_short_digests(struct gossip *gossip, const struct node_id *to, uint32_t salt,
				  uint8_t *buf, size_t cap);
void gossip_compare_short_digests(struct gossip *gossip, const struct origin *o, uint32_t salt,
				  const uint8_t *short_digests, size_t len, ms_t now);

/* Report an event to every module, then to env. */
void gossip_emit_event(struct gossip *gossip, const struct event *ev, ms_t now);

/* Counts of rejected input, for operators and the simulator. */
struct gossip_counters {
	uint64_t bad_message;	 /* not a valid sequence of TLVs */
	uint64_t bad_tlv;	 /* a TLV that its module cannot read */
	uint64_t unknown_tlv;	 /* skipped: of an unknown kind */
	uint64_t unknown_member; /* a claim about an id without a profile here */
	uint64_t bad_signature;	 /* an invalid signature or certificate */
};

struct gossip_counters *gossip_counters(struct gossip *gossip);

#endif
