/* SPDX-License-Identifier: GPL-2.0-or-later */
/* join-token - issue, format and parse join tokens */
#include "overlay/secure/join-token.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>
#include <time.h>

#include "lib/base/err.h"
#include "overlay/base/bytes.h"

#define AT_ID	      32
#define AT_EXPIRES    40
#define AT_SECRET     44
#define AT_CHECKSUM   60
#define TOKEN_LEN     64
#define PREFIX_LEN    (sizeof(TOKEN_PREFIX) - 1)
#define BASE64	      sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define COPY_AGAIN    "copy it again from where it was issued"
#define GET_NEW_TOKEN "run heddle token create on a node that has the cluster key"

static_assert(PREFIX_LEN + sodium_base64_ENCODED_LEN(TOKEN_LEN, BASE64) == TOKEN_TEXT_LEN + 1,
	      "the text's length");

static void token_checksum(const uint8_t bytes[AT_CHECKSUM], uint8_t ret[4])
{
	uint8_t sum[crypto_generichash_BYTES_MIN];
	crypto_generichash_state state;

	crypto_generichash_init(&state, NULL, 0, sizeof(sum));
	crypto_generichash_update(&state, (const uint8_t *)TOKEN_PREFIX, PREFIX_LEN);
	crypto_generichash_update(&state, bytes, AT_CHECKSUM);
	crypto_generichash_final(&state, sum, sizeof(sum));
	memcpy(ret, sum, 4);
}

/* ---- issue --------------------------------------------------------------- */

static void token_derive_secret(const struct identity *cluster, const uint8_t id[TOKEN_ID_LEN],
				uint32_t expires, uint8_t ret[TOKEN_SECRET_LEN])
{
	static const uint8_t prefix[] = "heddle token   1"; /* without the NUL */
	crypto_generichash_state state;
	uint8_t when[4];

	put_le32(when, expires);
	crypto_generichash_init(&state, cluster->secret, IDENTITY_SEED_LEN, TOKEN_SECRET_LEN);
	crypto_generichash_update(&state, prefix, sizeof(prefix) - 1);
	crypto_generichash_update(&state, id, TOKEN_ID_LEN);
	crypto_generichash_update(&state, when, sizeof(when));
	crypto_generichash_final(&state, ret, TOKEN_SECRET_LEN);
	sodium_memzero(&state, sizeof(state));
}

void token_issue_for_join(const struct identity *cluster, const uint8_t id[TOKEN_ID_LEN],
			  uint32_t expires, struct token *ret)
{
	struct token t = { .expires_at_s = expires };

	memcpy(t.cluster_key, cluster->public_key, NODE_KEY_LEN);
	memcpy(t.id, id, TOKEN_ID_LEN);
	token_derive_secret(cluster, id, expires, t.secret);
	*ret = t;
	sodium_memzero(&t, sizeof(t));
}

void token_format(const struct token *t, char ret[TOKEN_TEXT_LEN + 1])
{
	uint8_t bytes[TOKEN_LEN];

	memcpy(bytes, t->cluster_key, NODE_KEY_LEN);
	memcpy(bytes + AT_ID, t->id, TOKEN_ID_LEN);
	put_le32(bytes + AT_EXPIRES, t->expires_at_s);
	memcpy(bytes + AT_SECRET, t->secret, TOKEN_SECRET_LEN);
	token_checksum(bytes, bytes + AT_CHECKSUM);
	memcpy(ret, TOKEN_PREFIX, PREFIX_LEN);
	sodium_bin2base64(ret + PREFIX_LEN, TOKEN_TEXT_LEN + 1 - PREFIX_LEN, bytes, TOKEN_LEN,
			  BASE64);
	sodium_memzero(bytes, sizeof(bytes));
}

/* ---- read ---------------------------------------------------------------- */

static const char *format_utc_time(uint32_t seconds, char ret[32])
{
	time_t at = seconds;
	struct tm tm;

	gmtime_r(&at, &tm);
	strftime(ret, 32, "%Y-%m-%d %H:%M:%S UTC", &tm);

	return ret;
}

static int token_check_expiry(uint32_t expires, uint64_t now_s, struct err *e)
{
	char expiry_text[32], now_text[32];
	int r;

	if (now_s < expires)
		return 0;
	/* This node's clock may be the wrong one. */
	r = err_msg(e, EKEYEXPIRED, "join token: it expired at %s, and it is %s here",
		    format_utc_time(expires, expiry_text),
		    format_utc_time(now_s > UINT32_MAX ? UINT32_MAX : (uint32_t)now_s, now_text));

	return err_advise(e, r, ": ", "if the clock is right, " GET_NEW_TOKEN);
}

static int token_check_prefix(const char *text, size_t len, struct err *e)
{
	static const char name[] = "heddle-join-";
	int r;

	if (len < sizeof(name) - 1 || strncmp(text, name, sizeof(name) - 1) != 0) {
		r = err_msg(e, EINVAL, "join token: it has to begin with \"%s\"", TOKEN_PREFIX);
		return err_advise(e, r, ": ", COPY_AGAIN);
	}
	if (len < PREFIX_LEN || strncmp(text, TOKEN_PREFIX, PREFIX_LEN) != 0) {
		r = err_msg(e, EPROTONOSUPPORT, "join token: it has another version than \"%s\"",
			    TOKEN_PREFIX);
		return err_advise(e, r, ": ",
				  "upgrade this node, or issue it with the version that runs here");
	}

	return 0;
}

/* Errors give positions but never quote the token, because it is secret and errors are logged. */
static int decode_token_base64(const char *text, size_t len, uint8_t bytes[TOKEN_LEN],
			       struct err *e)
{
	static const char digits[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	size_t good = strspn(text, digits), n = 0;
	uint8_t sum[4];
	int r;

	if (good < len) {
		r = err_msg(e, EINVAL,
			    "join token: character %zu is not one of A-Z, a-z, 0-9, '-', '_'",
			    good + 1);
		return err_advise(e, r, ": ", COPY_AGAIN);
	}
	if (len != TOKEN_TEXT_LEN)
		return err_msg(e, EINVAL,
			       "join token: it has %zu characters and must have %d: it was "
			       "%s, " COPY_AGAIN,
			       len, TOKEN_TEXT_LEN,
			       len < TOKEN_TEXT_LEN ? "truncated" : "extended");
	if (sodium_base642bin(bytes, TOKEN_LEN, text + PREFIX_LEN, len - PREFIX_LEN, NULL, &n, NULL,
			      BASE64) != 0 ||
	    n != TOKEN_LEN) {
		r = err_msg(e, EINVAL, "join token: its last character is wrong");
		return err_advise(e, r, ": ", COPY_AGAIN);
	}
	token_checksum(bytes, sum);
	if (sodium_memcmp(sum, bytes + AT_CHECKSUM, sizeof(sum)) != 0) {
		r = err_msg(e, EINVAL,
			    "join token: its checksum is wrong, so a character was changed");
		return err_advise(e, r, ": ", COPY_AGAIN);
	}

	return 0;
}

static int token_decode(const char *text, size_t len, uint64_t now_s, uint8_t bytes[TOKEN_LEN],
			struct token *ret, struct err *e)
{
	int r;

	r = token_check_prefix(text, len, e);
	if (r < 0)
		return r;
	r = decode_token_base64(text, len, bytes, e);
	if (r < 0)
		return r;
	r = token_check_expiry(get_le32(bytes + AT_EXPIRES), now_s, e);
	if (r < 0)
		return r;
	if (identity_has_zero_seed(bytes)) {
		r = err_msg(e, EINVAL,
			    "join token: its cluster's key is all zeros, so anybody can join");
		return err_advise(e, r, ": ", "create a new cluster");
	}

	memcpy(ret->cluster_key, bytes, NODE_KEY_LEN);
	memcpy(ret->id, bytes + AT_ID, TOKEN_ID_LEN);
	ret->expires_at_s = get_le32(bytes + AT_EXPIRES);
	memcpy(ret->secret, bytes + AT_SECRET, TOKEN_SECRET_LEN);

	return 0;
}

int token_parse(const char *text, uint64_t now_s, struct token *ret, struct err *e)
{
	static const char space[] = " \t\r\n";
	uint8_t bytes[TOKEN_LEN];
	size_t len;
	int r;

	text += strspn(text, space);
	len = strlen(text);
	while (len > 0 && strchr(space, text[len - 1]))
		len--;
	r = token_decode(text, len, now_s, bytes, ret, e);
	sodium_memzero(bytes, sizeof(bytes));

	return r;
}

/* ---- check --------------------------------------------------------------- */

int token_get_unexpired_secret(const struct identity *cluster, const uint8_t id[TOKEN_ID_LEN],
			       uint32_t expires, uint64_t now_s, uint8_t ret[TOKEN_SECRET_LEN],
			       struct err *e)
{
	int r = token_check_expiry(expires, now_s, e);

	if (r == 0)
		token_derive_secret(cluster, id, expires, ret);

	return r;
}
