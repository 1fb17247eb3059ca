/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns_answer_test - which addresses of an upstream response an egress list opens, and what a forwarded query loses */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/text.h"
#include "lib/names/dns-answer.h"
#include "lib/names/dns-wire.h"

#define HEADER(flags, answers) "\0\1" flags "\0\1\0" answers "\0\0\0\0\3www\7example\0\0\1\0\1"
#define OK(answers)	       HEADER("\x81\x80", answers)
#define WWW		       "\xc0\x0c"
#define CDN		       "\3CDN\xc0\x10"
#define OTHER		       "\5other\0"
#define A(owner, last)	       owner "\0\1\0\1\0\1\0\0\0\4\xcb\0\x71" last
#define CHAOS_A(owner)	       owner "\0\1\0\3\0\1\0\0\0\4\xcb\0\x71\7"
#define AAAA(owner)   owner "\0\x1c\0\1\0\0\0\5\0\x10\x20\1\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\1"
#define TO_CDN(owner) owner "\0\5\0\1\0\1\0\0\0\6\3cdn\xc0\x10"
#define TO_WWW(owner) owner "\0\5\0\1\0\1\0\0\0\2" WWW

#define assert_addresses(packet, wanted)                                                           \
	assert_string_equal(parse(packet, sizeof(packet) - 1), wanted)

static const char *parse(const char *packet, size_t len)
{
	static char text[256];
	struct dns_answer answer;
	char ip[IP_STRLEN];

	if (dns_answer_parse((const uint8_t *)packet, len, &answer) == -EBADMSG)
		return "malformed";
	*text = '\0';
	for (size_t i = 0; i < answer.n_addresses; i++)
		text_append(text, sizeof(text), " ", "%s", ip_str(&answer.addresses[i], ip));

	return text;
}

static void test_addresses_of_the_name_and_its_aliases_count(void **)
{
	assert_addresses(OK("\2") A(WWW, "\1") AAAA(WWW), "203.0.113.1 2001:db8::1");
	assert_addresses(OK("\2") TO_CDN(WWW) A(CDN, "\2"), "203.0.113.2");
	assert_addresses(OK("\2") A(CDN, "\2") TO_CDN(WWW), "203.0.113.2");
}

static void test_other_records_do_not_count(void **)
{
	assert_addresses(OK("\2") A(OTHER, "\3") A(WWW, "\1"), "203.0.113.1");
	assert_addresses(OK("\2") TO_CDN(OTHER) A(CDN, "\2"), "");
	assert_addresses(OK("\1") CHAOS_A(WWW), "");
	assert_addresses(OK("\1") A(WWW, "\1") A(WWW, "\2"), "203.0.113.1");
	assert_addresses(HEADER("\x81\x83", "\1") A(WWW, "\1"), "");
}

static void test_loops_and_short_packets_end(void **)
{
	assert_addresses(OK("\2") TO_CDN(WWW) TO_WWW(CDN), "");
	assert_addresses(OK("\1") A("\xc0\x1d", "\1"), "malformed");
	assert_addresses(OK("\2") A(WWW, "\1") WWW, "malformed");
	assert_addresses(HEADER("\x83\x80", "\2") A(WWW, "\1") WWW, "203.0.113.1");
}

static void test_only_long_ttls_are_lowered(void **)
{
	uint8_t packet[] = OK("\2") A(WWW, "\1") AAAA(WWW);
	const uint8_t *ttl = packet + sizeof(OK("\2")) - 1 + 6;

	dns_answer_limit_ttls(packet, sizeof(packet) - 1, 60);
	assert_memory_equal(ttl, "\0\0\0\x3c", 4);
	assert_memory_equal(ttl + 16, "\0\0\0\5", 4);
}

#define QUERY(additional) "\0\1\1\0\0\1\0\0\0\0\0" additional "\3www\0\0\1\0\1"
#define OPT(size)	  "\0\0\x29\4\0\0\0\0\0\0" size
#define COOKIE                                                                                     \
	"\0\x0a\0\x08"                                                                             \
	"12345678"
#define NSID "\0\3\0\0"
#define TSIG "\0\0\xfa\0\xff\0\0\0\0\0\0"

static void test_only_the_cookie_of_an_unsigned_query_is_removed(void **)
{
	uint8_t plain[] = QUERY("\1") OPT("\x14") NSID COOKIE NSID;
	uint8_t with_tsig[] = QUERY("\2") OPT("\x0c") COOKIE TSIG;
	uint8_t cut_short[] = QUERY("\1") OPT("\x05") "\0\x0a\0\x08"
						      "1";
	static const char wanted[] = QUERY("\1") OPT("\x08") NSID NSID;

	assert_int_equal(dns_remove_cookie(plain, sizeof(plain) - 1), sizeof(wanted) - 1);
	assert_memory_equal(plain, wanted, sizeof(wanted) - 1);
	assert_int_equal(dns_remove_cookie(with_tsig, sizeof(with_tsig) - 1),
			 sizeof(with_tsig) - 1);
	assert_int_equal(dns_remove_cookie(cut_short, sizeof(cut_short) - 1),
			 sizeof(cut_short) - 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_addresses_of_the_name_and_its_aliases_count),
		cmocka_unit_test(test_other_records_do_not_count),
		cmocka_unit_test(test_loops_and_short_packets_end),
		cmocka_unit_test(test_only_long_ttls_are_lowered),
		cmocka_unit_test(test_only_the_cookie_of_an_unsigned_query_is_removed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
