/* SPDX-License-Identifier: GPL-2.0-or-later */
/* token_store_test - issued join tokens are stored until they expire */
#include "netd/cluster/token-store.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/err.h"
#include "netd/node/lmdb-store.h"

static char dir[64];
static struct store *store;

static void open_store(void)
{
	struct err e;

	if (store_open(NULL, dir, &store, &e) < 0)
		fail_msg("%s", e.msg);
}

static int setup(void **state)
{
	(void)state;
	snprintf(dir, sizeof(dir), "/tmp/heddle-tokens-XXXXXX");
	assert_non_null(mkdtemp(dir));
	open_store();

	return 0;
}

static int teardown(void **state)
{
	static const char *const names[] = { "store.mdb", "store.lock" };
	char path[128];

	(void)state;
	store_close(store);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		snprintf(path, sizeof(path), "%s/%s", dir, names[i]);
		unlink(path);
	}
	rmdir(dir);

	return 0;
}

static struct stored_token token_of(uint8_t id, uint64_t made, uint32_t expires)
{
	return (struct stored_token){ .id = { id, 0xfe },
				      .created_at_s = made,
				      .expires_at_s = expires };
}

static void note(uint8_t id, uint64_t made, uint32_t expires)
{
	const struct stored_token n = token_of(id, made, expires);

	assert_int_equal(token_store_add(store, &n, NULL), 0);
}

/* Return the sum of the IDs of all unexpired tokens. */
static unsigned int sum_token_ids(uint64_t now_s)
{
	struct stored_token *notes;
	unsigned int sum = 0;
	size_t n;

	assert_int_equal(token_store_list(store, &notes, &n, NULL), 0);
	for (size_t i = 0; i < n; i++)
		if (notes[i].expires_at_s > now_s)
			sum += notes[i].id[0];
	free(notes);

	return sum;
}

static void tokens_are_stored_until_they_expire(void **state)
{
	const struct stored_token want = token_of(1, 100, 200);
	struct stored_token got;

	(void)state;
	/* Other modules share the table. */
	assert_int_equal(store_put(store, STORE_CLUSTER, "had-peers", 10, "", 1, STORE_DURABLE,
				   NULL),
			 0);
	note(1, 100, 200);
	note(2, 100, 300);
	assert_int_equal(sum_token_ids(199), 3);
	assert_int_equal(sum_token_ids(200), 2);
	store_close(store);
	open_store();
	assert_int_equal(token_store_find(store, want.id, 199, &got, NULL), 0);
	assert_memory_equal(got.id, want.id, sizeof(got.id));
	assert_true(got.created_at_s == 100 && got.expires_at_s == 200);
	assert_int_equal(token_store_find(store, want.id, 200, &got, NULL), -ENOENT);
}

static void a_new_token_deletes_the_expired_ones(void **state)
{
	(void)state;
	for (unsigned int i = 1; i <= 100; i++)
		note((uint8_t)i, 100, 200);
	assert_int_equal(sum_token_ids(150), 5050);
	note(200, 250, 300);
	note(201, 250, 300);
	assert_int_equal(
		sum_token_ids(150),
		401); /* none of the first hundred, although they were valid at that time */
}

static void a_token_id_round_trips(void **state)
{
	static const char *const bad[] = { "", "0102", "0102030405060708090a", "010203040506070x",
					   " 10203040506070" };
	const uint8_t id[TOKEN_ID_LEN] = { 1, 2, 0xa, 4, 5, 6, 7, 0xff };
	uint8_t back[TOKEN_ID_LEN];
	char text[TOKENS_ID_TEXT];

	(void)state;
	assert_string_equal(token_id_format(id, text), "01020a04050607ff");
	assert_true(token_id_parse(text, back));
	assert_memory_equal(back, id, sizeof(id));
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_false(token_id_parse(bad[i], back));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(tokens_are_stored_until_they_expire),
		TEST(a_new_token_deletes_the_expired_ones),
		TEST(a_token_id_round_trips),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
