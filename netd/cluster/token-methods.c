/* SPDX-License-Identifier: GPL-2.0-or-later */
/* token-methods - token.*: create, list and revoke join tokens */
#include <errno.h>
#include <sodium.h>
#include <string.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "netd/cluster/private.h"
#include "netd/cluster/token-store.h"
#include "overlay/base/bytes.h"
#include "overlay/members/members.h"
#include "overlay/members/member-profile.h"
#include "overlay/secure/join-token.h"

#define TTL_DEFAULT_S 3600
#define TTL_MAX_S     (366 * 24 * 3600)

/* ---- token.create ---------------------------------------------------------- */

static void handle_join_token_create(void *ctx, struct control_call *call,
				     const struct jnode *params)
{
	const struct cluster *c = ctx;
	struct stored_token stored = { .created_at_s = (uint64_t)time(NULL) };
	uint64_t ttl = TTL_DEFAULT_S;
	char text[TOKEN_TEXT_LEN + 1], id[TOKENS_ID_TEXT];
	struct err e = { 0 };
	struct token token;

	if (cluster_require_up(c, &e) < 0 || cluster_require_admitter(c, &e) < 0 ||
	    jn_get_uint(params, "ttl_s", 1, TTL_MAX_S, &ttl, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	randombytes_buf(stored.id, sizeof(stored.id));
	stored.expires_at_s = (uint32_t)(stored.created_at_s + ttl);
	if (token_store_add(c->daemon->store, &stored, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	token_issue_for_join(&c->daemon->self.cluster_ca_keypair, stored.id, stored.expires_at_s,
			     &token);
	token_format(&token, text);
	control_reply(call, json_pack("{s:s, s:s, s:I}", "token", text, "id",
				      token_id_format(token.id, id), "expires",
				      (json_int_t)token.expires_at_s));
	sodium_memzero(text, sizeof(text));
	sodium_memzero(&token, sizeof(token));
}

/* ---- token.list -------------------------------------------------------------------------- */

static void handle_join_token_list(void *ctx, struct control_call *call, const struct jnode *)
{
	const struct cluster *c = ctx;
	const uint64_t now_s = (uint64_t)time(NULL);
	AUTO_JSON json_t *list = json_array();
	AUTO_JSON json_t *revoked = json_object();
	AUTO_FREE struct stored_token *tokens = NULL;
	char text[TOKENS_ID_TEXT], node[NODE_ID_TEXT + NODE_NAME_MAX];
	struct definition def;
	struct err e = { 0 };
	size_t n = 0;

	if (cluster_require_up(c, &e) < 0 ||
	    token_store_list(c->daemon->store, &tokens, &n, &e) < 0) {
		control_reply_error(call, &e);
		return;
	}
	/* Other nodes' tokens are known here only if they were revoked. */
	for (uint32_t at = 0;
	     definitions_next_of_kind(c->definitions, DEFINITION_REVOKED, &at, &def);)
		if (def.body_len == DEFINITION_REVOKED_LEN) {
			token_id_format(def.body, text);
			json_object_set_new(revoked, text,
					    json_pack("{s:s, s:I, s:b, s:s}", "id", text, "expires",
						      (json_int_t)get_le32(def.body + TOKEN_ID_LEN),
						      "revoked", 1, "revokedBy",
						      cluster_node_name(c, &def.author, node)));
		}
	for (size_t i = 0; i < n; i++) {
		json_t *token;

		if (tokens[i].expires_at_s <= now_s)
			continue;
		token = json_pack("{s:s, s:I, s:I, s:s, s:b}", "id",
				  token_id_format(tokens[i].id, text), "made",
				  (json_int_t)tokens[i].created_at_s, "expires",
				  (json_int_t)tokens[i].expires_at_s, "by", c->daemon->self.name,
				  "revoked", 0);
		(void)json_object_update(token, json_object_get(revoked, text));
		(void)json_object_del(revoked, text);
		(void)json_array_append_new(list, token);
	}
	JSON_EACH_MEMBER(id, token, revoked)
		(void)json_array_append(list, token);
	control_reply(call, json_pack("{s:O}", "tokens", list));
}

/* ---- token.revoke ---------------------------------------------------------- */

/* The expiry of another node's token is unknown, so assume the maximum lifetime from now. */
static int lookup_token_to_revoke(const struct cluster *c, const char *text,
				  struct stored_token *ret, struct err *e)
{
	uint64_t now_s = (uint64_t)time(NULL);
	int r;

	if (!token_id_parse(text, ret->id)) {
		r = err_cni(
			e, CNI_E_CONFIG,
			"token.revoke: \"%.32s\" is neither a token nor a token ID of %d digits",
			text, 2 * TOKEN_ID_LEN);
		return err_advise(e, r, ": ", "see heddle token ls");
	}
	r = token_store_find(c->daemon->store, ret->id, now_s, ret, e);
	if (r == -ENOENT)
		ret->expires_at_s = (uint32_t)(now_s + TTL_MAX_S);

	return r == -ENOENT ? 0 : r;
}

/* Parse a token or token ID into the body of the definition that revokes it. */
static int build_token_revocation(const struct cluster *c, const struct jnode *params,
				  uint8_t ret[DEFINITION_REVOKED_LEN], struct err *e)
{
	const char *text = NULL, *id = NULL;
	struct stored_token stored;
	struct token token;
	int r;

	if (jn_get_str(params, "token", &text, e) < 0 || jn_get_str(params, "id", &id, e) < 0)
		return -EINVAL;
	if (text) {
		r = token_parse(text, (uint64_t)time(NULL), &token, e);
		if (r < 0)
			return r;
		memcpy(stored.id, token.id, TOKEN_ID_LEN);
		stored.expires_at_s = token.expires_at_s;
		sodium_memzero(&token, sizeof(token));
	} else {
		r = lookup_token_to_revoke(c, id ? id : "", &stored, e);
		if (r < 0)
			return r;
	}
	memcpy(ret, stored.id, TOKEN_ID_LEN);
	put_le32(ret + TOKEN_ID_LEN, stored.expires_at_s);

	return 0;
}

static void handle_join_token_revoke(void *ctx, struct control_call *call,
				     const struct jnode *params)
{
	struct cluster *c = ctx;
	uint8_t body[DEFINITION_REVOKED_LEN];
	struct definition_id id;
	struct err e = { 0 };
	int r = cluster_require_up(c, &e);

	if (r == 0)
		r = build_token_revocation(c, params, body, &e);
	if (r == 0)
		r = definitions_add(c->definitions, DEFINITION_REVOKED, NULL, body, sizeof(body),
				    &id, cluster_now_ms(c), &e);
	if (r < 0 && r != -EEXIST)
		control_reply_error(call, &e);
	else
		control_reply(call, NULL);
}

const struct control_method cluster_token_methods[] = {
	{ "token.create", handle_join_token_create },
	{ "token.list", handle_join_token_list },
	{ "token.revoke", handle_join_token_revoke },
	{ 0 },
};
