/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * keyring - frame keys and their rotation through signed keyring versions
 *
 * A keyring version (`order` in JSON) is signed by the cluster.  It lists the keys that decrypt
 * frames, and the primary key, which encrypts.  Versions are numbered, and a node uses the highest
 * that it has received.  A key rotation takes three versions: add the new key, make it primary,
 * remove the old one.  Each has the full list, so a node that missed some needs only the latest.
 *
 * A version lists the hashes of the keys: a key that another member sends is valid if its hash is
 * listed.  Frames contain the first 4 bytes of the hash as the id of the key.
 *
 * An encoded version has KEYRING_VERSION_LEN bytes:
 *
 *   0  8  number, little-endian, from 1
 *   8  1  number of keys, 1 to KEYRING_MAX
 *   9  1  index of the key that encrypts
 *  10  6  zeros
 *  16 64  hashes of the keys, 16 bytes each, zeros behind the last
 *  80 64  the cluster's signature of the 80 bytes before
 */
#ifndef OVERLAY_KEYRING_H
#define OVERLAY_KEYRING_H

#include "overlay/secure/frame.h"
#include "overlay/base/identity.h"

struct err;

#define KEYRING_MAX	    4
#define KEY_HASH_LEN	    16
#define KEYRING_VERSION_LEN 144

struct keyring_version {
	uint64_t number; /* 0: no version yet */
	uint8_t n_keys;
	uint8_t primary_index; /* below @n_keys */
	uint8_t key_hashes[KEYRING_MAX][KEY_HASH_LEN];
	uint8_t signature[NODE_SIG_LEN];
};

struct keyring {
	struct keyring_version version;
	uint8_t key[KEYRING_MAX][FRAME_KEY_LEN]; /* in the order of @version.key_hashes */
	bool has_key[KEYRING_MAX];
};

/* ---- keyring versions ------------------------------------------------------ */

/* Create the first keyring version of a new cluster, with one key. */
void keyring_version_init(struct keyring_version *ret, const struct identity *cluster_identity,
			  const uint8_t key[FRAME_KEY_LEN]);

/**
 * keyring_version_add_key(), keyring_version_set_primary(), keyring_version_remove_key() - sign the next keyring version
 * @last:	the newest version
 * @cluster_identity:	the cluster's identity, to sign
 * @key, @id:	the key; its id, as frames carry it
 * @ret:	may be @last
 *
 * Return: 0, or
 *   -EEXIST	add: the key, or one with its id, is in use: draw another
 *   -ENOSPC	add: KEYRING_MAX keys are in use: remove one first
 *   -ENOENT	use, remove: unknown key
 *   -EBUSY	remove: this key encrypts: use another one first
 */
int keyring_version_add_key(const struct keyring_version *last,
			    const struct identity *cluster_identity,
			    const uint8_t key[FRAME_KEY_LEN], struct keyring_version *ret,
			    struct err *e);
int keyring_version_set_primary(const struct keyring_version *last,
				const struct identity *cluster_identity, uint32_t id,
				struct keyring_version *ret, struct err *e);
int keyring_version_remove_key(const struct keyring_version *last,
			       const struct identity *cluster_identity, uint32_t id,
			       struct keyring_version *ret, struct err *e);

void keyring_version_encode(const struct keyring_version *version,
			    uint8_t ret[KEYRING_VERSION_LEN]);

/**
 * keyring_version_parse() - decode and verify a received keyring version
 *
 * Return: 0; -EBADMSG: malformed; -EKEYREJECTED: not signed by @cluster_key.
 */
int keyring_version_parse(const uint8_t *bytes, size_t len, const uint8_t cluster_key[NODE_KEY_LEN],
			  struct keyring_version *ret);

/*
 * Return: negative, 0 or positive.  If two admitters issue the same number concurrently, all nodes
 * break the tie by the bytes, and the loser must issue a new version.
 */
int keyring_version_cmp(const struct keyring_version *a, const struct keyring_version *b);

/* ---- the ring: the keys of this node --------------------------------------- */

/* The id of a key in frames. */
uint32_t key_id(const uint8_t key[FRAME_KEY_LEN]);

/**
 * keyring_apply_version() - switch to a newer keyring version
 * @version: from keyring_version_parse()
 *
 * Keys that it does not list are wiped.
 *
 * Return: the number of listed keys that this node lacks and must request; or -ESTALE if @version is
 * not newer than the current version.
 */
int keyring_apply_version(struct keyring *ring, const struct keyring_version *version);

/* Add a key that the current version lists.  Return: 0, or -ENOKEY if it is not listed. */
int keyring_install_key(struct keyring *ring, const uint8_t key[FRAME_KEY_LEN]);

/* The key with the id, or NULL.  Borrowed until the ring changes. */
const uint8_t *keyring_find_key_by_id(const struct keyring *ring, uint32_t id);

/**
 * keyring_get_primary_key() - the key to encrypt with
 * @id: receives its id
 *
 * If this node lacks the primary key, another listed key is used, which every member with this
 * keyring version can decrypt too.
 *
 * Return: the key, or NULL if there is none and this node must re-key with its identity.
 */
const uint8_t *keyring_get_primary_key(const struct keyring *ring, uint32_t *id);

void keyring_wipe(struct keyring *ring);

#endif
