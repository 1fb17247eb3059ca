/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fdb_state_test - reconciliation of desired FDB and neighbour entries with the kernel's */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "netd/plane/fdb-state.h"

#define ALL (ENTRY_BIT(ENTRY_FDB) | ENTRY_BIT(ENTRY_NEIGHBOUR))

static struct ip_addr ip(uint8_t last)
{
	return (struct ip_addr){ .family = AF_INET, .bytes = { 10, 0, 0, last } };
}

static struct entry_tuple fdb(uint8_t mac, uint8_t vtep)
{
	return (struct entry_tuple){ .kind = ENTRY_FDB,
				     .mac = { 2, 0, 0, 0, 0, mac },
				     .ip = ip(vtep) };
}

static struct entry_tuple neighbour(uint8_t last, uint8_t mac)
{
	return (struct entry_tuple){ .kind = ENTRY_NEIGHBOUR,
				     .mac = { 2, 0, 0, 0, 0, mac },
				     .ip = ip(last) };
}

/* Record the operations in order, as a kernel that accepts all of them. */
struct sent {
	uint32_t put, del;
};

static struct sent flush_changes(struct fdb_table *t)
{
	struct sent sent = { 0 };
	struct fdb_entry *e;

	while ((e = fdb_state_pop_pending(t))) {
		if (fdb_entry_needs_install(e)) {
			sent.put++;
			e->state |= ENTRY_PRESENT;
			fdb_state_mark_installed(e);
		} else if (!(e->state & ENTRY_WANTED)) {
			sent.del += !!(e->state & ENTRY_PRESENT);
			fdb_state_mark_deleted(t, e);
		}
	}

	return sent;
}

static void assert_sent(struct fdb_table *t, uint32_t put, uint32_t del)
{
	struct sent sent = flush_changes(t);

	assert_int_equal(sent.put, put);
	assert_int_equal(sent.del, del);
}

static void mark_present(struct fdb_table *t, struct entry_tuple is)
{
	fdb_state_mark_seen_in_dump(t, &is, ENTRY_IN_VXLAN, true);
	if (is.kind != ENTRY_FDB)
		return;
	is.ip = (struct ip_addr){ 0 };
	fdb_state_mark_seen_in_dump(t, &is, ENTRY_IN_BRIDGE, true);
}

static void add_desired(struct fdb_table *t, struct entry_tuple is)
{
	fdb_state_add_desired(t, &is);
}

static int setup(void **state)
{
	static struct fdb_table t;

	*state = &t;

	return 0;
}

static int teardown(void **state)
{
	fdb_state_clear(*state);

	return 0;
}

static void a_desired_entry_is_sent_once(void **state)
{
	struct fdb_table *t = *state;

	add_desired(t, fdb(1, 7));
	add_desired(t, neighbour(5, 1));
	assert_sent(t, 2, 0);
	add_desired(t, fdb(1, 7));
	assert_sent(t, 0, 0);
	assert_int_equal(t->n_desired[ENTRY_FDB], 1);
}

static void a_new_value_replaces_the_old_one(void **state)
{
	struct fdb_table *t = *state;

	add_desired(t, fdb(1, 7));
	assert_sent(t, 1, 0);
	add_desired(t, fdb(1, 8));
	add_desired(t, fdb(1, 9));
	assert_sent(t, 1, 0);
	assert_int_equal(t->by_key.count, 1);
}

static void a_stale_entry_is_deleted(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple one = fdb(1, 7), other = fdb(2, 7);

	add_desired(t, one);
	add_desired(t, other);
	assert_sent(t, 2, 0);
	fdb_state_remove_desired(t, &one);
	assert_sent(t, 0, 1);
	assert_int_equal(t->by_key.count, 1);
	fdb_state_remove_desired(t, &one);
	assert_sent(t, 0, 0);
	assert_int_equal(t->n_desired[ENTRY_FDB], 1);
}

static void an_entry_that_is_changed_and_then_removed_is_deleted(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple is = fdb(1, 8);

	add_desired(t, fdb(1, 7));
	assert_sent(t, 1, 0);
	add_desired(t, is);
	fdb_state_remove_desired(t, &is);
	assert_sent(t, 0, 1);
	assert_int_equal(t->by_key.count, 0);
}

static void an_entry_that_is_readded_before_its_deletion_is_kept(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple is = fdb(1, 7);

	add_desired(t, is);
	assert_sent(t, 1, 0);
	fdb_state_remove_desired(t, &is);
	add_desired(t, is);
	assert_sent(t, 0, 0);
}

static void only_new_and_changed_entries_need_an_announcement(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple old = neighbour(5, 1), new = neighbour(6, 1);

	fdb_state_begin_dump(t, ALL);
	mark_present(t, old);
	(void)fdb_state_end_dump(t, ALL);
	add_desired(t, old);
	add_desired(t, new);
	assert_false(fdb_state_find_entry(t, &old)->state & ENTRY_NEEDS_GARP);
	assert_true(fdb_state_find_entry(t, &new)->state & ENTRY_NEEDS_GARP);
	assert_sent(t, 1, 0);
	add_desired(t, neighbour(5, 2));
	assert_true(fdb_state_find_entry(t, &old)->state & ENTRY_NEEDS_GARP);
}

static void old_entries_are_kept_until_the_desired_state_is_complete(void **state)
{
	struct fdb_table *t = *state;

	fdb_state_begin_dump(t, ALL);
	mark_present(t, fdb(1, 7));
	mark_present(t, fdb(2, 7));
	mark_present(t, neighbour(5, 1));
	assert_int_equal(fdb_state_end_dump(t, ALL), 0);
	add_desired(t, fdb(1, 7));
	assert_sent(t, 0, 0);
	fdb_state_purge_stale(t);
	assert_sent(t, 0, 2);
	assert_int_equal(t->by_key.count, 1);
	/* From now on, netd's stale entries are deleted immediately. */
	fdb_state_begin_dump(t, ALL);
	mark_present(t, fdb(1, 7));
	mark_present(t, fdb(3, 7));
	(void)fdb_state_end_dump(t, ALL);
	assert_sent(t, 0, 1);
}

static void an_entry_not_owned_by_netd_is_not_deleted(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple is = fdb(1, 7);

	fdb_state_purge_stale(t);
	fdb_state_begin_dump(t, ALL);
	fdb_state_mark_seen_in_dump(t, &is, ENTRY_IN_VXLAN, false);
	(void)fdb_state_end_dump(t, ALL);
	assert_sent(t, 0, 0);
	assert_int_equal(t->by_key.count, 0);
}

static void reconciliation_finds_drift(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple half = fdb(4, 7);

	add_desired(t, fdb(1, 7));
	add_desired(t, fdb(2, 7));
	add_desired(t, fdb(3, 7));
	add_desired(t, half);
	assert_sent(t, 4, 0);
	fdb_state_begin_dump(t, ALL);
	mark_present(t, fdb(1, 7));
	mark_present(t, fdb(2, 9)); /* another VTEP */
	fdb_state_mark_seen_in_dump(t, &half, ENTRY_IN_VXLAN,
				    true); /* only in one of the two FDBs */
	assert_int_equal(fdb_state_end_dump(t, ALL), 3);
	assert_sent(t, 3, 0);
}

static void reconciliation_ignores_entries_of_other_kinds(void **state)
{
	struct fdb_table *t = *state;

	add_desired(t, fdb(1, 7));
	add_desired(t, neighbour(5, 1));
	assert_sent(t, 2, 0);
	fdb_state_begin_dump(t, ENTRY_BIT(ENTRY_FDB));
	mark_present(t, fdb(1, 7));
	assert_int_equal(fdb_state_end_dump(t, ENTRY_BIT(ENTRY_FDB)), 0);
	assert_sent(t, 0, 0);
}

static void an_entry_that_was_never_sent_is_no_drift(void **state)
{
	struct fdb_table *t = *state;

	add_desired(t, fdb(1, 7));
	fdb_state_begin_dump(t, ALL);
	assert_int_equal(fdb_state_end_dump(t, ALL), 0);
	assert_sent(t, 1, 0);
}

static void reconciliation_ignores_concurrent_changes(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple moved = fdb(2, 7), lost = fdb(3, 7);

	add_desired(t, fdb(1, 7));
	add_desired(t, moved);
	add_desired(t, lost);
	assert_sent(t, 3, 0);
	fdb_state_begin_dump(t, ALL);
	mark_present(t, fdb(1, 7));
	mark_present(t, moved);
	mark_present(t, lost);
	add_desired(t, fdb(2, 9));
	add_desired(t, fdb(4, 7));
	assert_sent(t, 2, 0);
	mark_present(t, moved); /* from an older netlink datagram */
	assert_true(fdb_state_on_kernel_delete(t, &lost));
	assert_true(fdb_state_dump_found_all(t, ALL));
	assert_int_equal(fdb_state_end_dump(t, ALL), 0);
	assert_sent(t, 1, 0);
}

static void an_incomplete_reconciliation_is_detected(void **state)
{
	struct fdb_table *t = *state;

	add_desired(t, fdb(1, 7));
	add_desired(t, neighbour(5, 1));
	assert_sent(t, 2, 0);
	fdb_state_begin_dump(t, ALL);
	mark_present(t, fdb(1, 7));
	assert_false(fdb_state_dump_found_all(t, ALL));
	assert_true(fdb_state_dump_found_all(t, ENTRY_BIT(ENTRY_FDB)));
	mark_present(t, neighbour(5, 1));
	assert_true(fdb_state_dump_found_all(t, ALL));
	assert_int_equal(fdb_state_end_dump(t, ALL), 0);
}

static void notifications_find_drift(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple is = fdb(1, 7), other = fdb(1, 9), stranger = fdb(2, 7);

	add_desired(t, is);
	assert_sent(t, 1, 0);
	assert_false(fdb_state_on_kernel_update(t, &is));
	assert_true(fdb_state_on_kernel_update(t, &other));
	assert_false(fdb_state_on_kernel_update(t, &other)); /* known already */
	assert_sent(t, 1, 0);
	assert_true(fdb_state_on_kernel_delete(t, &is));
	assert_sent(t, 1, 0);
	assert_false(fdb_state_on_kernel_delete(t, &stranger));
	assert_false(fdb_state_on_kernel_update(t, &stranger));
}

static void after_invalidation_no_entry_is_deleted_until_completion(void **state)
{
	struct fdb_table *t = *state;

	add_desired(t, fdb(1, 7));
	add_desired(t, fdb(2, 7));
	assert_sent(t, 2, 0);
	fdb_state_purge_stale(t);
	fdb_state_mark_all_stale(t);
	assert_sent(t, 0, 0);
	add_desired(t, fdb(1, 7));
	assert_sent(t, 0, 0);
	fdb_state_purge_stale(t);
	assert_sent(t, 0, 1);
	assert_int_equal(t->n_desired[ENTRY_FDB], 1);
}

static void ten_thousand_entries_are_found_and_deleted(void **state)
{
	struct fdb_table *t = *state;
	struct entry_tuple is = fdb(0, 7);

	for (uint32_t i = 0; i < 10000; i++) {
		memcpy(is.mac + 2, &i, sizeof(i));
		add_desired(t, is);
	}
	assert_sent(t, 10000, 0);
	assert_int_equal(t->by_key.count, 10000);
	for (uint32_t i = 0; i < 10000; i++) {
		memcpy(is.mac + 2, &i, sizeof(i));
		assert_non_null(fdb_state_find_entry(t, &is));
		fdb_state_remove_desired(t, &is);
	}
	assert_sent(t, 0, 10000);
	assert_int_equal(t->by_key.count, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_desired_entry_is_sent_once),
		TEST(a_new_value_replaces_the_old_one),
		TEST(a_stale_entry_is_deleted),
		TEST(an_entry_that_is_changed_and_then_removed_is_deleted),
		TEST(an_entry_that_is_readded_before_its_deletion_is_kept),
		TEST(only_new_and_changed_entries_need_an_announcement),
		TEST(old_entries_are_kept_until_the_desired_state_is_complete),
		TEST(an_entry_not_owned_by_netd_is_not_deleted),
		TEST(reconciliation_finds_drift),
		TEST(reconciliation_ignores_entries_of_other_kinds),
		TEST(an_entry_that_was_never_sent_is_no_drift),
		TEST(reconciliation_ignores_concurrent_changes),
		TEST(an_incomplete_reconciliation_is_detected),
		TEST(notifications_find_drift),
		TEST(after_invalidation_no_entry_is_deleted_until_completion),
		TEST(ten_thousand_entries_are_found_and_deleted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
