/* SPDX-License-Identifier: GPL-2.0-or-later */
/* keyring_test - signed keyring versions, and how a keyring applies them */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "overlay/base/bytes.h"
#include "overlay/secure/keyring.h"
#include "tests/unit/overlay_keys.h"

/* Key n is seed_of(n); only one result is valid at a time. */
struct key {
	uint8_t bytes[FRAME_KEY_LEN];
};

static struct key key_of(uint8_t n)
{
	struct key k;

	memcpy(k.bytes, seed_of(n), sizeof(k.bytes));

	return k;
}

static uint32_t id_of(uint8_t n)
{
	return key_id(seed_of(n));
}

static struct keyring_version first_version(void)
{
	struct identity cluster = identity_of(200);
	struct key k = key_of(1);
	struct keyring_version o;

	keyring_version_init(&o, &cluster, k.bytes);

	return o;
}

static struct keyring_version then_add(const struct keyring_version *last, uint8_t n)
{
	struct identity cluster = identity_of(200);
	struct key k = key_of(n);
	struct keyring_version o;

	assert_int_equal(keyring_version_add_key(last, &cluster, k.bytes, &o, NULL), 0);

	return o;
}

static struct keyring_version then_use(const struct keyring_version *last, uint8_t n)
{
	struct identity cluster = identity_of(200);
	struct keyring_version o;

	assert_int_equal(keyring_version_set_primary(last, &cluster, id_of(n), &o, NULL), 0);

	return o;
}

static struct keyring_version then_remove(const struct keyring_version *last, uint8_t n)
{
	struct identity cluster = identity_of(200);
	struct keyring_version o;

	assert_int_equal(keyring_version_remove_key(last, &cluster, id_of(n), &o, NULL), 0);

	return o;
}

static uint32_t primary_of(const struct keyring *r)
{
	uint32_t id = 0;

	assert_non_null(keyring_get_primary_key(r, &id));

	return id;
}

static int read_version(const struct keyring_version *o, struct keyring_version *ret)
{
	struct identity cluster = identity_of(200);
	uint8_t bytes[KEYRING_VERSION_LEN];

	keyring_version_encode(o, bytes);

	return keyring_version_parse(bytes, sizeof(bytes), cluster.public_key, ret);
}

/* ---- keyring versions ------------------------------------------------------ */

/* The structure has padding, so it is compared by member. */
static void assert_versions_equal(const struct keyring_version *a, const struct keyring_version *b)
{
	assert_int_equal(a->number, b->number);
	assert_int_equal(a->n_keys, b->n_keys);
	assert_int_equal(a->primary_index, b->primary_index);
	assert_memory_equal(a->key_hashes, b->key_hashes, sizeof(a->key_hashes));
	assert_memory_equal(a->signature, b->signature, sizeof(a->signature));
}

static void a_rotation_takes_three_keyring_versions(void **state)
{
	struct keyring_version first = first_version(), add = then_add(&first, 2),
			       use = then_use(&add, 2);
	struct keyring_version last = then_remove(&use, 1), got;
	struct keyring r = { 0 };

	(void)state;
	assert_int_equal(keyring_apply_version(&r, &first), 1);
	assert_int_equal(keyring_install_key(&r, seed_of(1)), 0);
	assert_int_equal(keyring_apply_version(&r, &add), 1);
	assert_int_equal(keyring_install_key(&r, seed_of(2)), 0);
	assert_int_equal(primary_of(&r), id_of(1));
	assert_int_equal(keyring_apply_version(&r, &use), 0);
	assert_int_equal(primary_of(&r), id_of(2));
	assert_non_null(keyring_find_key_by_id(&r, id_of(1)));
	assert_int_equal(keyring_apply_version(&r, &last), 0);
	assert_int_equal(primary_of(&r), id_of(2));
	assert_null(keyring_find_key_by_id(&r, id_of(1)));

	assert_int_equal(read_version(&last, &got), 0);
	assert_versions_equal(&got, &last);
	assert_int_equal(got.number, 4);
}

static void an_impossible_keyring_version_is_refused(void **state)
{
	struct identity cluster = identity_of(200);
	struct keyring_version o = first_version(), untouched = { .number = 99 };
	struct err e;

	(void)state;
	assert_int_equal(keyring_version_remove_key(&o, &cluster, id_of(1), &untouched, &e),
			 -EBUSY);
	assert_non_null(strstr(e.msg, "use another first"));
	assert_int_equal(keyring_version_remove_key(&o, &cluster, id_of(2), &untouched, &e),
			 -ENOENT);
	assert_int_equal(keyring_version_set_primary(&o, &cluster, id_of(2), &untouched, &e),
			 -ENOENT);
	assert_non_null(strstr(e.msg, "add it first"));
	assert_int_equal(keyring_version_add_key(&o, &cluster, seed_of(1), &untouched, &e),
			 -EEXIST);
	for (uint8_t n = 2; n <= KEYRING_MAX; n++)
		o = then_add(&o, n);
	assert_int_equal(keyring_version_add_key(&o, &cluster, seed_of(9), &untouched, &e),
			 -ENOSPC);
	assert_non_null(strstr(e.msg, "remove one first"));
	assert_int_equal(untouched.number, 99);
}

/* Remove each key in turn, with each of the others as the primary. */
static void removing_a_key_keeps_the_others_in_their_slots(void **state)
{
	(void)state;
	for (uint8_t used = 1; used <= KEYRING_MAX; used++) {
		for (uint8_t gone = 1; gone <= KEYRING_MAX; gone++) {
			struct keyring_version o = first_version(), got;
			struct keyring r = { 0 };

			if (gone == used)
				continue;
			for (uint8_t n = 2; n <= KEYRING_MAX; n++)
				o = then_add(&o, n);
			o = then_use(&o, used);
			o = then_remove(&o, gone);
			assert_int_equal(read_version(&o, &got), 0);
			assert_int_equal(keyring_apply_version(&r, &got), KEYRING_MAX - 1);
			for (uint8_t n = 1; n <= KEYRING_MAX; n++)
				assert_int_equal(keyring_install_key(&r, seed_of(n)),
						 n == gone ? -ENOKEY : 0);
			assert_int_equal(primary_of(&r), id_of(used));
		}
	}
}

/* ---- attacks on keyring versions ------------------------------------------- */

static void a_keyring_version_not_signed_by_the_cluster_is_refused(void **state)
{
	struct identity rogue = identity_of(7);
	struct keyring_version o, got;

	(void)state;
	keyring_version_init(&o, &rogue, seed_of(1));
	assert_int_equal(read_version(&o, &got), -EKEYREJECTED);
}

static void no_bit_of_a_keyring_version_can_be_changed(void **state)
{
	struct identity cluster = identity_of(200);
	struct keyring_version o = first_version(), got;
	uint8_t bytes[KEYRING_VERSION_LEN];

	(void)state;
	o = then_add(&o, 2);
	keyring_version_encode(&o, bytes);
	for (size_t i = 0; i < sizeof(bytes) * 8; i++) {
		bytes[i / 8] ^= (uint8_t)(1 << i % 8);
		assert_true(keyring_version_parse(bytes, sizeof(bytes), cluster.public_key, &got) <
			    0);
		bytes[i / 8] ^= (uint8_t)(1 << i % 8);
	}
	for (size_t len = 0; len < sizeof(bytes); len++)
		assert_int_equal(keyring_version_parse(bytes, len, cluster.public_key, &got),
				 -EBADMSG);
	assert_int_equal(keyring_version_parse(bytes, sizeof(bytes), cluster.public_key, &got), 0);
}

/* Correctly signed, but with content that a keyring cannot apply. */
static void an_invalid_keyring_version_with_a_valid_signature_is_refused(void **state)
{
	static const struct {
		uint8_t number, n_keys, primary, twice;
	} cases[] = { { 0, 1, 0, 0 },
		      { 1, 0, 0, 0 },
		      { 1, KEYRING_MAX + 1, 0, 0 },
		      { 1, 1, 1, 0 },
		      { 1, 2, 0, 1 } };
	struct identity cluster = identity_of(200);
	struct keyring_version got;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t b[KEYRING_VERSION_LEN] = { 0 };

		put_le64(b, cases[i].number);
		b[8] = cases[i].n_keys;
		b[9] = cases[i].primary;
		memset(b + 16, 0x55, KEY_HASH_LEN);
		memset(b + 32, cases[i].twice ? 0x55 : 0, KEY_HASH_LEN);
		identity_sign(&cluster, SIGN_KEYRING_VERSION, b, 80, b + 80);
		assert_int_equal(keyring_version_parse(b, sizeof(b), cluster.public_key, &got),
				 -EBADMSG);
	}
}

/* Replaying an old version would reintroduce a removed key. */
static void an_older_keyring_version_is_not_applied(void **state)
{
	struct keyring_version first = first_version(), add = then_add(&first, 2),
			       use = then_use(&add, 2);
	struct keyring_version last = then_remove(&use, 1);
	struct keyring r = { 0 };

	(void)state;
	assert_int_equal(keyring_apply_version(&r, &last), 1);
	assert_int_equal(keyring_install_key(&r, seed_of(2)), 0);
	assert_int_equal(keyring_apply_version(&r, &first), -ESTALE);
	assert_int_equal(keyring_apply_version(&r, &use), -ESTALE);
	assert_int_equal(keyring_apply_version(&r, &last), -ESTALE);
	assert_null(keyring_find_key_by_id(&r, id_of(1)));
	assert_int_equal(primary_of(&r), id_of(2));
}

/* Two concurrent admitters: all keyrings converge, whichever version arrives first. */
static void two_keyring_versions_with_one_number_have_one_winner(void **state)
{
	struct keyring_version first = first_version(), x = then_add(&first, 2),
			       y = then_add(&first, 3);
	struct keyring one = { 0 }, other = { 0 };

	(void)state;
	assert_int_equal(x.number, y.number);
	keyring_apply_version(&one, &x);
	keyring_apply_version(&one, &y);
	keyring_apply_version(&other, &y);
	keyring_apply_version(&other, &x);
	assert_versions_equal(&one.version, &other.version);
}

/* ---- keys ---------------------------------------------------------------- */

static void a_key_that_no_keyring_version_lists_is_refused(void **state)
{
	struct keyring_version o = first_version();
	struct keyring r = { 0 };

	(void)state;
	assert_int_equal(keyring_install_key(&r, seed_of(1)), -ENOKEY);
	keyring_apply_version(&r, &o);
	assert_int_equal(keyring_install_key(&r, seed_of(2)), -ENOKEY);
	assert_int_equal(keyring_install_key(&r, seed_of(1)), 0);
}

static void a_node_without_the_new_key_seals_with_the_old_one(void **state)
{
	struct keyring_version first = first_version(), add = then_add(&first, 2),
			       use = then_use(&add, 2);
	struct keyring r = { 0 };
	uint32_t id;

	(void)state;
	keyring_apply_version(&r, &first);
	keyring_install_key(&r, seed_of(1));
	assert_int_equal(keyring_apply_version(&r, &use), 1);
	assert_int_equal(primary_of(&r), id_of(1));
	keyring_install_key(&r, seed_of(2));
	assert_int_equal(primary_of(&r), id_of(2));
	keyring_wipe(&r);
	assert_null(keyring_get_primary_key(&r, &id));
}

/* A member that missed the whole rotation has no key left, and detects that. */
static void removed_keys_are_wiped(void **state)
{
	struct keyring_version first = first_version(), add = then_add(&first, 2),
			       use = then_use(&add, 2);
	struct keyring_version last = then_remove(&use, 1);
	struct key key = key_of(1);
	struct keyring r = { 0 };
	uint32_t id;

	(void)state;
	keyring_apply_version(&r, &first);
	keyring_install_key(&r, key.bytes);
	assert_int_equal(keyring_apply_version(&r, &last), 1);
	assert_null(memmem(&r, sizeof(r), key.bytes, sizeof(key.bytes)));
	assert_null(keyring_get_primary_key(&r, &id));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_rotation_takes_three_keyring_versions),
		cmocka_unit_test(an_impossible_keyring_version_is_refused),
		cmocka_unit_test(removing_a_key_keeps_the_others_in_their_slots),
		cmocka_unit_test(a_keyring_version_not_signed_by_the_cluster_is_refused),
		cmocka_unit_test(no_bit_of_a_keyring_version_can_be_changed),
		cmocka_unit_test(an_invalid_keyring_version_with_a_valid_signature_is_refused),
		cmocka_unit_test(an_older_keyring_version_is_not_applied),
		cmocka_unit_test(two_keyring_versions_with_one_number_have_one_winner),
		cmocka_unit_test(a_key_that_no_keyring_version_lists_is_refused),
		cmocka_unit_test(a_node_without_the_new_key_seals_with_the_old_one),
		cmocka_unit_test(removed_keys_are_wiped),
	};

	return cmocka_run_group_tests(tests, start_sodium, NULL);
}
