/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * session-table - the table of peer sessions, with anti-replay windows
 *
 * The table has a fixed size.  A session pairs a node with the boot id of its latest verified
 * process.  Each frame is accepted only once: if its counter is above the highest one seen, or
 * unseen within a sliding window of SESSION_WINDOW below it.
 *
 * A window takes 136 bytes, and few members send at the same time, so there are fewer windows than
 * sessions and they are reassigned round-robin.  A session that loses its window keeps its highest
 * counter and rejects everything up to it: late frames are lost, but none is accepted twice.
 *
 * A removed session is recreated only by a cookie exchange that is newer than all frames it
 * accepted (secure-channel.h), so that cannot admit a replay either.
 */
#ifndef OVERLAY_SESSION_TABLE_H
#define OVERLAY_SESSION_TABLE_H

#include "overlay/secure/frame.h"

struct err;

#define SESSION_WINDOW	  1024	     /* size of the window, in counters below the highest */
#define SESSION_NONE	  UINT32_MAX /* no session */
#define SESSION_NO_WINDOW 0x7fff

struct session {
	struct node_id id;
	struct boot_id boot_id;
	uint64_t max_counter;		   /* highest counter accepted; 0: unused session */
	uint64_t address_hash;		   /* keyed hash of the proven address */
	uint32_t hash_next[2];		   /* in the hash chains by boot and by id */
	uint32_t change_stamp;		   /* @change_counter when it was last established */
	uint16_t replay_window_index : 15; /* index of its window, or SESSION_NO_WINDOW */
	uint16_t supports_siv : 1;	   /* the peer understands SIV frames */
	uint16_t last_used_s;		   /* when it last accepted a frame: seconds, wraps */
};

struct session_window {
	uint64_t seen[SESSION_WINDOW / 64]; /* bit counter % SESSION_WINDOW */
	uint32_t session;		    /* the session that uses it, or SESSION_NONE */
};

struct sessions {
	struct session *slots;
	struct session_window *replay_windows;
	uint32_t *hash_heads[2]; /* hash tables by boot and by id */
	uint32_t n_slots, n_used;
	uint32_t first_free;		  /* chain of unused sessions by hash_next[0] */
	uint32_t change_counter;	  /* counts sessions established or removed */
	uint32_t counter_at_last_removal; /* @change_counter when a session was last removed */
	uint16_t n_windows;
	uint16_t next_window; /* the next one to reassign */
	uint8_t hash_key[16]; /* of the hash tables */
};

/**
 * sessions_init() - create an empty table; only this function allocates
 * @n:		maximum members at a time
 * @n_windows:	maximum number whose frames may arrive out of order at a time
 * @key:	random
 */
void sessions_init(struct sessions *s, uint32_t n, uint16_t n_windows, const uint8_t key[16]);
void sessions_clear(struct sessions *s);

/* Bytes that sessions_init() allocates. */
size_t sessions_memory_size(uint32_t n, uint16_t n_windows);

/* Return: a session, or SESSION_NONE. */
uint32_t sessions_find_by_boot_id(const struct sessions *s, const struct boot_id *boot);
uint32_t sessions_find_by_node_id(const struct sessions *s, const struct node_id *id);
/* Find the session of a seed, of which only the address is known: searches all sessions. */
uint32_t sessions_find_by_address(const struct sessions *s, const struct node_addr *addr);

/**
 * sessions_change_counter() - a value that identifies the state of a node's session
 *
 * It changes when that session is established.  For a node without a session it changes when any
 * session is removed.
 */
uint32_t sessions_change_counter(const struct sessions *s, const struct node_id *id);

/**
 * sessions_establish() - create or update a session after a frame has proved that @end is alive
 * @counter: of that frame; frames up to it are rejected from now on
 * @addr: the verified address
 * @now_s: seconds
 *
 * A full table evicts the longest-idle session, but only if it has been idle for more than
 * @min_idle_s: until then the cookie that created it could be replayed.
 *
 * Return: the session, or SESSION_NONE if none can be evicted, or another node has @end->boot_id.
 */
uint32_t sessions_establish(struct sessions *s, const struct frame_end *end, uint64_t counter,
			    const struct node_addr *addr, uint32_t now_s, uint32_t min_idle_s);

/* Remove the session of a node that is not a member any more. */
void sessions_remove(struct sessions *s, const struct node_id *id);

/* Whether @counter is unseen.  It changes nothing, as the frame is not authenticated yet. */
bool sessions_passes_replay_check(const struct sessions *s, uint32_t session, uint64_t counter);

/* Mark @counter as received, after its frame was decrypted. */
void sessions_update_replay_window(struct sessions *s, uint32_t session, uint64_t counter,
				   uint32_t now_s);

/* Whether @addr is the proven address of the session. */
bool sessions_address_matches(const struct sessions *s, uint32_t session,
			      const struct node_addr *addr);

#endif
