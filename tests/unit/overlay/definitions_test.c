/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * definitions_test - definitions and removals on one node, for any input in any order
 *
 * The experiment exp_names in tests/sim covers many communicating nodes.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/overlay_one_node.h"

#include "lib/base/err.h"
#include "overlay/base/bytes.h"
#include "overlay/members/set.pb.h"
#include "overlay/definitions/definition-encoding.h"
#include "overlay/definitions/definition.pb.h"
#include "overlay/definitions/definitions.h"
#include "overlay/secure/keyring.h"
#include "overlay/base/digest-set.h"
#include "overlay/secure/join-token.h"
#include "tests/unit/overlay_keys.h"
#include "tests/unit/seeds.h"

#define RECORDS 128
#define PEOPLE	3
#define TODAY_S 1800000000 /* in 2027 */

struct kept {
	uint16_t kind;
	enum durability how;
	uint32_t len;
	uint8_t key[DEFINITION_ID_LEN];
	uint8_t value[DEFINITION_SIGNED_MAX];
};

static struct kept disk[RECORDS];
static unsigned int n_kept;
static int disk_says;
static struct world *world;
static struct definitions *d;
static struct person people[PEOPLE];

/* ---- fixture --------------------------------------------------------------- */

static struct kept *find_stored(uint16_t kind, const uint8_t *key)
{
	for (unsigned int i = 0; i < n_kept; i++)
		if (disk[i].kind == kind && memcmp(disk[i].key, key, DEFINITION_ID_LEN) == 0)
			return &disk[i];

	return NULL;
}

static int store_record(struct world *of, const struct record *r, enum durability how)
{
	struct kept *k;

	(void)of;
	if (disk_says < 0)
		return disk_says;
	if (r->kind != RECORD_DEFINITION && r->kind != RECORD_REMOVAL)
		return 0;
	assert_int_equal(r->key_len, DEFINITION_ID_LEN);
	k = find_stored(r->kind, r->key);
	if (!k)
		k = &disk[n_kept++];
	assert_true(n_kept < RECORDS && r->len <= sizeof(k->value));
	*k = (struct kept){ .kind = r->kind, .how = how, .len = r->len };
	memcpy(k->key, r->key, sizeof(k->key));
	if (r->len > 0)
		memcpy(k->value, r->value, r->len);

	return 0;
}

static void open_world(void)
{
	world = world_new(NULL);
	world->store = store_record;
	d = definitions_new(world->gossip);
	assert_non_null(d);
	assert_int_equal(gossip_attach_module(world->gossip, &definitions_ops, d, NULL), 0);
	for (uint16_t i = 0; i < PEOPLE; i++)
		people[i] = person_of(i + 1);
}

static void close_world(void)
{
	definitions_free(d);
	world_free(world);
}

static int set_up(void **state)
{
	(void)state;
	n_kept = 0;
	disk_says = 0;
	open_world();

	return sodium_init() < 0 ? -1 : 0;
}

static int tear_down(void **state)
{
	(void)state;
	close_world();

	return 0;
}

static void restart(void)
{
	close_world();
	open_world();
	for (unsigned int i = 0; i < n_kept; i++)
		if (disk[i].len > 0)
			gossip_restore_record(world->gossip,
					      &(struct record){ .kind = disk[i].kind,
								.key = disk[i].key,
								.key_len = DEFINITION_ID_LEN,
								.value = disk[i].value,
								.len = disk[i].len });
}

/* Build a definition signed by @p. */
static struct gossip_self self_of(const struct person *p)
{
	struct gossip_self self = { .name = "a-member" };

	memcpy(self.key, p->key, sizeof(self.key));
	world_hash(p->key, (const uint8_t *)self.name, strlen(self.name), self.certificate);

	return self;
}

static struct signed_definition *defined_by(const struct person *p, const struct gossip_self *self,
					    const struct definition *of)
{
	const struct env env = { .ops = &world_ops, .ctx = world };
	const uint8_t *own = world->key;
	struct signed_definition *made;

	world->key = p->key;
	made = definition_sign(&env, self, of);
	world->key = own;
	assert_non_null(made);

	return made;
}

static struct signed_definition *network_of(const struct person *p, const char *name,
					    uint64_t created)
{
	struct definition of = { .kind = DEFINITION_NETWORK, .created_unix_s = created };
	struct gossip_self self = self_of(p);

	(void)snprintf(of.name, sizeof(of.name), "%s", name);

	return defined_by(p, &self, &of);
}

static struct signed_definition *revoked_by(const struct person *p, uint8_t token, uint32_t expires)
{
	uint8_t body[DEFINITION_REVOKED_LEN] = { token };
	const struct definition of = { .kind = DEFINITION_REVOKED,
				       .created_unix_s = 1,
				       .body = body,
				       .body_len = sizeof(body) };
	struct gossip_self self = self_of(p);

	put_le32(body + TOKEN_ID_LEN, expires);

	return defined_by(p, &self, &of);
}

static struct removal *removed_by(const struct person *p, const struct definition_id *id,
				  uint64_t now_s)
{
	const struct env env = { .ops = &world_ops, .ctx = world };
	struct gossip_self self = self_of(p);
	const uint8_t *own = world->key;
	struct removal *made;

	world->key = p->key;
	made = definition_removal_sign(&env, &self, id, now_s);
	world->key = own;
	assert_non_null(made);

	return made;
}

static void receive(uint8_t kind, const uint8_t *bytes, size_t len)
{
	static uint8_t buf[WORLD_ROOM];
	struct origin o = { .sender = { .id = people[0].id, .addr = people[0].addr },
			    .is_stream = true };
	struct tlv_writer out = { .buf = buf, .cap = sizeof(buf) };

	assert_true(tlv_put(&out, kind, bytes, len));
	gossip_receive(world->gossip, &o, buf, out.len, world->now);
}

static void receive_definition(const struct signed_definition *of)
{
	receive(TLV_DEFINITION, of->bytes, of->len);
}

static void receive_removal(const struct removal *of)
{
	receive(TLV_REMOVAL, of->bytes, of->len);
}

static struct definition_id add(const char *name)
{
	struct definition_id id;

	assert_int_equal(definitions_add(d, DEFINITION_NETWORK, name, (const uint8_t *)"body", 4,
					 &id, world->now, NULL),
			 0);

	return id;
}

static bool is_live(const struct definition_id *id)
{
	struct definition of;

	return definitions_find_by_id(d, id, &of);
}

static struct definition find_by_name(const char *name)
{
	struct definition of = { .kind = 0 };

	(void)definitions_find_by_name(d, DEFINITION_NETWORK, name, &of);

	return of;
}

static bool name_resolves_to(const char *name, const struct definition_id *id)
{
	const struct definition of = find_by_name(name);

	return definition_id_equal(&of.id, id);
}

/* Count the messages since the last call that contained a TLV of the given kind. */
static unsigned int count_sent(uint8_t kind)
{
	unsigned int n = 0;

	for (unsigned int i = 0; i < world->n_sent; i++)
		n += find_tlv(&world->sent[i], kind) != NULL;
	world->n_sent = 0;

	return n;
}

/* ---- adding, removing ------------------------------------------------------------ */

static void a_new_definition_is_stored_and_sent_to_the_members(void **state)
{
	struct definition of;
	struct definition_id id;

	(void)state;
	world_join(world, &people[0]);
	world_advance(world, world->now + 1000);
	(void)count_sent(TLV_DEFINITION);
	id = add("web");
	assert_int_equal(find_stored(RECORD_DEFINITION, id.bytes)->how, STORE_DURABLE);
	world_advance(world, world->now + 200);
	assert_true(count_sent(TLV_DEFINITION) > 0);
	assert_true(definitions_find_by_id(d, &id, &of) && of.holds_name && !of.removed);
	assert_string_equal(of.name, "web");
	assert_memory_equal(of.body, "body", of.body_len);
	assert_true(node_id_equal(&of.author, gossip_node_id(world->gossip)));
	assert_int_equal(world_events(world, EVENT_DEFINED), 1);
	assert_true(name_resolves_to("web", &id));
}

static void a_removed_definition_does_not_return(void **state)
{
	struct definition_id id = add("web"), again;
	struct kept was = *find_stored(RECORD_DEFINITION, id.bytes);

	(void)state;
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), 0);
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), 0);
	assert_int_equal(world_events(world, EVENT_UNDEFINED), 1);
	assert_int_equal(find_stored(RECORD_REMOVAL, id.bytes)->how, STORE_DURABLE);
	assert_int_equal(find_stored(RECORD_DEFINITION, id.bytes)->len, 0);
	receive(TLV_DEFINITION, was.value, was.len);
	assert_false(is_live(&id));
	assert_int_equal(definitions_counters(d)->duplicates, 1);

	again = add("web");
	assert_false(definition_id_equal(&id, &again));
	id.bytes[3] ^= 1;
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), -ENOENT);
}

static int try_to_add(uint8_t kind, const char *name, size_t len)
{
	static const uint8_t body[DEFINITION_BODY_MAX + 1];
	struct definition_id id;
	struct err e;
	int r = definitions_add(d, kind, name, body, len, &id, world->now, &e);

	if (r == 0)
		assert_int_equal(definitions_remove(d, &id, world->now, NULL),
				 definition_is_irremovable(kind) ? -EPERM : 0);

	return r;
}

static void invalid_names_and_lengths_are_refused(void **state)
{
	static const char longest[] =
		"a23456789012345678901234567890123456789012345678901234567890123";
	static const char *const bad[] = { "", "-a", ".a", "_a", "a b", "a/b", "\xc3\xa9", "a\n" };
	char too_long[sizeof(longest) + 1];

	(void)state;
	(void)snprintf(too_long, sizeof(too_long), "%sx", longest);
	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
		assert_int_equal(try_to_add(DEFINITION_NETWORK, bad[i], 1), -EINVAL);
	assert_int_equal(try_to_add(DEFINITION_NETWORK, NULL, 1), -EINVAL);
	assert_int_equal(try_to_add(DEFINITION_NETWORK, too_long, 1), -EINVAL);
	assert_int_equal(try_to_add(DEFINITION_NETWORK, longest, 0), 0);
	assert_int_equal(try_to_add(DEFINITION_SPACE, "A.b_c-9", DEFINITION_BODY_MAX), 0);
	assert_int_equal(try_to_add(DEFINITION_SPACE, "a", DEFINITION_BODY_MAX + 1), -EMSGSIZE);
	assert_int_equal(try_to_add(DEFINITION_REVOKED, "a", DEFINITION_REVOKED_LEN), -EINVAL);
	assert_int_equal(try_to_add(DEFINITION_REVOKED, NULL, DEFINITION_REVOKED_LEN), 0);
	assert_int_equal(try_to_add(DEFINITION_REVOKED, "", DEFINITION_REVOKED_LEN + 1), -EINVAL);
	assert_int_equal(try_to_add(DEFINITION_KEY_ORDER, "", KEYRING_VERSION_LEN - 1), -EINVAL);
	assert_int_equal(try_to_add(0, "a", 1), -EINVAL);
	assert_int_equal(try_to_add(DEFINITION_KINDS, "a", 1), -EINVAL);
}

static void a_name_in_use_is_refused(void **state)
{
	struct definition_id id;
	struct err e;

	(void)state;
	(void)add("web");
	assert_int_equal(definitions_add(d, DEFINITION_NETWORK, "web", NULL, 0, &id, world->now,
					 &e),
			 -EEXIST);
	assert_int_equal(definitions_add(d, DEFINITION_SPACE, "web", NULL, 0, &id, world->now, &e),
			 0);
}

static void a_full_disk_prevents_changes_of_definitions(void **state)
{
	struct definition_id id = add("web"), other;
	uint64_t root = definitions_root_hash(d);
	struct err e;

	(void)state;
	disk_says = -ENOSPC;
	assert_int_equal(definitions_add(d, DEFINITION_NETWORK, "db", NULL, 0, &other, world->now,
					 &e),
			 -ENOSPC);
	assert_int_equal(definitions_remove(d, &id, world->now, &e), -ENOSPC);
	assert_true(definitions_root_hash(d) == root && is_live(&id));
	assert_int_equal(world_events(world, EVENT_DEFINED) + world_events(world, EVENT_UNDEFINED),
			 1);
	assert_int_equal(definitions_counters(d)->store_failures, 2);
}

static void the_number_of_definitions_is_limited(void **state)
{
	struct definition_id id;
	char name[16];
	struct err e;

	(void)state;
	world->store = NULL;
	for (unsigned int i = 0; i < DEFINITIONS_LIVE; i++) {
		(void)snprintf(name, sizeof(name), "n%u", i);
		(void)add(name);
		world->n_events = 0;
	}
	assert_int_equal(definitions_add(d, DEFINITION_NETWORK, "x", NULL, 0, &id, world->now, &e),
			 -ENOSPC);
	id = find_by_name("n7").id;
	assert_int_equal(definitions_remove(d, &id, world->now, &e), 0);
	(void)add("x");
	assert_int_equal(definitions_counters(d)->live, DEFINITIONS_LIVE);
}

/* ---- names ------------------------------------------------------------------------ */

static void the_older_of_two_definitions_has_the_name(void **state)
{
	struct signed_definition *old = network_of(&people[0], "web", 100);
	struct signed_definition *young = network_of(&people[1], "web", 101);
	struct removal *gone = removed_by(&people[2], &old->def.id, 0);

	(void)state;
	receive_definition(young);
	assert_int_equal(world_events(world, EVENT_NAME_LOST), 0);
	receive_definition(old);
	assert_int_equal(world_events(world, EVENT_NAME_LOST), 1);
	assert_true(name_resolves_to("web", &old->def.id));
	receive_removal(gone);
	assert_int_equal(world_events(world, EVENT_NAME_WON), 1);
	assert_true(name_resolves_to("web", &young->def.id));

	restart();
	receive_definition(young); /* already on disk: neither is used */
	receive_definition(old);
	assert_true(name_resolves_to("web", &young->def.id));
	assert_int_equal(world->n_events, 0);
	free(old);
	free(young);
	free(gone);
}

static void a_younger_definition_does_not_get_a_name_in_use(void **state)
{
	struct signed_definition *young;
	struct definition of;

	(void)state;
	definitions_set_clock(d, 1000, world->now);
	(void)add("web");
	young = network_of(&people[1], "web", 1001);
	receive_definition(young);
	assert_true(definitions_find_by_id(d, &young->def.id, &of) && !of.holds_name);
	assert_int_equal(world_events(world, EVENT_DEFINED), 2);
	assert_int_equal(world_events(world, EVENT_NAME_LOST), 0);
	free(young);
}

static void a_new_definition_is_never_older_than_a_known_one(void **state)
{
	struct signed_definition *known = network_of(&people[0], "db", 5000);
	struct definition of;
	struct definition_id id;

	(void)state;
	receive_definition(known);
	definitions_set_clock(d, 10, world->now);
	id = add("web");
	assert_true(definitions_find_by_id(d, &id, &of) && of.created_unix_s == 5000);
	definitions_set_clock(d, 6000, world->now);
	id = add("dns");
	assert_true(definitions_find_by_id(d, &id, &of) && of.created_unix_s == 6000);
	free(known);
}

/* ---- order independence ---------------------------------------------------- */

#define THINGS 60

static struct {
	uint8_t kind;
	uint16_t len;
	uint8_t bytes[600];
} things[THINGS];

static void record_item(unsigned int at, uint8_t kind, const uint8_t *bytes, uint16_t len)
{
	assert_true(len <= sizeof(things[at].bytes));
	things[at].kind = kind;
	things[at].len = len;
	memcpy(things[at].bytes, bytes, len);
}

/* A network, or sometimes a revoked token, which a removal does not delete. */
static struct signed_definition *random_item(const struct person *p)
{
	char name[] = { (char)('a' + gossip_random(world->gossip, 5)), '\0' };

	if (gossip_random(world->gossip, 5) == 0)
		return revoked_by(p, (uint8_t)name[0], 100);

	return network_of(p, name, 100 + gossip_random(world->gossip, 3));
}

/* Few names and timestamps, to cause many conflicts; every third is removed, some by two nodes. */
static void make_items(void)
{
	for (unsigned int i = 0; i < THINGS;) {
		struct signed_definition *of = random_item(&people[i % PEOPLE]);

		record_item(i++, TLV_DEFINITION, of->bytes, of->len);
		for (unsigned int n = gossip_random(world->gossip, 3); n > 1 && i < THINGS; n--) {
			struct removal *gone = removed_by(&people[n % PEOPLE], &of->def.id, 7);

			record_item(i++, TLV_REMOVAL, gone->bytes, gone->len);
			free(gone);
		}
		free(of);
	}
}

static void receive_in_random_order(unsigned int order[THINGS])
{
	for (unsigned int i = 0; i < THINGS; i++) {
		unsigned int j = i + gossip_random(world->gossip, THINGS - i), t = order[j];

		order[j] = order[i];
		order[i] = t;
		receive(things[t].kind, things[t].bytes, things[t].len);
		if (gossip_random(world->gossip, 4) == 0)
			receive(things[t].kind, things[t].bytes, things[t].len);
		world->n_events = 0;
	}
}

static void order_of_arrival_makes_no_difference(void **state)
{
	struct definition_id winner[5];
	unsigned int order[THINGS];
	uint64_t root = 0;

	(void)state;
	make_items();
	for (unsigned int i = 0; i < THINGS; i++)
		order[i] = i;
	for (unsigned int run = 0; run < SEED_COUNT(100); run++) {
		receive_in_random_order(order);
		for (unsigned int n = 0; n < 5; n++) {
			const char name[] = { (char)('a' + n), '\0' };
			struct definition_id id = find_by_name(name).id;

			assert_true(run == 0 || definition_id_equal(&id, &winner[n]));
			winner[n] = id;
		}
		assert_true(run == 0 || definitions_root_hash(d) == root);
		root = definitions_root_hash(d);
		if (run % 10 == 0) {
			restart();
			assert_true(definitions_root_hash(d) == root);
		}
		close_world();
		n_kept = 0;
		open_world();
		world->random = run;
	}
	assert_true(root != 0);
}

/* ---- rejected input -------------------------------------------------------- */

static void changed_bytes_are_refused(void **state)
{
	struct definition of = { .kind = DEFINITION_NETWORK,
				 .name = "web",
				 .created_unix_s = 7,
				 .body = (const uint8_t *)"body",
				 .body_len = 4 };
	struct gossip_self self = self_of(&people[0]);
	struct signed_definition *good = defined_by(&people[0], &self, &of);
	struct removal *gone = removed_by(&people[0], &good->def.id, 9);
	uint8_t bytes[DEFINITION_SIGNED_MAX];

	(void)state;
	for (uint16_t i = 0; i < good->len; i++) {
		memcpy(bytes, good->bytes, good->len);
		bytes[i] ^= 1;
		receive(TLV_DEFINITION, bytes, good->len);
		receive(TLV_DEFINITION, good->bytes, i);
	}
	for (uint16_t i = 0; i < gone->len; i++) {
		memcpy(bytes, gone->bytes, gone->len);
		bytes[i] ^= 1;
		receive(TLV_REMOVAL, bytes, gone->len);
		receive(TLV_REMOVAL, gone->bytes, i);
	}
	assert_true(definitions_root_hash(d) == 0 && n_kept == 0);
	assert_true(gossip_counters(world->gossip)->bad_signature +
			    gossip_counters(world->gossip)->bad_tlv ==
		    2U * (good->len + gone->len));
	receive_definition(good);
	assert_true(is_live(&good->def.id));
	free(good);
	free(gone);
}

/* Corrupt the signed content; the signature itself is not verified again. */
static void a_damaged_record_is_skipped(void **state)
{
	struct definition_id web = add("web"), db = add("db");
	struct kept *k = find_stored(RECORD_DEFINITION, web.bytes);

	(void)state;
	k->value[k->len / 2] ^= 1;
	restart();
	assert_false(is_live(&web));
	assert_true(is_live(&db));
	assert_int_equal(definitions_counters(d)->live, 1);
}

static void author_has_to_be_admitted(void **state)
{
	struct gossip_self self = self_of(&people[0]);
	struct definition of = { .kind = DEFINITION_NETWORK, .name = "web" };
	struct signed_definition *bad;

	(void)state;
	self.certificate[0] ^= 1;
	bad = defined_by(&people[0], &self, &of);
	receive_definition(bad);
	assert_false(is_live(&bad->def.id));
	assert_int_equal(definitions_counters(d)->signer_not_admitted, 1);
	free(bad);
}

static void kind_of_a_later_version_is_kept(void **state)
{
	struct gossip_self self = self_of(&people[0]);
	struct definition of = { .kind = DEFINITION_KINDS };
	struct signed_definition *without_name, *with_name;
	uint64_t root;

	(void)state;
	without_name = defined_by(&people[0], &self, &of);
	of.name[0] = 'a';
	with_name = defined_by(&people[0], &self, &of);
	receive_definition(without_name);
	receive_definition(with_name);
	assert_int_equal(definitions_counters(d)->live, 2);
	root = definitions_root_hash(d);
	restart();
	assert_true(definitions_root_hash(d) == root);
	free(without_name);
	free(with_name);
}

static void a_removal_of_a_similar_id_removes_no_other_definition(void **state)
{
	struct signed_definition *first = network_of(&people[0], "web", 1);
	struct signed_definition *second = network_of(&people[0], "db", 1);
	struct definition_id like_first = first->def.id, like_second = second->def.id;
	struct removal *of_first, *of_second;

	(void)state;
	like_first.bytes[DEFINITION_ID_LEN - 1] ^= 1;
	like_second.bytes[DEFINITION_ID_LEN - 1] ^= 1;
	of_first = removed_by(&people[1], &like_first, 0);
	of_second = removed_by(&people[1], &like_second, 0);
	receive_definition(first);
	receive_removal(of_first);
	receive_removal(of_second);
	receive_definition(second);
	assert_true(is_live(&first->def.id) && is_live(&second->def.id));
	assert_false(is_live(&like_first));
	assert_int_equal(definitions_counters(d)->tombstones, 2);
	free(first);
	free(second);
	free(of_first);
	free(of_second);
}

/* ---- keyring versions ------------------------------------------------------ */

static int add_keyring_version(const struct keyring_version *o)
{
	uint8_t bytes[KEYRING_VERSION_LEN];
	struct definition_id id;
	struct err e;

	keyring_version_encode(o, bytes);

	return definitions_add(d, DEFINITION_KEY_ORDER, NULL, bytes, sizeof(bytes), &id, world->now,
			       &e);
}

static struct signed_definition *keyring_version_of(const struct person *p,
						    const struct keyring_version *o)
{
	struct gossip_self self = self_of(p);
	uint8_t bytes[KEYRING_VERSION_LEN];
	struct definition of = { .kind = DEFINITION_KEY_ORDER,
				 .body = bytes,
				 .body_len = sizeof(bytes) };

	keyring_version_encode(o, bytes);

	return defined_by(p, &self, &of);
}

/* Return the numbers of all stored keyring versions. */
static uint64_t keyring_version_numbers(void)
{
	struct definition of;
	uint64_t numbers = 0;

	for (uint32_t at = 0; definitions_next_of_kind(d, DEFINITION_KEY_ORDER, &at, &of);) {
		assert_true(of.holds_name);
		numbers = numbers * 10 + get_le64(of.body);
	}

	return numbers;
}

static void the_highest_keyring_version_is_kept(void **state)
{
	struct identity cluster = identity_of(1), other = identity_of(2);
	struct keyring_version first, second, third, forged;
	struct signed_definition *later, *latest, *bad;

	(void)state;
	keyring_version_init(&first, &cluster, seed_of(3));
	assert_int_equal(keyring_version_add_key(&first, &cluster, seed_of(4), &second, NULL), 0);
	assert_int_equal(keyring_version_set_primary(&second, &cluster, key_id(seed_of(4)), &third,
						     NULL),
			 0);
	keyring_version_init(&forged, &other, seed_of(5));
	assert_int_equal(add_keyring_version(&first), -EKEYREJECTED); /* no cluster key yet */
	definitions_set_cluster_key(d, cluster.public_key);
	assert_int_equal(add_keyring_version(&forged), -EKEYREJECTED);
	assert_int_equal(add_keyring_version(&second), 0);
	assert_int_equal(add_keyring_version(&second), -EEXIST);
	assert_int_equal(add_keyring_version(&first), -EEXIST);
	bad = keyring_version_of(&people[0], &forged);
	later = keyring_version_of(&people[0], &first);
	latest = keyring_version_of(&people[1], &third);
	receive_definition(bad);
	receive_definition(later);
	assert_int_equal(keyring_version_numbers(), 2);
	receive_definition(latest);
	assert_int_equal(keyring_version_numbers(), 3);
	assert_int_equal(gossip_counters(world->gossip)->bad_signature, 1);
	assert_int_equal(definitions_remove(d, &latest->def.id, world->now, NULL), -EPERM);
	free(bad);
	free(later);
	free(latest);
}

static void a_keyring_version_from_two_members_is_stored_once(void **state)
{
	struct identity cluster = identity_of(1);
	struct keyring_version first;
	struct signed_definition *a, *b;
	uint64_t root[2];

	(void)state;
	keyring_version_init(&first, &cluster, seed_of(3));
	a = keyring_version_of(&people[0], &first);
	b = keyring_version_of(&people[1], &first);
	for (int i = 0; i < 2; i++) {
		definitions_set_cluster_key(d, cluster.public_key);
		receive_definition(i ? a : b);
		receive_definition(i ? b : a);
		assert_int_equal(keyring_version_numbers(), 1);
		root[i] = definitions_root_hash(d);
		close_world();
		n_kept = 0;
		open_world();
	}
	assert_true(root[0] == root[1]);
	free(a);
	free(b);
}

/* A member sends a removal of the keyring version anyway; no node applies it. */
static void excessive_revocations_by_one_member_do_not_displace_others(void **state)
{
	enum { MORE = 2 * DEFINITIONS_LIVE + 50 };
	static struct signed_definition *all[MORE];
	struct identity cluster = identity_of(1);
	uint8_t token[DEFINITION_REVOKED_LEN];
	struct definition_id id;
	struct keyring_version order;
	uint64_t root[2];

	(void)state;
	memset(token, 0xff, sizeof(token));
	keyring_version_init(&order, &cluster, seed_of(3));
	for (unsigned int i = 0; i < MORE; i++)
		all[i] = revoked_by(&people[1], (uint8_t)i, UINT32_MAX);
	for (unsigned int round = 0; round < 2; round++) {
		close_world();
		open_world();
		world->store = NULL;
		definitions_set_cluster_key(d, cluster.public_key);
		for (unsigned int i = 0; i < MORE; i++) {
			receive_definition(all[round ? MORE - 1 - i : i]);
			world->n_events = 0;
		}
		root[round] = definitions_root_hash(d);
		assert_int_equal(definitions_counters(d)->live, 2 * DEFINITIONS_LIVE);
		assert_true(
			node_id_equal(&definitions_counters(d)->over_quota_signer, &people[1].id));
	}
	assert_true(root[0] == root[1]);

	(void)add("web");
	assert_int_equal(add_keyring_version(&order), 0);
	assert_int_equal(definitions_add(d, DEFINITION_REVOKED, NULL, token, sizeof(token), &id,
					 world->now, NULL),
			 0);
	assert_true(definitions_token_is_revoked(d, token));
	for (unsigned int i = 0; i < MORE; i++)
		free(all[i]);
}

static void a_keyring_version_cannot_be_removed(void **state)
{
	struct identity cluster = identity_of(1);
	struct keyring_version first;
	struct removal *gone;
	struct signed_definition *of;
	uint64_t root[2];

	(void)state;
	keyring_version_init(&first, &cluster, seed_of(3));
	of = keyring_version_of(&people[0], &first);
	gone = removed_by(&people[1], &of->def.id, 1);
	for (int i = 0; i < 2; i++) {
		definitions_set_cluster_key(d, cluster.public_key);
		if (i)
			receive_removal(gone);
		receive_definition(of);
		receive_removal(gone);
		assert_int_equal(keyring_version_numbers(), 1);
		root[i] = definitions_root_hash(d);
		definitions_set_clock(d, 1 + DEFINITIONS_TOMBSTONE_TTL_S, world->now);
		assert_int_equal(definitions_counters(d)->tombstones, 0);
		assert_true(find_stored(RECORD_DEFINITION, of->def.id.bytes)->len > 0);
		close_world();
		n_kept = 0;
		open_world();
	}
	assert_true(root[0] == root[1]);
	free(of);
	free(gone);
}

/* A compromised member cannot undo a revocation, whichever message arrives first. */
static void revocation_is_final(void **state)
{
	struct signed_definition *of = revoked_by(&people[0], 1, 1000);
	struct removal *gone = removed_by(&people[1], &of->def.id, 1);
	uint64_t root[2];

	(void)state;
	for (int i = 0; i < 2; i++) {
		if (i)
			receive_removal(gone);
		receive_definition(of);
		receive_removal(gone);
		assert_true(is_live(&of->def.id));
		assert_int_equal(definitions_remove(d, &of->def.id, world->now, NULL), -EPERM);
		root[i] = definitions_root_hash(d);
		restart();
		assert_true(is_live(&of->def.id));
		assert_true(definitions_root_hash(d) == root[i]);
		definitions_set_clock(d, 1000, world->now);
		assert_false(is_live(&of->def.id));
		close_world();
		n_kept = 0;
		open_world();
	}
	assert_true(root[0] == root[1]);
	free(of);
	free(gone);
}

/* This holds however many other tokens were revoked. */
static void each_revoked_token_is_found(void **state)
{
	uint8_t id[TOKEN_ID_LEN] = { 0 };

	(void)state;
	world->store = NULL;
	for (unsigned int i = 0; i < 256; i++) {
		struct signed_definition *of =
			revoked_by(&people[i % PEOPLE], (uint8_t)i, 1000 + i);

		receive_definition(of);
		free(of);
	}
	for (unsigned int i = 0; i < 256; i++) {
		id[0] = (uint8_t)i;
		assert_true(definitions_token_is_revoked(d, id));
	}
	id[1] = 1;
	assert_false(definitions_token_is_revoked(d, id));
}

/* ---- expiry ---------------------------------------------------------------- */

static void revoked_token_is_kept_until_it_has_expired(void **state)
{
	uint8_t body[DEFINITION_REVOKED_LEN] = "token-id";
	struct definition_id id;
	struct kept was;

	(void)state;
	put_le32(body + TOKEN_ID_LEN, 1000);
	assert_int_equal(definitions_add(d, DEFINITION_REVOKED, NULL, body, sizeof(body), &id,
					 world->now, NULL),
			 0);
	was = *find_stored(RECORD_DEFINITION, id.bytes);
	definitions_set_clock(d, 999, world->now);
	assert_true(is_live(&id));
	definitions_set_clock(d, 1000, world->now);
	assert_false(is_live(&id));
	assert_int_equal(world_events(world, EVENT_UNDEFINED), 1);
	assert_int_equal(find_stored(RECORD_DEFINITION, id.bytes)->len, 0);
	receive(TLV_DEFINITION, was.value, was.len);
	assert_int_equal(definitions_counters(d)->expired, 1);
	assert_true(definitions_root_hash(d) == 0);
}

static void a_removal_by_a_clock_that_is_behind_never_expires(void **state)
{
	const uint64_t later = (uint64_t)TODAY_S + 2 * DEFINITIONS_TOMBSTONE_TTL_S;
	struct signed_definition *newer = network_of(&people[0], "db", later);
	struct definition_id id = add("web");

	(void)state;
	definitions_set_clock(d, 20, world->now);
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), 0);
	definitions_set_clock(d, TODAY_S, world->now);
	receive_definition(newer);
	assert_int_equal(definitions_remove(d, &newer->def.id, world->now, NULL), 0);
	/* A clock that is only an hour behind is trusted. */
	definitions_set_clock(d, later - 3600, world->now);
	id = add("dns");
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), 0);
	assert_int_equal(definitions_counters(d)->tombstones, 3);
	definitions_set_clock(d, 2 * later, world->now);
	assert_int_equal(definitions_counters(d)->tombstones, 2);
	free(newer);
}

static void removal_is_remembered_for_long_enough(void **state)
{
	struct definition_id id;
	struct removal *late;

	(void)state;
	definitions_set_clock(d, TODAY_S, world->now);
	id = add("web");
	world->now += 1000 * 60; /* the clock advances automatically */
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), 0);
	definitions_set_clock(d, TODAY_S + 59 + DEFINITIONS_TOMBSTONE_TTL_S, world->now);
	assert_int_equal(definitions_counters(d)->tombstones, 1);
	definitions_set_clock(d, TODAY_S + 60 + DEFINITIONS_TOMBSTONE_TTL_S, world->now);
	assert_int_equal(definitions_counters(d)->tombstones, 0);
	assert_true(definitions_root_hash(d) == 0);
	for (unsigned int i = 0; i < n_kept; i++)
		assert_int_equal(disk[i].len, 0);
	late = removed_by(&people[0], &id, TODAY_S);
	receive_removal(late);
	assert_int_equal(definitions_counters(d)->expired, 1);
	free(late);
}

/* ---- large definitions ----------------------------------------------------- */

static void a_large_definition_is_announced_and_sent_on_request(void **state)
{
	static const uint8_t body[DEFINITION_BODY_MAX];
	set_Want want = { .ids.size = ENTRY_DIGEST_LEN };
	struct definition_id id;
	uint8_t buf[64];
	struct tlv_writer out = { .buf = buf, .cap = sizeof(buf) };

	(void)state;
	world_join(world, &people[0]);
	world_advance(world, world->now + 1000);
	(void)count_sent(TLV_DEFINITION);
	assert_int_equal(definitions_add(d, DEFINITION_NETWORK, "large", body, sizeof(body), &id,
					 world->now, NULL),
			 0);
	world_advance(world, world->now + 300);
	for (unsigned int i = 0; i < world->n_sent; i++)
		assert_null(find_tlv(&world->sent[i], TLV_DEFINITION));
	assert_true(count_sent(TLV_DEFINITION_NEWS) > 0);
	put_le64(want.ids.bytes, digest_of_id_and_state(id.bytes, 0));
	assert_true(tlv_put_protobuf(&out, TLV_DEFINITION_WANT, set_Want_fields, &want));
	receive(TLV_DEFINITION_WANT, buf + TLV_HEADER, out.len - TLV_HEADER);
	assert_true(world->n_sent == 1 && world->sent[0].stream &&
		    world->sent[0].len > sizeof(body));
	assert_int_equal(count_sent(TLV_DEFINITION), 1);
}

static void receive_announcement(const struct definition_id *id)
{
	definition_News m = definition_News_init_zero;

	memcpy(m.definition, id->bytes, sizeof(m.definition));
	world_deliver(world, &people[0], TLV_DEFINITION_NEWS, definition_News_fields, &m);
}

static void an_announced_definition_is_requested_once(void **state)
{
	static const struct definition_id one = { "one" }, another = { "another" };
	struct definition_id id = add("web");

	(void)state;
	(void)count_sent(TLV_DEFINITION_WANT);
	receive_announcement(&id); /* known */
	assert_int_equal(definitions_remove(d, &id, world->now, NULL), 0);
	receive_announcement(&id); /* removed */
	assert_int_equal(count_sent(TLV_DEFINITION_WANT), 0);
	receive_announcement(&one);
	receive_announcement(&one);
	receive_announcement(&another);
	assert_int_equal(count_sent(TLV_DEFINITION_WANT), 2);
	world->now += 1000; /* the requested member did not respond */
	receive_announcement(&one);
	assert_int_equal(count_sent(TLV_DEFINITION_WANT), 1);
	assert_int_equal(definitions_counters(d)->requested, 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_new_definition_is_stored_and_sent_to_the_members),
		TEST(a_removed_definition_does_not_return),
		TEST(invalid_names_and_lengths_are_refused),
		TEST(a_name_in_use_is_refused),
		TEST(a_full_disk_prevents_changes_of_definitions),
		TEST(the_number_of_definitions_is_limited),
		TEST(the_older_of_two_definitions_has_the_name),
		TEST(a_younger_definition_does_not_get_a_name_in_use),
		TEST(a_new_definition_is_never_older_than_a_known_one),
		TEST(order_of_arrival_makes_no_difference),
		TEST(changed_bytes_are_refused),
		TEST(kind_of_a_later_version_is_kept),
		TEST(a_damaged_record_is_skipped),
		TEST(author_has_to_be_admitted),
		TEST(a_removal_of_a_similar_id_removes_no_other_definition),
		TEST(the_highest_keyring_version_is_kept),
		TEST(a_keyring_version_from_two_members_is_stored_once),
		TEST(excessive_revocations_by_one_member_do_not_displace_others),
		TEST(a_keyring_version_cannot_be_removed),
		TEST(revocation_is_final),
		TEST(each_revoked_token_is_found),
		TEST(revoked_token_is_kept_until_it_has_expired),
		TEST(a_removal_by_a_clock_that_is_behind_never_expires),
		TEST(removal_is_remembered_for_long_enough),
		TEST(a_large_definition_is_announced_and_sent_on_request),
		TEST(an_announced_definition_is_requested_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
