/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-state - see node-state.h */
#include "netd/node/node-state.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "netd/node/lmdb-store.h"
#include "overlay/secure/certificate.h"

#define FORMAT 1

static const char record_key[] = "self";

enum {
	HAS_IDENTITY = 1,
	MEMBER = 2,
	ADMITTER = 4,
	FOUNDER = 8,
	JOIN_PENDING = 16,
	TUNNEL = 32,
};

#define ADDR_LEN 19 /* family, 16 bytes of address, port */

/* The stored record.  It has only byte members, to avoid padding.  Integers are little-endian. */
struct stored_record {
	uint8_t format;
	uint8_t flags;
	uint8_t generation[4];
	uint8_t seed[IDENTITY_SEED_LEN];
	uint8_t name[NODE_NAME_MAX + 1];
	uint8_t cluster_key[NODE_KEY_LEN];
	uint8_t certificate[NODE_SIG_LEN];
	uint8_t cluster_seed[IDENTITY_SEED_LEN];
	uint8_t keyring_version[KEYRING_VERSION_LEN];
	uint8_t has_key[KEYRING_MAX];
	uint8_t key[KEYRING_MAX][FRAME_KEY_LEN];
	uint8_t token[TOKEN_TEXT_LEN + 1];
	uint8_t n_addrs;
	uint8_t addr[CONFIG_SEEDS_MAX][ADDR_LEN];
};

/* ---- serialization --------------------------------------------------------- */

static void node_state_encode_addr(const struct node_addr *a, uint8_t ret[ADDR_LEN])
{
	ret[0] = a->ip.family;
	memcpy(ret + 1, a->ip.bytes, sizeof(a->ip.bytes));
	ret[17] = (uint8_t)a->port;
	ret[18] = (uint8_t)(a->port >> 8);
}

static void node_state_decode_addr(const uint8_t b[ADDR_LEN], struct node_addr *ret)
{
	ret->ip.family = b[0];
	memcpy(ret->ip.bytes, b + 1, sizeof(ret->ip.bytes));
	ret->port = (uint16_t)(b[17] | b[18] << 8);
}

static void node_state_encode(const struct node_state *self, struct stored_record *ret)
{
	const int flags =
		(self->has_identity ? HAS_IDENTITY : 0) | (self->is_member ? MEMBER : 0) |
		(self->is_admitter ? ADMITTER : 0) | (self->must_create_id_spaces ? FOUNDER : 0) |
		(self->join_pending ? JOIN_PENDING : 0) | (self->has_cluster_tunnel ? TUNNEL : 0);

	*ret = (struct stored_record){ .format = FORMAT, .flags = (uint8_t)flags };
	for (unsigned int i = 0; i < sizeof(ret->generation); i++)
		ret->generation[i] = (uint8_t)(self->start_generation >> (8 * i));
	/* libsodium's secret key begins with the seed. */
	memcpy(ret->seed, self->identity.secret, sizeof(ret->seed));
	memcpy(ret->name, self->name, sizeof(ret->name));
	memcpy(ret->cluster_key, self->cluster_public_key, sizeof(ret->cluster_key));
	memcpy(ret->certificate, self->certificate, sizeof(ret->certificate));
	memcpy(ret->cluster_seed, self->cluster_ca_keypair.secret, sizeof(ret->cluster_seed));
	if (self->is_member) {
		const struct keyring *ring = &self->keyring;

		keyring_version_encode(&ring->version, ret->keyring_version);
		for (unsigned int i = 0; i < ring->version.n_keys; i++) {
			ret->has_key[i] = ring->has_key[i];
			memcpy(ret->key[i], ring->key[i], FRAME_KEY_LEN);
		}
	}
	if (self->join_pending) {
		memcpy(ret->token, self->join_token, sizeof(ret->token));
		ret->n_addrs = (uint8_t)self->join_addrs.count;
		for (size_t i = 0; i < self->join_addrs.count; i++)
			node_state_encode_addr(&self->join_addrs.list[i], ret->addr[i]);
	}
}

static int decode_keyring(const struct stored_record *record, struct keyring *ret)
{
	struct keyring_version version;
	int r = keyring_version_parse(record->keyring_version, sizeof(record->keyring_version),
				      record->cluster_key, &version);

	if (r < 0)
		return r;
	*ret = (struct keyring){ 0 };
	r = keyring_apply_version(ret, &version);
	for (unsigned int i = 0; i < version.n_keys && r >= 0; i++)
		if (record->has_key[i])
			r = keyring_install_key(ret, record->key[i]);

	return r < 0 ? r : 0;
}

static int decode_pending_join(const struct stored_record *record, struct node_state *ret)
{
	if (record->n_addrs > CONFIG_SEEDS_MAX || record->token[TOKEN_TEXT_LEN] ||
	    record->name[NODE_NAME_MAX])
		return -EIO;
	memcpy(ret->name, record->name, sizeof(ret->name));
	memcpy(ret->join_token, record->token, sizeof(ret->join_token));
	ret->join_addrs.count = record->n_addrs;
	for (size_t i = 0; i < record->n_addrs; i++)
		node_state_decode_addr(record->addr[i], &ret->join_addrs.list[i]);

	return 0;
}

static int decode_cluster_membership(const struct stored_record *record, struct node_state *ret)
{
	memcpy(ret->name, record->name, sizeof(ret->name));
	memcpy(ret->cluster_public_key, record->cluster_key, sizeof(ret->cluster_public_key));
	memcpy(ret->certificate, record->certificate, sizeof(ret->certificate));
	ret->is_admitter = record->flags & ADMITTER;
	ret->must_create_id_spaces = record->flags & FOUNDER;
	ret->has_cluster_tunnel = record->flags & TUNNEL;
	if (ret->is_admitter)
		identity_init(&ret->cluster_ca_keypair, record->cluster_seed);
	if (ret->name[NODE_NAME_MAX] || !certificate_name_is_valid(ret->name))
		return -EIO;

	return decode_keyring(record, &ret->keyring);
}

static int node_state_decode(const struct stored_record *record, struct node_state *ret)
{
	int r = 0;

	for (unsigned int i = 0; i < sizeof(record->generation); i++)
		ret->start_generation |= (uint32_t)record->generation[i] << (8 * i);
	ret->has_identity = record->flags & HAS_IDENTITY;
	ret->is_member = record->flags & MEMBER;
	ret->join_pending = record->flags & JOIN_PENDING;
	if (ret->has_identity)
		identity_init(&ret->identity, record->seed);
	if (ret->is_member)
		r = decode_cluster_membership(record, ret);
	if (r == 0 && ret->join_pending)
		r = decode_pending_join(record, ret);

	return r;
}

static int parse_stored_node_state(const void *bytes, size_t len, struct node_state *ret,
				   struct err *e)
{
	struct node_state self = { 0 };
	struct stored_record record;
	int r = -EIO;

	if (len == sizeof(record)) {
		memcpy(&record, bytes, sizeof(record));
		if (record.format == FORMAT)
			r = node_state_decode(&record, &self);
		sodium_memzero(&record, sizeof(record));
	}
	if (r == 0)
		*ret = self;
	node_state_zero_memory(&self);
	if (r < 0) {
		r = err_msg(e, EIO, "the store's record of this node is damaged");
		return err_advise(e, r, ": ",
				  "restore a backup of data-dir, or remove it, and with it any "
				  "copy of the cluster key, and join again");
	}

	return 0;
}

int node_state_load(struct store *s, struct node_state *ret, struct err *e)
{
	AUTO_FREE void *bytes = NULL;
	struct node_state none = { 0 };
	size_t len;
	int r = store_get(s, STORE_SELF, record_key, sizeof(record_key), &bytes, &len, e);

	if (r == -ENOENT) {
		*ret = none;
		return 0;
	}
	if (r < 0)
		return r;
	r = parse_stored_node_state(bytes, len, ret, e);
	sodium_memzero(bytes, len);

	return r;
}

void node_state_zero_memory(struct node_state *self)
{
	sodium_memzero(self, sizeof(*self));
}

/* ---- changes ------------------------------------------------------------------------ */

/* Store @next, and copy it to @self. */
static int persist_node_state(struct store *s, struct node_state *self,
			      const struct node_state *next, struct err *e)
{
	struct stored_record record;
	int r;

	node_state_encode(next, &record);
	r = store_put(s, STORE_SELF, record_key, sizeof(record_key), &record, sizeof(record),
		      STORE_DURABLE, e);
	if (r == 0)
		*self = *next;
	sodium_memzero(&record, sizeof(record));

	return r;
}

static void generate_node_keypair(struct identity *ret)
{
	uint8_t seed[IDENTITY_SEED_LEN];

	randombytes_buf(seed, sizeof(seed));
	identity_init(ret, seed);
	sodium_memzero(seed, sizeof(seed));
}

static void ensure_node_keypair(struct node_state *self)
{
	if (self->has_identity)
		return;
	generate_node_keypair(&self->identity);
	self->has_identity = true;
}

static void generate_keyring(const struct identity *cluster, struct keyring *ret)
{
	uint8_t key[FRAME_KEY_LEN];
	struct keyring_version version;

	randombytes_buf(key, sizeof(key));
	keyring_version_init(&version, cluster, key);
	*ret = (struct keyring){ 0 };
	(void)keyring_apply_version(ret, &version); /* the first version cannot be stale */
	(void)keyring_install_key(ret, key);	    /* that version lists this key */
	sodium_memzero(key, sizeof(key));
}

static int check_not_in_cluster(const struct node_state *self, struct err *e)
{
	int r;

	if (!self->is_member)
		return 0;

	r = err_msg(e, EEXIST, "this node is in a cluster already, as \"%s\"", self->name);

	return err_advise(e, r, ": ", "leave that first, with heddle cluster leave");
}

/* Delete the previous cluster's records, before this node enters another. */
static int clear_stored_cluster_records(struct store *s, struct err *e)
{
	int r = store_clear_table(s, STORE_RECORDS, e);

	if (r < 0)
		return r;
	return store_clear_table(s, STORE_CLUSTER, e);
}

static int check_node_name(const char *name, struct err *e)
{
	if (!certificate_name_is_valid(name))
		return err_msg(e, EINVAL,
			       "\"%s\": a node's name is 1 to %d of a-z, 0-9 and '-', and cannot "
			       "begin or end with '-'",
			       name, NODE_NAME_MAX);

	return 0;
}

int node_state_create_cluster(struct store *s, struct node_state *self, const char *name,
			      const uint8_t seed[IDENTITY_SEED_LEN], bool tunnel, struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;
	int r = check_not_in_cluster(self, e);

	if (r < 0)
		return r;
	r = check_node_name(name, e);
	if (r < 0)
		return r;
	if (seed)
		identity_init(&next.cluster_ca_keypair, seed);
	else
		generate_node_keypair(&next.cluster_ca_keypair);
	if (identity_has_zero_seed(next.cluster_ca_keypair.public_key)) {
		r = err_msg(e, EINVAL, "key: it is all zeros, so anybody could join");
		return err_advise(e, r, ": ", "give 32 random bytes, or omit the key");
	}
	r = clear_stored_cluster_records(s, e);
	if (r < 0)
		return r;
	ensure_node_keypair(&next);
	generate_keyring(&next.cluster_ca_keypair, &next.keyring);
	memset(next.name, 0, sizeof(next.name));
	memcpy(next.name, name, strlen(name));
	memcpy(next.cluster_public_key, next.cluster_ca_keypair.public_key,
	       sizeof(next.cluster_public_key));
	certificate_sign_membership(&next.cluster_ca_keypair, next.identity.public_key, name,
				    next.certificate);
	next.is_member = next.is_admitter = next.must_create_id_spaces = true;
	next.has_cluster_tunnel = tunnel;
	next.join_pending = false;

	return persist_node_state(s, self, &next, e);
}

int node_state_save_pending_join(struct store *s, struct node_state *self, const char *token,
				 const struct config_addrs *addrs, const char *name, struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;
	int r = check_not_in_cluster(self, e);

	if (r < 0)
		return r;
	if (name) {
		r = check_node_name(name, e);
		if (r < 0)
			return r;
	}
	if (strlen(token) > TOKEN_TEXT_LEN)
		return err_msg(e, EINVAL, "join token: longer than %d characters", TOKEN_TEXT_LEN);
	ensure_node_keypair(&next);
	memset(next.join_token, 0, sizeof(next.join_token));
	memcpy(next.join_token, token, strlen(token));
	memset(next.name, 0, sizeof(next.name));
	if (name)
		memcpy(next.name, name, strlen(name));
	next.join_addrs = *addrs;
	next.join_pending = true;

	return persist_node_state(s, self, &next, e);
}

int node_state_complete_join(struct store *s, struct node_state *self, const char *name,
			     const uint8_t cluster_key[NODE_KEY_LEN],
			     const uint8_t certificate[NODE_SIG_LEN], const struct keyring *ring,
			     bool tunnel, struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;
	int r = clear_stored_cluster_records(s, e);

	if (r < 0)
		return r;
	memset(next.name, 0, sizeof(next.name));
	memcpy(next.name, name, strnlen(name, NODE_NAME_MAX));
	memcpy(next.cluster_public_key, cluster_key, sizeof(next.cluster_public_key));
	memcpy(next.certificate, certificate, sizeof(next.certificate));
	next.keyring = *ring;
	next.has_cluster_tunnel = tunnel;
	next.is_member = true;
	next.join_pending = false;

	return persist_node_state(s, self, &next, e);
}

int node_state_save_keyring(struct store *s, struct node_state *self, const struct keyring *ring,
			    struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;

	next.keyring = *ring;

	return persist_node_state(s, self, &next, e);
}

int node_state_save_cluster_key(struct store *s, struct node_state *self,
				const uint8_t seed[IDENTITY_SEED_LEN], struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;

	identity_init(&next.cluster_ca_keypair, seed);
	next.is_admitter = true;

	return persist_node_state(s, self, &next, e);
}

int node_state_bump_generation(struct store *s, struct node_state *self, uint32_t at_least,
			       struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;

	next.start_generation++;
	if (next.start_generation < at_least)
		next.start_generation = at_least;

	return persist_node_state(s, self, &next, e);
}

int node_state_clear_founder_flag(struct store *s, struct node_state *self, struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = *self;

	next.must_create_id_spaces = false;

	return persist_node_state(s, self, &next, e);
}

int node_state_erase_from_store(struct store *s, struct node_state *self, struct err *e)
{
	AUTO(node_state_zero_memory) struct node_state next = { 0 };
	int r = persist_node_state(s, self, &next, e);

	/* If this fails, the records are deleted at the next init or join. */
	if (r == 0)
		(void)clear_stored_cluster_records(s, NULL);

	return r;
}
