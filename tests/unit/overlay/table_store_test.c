/* SPDX-License-Identifier: GPL-2.0-or-later */
/* table_store_test - persistence of row tables, and recovery by a node that starts without peers */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tests/unit/overlay_nodes.h"

#define RECORDS 64 /* per node */

static const struct network_id cluster, network = { "a network" };

/* ---- a simulated disk for each node ---------------------------------------- */

static struct record disk[NODES][RECORDS]; /* zero length: unused or deleted */

static bool is_same(const struct record *a, const struct record *b)
{
	return a->kind == b->kind && a->key_len == b->key_len &&
	       memcmp(a->key, b->key, a->key_len) == 0;
}

static struct record *slot_of(int node, const struct record *r)
{
	struct record *place = NULL;

	for (unsigned int i = 0; i < RECORDS; i++) {
		if (disk[node][i].len > 0 && is_same(&disk[node][i], r))
			return &disk[node][i];
		if (disk[node][i].len == 0)
			place = &disk[node][i];
	}
	assert_non_null(place);

	return place;
}

static void scrub(struct record *r)
{
	free((void *)(uintptr_t)r->key);
	free((void *)(uintptr_t)r->value);
	*r = (struct record){ .len = 0 };
}

static unsigned int stored;	    /* tables written by all nodes */
static unsigned int waiting[NODES]; /* tables that a crash would lose */
static bool full;		    /* durable writes fail */

static int store_record(struct node *n, const struct record *r, enum durability how)
{
	struct record *place = slot_of(n->index, r);
	uint8_t *key, *value;

	if (full && how == STORE_DURABLE)
		return -ENOSPC;
	stored += r->kind == RECORD_ROW;
	waiting[n->index] += r->kind == RECORD_ROW;
	if (how == STORE_DURABLE)
		waiting[n->index] = 0;
	key = malloc(r->key_len);
	value = malloc(r->len + 1);
	assert_non_null(key);
	assert_non_null(value);
	memcpy(key, r->key, r->key_len);
	if (r->len > 0)
		memcpy(value, r->value, r->len);
	scrub(place);
	*place = *r;
	place->key = key;
	place->value = value;
	if (r->len == 0)
		scrub(place);

	return 0;
}

static void restore(struct node *n)
{
	for (unsigned int i = 0; i < RECORDS; i++)
		if (disk[n->index][i].len > 0)
			gossip_restore_record(n->gossip, &disk[n->index][i]);
}

static unsigned int tables_on_disk(int node, const struct network_id *where)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < RECORDS; i++)
		n += disk[node][i].kind == RECORD_ROW &&
		     memcmp(disk[node][i].key, where->bytes, NETWORK_ID_LEN) == 0;

	return n;
}

/* ---- publishing rows ------------------------------------------------------- */

static void put(int i, const struct network_id *where, const char *key)
{
	const struct row_content text = { .kind = ROW_SERVICE,
					  .key_len = (uint8_t)strlen(key),
					  .key = (const uint8_t *)key };

	assert_int_equal(rows_put_own(nodes[i].rows, where, &text, now, NULL), 0);
}

static bool has_row(int by, const struct network_id *where, int owner, const char *key)
{
	struct node_id id;

	node_id_of_key(nodes[owner].self.key, &id);

	return rows_find(nodes[by].rows, where, &id, ROW_SERVICE, (const uint8_t *)key,
			 strlen(key)) != NULL;
}

static int with_disks(void **state)
{
	plug = (struct plug){ .in = restore, .keep = store_record };
	set_up(state);
	for (int i = 0; i < 2; i++)
		assert_int_equal(rows_join_network(nodes[i].rows, &network, now, NULL), 0);
	put(0, &network, "own");
	put(1, &network, "other");
	put(2, &cluster, "third");
	run(3000);

	return 0;
}

static int without_disks(void **state)
{
	tear_down(state);
	for (unsigned int i = 0; i < NODES * RECORDS; i++)
		scrub(&disk[i / RECORDS][i % RECORDS]);

	return 0;
}

static void stop_all(void)
{
	for (int i = 0; i < NODES; i++)
		stop_node(i);
}

/* ---- tests --------------------------------------------------------------------- */

/* A table may have thousands of rows. */
static void many_changes_are_stored_once(void **state)
{
	char key[16];

	(void)state;
	stored = 0;
	for (int i = 0; i < 100; i++) {
		snprintf(key, sizeof(key), "row %d", i);
		put(0, &network, key);
	}
	run(3000);
	assert_in_range(stored, 1, 10);
	stop_all();
	start(0);
	assert_int_equal(rows_join_network(nodes[0].rows, &network, now, NULL), 0);
	assert_true(has_row(0, &network, 0, "row 99"));
}

/* The same applies to two tables that change at once. */
static void a_change_is_persisted_in_time(void **state)
{
	(void)state;
	stored = 0;
	put(0, &network, "late");
	put(0, &cluster, "late");
	run(STORE_LAZY_MS + STEP);
	assert_true(stored >= 2);
	assert_int_equal(waiting[0], 0);
}

static void a_row_is_stored_later_if_the_disk_is_full(void **state)
{
	(void)state;
	full = true;
	put(0, &network, "late");
	run(3000);
	full = false;
	assert_true(waiting[0] > 0);
	stop_all();
	start(0);
	assert_int_equal(rows_join_network(nodes[0].rows, &network, now, NULL), 0);
	assert_true(has_row(0, &network, 0, "late"));
}

static void a_node_that_starts_alone_has_all_rows_from_its_disk(void **state)
{
	(void)state;
	stop_all();
	start(0);
	assert_true(has_row(0, &cluster, 2, "third"));
	assert_false(has_row(0, &network, 1, "other"));
	assert_int_equal(rows_join_network(nodes[0].rows, &network, now, NULL), 0);
	assert_true(has_row(0, &network, 0, "own"));
	assert_true(has_row(0, &network, 1, "other"));
	assert_int_equal(nodes[0].heard[EVENT_ROW],
			 5); /* two in the network, plus the membership table */
}

static void all_rows_are_there_after_a_restart_of_all_nodes(void **state)
{
	uint64_t root = rows_network_root_hash(nodes[0].rows, &network);

	(void)state;
	stop_all();
	for (int i = 0; i < NODES; i++)
		start(i);
	for (int i = 0; i < 2; i++)
		assert_int_equal(rows_join_network(nodes[i].rows, &network, now, NULL), 0);
	run(10000);
	assert_true(rows_own_are_recovered(nodes[0].rows, &network));
	assert_true(rows_network_root_hash(nodes[0].rows, &network) == root);
	assert_true(rows_network_root_hash(nodes[1].rows, &network) == root);
	put(0, &network, "new");
	run(1000);
	assert_true(has_row(1, &network, 0, "new") && has_row(1, &network, 0, "own"));
}

static void leaving_a_network_deletes_its_rows_from_the_disk(void **state)
{
	(void)state;
	assert_int_equal(tables_on_disk(1, &network), 2);
	stop_node(1);
	start(1);
	rows_leave_network(nodes[1].rows, &network,
			   now); /* it was a member in an earlier generation */
	assert_int_equal(tables_on_disk(1, &network), 0);
	assert_int_equal(tables_on_disk(0, &network), 2);
	run(10000);
	assert_int_equal(tables_on_disk(0, &network), 1);
	rows_leave_network(nodes[0].rows, &network, now);
	assert_int_equal(tables_on_disk(0, &network), 0);
	assert_int_equal(tables_on_disk(0, &cluster), 3);
	gossip_leave_cluster(nodes[2].gossip, now);
	run(5000);
	assert_int_equal(tables_on_disk(0, &cluster), 2);
}

static void flip(uint32_t at)
{
	for (unsigned int i = 0; i < RECORDS; i++)
		if (disk[0][i].kind == RECORD_ROW && at < disk[0][i].len)
			((uint8_t *)(uintptr_t)disk[0][i].value)[disk[0][i].len - 1 - at] ^= 2;
}

static unsigned int count_others(const struct network_id *where)
{
	struct owned_row *rows = rows_list_in_network(nodes[0].rows, where, ROWS_ALL);
	unsigned int n = 0;

	for (const struct owned_row *o = rows; o->row; o++)
		n += o->row->kind == ROW_SERVICE && memcmp(o->row->bytes, "own", 3) != 0 &&
		     memcmp(o->row->bytes, "other", 5) != 0 &&
		     memcmp(o->row->bytes, "third", 5) != 0;
	free(rows);

	return n;
}

/* Flip a bit @at bytes before the end of each record, and count the rows that no node published. */
static unsigned int count_bogus_rows(uint32_t at)
{
	unsigned int n;

	flip(at);
	start(0);
	assert_int_equal(rows_join_network(nodes[0].rows, &network, now, NULL), 0);
	n = count_others(&network) + count_others(&cluster);
	flip(at);

	return n;
}

static void damaged_rows_on_the_disk_are_not_used(void **state)
{
	(void)state;
	stop_all();
	plug.keep = NULL;
	for (uint32_t at = 0; at < 300; at++) {
		assert_int_equal(count_bogus_rows(at), 0);
		/* The last byte belongs to a row. */
		assert_true(at > 0 || !has_row(0, &cluster, 2, "third"));
		stop_node(0);
	}
	start(0);
	assert_true(has_row(0, &cluster, 2, "third"));
}

/*
 * Own rows with the current generation mean that the disk and the generation are from different
 * runs.
 */
static void own_rows_of_the_present_generation_are_not_restored(void **state)
{
	(void)state;
	stop_all();
	nodes[0].self.generation = 0;
	start(0);
	assert_int_equal(rows_join_network(nodes[0].rows, &network, now, NULL), 0);
	assert_false(has_row(0, &network, 0, "own"));
	assert_true(has_row(0, &network, 1, "other"));
}

#define WITH_DISKS(test) cmocka_unit_test_setup_teardown(test, with_disks, without_disks)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_DISKS(many_changes_are_stored_once),
		WITH_DISKS(a_change_is_persisted_in_time),
		WITH_DISKS(a_row_is_stored_later_if_the_disk_is_full),
		WITH_DISKS(a_node_that_starts_alone_has_all_rows_from_its_disk),
		WITH_DISKS(all_rows_are_there_after_a_restart_of_all_nodes),
		WITH_DISKS(leaving_a_network_deletes_its_rows_from_the_disk),
		WITH_DISKS(damaged_rows_on_the_disk_are_not_used),
		WITH_DISKS(own_rows_of_the_present_generation_are_not_restored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
