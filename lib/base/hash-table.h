/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * hash-table - an intrusive hash table with chaining
 *
 * An object embeds a struct hash_node for each key that it is found by.  The table compares
 * hashes only; the caller compares keys:
 *
 *	hash_table_add(&f, &c->by_mac, hash_table_fnv1a(c->mac, 6));
 *	for (n = hash_table_find(&f, hash_table_fnv1a(mac, 6)); n; n = hash_table_find_next(n))
 *		if (memcmp(HASH_ENTRY(struct container, by_mac, n)->mac, mac, 6) == 0)
 *			…
 */
#ifndef HASH_TABLE_H
#define HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct hash_node {
	struct hash_node *next;
	uint32_t hash;
};

/* A zero-initialised table is empty. */
struct hash_table {
	struct hash_node **buckets,
		*single_chain; /* @single_chain: the one chain while @buckets is NULL */
	uint32_t count, n_buckets;
};

#define HASH_ENTRY(type, member, node) ((type *)((char *)(node) - offsetof(type, member)))

uint32_t hash_table_fnv1a(const void *key, size_t len);

/* FNV-1a with 64 bits.  It must never change: the lease index, files' names and locks' offsets depend on it. */
uint64_t hash_bytes(const void *data, size_t len);
/* Continue @hash, a result of hash_bytes(), as if @data had followed. */
uint64_t hash_more_bytes(uint64_t hash, const void *data, size_t len);

void hash_table_add(struct hash_table *table, struct hash_node *node, uint32_t hash);
/* @node must be in the table. */
void hash_table_remove(struct hash_table *table, struct hash_node *node);

/* Iterate over the nodes with one hash value.  Return: NULL at the end. */
struct hash_node *hash_table_find(const struct hash_table *table, uint32_t hash);
struct hash_node *hash_table_find_next(const struct hash_node *node);

/*
 * Iterate over all nodes: return the one after @last, or the first if @last is NULL.  The table
 * must not change during the iteration.  Return: NULL at the end.
 */
struct hash_node *hash_table_iterate(const struct hash_table *table, const struct hash_node *last);

/* Empty the table.  The nodes belong to the caller and are not freed. */
void hash_table_clear(struct hash_table *table);

#endif
