/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port_conditions_test - port mapping conditions in nft syntax: the generated rules, and rejected
 * input
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/base/json-reader.h"
#include "tests/unit/lab.h"

static struct err said;

static int parse_conditions(const char *text, uint8_t family, struct port_conditions *ret)
{
	AUTO_JSON json_t *doc = NULL;
	struct jnode root, list;

	assert_int_equal(jn_parse(text, strlen(text), &doc, &said), 0);
	root = jn_root(doc);
	assert_true(jn_get(&root, "words", &list));

	return port_conditions_parse(&list, "net", family, ret, &said);
}

/* ---- rules as nft lists them ----------------------------------------------- */

/* Compare the conditions of the chain's rules, without the part that all rules share. */
static void expect_listed(const struct port_conditions *g, const char *expected)
{
	char command[512];

	snprintf(
		command, sizeof(command),
		"nft list chain inet heddle %s | grep 'any address' |"
		" sed 's/^\\t*//; s/ *fib daddr type.*//; s/ dnat ip.*//; s/^meta nfproto ipv. //'",
		g->chain_name);
	lab_expect(command, expected);
}

/* After parsing and installing the conditions, nft lists them as if it had loaded them itself. */
static void nft_lists_the_configured_conditions(void **state)
{
	static const struct {
		uint8_t family;
		const char *words, *listed;
	} cases[] = {
		{ AF_INET, "[\"ip saddr 10.0.0.1\"]", "ip saddr 10.0.0.1\n" },
		{ AF_INET, "[\"ip\", \"saddr\", \"!=\", \"10.0.0.1\"]", "ip saddr != 10.0.0.1\n" },
		{ AF_INET, "[\"ip saddr 10.0.0.0/9\"]", "ip saddr 10.0.0.0-10.127.255.255\n" },
		{ AF_INET, "[\"ip daddr != 10.0.0.1-10.0.0.9\"]",
		  "ip daddr != 10.0.0.1-10.0.0.9\n" },
		{ AF_INET6, "[\"ip6 saddr 2001:db8::/126\"]",
		  "ip6 saddr 2001:db8::-2001:db8::3\n" },
		{ AF_INET6, "[\"ip6 daddr == fd00::1\"]", "ip6 daddr fd00::1\n" },
		{ AF_INET, "[\"iifname wan0\"]", "iifname \"wan0\"\n" },
		{ AF_INET, "[\"meta iifname != \\\"wan*\\\"\"]", "iifname != \"wan*\"\n" },
		{ AF_INET, "[\"tcp dport 80\"]", "tcp dport 80\n" },
		{ AF_INET, "[\"udp sport != 1-1023\"]", "udp sport != 1-1023\n" },
		{ AF_INET, "[\"mark 0x10\"]", "meta mark 0x00000010\n" },
		{ AF_INET, "[\"meta mark & 0xff00 != 0x100\"]",
		  "meta mark & 0x0000ff00 != 0x00000100\n" },
		{ AF_INET, "[\"ip saddr {10.0.0.1,10.0.0.2}\"]",
		  "ip saddr 10.0.0.1\nip saddr 10.0.0.2\n" },
		{ AF_INET, "[\"iifname { a, b } tcp dport { 80, 443 }\"]",
		  "iifname \"a\" tcp dport 80\niifname \"b\" tcp dport 80\n"
		  "iifname \"a\" tcp dport 443\niifname \"b\" tcp dport 443\n" },
		{ AF_INET, "[\"ip saddr != {10.0.0.1, 10.0.0.8/31}\"]",
		  "ip saddr != 10.0.0.1 ip saddr != 10.0.0.8-10.0.0.9\n" },
	};
	struct nl *nl = lab_nl(state);

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char text[256];
		struct port_conditions g;

		snprintf(text, sizeof(text), "{\"words\": %s}", cases[i].words);
		assert_int_equal(parse_conditions(text, cases[i].family, &g), 0);
		assert_int_equal(port_conditions_add_chain(nl, &g, &said), 0);
		expect_listed(&g, cases[i].listed);
		assert_int_equal(port_conditions_check_chain(nl, &g, &said), 0);
		assert_int_equal(port_conditions_prune_chains(nl, &g.network_owner, &said), 1);
	}
}

/* Six pairs make 64 alternatives, and each rule has all of the other values. */
static void the_kernel_accepts_the_largest_number_of_conditions(void **state)
{
	char text[4096] = "{\"words\": [\"ip daddr != 10.0.0.1 ip saddr != { 10.0.0.0";
	struct nl *nl = lab_nl(state);
	struct port_conditions g;

	for (int i = 1; i < CONDITION_VALUES - 13; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), ", 10.%d.0.0/16", i);
	strcat(text, " }\"");
	for (int i = 0; i < 6; i++)
		strcat(text, ", \"tcp dport { 80-90, 443 }\"");
	strcat(text, "]}");
	assert_int_equal(parse_conditions(text, AF_INET, &g), 0);
	assert_int_equal(g.n_matches, CONDITION_MATCHES);
	assert_int_equal(g.matches[g.n_matches - 1].first_value +
				 g.matches[g.n_matches - 1].n_values,
			 CONDITION_VALUES);
	assert_int_equal(port_conditions_count_alternatives(&g), CONDITION_ALTERNATIVES);
	assert_int_equal(port_conditions_add_chain(nl, &g, &said), 0);
	assert_int_equal(port_conditions_check_chain(nl, &g, &said), 0);
	assert_int_equal(port_conditions_prune_chains(nl, &g.network_owner, &said), 1);
}

/* ---- chain lifecycle ------------------------------------------------------- */

static void a_flushed_chain_is_noticed_and_restored(void **state)
{
	struct nl *nl = lab_nl(state);
	char command[128];
	struct port_conditions g;

	assert_int_equal(parse_conditions("{\"words\": [\"ip saddr 10.0.0.1\"]}", AF_INET, &g), 0);
	assert_int_equal(port_conditions_check_chain(nl, &g, &said), -ESTALE);
	assert_int_equal(port_conditions_add_chain(nl, &g, &said), 0);
	snprintf(command, sizeof(command), "nft flush chain inet heddle %s", g.chain_name);
	lab_expect(command, "");
	assert_int_equal(port_conditions_check_chain(nl, &g, &said), -ESTALE);
	assert_non_null(strstr(said.msg, g.chain_name));
	assert_int_equal(port_conditions_add_chain(nl, &g, &said), 0);
	assert_int_equal(port_conditions_check_chain(nl, &g, &said), 0);
}

static void prune_removes_only_unused_chains_of_its_network(void **state)
{
	static const char element[] = "nft add element inet heddle gate4 '{ tcp . 80 : goto %s }'";
	struct nl *nl = lab_nl(state);
	struct port_conditions used, unused;
	struct owner other;
	char command[128];

	assert_int_equal(parse_conditions("{\"words\": [\"ip saddr 10.0.0.1\"]}", AF_INET, &used),
			 0);
	assert_int_equal(parse_conditions("{\"words\": [\"ip saddr 10.0.0.2\"]}", AF_INET, &unused),
			 0);
	assert_int_equal(port_conditions_add_chain(nl, &used, &said), 0);
	assert_int_equal(port_conditions_add_chain(nl, &unused, &said), 0);
	snprintf(command, sizeof(command), element, used.chain_name);
	lab_expect(command, "");
	owner_init_attachment_tags(&other, "other", "id", "eth0");
	assert_int_equal(port_conditions_prune_chains(nl, &other, &said), 0);
	assert_int_equal(port_conditions_prune_chains(nl, &used.network_owner, &said), 1);
	assert_int_equal(port_conditions_prune_chains(nl, &used.network_owner, &said), 0);
	assert_int_equal(port_conditions_check_chain(nl, &used, &said), 0);
	assert_int_equal(port_conditions_check_chain(nl, &unused, &said), -ESTALE);
}

static void the_chain_name_depends_on_network_family_and_conditions(void **state)
{
	struct port_conditions cut, whole, other, none;

	(void)state;
	assert_int_equal(parse_conditions("{\"words\": [\"meta\", \"mark 1\"]}", AF_INET, &cut), 0);
	assert_int_equal(parse_conditions("{\"words\": [\"meta mark  1\"]}", AF_INET, &whole), 0);
	assert_string_equal(cut.chain_name, whole.chain_name);
	assert_int_equal(strlen(cut.chain_name), 14);
	assert_int_equal(parse_conditions("{\"words\": [\"meta mark 1\"]}", AF_INET6, &other), 0);
	assert_string_not_equal(cut.chain_name, other.chain_name);
	assert_int_equal(parse_conditions("{\"words\": [\"meta mark 2\"]}", AF_INET, &other), 0);
	assert_string_not_equal(cut.chain_name, other.chain_name);
	assert_int_equal(parse_conditions("{\"words\": [\"\", \"  \"]}", AF_INET, &none), 0);
	assert_false(port_conditions_are_set(&none));
}

/* ---- rejected input -------------------------------------------------------- */

static void the_error_for_an_invalid_token_names_it_and_the_rule(void **state)
{
	static const struct {
		const char *words, *path, *word, *rule;
	} cases[] = {
		{ "[\"-s\", \"10.0.0.0/8\"]", "words[0]", "\"-s\"", "write ip saddr" },
		{ "[\"!\", \"-s\", \"10.0.0.0/8\"]", "words[0]", "\"!\"", "!= before the value" },
		{ "[\"ip saddr ! 10.0.0.1\"]", "words[0]", "\"!\"", "!= before the value" },
		{ "[\"-d 10.0.0.1\"]", "words[0]", "\"-d\"", "write ip daddr" },
		{ "[\"ip saddr 10.0.0.1\", \"-i\", \"a\"]", "words[1]", "\"-i\"", "iifname" },
		{ "[\"-p\", \"tcp\", \"--dport\", \"80\"]", "words[0]", "\"-p\"", "iptables" },
		{ "[\"--dport 80\"]", "words[0]", "\"--dport\"", "tcp dport" },
		{ "[\"-m addrtype\"]", "words[0]", "\"-m\"", "backend \"iptables\"" },
		{ "[\"oifname a\"]", "words[0]", "\"oifname\"", "iifname" },
		{ "[\"ct state new\"]", "words[0]", "\"ct\"", "not a condition" },
		{ "[\"ip protocol tcp\"]", "words[0]", "\"protocol\"", "ip saddr" },
		{ "[\"ip\"]", "words[0]", "", "is incomplete" },
		{ "[\"ip saddr\"]", "words[0]", "", "is incomplete" },
		{ "[\"ip saddr !=\"]", "words[0]", "", "is incomplete" },
		{ "[\"ip saddr {\"]", "words[0]", "", "is incomplete" },
		{ "[\"ip saddr {10.0.0.1\"]", "words[0]", "", "is incomplete" },
		{ "[\"ip saddr {10.0.0.1 10.0.0.2}\"]", "words[0]", "\"10.0.0.2\"", "comma or }" },
		{ "[\"ip saddr {}\"]", "words[0]", "\"}\"", "not an address" },
		{ "[\"ip6 saddr fd00::1\"]", "words[0]", "\"saddr\"", "IPv4 conditions need ip" },
		{ "[\"ip saddr fd00::1\"]", "words[0]", "\"fd00::1\"", "not an IPv4 address" },
		{ "[\"ip saddr\", \"10.0.0.0/33\"]", "words[1]", "\"10.0.0.0/33\"", "prefix" },
		{ "[\"ip saddr 10.0.0.9-10.0.0.1\"]", "words[0]", "10.0.0.9-", "before it begins" },
		{ "[\"tcp dport 65536\"]", "words[0]", "\"65536\"", "0 to 65535" },
		{ "[\"tcp dport 90-80\"]", "words[0]", "\"90-80\"", "before it begins" },
		{ "[\"tcp dport http\"]", "words[0]", "\"http\"", "not a port" },
		{ "[\"meta mark 0x100000000\"]", "words[0]", "0x100000000", "0xffffffff" },
		{ "[\"meta mark & 0 == 1\"]", "words[0]", "\"0\"", "masks everything" },
		{ "[\"meta mark & 1 1\"]", "words[0]", "\"1\"", "follows a mask" },
		{ "[\"iifname a_name_too_long1\"]", "words[0]", "a_name_too_long1",
		  "not an interface name" },
		{ "[\"iifname *\"]", "words[0]", "\"*\"", "not an interface name" },
		{ "[\"iifname \\\"a\"]", "words[0]", "a", "closing quote" },
		{ "[7]", "words[0]", "", "" },
		{ "{}", "words", "", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char text[256];
		struct port_conditions g = { .chain_name = "kept" };

		snprintf(text, sizeof(text), "{\"words\": %s}", cases[i].words);
		assert_int_equal(parse_conditions(text, AF_INET, &g), -EINVAL);
		assert_int_equal(said.cni_code, CNI_E_CONFIG);
		assert_ptr_equal(strstr(said.msg, cases[i].path), said.msg);
		if (!strstr(said.msg, cases[i].word) || !strstr(said.msg, cases[i].rule))
			fail_msg("%s: %s", cases[i].words, said.msg);
		assert_string_equal(g.chain_name, "kept");
	}
}

static void too_many_conditions_or_values_are_refused(void **state)
{
	char text[8192] = "{\"words\": [\"ip saddr != { 10.0.0.0";
	struct port_conditions g;

	(void)state;
	for (int i = 0; i < CONDITION_VALUES; i++)
		strcat(text, ", 10.0.0.0");
	strcat(text, " }\"]}");
	assert_int_equal(parse_conditions(text, AF_INET, &g), -EINVAL);
	assert_non_null(strstr(said.msg, "64"));

	assert_int_equal(parse_conditions("{\"words\": [\"tcp dport {1,2,3,4,5,6,7,8,9} "
					  "udp dport {1,2,3,4,5,6,7,8}\"]}",
					  AF_INET, &g),
			 -EINVAL);
	assert_non_null(strstr(said.msg, "64 alternatives"));

	strcpy(text, "{\"words\": [");
	for (int i = 0; i < CONDITION_MATCHES; i++)
		strcat(text, "\"mark 1\", ");
	strcat(text, "\"mark 1\"]}");
	assert_int_equal(parse_conditions(text, AF_INET, &g), -EINVAL);
	assert_non_null(strstr(said.msg, "limit of 8 conditions"));
}

#define IN_LAB(test) cmocka_unit_test_setup_teardown(test, lab_setup, lab_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_LAB(nft_lists_the_configured_conditions),
		IN_LAB(the_kernel_accepts_the_largest_number_of_conditions),
		IN_LAB(a_flushed_chain_is_noticed_and_restored),
		IN_LAB(prune_removes_only_unused_chains_of_its_network),
		cmocka_unit_test(the_chain_name_depends_on_network_family_and_conditions),
		cmocka_unit_test(the_error_for_an_invalid_token_names_it_and_the_rule),
		cmocka_unit_test(too_many_conditions_or_values_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
