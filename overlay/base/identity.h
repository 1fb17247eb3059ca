/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * identity - the key pair of a node or of the cluster
 *
 * One Ed25519 key pair signs, and its X25519 form decrypts secrets sent to its owner.  A profile
 * therefore needs only one key, and any node that can verify a member's signatures can also send it
 * a secret.  Both uses share the secret scalar; such joint use is proved secure for a KEM of this
 * form.  The cluster's key pair only signs; token secrets are derived from it with keyed BLAKE2b.
 *
 * Signatures are Ed25519ph (RFC 8032, section 5.1) over a prefix that names the purpose, followed
 * by the message, so a signature made for one purpose is invalid for another.
 *
 * Call libsodium's sodium_init() first.
 *
 * Source: E. Thormarker, On using the same key pair for Ed25519 and an X25519 based KEM, 2021.
 */
#ifndef OVERLAY_IDENTITY_H
#define OVERLAY_IDENTITY_H

#include <stddef.h>

#include "overlay/base/node-id.h"

#define IDENTITY_SEED_LEN   32 /* random; the key pair is derived from it */
#define IDENTITY_SECRET_LEN 64 /* libsodium's form of an Ed25519 secret key */
#define SEAL_OVERHEAD	    48 /* bytes that encryption adds: a public key and a tag */
#define SEAL_MAX	    64 /* maximum plaintext of a sealed box */

/* The purpose of a signature.  These values are signed, so they must not change. */
enum sign_purpose {
	SIGN_GOSSIP = 1,	  /* by the gossip core: profiles, rows, grants, definitions */
	SIGN_ADMISSION = 2,	  /* by the cluster: a node's key and name */
	SIGN_KEYRING_VERSION = 3, /* by the cluster: the frame keys in use */
	SIGN_HANDSHAKE = 4,	  /* by a node: the messages of this handshake */
	SIGN_READMISSION = 5,	  /* by the cluster: a forgotten node's ID and generation */
};

struct identity {
	struct node_id id;		  /* of @public_key */
	uint8_t public_key[NODE_KEY_LEN]; /* Ed25519 public key */
	uint8_t secret[IDENTITY_SECRET_LEN];
};

/**
 * identity_init() - derive the identity from a seed
 * @ret:	for identity_wipe()
 * @seed:	random; store it and keep it secret
 */
void identity_init(struct identity *ret, const uint8_t seed[IDENTITY_SEED_LEN]);
void identity_wipe(struct identity *identity);

/* Whether @key derives from an all-zero seed, which makes its secret key public knowledge. */
bool identity_has_zero_seed(const uint8_t key[NODE_KEY_LEN]);

/* Sign @msg for @purpose. */
void identity_sign(const struct identity *identity, enum sign_purpose purpose, const void *msg,
		   size_t len, uint8_t sig[NODE_SIG_LEN]);

/* Whether @sig is a valid signature of @msg by @key for @purpose. */
bool identity_verify(const uint8_t key[NODE_KEY_LEN], enum sign_purpose purpose, const void *msg,
		     size_t len, const uint8_t sig[NODE_SIG_LEN]);

/**
 * identity_encrypt_secret() - encrypt a short secret for the owner of a key
 * @to:		Ed25519 public key of the receiver
 * @seed:	32 random bytes, used for nothing else
 * @plain:	at most SEAL_MAX bytes
 * @sealed:	@len + SEAL_OVERHEAD bytes, in the form of crypto_box_seal()
 *
 * The sender is not authenticated: the receiver must check the content by other means
 * (overlay/secure/keyring.h).
 *
 * Return: 0, or -EKEYREJECTED if @to is not a usable public key.
 */
int identity_encrypt_secret(const uint8_t to[NODE_KEY_LEN], const uint8_t seed[32],
			    const void *plain, size_t len, uint8_t *sealed);

/**
 * identity_decrypt_secret() - decrypt a secret that was encrypted for @identity
 * @plain:	@len - SEAL_OVERHEAD bytes, untouched on failure
 *
 * Return: 0, or -EBADMSG: damaged, cut, or encrypted for another key.
 */
int identity_decrypt_secret(const struct identity *identity, const uint8_t *sealed, size_t len,
			    void *plain);

#endif
