/* SPDX-License-Identifier: GPL-2.0-or-later */
/* key-set - a set of short byte strings, to recognise the duplicates in a sequence */
#ifndef KEY_SET_H
#define KEY_SET_H

#include <stddef.h>

#include "lib/base/hash-table.h"

/* A zero-initialised set is empty. */
struct key_set {
	struct hash_table table;
	struct key_set_entry *newest;
};

/* Add a copy of the @len bytes at @key.  Return: false if the set already has them. */
bool key_set_add(struct key_set *set, const void *key, size_t len);

/* Free all keys, and leave the set empty. */
void key_set_clear(struct key_set *set);

#endif
