/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fix_text_test - values in suggested fixes */
#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "host/base/interruption.h"
#include "host/why/fix-effects.h"
#include "host/why/fix-text.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"

static const enum cause all_causes[] = {
#define CAUSE(name, ...) CAUSE_##name,
#define WARN(name, ...)	 CAUSE_##name,
#define NOTE(name, ...)	 CAUSE_##name,
#include "host/why/causes.inc"
};

static void a_value_is_quoted_or_the_fix_becomes_a_sentence(void **)
{
	static const struct {
		const char *text, *value;
		const char *fix; /* NULL: a sentence */
	} rows[] = {
		{ "cat {1}", "/a/b.c", "cat /a/b.c" },
		{ "cat {1}", "a b", "cat 'a b'" },
		{ "cat {1}", "it's;$(b)", "cat 'it'\\''s;$(b)'" },
		{ "cat {1} b", "", "cat '' b" },
		{ "cat a{1}", "", "cat a" },
		{ "cat {1}", "a\nb", NULL },
		{ "cat {1}", "a\xc2\x9b", NULL },
		{ "cat {1}", "caf\xe9", NULL },
		{ "cat {1}", "--help", NULL },
		{ "cat a{1}", "-b", "cat a-b" },
		{ "ip {1} rule", "-6", "ip -6 rule" },
		{ "echo 'a = {1}'", "b", "echo 'a = b'" },
		{ "echo 'a = {1}'", ";b", NULL },
		{ "echo \"{1}\"", "$(b)", NULL },
		{ "sed '\"' {1}", "a b", "sed '\"' 'a b'" },
		{ "nft list table inet {1}", "a;b", NULL },
		{ "ssh b cat {1}", "a;b", NULL },
		{ "Start it on {1}.", "this host", "Start it on this host." },
		{ "Use {1}.", "[fd00::1]:80", "Use [fd00::1]:80." },
		{ "Use the host's cat {1}.", "a;b", "Use the host's cat 'a;b'." },
		{ "Use cat {1}.", "a --help", "Use cat 'a --help'." },
		{ "Run `cat {1}` on {1}.", "a b", "Run `cat 'a b'` on a b." },
		{ "Run `cat {1}`.", "a`, and `b", NULL },
		{ "On b: cat {1}", "a b", "On b: cat 'a b'" },
		{ "On b: {=1}", "a && b", "On b: a && b" },
		{ "{1}", "a && b", "a && b" },
		{ "{1}", "a\nb", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_FREE char *fix = fix_format(rows[i].text, rows[i].value);

		assert_string_equal(fix_get_safe_text(fix),
				    rows[i].fix ?: fix_get_safe_text(FIX_UNSAFE_VALUE));
	}
}

static char *format_fix_with(enum cause cause, const char *v)
{
	return cause_format_message(cause, true, NULL,
				    (const char *const[]){ "", v, v, v, v, v, v, v, v, v });
}

static void no_cause_puts_a_value_into_its_fix_unprotected(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(all_causes); i++) {
		const char *text = causes[all_causes[i]].fix;
		AUTO_FREE char *plain = format_fix_with(all_causes[i], "x");
		AUTO_FREE char *hidden = format_fix_with(all_causes[i], "\033[8m");
		AUTO_FREE char *split = format_fix_with(all_causes[i], "x;evil");

		assert_string_not_equal(plain, fix_get_safe_text(FIX_UNSAFE_VALUE));
		assert_null(strchr(hidden, '\033'));
		if (strcmp(text, "{1}") == 0 || strstr(text, "{="))
			continue;
		for (const char *at = split; (at = strstr(at, "x;evil")); at++)
			assert_true(at > split && strncmp(at - 1, "'x;evil'", 8) == 0);
	}
}

static void no_fix_on_a_kubernetes_node_names_what_its_pod_replaces(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(all_causes); i++) {
		AUTO_FREE char *plain = format_fix_with(all_causes[i], "x");
		const char *fix = fix_kind_get_daemonset_text(causes[all_causes[i]].kind) ?: plain;

		/* Docker's driver reads the host's own netd.conf, on a node too. */
		if (all_causes[i] == CAUSE_DOCKER_DISABLED)
			assert_ptr_equal(fix, plain);
		else if (strstr(fix, "heddle-netd") || strstr(fix, "heddle-repair") ||
			 strstr(fix, "netd.conf"))
			fail_msg("%s", fix);
	}
}

/* A new row cannot forget its kind, but it can have the wrong one. */
static void the_kind_of_each_row_fits_its_fix(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(all_causes); i++) {
		const struct cause_row *row = &causes[all_causes[i]];
		const bool is_inside = strncmp(row->fix, "{in-", strlen("{in-")) == 0;
		const bool is_command = islower((unsigned char)*row->fix) || *row->fix == '{';

		if (strcmp(row->fix, "{1}") == 0)
			continue;
		if (fix_kind_needs_root(row->kind) != (is_command && !is_inside) ||
		    fix_kind_is_repair(row->kind) != (strstr(row->fix, "heddle repair") != NULL))
			fail_msg("%s", row->fix);
	}
}

static void an_ipv6_node_and_its_port_stay_one_argument(void **)
{
	static const char *const args[] = { "",	       "b",	    "fd00::2", "wide",
					    "fd00::1", "[fd00::2]", "4790",    "4791" };
	AUTO_FREE char *fix = cause_format_message(CAUSE_WIREGUARD_LOST, true, NULL, args);

	assert_string_equal(fix, "On b: heddle why fd00::1 '[fd00::2]':4790/udp");
}

static void nft_gets_only_names_that_it_reads_as_one_word(void **)
{
	static const char *const unsafe[] = { "",   "-f",  "a;b", "a b", "a#",
					      "$a", "a,b", "@a",  "a\"", "é" };

	assert_true(fix_is_safe_nft_name("KUBE-SVC_1.a/b"));
	for (size_t i = 0; i < ARRAY_SIZE(unsafe); i++)
		assert_false(fix_is_safe_nft_name(unsafe[i]));
}

static void a_fix_says_what_it_opens_and_when_it_ends(void **)
{
	static const struct {
		enum cause cause;
		const char *opens, *lasts;
	} rows[] = {
		{ CAUSE_NAME_NOT_ON_ALLOW_LIST, "to all containers", NULL },
		{ CAUSE_LAN_NOT_ON_ALLOW_LIST, "the entry's clients", NULL },
		{ CAUSE_INTERNAL, "what they reach", NULL },
		{ CAUSE_HOST_ACCESS_OFF_SERVER, "this host and all containers", NULL },
		{ CAUSE_ANTI_SPOOFING, "any address", NULL },
		{ CAUSE_GATEWAY_ISOLATED, "this host and all containers", NULL },
		{ CAUSE_ON_LOOPBACK, "everyone", NULL },
		{ CAUSE_ON_OTHER_ADDRESS, "everyone", NULL },
		{ CAUSE_MACVLAN_TARGET, "that container", "network configuration" },
		{ CAUSE_LINK_FORWARDS_NOTHING, "other machines", "sysctl.d" },
		{ CAUSE_RP_FILTER, "every source", "sysctl.d" },
		{ CAUSE_POLICY_ROUTED, "VPN", "network configuration" },
		{ CAUSE_TUNNEL_OFFLOAD, NULL, "network configuration" },
		{ CAUSE_DOCKER_POLICY_LEFT, NULL, "do not save the live ruleset" },
		{ CAUSE_STOPPED, NULL, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		AUTO_JSON json_t *answer = json_object();
		struct why w = { 0 };

		w.fix_traits = cause_get_fix_traits(rows[i].cause);
		fix_add_effects(&w, answer);
		if (!strstr(json_string_value(json_object_get(answer, "opens")) ?: "-",
			    rows[i].opens ?: "-") ||
		    !strstr(json_string_value(json_object_get(answer, "lasts")) ?: "-",
			    rows[i].lasts ?: "-"))
			fail_msg("%s", causes[rows[i].cause].fix);
	}
}

static void a_fix_that_interrupts_traffic_says_whose(void **)
{
	static const char *const args[] = { "", "docker", "docker", "docker" };
	static const struct {
		enum cause cause;
		const char *whose;
	} cases[] = {
		{ CAUSE_DOCKER_FLUSHED, "all of Docker's containers" },
		{ CAUSE_OWNER_RESTARTED, "a container" },
		{ CAUSE_OWN_LINK_DOWN, "a container" },
		{ CAUSE_MAC_TWICE, "a container" },
		{ CAUSE_OVERLAY_FULL, "Recreating a network" },
		{ CAUSE_PODMAN_PORT_LOST, "on that network" },
		{ CAUSE_FIREWALLD_RPFILTER, "firewalld" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fix_traits traits = cause_get_fix_traits(cases[i].cause);
		AUTO_FREE char *fix = cause_format_fix(cases[i].cause, NULL, args, &traits);
		const char *note = interruption_describe(traits.interruption, fix);

		assert_non_null(strstr(note ?: "", cases[i].whose));
	}
}

static void only_commands_are_recognised_by_their_words(void **)
{
	assert_string_equal(interruption_describe(INTERRUPTION_UNSET,
						  "docker compose down; docker compose up -d"),
			    interruption_describe(STOPS_COMPOSE_PROJECT, ""));
	assert_null(
		interruption_describe(INTERRUPTION_UNSET, "systemctl restart heddle-docker-sync"));
	assert_null(interruption_describe(INTERRUPTION_UNSET, "docker start web"));
	assert_null(interruption_describe(INTERRUPTION_UNSET, "Do not restart the container."));
	assert_null(interruption_describe(INTERRUPTION_STATED, "docker restart web"));
}

static void each_interruption_has_a_note_and_survives_json(void **)
{
	for (enum interruption kind = CUTS_OFF_HOST; kind < N_INTERRUPTIONS; kind++) {
		AUTO_JSON json_t *object = json_object();

		assert_non_null(interruption_describe(kind, ""));
		interruption_set_in_json(object, kind);
		assert_int_equal(interruption_from_json(object), kind);
		interruption_set_in_json(object, INTERRUPTION_UNSET);
		assert_int_equal(json_object_size(object), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_is_quoted_or_the_fix_becomes_a_sentence),
		cmocka_unit_test(no_cause_puts_a_value_into_its_fix_unprotected),
		cmocka_unit_test(no_fix_on_a_kubernetes_node_names_what_its_pod_replaces),
		cmocka_unit_test(the_kind_of_each_row_fits_its_fix),
		cmocka_unit_test(an_ipv6_node_and_its_port_stay_one_argument),
		cmocka_unit_test(a_fix_says_what_it_opens_and_when_it_ends),
		cmocka_unit_test(a_fix_that_interrupts_traffic_says_whose),
		cmocka_unit_test(only_commands_are_recognised_by_their_words),
		cmocka_unit_test(each_interruption_has_a_note_and_survives_json),
		cmocka_unit_test(nft_gets_only_names_that_it_reads_as_one_word),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
