/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nft_element_sync_test - reconciliation of desired nftables map elements with the kernel's */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/firewall/nft/nft.h"
#include "lib/firewall/nft/nft-element-sync.h"

#define MAP 3

static struct nft_value u32_value(uint32_t n)
{
	struct nft_value v = { .len = 0 };

	nft_value_append_number(&v, n);

	return v;
}

static struct element *add_desired(struct nft_element_table *t, uint32_t key, uint32_t data)
{
	const struct nft_value k = u32_value(key), d = u32_value(data);
	struct element *el = elements_ref_desired(t, MAP, &k, &d);

	assert_non_null(el);

	return el;
}

static void mark_present(struct nft_element_table *t, uint32_t key, uint32_t data)
{
	const struct nft_value k = u32_value(key), d = u32_value(data);

	elements_mark_in_kernel(t, MAP, &k, &d);
}

/* Flush the work list to a simulated kernel that accepts every change. */
static void flush_changes(struct nft_element_table *t, int *ret_deleted, int *ret_added)
{
	struct element *el;

	*ret_deleted = *ret_added = 0;
	while ((el = elements_dequeue_for_nft_sync(t))) {
		*ret_deleted += nft_element_needs_delete(el);
		*ret_added += nft_element_needs_add(el);
		elements_mark_committed(t, el);
	}
}

#define assert_sent(t, deleted, added)                                                             \
	do {                                                                                       \
		int deleted_, added_;                                                              \
		flush_changes((t), &deleted_, &added_);                                            \
		assert_int_equal(deleted_, (deleted));                                             \
		assert_int_equal(added_, (added));                                                 \
	} while (0)

static void sends_differences_only(void **state)
{
	struct nft_element_table t = { 0 };
	struct element *one = add_desired(&t, 1, 10), *again;

	(void)state;
	assert_sent(&t, 0, 1);
	/* A new version of a service adds the element before the old version releases it. */
	again = add_desired(&t, 1, 10);
	elements_unref_desired(&t, one);
	assert_sent(&t, 0, 0);
	/* Changed data: the element is deleted and added in one transaction. */
	one = add_desired(&t, 1, 11);
	elements_unref_desired(&t, again);
	assert_sent(&t, 1, 1);
	elements_unref_desired(&t, one);
	assert_sent(&t, 1, 0);
	assert_int_equal(t.by_key.count, 0);
	/* Added and removed again before it was sent. */
	elements_unref_desired(&t, add_desired(&t, 2, 20));
	assert_sent(&t, 0, 0);
	assert_int_equal(t.by_key.count, 0);
	elements_free_nft_cache(&t);
}

static void adopts_what_an_earlier_process_left(void **state)
{
	struct nft_element_table t = { 0 };

	(void)state;
	elements_begin_nft_reconcile(&t);
	mark_present(&t, 1, 10);
	mark_present(&t, 2, 20);
	mark_present(&t, 3, 30);
	elements_end_nft_reconcile(&t);
	add_desired(&t, 1, 10);
	add_desired(&t, 2, 21);
	assert_sent(&t, 1, 1);
	/* 3 is not desired yet, but may be later. */
	elements_mark_desired_complete(&t);
	assert_sent(&t, 1, 0);
	assert_int_equal(t.by_key.count, 2);
	elements_free_nft_cache(&t);
}

static void detects_drift(void **state)
{
	struct nft_element_table t = { 0 };

	(void)state;
	add_desired(&t, 1, 10);
	add_desired(&t, 2, 20);
	add_desired(&t, 3, 30);
	assert_sent(&t, 0, 3);
	elements_mark_desired_complete(&t);
	elements_begin_nft_reconcile(&t);
	mark_present(&t, 1, 10);
	mark_present(&t, 2, 99); /* changed */
	mark_present(&t, 4, 40); /* unexpected; and 3 is missing */
	assert_int_equal(elements_end_nft_reconcile(&t), 3);
	assert_sent(&t, 2, 2);
	elements_free_nft_cache(&t);
}

/* Enough elements to make the table grow while it is in use. */
static void handles_thousands_of_elements(void **state)
{
	struct nft_element_table t = { 0 };
	struct element_list list = { .list = NULL };

	(void)state;
	for (uint32_t i = 0; i < 5000; i++) {
		const struct nft_value k = u32_value(i), d = u32_value(i + 1);

		element_list_ref_desired(&t, &list, MAP, &k, &d);
	}
	assert_int_equal(t.n_desired, 5000);
	assert_sent(&t, 0, 5000);
	element_list_unref_all(&t, &list);
	assert_sent(&t, 5000, 0);
	assert_int_equal(t.by_key.count, 0);
	elements_free_nft_cache(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sends_differences_only),
		cmocka_unit_test(adopts_what_an_earlier_process_left),
		cmocka_unit_test(detects_drift),
		cmocka_unit_test(handles_thousands_of_elements),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
