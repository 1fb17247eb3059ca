/* SPDX-License-Identifier: GPL-2.0-or-later */
/* handshake - the authenticated key exchange by which a node joins or re-keys */
#include "overlay/secure/handshake.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>

#include "lib/base/err.h"
#include "overlay/secure/certificate.h"
#include "overlay/base/bytes.h"

#define TAG_LEN crypto_aead_xchacha20poly1305_ietf_ABYTES
#define DH_LEN	crypto_scalarmult_BYTES

/* The numbers are part of the wire format: each message's key is derived from its number. */
enum handshake_message {
	MESSAGE_INITIATION = 1,
	MESSAGE_RESPONDER_PROOF = 2,
	MESSAGE_INITIATOR_PROOF = 3,
	MESSAGE_CREDENTIALS = 4,
	MESSAGE_INITIATOR_EXTENSION = 5,
	MESSAGE_RESPONDER_EXTENSION = 6,
};

/* The initiation. */
#define AT_VERSION   0
#define AT_MODE	     1
#define AT_TUNNEL    2 /* 1: the initiator knows that the cluster has a tunnel */
#define AT_TOKEN_ID  4
#define AT_EXPIRES   12
#define AT_EPHEMERAL 16

/* A proof; the name is padded with zeros. */
#define AT_NAME	     NODE_KEY_LEN
#define AT_ADMISSION (AT_NAME + NODE_NAME_MAX + 1)
#define AT_SIGNATURE (AT_ADMISSION + NODE_SIG_LEN)
#define PROOF_LEN    (AT_SIGNATURE + NODE_SIG_LEN)

/* The credentials. */
#define AT_KEYRING	NODE_SIG_LEN
#define AT_HELD		(AT_KEYRING + KEYRING_VERSION_LEN)
#define AT_KEYS		(AT_HELD + 1)
#define CREDENTIALS_LEN (AT_KEYS + KEYRING_MAX * FRAME_KEY_LEN)

static_assert(AT_EPHEMERAL + DH_LEN == HANDSHAKE_INITIATION_LEN, "initiation");
static_assert(DH_LEN + PROOF_LEN + TAG_LEN == HANDSHAKE_RESPONDER_PROOF_LEN, "responder's proof");
static_assert(PROOF_LEN + TAG_LEN == HANDSHAKE_INITIATOR_PROOF_LEN, "initiator's proof");
static_assert(CREDENTIALS_LEN + TAG_LEN == HANDSHAKE_CREDENTIALS_LEN, "credentials");
static_assert(TAG_LEN == HANDSHAKE_EXTENSION_OVERHEAD, "extensions");
static_assert(TOKEN_SECRET_LEN >= crypto_generichash_KEYBYTES_MIN, "a secret keys the hash");

/* ---- states -------------------------------------------------------------- */

/* Every step ends here.  Unless it @continues, the handshake is over: it never retries a message. */
static void advance_state(struct handshake *h, bool continues)
{
	static const enum handshake_state initiator_next[] = {
		[HANDSHAKE_IDLE] = HANDSHAKE_AWAIT_RESPONDER_PROOF,
		[HANDSHAKE_AWAIT_RESPONDER_PROOF] = HANDSHAKE_AWAIT_CREDENTIALS,
		[HANDSHAKE_AWAIT_CREDENTIALS] = HANDSHAKE_SEND_EXTENSION,
		[HANDSHAKE_SEND_EXTENSION] = HANDSHAKE_AWAIT_EXTENSION,
		[HANDSHAKE_AWAIT_EXTENSION] = HANDSHAKE_IDLE,
	};
	static const enum handshake_state responder_next[] = {
		[HANDSHAKE_IDLE] = HANDSHAKE_AWAIT_INITIATOR_PROOF,
		[HANDSHAKE_AWAIT_INITIATOR_PROOF] = HANDSHAKE_SEND_CREDENTIALS,
		[HANDSHAKE_SEND_CREDENTIALS] = HANDSHAKE_AWAIT_EXTENSION,
		[HANDSHAKE_AWAIT_EXTENSION] = HANDSHAKE_SEND_EXTENSION,
		[HANDSHAKE_SEND_EXTENSION] = HANDSHAKE_IDLE,
	};
	const enum handshake_state *next = h->is_initiator ? initiator_next : responder_next;

	h->state = continues ? next[h->state] : HANDSHAKE_IDLE;
}

static int report_unexpected_message(enum handshake_message message, struct err *e)
{
	return err_sys(e, EBADMSG, "handshake: unexpected message %u", message);
}

/* ---- transcript and keys ------------------------------------------------- */

static void hash_into_transcript(struct handshake *h, const void *signed_data, size_t len)
{
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof(h->transcript));
	crypto_generichash_update(&state, h->transcript, sizeof(h->transcript));
	crypto_generichash_update(&state, signed_data, len);
	crypto_generichash_final(&state, h->transcript, sizeof(h->transcript));
}

static void init_handshake_state(struct handshake *h, bool initiator,
				 const struct handshake_self *self)
{
	static const uint8_t protocol[32] = "heddle handshake 1";

	memset(h, 0, sizeof(*h));
	h->is_initiator = initiator;
	memcpy(h->cluster_public_key, self->cluster_public_key, NODE_KEY_LEN);
	memcpy(h->transcript, protocol, sizeof(protocol));
	hash_into_transcript(h, self->cluster_public_key, NODE_KEY_LEN);
}

/* Create a key pair for this handshake; the secret key stays in @h. */
static void generate_ephemeral_key(struct handshake *h, const uint8_t seed[HANDSHAKE_SEED_LEN],
				   uint8_t key[DH_LEN])
{
	crypto_box_seed_keypair(key, h->secret, seed);
}

/* Derive the shared secret.  It replaces the ephemeral key in h->secret. */
static int derive_shared_secret(struct handshake *h, const uint8_t peer_key[DH_LEN])
{
	crypto_generichash_state state;
	uint8_t shared[DH_LEN];

	/* It rejects points of small order, whose shared secret is always zero. */
	if (crypto_scalarmult(shared, h->secret, peer_key) != 0)
		return -EKEYREJECTED;

	crypto_generichash_init(&state, h->psk, sizeof(h->psk), sizeof(h->secret));
	crypto_generichash_update(&state, shared, sizeof(shared));
	crypto_generichash_update(&state, h->transcript, sizeof(h->transcript));
	crypto_generichash_final(&state, h->secret, sizeof(h->secret));
	sodium_memzero(shared, sizeof(shared));
	sodium_memzero(&state, sizeof(state));
	sodium_memzero(h->psk, sizeof(h->psk));

	return 0;
}

/* Each message has its own key, used once, so the nonce may be zeros. */
static const uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES];

static void derive_handshake_message_key(const struct handshake *h, enum handshake_message message,
					 uint8_t key[FRAME_KEY_LEN])
{
	crypto_kdf_derive_from_key(key, FRAME_KEY_LEN, message, "hdshake1", h->secret);
}

static void encrypt_handshake_message(struct handshake *h, enum handshake_message message,
				      const uint8_t *plain, size_t len, uint8_t *out)
{
	uint8_t key[FRAME_KEY_LEN];

	derive_handshake_message_key(h, message, key);
	crypto_aead_xchacha20poly1305_ietf_encrypt(out, NULL, plain, len, h->transcript,
						   sizeof(h->transcript), NULL, nonce, key);
	sodium_memzero(key, sizeof(key));
	hash_into_transcript(h, out, len + TAG_LEN);
}

static int decrypt_handshake_message(struct handshake *h, enum handshake_message message,
				     const uint8_t *sealed, size_t len, uint8_t *plain)
{
	uint8_t key[FRAME_KEY_LEN];
	int r;

	derive_handshake_message_key(h, message, key);
	r = crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, sealed, len,
						       h->transcript, sizeof(h->transcript), nonce,
						       key);
	sodium_memzero(key, sizeof(key));
	if (r != 0)
		return -EKEYREJECTED;
	hash_into_transcript(h, sealed, len);

	return 0;
}

/* ---- proofs -------------------------------------------------------------- */

/* The signed data: all messages so far, the side, the receiver and the signer. */
struct handshake_statement {
	uint8_t signer_is_initiator;
	uint8_t transcript[32];
	uint8_t receiver_key[NODE_KEY_LEN];
	uint8_t signer[AT_SIGNATURE];
};

static void sign_identity_proof(const struct handshake *h, const struct handshake_self *self,
				const uint8_t transcript[32], uint8_t ret[PROOF_LEN])
{
	struct handshake_statement signed_data = { .signer_is_initiator = h->is_initiator };

	memset(ret, 0, PROOF_LEN);
	memcpy(ret, self->identity->public_key, NODE_KEY_LEN);
	memcpy(ret + AT_NAME, self->name, strlen(self->name));
	if (self->certificate)
		memcpy(ret + AT_ADMISSION, self->certificate, NODE_SIG_LEN);
	memcpy(signed_data.transcript, transcript, sizeof(signed_data.transcript));
	memcpy(signed_data.receiver_key, h->peer_key, NODE_KEY_LEN);
	memcpy(signed_data.signer, ret, AT_SIGNATURE);
	identity_sign(self->identity, SIGN_HANDSHAKE, &signed_data, sizeof(signed_data),
		      ret + AT_SIGNATURE);
}

/* @own_key: this node's key, or zeros if the peer did not know it when it signed. */
static int verify_identity_proof(struct handshake *h, const uint8_t proof[PROOF_LEN],
				 const uint8_t transcript[32], const uint8_t own_key[NODE_KEY_LEN],
				 bool needs_certificate)
{
	struct handshake_statement signed_data = { .signer_is_initiator = !h->is_initiator };
	char name[NODE_NAME_MAX + 1];

	memcpy(signed_data.transcript, transcript, sizeof(signed_data.transcript));
	memcpy(signed_data.receiver_key, own_key, NODE_KEY_LEN);
	memcpy(signed_data.signer, proof, AT_SIGNATURE);
	memcpy(name, proof + AT_NAME, sizeof(name));
	name[NODE_NAME_MAX] = '\0';
	if (!certificate_name_is_valid(name) ||
	    !identity_verify(proof, SIGN_HANDSHAKE, &signed_data, sizeof(signed_data),
			     proof + AT_SIGNATURE) ||
	    (needs_certificate && !certificate_verify_membership(h->cluster_public_key, proof, name,
								 proof + AT_ADMISSION)))
		return -EKEYREJECTED;

	memcpy(h->peer_key, proof, NODE_KEY_LEN);
	memcpy(h->peer_name, name, sizeof(name));
	memcpy(h->peer_certificate, proof + AT_ADMISSION, NODE_SIG_LEN);

	return 0;
}

/* ---- refusals ------------------------------------------------------------ */

void handshake_refuse(struct handshake *h, enum handshake_refusal why,
		      uint8_t out[HANDSHAKE_REFUSAL_LEN])
{
	out[0] = HANDSHAKE_VERSION;
	out[1] = (uint8_t)why;
	advance_state(h, false);
}

enum handshake_refusal handshake_refusal_from_errno(int r)
{
	switch (r) {
	case -EPROTONOSUPPORT:
		return REFUSED_VERSION;
	case -EOPNOTSUPP:
		return REFUSED_NO_ADMITTER;
	case -EKEYEXPIRED:
		return REFUSED_EXPIRED;
	default:
		return REFUSED_PROOF;
	}
}

/* ---- the steps ----------------------------------------------------------- */

void handshake_start(struct handshake *h, const struct handshake_self *self,
		     const struct token *token, const uint8_t seed[HANDSHAKE_SEED_LEN],
		     uint8_t out[HANDSHAKE_INITIATION_LEN])
{
	init_handshake_state(h, true, self);
	h->mode = token ? HANDSHAKE_JOIN : HANDSHAKE_REKEY;

	memset(out, 0, HANDSHAKE_INITIATION_LEN);
	out[AT_VERSION] = HANDSHAKE_VERSION;
	out[AT_MODE] = h->mode;
	out[AT_TUNNEL] = self->has_cluster_tunnel;
	if (token) {
		memcpy(out + AT_TOKEN_ID, token->id, TOKEN_ID_LEN);
		put_le32(out + AT_EXPIRES, token->expires_at_s);
		memcpy(h->psk, token->secret, TOKEN_SECRET_LEN);
	}
	generate_ephemeral_key(h, seed, out + AT_EPHEMERAL);
	hash_into_transcript(h, out, HANDSHAKE_INITIATION_LEN);
	advance_state(h, true);
}

static int parse_initiation(struct handshake *h, const struct handshake_self *self,
			    const uint8_t *msg, size_t len, uint64_t now_s, struct err *e)
{
	if (len < HANDSHAKE_INITIATION_LEN)
		return err_sys(e, EBADMSG, "handshake: message 1 has %zu bytes, not %d", len,
			       HANDSHAKE_INITIATION_LEN);
	if (msg[AT_VERSION] < 1 || msg[AT_VERSION] > HANDSHAKE_VERSION + 1)
		return err_sys(e, EPROTONOSUPPORT,
			       "handshake: the peer's protocol version %u is incompatible with "
			       "version %d: upgrade the older side",
			       msg[AT_VERSION], HANDSHAKE_VERSION);
	if (self->has_cluster_tunnel && !msg[AT_TUNNEL])
		return err_sys(e, EPROTONOSUPPORT,
			       "handshake: this cluster has a tunnel, which the peer's release "
			       "does not support: upgrade the peer");
	h->mode = msg[AT_MODE];
	if (h->mode == HANDSHAKE_REKEY)
		return 0;
	if (h->mode != HANDSHAKE_JOIN)
		return err_sys(e, EBADMSG, "handshake: unknown mode %u", h->mode);
	if (!self->cluster_identity)
		return err_sys(e, EOPNOTSUPP,
			       "handshake: this node does not hold the cluster's key: use the "
			       "address of a node that does");

	memcpy(h->token_id, msg + AT_TOKEN_ID, TOKEN_ID_LEN);

	return token_get_unexpired_secret(self->cluster_identity, h->token_id,
					  get_le32(msg + AT_EXPIRES), now_s, h->psk, e);
}

int handshake_respond(struct handshake *h, const struct handshake_self *self, const uint8_t *msg,
		      size_t len, uint64_t now_s, const uint8_t seed[HANDSHAKE_SEED_LEN],
		      uint8_t out[HANDSHAKE_RESPONDER_PROOF_LEN], struct err *e)
{
	uint8_t proof[PROOF_LEN];
	int r;

	assert(self->certificate);
	init_handshake_state(h, false, self);
	r = parse_initiation(h, self, msg, len, now_s, e);
	if (r < 0)
		return r;

	hash_into_transcript(h, msg, len);
	generate_ephemeral_key(h, seed, out);
	hash_into_transcript(h, out, DH_LEN);
	if (derive_shared_secret(h, msg + AT_EPHEMERAL) < 0)
		return err_sys(e, EBADMSG, "handshake: message 1 has no X25519 key");
	sign_identity_proof(h, self, h->transcript, proof);
	encrypt_handshake_message(h, MESSAGE_RESPONDER_PROOF, proof, PROOF_LEN, out + DH_LEN);
	advance_state(h, true);

	return 0;
}

/* Check that a message has the right length, or report the peer's refusal. */
static int check_message_length(struct handshake *h, enum handshake_message message, size_t want,
				const uint8_t *msg, size_t len, struct err *e)
{
	if (h->is_initiator && len == HANDSHAKE_REFUSAL_LEN) {
		uint8_t why = msg[1];
		static const struct err_text text[] = {
			[REFUSED_VERSION] = { "its protocol version is incompatible",
					      "upgrade the older side" },
			[REFUSED_NO_ADMITTER] = { "it does not hold the cluster's key",
						  "use the address of a node that does" },
			[REFUSED_EXPIRED] = { "the token has expired according to its clock",
					      "ask for a new one" },
			[REFUSED_REVOKED] = { "the token was revoked", "ask for a new one" },
			[REFUSED_PROOF] = { "the token is invalid or belongs to another cluster" },
			[REFUSED_NAME] = { "another member has this node's name",
					   "choose another (heddle cluster join --name, or name in "
					   "netd.conf and a restart of netd), or forget that "
					   "member if this node replaces it. If that member has "
					   "just left or been forgotten, retry in a few seconds" },
			[REFUSED_FORGOTTEN] = { "this node has left, or was forgotten",
						"join again with a token" },
			[REFUSED_FAMILY] = { "its nodes have addresses of the other family, IPv4 "
					     "or IPv6, and all nodes must use the same family",
					     "join through an address of that family, or set "
					     "advertise in the first node's netd.conf and restart "
					     "its netd before any node joins" },
		};
		int r;

		h->refusal = why;
		if (why == REFUSED_ELSEWHERE) {
			r = err_msg(e, EADDRINUSE,
				    "the other side refused (unverified): a member with this "
				    "node's key is alive at another address: one is a copy of the "
				    "other's disk");
			return err_advise(e, r, "; ", "stop one of them");
		}
		r = err_msg(e, ECONNREFUSED, "the other side refused (unverified)");
		if (why < sizeof(text) / sizeof(text[0]) && err_text_is_set(text[why]))
			return err_append_text(e, r, text[why]);

		return err_append_text(e, r, (struct err_text){ "an unknown reason" });
	}
	if (len != want)
		return err_sys(e, EBADMSG, "handshake: message %u has %zu bytes, not %zu", message,
			       len, want);

	return 0;
}

static int verify_responder_proof(struct handshake *h, const uint8_t *msg, size_t len,
				  struct err *e)
{
	static const uint8_t no_key[NODE_KEY_LEN];
	uint8_t proof[PROOF_LEN], signed_data[32];
	int r = check_message_length(h, MESSAGE_RESPONDER_PROOF, HANDSHAKE_RESPONDER_PROOF_LEN, msg,
				     len, e);

	if (r < 0)
		return r;

	hash_into_transcript(h, msg, DH_LEN);
	memcpy(signed_data, h->transcript, sizeof(signed_data));
	if (derive_shared_secret(h, msg) < 0 ||
	    decrypt_handshake_message(h, MESSAGE_RESPONDER_PROOF, msg + DH_LEN, len - DH_LEN,
				      proof) < 0) {
		const char *why =
			h->mode == HANDSHAKE_JOIN
				? "the node at this address does not have the token's secret: it "
				  "belongs to another cluster, or the address is wrong"
				: "message 2 was corrupted in transit";

		return err_sys(e, EKEYREJECTED, "handshake: %s", why);
	}
	if (verify_identity_proof(h, proof, signed_data, no_key, true) < 0)
		return err_sys(e, EKEYREJECTED,
			       "handshake: the node at this address is not a member of the "
			       "expected cluster: check the address");

	return 0;
}

int handshake_prove_identity(struct handshake *h, const struct handshake_self *self,
			     const uint8_t *msg, size_t len,
			     uint8_t out[HANDSHAKE_INITIATOR_PROOF_LEN], struct err *e)
{
	uint8_t proof[PROOF_LEN];
	int r;

	if (h->state != HANDSHAKE_AWAIT_RESPONDER_PROOF)
		return report_unexpected_message(MESSAGE_RESPONDER_PROOF, e);
	r = verify_responder_proof(h, msg, len, e);
	if (r == 0) {
		sign_identity_proof(h, self, h->transcript, proof);
		encrypt_handshake_message(h, MESSAGE_INITIATOR_PROOF, proof, PROOF_LEN, out);
	}
	advance_state(h, r == 0);

	return r;
}

static int verify_initiator_proof(struct handshake *h, const struct handshake_self *self,
				  const uint8_t *msg, size_t len, struct err *e)
{
	uint8_t proof[PROOF_LEN], signed_data[32];
	int r = check_message_length(h, MESSAGE_INITIATOR_PROOF, HANDSHAKE_INITIATOR_PROOF_LEN, msg,
				     len, e);

	if (r < 0)
		return r;

	memcpy(signed_data, h->transcript, sizeof(signed_data));
	if (decrypt_handshake_message(h, MESSAGE_INITIATOR_PROOF, msg, len, proof) < 0) {
		const char *why = h->mode == HANDSHAKE_JOIN
					  ? "the node does not have the secret of its token"
					  : "message 3 was corrupted in transit";

		return err_sys(e, EKEYREJECTED, "handshake: %s", why);
	}
	if (verify_identity_proof(h, proof, signed_data, self->identity->public_key,
				  h->mode == HANDSHAKE_REKEY) < 0)
		return err_sys(e, EKEYREJECTED, "handshake: cannot verify the node's identity");

	return 0;
}

int handshake_verify_initiator(struct handshake *h, const struct handshake_self *self,
			       const uint8_t *msg, size_t len, struct err *e)
{
	int r;

	if (h->state != HANDSHAKE_AWAIT_INITIATOR_PROOF)
		return report_unexpected_message(MESSAGE_INITIATOR_PROOF, e);
	r = verify_initiator_proof(h, self, msg, len, e);
	advance_state(h, r == 0);

	return r;
}

void handshake_send_credentials(struct handshake *h, const struct handshake_self *self,
				const struct keyring *ring, uint8_t out[HANDSHAKE_CREDENTIALS_LEN])
{
	uint8_t credentials[CREDENTIALS_LEN] = { 0 };

	assert(h->state == HANDSHAKE_SEND_CREDENTIALS);
	if (h->mode == HANDSHAKE_JOIN)
		certificate_sign_membership(self->cluster_identity, h->peer_key, h->peer_name,
					    credentials);
	else
		memcpy(credentials, h->peer_certificate, NODE_SIG_LEN);
	keyring_version_encode(&ring->version, credentials + AT_KEYRING);
	for (unsigned int i = 0; i < ring->version.n_keys; i++) {
		credentials[AT_HELD] |= (uint8_t)(ring->has_key[i] << i);
		memcpy(credentials + AT_KEYS + i * FRAME_KEY_LEN, ring->key[i], FRAME_KEY_LEN);
	}
	encrypt_handshake_message(h, MESSAGE_CREDENTIALS, credentials, CREDENTIALS_LEN, out);
	sodium_memzero(credentials, sizeof(credentials));
	advance_state(h, self->has_cluster_tunnel);
}

static int install_received_frame_keys(const uint8_t credentials[CREDENTIALS_LEN],
				       const struct keyring_version *version, struct keyring *ring,
				       struct err *e)
{
	int missing = 0;

	/* The same keyring version may still bring keys that this node has lost. */
	if (keyring_apply_version(ring, version) < 0 &&
	    keyring_version_cmp(version, &ring->version) < 0)
		return err_sys(e, ESTALE,
			       "handshake: the peer has keyring version %llu, but this node "
			       "already has version %llu: "
			       "ask another member",
			       (unsigned long long)version->number,
			       (unsigned long long)ring->version.number);
	for (unsigned int i = 0; i < version->n_keys; i++)
		if (credentials[AT_HELD] & 1u << i)
			(void)keyring_install_key(ring, credentials + AT_KEYS + i * FRAME_KEY_LEN);
	for (unsigned int i = 0; i < version->n_keys; i++)
		missing += !ring->has_key[i];

	return missing;
}

static int verify_and_install_credentials(const struct handshake *h,
					  const struct handshake_self *self,
					  const uint8_t credentials[CREDENTIALS_LEN],
					  uint8_t certificate[NODE_SIG_LEN], struct keyring *ring,
					  struct err *e)
{
	struct keyring_version version;
	int r;

	if (!certificate_verify_membership(h->cluster_public_key, self->identity->public_key,
					   self->name, credentials))
		return err_sys(
			e, EKEYREJECTED,
			"handshake: the membership certificate of %s is not signed by the cluster",
			self->name);
	if (keyring_version_parse(credentials + AT_KEYRING, KEYRING_VERSION_LEN,
				  h->cluster_public_key, &version) < 0)
		return err_sys(e, EKEYREJECTED,
			       "handshake: the keyring version is not signed by the cluster");
	r = install_received_frame_keys(credentials, &version, ring, e);
	if (r >= 0)
		memcpy(certificate, credentials, NODE_SIG_LEN);

	return r;
}

static int decrypt_credentials(struct handshake *h, const uint8_t *msg, size_t len,
			       uint8_t ret[CREDENTIALS_LEN], struct err *e)
{
	int r = check_message_length(h, MESSAGE_CREDENTIALS, HANDSHAKE_CREDENTIALS_LEN, msg, len,
				     e);

	if (r < 0)
		return r;
	if (decrypt_handshake_message(h, MESSAGE_CREDENTIALS, msg, len, ret) < 0)
		return err_sys(e, EKEYREJECTED, "handshake: message 4 was corrupted in transit");

	return 0;
}

int handshake_finish(struct handshake *h, const struct handshake_self *self, const uint8_t *msg,
		     size_t len, uint8_t certificate[NODE_SIG_LEN], struct keyring *ring,
		     struct err *e)
{
	uint8_t credentials[CREDENTIALS_LEN];
	int r;

	if (h->state != HANDSHAKE_AWAIT_CREDENTIALS)
		return report_unexpected_message(MESSAGE_CREDENTIALS, e);
	r = decrypt_credentials(h, msg, len, credentials, e);
	if (r == 0)
		r = verify_and_install_credentials(h, self, credentials, certificate, ring, e);
	sodium_memzero(credentials, sizeof(credentials));
	advance_state(h, r >= 0 && self->has_cluster_tunnel);

	return r;
}

/* ---- extensions ---------------------------------------------------------- */

int handshake_encrypt_extension(struct handshake *h, const uint8_t *content, size_t len,
				uint8_t *out)
{
	const enum handshake_message message = h->is_initiator ? MESSAGE_INITIATOR_EXTENSION
							       : MESSAGE_RESPONDER_EXTENSION;

	if (h->state != HANDSHAKE_SEND_EXTENSION)
		return -EBADMSG;
	encrypt_handshake_message(h, message, content, len, out);
	advance_state(h, true);

	return 0;
}

int handshake_decrypt_extension(struct handshake *h, const uint8_t *msg, size_t len, uint8_t *ret)
{
	const enum handshake_message message = h->is_initiator ? MESSAGE_RESPONDER_EXTENSION
							       : MESSAGE_INITIATOR_EXTENSION;

	if (h->state != HANDSHAKE_AWAIT_EXTENSION || len < TAG_LEN ||
	    decrypt_handshake_message(h, message, msg, len, ret) < 0)
		return -EBADMSG;
	advance_state(h, true);

	return 0;
}

void handshake_wipe(struct handshake *h)
{
	sodium_memzero(h, sizeof(*h));
}
