/* SPDX-License-Identifier: GPL-2.0-or-later */
/* token-store - see token-store.h */
#include "netd/cluster/token-store.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "netd/node/lmdb-store.h"
#include "overlay/base/bytes.h"

/* Keys are this prefix and the ID, in STORE_CLUSTER, which is cleared when this node leaves. */
#define PREFIX	   "token:"
#define PREFIX_LEN (sizeof(PREFIX) - 1)
#define KEY_LEN	   (PREFIX_LEN + TOKEN_ID_LEN)

#define VALUE_LEN 12 /* made, expires */

const char *token_id_format(const uint8_t id[TOKEN_ID_LEN], char ret[TOKENS_ID_TEXT])
{
	return sodium_bin2hex(ret, TOKENS_ID_TEXT, id, TOKEN_ID_LEN);
}

bool token_id_parse(const char *text, uint8_t ret[TOKEN_ID_LEN])
{
	uint8_t id[TOKEN_ID_LEN];
	size_t len;

	if (strlen(text) != 2 * TOKEN_ID_LEN ||
	    sodium_hex2bin(id, sizeof(id), text, strlen(text), NULL, &len, NULL) < 0 ||
	    len != sizeof(id))
		return false;
	memcpy(ret, id, sizeof(id));

	return true;
}

static void token_store_build_key(const uint8_t id[TOKEN_ID_LEN], uint8_t ret[KEY_LEN])
{
	memcpy(ret, PREFIX, PREFIX_LEN);
	memcpy(ret + PREFIX_LEN, id, TOKEN_ID_LEN);
}

static bool parse_stored_token(const void *key, size_t key_len, const void *value, size_t len,
			       struct stored_token *ret)
{
	const uint8_t *bytes = value;

	if (key_len != KEY_LEN || memcmp(key, PREFIX, PREFIX_LEN) != 0 || len != VALUE_LEN)
		return false;
	memcpy(ret->id, (const uint8_t *)key + PREFIX_LEN, TOKEN_ID_LEN);
	ret->created_at_s = get_le64(bytes);
	ret->expires_at_s = get_le32(bytes + 8);

	return true;
}

/* ---- listing --------------------------------------------------------------- */

struct token_list {
	struct stored_token *items;
	size_t count;
};

static int collect_stored_token(void *ctx, const void *key, size_t key_len, const void *value,
				size_t len)
{
	struct token_list *all = ctx;
	struct stored_token stored;

	if (parse_stored_token(key, key_len, value, len, &stored)) {
		all->items = xreallocarray(all->items, all->count + 1, sizeof(stored));
		all->items[all->count++] = stored;
	}

	return 0;
}

int token_store_list(struct store *s, struct stored_token **ret, size_t *n, struct err *e)
{
	struct token_list all = { .count = 0 };
	int r = store_each(s, STORE_CLUSTER, collect_stored_token, &all, e);

	if (r < 0) {
		free(all.items);
		return r;
	}
	*ret = all.items;
	*n = all.count;

	return 0;
}

/* ---- adding and finding ---------------------------------------------------- */

int token_store_add(struct store *s, const struct stored_token *stored, struct err *e)
{
	AUTO_FREE struct stored_token *all = NULL;
	uint8_t key[KEY_LEN], value[VALUE_LEN];
	size_t n = 0;
	int r = token_store_list(s, &all, &n, e);

	for (size_t i = 0; r == 0 && i < n; i++) {
		if (all[i].expires_at_s > stored->created_at_s)
			continue;
		token_store_build_key(all[i].id, key);
		r = store_put(s, STORE_CLUSTER, key, sizeof(key), NULL, 0, STORE_LAZY, e);
	}
	if (r < 0)
		return r;
	token_store_build_key(stored->id, key);
	put_le64(value, stored->created_at_s);
	put_le32(value + 8, stored->expires_at_s);

	return store_put(s, STORE_CLUSTER, key, sizeof(key), value, sizeof(value), STORE_DURABLE,
			 e);
}

int token_store_find(struct store *s, const uint8_t id[TOKEN_ID_LEN], uint64_t now_s,
		     struct stored_token *ret, struct err *e)
{
	AUTO_FREE void *value = NULL;
	struct stored_token stored;
	uint8_t key[KEY_LEN];
	size_t len;
	int r;

	token_store_build_key(id, key);
	r = store_get(s, STORE_CLUSTER, key, sizeof(key), &value, &len, e);
	if (r < 0)
		return r;
	if (!parse_stored_token(key, sizeof(key), value, len, &stored) ||
	    stored.expires_at_s <= now_s)
		return -ENOENT;
	*ret = stored;

	return 0;
}
