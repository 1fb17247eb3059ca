/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service_def_test - validation and round-trip encoding of service definitions and changes */
#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "netd/model/change-history.h"
#include "netd/model/service-def.h"
#include "tests/unit/addresses.h"

static struct err err;

static struct definition defined(const char *name, const char *body)
{
	struct definition of = { .kind = DEFINITION_SERVICE,
				 .body = (const uint8_t *)body,
				 .body_len = (uint16_t)strlen(body) };

	snprintf(of.name, sizeof(of.name), "%s", name);
	err = (struct err){ 0 };

	return of;
}

static void another_node_reads_the_same_service(void **state)
{
	struct service_def d = { .n_vips = 2,
				 .settings = { .n_ports = 2, .session_affinity = true } };
	AUTO(service_def_clear) struct service_def back = { 0 };
	AUTO_FREE char *text = NULL;
	struct definition of;

	(void)state;
	memset(d.network.bytes, 7, sizeof(d.network.bytes));
	d.vips[0] = (struct service_vip){ ip_of("10.1.0.9"), { .len = 3, .bytes = { 1, 2, 3 } } };
	d.vips[1] = (struct service_vip){ ip_of("fd01::9"), { .len = GRANT_BYTES_MAX } };
	d.settings.ports[0] = (struct service_port){ IPPROTO_TCP, 8080, 80, false };
	d.settings.ports[1] = (struct service_port){ IPPROTO_UDP, 53, 53, true };
	network_pairs_set(&d.settings.labels, "a", "b");
	text = service_def_serialize(&d);
	service_settings_clear(&d.settings);
	assert_non_null(text);
	assert_true(strlen(text) < DEFINITION_BODY_MAX);
	of = defined("hello", text);
	if (service_def_parse(&of, &back, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(network_id_equal(&back.network, &d.network) && !back.dnsrr);
	assert_int_equal(back.n_vips, 2);
	assert_memory_equal(&back.vips[0], &d.vips[0], sizeof(d.vips[0]));
	assert_memory_equal(&back.vips[1], &d.vips[1], sizeof(d.vips[1]));
	assert_int_equal(back.settings.n_ports, 2);
	assert_true(back.settings.session_affinity && back.settings.ports[1].host_mode);
	assert_int_equal(back.settings.ports[0].published_port, 8080);
	assert_int_equal(back.settings.ports[1].proto, IPPROTO_UDP);
	assert_string_equal(network_pairs_get(&back.settings.labels, "a"), "b");
}

static void another_node_reads_the_same_change(void **state)
{
	struct service_change c = { .revision = 7, .settings = { .n_ports = 1 } }, back;
	AUTO_FREE char *text = NULL;
	struct definition of;

	(void)state;
	memset(c.service_id.bytes, 9, sizeof(c.service_id.bytes));
	c.settings.ports[0] = (struct service_port){ IPPROTO_TCP, 8080, 80, false };
	text = service_edit_serialize(&c, &(struct node_id){ { 1 } }, NULL);
	assert_non_null(text);
	of = defined("", text);
	if (service_edit_parse(&of, &back, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(definition_id_equal(&back.service_id, &c.service_id));
	assert_int_equal(back.revision, 7);
	assert_int_equal(back.settings.ports[0].target_port, 80);
	service_edit_clear(&back);
}

/* Build a chain of changes by several nodes, each including the previous one. */
static void change_by(struct definition *of, char **text, uint8_t node, uint32_t revision)
{
	const struct service_change c = { .revision = revision };
	const struct node_id by = { { node } };
	char *next = service_edit_serialize(&c, &by, *text ? of : NULL);

	assert_non_null(next);
	free(*text);
	*text = next;
	*of = defined("", next);
}

static void a_change_records_whose_changes_it_includes(void **state)
{
	AUTO_FREE char *text = NULL;
	struct definition of;

	(void)state;
	change_by(&of, &text, 1, 2);
	change_by(&of, &text, 2, 3);
	change_by(&of, &text, 1, 4);
	assert_int_equal(change_get_included_revision(&of, &(struct node_id){ { 1 } }), 4);
	assert_int_equal(change_get_included_revision(&of, &(struct node_id){ { 2 } }), 3);
	assert_int_equal(change_get_included_revision(&of, &(struct node_id){ { 3 } }), 0);

	/*
	 * With many authors only the latest are kept; a change that may be included is never
	 * reapplied.
	 */
	for (uint8_t node = 10; node < 30; node++)
		change_by(&of, &text, node, node);
	assert_int_equal(change_get_included_revision(&of, &(struct node_id){ { 29 } }), 29);
	assert_int_equal(change_get_included_revision(&of, &(struct node_id){ { 1 } }), 14);

	of = defined("", "{\"includes\": [\"01000000\"]}");
	assert_int_equal(change_get_included_revision(&of, &(struct node_id){ { 1 } }), 0);
}

#define NETWORK "\"network\": \"00112233445566778899aabbccddeeff\""
#define VIP	"\"vips\": [{\"address\": \"10.1.0.9\", \"return\": \"00\"}]"

static void a_service_with_later_fields_is_read(void **state)
{
	const struct definition of = defined("hello", "{\"version\": 1, " NETWORK ", " VIP
						      ", \"replicas\": 3, \"health\": {}}");
	struct service_def d;

	(void)state;
	assert_int_equal(service_def_parse(&of, &d, &err), 0);
	assert_int_equal(d.n_vips, 1);
	service_def_clear(&d);
}

static void an_invalid_service_is_refused_with_the_reason(void **state)
{
	static const struct {
		const char *name, *body, *why;
	} cases[] = {
		{ "hello", "", "hello" },
		{ "hello", "[]", "hello" },
		{ "hello", "{}", "version" },
		{ "hello", "{\"version\": 2, " NETWORK ", " VIP "}", "version" },
		{ "hello", "{\"version\": 1, " VIP "}", "network" },
		{ "hello", "{\"version\": 1, \"network\": \"0011\", " VIP "}", "network" },
		{ "hello", "{\"version\": 1, " NETWORK "}", "requires virtual addresses" },
		{ "hello", "{\"version\": 1, " NETWORK ", \"mode\": \"dnsrr\", " VIP "}",
		  "dnsrr must have none" },
		{ "hello", "{\"version\": 1, " NETWORK ", \"mode\": \"x\", " VIP "}", "mode" },
		{ "hello", "{\"version\": 1, " NETWORK ", \"vips\": [{\"address\": \"10.1.0.9\"}]}",
		  "return" },
		{ "hello",
		  "{\"version\": 1, " NETWORK ", " VIP ", \"ports\": [{\"targetPort\": 80}]}",
		  "publishedPort" },
		{ "hello",
		  "{\"version\": 1, " NETWORK ", " VIP ", \"ports\": [{\"publishedPort\": 80}]}",
		  "targetPort" },
		{ "hello.world", "{\"version\": 1, " NETWORK ", " VIP "}", "DNS name component" },
		{ "hello-", "{\"version\": 1, " NETWORK ", " VIP "}", "DNS name component" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct definition of = defined(cases[i].name, cases[i].body);
		struct service_def d;

		if (service_def_parse(&of, &d, &err) == 0)
			fail_msg("taken: %s", cases[i].body);
		if (!strstr(err.msg, cases[i].why))
			fail_msg("%s: \"%s\" does not say %s", cases[i].body, err.msg,
				 cases[i].why);
	}
}

static void invalid_ports_are_refused_with_the_reason(void **state)
{
	static const struct {
		const char *ports, *why;
	} cases[] = {
		{ "[{\"targetPort\": 0}]", "targetPort" },
		{ "[{\"targetPort\": 65536}]", "targetPort" },
		{ "[{\"targetPort\": 80, \"protocol\": \"icmp\"}]", "must be tcp, udp or sctp" },
		{ "[{\"targetPort\": 80, \"publishMode\": \"all\"}]", "neither ingress nor host" },
		{ "[{\"targetPort\": 80, \"publishedPort\": 8080}, {\"targetPort\": 81, "
		  "\"publishedPort\": 8080}]",
		  "published twice" },
		{ "80", "ports" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *doc = json_object();
		const struct jnode root = jn_root(doc);
		struct service_settings s = { 0 };

		json_object_set_new(doc, "ports",
				    json_loads(cases[i].ports, JSON_DECODE_ANY, NULL));
		err = (struct err){ 0 };
		if (service_settings_read(&root, &s, &err) == 0)
			fail_msg("taken: %s", cases[i].ports);
		if (!strstr(err.msg, cases[i].why))
			fail_msg("%s: \"%s\" does not say %s", cases[i].ports, err.msg,
				 cases[i].why);
	}
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(another_node_reads_the_same_service),
		cmocka_unit_test(another_node_reads_the_same_change),
		cmocka_unit_test(a_change_records_whose_changes_it_includes),
		cmocka_unit_test(a_service_with_later_fields_is_read),
		cmocka_unit_test(an_invalid_service_is_refused_with_the_reason),
		cmocka_unit_test(invalid_ports_are_refused_with_the_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
