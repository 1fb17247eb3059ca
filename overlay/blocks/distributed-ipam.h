/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * distributed-ipam - distributed IPAM: allocate addresses, VNIs and subnets without a quorum
 *
 * A space (a subnet, the VNI range, a subnet pool) is split into ranges, each with one owner.  In
 * this directory "address" means any value of a space, given as an offset from its start.
 *
 * A node allocates only from ranges it owns (range-map.h), so allocation needs no coordination.
 * The creator of a space owns all of it.  A node that runs low asks an owner, which donates half of
 * its largest free range in a signed grant (range-grant.h) and persists the grant before sending it.
 * Nodes prefetch, so they can keep allocating during a partition; an owner refuses a prefetch once
 * its free addresses drop below 1/8 of the space.  A sole owner also gives a range away unasked
 * (range-share.h).
 *
 * Three failures could cause a duplicate allocation:
 *
 *  - Stale disk.  An owner restored from a backup lacks grants it has signed.  After a reboot a
 *    node therefore neither uses nor donates its old ranges until a member has sent it its grants.
 *    If that reveals a stale disk, it waits for all members.  Meanwhile it allocates from newly
 *    granted ranges (ledger-recovery.c).
 *  - Incomplete takeover.  The successor of a dead node may not know every grant that node signed,
 *    so a forget commits only after every other member has persisted an ack and sent the grants it
 *    knows (range-takeover.c).
 *  - Concurrent takeovers.  A member acks at most one forget per generation of a node, and the
 *    issuer with the higher id withdraws.
 *
 * Split ownership is still possible if a live node is forgotten, or if a forgotten node or an old
 * backup starts while no member that knows better is reachable.  It is detected when the ledgers
 * merge: all nodes pick the same winner and raise an alarm.
 *
 * docs/internals/gossip-addresses.md lists the counterexamples; tests/soak/explore model-checks the protocol.
 */
#ifndef OVERLAY_DISTRIBUTED_IPAM_H
#define OVERLAY_DISTRIBUTED_IPAM_H

#include <sys/types.h>

#include "overlay/blocks/grant-ledger.h"
#include "overlay/base/module.h"
#include "overlay/blocks/address-pool.h"

struct blocks;
struct member;

/* How this process started; decides whether the persisted ledger can be trusted. */
enum blocks_start {
	BLOCKS_SAME_BOOT, /* restart without reboot, and the previous process was ready */
	BLOCKS_REBOOT,	  /* the disk may be stale: recovery must run first */
	BLOCKS_ALONE,	  /* reboot, but never had peers, or the disk is known to be current */
};

/* Payload of the EVENT_BLOCK_* events. */
struct block_event {
	struct grant_id space;
	struct span range;
};

extern const struct module_ops blocks_ops;

/* For gossip_attach_module(gossip, &blocks_ops, blocks). */
struct blocks *blocks_new(struct gossip *gossip);
void blocks_free(struct blocks *b);

/*
 * The ledger keeps the spaces of removed networks.  @list puts the ids of the other spaces into
 * @ret, for free(), and returns how many; -1 if it cannot tell.  Only ranges of those spaces are
 * handed over by a leave, and claimed by a successor.
 */
struct blocks_space_lister {
	ssize_t (*list)(void *ctx, struct grant_id **ret);
	void *ctx;
};

/* Without this call, all spaces count as used. */
void blocks_set_space_lister(struct blocks *b, struct blocks_space_lister lister);

/* The list of used spaces has grown: claim what this node has inherited in them. */
void blocks_on_space_used(struct blocks *b, ms_t now);

/* Free the local state of a space in which this node has no addresses in use any more. */
void blocks_release_space(struct blocks *b, const struct grant_id *space);

/* Ask a member for the owners of ranges that are not in the table: they may have left long ago. */
void blocks_request_unknown_owners(struct blocks *b, ms_t now);

/* Call after all records are restored and the gossip core has started. */
void blocks_start_module(struct blocks *b, enum blocks_start how, ms_t now);

/*
 * A node is ready once recovery has finished: it may then donate ranges and use those it owned
 * before it started.  Until then, blocks_pending_recovery_replies() counts the members it is waiting for.
 */
bool blocks_recovery_is_done(const struct blocks *b);
uint32_t blocks_pending_recovery_replies(const struct blocks *b);
bool blocks_awaits_reply_from(const struct blocks *b, const struct member *m);

/* True if any member has replied to recovery, or no recovery is needed. */
bool blocks_has_recovery_reply(const struct blocks *b);

/**
 * blocks_trust_stored_ledger() - finish recovery without a reply
 *
 * For a caller that knows the network is up but no member is, or that has timed out.  No effect if
 * a member has replied or a forget of this node is pending.
 *
 * Return: as blocks_recovery_is_done().
 */
bool blocks_trust_stored_ledger(struct blocks *b, ms_t now);

/* Whether allocation can succeed; during recovery that takes a live member to ask. */
bool blocks_can_alloc_address(const struct blocks *b);

/* For wanted state, operators and tests. */
const struct ledger *blocks_get_grant_ledger(const struct blocks *b);

/**
 * blocks_create_address_space() - create a space, owned entirely by this node
 * @count: its size
 * @ret: its id
 *
 * Return: 0, or the error from store().
 */
int blocks_create_address_space(struct blocks *b, uint64_t count, struct grant_id *ret, ms_t now,
				struct err *e);

/*
 * Restrict dynamic allocation to @bounds; the default is the whole space.  This also marks the space as a
 * network's subnet, in which a node that has nothing else asks for another's quarantined address.
 */
int blocks_set_allocation_bounds(struct blocks *b, const struct grant_id *space, struct span bounds,
				 struct err *e);

/**
 * blocks_alloc_address() - allocate this node's lowest free address
 *
 * Return: 0; -EAGAIN if a range was requested (EVENT_BLOCK_GAINED or _DENIED follows); -EBUSY if
 * recovering and all owners refused; -ENOENT if the space is unknown.
 */
int blocks_alloc_address(struct blocks *b, const struct grant_id *space, uint64_t *ret, ms_t now,
			 struct err *e);

/*
 * Find this node's largest free range that is in both @within and the allocation bounds.  Return:
 * false if there is none, or if the space is unknown.
 */
bool blocks_find_free_range(struct blocks *b, const struct grant_id *space, struct span within,
			    ms_t now, struct span *ret);

/*
 * Fallback after blocks_alloc_address() was denied: reuse this node's oldest quarantined address.
 * Return: 0, -ENOSPC if there is none, -ENOENT if the space is unknown.
 */
int blocks_alloc_quarantined(struct blocks *b, const struct grant_id *space, uint64_t *ret,
			     struct err *e);

/*
 * Count this node's quarantined addresses in @within.  @ret_ms: the time until the last of them is
 * free; 0 if there is none
 */
uint64_t blocks_count_quarantined(struct blocks *b, const struct grant_id *space,
				  struct span within, ms_t now, ms_t *ret_ms);

/*
 * Allocate the address @address_offset.  Return: as blocks_alloc_address(); -EADDRINUSE if it is in
 * use or quarantined here; -EADDRNOTAVAIL if it is frozen.
 */
int blocks_alloc_exact_address(struct blocks *b, const struct grant_id *space,
			       uint64_t address_offset, ms_t now, struct err *e);

/* Mark an address allocated by a previous process.  Return: -EPERM if another node owns it. */
int blocks_mark_address_used(struct blocks *b, const struct grant_id *space,
			     uint64_t address_offset, struct err *e);

/* Release an address into quarantine.  Return: 0, or -ENOENT. */
int blocks_release_address(struct blocks *b, const struct grant_id *space, uint64_t address_offset,
			   ms_t now);

/* A pre-signed grant that returns a reserved address to the node that reserved it. */
struct block_reservation {
	uint16_t len;
	uint8_t bytes[GRANT_BYTES_MAX];
};

#define RESERVE_SEED_LEN 32

/**
 * blocks_reserve_vip() - withhold an address from allocation cluster-wide (for a service VIP)
 * @address_offset: allocated on this node, which gives up ownership of it
 * @seed: random; persist it until @ret is persisted
 * @ret: replicate it to all members: it is the only way to get the address back
 *
 * The reservation binds nodes of every version, and survives this node being forgotten.
 *
 * Return: 0; -EPERM if this node does not own the address or is still recovering; or the error from
 * store().
 */
int blocks_reserve_vip(struct blocks *b, const struct grant_id *space, uint64_t address_offset,
		       const uint8_t seed[RESERVE_SEED_LEN], struct block_reservation *ret,
		       ms_t now, struct err *e);

/**
 * blocks_recover_reservation() - rebuild a lost result of blocks_reserve_vip() from its @seed
 *
 * Use only if no node has the original: two different return grants conflict.
 *
 * Return: 0, or -ENOENT if the address is not reserved with this seed.
 */
int blocks_recover_reservation(const struct blocks *b, const struct grant_id *space,
			       uint64_t address_offset, const uint8_t seed[RESERVE_SEED_LEN],
			       struct block_reservation *ret);

/**
 * blocks_unreserve_vip() - end a reservation; idempotent, and any member may call it
 *
 * Return: 0; -ENOENT if this node has not seen the reservation yet; -EBADMSG or -EKEYREJECTED if
 * @reservation is corrupt; or the error from store().
 */
int blocks_unreserve_vip(struct blocks *b, const struct block_reservation *reservation, ms_t now,
			 struct err *e);

/**
 * blocks_forget_node() - start taking over the ranges of a permanently lost member
 *
 * Asynchronous: EVENT_FORGET_DONE follows once all other members have acked.
 *
 * Return: 0, also if already in progress; -ENOENT if the member is unknown; -EINVAL for this node;
 * -EBUSY if another node's takeover is in progress; or the error from store().
 */
int blocks_forget_node(struct blocks *b, const struct node_id *id, ms_t now, struct err *e);

/*
 * Unfreeze this node's ranges after the operator has resolved a conflict.  Return: how many ranges
 * were unfrozen; -ENOENT if the space is unknown; -EBUSY during recovery.
 */
int blocks_unfreeze_own_ranges(struct blocks *b, const struct grant_id *space, ms_t now,
			       struct err *e);

/*
 * Graceful leave: donate all usable ranges to live members.  Return: how many were donated.  The
 * others still belong to this node in the ledger.
 */
int blocks_donate_all_ranges(struct blocks *b, ms_t now);

#endif
