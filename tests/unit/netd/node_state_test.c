/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node_state_test - node state that persists across restarts */
#include "netd/node/node-state.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <sodium.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/node/lmdb-store.h"
#include "overlay/secure/certificate.h"

static struct err err;

struct lab {
	char dir[64];
	struct store *store;
	struct node_state self;
};

static void open_lab(struct lab *lab)
{
	if (store_open(NULL, lab->dir, &lab->store, &err) < 0 ||
	    node_state_load(lab->store, &lab->self, &err) < 0)
		fail_msg("%s", err.msg);
}

static int setup(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	assert_non_null(lab);
	assert_true(sodium_init() >= 0);
	snprintf(lab->dir, sizeof(lab->dir), "/tmp/heddle-self-XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	open_lab(lab);
	*state = lab;

	return 0;
}

static int teardown(void **state)
{
	static const char *const names[] = { "store.mdb", "store.lock" };
	struct lab *lab = *state;
	char path[128];

	store_close(lab->store);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		snprintf(path, sizeof(path), "%s/%s", lab->dir, names[i]);
		unlink(path);
	}
	rmdir(lab->dir);
	free(lab);

	return 0;
}

/* Simulate a restart: reload the state from the store. */
static void restart(struct lab *lab)
{
	store_close(lab->store);
	memset(&lab->self, 0xa5, sizeof(lab->self));
	open_lab(lab);
}

/* These structures have padding, so they are compared by member. */
#define assert_member_equal(a, b, member)                                                          \
	assert_memory_equal(&(a)->member, &(b)->member, sizeof((a)->member))

static void assert_keyrings_equal(const struct keyring *a, const struct keyring *b)
{
	assert_int_equal(keyring_version_cmp(&a->version, &b->version), 0);
	assert_member_equal(a, b, version.signature);
	assert_member_equal(a, b, key);
	assert_member_equal(a, b, has_key);
}

static void assert_node_states_equal(const struct node_state *a, const struct node_state *b)
{
	assert_member_equal(a, b, identity);
	assert_member_equal(a, b, has_identity);
	assert_member_equal(a, b, start_generation);
	assert_member_equal(a, b, is_member);
	assert_member_equal(a, b, name);
	assert_member_equal(a, b, cluster_public_key);
	assert_member_equal(a, b, certificate);
	assert_member_equal(a, b, is_admitter);
	assert_member_equal(a, b, cluster_ca_keypair);
	assert_member_equal(a, b, has_cluster_tunnel);
	assert_member_equal(a, b, must_create_id_spaces);
	assert_member_equal(a, b, join_pending);
	assert_member_equal(a, b, join_token);
	assert_member_equal(a, b, join_addrs.count);
	assert_keyrings_equal(&a->keyring, &b->keyring);
}

static void a_new_store_has_no_identity_and_no_cluster(void **state)
{
	struct lab *lab = *state;

	assert_false(lab->self.has_identity);
	assert_false(lab->self.is_member);
	assert_false(lab->self.join_pending);
	assert_int_equal(lab->self.start_generation, 0);
}

static void the_founder_of_a_cluster_is_its_first_member(void **state)
{
	struct lab *lab = *state;
	struct node_state before;
	uint32_t id;

	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-1", NULL, false,
						   &err),
			 0);
	before = lab->self;
	restart(lab);
	assert_node_states_equal(&lab->self, &before);
	assert_true(lab->self.is_member && lab->self.is_admitter &&
		    lab->self.must_create_id_spaces);
	assert_string_equal(lab->self.name, "kiln-1");
	assert_true(certificate_verify_membership(lab->self.cluster_public_key,
						  lab->self.identity.public_key, "kiln-1",
						  lab->self.certificate));
	assert_memory_equal(lab->self.cluster_public_key, lab->self.cluster_ca_keypair.public_key,
			    NODE_KEY_LEN);
	assert_non_null(keyring_get_primary_key(&lab->self.keyring, &id));
	assert_int_equal(lab->self.keyring.version.number, 1);

	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-2", NULL, false,
						   &err),
			 -EEXIST);
	assert_string_equal(lab->self.name, "kiln-1");
	assert_int_equal(node_state_clear_founder_flag(lab->store, &lab->self, &err), 0);
	restart(lab);
	assert_false(lab->self.must_create_id_spaces);
}

static void name_and_key_are_validated_before_anything_is_created(void **state)
{
	static const uint8_t zeros[IDENTITY_SEED_LEN];
	struct lab *lab = *state;

	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "Kiln", NULL, false,
						   &err),
			 -EINVAL);
	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-1", zeros, false,
						   &err),
			 -EINVAL);
	assert_non_null(strstr(err.msg, "all zeros"));
	restart(lab);
	assert_false(lab->self.has_identity);
}

/* Complete a join with the certificate and keys that an admitter would send. */
static void complete_join(struct lab *lab, struct node_state *by)
{
	uint8_t admission[NODE_SIG_LEN];

	certificate_sign_membership(&by->cluster_ca_keypair, lab->self.identity.public_key,
				    "kiln-9", admission);
	assert_int_equal(node_state_complete_join(lab->store, &lab->self, "kiln-9",
						  by->cluster_public_key, admission, &by->keyring,
						  false, &err),
			 0);
}

static struct node_state admitter(const struct lab *lab)
{
	struct node_state self = { 0 };
	struct lab other = { .self = self };

	snprintf(other.dir, sizeof(other.dir), "%.50s/other", lab->dir);
	open_lab(&other);
	assert_int_equal(node_state_create_cluster(other.store, &other.self, "kiln-1", NULL, false,
						   &err),
			 0);
	self = other.self;
	store_close(other.store);

	return self;
}

static void remove_other(const struct lab *lab)
{
	char command[128];

	snprintf(command, sizeof(command), "rm -r %s/other", lab->dir);
	assert_int_equal(system(command), 0);
}

static void a_pending_join_is_stored_until_it_completes(void **state)
{
	struct lab *lab = *state;
	struct config_addrs addrs = { .count = 2 };
	struct node_state by = admitter(lab);
	struct node_id id;

	assert_int_equal(config_parse_addr("10.0.0.1", &addrs.list[0]), 0);
	assert_int_equal(config_parse_addr("[fd00::1]:99", &addrs.list[1]), 0);
	assert_int_equal(node_state_save_pending_join(lab->store, &lab->self, "heddle-join-1-x",
						      &addrs, "kiln-9", &err),
			 0);
	id = lab->self.identity.id;
	restart(lab);
	assert_true(lab->self.join_pending);
	assert_string_equal(lab->self.join_token, "heddle-join-1-x");
	assert_string_equal(lab->self.name, "kiln-9");
	assert_int_equal(lab->self.join_addrs.count, 2);
	assert_true(node_addr_equal(&lab->self.join_addrs.list[1], &addrs.list[1]));

	complete_join(lab, &by);
	restart(lab);
	assert_false(lab->self.join_pending);
	assert_true(lab->self.is_member);
	assert_false(lab->self.is_admitter);
	assert_true(node_id_equal(&lab->self.identity.id, &id));
	assert_string_equal(lab->self.name, "kiln-9");
	assert_keyrings_equal(&lab->self.keyring, &by.keyring);
	assert_int_equal(node_state_save_pending_join(lab->store, &lab->self, "t", &addrs, NULL,
						      &err),
			 -EEXIST);
	remove_other(lab);
}

static void a_new_admitter_stores_the_key_of_the_cluster(void **state)
{
	struct lab *lab = *state;
	struct node_state by = admitter(lab);

	assert_int_equal(node_state_save_pending_join(lab->store, &lab->self, "t",
						      &(struct config_addrs){ .count = 0 }, NULL,
						      &err),
			 0);
	complete_join(lab, &by);
	assert_int_equal(node_state_save_cluster_key(lab->store, &lab->self,
						     by.cluster_ca_keypair.secret, &err),
			 0);
	restart(lab);
	assert_true(lab->self.is_admitter);
	assert_memory_equal(&lab->self.cluster_ca_keypair, &by.cluster_ca_keypair,
			    sizeof(by.cluster_ca_keypair));
	remove_other(lab);
}

static void generations_only_increase(void **state)
{
	struct lab *lab = *state;

	assert_int_equal(node_state_bump_generation(lab->store, &lab->self, 0, &err), 0);
	assert_int_equal(node_state_bump_generation(lab->store, &lab->self, 0, &err), 0);
	restart(lab);
	assert_int_equal(lab->self.start_generation, 2);
	assert_int_equal(node_state_bump_generation(lab->store, &lab->self, 1000000, &err), 0);
	assert_int_equal(node_state_bump_generation(lab->store, &lab->self, 5, &err), 0);
	restart(lab);
	assert_int_equal(lab->self.start_generation, 1000001);
}

static void a_restart_does_not_change_the_keyring(void **state)
{
	struct lab *lab = *state;
	struct keyring_version next;
	struct keyring ring;
	uint8_t key[FRAME_KEY_LEN];

	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-1", NULL, false,
						   &err),
			 0);
	randombytes_buf(key, sizeof(key));
	assert_int_equal(keyring_version_add_key(&lab->self.keyring.version,
						 &lab->self.cluster_ca_keypair, key, &next, &err),
			 0);
	ring = lab->self.keyring;
	assert_int_equal(keyring_apply_version(&ring, &next),
			 1); /* the new key has not arrived yet */
	assert_int_equal(node_state_save_keyring(lab->store, &lab->self, &ring, &err), 0);
	restart(lab);
	assert_keyrings_equal(&lab->self.keyring, &ring);
	assert_int_equal(keyring_install_key(&ring, key), 0);
	assert_int_equal(node_state_save_keyring(lab->store, &lab->self, &ring, &err), 0);
	restart(lab);
	assert_keyrings_equal(&lab->self.keyring, &ring);
}

static void put_record(struct lab *lab)
{
	assert_int_equal(store_put(lab->store, STORE_RECORDS, "k", 1, "v", 1, STORE_DURABLE, &err),
			 0);
}

static bool has_record(struct lab *lab)
{
	AUTO_FREE void *value = NULL;

	return store_get(lab->store, STORE_RECORDS, "k", 1, &value, NULL, &err) == 0;
}

static void a_new_cluster_has_no_records_of_the_old_one(void **state)
{
	struct lab *lab = *state;
	struct node_id id;

	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-1", NULL, false,
						   &err),
			 0);
	id = lab->self.identity.id;
	put_record(lab);
	assert_int_equal(node_state_erase_from_store(lab->store, &lab->self, &err), 0);
	assert_false(has_record(lab));
	restart(lab);
	assert_false(lab->self.is_member || lab->self.has_identity);

	put_record(lab); /* as if the disk had been full then */
	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-1", NULL, false,
						   &err),
			 0);
	assert_false(has_record(lab));
	assert_false(node_id_equal(&lab->self.identity.id, &id));
}

/* Corrupt each byte in turn: the record is rejected or still valid, and never causes a crash. */
static void a_damaged_record_is_refused(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE uint8_t *bytes = NULL;
	struct node_state self;
	size_t len;
	void *value;
	int refused = 0;

	assert_int_equal(node_state_create_cluster(lab->store, &lab->self, "kiln-1", NULL, false,
						   &err),
			 0);
	assert_int_equal(store_get(lab->store, STORE_SELF, "self", 5, &value, &len, &err), 0);
	bytes = value;
	for (size_t i = 0; i < len; i += 7) {
		bytes[i] ^= 0xff;
		assert_int_equal(store_put(lab->store, STORE_SELF, "self", 5, bytes, len,
					   STORE_LAZY, &err),
				 0);
		bytes[i] ^= 0xff;
		if (node_state_load(lab->store, &self, &err) < 0) {
			assert_non_null(strstr(err.msg, "damaged"));
			refused++;
		}
	}
	assert_true(refused > 20);
	assert_int_equal(store_put(lab->store, STORE_SELF, "self", 5, bytes, len - 1, STORE_LAZY,
				   &err),
			 0);
	assert_int_equal(node_state_load(lab->store, &self, &err), -EIO);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_new_store_has_no_identity_and_no_cluster),
		TEST(the_founder_of_a_cluster_is_its_first_member),
		TEST(name_and_key_are_validated_before_anything_is_created),
		TEST(a_pending_join_is_stored_until_it_completes),
		TEST(a_new_admitter_stores_the_key_of_the_cluster),
		TEST(generations_only_increase),
		TEST(a_restart_does_not_change_the_keyring),
		TEST(a_new_cluster_has_no_records_of_the_old_one),
		TEST(a_damaged_record_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
