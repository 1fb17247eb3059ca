/* SPDX-License-Identifier: GPL-2.0-or-later */
/* join_token_test - join tokens, including truncated, mistyped, expired and revoked ones */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "overlay/secure/cookie.h"
#include "overlay/secure/join-token.h"
#include "tests/unit/overlay_keys.h"

#define EXPIRES 1800000000u

static const uint8_t id[TOKEN_ID_LEN] = "token-1";

static struct token issue(void)
{
	struct identity cluster = identity_of(200);
	struct token t;

	token_issue_for_join(&cluster, id, EXPIRES, &t);

	return t;
}

static const char *text_of(const struct token *t)
{
	static char text[TOKEN_TEXT_LEN + 1];

	token_format(t, text);

	return text;
}

static void a_token_round_trips(void **state)
{
	struct token t = issue(), got;
	char padded[TOKEN_TEXT_LEN + 8];

	(void)state;
	assert_int_equal(strlen(text_of(&t)), TOKEN_TEXT_LEN);
	assert_int_equal(token_parse(text_of(&t), EXPIRES - 1, &got, NULL), 0);
	assert_memory_equal(&got, &t, sizeof(t));
	snprintf(padded, sizeof(padded), " \t%s\r\n", text_of(&t));
	assert_int_equal(token_parse(padded, EXPIRES - 1, &got, NULL), 0);
}

/* Computed independently from the layout in token.h. */
static void the_text_of_a_token_has_the_documented_layout(void **state)
{
	struct token t = { .expires_at_s = 0x04030201 };

	(void)state;
	for (uint8_t i = 0; i < NODE_KEY_LEN; i++)
		t.cluster_key[i] = i;
	memset(t.id, 0xaa, sizeof(t.id));
	memset(t.secret, 0xbb, sizeof(t.secret));
	assert_string_equal(text_of(&t), "heddle-join-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh-"
					 "qqqqqqqqqqgECAwS7u7u7u7u7u7u7u7u7u7u7tUs5qw");
}

static void the_error_for_an_invalid_token_names_the_reason(void **state)
{
	static const uint8_t zeros[IDENTITY_SEED_LEN];
	struct token t = issue(), known;
	struct identity everybodys;
	char zero[TOKEN_TEXT_LEN + 1];
	char good[TOKEN_TEXT_LEN + 1], cut[TOKEN_TEXT_LEN], longer[TOKEN_TEXT_LEN + 2];
	char blank[TOKEN_TEXT_LEN + 1], newer[TOKEN_TEXT_LEN + 1], odd[TOKEN_TEXT_LEN + 1];
	const struct {
		const char *text;
		uint64_t now;
		int result;
		const char *says;
	} cases[] = {
		{ "", 0, -EINVAL, "has to begin with" },
		{ "SWMTKN-1-abc", 0, -EINVAL, "has to begin with" },
		{ "heddle-join-", 0, -EPROTONOSUPPORT, "another version" },
		{ newer, 0, -EPROTONOSUPPORT, "upgrade this node" },
		{ cut, 0, -EINVAL, "it has 99 characters and must have 100: it was truncated" },
		{ longer, 0, -EINVAL, "it was extended" },
		{ blank, 0, -EINVAL, "character 51 is not one of" },
		{ odd, 0, -EINVAL, "its last character is wrong" },
		{ good, EXPIRES, -EKEYEXPIRED, "it expired at 2027-01-15 08:00:00 UTC" },
		{ good, UINT64_MAX, -EKEYEXPIRED, "if the clock is right" },
		{ zero, 0, -EINVAL, "its cluster's key is all zeros" },
	};

	(void)state;
	identity_init(&everybodys, zeros);
	token_issue_for_join(&everybodys, id, EXPIRES, &known);
	token_format(&known, zero);
	strcpy(good, text_of(&t));
	memcpy(cut, good, sizeof(cut));
	cut[sizeof(cut) - 1] = '\0';
	snprintf(longer, sizeof(longer), "%sA", good);
	strcpy(blank, good);
	blank[50] = ' ';
	strcpy(newer, good);
	newer[12] = '2';
	strcpy(odd, good);
	odd[TOKEN_TEXT_LEN - 1] = 'z';
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct token got = { .expires_at_s = 7 };
		struct err e;

		assert_int_equal(token_parse(cases[i].text, cases[i].now, &got, &e),
				 cases[i].result);
		assert_non_null(strstr(e.msg, cases[i].says));
		assert_int_equal(got.expires_at_s, 7);
	}
}

/* The checksum catches every typo, which distinguishes it from a wrong secret. */
static void every_mistyped_character_is_found(void **state)
{
	struct token t = issue(), got;
	char text[TOKEN_TEXT_LEN + 1];

	(void)state;
	strcpy(text, text_of(&t));
	for (size_t i = 0; i < TOKEN_TEXT_LEN; i++) {
		char right = text[i];

		text[i] = right == 'x' ? 'y' : 'x';
		assert_true(token_parse(text, 0, &got, NULL) < 0);
		text[i] = right;
	}
	for (size_t i = 0; i + 1 < TOKEN_TEXT_LEN; i++) {
		char first = text[i];

		if (first == text[i + 1])
			continue;
		text[i] = text[i + 1];
		text[i + 1] = first;
		assert_true(token_parse(text, 0, &got, NULL) < 0);
		text[i + 1] = text[i];
		text[i] = first;
	}
	assert_int_equal(token_parse(text, 0, &got, NULL), 0);
}

/* Errors are logged: no part of the token may be in one. */
static void no_error_shows_the_token(void **state)
{
	struct token t = issue(), got;
	char text[TOKEN_TEXT_LEN + 1], part[9] = "";
	struct err e;

	(void)state;
	strcpy(text, text_of(&t));
	text[90] = text[90] == 'x' ? 'y' : 'x';
	assert_int_equal(token_parse(text, 0, &got, &e), -EINVAL);
	for (size_t i = sizeof(TOKEN_PREFIX) - 1; i + 8 <= TOKEN_TEXT_LEN; i++) {
		memcpy(part, text + i, sizeof(part) - 1);
		assert_null(strstr(e.msg, part));
	}
}

/* ---- the admitter's side ------------------------------------------------- */

static void every_admitter_can_verify_every_token(void **state)
{
	struct identity cluster = identity_of(200), other = identity_of(201);
	struct token t = issue();
	uint8_t secret[TOKEN_SECRET_LEN];

	(void)state;
	assert_int_equal(token_get_unexpired_secret(&cluster, id, EXPIRES, 0, secret, NULL), 0);
	assert_memory_equal(secret, t.secret, sizeof(secret));
	assert_int_equal(token_get_unexpired_secret(&other, id, EXPIRES, 0, secret, NULL), 0);
	assert_memory_not_equal(secret, t.secret, sizeof(secret));
}

/* The expiry is supplied by the joiner, but a different expiry yields a different secret. */
static void a_tokens_expiry_cannot_be_moved(void **state)
{
	struct identity cluster = identity_of(200);
	struct token t = issue();
	uint8_t secret[TOKEN_SECRET_LEN];

	(void)state;
	assert_int_equal(token_get_unexpired_secret(&cluster, id, EXPIRES, EXPIRES, secret, NULL),
			 -EKEYEXPIRED);
	assert_int_equal(token_get_unexpired_secret(&cluster, id, EXPIRES + 1, EXPIRES, secret,
						    NULL),
			 0);
	assert_memory_not_equal(secret, t.secret, sizeof(secret));
}

/* ---- cookies ------------------------------------------------------------- */

/* The authors' vector of SipHash-2-4 for 15 bytes. */
static void a_cookies_mac_is_siphash(void **state)
{
	uint8_t key[16], msg[15], mac[8];

	(void)state;
	for (size_t i = 0; i < sizeof(key); i++)
		key[i] = (uint8_t)i;
	memcpy(msg, key, sizeof(msg));
	crypto_shorthash(mac, msg, sizeof(msg), key);
	assert_hex_equal(mac, sizeof(mac), "e545be4961ca29a1");
}

static void a_cookie_is_valid_for_one_text_and_a_short_time(void **state)
{
	struct cookie_jar jar, other;
	uint8_t cookie[COOKIE_LEN];

	(void)state;
	memcpy(jar.seed, seed_of(1), sizeof(jar.seed));
	memcpy(other.seed, seed_of(2), sizeof(other.seed));
	for (ms_t begin = 0; begin < 3 * COOKIE_PERIOD; begin += 777) {
		cookie_create(&jar, "you", 3, begin, cookie);
		assert_false(sodium_is_zero(cookie, sizeof(cookie)));
		assert_true(cookie_check(&jar, "you", 3, begin, cookie));
		assert_true(cookie_check(&jar, "you", 3, begin + COOKIE_PERIOD, cookie));
		assert_false(cookie_check(&jar, "you", 3, begin + COOKIE_LIFE, cookie));
		assert_false(cookie_check(&jar, "You", 3, begin, cookie));
		assert_false(cookie_check(&jar, "yo", 2, begin, cookie));
		assert_false(cookie_check(&other, "you", 3, begin, cookie));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_token_round_trips),
		cmocka_unit_test(the_text_of_a_token_has_the_documented_layout),
		cmocka_unit_test(the_error_for_an_invalid_token_names_the_reason),
		cmocka_unit_test(every_mistyped_character_is_found),
		cmocka_unit_test(no_error_shows_the_token),
		cmocka_unit_test(every_admitter_can_verify_every_token),
		cmocka_unit_test(a_tokens_expiry_cannot_be_moved),
		cmocka_unit_test(a_cookies_mac_is_siphash),
		cmocka_unit_test(a_cookie_is_valid_for_one_text_and_a_short_time),
	};

	return cmocka_run_group_tests(tests, start_sodium, NULL);
}
