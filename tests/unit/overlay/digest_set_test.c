/* SPDX-License-Identifier: GPL-2.0-or-later */
/* digest_set_test - the digest set, compared with a plain list */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "overlay/base/digest-set.h"
#include "overlay/base/merkle.h"

#define HANDLES 300

static uint64_t dice = 1;

static uint32_t next_random(uint32_t n)
{
	return (uint32_t)(hash_mix64(dice += 0x9e3779b97f4a7c15U) % n);
}

/* Few distinct low bits, so that many digests hash to the same slot. */
static uint64_t new_digest(void)
{
	return (uint64_t)(next_random(1U << 30) + 1) << 32 | next_random(8);
}

static void assert_matches_list(const struct digest_set *m, const uint64_t *plain)
{
	uint64_t root = 0, ranges = 0;

	for (uint32_t i = 0; i < HANDLES; i++) {
		root ^= plain[i];
		if (plain[i])
			assert_int_equal(digest_set_find(m, plain[i]), i);
	}
	for (unsigned int i = 0; i < DIGEST_BUCKETS; i++)
		ranges ^= m->bucket_xors[i];
	assert_true(m->xor_of_all == root && ranges == root);
}

static void only_the_digests_in_the_set_are_found(void **state)
{
	static uint64_t plain[HANDLES];
	struct digest_set m = { .n_handles = 0 };

	(void)state;
	assert_int_equal(digest_set_find(&m, 7), DIGEST_SET_NONE);
	for (unsigned int step = 0; step < 20000; step++) {
		uint32_t handle = next_random(HANDLES);
		uint64_t was = plain[handle];

		if (was) {
			digest_set_remove(&m, handle);
			plain[handle] = 0;
			assert_int_equal(digest_set_find(&m, was), DIGEST_SET_NONE);
		} else {
			plain[handle] = new_digest();
			if (digest_set_find(&m, plain[handle]) != DIGEST_SET_NONE) {
				plain[handle] = 0;
				continue;
			}
			digest_set_reserve(&m, handle);
			digest_set_add(&m, handle, plain[handle]);
		}
		if (step % 64 == 0)
			assert_matches_list(&m, plain);
	}
	assert_matches_list(&m, plain);
	digest_set_clear(&m);
}

static void digests_of_swapped_states_do_not_cancel_out(void **state)
{
	static const uint8_t a[8] = "one id", b[8] = "another";

	(void)state;
	assert_true(digest_of_id_and_state(a, 0) != digest_of_id_and_state(a, 1));
	assert_true((digest_of_id_and_state(a, 0) ^ digest_of_id_and_state(b, 1)) !=
		    (digest_of_id_and_state(a, 1) ^ digest_of_id_and_state(b, 0)));
	assert_true((digest_of_id_and_state(a, 1) ^ digest_of_id_and_state(b, 2)) !=
		    (digest_of_id_and_state(a, 2) ^ digest_of_id_and_state(b, 1)));
	assert_true(digest_of_id_and_state((const uint8_t[8]){ 0 }, 0) != 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_the_digests_in_the_set_are_found),
		cmocka_unit_test(digests_of_swapped_states_do_not_cancel_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
