/* SPDX-License-Identifier: GPL-2.0-or-later */
/* range_map_test - address grants and the range ownership that results, with real signatures */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "overlay/base/identity.h"
#include "overlay/blocks/range-map.h"

#define NODES 4

static struct identity nodes[NODES];
static uint64_t sequence[NODES];

/* ---- an environment that signs as the given node ------------------------- */

static void sign(void *ctx, const uint8_t *msg, size_t len, uint8_t sig[NODE_SIG_LEN])
{
	identity_sign(ctx, SIGN_GOSSIP, msg, len, sig);
}

static bool verify(void *ctx, const uint8_t *key, const uint8_t *msg, size_t len,
		   const uint8_t *sig)
{
	(void)ctx;

	return identity_verify(key, SIGN_GOSSIP, msg, len, sig);
}

static const struct env_ops ops = { .sign = sign, .verify = verify };

static struct env env_of(int node)
{
	return (struct env){ .ops = &ops, .ctx = &nodes[node] };
}

static bool two_inherits_from_one(void *ctx, const struct grant *title, const struct node_id *heir)
{
	(void)ctx;

	return node_id_equal(&title->body.grantee, &nodes[1].id) &&
	       node_id_equal(heir, &nodes[2].id);
}

static const struct successor_check heirs = { .is_valid_successor = two_inherits_from_one };

static struct grant *make(int signer, const struct grant_body *of)
{
	struct env env = env_of(signer);
	struct grant *l = grant_create(&env, nodes[signer].public_key, of);

	assert_non_null(l);

	return l;
}

/* Create a grant that transfers a range from @parent to a node. */
static struct grant *grant_range(const struct grant *parent, int from, int to, uint64_t first,
				 uint64_t count)
{
	return make(from, &(struct grant_body){ .space = parent->body.space,
						.parent = parent->id,
						.first = first,
						.count = count,
						.depth = parent->body.depth + 1,
						.grantee = nodes[to].id,
						.signer_sequence = ++sequence[from] });
}

static struct grant *copy(const struct grant *l)
{
	struct env env = env_of(0);
	struct grant *ret = NULL;

	assert_int_equal(grant_parse(&env, l->bytes, l->len, &ret), 0);

	return ret;
}

static struct grant *found(int node, uint64_t count)
{
	return make(node, &(struct grant_body){ .count = count, .grantee = nodes[node].id });
}

static struct range_map space_of(struct grant *founding)
{
	struct range_map t = { 0 };

	assert_int_equal(range_map_init(&t, founding), 0);

	return t;
}

/* Return the index in nodes of the owner of @number, plus 10 if it is frozen. */
static int owner(const struct range_map *t, uint64_t number)
{
	const struct owned_range *run = range_map_lookup(t, number);

	for (int i = 0; i < NODES; i++)
		if (node_id_equal(range_owner(run), &nodes[i].id))
			return i + (run->frozen_by_conflict ? 10 : 0);

	return -1;
}

/* ---- grants ---------------------------------------------------------------- */

/* Compare field by field, because the padding bytes are undefined. */
static void assert_same_transfer(const struct grant_body *a, const struct grant_body *b)
{
	assert_true(grant_id_equal(&a->space, &b->space));
	assert_true(grant_id_equal(&a->parent, &b->parent));
	assert_int_equal(a->first, b->first);
	assert_int_equal(a->count, b->count);
	assert_int_equal(a->depth, b->depth);
	assert_true(node_id_equal(&a->grantee, &b->grantee));
	assert_int_equal(a->grantee_generation, b->grantee_generation);
	assert_int_equal(a->request_id, b->request_id);
	assert_int_equal(a->signer_sequence, b->signer_sequence);
	assert_int_equal(a->resolves_conflict, b->resolves_conflict);
	assert_memory_equal(a->nonce, b->nonce, sizeof(a->nonce));
}

static void a_grant_round_trips(void **state)
{
	struct grant *founding = found(0, 256), *l = grant_range(founding, 0, 1, 16, 32),
		     *read = copy(l);

	(void)state;
	assert_same_transfer(&read->body, &l->body);
	assert_memory_equal(&read->id, &l->id, sizeof(l->id));
	assert_true(node_id_equal(&read->signer_id, &nodes[0].id));
	assert_true(grant_id_equal(&founding->id, &l->body.space));
	grant_free(founding);
	grant_free(l);
	grant_free(read);
}

static void a_grant_with_changed_signed_bytes_is_refused(void **state)
{
	struct env env = env_of(0);
	struct grant *l = found(0, 256);
	struct grant *ret = NULL;

	(void)state;
	for (size_t i = 0; i < l->len; i++) {
		uint8_t bytes[GRANT_BYTES_MAX];

		memcpy(bytes, l->bytes, l->len);
		bytes[i] ^= 1U << (i % 8);
		if (grant_parse(&env, bytes, l->len, &ret) == 0) {
			/* An unknown field is skipped; the signed bytes are the same.
			 */
			assert_memory_equal(&ret->id, &l->id, sizeof(l->id));
			grant_free(ret);
		}
		assert_true(grant_parse(&env, bytes, i, &ret) < 0);
	}
	grant_free(l);
}

static void an_invalid_range_is_refused(void **state)
{
	const struct grant_body bad[] = {
		{ .count = 0, .grantee = nodes[0].id },
		{ .first = 1, .count = 5, .grantee = nodes[0].id },
		{ .first = UINT64_MAX, .count = 2, .depth = 1, .grantee = nodes[0].id },
	};
	struct env env = env_of(0);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		struct grant *l = make(0, &bad[i]), *ret = NULL;

		assert_int_equal(grant_parse(&env, l->bytes, l->len, &ret), -EBADMSG);
		grant_free(l);
	}
}

/* ---- ownership ------------------------------------------------------------- */

static void an_owner_grants_a_part_and_keeps_the_rest(void **state)
{
	struct range_map t = space_of(found(0, 256));
	struct grant *l = grant_range(t.grants[0], 0, 1, 128, 64);

	(void)state;
	assert_int_equal(range_map_add_grant(&t, l, NULL), 0);
	assert_int_equal(range_map_add_grant(&t, grant_range(l, 1, 2, 128, 8), NULL), 0);
	assert_int_equal(range_map_add_grant(&t, grant_range(t.grants[0], 0, 3, 0, 1), NULL), 0);
	assert_int_equal(owner(&t, 0), 3);
	assert_int_equal(owner(&t, 1), 0);
	assert_int_equal(owner(&t, 127), 0);
	assert_int_equal(owner(&t, 128), 2);
	assert_int_equal(owner(&t, 135), 2);
	assert_int_equal(owner(&t, 136), 1);
	assert_int_equal(owner(&t, 191), 1);
	assert_int_equal(owner(&t, 192), 0);
	assert_int_equal(owner(&t, 255), 0);
	assert_null(range_map_lookup(&t, 256));
	range_map_clear(&t);
}

static void expect_refused(struct range_map *t, struct grant *l, const struct successor_check *h,
			   int want)
{
	assert_int_equal(range_map_add_grant(t, l, h), want);
	grant_free(l);
}

static void only_the_owner_of_a_range_can_grant_it(void **state)
{
	struct range_map t = space_of(found(0, 256)), other = space_of(found(3, 256));
	struct grant *l = grant_range(t.grants[0], 0, 1, 128, 64),
		     *child = grant_range(l, 1, 2, 128, 64);
	struct grant_body skip = child->body;

	(void)state;
	expect_refused(&t, grant_range(t.grants[0], 2, 2, 0, 8), NULL, -EPERM);
	expect_refused(&t, grant_range(t.grants[0], 0, 2, 250, 7), NULL, -EPERM);
	expect_refused(&t, found(0, 255), NULL, -EPERM);
	expect_refused(&t, copy(child), NULL, -ENOENT);
	expect_refused(&t, grant_range(other.grants[0], 3, 1, 0, 8), NULL, -ENOENT);
	assert_int_equal(range_map_add_grant(&t, l, NULL), 0);
	expect_refused(&t, copy(l), NULL, -EEXIST);
	expect_refused(&t, grant_range(l, 0, 2, 128, 8), NULL, -EPERM);
	expect_refused(&t, grant_range(l, 1, 2, 127, 8), NULL, -EPERM);
	skip.depth++;
	expect_refused(&t, make(1, &skip), NULL, -EPERM);
	assert_int_equal(range_map_add_grant(&t, child, NULL), 0);
	range_map_clear(&t);
	range_map_clear(&other);
}

static void only_the_successor_can_sign_for_a_forgotten_owner(void **state)
{
	struct range_map t = space_of(found(0, 256));
	struct grant *l = grant_range(t.grants[0], 0, 1, 128, 64);

	(void)state;
	assert_int_equal(range_map_add_grant(&t, l, NULL), 0);
	expect_refused(&t, grant_range(l, 3, 3, 128, 64), &heirs, -EPERM);
	assert_int_equal(range_map_add_grant(&t, grant_range(l, 2, 2, 128, 64), &heirs), 0);
	assert_int_equal(owner(&t, 130), 2);
	range_map_clear(&t);
}

/* ---- forks ----------------------------------------------------------------- */

/*
 * Node 0 grants a range to 1, is restored from a backup, and grants part of it to 2, which passes
 * some on.
 */
struct fork {
	struct grant *founding, *first, *second, *passed, *settled;
};

static struct fork make_fork(void)
{
	struct fork f = { .founding = found(0, 256) };

	f.first = grant_range(f.founding, 0, 1, 0, 128);
	f.second = grant_range(f.founding, 0, 2, 64, 128);
	f.passed = grant_range(f.second, 2, 3, 96, 64);
	f.settled = make(1, &(struct grant_body){ .space = f.founding->id,
						  .parent = f.first->id,
						  .first = 64,
						  .count = 64,
						  .depth = 2,
						  .grantee = nodes[1].id,
						  .signer_sequence = ++sequence[1],
						  .resolves_conflict = true });

	return f;
}

static void fork_clear(struct fork *f)
{
	grant_free(f->founding);
	grant_free(f->first);
	grant_free(f->second);
	grant_free(f->passed);
	grant_free(f->settled);
}

static void the_earlier_grant_wins_and_the_overlap_is_frozen(void **state)
{
	struct fork f = make_fork();
	struct range_map t = space_of(copy(f.founding));

	(void)state;
	assert_int_equal(range_map_add_grant(&t, copy(f.second), NULL), 0);
	assert_int_equal(range_map_add_grant(&t, copy(f.passed), NULL), 0);
	assert_int_equal(owner(&t, 100), 3);
	assert_int_equal(range_map_add_grant(&t, copy(f.first), NULL), 1);
	assert_int_equal(owner(&t, 0), 1);
	assert_int_equal(owner(&t, 63), 1);
	assert_int_equal(owner(&t, 64), 11);
	assert_int_equal(owner(&t, 100), 11);
	assert_int_equal(owner(&t, 127), 11);
	assert_int_equal(owner(&t, 128), 3);
	assert_int_equal(owner(&t, 160), 2);
	assert_int_equal(owner(&t, 192), 0);
	assert_int_equal(range_map_add_grant(&t, copy(f.settled), NULL), 0);
	assert_int_equal(owner(&t, 100), 1);
	assert_int_equal(t.n_frozen, 0);
	range_map_clear(&t);
	fork_clear(&f);
}

static void a_successors_grant_wins_over_the_forgotten_owners(void **state)
{
	struct range_map t = space_of(found(0, 256));
	struct grant *l = grant_range(t.grants[0], 0, 1, 0, 256);

	(void)state;
	assert_int_equal(range_map_add_grant(&t, l, &heirs), 0);
	assert_int_equal(range_map_add_grant(&t, grant_range(l, 1, 3, 0, 16), &heirs), 0);
	assert_int_equal(range_map_add_grant(&t, grant_range(l, 2, 2, 0, 256), &heirs), 1);
	assert_int_equal(owner(&t, 0), 12);
	assert_int_equal(owner(&t, 15), 12);
	assert_int_equal(owner(&t, 16), 2);
	range_map_clear(&t);
}

/* ---- convergence ----------------------------------------------------------- */

static uint32_t randomness = 1;

static uint32_t random_below(uint32_t n)
{
	randomness = randomness * 1664525 + 1013904223;

	return (randomness >> 8) % n;
}

static void assert_same(const struct range_map *a, const struct range_map *b, uint64_t count)
{
	for (uint64_t i = 0; i < count; i++)
		assert_int_equal(owner(a, i), owner(b, i));
	assert_int_equal(a->n_frozen > 0, b->n_frozen > 0);
}

/* Apply the grants of @t in another order, parents first, as nodes request them. */
static struct range_map in_another_order(const struct range_map *t)
{
	struct range_map ret = space_of(copy(t->grants[0]));
	uint32_t left = t->n_grants - 1;

	while (left > 0) {
		struct grant *l = copy(t->grants[1 + random_below(t->n_grants - 1)]);

		if (range_map_add_grant(&ret, l, &heirs) >= 0)
			left--;
		else
			grant_free(l);
	}

	return ret;
}

static void the_order_of_arrival_makes_no_difference(void **state)
{
	(void)state;
	for (int round = 0; round < 40; round++) {
		struct range_map t = space_of(found((int)random_below(NODES), 64));

		for (int i = 0; i < 12; i++) {
			const struct grant *parent = t.grants[random_below(t.n_grants)];
			uint64_t first =
				parent->body.first + random_below((uint32_t)parent->body.count);
			uint64_t count =
				1 + random_below((uint32_t)(grant_last(parent) - first + 1));
			int signer = 0;
			struct grant *l;

			while (!node_id_equal(&nodes[signer].id, &parent->body.grantee))
				signer++;
			l = grant_range(parent, signer == 1 && random_below(2) ? 2 : signer,
					(int)random_below(NODES), first, count);
			assert_true(range_map_add_grant(&t, l, &heirs) >= 0);
		}
		for (int i = 0; i < 3; i++) {
			struct range_map other = in_another_order(&t);

			assert_same(&t, &other, 64);
			range_map_clear(&other);
		}
		range_map_clear(&t);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_grant_round_trips),
		cmocka_unit_test(a_grant_with_changed_signed_bytes_is_refused),
		cmocka_unit_test(an_invalid_range_is_refused),
		cmocka_unit_test(an_owner_grants_a_part_and_keeps_the_rest),
		cmocka_unit_test(only_the_owner_of_a_range_can_grant_it),
		cmocka_unit_test(only_the_successor_can_sign_for_a_forgotten_owner),
		cmocka_unit_test(the_earlier_grant_wins_and_the_overlap_is_frozen),
		cmocka_unit_test(a_successors_grant_wins_over_the_forgotten_owners),
		cmocka_unit_test(the_order_of_arrival_makes_no_difference),
	};

	for (int i = 0; i < NODES; i++)
		identity_init(&nodes[i], (const uint8_t[IDENTITY_SEED_LEN]){ (uint8_t)(i + 1) });

	return cmocka_run_group_tests(tests, NULL, NULL);
}
