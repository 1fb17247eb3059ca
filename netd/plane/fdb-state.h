/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * fdb-state - desired and actual state of a network's FDB, neighbour and VXLAN filter entries
 *
 * Theory of operation
 *
 * An entry is identified by its kind and key, and is in one of these states:
 *
 *	desired	in sync	present
 *	  yes	 yes	 yes	correct in the kernel
 *	  yes	 no	  ?	queued to be added or replaced
 *	  no	 yes	 yes	stale, from the previous process; kept
 *				until fdb_state_purge_stale()
 *	  no	  ?	 yes	queued to be deleted
 *	  no	 no	 no	about to be freed
 *
 * A dump of the kernel's entries is compared with this table. An entry that was in sync and no
 * longer is counts as drift. An FDB entry exists in both the bridge and the VXLAN device, and must
 * be correct in both. Entries may be changed and sent between fdb_state_begin_dump() and fdb_state_end_dump().
 *
 * This module does no I/O: the caller sends the changes.
 */
#ifndef NETD_FDB_STATE_H
#define NETD_FDB_STATE_H

#include <stdint.h>

#include "lib/base/hash-table.h"
#include "lib/base/ip.h"

/* The first three values match enum desired_kind. */
enum entry_kind {
	ENTRY_FDB,	 /* frames for @mac go to VTEP @ip */
	ENTRY_NEIGHBOUR, /* @ip resolves to @mac */
	ENTRY_PEER,	 /* the filter accepts VXLAN from VTEP @ip */
	ENTRY_FLOOD,	 /* VTEP @ip gets a copy of broadcasts and multicasts */
	ENTRY_KINDS,
};

#define ENTRY_BIT(kind) (1u << (kind))

/* An FDB entry is in both locations; other kinds use only the first. */
enum entry_location { ENTRY_IN_VXLAN = 1, ENTRY_IN_BRIDGE = 2 };

enum entry_state {
	ENTRY_WANTED = 1,
	ENTRY_PRESENT = 2, /* the kernel has an entry with that key */
	ENTRY_IN_SYNC = 4, /* the kernel's value matches, too */
	ENTRY_TO_DELETE = 8,
	ENTRY_QUEUED = 16,     /* in the work queue */
	ENTRY_NEEDS_GARP = 32, /* local containers need a gratuitous ARP or NA */
	ENTRY_SEEN = 64,       /* two bits, by enum entry_location: found by the dump */
	ENTRY_MISMATCH = 256,  /* the dump found a different value */
	ENTRY_FRESH = 512,     /* changed since the dump began, so the dump is ignored for it */
};

struct entry_tuple {
	uint8_t kind; /* enum entry_kind */
	uint8_t mac[6];
	struct ip_addr ip; /* unset for an FDB entry dumped from the bridge */
};

struct fdb_entry {
	struct hash_node node;
	struct fdb_entry *next_pending;
	uint16_t state; /* enum entry_state */
	struct entry_tuple tuple;
};

/* A zeroed struct is an empty table. */
struct fdb_table {
	struct hash_table by_key;
	struct fdb_entry *pending, **pending_tail;
	uint32_t n_desired[ENTRY_KINDS];
	bool purges_stale; /* undesired entries are deleted as soon as they are seen */
};

void fdb_state_clear(struct fdb_table *t);

void fdb_state_add_desired(struct fdb_table *t, const struct entry_tuple *tuple);
/* Remove the entry with this key from the desired state, whatever its value. */
void fdb_state_remove_desired(struct fdb_table *t, const struct entry_tuple *tuple);

/* Mark all entries as stale but leave them in the kernel; undoes fdb_state_purge_stale(). */
void fdb_state_mark_all_stale(struct fdb_table *t);
/* The desired state is complete: delete stale entries, now and whenever they are found. */
void fdb_state_purge_stale(struct fdb_table *t);

struct fdb_entry *fdb_state_find_entry(const struct fdb_table *t, const struct entry_tuple *tuple);

/* Handle the kernel's notification of a deleted entry. Return: whether that is drift. */
bool fdb_state_on_kernel_delete(struct fdb_table *t, const struct entry_tuple *tuple);
/* Handle the notification of a new value. Return: whether a correct entry became wrong. */
bool fdb_state_on_kernel_update(struct fdb_table *t, const struct entry_tuple *tuple);
/* Queue the entry again, because whatever blocked its installation is gone. */
void fdb_state_requeue_entry(struct fdb_table *t, const struct entry_tuple *tuple);

/* Start comparing with a kernel dump. @kinds: mask of ENTRY_BIT(). */
void fdb_state_begin_dump(struct fdb_table *t, unsigned int kinds);
/* Record a dumped entry. @has_netd_flag: it has netd's flag, so it may be deleted as stale. */
void fdb_state_mark_seen_in_dump(struct fdb_table *t, const struct entry_tuple *tuple,
				 enum entry_location location, bool has_netd_flag);
/* Whether the dump has found every entry that was believed to be installed. */
bool fdb_state_dump_found_all(const struct fdb_table *t, unsigned int kinds);
/* Finish the comparison and queue the differences. Return: the number of drifted entries. */
uint32_t fdb_state_end_dump(struct fdb_table *t, unsigned int kinds);

/* Dequeue the next pending entry, or NULL. Report the result with one of the functions below. */
struct fdb_entry *fdb_state_pop_pending(struct fdb_table *t);
static inline bool fdb_entry_needs_install(const struct fdb_entry *entry)
{
	return (entry->state & (ENTRY_WANTED | ENTRY_IN_SYNC)) == ENTRY_WANTED;
}
/* Record that the kernel has accepted the entry. */
void fdb_state_mark_installed(struct fdb_entry *entry);
/* Record that the kernel has deleted the entry. Frees @entry unless it is desired or queued. */
void fdb_state_mark_deleted(struct fdb_table *t, struct fdb_entry *entry);

/* Iterate: pass NULL first; NULL ends. Do not add or free entries during the walk. */
struct fdb_entry *fdb_state_next_entry(const struct fdb_table *t, const struct fdb_entry *entry);

#endif
