/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * token-store - the store of join tokens created on this node, for listing and revoking them
 *
 * Only the IDs are stored, which are not secret, and only until the token expires.  The secret is
 * derived on demand (overlay/secure/join-token.h).  Other nodes learn a token's ID when it is revoked.
 */
#ifndef NETD_TOKEN_STORE_H
#define NETD_TOKEN_STORE_H

#include <stdint.h>

#include "overlay/secure/join-token.h"

struct err;
struct store;

#define TOKENS_ID_TEXT (2 * TOKEN_ID_LEN + 1)

struct stored_token {
	uint8_t id[TOKEN_ID_LEN];
	uint64_t created_at_s; /* seconds since 1970 */
	uint32_t expires_at_s;
};

/* Store a new token, and remove expired ones.  Return: 0, or an errno of the store. */
int token_store_add(struct store *s, const struct stored_token *stored, struct err *e);

/* Find an unexpired token.  Return: 0; -ENOENT, without setting @e; an errno of the store. */
int token_store_find(struct store *s, const uint8_t id[TOKEN_ID_LEN], uint64_t now_s,
		     struct stored_token *ret, struct err *e);

/* List all stored tokens, even expired ones.  The caller frees @ret.  Return: 0 or an errno. */
int token_store_list(struct store *s, struct stored_token **ret, size_t *n, struct err *e);

const char *token_id_format(const uint8_t id[TOKEN_ID_LEN], char ret[TOKENS_ID_TEXT]);
/* Return: whether @text is a valid token ID. */
bool token_id_parse(const char *text, uint8_t ret[TOKEN_ID_LEN]);

#endif
