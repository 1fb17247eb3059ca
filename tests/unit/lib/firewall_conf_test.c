/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The predicates of a conflist's firewall: on each kind of list, on malformed keys, on real files. */
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/config-keys.h"
#include "lib/cni/firewall-keys.h"
#include "lib/network/conflist.h"
#include "tests/unit/json_text.h"

#define TEXT_SIZE 512

#define BUILT_IN(keys) "{'plugins': [{'type': 'bridge', 'firewall': {" keys "}}]}"
#define CHAINED(keys)  "{'plugins': [{'type': 'bridge'}, {'type': 'firewall', " keys "}]}"
#define EGRESS_LIST    "'egress': [{'to': 'network'}, {'cidr': '10.0.0.0/8'}]"
#define INGRESS_LIST   "'ingress': [{'from': 'network'}]"
#define ACL	       "[{'cidr': '10.0.0.0/8'}]"
#define AUDIT	       "'allowMode': 'audit', "

struct row {
	const char *input;
	const char *predicates; /* all that are true, in the order of assert_predicates() */
};

static void add_if(char *text, bool is_true, const char *name)
{
	if (is_true)
		text_append(text, TEXT_SIZE, " ", "%s", name);
}

static void add_list(char *text, const char *key, const struct firewall_list *list)
{
	char words[TEXT_SIZE] = "";

	assert_int_equal(list->rules != NULL, list->is_set);
	add_if(words, list->is_set, "set");
	add_if(words, list->is_allow_list, "allow-list");
	add_if(words, list->is_enforced_allow_list, "enforced");
	add_if(words, list->drops_unlisted, "restricts");
	add_if(words, list->governs_dns, "dns");
	if (*words)
		text_append(text, TEXT_SIZE, " ", "%s(%s)", key, words);
}

static void assert_predicates(const json_t *conf, const char *label, const char *want)
{
	const struct firewall_conf c = conflist_get_firewall(conf);
	char text[TEXT_SIZE] = "";

	add_if(text, !c.has_firewall_config, "absent");
	add_list(text, "egress", &c.egress);
	add_list(text, "ingress", &c.ingress);
	add_if(text, c.has_allow_list, "has-allow-list");
	add_if(text, c.is_audit, "audit");
	add_if(text, c.is_internal, "internal");
	add_if(text, c.is_explicitly_not_internal, "external");
	add_if(text, c.isolation == FIREWALL_SAME_BRIDGE, "same-bridge");
	add_if(text, c.isolation == FIREWALL_ISOLATED, "isolated");
	add_if(text, c.strict_isolation, "strict");
	add_if(text, c.has_hairpin_key, "hairpin-key");
	add_if(text, c.blocks_hairpin, "blocks-hairpin");
	add_if(text, c.closes_unpublished_ports, "closes");
	add_if(text, c.opens_unpublished_ports, "opens");
	add_if(text, c.wants_fastpath, "fastpath");
	add_if(text, c.forces_fastpath, "forced");
	add_if(text, c.uses_iptables, "iptables");
	if (strcmp(text, want) != 0)
		fail_msg("%s: \"%s\", not \"%s\"", label, text, want);
}

static void assert_rows(const struct row *rows, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		AUTO_JSON json_t *conf = json_of_text(rows[i].input);

		config_keys_normalize(conf); /* as each reader of a config does */
		assert_predicates(conf, rows[i].input, rows[i].predicates);
	}
}

static void each_kind_of_list_in_each_mode(void **)
{
	static const struct row rows[] = {
		{ BUILT_IN(EGRESS_LIST),
		  "egress(set allow-list enforced restricts dns) has-allow-list" },
		{ BUILT_IN(AUDIT EGRESS_LIST), "egress(set allow-list dns) has-allow-list audit" },
		{ BUILT_IN("'allowMode': 'enforce', " INGRESS_LIST),
		  "ingress(set allow-list enforced restricts dns) has-allow-list" },
		{ BUILT_IN(AUDIT INGRESS_LIST),
		  "ingress(set allow-list dns) has-allow-list audit" },
		{ BUILT_IN("'egress': " ACL), "egress(set restricts)" },
		{ BUILT_IN(AUDIT "'egress': " ACL), "egress(set restricts) audit" },
		{ BUILT_IN("'egress': []"), "egress(set restricts dns)" },
		{ BUILT_IN(AUDIT "'egress': []"), "egress(set restricts dns) audit" },
		{ BUILT_IN(AUDIT EGRESS_LIST ", 'ingress': " ACL),
		  "egress(set allow-list dns) ingress(set restricts) has-allow-list audit" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

static void isolation_sets_the_defaults_of_other_keys(void **)
{
	static const struct row rows[] = {
		{ BUILT_IN(""), "" },
		{ BUILT_IN("'ingressPolicy': 'open', 'unpublished': 'closed'"), "closes" },
		{ BUILT_IN("'ingressPolicy': 'same-bridge', 'strict': true"),
		  "same-bridge strict closes" },
		{ BUILT_IN("'ingressPolicy': 'same-bridge', 'unpublished': 'open'"),
		  "same-bridge opens" },
		{ BUILT_IN("'ingressPolicy': 'isolated'"), "isolated blocks-hairpin closes" },
		{ BUILT_IN("'ingressPolicy': 'isolated', 'hairpin': true"),
		  "isolated hairpin-key closes" },
		{ BUILT_IN("'hairpin': false"), "hairpin-key" },
		{ BUILT_IN("'internal': true, 'fastpath': true"), "internal fastpath" },
		{ BUILT_IN("'internal': false, 'fastpath': false"), "external" },
		{ BUILT_IN("'fastpath': 'force'"), "fastpath forced" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

static void malformed_and_foreign_conflists(void **)
{
	static const struct row rows[] = {
		{ "{}", "absent" },
		{ "{'plugins': {'type': 'firewall'}}", "absent" },
		{ "{'plugins': [7, {'type': 'bridge', 'firewall': true}]}", "absent" },
		{ CHAINED("'backend': 'iptables', 'ingressPolicy': 'same-bridge'"),
		  "same-bridge closes iptables" },
		{ CHAINED("'backend': 'firewalld', 'firewalldZone': 'trusted'"), "" },
		{ "{'plugins': [{'firewall': {}}, {'type': 'firewall', 'internal': true}]}", "" },
		{ BUILT_IN("'egress': null, 'ingress': {'from': 'network'}"), "ingress(set)" },
		{ BUILT_IN("'egress': ['to', 1]"), "egress(set restricts)" },
		{ BUILT_IN("'internal': 'true', 'strict': 1, 'allowMode': true"), "" },
		{ BUILT_IN("'ingressPolicy': 2, 'unpublished': false, 'backend': []"), "" },
		{ BUILT_IN("'ingressPolicy': 'isolated', 'hairpin': 1, 'unpublished': ''"),
		  "isolated hairpin-key blocks-hairpin closes" },
		{ BUILT_IN("'fastpath': null, 'hairpin': null"), "" },
		{ "{'plugins': [{'type': 'bridge', 'firewall': null}]}", "absent" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
	assert_predicates(NULL, "no conflist", "absent");
}

static void example_and_stored_conflists(void **)
{
	/* The other files have no firewall. */
	static const struct row rows[] = {
		{ "conf-examples/bridge-dual-stack.conflist", "same-bridge closes" },
		{ "conf-examples/bridge.conflist", "same-bridge closes" },
		{ "conf-examples/dnsname.conflist", "same-bridge closes" },
		{ "conf-examples/firewall-lists.conflist",
		  "egress(set restricts) ingress(set restricts) same-bridge closes" },
		{ "conf-examples/firewall.conflist", "same-bridge closes" },
		{ "conf-examples/overlay.conflist", "same-bridge closes" },
		{ "conf-examples/parts.conflist", "same-bridge closes" },
		{ "conf-examples/podman/lows-network.conflist", "same-bridge closes" },
		{ "conf-examples/policy.conflist", "same-bridge opens" },
		{ "conf-examples/portmap.conflist", "same-bridge closes" },
		{ "conf-examples/ptp.conflist", "closes" },
		{ "tests/stored/block-routed-1.conflist", "same-bridge closes" },
		{ "tests/stored/icc-except-1.conflist",
		  "ingress(set allow-list enforced restricts dns) has-allow-list isolated "
		  "hairpin-key closes" },
		{ "tests/stored/lenient-1.conflist", "same-bridge closes" },
		{ "tests/stored/limits-1.conflist", "same-bridge closes" },
		{ "tests/stored/routed-1.conflist", "same-bridge opens" },
		{ "tests/stored/routed-2.conflist", "same-bridge closes" },
		{ "tests/stored/tunnel-1.conflist", "egress(set allow-list enforced restricts dns) "
						    "has-allow-list same-bridge closes" },
	};
	size_t n_listed = 0;
	glob_t files;

	assert_int_equal(glob("{conf-examples,conf-examples/*,tests/stored}/*.conflist", GLOB_BRACE,
			      NULL, &files),
			 0);
	for (char **path = files.gl_pathv; *path; path++) {
		AUTO_JSON json_t *conf = json_load_file(*path, 0, NULL);
		const struct row *row = NULL;

		assert_non_null(conf);
		for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
			if (strcmp(rows[i].input, *path) == 0)
				row = &rows[i];
		n_listed += row != NULL;
		assert_predicates(conf, *path, row ? row->predicates : "absent");
	}
	globfree(&files);
	assert_int_equal(n_listed, ARRAY_SIZE(rows));
}

static void keys_that_close_the_relay_or_imply_antispoofing(void **)
{
	static const struct {
		const char *input;
		bool closes_relay, wants_antispoof;
	} rows[] = {
		{ BUILT_IN(EGRESS_LIST ", 'spoofchk': false, 'iccExcept': []") },
		{ BUILT_IN(AUDIT INGRESS_LIST) },
		{ BUILT_IN(INGRESS_LIST), .closes_relay = true },
		{ BUILT_IN(AUDIT "'ingress': " ACL), .closes_relay = true },
		{ BUILT_IN("'internal': true"), .closes_relay = true },
		{ BUILT_IN("'spoofchk': true"), .wants_antispoof = true },
		{ BUILT_IN("'spoofchk': 'yes'"), .wants_antispoof = true },
		{ BUILT_IN("'spoofchk': false, 'iccExcept': ['10.0.0.2']"),
		  .wants_antispoof = true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *conf = json_of_text(rows[i].input);
		const struct firewall_conf c = conflist_get_firewall(conf);

		if (c.closes_relay != rows[i].closes_relay ||
		    c.wants_antispoof != rows[i].wants_antispoof)
			fail_msg("%s", rows[i].input);
	}
}

static void an_absent_key_does_not_differ_from_false(void **)
{
	AUTO_JSON json_t *off = json_of_text(BUILT_IN("'internal': false, " EGRESS_LIST));
	AUTO_JSON json_t *on = json_of_text(CHAINED("'internal': true, " EGRESS_LIST));

	assert_false(conflist_firewalls_differ(off, NULL, KEY_CLOSES_RELAY));
	assert_true(conflist_firewalls_differ(off, on, KEY_CLOSES_RELAY));
	assert_false(conflist_firewalls_differ(off, on, KEY_WHOLE_LAN_BRIDGE));
	assert_true(conflist_firewalls_differ(NULL, off, KEY_ENDS_CONNECTIONS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_kind_of_list_in_each_mode),
		cmocka_unit_test(isolation_sets_the_defaults_of_other_keys),
		cmocka_unit_test(malformed_and_foreign_conflists),
		cmocka_unit_test(example_and_stored_conflists),
		cmocka_unit_test(keys_that_close_the_relay_or_imply_antispoofing),
		cmocka_unit_test(an_absent_key_does_not_differ_from_false),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
