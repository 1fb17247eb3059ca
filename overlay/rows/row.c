/* SPDX-License-Identifier: GPL-2.0-or-later */
/* row - encode, hash and sign rows and heads */
#include "lib/base/memory.h"
#include "overlay/rows/row.h"

#include <stdlib.h>

#include <pb_decode.h>
#include <pb_encode.h>
#include <sodium.h>

#include "overlay/base/bytes.h"
#include "overlay/rows/row.pb.h"

static_assert(row_Head_size <= HEAD_LEN_MAX, "the largest head can be signed");
static_assert(sizeof(((row_SignedHead *)0)->head.bytes) == HEAD_LEN_MAX, "of one size");

/* Domain separation: each type of data is hashed with its own prefix. */
enum hashed { OF_KEY = 0, OF_ROW = 1, OF_HEAD = 2 };

static void init_domain_separated_hash(crypto_generichash_state *h, enum hashed what)
{
	const uint8_t prefix[] = { 'h', 'e', 'd', 'd', 'l', 'e', ' ', 'r', (uint8_t)what };

	crypto_generichash_init(h, NULL, 0, MERKLE_HASH_LEN);
	crypto_generichash_update(h, prefix, sizeof(prefix));
}

uint64_t row_key_hash(uint8_t kind, const uint8_t *key, size_t key_len)
{
	uint8_t hash[MERKLE_HASH_LEN];
	crypto_generichash_state h;

	init_domain_separated_hash(&h, OF_KEY);
	crypto_generichash_update(&h, &kind, 1);
	crypto_generichash_update(&h, key, key_len);
	crypto_generichash_final(&h, hash, sizeof(hash));

	return get_le64(hash);
}

struct row *row_create(const struct row_content *content, uint64_t version, bool removed)
{
	struct row *row;
	uint8_t fixed[13];
	crypto_generichash_state h;

	if (content->kind == 0 || content->kind >= ROW_KINDS || content->key_len == 0 ||
	    content->key_len > ROW_KEY_MAX || content->value_len > ROW_VALUE_MAX || version == 0 ||
	    (removed && content->value_len > 0))
		return NULL;
	row = xmalloc(sizeof(*row) + content->key_len + content->value_len);
	*row = (struct row){ .version = version,
			     .kind = content->kind,
			     .key_len = content->key_len,
			     .value_len = content->value_len,
			     .removed = removed };
	memcpy(row->bytes, content->key, content->key_len);
	if (content->value_len > 0)
		memcpy(row->bytes + content->key_len, content->value, content->value_len);
	row->leaf.key_hash = row_key_hash(row->kind, row->bytes, row->key_len);
	/* The lengths come first, so that key and value cannot be confused. */
	put_le64(fixed, row->version);
	fixed[8] = row->kind;
	fixed[9] = row->removed;
	fixed[10] = row->key_len;
	fixed[11] = (uint8_t)row->value_len;
	fixed[12] = (uint8_t)(row->value_len >> 8);
	init_domain_separated_hash(&h, OF_ROW);
	crypto_generichash_update(&h, fixed, sizeof(fixed));
	crypto_generichash_update(&h, row->bytes, (size_t)row->key_len + row->value_len);
	crypto_generichash_final(&h, row->leaf.hash, sizeof(row->leaf.hash));

	return row;
}

struct row *row_decode(const row_Row *m, uint64_t version)
{
	const struct row_content content = { .kind = m->kind < ROW_KINDS ? (uint8_t)m->kind : 0,
					     .key_len = (uint8_t)m->key.size,
					     .value_len = m->value.size,
					     .key = m->key.bytes,
					     .value = m->value.bytes };

	return row_create(&content, version ? version : m->version, m->removed);
}

void row_encode(const struct row *row, bool with_version, row_Row *m)
{
	*m = (row_Row){ .kind = row->kind, .removed = row->removed };
	m->version = with_version ? row->version : 0;
	m->key.size = row->key_len;
	memcpy(m->key.bytes, row->bytes, row->key_len);
	m->value.size = row->value_len;
	memcpy(m->value.bytes, row->bytes + row->key_len, row->value_len);
}

/* ---- heads ----------------------------------------------------------------- */

bool network_id_decode(const uint8_t *bytes, size_t len, struct network_id *ret)
{
	if (len != 0 && len != NETWORK_ID_LEN)
		return false;
	memset(ret->bytes, 0, NETWORK_ID_LEN);
	memcpy(ret->bytes, bytes, len);

	return len == 0 || network_id_is_set(ret);
}

size_t network_id_encode(const struct network_id *id, uint8_t *bytes)
{
	if (!network_id_is_set(id))
		return 0;
	memcpy(bytes, id->bytes, NETWORK_ID_LEN);

	return NETWORK_ID_LEN;
}

static uint64_t compute_table_head_digest(const struct signed_head *h)
{
	uint8_t hash[MERKLE_HASH_LEN];
	crypto_generichash_state state;

	init_domain_separated_hash(&state, OF_HEAD);
	crypto_generichash_update(&state, h->bytes.head, h->bytes.len);
	crypto_generichash_final(&state, hash, sizeof(hash));

	return get_le64(hash);
}

void row_head_sign(const struct env *env, const struct head *head, struct signed_head *ret)
{
	row_Head m = { .version = head->version,
		       .horizon = head->base_version,
		       .signed_kind = SIGNED_HEAD };
	pb_ostream_t out = pb_ostream_from_buffer(ret->bytes.head, sizeof(ret->bytes.head));

	memcpy(m.owner, head->owner.bytes, NODE_ID_LEN);
	m.network.size = (pb_size_t)network_id_encode(&head->network, m.network.bytes);
	memcpy(m.change, head->change_hash, MERKLE_HASH_LEN);
	memcpy(m.root, head->merkle_root, MERKLE_HASH_LEN);
	/* The buffer has room for the largest head, as asserted above. */
	(void)pb_encode(&out, row_Head_fields, &m);
	ret->head = *head;
	ret->bytes.len = (uint8_t)out.bytes_written;
	env->ops->sign(env->ctx, ret->bytes.head, ret->bytes.len, ret->bytes.signature);
	ret->digest = compute_table_head_digest(ret);
}

bool row_head_decode(const row_SignedHead *m, struct signed_head *ret)
{
	row_Head head = row_Head_init_zero;
	pb_istream_t in = pb_istream_from_buffer(m->head.bytes, m->head.size);

	if (!pb_decode(&in, row_Head_fields, &head) ||
	    !network_id_decode(head.network.bytes, head.network.size, &ret->head.network) ||
	    head.version == 0 || head.horizon >= head.version ||
	    !signed_kind_matches(head.signed_kind, SIGNED_HEAD))
		return false;
	memcpy(ret->head.owner.bytes, head.owner, NODE_ID_LEN);
	ret->head.version = head.version;
	ret->head.base_version = head.horizon;
	memcpy(ret->head.change_hash, head.change, MERKLE_HASH_LEN);
	memcpy(ret->head.merkle_root, head.root, MERKLE_HASH_LEN);
	memcpy(ret->bytes.head, m->head.bytes, m->head.size);
	memcpy(ret->bytes.signature, m->signature, NODE_SIG_LEN);
	ret->bytes.len = (uint8_t)m->head.size;
	ret->digest = compute_table_head_digest(ret);

	return true;
}

bool row_head_verify(const struct env *env, const struct signed_head *h,
		     const uint8_t key[NODE_KEY_LEN])
{
	return env->ops->verify(env->ctx, key, h->bytes.head, h->bytes.len, h->bytes.signature);
}

void row_head_encode(const struct signed_head *h, row_SignedHead *m)
{
	m->head.size = h->bytes.len;
	memcpy(m->head.bytes, h->bytes.head, h->bytes.len);
	memcpy(m->signature, h->bytes.signature, NODE_SIG_LEN);
}
