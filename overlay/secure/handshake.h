/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * handshake - the authenticated key exchange that gives a joining or re-keying node its keys
 *
 * Four messages over a stream, between an initiator without a valid frame key and a responder
 * that is a member:
 *
 *  1  initiation          mode, token id, expiry, ephemeral key
 *  2  responder's proof   ephemeral key, { who, admission, signature }
 *  3  initiator's proof   { who, admission if it has one, signature }
 *  4  credentials         { admission, keyring, frame keys }
 *
 * In a cluster with a tunnel, two more follow:
 *
 *  5  initiator's extension   { any data }
 *  6  responder's extension   { any data }
 *
 * The parts in braces are encrypted.  Their keys are derived from the X25519 of the two ephemeral
 * keys and, when joining, from the token's secret.  Each signature covers all messages so far and
 * the signer.  The initiator accepts only a certificate (admission) and a keyring version that are
 * signed by the cluster's key, which it knows from the token or from its own disk.
 *
 *  joining    with a token, without an admission; the responder is an admitter
 *  re-keying  with an admission, after a missed key rotation; any member responds
 *
 * A responder that stops sends the reason in a refusal of HANDSHAKE_REFUSAL_LEN bytes, which is
 * not authenticated.
 *
 * Message 1: version (1 byte), mode (1), whether the initiator knows that the cluster has a tunnel
 * (1), 0 (1), token id and expiry or zeros (12), ephemeral key (32).
 * In braces, 224 bytes: public key (32), name with zeros (64), admission (64), signature (64) over
 * the side, h, the other node's key (zeros in message 2) and the 160 bytes before.
 * Message 4: admission (64), keyring version (144), bits that say which keys follow (1), keys
 * (128).
 *
 * h is the hash of all messages so far, beginning with the cluster's key.  k is BLAKE2b with the
 * token's secret, or zeros, as its key, of the X25519 of the ephemeral keys, and h.  Message n is
 * encrypted by XChaCha20-Poly1305 with the key KDF(k, n), a nonce of zeros, as each key is used
 * once, and h as associated data.
 *
 * Why this is safe: docs/internals/gossip-security.md.  The construction is SIGMA-I with an additional
 * secret.
 *
 * Source: H. Krawczyk, SIGMA: the SIGn-and-MAc approach (CRYPTO 2003), section 5.
 */
#ifndef OVERLAY_HANDSHAKE_H
#define OVERLAY_HANDSHAKE_H

#include "overlay/secure/keyring.h"
#include "overlay/secure/join-token.h"

#define HANDSHAKE_VERSION	      1
#define HANDSHAKE_INITIATION_LEN      48
#define HANDSHAKE_RESPONDER_PROOF_LEN 272
#define HANDSHAKE_INITIATOR_PROOF_LEN 240
#define HANDSHAKE_CREDENTIALS_LEN     353
#define HANDSHAKE_REFUSAL_LEN	      2
#define HANDSHAKE_MAX		      HANDSHAKE_CREDENTIALS_LEN
#define HANDSHAKE_SEED_LEN	      32
#define HANDSHAKE_EXTENSION_OVERHEAD  16 /* bytes that encryption adds to an extension */

enum handshake_mode {
	HANDSHAKE_JOIN = 1,
	HANDSHAKE_REKEY = 2,
};

enum handshake_refusal {
	REFUSED_VERSION = 1,
	REFUSED_NO_ADMITTER = 2,
	REFUSED_EXPIRED = 3,
	REFUSED_REVOKED = 4,
	REFUSED_PROOF = 5, /* invalid secret, signature or admission */
	REFUSED_NAME = 6,  /* taken by a member with another key */
	REFUSED_FORGOTTEN = 7,
	REFUSED_FAMILY = 8,    /* an overlay uses either IPv4 or IPv6 for its packets */
	REFUSED_ELSEWHERE = 9, /* re-keying: a member with this key is alive at another address */
};

/*
 * What a side does next.  Each side passes through its states from top to bottom.  It returns to
 * HANDSHAKE_IDLE after its last step, which without a tunnel is that of the credentials, and after
 * a refusal, or an invalid initiation, proof or credentials.
 *
 *	initiator		responder
 *	IDLE			IDLE
 *	AWAIT_RESPONDER_PROOF	AWAIT_INITIATOR_PROOF
 *	AWAIT_CREDENTIALS	SEND_CREDENTIALS
 *	SEND_EXTENSION		AWAIT_EXTENSION
 *	AWAIT_EXTENSION		SEND_EXTENSION
 */
enum handshake_state {
	HANDSHAKE_IDLE,			 /* next: handshake_start() or handshake_respond() */
	HANDSHAKE_AWAIT_RESPONDER_PROOF, /* handshake_prove_identity() */
	HANDSHAKE_AWAIT_INITIATOR_PROOF, /* handshake_verify_initiator() */
	HANDSHAKE_SEND_CREDENTIALS,	 /* handshake_send_credentials() */
	HANDSHAKE_AWAIT_CREDENTIALS,	 /* handshake_finish() */
	HANDSHAKE_SEND_EXTENSION,	 /* handshake_encrypt_extension() */
	HANDSHAKE_AWAIT_EXTENSION,	 /* handshake_decrypt_extension() */
};

/* This node.  All pointers are borrowed for the call. */
struct handshake_self {
	const struct identity *identity;
	const char *name;			 /* valid (certificate.h) */
	const uint8_t *certificate;		 /* NODE_SIG_LEN bytes; NULL before joining */
	const uint8_t *cluster_public_key;	 /* NODE_KEY_LEN bytes */
	const struct identity *cluster_identity; /* of an admitter, else NULL */
	bool has_cluster_tunnel; /* the cluster has a tunnel: the extensions follow */
};

/* One handshake, on either side.  Always end it with handshake_wipe(). */
struct handshake {
	enum handshake_state state;
	uint8_t mode; /* enum handshake_mode */
	bool is_initiator;
	uint8_t refusal; /* initiator: the enum handshake_refusal that it received, or 0 */
	uint8_t transcript[32];
	uint8_t secret[32]; /* of the ephemeral key, then the shared secret */
	uint8_t psk[TOKEN_SECRET_LEN];
	uint8_t token_id[TOKEN_ID_LEN]; /* responder: of a join */
	uint8_t cluster_public_key[NODE_KEY_LEN];
	uint8_t peer_key[NODE_KEY_LEN];	   /* after its proof */
	char peer_name[NODE_NAME_MAX + 1]; /* after its proof */
	uint8_t peer_certificate[NODE_SIG_LEN];
};

/**
 * handshake_start() - initiator: initiation out
 * @self:	this node
 * @token:	for joining; NULL to re-key
 * @seed:	random, used for nothing else
 */
void handshake_start(struct handshake *h, const struct handshake_self *self,
		     const struct token *token, const uint8_t seed[HANDSHAKE_SEED_LEN],
		     uint8_t out[HANDSHAKE_INITIATION_LEN]);

/**
 * handshake_respond() - responder: initiation in, own proof out
 * @now_s:	seconds since 1970
 * @seed:	random, used for nothing else
 *
 * Return: 0, or (handshake_refusal_from_errno() has the refusal for each)
 *   -EBADMSG, -EPROTONOSUPPORT, the latter also if the initiator lacks tunnel support
 *   -EOPNOTSUPP	a join, but this node is not an admitter
 *   -EKEYEXPIRED	the token has expired
 */
int handshake_respond(struct handshake *h, const struct handshake_self *self, const uint8_t *msg,
		      size_t len, uint64_t now_s, const uint8_t seed[HANDSHAKE_SEED_LEN],
		      uint8_t out[HANDSHAKE_RESPONDER_PROOF_LEN], struct err *e);

/**
 * handshake_prove_identity() - initiator: responder's proof in, own proof out
 *
 * Return: 0, or
 *   -EKEYREJECTED	the responder lacks the token's secret, or is not in its cluster
 *   -ECONNREFUSED	refused; @e has the reason
 *   -EBADMSG	not a responder's proof
 */
int handshake_prove_identity(struct handshake *h, const struct handshake_self *self,
			     const uint8_t *msg, size_t len,
			     uint8_t out[HANDSHAKE_INITIATOR_PROOF_LEN], struct err *e);

/**
 * handshake_verify_initiator() - responder: initiator's proof in
 *
 * On success peer_key and peer_name identify the node that handshake_send_credentials() would admit.  The
 * caller must check that the token was not revoked, that the name is free, and that the node was
 * not forgotten.
 *
 * Return: 0, -EBADMSG, or -EKEYREJECTED: the initiator does not know the token's secret, or its
 * identity is not proved.
 */
int handshake_verify_initiator(struct handshake *h, const struct handshake_self *self,
			       const uint8_t *msg, size_t len, struct err *e);

/**
 * handshake_send_credentials() - responder: credentials out
 * @ring:	all its keys are sent
 */
void handshake_send_credentials(struct handshake *h, const struct handshake_self *self,
				const struct keyring *ring, uint8_t out[HANDSHAKE_CREDENTIALS_LEN]);

/**
 * handshake_finish() - initiator: credentials in
 * @certificate:	the cluster's signature for this node, checked
 * @ring:	empty when joining; the present one when re-keying
 *
 * Return: the number of listed keys that are still missing, or
 *   -EKEYREJECTED	the cluster did not sign the certificate or the keyring version
 *   -ESTALE	the responder has an older keyring version than @ring
 *   -ECONNREFUSED, -EBADMSG
 */
int handshake_finish(struct handshake *h, const struct handshake_self *self, const uint8_t *msg,
		     size_t len, uint8_t certificate[NODE_SIG_LEN], struct keyring *ring,
		     struct err *e);

/*
 * handshake_encrypt_extension(), handshake_decrypt_extension() - an extension, of any content
 * @out: @len + HANDSHAKE_EXTENSION_OVERHEAD bytes
 * @ret: @len - HANDSHAKE_EXTENSION_OVERHEAD bytes
 *
 * Return: 0, or -EBADMSG: the message is out of sequence, or fails authentication.
 */
int handshake_encrypt_extension(struct handshake *h, const uint8_t *content, size_t len,
				uint8_t *out);
int handshake_decrypt_extension(struct handshake *h, const uint8_t *msg, size_t len, uint8_t *ret);

/* Make a refusal, which ends the handshake. */
void handshake_refuse(struct handshake *h, enum handshake_refusal why,
		      uint8_t out[HANDSHAKE_REFUSAL_LEN]);

/* The refusal for an error of handshake_respond() or handshake_verify_initiator(). */
enum handshake_refusal handshake_refusal_from_errno(int r);

void handshake_wipe(struct handshake *h);

#endif
