/* SPDX-License-Identifier: GPL-2.0-or-later */
/* keyring - frame keys and their rotation through signed keyring versions */
#include "overlay/secure/keyring.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>

#include "lib/base/err.h"
#include "overlay/base/bytes.h"

#define AT_N	     8
#define AT_PRIMARY   9
#define AT_HASHES    16
#define AT_SIGNATURE (AT_HASHES + KEYRING_MAX * KEY_HASH_LEN)

static_assert(AT_SIGNATURE + NODE_SIG_LEN == KEYRING_VERSION_LEN, "the layout in keyring.h");
static_assert(FRAME_KEY_LEN <= SEAL_MAX, "a key is sealed in one piece");

/* A public hash of the key.  Its 128 bits do not help to find the 256 bits of the key. */
static void hash_frame_key(const uint8_t key[FRAME_KEY_LEN], uint8_t ret[KEY_HASH_LEN])
{
	static const uint8_t prefix[] = "heddle key id  1"; /* without the NUL */
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, KEY_HASH_LEN);
	crypto_generichash_update(&state, prefix, sizeof(prefix) - 1);
	crypto_generichash_update(&state, key, FRAME_KEY_LEN);
	crypto_generichash_final(&state, ret, KEY_HASH_LEN);
}

uint32_t key_id(const uint8_t key[FRAME_KEY_LEN])
{
	uint8_t h[KEY_HASH_LEN];

	hash_frame_key(key, h);

	return get_le32(h);
}

/* ---- keyring versions ------------------------------------------------------ */

static int find_frame_key_by_id(const struct keyring_version *version, uint32_t id)
{
	for (int i = 0; i < version->n_keys; i++)
		if (get_le32(version->key_hashes[i]) == id)
			return i;

	return -ENOENT;
}

static void encode_keyring_body(const struct keyring_version *version, uint8_t ret[AT_SIGNATURE])
{
	memset(ret, 0, AT_SIGNATURE);
	put_le64(ret, version->number);
	ret[AT_N] = version->n_keys;
	ret[AT_PRIMARY] = version->primary_index;
	memcpy(ret + AT_HASHES, version->key_hashes, (size_t)version->n_keys * KEY_HASH_LEN);
}

static void sign_keyring_version(struct keyring_version *version,
				 const struct identity *cluster_identity)
{
	uint8_t signed_data[AT_SIGNATURE];

	encode_keyring_body(version, signed_data);
	identity_sign(cluster_identity, SIGN_KEYRING_VERSION, signed_data, sizeof(signed_data),
		      version->signature);
}

void keyring_version_init(struct keyring_version *ret, const struct identity *cluster_identity,
			  const uint8_t key[FRAME_KEY_LEN])
{
	*ret = (struct keyring_version){ .number = 1, .n_keys = 1 };
	hash_frame_key(key, ret->key_hashes[0]);
	sign_keyring_version(ret, cluster_identity);
}

int keyring_version_add_key(const struct keyring_version *last,
			    const struct identity *cluster_identity,
			    const uint8_t key[FRAME_KEY_LEN], struct keyring_version *ret,
			    struct err *e)
{
	struct keyring_version next = *last;

	if (find_frame_key_by_id(last, key_id(key)) >= 0)
		return err_sys(e, EEXIST,
			       "cannot add key %08x: its ID is in use; generate another key",
			       key_id(key));
	if (last->n_keys == KEYRING_MAX)
		return err_sys(e, ENOSPC,
			       "cannot add a key: the keyring is full (%d keys); remove one first",
			       KEYRING_MAX);

	next.number++;
	hash_frame_key(key, next.key_hashes[next.n_keys++]);
	sign_keyring_version(&next, cluster_identity);
	*ret = next;

	return 0;
}

int keyring_version_set_primary(const struct keyring_version *last,
				const struct identity *cluster_identity, uint32_t id,
				struct keyring_version *ret, struct err *e)
{
	struct keyring_version next = *last;
	int i = find_frame_key_by_id(last, id);

	if (i < 0)
		return err_sys(e, ENOENT,
			       "cannot use key %08x: it is not in the keyring; add it first", id);

	next.number++;
	next.primary_index = (uint8_t)i;
	sign_keyring_version(&next, cluster_identity);
	*ret = next;

	return 0;
}

int keyring_version_remove_key(const struct keyring_version *last,
			       const struct identity *cluster_identity, uint32_t id,
			       struct keyring_version *ret, struct err *e)
{
	struct keyring_version next = *last;
	int i = find_frame_key_by_id(last, id);

	if (i < 0)
		return err_sys(e, ENOENT, "cannot remove key %08x: it is not in the keyring", id);
	if (i == last->primary_index)
		return err_sys(e, EBUSY,
			       "cannot remove key %08x: it is the primary key; use another first",
			       id);

	next.number++;
	next.n_keys--;
	memmove(next.key_hashes[i], next.key_hashes[i + 1],
		(size_t)(next.n_keys - i) * KEY_HASH_LEN);
	sodium_memzero(next.key_hashes[next.n_keys], KEY_HASH_LEN);
	next.primary_index = (uint8_t)(last->primary_index - (last->primary_index > i));
	sign_keyring_version(&next, cluster_identity);
	*ret = next;

	return 0;
}

void keyring_version_encode(const struct keyring_version *version, uint8_t ret[KEYRING_VERSION_LEN])
{
	encode_keyring_body(version, ret);
	memcpy(ret + AT_SIGNATURE, version->signature, NODE_SIG_LEN);
}

/* Two keys with one id would make frames ambiguous. */
static bool key_ids_are_unique(const struct keyring_version *version)
{
	for (int i = 0; i < version->n_keys; i++)
		if (find_frame_key_by_id(version, get_le32(version->key_hashes[i])) != i)
			return false;

	return true;
}

int keyring_version_parse(const uint8_t *bytes, size_t len, const uint8_t cluster_key[NODE_KEY_LEN],
			  struct keyring_version *ret)
{
	struct keyring_version version = { 0 };
	uint8_t canonical[AT_SIGNATURE];

	if (len != KEYRING_VERSION_LEN || bytes[AT_N] < 1 || bytes[AT_N] > KEYRING_MAX ||
	    bytes[AT_PRIMARY] >= bytes[AT_N])
		return -EBADMSG;

	version.number = get_le64(bytes);
	version.n_keys = bytes[AT_N];
	version.primary_index = bytes[AT_PRIMARY];
	memcpy(version.key_hashes, bytes + AT_HASHES, (size_t)version.n_keys * KEY_HASH_LEN);
	memcpy(version.signature, bytes + AT_SIGNATURE, NODE_SIG_LEN);
	encode_keyring_body(&version, canonical);
	if (version.number == 0 || !key_ids_are_unique(&version) ||
	    memcmp(canonical, bytes, AT_SIGNATURE) != 0)
		return -EBADMSG;
	if (!identity_verify(cluster_key, SIGN_KEYRING_VERSION, canonical, AT_SIGNATURE,
			     version.signature))
		return -EKEYREJECTED;
	*ret = version;

	return 0;
}

int keyring_version_cmp(const struct keyring_version *a, const struct keyring_version *b)
{
	uint8_t one[AT_SIGNATURE], other[AT_SIGNATURE];

	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	encode_keyring_body(a, one);
	encode_keyring_body(b, other);

	return memcmp(one, other, AT_SIGNATURE);
}

/* ---- the ring ------------------------------------------------------------ */

static int find_frame_key_by_hash(const struct keyring_version *version,
				  const uint8_t hash[KEY_HASH_LEN])
{
	for (int i = 0; i < version->n_keys; i++)
		if (sodium_memcmp(version->key_hashes[i], hash, KEY_HASH_LEN) == 0)
			return i;

	return -ENOKEY;
}

int keyring_apply_version(struct keyring *ring, const struct keyring_version *version)
{
	struct keyring next = { .version = *version };
	int missing = 0;

	if (keyring_version_cmp(version, &ring->version) <= 0)
		return -ESTALE;

	for (int i = 0; i < version->n_keys; i++) {
		int old = find_frame_key_by_hash(&ring->version, version->key_hashes[i]);

		if (old >= 0 && ring->has_key[old]) {
			memcpy(next.key[i], ring->key[old], FRAME_KEY_LEN);
			next.has_key[i] = true;
		}
		missing += !next.has_key[i];
	}
	*ring = next;
	sodium_memzero(&next, sizeof(next));

	return missing;
}

int keyring_install_key(struct keyring *ring, const uint8_t key[FRAME_KEY_LEN])
{
	uint8_t h[KEY_HASH_LEN];
	int i;

	hash_frame_key(key, h);
	i = find_frame_key_by_hash(&ring->version, h);
	if (i < 0)
		return i;

	memcpy(ring->key[i], key, FRAME_KEY_LEN);
	ring->has_key[i] = true;

	return 0;
}

const uint8_t *keyring_find_key_by_id(const struct keyring *ring, uint32_t id)
{
	int i = find_frame_key_by_id(&ring->version, id);

	return i >= 0 && ring->has_key[i] ? ring->key[i] : NULL;
}

const uint8_t *keyring_get_primary_key(const struct keyring *ring, uint32_t *id)
{
	/* Prefer the primary key, then the following ones in the ring. */
	for (unsigned int k = 0; k < ring->version.n_keys; k++) {
		unsigned int i = (ring->version.primary_index + k) % ring->version.n_keys;

		if (ring->has_key[i]) {
			*id = get_le32(ring->version.key_hashes[i]);
			return ring->key[i];
		}
	}

	return NULL;
}

void keyring_wipe(struct keyring *ring)
{
	sodium_memzero(ring, sizeof(*ring));
}
