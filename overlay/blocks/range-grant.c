/* SPDX-License-Identifier: GPL-2.0-or-later */
/* range-grant - sign and parse grants; see range-grant.h */
#include "lib/base/memory.h"
#include "overlay/blocks/range-grant.h"

#include <errno.h>
#include <stdlib.h>

#include <pb_decode.h>
#include <pb_encode.h>
#include <sodium.h>

#include "overlay/blocks/block.pb.h"

static_assert(block_SignedGrant_size <= GRANT_BYTES_MAX, "a signed link fits into its room");
static_assert(block_Grant_size <= sizeof(((block_SignedGrant *)0)->grant.bytes),
	      "the largest link can be signed");

void grant_free(struct grant *grant)
{
	free(grant);
}

/* Validate the fields that can be checked without the parent grant. */
static bool grant_body_from_protobuf(const block_Grant *m, struct grant_body *ret)
{
	pb_size_t id = m->depth == 0 ? 0 : GRANT_ID_LEN;

	if (m->space.size != id || m->parent.size != id || m->nonce.size != GRANT_ID_LEN - id ||
	    !signed_kind_matches(m->signed_kind, SIGNED_GRANT) || m->count == 0 ||
	    m->first > UINT64_MAX - (m->count - 1) || (m->depth == 0 && m->first != 0))
		return false;

	*ret = (struct grant_body){
		.first = m->first,
		.count = m->count,
		.depth = m->depth,
		.grantee_generation = m->generation,
		.request_id = m->request,
		.signer_sequence = m->sequence,
		.resolves_conflict = m->settles,
	};
	memcpy(ret->space.bytes, m->space.bytes, m->space.size);
	memcpy(ret->parent.bytes, m->parent.bytes, m->parent.size);
	memcpy(ret->nonce, m->nonce.bytes, m->nonce.size);
	memcpy(ret->grantee.bytes, m->to, sizeof(ret->grantee.bytes));

	return true;
}

static struct grant *grant_alloc(const block_SignedGrant *s, const block_Grant *m,
				 const struct grant_body *body, const uint8_t *bytes, size_t len)
{
	static const uint8_t prefix[] = "heddle link id 1";
	struct grant *grant = xcalloc(1, sizeof(*grant) + len);
	crypto_generichash_state hash;

	grant->body = *body;
	grant->len = (uint16_t)len;
	memcpy(grant->bytes, bytes, len);
	memcpy(grant->signer_key, m->signer, sizeof(grant->signer_key));
	node_id_of_key(grant->signer_key, &grant->signer_id);
	crypto_generichash_init(&hash, NULL, 0, GRANT_ID_LEN);
	crypto_generichash_update(&hash, prefix, sizeof(prefix));
	crypto_generichash_update(&hash, s->grant.bytes, s->grant.size);
	crypto_generichash_final(&hash, grant->id.bytes, GRANT_ID_LEN);
	if (body->depth == 0)
		grant->body.space = grant->id;

	return grant;
}

struct grant *grant_create(const struct env *env, const uint8_t key[NODE_KEY_LEN],
			   const struct grant_body *body)
{
	block_SignedGrant s = block_SignedGrant_init_zero;
	pb_ostream_t inner = pb_ostream_from_buffer(s.grant.bytes, sizeof(s.grant.bytes));
	uint8_t bytes[GRANT_BYTES_MAX];
	pb_ostream_t outer = pb_ostream_from_buffer(bytes, sizeof(bytes));
	block_Grant m = {
		.first = body->first,
		.count = body->count,
		.depth = body->depth,
		.generation = body->grantee_generation,
		.request = body->request_id,
		.sequence = body->signer_sequence,
		.settles = body->resolves_conflict,
		.signed_kind = SIGNED_GRANT,
	};

	memcpy(m.signer, key, sizeof(m.signer));
	memcpy(m.to, body->grantee.bytes, sizeof(m.to));
	if (body->depth == 0) {
		m.nonce.size = GRANT_ID_LEN;
		memcpy(m.nonce.bytes, body->nonce, GRANT_ID_LEN);
	} else {
		m.space.size = m.parent.size = GRANT_ID_LEN;
		memcpy(m.space.bytes, body->space.bytes, GRANT_ID_LEN);
		memcpy(m.parent.bytes, body->parent.bytes, GRANT_ID_LEN);
	}
	/* Both buffers have room for the largest message, as asserted above. */
	(void)pb_encode(&inner, block_Grant_fields, &m);
	s.grant.size = (pb_size_t)inner.bytes_written;
	env->ops->sign(env->ctx, s.grant.bytes, s.grant.size, s.signature);
	(void)pb_encode(&outer, block_SignedGrant_fields, &s);

	return grant_alloc(&s, &m, body, bytes, outer.bytes_written);
}

int grant_parse(const struct env *env, const uint8_t *bytes, size_t len, struct grant **ret)
{
	block_SignedGrant s = block_SignedGrant_init_zero;
	block_Grant m = block_Grant_init_zero;
	pb_istream_t outer = pb_istream_from_buffer(bytes, len), inner;
	struct grant_body body;

	if (len > GRANT_BYTES_MAX || !pb_decode(&outer, block_SignedGrant_fields, &s))
		return -EBADMSG;
	inner = pb_istream_from_buffer(s.grant.bytes, s.grant.size);
	if (!pb_decode(&inner, block_Grant_fields, &m) || !grant_body_from_protobuf(&m, &body))
		return -EBADMSG;
	if (env && !env->ops->verify(env->ctx, m.signer, s.grant.bytes, s.grant.size, s.signature))
		return -EKEYREJECTED;

	*ret = grant_alloc(&s, &m, &body, bytes, len);

	return 0;
}
