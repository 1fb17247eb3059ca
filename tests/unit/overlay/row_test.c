/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * row_test - rows, signed heads and tables, with real signatures
 *
 * This includes the convergence property that replication depends on.  Whichever subset of an
 * owner's changes arrives, in any order, with any duplicates and from any source, observers with
 * equal heads have equal rows, and all observers eventually converge.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "overlay/base/identity.h"
#include "overlay/rows/row-table.h"
#include "overlay/rows/row.pb.h"
#include "tests/unit/seeds.h"

#define HISTORIES SEED_COUNT(400)
#define CHANGES	  60
#define OBSERVERS 4
#define KEYS	  7

static struct identity owner_identity;

static void sign(void *ctx, const uint8_t *msg, size_t len, uint8_t sig[NODE_SIG_LEN])
{
	(void)ctx;
	identity_sign(&owner_identity, SIGN_GOSSIP, msg, len, sig);
}

static bool verify(void *ctx, const uint8_t *key, const uint8_t *msg, size_t len,
		   const uint8_t *sig)
{
	(void)ctx;

	return identity_verify(key, SIGN_GOSSIP, msg, len, sig);
}

static const struct env_ops ops = { .sign = sign, .verify = verify };
static const struct env env = { .ops = &ops };

static int set_up(void **state)
{
	static const uint8_t seed[32] = "owner";

	(void)state;
	identity_init(&owner_identity, seed);

	return 0;
}

/* ---- an owner --------------------------------------------------------------- */

struct owner {
	struct row_table table;
	uint64_t version;
	uint64_t last_place, last_horizon;
};

static struct row_content text_of(uint8_t *key, const char *value)
{
	return (struct row_content){ .kind = ROW_ENDPOINT,
				     .key_len = 1,
				     .key = key,
				     .value_len = (uint16_t)strlen(value),
				     .value = (const uint8_t *)value };
}

static struct row_change *copy_change(const struct row_change *c)
{
	struct row_change *copy = malloc(sizeof(*copy));
	const struct row_content text = row_content(c->row);

	assert_non_null(copy);
	copy->head = c->head;
	copy->row = row_create(&text, c->row->version, c->row->removed);
	assert_non_null(copy->row);

	return copy;
}

static void free_change(struct row_change *c)
{
	free(c->row);
	free(c);
}

/* Publish a row: apply it to the owner's table and return the resulting change. */
static struct row_change *publish_row(struct owner *o, uint8_t key, const char *value)
{
	struct row_content text = text_of(&key, value ? value : "");
	struct row_change *c = malloc(sizeof(*c));
	struct head of = { .owner = owner_identity.id, .network = { "a network" } };

	assert_non_null(c);
	c->row = row_create(&text, ++o->version, value == NULL);
	assert_non_null(c->row);
	of.version = o->version;
	of.base_version = o->last_place == c->row->leaf.key_hash ? o->last_horizon
								 : table_version(&o->table);
	assert_int_equal(row_table_root_after_change(&o->table, c->row, of.merkle_root), 0);
	memcpy(of.change_hash, c->row->leaf.hash, MERKLE_HASH_LEN);
	row_head_sign(&env, &of, &c->head);
	o->last_place = c->row->leaf.key_hash;
	o->last_horizon = of.base_version;
	assert_int_equal(row_table_apply_change(&o->table, copy_change(c), NULL), TABLE_APPLIED);

	return c;
}

static enum table_verdict apply_change(struct row_table *t, const struct row_change *c)
{
	struct row_change *mine = copy_change(c);
	enum table_verdict v = row_table_apply_change(t, mine, NULL);

	if (v != TABLE_APPLIED && v != TABLE_PENDING)
		free_change(mine);

	return v;
}

/* Copy a whole table into another, as a pull does. */
static bool pull_table(struct row_table *to, const struct row_table *from)
{
	struct row **rows = malloc((from->n_rows + 1) * sizeof(struct row *));
	struct signed_head *head = malloc(sizeof(*head));
	bool ok;

	assert_true(rows && head && from->head);
	*head = *from->head;
	for (uint32_t i = 0; i < from->n_rows; i++) {
		const struct row_content text = row_content(from->rows[i]);

		rows[i] = row_create(&text, from->rows[i]->version, false);
		assert_non_null(rows[i]);
	}
	ok = row_table_replace(to, head, rows, from->n_rows, NULL);
	assert_true(ok);

	return ok;
}

static void assert_same_rows(const struct row_table *a, const struct row_table *b)
{
	assert_int_equal(a->n_rows, b->n_rows);
	for (uint32_t i = 0; i < a->n_rows; i++)
		assert_memory_equal(a->rows[i]->leaf.hash, b->rows[i]->leaf.hash, MERKLE_HASH_LEN);
}

/* ---- rows and heads --------------------------------------------------------- */

static void a_head_round_trips(void **state)
{
	const struct head of = { .owner = owner_identity.id,
				 .network = { "a network" },
				 .version = 7ULL << 32 | 9,
				 .base_version = 7ULL << 32 | 8,
				 .change_hash = { 1 },
				 .merkle_root = { 2 } };
	struct signed_head h, back;
	row_SignedHead m;

	(void)state;
	row_head_sign(&env, &of, &h);
	row_head_encode(&h, &m);
	assert_true(row_head_decode(&m, &back));
	assert_memory_equal(&back.head, &of, sizeof(of));
	assert_int_equal(back.digest, h.digest);
	assert_true(row_head_verify(&env, &back, owner_identity.public_key));
	for (size_t i = 0; i < back.bytes.len; i++) {
		back.bytes.head[i] ^= 1;
		assert_false(row_head_verify(&env, &back, owner_identity.public_key));
		back.bytes.head[i] ^= 1;
	}
}

static void rows_out_of_bounds_are_refused(void **state)
{
	static const uint8_t big[ROW_VALUE_MAX + 1];
	uint8_t key = 1;
	struct row_content good = text_of(&key, "value"), bad;

	(void)state;
	bad = good;
	bad.kind = ROW_KINDS;
	assert_null(row_create(&bad, 1, false));
	bad = good;
	bad.key_len = 0;
	assert_null(row_create(&bad, 1, false));
	bad = good;
	bad.value = big;
	bad.value_len = sizeof(big);
	assert_null(row_create(&bad, 1, false));
	assert_null(row_create(&good, 0, false));
	assert_null(row_create(&good, 1, true)); /* a removed row has no content */
}

static void every_part_of_a_row_is_hashed(void **state)
{
	uint8_t one = 1, two = 2;
	struct row_content texts[] = { text_of(&one, "value"), text_of(&two, "value"),
				       text_of(&one, "valuf"), text_of(&one, "value") };
	struct row *rows[5];

	(void)state;
	texts[3].kind = ROW_SERVICE;
	for (size_t i = 0; i < 4; i++)
		rows[i] = row_create(&texts[i], 1, false);
	rows[4] = row_create(&texts[0], 2, false);
	for (size_t i = 1; i < 5; i++) {
		assert_non_null(rows[i]);
		assert_memory_not_equal(rows[0]->leaf.hash, rows[i]->leaf.hash, MERKLE_HASH_LEN);
	}
	assert_int_equal(rows[0]->leaf.key_hash, rows[2]->leaf.key_hash);
	assert_int_not_equal(rows[0]->leaf.key_hash, rows[3]->leaf.key_hash);
	for (size_t i = 0; i < 5; i++)
		free(rows[i]);
}

/* ---- tables ------------------------------------------------------------------ */

static void a_row_after_a_missing_change_is_used_at_once(void **state)
{
	struct owner o = { .version = 0 };
	struct row_table t = { .n_rows = 0 };
	struct row_change *c[] = { publish_row(&o, 1, "a"), publish_row(&o, 2, "b"),
				   publish_row(&o, 3, "c") };
	uint64_t key_hash = c[2]->row->leaf.key_hash;

	(void)state;
	assert_int_equal(apply_change(&t, c[0]), TABLE_APPLIED);
	assert_int_equal(apply_change(&t, c[2]), TABLE_PENDING);
	assert_null(row_table_find_base(&t, key_hash));
	assert_non_null(row_table_find(&t, key_hash));
	assert_int_equal(apply_change(&t, c[2]), TABLE_OLD);
	assert_int_equal(apply_change(&t, c[1]), TABLE_APPLIED);
	assert_int_equal(t.n_out_of_order, 0);
	assert_non_null(row_table_find_base(&t, key_hash));
	assert_same_rows(&t, &o.table);
	for (size_t i = 0; i < 3; i++)
		free_change(c[i]);
	row_table_clear(&t);
	row_table_clear(&o.table);
}

static void removed_row_does_not_come_back(void **state)
{
	struct owner o = { .version = 0 };
	struct row_table t = { .n_rows = 0 };
	struct row_change *put = publish_row(&o, 1, "a"), *gone = publish_row(&o, 1, NULL);

	(void)state;
	assert_int_equal(apply_change(&t, put), TABLE_APPLIED);
	assert_int_equal(apply_change(&t, gone), TABLE_APPLIED);
	assert_int_equal(apply_change(&t, put), TABLE_OLD);
	assert_int_equal(t.n_rows, 0);
	free_change(put);
	free_change(gone);
	row_table_clear(&t);
	row_table_clear(&o.table);
}

/* The last change of a row is sufficient, from any starting state. */
static void flapping_row_leaves_no_gap(void **state)
{
	struct owner o = { .version = 0 };
	struct row_table t = { .n_rows = 0 };
	struct row_change *first = publish_row(&o, 2, "b");
	struct row_change *flap[] = { publish_row(&o, 1, "a"), publish_row(&o, 1, NULL),
				      publish_row(&o, 1, "c") };

	(void)state;
	assert_int_equal(apply_change(&t, first), TABLE_APPLIED);
	assert_int_equal(apply_change(&t, flap[2]), TABLE_APPLIED);
	assert_same_rows(&t, &o.table);
	assert_int_equal(apply_change(&t, flap[1]), TABLE_OLD);
	free_change(first);
	for (size_t i = 0; i < 3; i++)
		free_change(flap[i]);
	row_table_clear(&t);
	row_table_clear(&o.table);
}

static void rows_that_do_not_match_their_head_are_refused(void **state)
{
	struct owner o = { .version = 0 };
	struct row_table t = { .n_rows = 0 };
	struct row_change *c = publish_row(&o, 1, "a");
	struct signed_head *head = malloc(sizeof(*head));
	uint8_t key = 1;
	struct row_content lie = text_of(&key, "b");
	struct row **rows = malloc(sizeof(struct row *));

	(void)state;
	assert_true(head && rows);
	*head = c->head;
	rows[0] = row_create(&lie, 1, false);
	assert_false(row_table_replace(&t, head, rows, 1, NULL));
	assert_false(row_table_replace(&t, head, rows, 0, NULL)); /* nor one that is missing */
	assert_null(t.head);
	free(rows[0]);
	free(rows);
	free(head);
	free_change(c);
	row_table_clear(&o.table);
}

static void a_row_that_is_too_large_for_its_table_is_refused(void **state)
{
	struct row_table t = { .n_rows = 0, .n_bytes = TABLE_BYTES };
	uint8_t key = 1, root[MERKLE_HASH_LEN];
	struct row_content text = text_of(&key, "a");
	struct row *r = row_create(&text, 1, false);

	(void)state;
	assert_int_equal(row_table_root_after_change(&t, r, root), -ENOSPC);
	free(r);
	row_table_clear(&t);
}

static const struct merkle_leaf *nth_leaf(const void *rows, uint32_t i)
{
	return &((struct row *const *)rows)[i]->leaf;
}

static int cmp_rows(const void *a, const void *b)
{
	uint64_t x = nth_leaf(a, 0)->key_hash, y = nth_leaf(b, 0)->key_hash;

	return (x > y) - (x < y);
}

/* Offer @t a table with the keys 0 to @n - 1 and a matching root.  Return: whether it took it. */
static bool replace_with_many(struct row_table *t, uint16_t n, uint16_t value_len)
{
	static const uint8_t value[ROW_VALUE_MAX] = { 0 };
	struct row **rows = calloc(n, sizeof(struct row *));
	struct signed_head *head = calloc(1, sizeof(*head));

	assert_true(rows && head);
	for (uint16_t key = 0; key < n; key++) {
		const struct row_content text = { ROW_ENDPOINT, 2, value_len, (uint8_t *)&key,
						  value };

		rows[key] = row_create(&text, 1, false);
	}
	qsort((void *)rows, n, sizeof(struct row *), cmp_rows);
	head->head.version = 1;
	merkle_root(&(struct merkle_leaves){ nth_leaf, (const void *)rows, n },
		    head->head.merkle_root);
	if (row_table_replace(t, head, rows, n, NULL))
		return true;
	for (uint16_t i = 0; i < n; i++)
		free(rows[i]);
	free((void *)rows);
	free(head);

	return false;
}

static void a_row_of_a_full_table_can_be_updated(void **state)
{
	struct row_table t = { .n_rows = 0 };
	uint8_t root[MERKLE_HASH_LEN];
	uint16_t key = 0;
	struct row_content text = { .kind = ROW_ENDPOINT, .key_len = 2, .key = (uint8_t *)&key };
	struct row *r;

	(void)state;
	assert_true(replace_with_many(&t, TABLE_ROWS, 0));
	r = row_create(&text, 2, false);
	assert_int_equal(row_table_root_after_change(&t, r, root), 0);
	t.n_bytes = TABLE_BYTES;
	assert_int_equal(row_table_root_after_change(&t, r, root), 0);
	free(r);

	text.value = (const uint8_t *)"a";
	text.value_len = 1;
	r = row_create(&text, 2, false);
	assert_int_equal(row_table_root_after_change(&t, r, root), -ENOSPC);
	free(r);

	t.n_bytes = 0;
	key = TABLE_ROWS;
	r = row_create(&text, 2, false);
	assert_int_equal(row_table_root_after_change(&t, r, root), -ENOSPC);
	free(r);
	row_table_clear(&t);
}

/* Deltas that each fit can add up to a table that is too large for a stream message. */
static void a_replacement_over_the_size_limit_is_refused(void **state)
{
	const uint16_t fit = TABLE_BYTES / (2 + ROW_VALUE_MAX + 16);
	struct row_table t = { .n_rows = 0 };

	(void)state;
	assert_false(replace_with_many(&t, fit + 1, ROW_VALUE_MAX));
	assert_null(t.head);
	assert_true(replace_with_many(&t, fit, ROW_VALUE_MAX));
	row_table_clear(&t);
}

struct watched_row {
	uint64_t key_hash;
	bool exists; /* according to the last report */
};

static void on_change(void *ctx, const struct row_table *, const struct row *was,
		      const struct row *now)
{
	struct watched_row *w = ctx;
	const struct row *r = now ? now : was;

	if (r && r->leaf.key_hash == w->key_hash)
		w->exists = now != NULL;
}

/* A row is added, removed and added again; a table from before the last step arrives late. */
static void a_pending_row_is_not_reported_as_removed(void **state)
{
	struct owner o = { .version = 0 };
	struct row_table t = { .n_rows = 0 };
	struct row_change *c[] = { publish_row(&o, 1, "a"), publish_row(&o, 2, "b"),
				   publish_row(&o, 2, NULL), publish_row(&o, 3, "c"),
				   publish_row(&o, 2, "d") };
	struct watched_row w = { .key_hash = c[1]->row->leaf.key_hash };
	const struct table_watch watch = { on_change, &w };
	const struct row_content first = row_content(c[0]->row);
	struct signed_head *head = malloc(sizeof(*head));
	struct row **rows = malloc(sizeof(struct row *));

	(void)state;
	assert_true(head && rows);
	assert_int_equal(row_table_apply_change(&t, copy_change(c[1]), &watch), TABLE_PENDING);
	assert_int_equal(row_table_apply_change(&t, copy_change(c[4]), &watch), TABLE_PENDING);
	*head = c[2]->head;
	rows[0] = row_create(&first, 1, false);
	assert_true(row_table_replace(&t, head, rows, 1, &watch));
	assert_non_null(row_table_find(&t, w.key_hash));
	assert_true(w.exists);
	for (size_t i = 0; i < 5; i++)
		free_change(c[i]);
	row_table_clear(&t);
	row_table_clear(&o.table);
}

/* ---- random histories ------------------------------------------------------ */

static uint64_t dice;

/* Deterministic across runs. */
static unsigned int random_below(unsigned int n)
{
	return (unsigned int)(hash_mix64(dice += 0x9e3779b97f4a7c15U) % n);
}

/* Apply one random event to one observer. */
static void apply_random_event(struct row_table *observers, unsigned int i,
			       struct row_change **said, unsigned int n_said)
{
	const struct row_table *other = &observers[random_below(OBSERVERS)];

	switch (random_below(10)) {
	case 0:
		if (other->head && table_version(other) > table_version(&observers[i]))
			(void)pull_table(&observers[i], other);
		break;
	case 1:
		if (random_below(4) == 0)
			row_table_clear(&observers[i]); /* a crash */
		break;
	default:
		if (n_said > 0)
			(void)apply_change(&observers[i], said[random_below(n_said)]);
	}
}

static void equal_heads_mean_equal_rows(const struct row_table *observers)
{
	for (unsigned int i = 0; i < OBSERVERS; i++)
		for (unsigned int j = 0; j < i; j++)
			if (observers[i].head && observers[j].head &&
			    observers[i].head->digest == observers[j].head->digest)
				assert_same_rows(&observers[i], &observers[j]);
}

static void run_history(unsigned int seed)
{
	struct row_table observers[OBSERVERS] = { { .n_rows = 0 } };
	struct row_change *said[CHANGES];
	struct owner o = { .version = 0 };
	unsigned int n_said = 0;

	dice = seed;
	while (n_said < CHANGES) {
		if (random_below(6) == 0) {
			said[n_said] = publish_row(&o, (uint8_t)random_below(KEYS),
						   random_below(3) ? "value" : NULL);
			n_said++;
		}
		apply_random_event(observers, random_below(OBSERVERS), said, n_said);
		equal_heads_mean_equal_rows(observers);
	}
	for (unsigned int i = 0; i < OBSERVERS; i++) {
		if (table_version(&observers[i]) < table_version(&o.table))
			(void)pull_table(&observers[i], &o.table);
		assert_same_rows(&observers[i], &o.table);
		assert_int_equal(observers[i].n_out_of_order, 0);
		row_table_clear(&observers[i]);
	}
	for (unsigned int i = 0; i < n_said; i++)
		free_change(said[i]);
	row_table_clear(&o.table);
}

static void all_histories_converge(void **state)
{
	(void)state;
	for (unsigned int seed = 1; seed <= HISTORIES; seed++)
		run_history(seed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_head_round_trips),
		cmocka_unit_test(rows_out_of_bounds_are_refused),
		cmocka_unit_test(every_part_of_a_row_is_hashed),
		cmocka_unit_test(a_row_after_a_missing_change_is_used_at_once),
		cmocka_unit_test(removed_row_does_not_come_back),
		cmocka_unit_test(flapping_row_leaves_no_gap),
		cmocka_unit_test(rows_that_do_not_match_their_head_are_refused),
		cmocka_unit_test(a_row_that_is_too_large_for_its_table_is_refused),
		cmocka_unit_test(a_row_of_a_full_table_can_be_updated),
		cmocka_unit_test(a_replacement_over_the_size_limit_is_refused),
		cmocka_unit_test(a_pending_row_is_not_reported_as_removed),
		cmocka_unit_test(all_histories_converge),
	};

	return cmocka_run_group_tests(tests, set_up, NULL);
}
