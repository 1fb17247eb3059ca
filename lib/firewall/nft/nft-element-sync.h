/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * nft-element-sync - reconcile nftables set and map elements: desired against actual state
 *
 * Theory of operation
 *
 * An element is found by its map and key.  A wanted element is reference-counted; its data is that
 * of the last call.
 *
 *	wanted	in the kernel
 *	  yes	with the same data	correct
 *	  yes	with other data		to be replaced
 *	  yes	no			to be added
 *	  no	yes			to be deleted; one of an earlier process stays until
 *					elements_mark_desired_complete()
 *	  no	no			freed
 *
 * Elements to be changed are in the work queue.  Reconciliation compares them with a dump of the
 * kernel's; any difference is drift.
 *
 * This module only keeps the state: the caller commits the changes.
 */
#ifndef NFT_ELEMENT_SYNC_H
#define NFT_ELEMENT_SYNC_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/hash-table.h"

struct err;
struct nft_batch;
struct nft_set;
struct nft_value;
struct nl;

#define ELEMENT_KEY  48 /* bytes, at most */
#define ELEMENT_DATA 20

enum element_state {
	ELEMENT_IN_KERNEL = 1, /* the kernel has it, with the data @kernel_data */
	ELEMENT_QUEUED = 2,    /* in the work queue */
	ELEMENT_SEEN = 4,      /* in the current dump */
	ELEMENT_INHERITED = 8, /* left by an earlier process, and not desired yet */
};

struct element {
	struct hash_node node;
	struct element *next_queued;
	uint32_t refcount; /* reference count */
	uint32_t map_id;   /* the caller's id of the set */
	uint8_t state;
	uint8_t key_len, data_len;
	uint8_t key[ELEMENT_KEY];
	uint8_t data[ELEMENT_DATA], kernel_data[ELEMENT_DATA];
};

/* A zeroed struct is empty. */
struct nft_element_table {
	struct hash_table by_key;
	struct element *queue, **queue_tail;
	bool is_desired_state_complete;
	uint32_t n_desired;  /* number of desired elements */
	uint32_t n_enqueued; /* total number of enqueue operations */
};

void elements_free_nft_cache(struct nft_element_table *t);

/* Add a reference to a desired element, and set its data (NULL: none). */
struct element *elements_ref_desired(struct nft_element_table *t, uint32_t map_id,
				     const struct nft_value *key, const struct nft_value *data);
/* Drop a reference.  This may free the element. */
void elements_unref_desired(struct nft_element_table *t, struct element *elem);

/* The data that the kernel has for a key, in @ret.  Return: whether it has the key. */
bool elements_get_kernel_data(const struct nft_element_table *t, uint32_t map_id,
			      const struct nft_value *key, uint8_t ret[ELEMENT_DATA]);

/* The desired element with this key, or NULL. */
const struct element *elements_find_desired(const struct nft_element_table *t, uint32_t map_id,
					    const struct nft_value *key);

/* Whether the key is desired, or exists in the kernel. */
bool elements_has_nft_key(const struct nft_element_table *t, uint32_t map_id,
			  const struct nft_value *key);

/* The desired state is complete: from now on, elements of an earlier process are deleted too. */
void elements_mark_desired_complete(struct nft_element_table *t);

/* The references that one object holds, such as a service.  A zeroed struct is empty. */
struct element_list {
	struct element **list;
	size_t count, capacity;
};

/* As elements_ref_desired(). */
void element_list_ref_desired(struct nft_element_table *t, struct element_list *l, uint32_t map_id,
			      const struct nft_value *key, const struct nft_value *data);
/* Drop all of the list's references. */
void element_list_unref_all(struct nft_element_table *t, struct element_list *l);

/* ---- sending ------------------------------------------------------------------------- */

/* Dequeue the next element; NULL if the work queue is empty. */
struct element *elements_dequeue_for_nft_sync(struct nft_element_table *t);

bool nft_element_needs_delete(const struct element *elem);
bool nft_element_needs_add(const struct element *elem);

/*
 * Add the element's deletion or addition to a batch, if it needs one.  Deletions must come first.
 */
void element_put_nft_delete(struct nft_batch *b, const struct nft_set *set,
			    const struct element *elem);
void element_put_nft_add(struct nft_batch *b, const struct nft_set *set,
			 const struct element *elem);

/* The element's change was committed.  This may free the element. */
void elements_mark_committed(struct nft_element_table *t, struct element *elem);
/* Queue the element again, for example after a failed commit. */
void elements_requeue_for_nft_sync(struct nft_element_table *t, struct element *elem);

/* ---- reconciliation: begin, report each element of a dump, end ------------- */

void elements_begin_nft_reconcile(struct nft_element_table *t);
/* Record an element that the kernel has. */
void elements_mark_in_kernel(struct nft_element_table *t, uint32_t map_id,
			     const struct nft_value *key, const struct nft_value *data);
/* elements_mark_in_kernel() for all of a set.  Return: as nft_dump_elems(). */
int elements_read_kernel_set(struct nft_element_table *t, uint32_t map_id, struct nl *nl,
			     const struct nft_set *set, struct err *e);
/* Queue what differs from the desired state.  Return: the number of such elements. */
uint32_t elements_end_nft_reconcile(struct nft_element_table *t);

#endif
