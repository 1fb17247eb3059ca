/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port_mapping_test - a published port, from and to an entry of "portMappings" */
#include "lib/base/port-mapping.h"

#include <errno.h>
#include <netinet/in.h>

#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "tests/unit/json_text.h"

#define WEB "'hostPort':8080,'containerPort':80,'protocol':'tcp'"

static struct port_mapping parse(const char *text)
{
	AUTO_JSON json_t *doc = json_of_text(text);
	const struct jnode entry = jn_root(doc);
	struct port_mapping port;

	assert_int_equal(port_mapping_from_json(&entry, &port, NULL), 0);

	return port;
}

/* Compares the texts, because cached results keep the order of the keys. */
static void assert_written_as(const char *text, const char *expected_text)
{
	const struct port_mapping port = parse(text);
	AUTO_JSON json_t *written = port_mapping_to_json(&port);
	AUTO_JSON json_t *expected = json_of_text(expected_text);
	AUTO_FREE char *have = json_dumps(written, 0), *want = json_dumps(expected, 0);

	assert_string_equal(have, want);
}

static void an_unset_address_differs_from_a_wildcard(void **)
{
	assert_int_equal(parse("{" WEB "}").host_ip.family, AF_UNSPEC);
	assert_int_equal(parse("{" WEB ",'hostIP':''}").host_ip.family, AF_UNSPEC);
	assert_int_equal(parse("{" WEB ",'hostIP':'0.0.0.0'}").host_ip.family, AF_INET);
	assert_int_equal(parse("{" WEB ",'hostIP':'::'}").host_ip.family, AF_INET6);
}

static void each_extension_sets_its_member(void **)
{
	assert_int_equal(parse("{" WEB ",'range':3}").n_following_ports, 2);
	assert_true(parse("{" WEB ",'reserved':true}").reserved_by_engine);
	assert_true(parse("{" WEB ",'reservedAllIPv4':true}").engine_reserves_wildcard[0]);
	assert_true(parse("{" WEB ",'reservedAllIPv6':true}").engine_reserves_wildcard[1]);
	assert_true(parse("{" WEB ",'afterServices':true}").is_pod_port);
	assert_true(parse("{" WEB ",'direct':true}").engine_forwards_without_dnat);
}

static void heddles_entries_are_written_as_they_were_read(void **)
{
	static const char *const entries[] = {
		"{" WEB "}",
		"{" WEB ",'hostIP':'0.0.0.0'}",
		"{" WEB ",'hostIP':'::'}",
		"{" WEB ",'hostIP':'2001:db8::1','direct':true}",
		"{" WEB ",'hostIP':'192.0.2.1','reservedAllIPv4':true,'reserved':true}",
		"{" WEB ",'reservedAllIPv4':true,'reservedAllIPv6':true,'reserved':true}",
		"{" WEB ",'afterServices':true}",
		"{" WEB ",'inputRules':true}",
		"{" WEB ",'inputRulesIPv6':true}",
		"{" WEB ",'inputRules':true,'listRestricts':true}",
		"{'hostPort':1,'containerPort':1,'protocol':'sctp','range':65535}",
	};

	for (size_t i = 0; i < ARRAY_SIZE(entries); i++)
		assert_written_as(entries[i], entries[i]);
}

static void other_spellings_are_normalized(void **)
{
	assert_written_as("{'HostPort':8080,'ContainerPort':80,'Protocol':'TCP','HostIP':''}",
			  "{" WEB "}");
	assert_written_as("{'containerPort':80,'hostPort':8080,'range':1,'other':1}", "{" WEB "}");
}

static void an_invalid_entry_leaves_the_output_untouched(void **)
{
	AUTO_JSON json_t *doc = json_of_text("{" WEB ",'hostIP':'localhost'}");
	const struct jnode entry = jn_root(doc);
	struct port_mapping port = { .host_port = 7 };
	struct err e = { 0 };

	assert_int_equal(port_mapping_from_json(&entry, &port, &e), -EINVAL);
	assert_int_equal(e.cni_code, CNI_E_CONFIG);
	assert_int_equal(port.host_port, 7);
}

static void a_stored_list_keeps_its_order_and_loses_invalid_entries(void **)
{
	AUTO_JSON json_t *stored =
		json_of_text("[{" WEB "}, 7, {'hostPort':1}, {'hostPort':2,'containerPort':3}]");
	size_t n, n_none;
	AUTO_FREE struct port_mapping *ports = port_mapping_list_from_json(stored, &n);
	AUTO_JSON json_t *written = port_mapping_list_to_json(ports, n);

	assert_json(written, "[{" WEB "}, {'hostPort':2,'containerPort':3,'protocol':'tcp'}]");
	free(port_mapping_list_from_json(NULL, &n_none));
	assert_int_equal(n_none, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_unset_address_differs_from_a_wildcard),
		cmocka_unit_test(each_extension_sets_its_member),
		cmocka_unit_test(heddles_entries_are_written_as_they_were_read),
		cmocka_unit_test(other_spellings_are_normalized),
		cmocka_unit_test(an_invalid_entry_leaves_the_output_untouched),
		cmocka_unit_test(a_stored_list_keeps_its_order_and_loses_invalid_entries),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
