/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * join-token - the join token, with which a new node authenticates to the cluster
 *
 *  heddle-join-1-<86 characters of base64url>
 *
 *   0 32  the cluster's public key, which must have signed all that the node accepts
 *  32  8  id of the token, random
 *  40  4  expiry: seconds since 1970, little-endian, until 2106
 *  44 16  secret
 *  60  4  checksum: BLAKE2b of "heddle-join-1-" and the bytes before
 *
 * The secret is derived from the cluster's secret key, the id and the expiry.  So every admitter
 * can check every token without a table, and a token with a changed expiry has the wrong secret.
 * Only the ids of revoked tokens are stored: as definitions, until the token would have expired.
 */
#ifndef OVERLAY_JOIN_TOKEN_H
#define OVERLAY_JOIN_TOKEN_H

#include "overlay/base/identity.h"

struct err;

#define TOKEN_PREFIX	 "heddle-join-1-"
#define TOKEN_TEXT_LEN	 100 /* without the NUL */
#define TOKEN_ID_LEN	 8
#define TOKEN_SECRET_LEN 16

struct token {
	uint8_t cluster_key[NODE_KEY_LEN];
	uint8_t id[TOKEN_ID_LEN];
	uint32_t expires_at_s; /* seconds since 1970 */
	uint8_t secret[TOKEN_SECRET_LEN];
};

/**
 * token_issue_for_join() - a new token
 * @cluster:	the cluster's identity
 * @id:		random
 * @expires:	seconds since 1970
 */
void token_issue_for_join(const struct identity *cluster, const uint8_t id[TOKEN_ID_LEN],
			  uint32_t expires, struct token *ret);

/* The text of @t, which is secret, too. */
void token_format(const struct token *t, char ret[TOKEN_TEXT_LEN + 1]);

/**
 * token_parse() - decode a token that a user has entered
 * @text:	white space around it is ignored
 * @now_s:	seconds since 1970, by this node's clock
 * @ret:	the token; untouched on failure
 *
 * Return: 0, or
 *   -EINVAL	not a token, cut, or damaged; @e has the details
 *   -EPROTONOSUPPORT	of another version
 *   -EKEYEXPIRED
 */
int token_parse(const char *text, uint64_t now_s, struct token *ret, struct err *e);

/**
 * token_get_unexpired_secret() - compute a token's secret, on an admitter
 *
 * Return: 0, or -EKEYEXPIRED.  The handshake then proves that the node has the secret
 * (overlay/secure/handshake.h).
 */
int token_get_unexpired_secret(const struct identity *cluster, const uint8_t id[TOKEN_ID_LEN],
			       uint32_t expires, uint64_t now_s, uint8_t ret[TOKEN_SECRET_LEN],
			       struct err *e);

#endif
