/* SPDX-License-Identifier: GPL-2.0-or-later */
/* hash_table_test - insertion, lookup, removal and iteration */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/hash-table.h"

struct thing {
	uint32_t key;
	struct hash_node by_key;
};

static struct thing *find(const struct hash_table *f, uint32_t key)
{
	struct hash_node *n = hash_table_find(f, hash_table_fnv1a(&key, sizeof(key)));

	while (n && HASH_ENTRY(struct thing, by_key, n)->key != key)
		n = hash_table_find_next(n);

	return n ? HASH_ENTRY(struct thing, by_key, n) : NULL;
}

static void thousands_of_entries_are_found(void **state)
{
	enum { N = 5000 };
	struct thing *things = calloc(N, sizeof(*things));
	struct hash_table f = { 0 };

	(void)state;
	assert_non_null(things);
	assert_null(find(&f, 7));
	for (uint32_t i = 0; i < N; i++) {
		things[i].key = i * 256;
		hash_table_add(&f, &things[i].by_key, hash_table_fnv1a(&things[i].key, 4));
	}
	for (uint32_t i = 0; i < N; i += 2)
		hash_table_remove(&f, &things[i].by_key);
	for (uint32_t i = 0; i < N; i++)
		assert_ptr_equal(find(&f, i * 256), i % 2 ? &things[i] : NULL);
	assert_int_equal(f.count, N / 2);
	hash_table_clear(&f);
	assert_null(find(&f, 256));
	free(things);
}

/* Colliding entries are distinguished by their keys. */
static void two_entries_with_the_same_hash_are_found(void **state)
{
	struct thing a = { .key = 1 }, b = { .key = 2 };
	struct hash_table f = { 0 };
	const struct hash_node *n;

	(void)state;
	hash_table_add(&f, &a.by_key, 9);
	hash_table_add(&f, &b.by_key, 9);
	n = hash_table_find(&f, 9);
	assert_ptr_equal(n, &b.by_key);
	assert_ptr_equal(hash_table_find_next(n), &a.by_key);
	assert_null(hash_table_find_next(&a.by_key));
	hash_table_remove(&f, &b.by_key);
	assert_ptr_equal(hash_table_find(&f, 9), &a.by_key);
	hash_table_clear(&f);
}

static void each_entry_is_listed_once(void **state)
{
	struct thing things[40] = { { 0 } };
	struct hash_table f = { 0 };
	const struct hash_node *n = NULL;
	uint64_t seen = 0;

	(void)state;
	assert_null(hash_table_iterate(&f, NULL));
	for (uint32_t i = 0; i < 40; i++) {
		things[i].key = i;
		hash_table_add(&f, &things[i].by_key, hash_table_fnv1a(&things[i].key, 4));
	}
	while ((n = hash_table_iterate(&f, n))) {
		const uint64_t bit = 1ULL << HASH_ENTRY(const struct thing, by_key, n)->key;

		assert_false(seen & bit);
		seen |= bit;
	}
	assert_true(seen == (1ULL << 40) - 1);
	hash_table_clear(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(thousands_of_entries_are_found),
		cmocka_unit_test(each_entry_is_listed_once),
		cmocka_unit_test(two_entries_with_the_same_hash_are_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
