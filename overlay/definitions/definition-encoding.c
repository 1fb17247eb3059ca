/* SPDX-License-Identifier: GPL-2.0-or-later */
/* definition-encoding - format and signature of a definition and of its removal */
#include "overlay/definitions/definition-encoding.h"

#include <errno.h>
#include <stdlib.h>

#include <pb_decode.h>
#include <pb_encode.h>
#include <sodium.h>

#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "overlay/base/bytes.h"
#include "overlay/definitions/definition.pb.h"
#include "overlay/members/gossip-core.h"
#include "overlay/secure/keyring.h"
#include "overlay/secure/join-token.h"

static_assert(definition_Definition_size <=
		      sizeof(((definition_SignedDefinition *)0)->definition.bytes),
	      "the largest definition can be signed");
static_assert(definition_SignedDefinition_size <= DEFINITION_SIGNED_MAX, "and fits into its room");
static_assert(definition_Removal_size <= sizeof(((definition_SignedRemoval *)0)->removal.bytes),
	      "the largest removal can be signed");
static_assert(definition_SignedRemoval_size <= REMOVAL_SIGNED_MAX, "and fits into its room");
static_assert(DEFINITION_REVOKED_LEN == TOKEN_ID_LEN + 4, "the layout of a revocation");

static const uint8_t definition_prefix[] = "heddle definition 1";
static const uint8_t removal_prefix[] = "heddle removal 1";

/* ---- kinds ----------------------------------------------------------------- */

/* Rules for the known kinds; unknown ones have none. */
static const struct {
	bool unnamed, final;
	uint16_t body_len; /* 0: any */
} kinds[] = {
	[DEFINITION_KEY_ORDER] = { true, true, KEYRING_VERSION_LEN },
	[DEFINITION_REVOKED] = { true, true, DEFINITION_REVOKED_LEN },
	[DEFINITION_SERVICE] = { false, false, 0 },
	[DEFINITION_SERVICE_CHANGE] = { true, false, 0 },
	[DEFINITION_NETWORK_CHANGE] = { true, false, 0 },
	/* Not final, because the last release would apply a removal. */
	[DEFINITION_READMISSION] = { true, false, DEFINITION_READMISSION_LEN },
};

static_assert(sizeof(kinds) / sizeof(kinds[0]) == DEFINITION_KINDS, "every kind is there");

bool definition_has_name(uint8_t kind)
{
	return kind >= DEFINITION_KINDS || !kinds[kind].unnamed;
}

bool definition_is_irremovable(uint8_t kind)
{
	return kind < DEFINITION_KINDS && kinds[kind].final;
}

static bool is_ascii_alnum(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/* A definition of an unknown kind may have a name or none. */
static bool name_is_valid_for_kind(uint8_t kind, const char *name)
{
	const size_t len = strlen(name);

	if (len == 0)
		return kind >= DEFINITION_KINDS || !definition_has_name(kind);
	for (size_t i = 1; i < len; i++)
		if (!is_ascii_alnum(name[i]) && !strchr("_.-", name[i]))
			return false;

	return definition_has_name(kind) && len <= DEFINITION_NAME_MAX && is_ascii_alnum(name[0]);
}

int definition_validate(uint8_t kind, const char *name, size_t body_len, struct err *e)
{
	if (kind == 0)
		return err_sys(e, EINVAL, "definition: invalid kind 0");
	if (!name_is_valid_for_kind(kind, name)) {
		const char *rule =
			definition_has_name(kind)
				? "it must have 1 to 63 letters, digits, '_', '.' or '-', "
				  "and start with a letter or digit"
				: "this kind takes no name";

		return err_sys(e, EINVAL, "definition of kind %u: name '%s': %s", kind, name, rule);
	}
	if (body_len > DEFINITION_BODY_MAX)
		return err_sys(e, EMSGSIZE, "definition %s: %zu bytes exceed the limit of %d", name,
			       body_len, DEFINITION_BODY_MAX);
	if (kind < DEFINITION_KINDS && kinds[kind].body_len && kinds[kind].body_len != body_len)
		return err_sys(e, EINVAL, "definition of kind %u: %zu bytes, expected %u", kind,
			       body_len, kinds[kind].body_len);

	return 0;
}

/* ---- signatures ------------------------------------------------------------ */

static void hash_with_prefix(const uint8_t *prefix, size_t prefix_len, const uint8_t *bytes,
			     size_t len, uint8_t ret[DEFINITION_DIGEST_LEN])
{
	crypto_generichash_state hash;

	crypto_generichash_init(&hash, NULL, 0, DEFINITION_DIGEST_LEN);
	crypto_generichash_update(&hash, prefix, prefix_len);
	crypto_generichash_update(&hash, bytes, len);
	crypto_generichash_final(&hash, ret, DEFINITION_DIGEST_LEN);
}

int signer_proof_verify(const struct env *env, const struct proof *p)
{
	if (!env->ops->verify(env->ctx, p->signer_key, p->digest, sizeof(p->digest), p->signature))
		return -EKEYREJECTED;
	if (!env->ops->is_admitted(env->ctx, p->signer_key, p->signer_name, p->certificate))
		return -EPERM;

	return 0;
}

static void encode_definition_signer(const struct gossip_self *self, definition_Member *m)
{
	memcpy(m->key, self->key, sizeof(m->key));
	memcpy(m->name, self->name, sizeof(m->name));
	memcpy(m->admission, self->certificate, sizeof(m->admission));
}

static void decode_definition_signer(const definition_Member *m, struct proof *ret)
{
	memcpy(ret->signer_key, m->key, sizeof(ret->signer_key));
	memcpy(ret->signer_name, m->name, sizeof(ret->signer_name));
	memcpy(ret->certificate, m->admission, sizeof(ret->certificate));
}

/* ---- definitions ----------------------------------------------------------- */

static struct signed_definition *alloc_definition(const definition_Definition *m,
						  const uint8_t digest[DEFINITION_DIGEST_LEN],
						  const uint8_t *bytes, size_t len)
{
	struct signed_definition *d = xcalloc(1, sizeof(*d) + len + m->body.size);

	memcpy(d->bytes, bytes, len);
	memcpy(d->bytes + len, m->body.bytes, m->body.size);
	d->len = (uint16_t)len;
	d->expires_at_s = m->kind == DEFINITION_REVOKED ? get_le32(m->body.bytes + TOKEN_ID_LEN)
							: DEFINITION_NEVER;
	d->def = (struct definition){ .kind = (uint8_t)m->kind,
				      .created_unix_s = m->created,
				      .body_len = m->body.size,
				      .body = d->bytes + len };
	memcpy(d->def.name, m->name, sizeof(d->def.name));
	memcpy(d->def.id.bytes, digest, sizeof(d->def.id.bytes));
	node_id_of_key(m->author.key, &d->def.author);

	return d;
}

struct signed_definition *definition_sign(const struct env *env, const struct gossip_self *self,
					  const struct definition *def)
{
	definition_SignedDefinition s = definition_SignedDefinition_init_zero;
	pb_ostream_t inner = pb_ostream_from_buffer(s.definition.bytes, sizeof(s.definition.bytes));
	uint8_t bytes[DEFINITION_SIGNED_MAX], digest[DEFINITION_DIGEST_LEN];
	pb_ostream_t outer = pb_ostream_from_buffer(bytes, sizeof(bytes));
	definition_Definition m = { .kind = def->kind,
				    .created = def->created_unix_s,
				    .has_author = true };

	encode_definition_signer(self, &m.author);
	memcpy(m.name, def->name, sizeof(m.name));
	env->ops->random(env->ctx, m.nonce, sizeof(m.nonce));
	m.body.size = def->body_len;
	if (def->body_len > 0)
		memcpy(m.body.bytes, def->body, def->body_len);

	/* Both buffers have room for the largest message, as asserted above. */
	(void)pb_encode(&inner, definition_Definition_fields, &m);
	s.definition.size = (pb_size_t)inner.bytes_written;
	hash_with_prefix(definition_prefix, sizeof(definition_prefix), s.definition.bytes,
			 s.definition.size, digest);
	env->ops->sign(env->ctx, digest, sizeof(digest), s.signature);
	(void)pb_encode(&outer, definition_SignedDefinition_fields, &s);

	return alloc_definition(&m, digest, bytes, outer.bytes_written);
}

int definition_parse(const uint8_t *bytes, size_t len, struct proof *proof,
		     struct signed_definition **ret)
{
	definition_SignedDefinition s = definition_SignedDefinition_init_zero;
	definition_Definition m = definition_Definition_init_zero;
	pb_istream_t outer = pb_istream_from_buffer(bytes, len), inner;

	if (len > DEFINITION_SIGNED_MAX ||
	    !pb_decode(&outer, definition_SignedDefinition_fields, &s))
		return -EBADMSG;
	inner = pb_istream_from_buffer(s.definition.bytes, s.definition.size);
	if (!pb_decode(&inner, definition_Definition_fields, &m) || !m.has_author ||
	    m.kind > UINT8_MAX ||
	    definition_validate((uint8_t)m.kind, m.name, m.body.size, NULL) < 0)
		return -EBADMSG;

	decode_definition_signer(&m.author, proof);
	memcpy(proof->signature, s.signature, sizeof(proof->signature));
	hash_with_prefix(definition_prefix, sizeof(definition_prefix), s.definition.bytes,
			 s.definition.size, proof->digest);
	*ret = alloc_definition(&m, proof->digest, bytes, len);

	return 0;
}

/* ---- removals -------------------------------------------------------------- */

static struct removal *alloc_definition_removal(const definition_Removal *m, const uint8_t *bytes,
						size_t len)
{
	struct removal *removal = xcalloc(1, sizeof(*removal) + len);

	memcpy(removal->bytes, bytes, len);
	removal->len = (uint16_t)len;
	removal->expires_at_s =
		m->time == 0 || m->time > DEFINITION_NEVER - DEFINITIONS_TOMBSTONE_TTL_S
			? DEFINITION_NEVER
			: m->time + DEFINITIONS_TOMBSTONE_TTL_S;
	memcpy(removal->id.bytes, m->definition, sizeof(removal->id.bytes));
	node_id_of_key(m->remover.key, &removal->remover);

	return removal;
}

struct removal *definition_removal_sign(const struct env *env, const struct gossip_self *self,
					const struct definition_id *id, uint64_t now_s)
{
	definition_SignedRemoval s = definition_SignedRemoval_init_zero;
	pb_ostream_t inner = pb_ostream_from_buffer(s.removal.bytes, sizeof(s.removal.bytes));
	uint8_t bytes[REMOVAL_SIGNED_MAX], digest[DEFINITION_DIGEST_LEN];
	pb_ostream_t outer = pb_ostream_from_buffer(bytes, sizeof(bytes));
	definition_Removal m = { .time = now_s, .has_remover = true };

	encode_definition_signer(self, &m.remover);
	memcpy(m.definition, id->bytes, sizeof(m.definition));

	/* Both buffers have room for the largest message, as asserted above. */
	(void)pb_encode(&inner, definition_Removal_fields, &m);
	s.removal.size = (pb_size_t)inner.bytes_written;
	hash_with_prefix(removal_prefix, sizeof(removal_prefix), s.removal.bytes, s.removal.size,
			 digest);
	env->ops->sign(env->ctx, digest, sizeof(digest), s.signature);
	(void)pb_encode(&outer, definition_SignedRemoval_fields, &s);

	return alloc_definition_removal(&m, bytes, outer.bytes_written);
}

int definition_removal_parse(const uint8_t *bytes, size_t len, struct proof *proof,
			     struct removal **ret)
{
	definition_SignedRemoval s = definition_SignedRemoval_init_zero;
	definition_Removal m = definition_Removal_init_zero;
	pb_istream_t outer = pb_istream_from_buffer(bytes, len), inner;

	if (len > REMOVAL_SIGNED_MAX || !pb_decode(&outer, definition_SignedRemoval_fields, &s))
		return -EBADMSG;
	inner = pb_istream_from_buffer(s.removal.bytes, s.removal.size);
	if (!pb_decode(&inner, definition_Removal_fields, &m) || !m.has_remover)
		return -EBADMSG;

	decode_definition_signer(&m.remover, proof);
	memcpy(proof->signature, s.signature, sizeof(proof->signature));
	hash_with_prefix(removal_prefix, sizeof(removal_prefix), s.removal.bytes, s.removal.size,
			 proof->digest);
	*ret = alloc_definition_removal(&m, bytes, len);

	return 0;
}
