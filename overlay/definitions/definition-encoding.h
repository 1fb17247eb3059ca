/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * definition-encoding - encoding and signatures of a definition and of its removal (tombstone)
 *
 * Both contain the signer's key and membership certificate, so they can be verified without other
 * data, even after the signer has left.  The signature covers a hash with a domain-separation
 * prefix.  The first half of a definition's hash is its id.
 */
#ifndef OVERLAY_DEFINITION_ENCODING_H
#define OVERLAY_DEFINITION_ENCODING_H

#include "overlay/definitions/definitions.h"

#define DEFINITION_NEVER      UINT64_MAX /* does not expire */
#define DEFINITION_DIGEST_LEN 32
#define DEFINITION_SIGNED_MAX (DEFINITION_BODY_MAX + 400) /* bytes of a signed definition */
#define REMOVAL_SIGNED_MAX    320

struct gossip_self;

/* A definition with its signed encoding; immutable. */
struct signed_definition {
	struct definition def; /* @def.removed and @def.holds_name are set by the table */
	uint64_t expires_at_s; /* seconds since 1970, or DEFINITION_NEVER */
	uint16_t len;	       /* of the signed bytes */
	uint8_t bytes[];       /* the signed bytes, as sent and stored; then the body */
};

/* The signed tombstone of a definition; immutable. */
struct removal {
	struct definition_id id; /* of the removed definition */
	struct node_id remover;
	uint64_t expires_at_s;
	uint16_t len;
	uint8_t bytes[]; /* the signed bytes */
};

/* The signer and its signature. */
struct proof {
	uint8_t signer_key[NODE_KEY_LEN];
	char signer_name[NODE_NAME_MAX + 1];
	uint8_t certificate[NODE_SIG_LEN];
	uint8_t digest[DEFINITION_DIGEST_LEN];
	uint8_t signature[NODE_SIG_LEN];
};

/* Return: 0; -EKEYREJECTED: invalid signature; -EPERM: the signer was never admitted. */
int signer_proof_verify(const struct env *env, const struct proof *p);

/**
 * definition_validate() - check a name and the length of a body for a kind
 * @name:	"" for none
 *
 * Return: 0, -EMSGSIZE or -EINVAL.
 */
int definition_validate(uint8_t kind, const char *name, size_t body_len, struct err *e);

/*
 * Whether definitions of this kind cannot be removed: keyring versions and token revocations.
 * Otherwise a member could undo a revocation that was aimed at it.
 */
bool definition_is_irremovable(uint8_t kind);

/* Whether definitions of this kind have names.  A name resolves to one definition. */
bool definition_has_name(uint8_t kind);

/**
 * definition_sign() - sign a definition
 * @env:	sign(), random()
 * @self:	the signer
 * @def:		kind, name, created and body, checked by definition_validate()
 *
 * Return: a new definition for free().
 */
struct signed_definition *definition_sign(const struct env *env, const struct gossip_self *self,
					  const struct definition *def);

/**
 * definition_parse() - decode a received definition
 * @proof:	for signer_proof_verify(), which takes longer and is not called here
 * @ret:	for free()
 *
 * Return: 0; -EBADMSG: not a definition, or a field is out of range.
 */
int definition_parse(const uint8_t *bytes, size_t len, struct proof *proof,
		     struct signed_definition **ret);

/*
 * Sign and parse a removal, like the functions for a definition.  @now_s: seconds since 1970, or 0
 * if unknown.
 */
struct removal *definition_removal_sign(const struct env *env, const struct gossip_self *self,
					const struct definition_id *id, uint64_t now_s);
int definition_removal_parse(const uint8_t *bytes, size_t len, struct proof *proof,
			     struct removal **ret);

#endif
