/* SPDX-License-Identifier: GPL-2.0-or-later */
/* acl_test - parsing of network ACLs into non-overlapping ranges ("boxes"), and invalid ACLs */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "lib/firewall/lists/acl.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"

static struct err said;

static int read_text(const char *text, struct acl *ret)
{
	AUTO_JSON json_t *doc = NULL;
	struct jnode list;

	assert_int_equal(jn_parse(text, strlen(text), &doc, &said), 0);
	list = jn_root(doc);

	return acl_parse(&list, "net", ACL_INGRESS, ret, &said);
}

static bool box_contains(const struct acl_box *box, int side, const void *value, size_t len)
{
	return memcmp(value, box->ranges[side].from, len) >= 0 &&
	       memcmp(value, box->ranges[side].to, len) <= 0;
}

/* Count the boxes that match: 0 or 1, because boxes never overlap. */
static int count_matching_boxes(const struct acl *a, const char *address, uint8_t protocol,
				uint16_t port)
{
	uint16_t net = htons(port);
	struct ip_addr ip;
	int n = 0;

	assert_int_equal(ip_parse(address, &ip), 0);
	for (size_t i = 0; i < a->n_boxes; i++)
		n += a->boxes[i].family == ip.family &&
		     box_contains(&a->boxes[i], ACL_ADDRESS, ip.bytes, ip_size(ip.family)) &&
		     box_contains(&a->boxes[i], ACL_PROTOCOL, &protocol, 1) &&
		     box_contains(&a->boxes[i], ACL_PORT, &net, 2);

	return n;
}

static void a_rule_matches_its_cidr_protocol_and_ports(void **state)
{
	AUTO(acl_clear) struct acl a = { 0 };

	(void)state;
	assert_int_equal(read_text("[{\"cidr\": \"10.1.0.0/16\", \"protocol\": \"TCP\","
				   " \"port\": \"80-90\"}]",
				   &a),
			 0);
	assert_int_equal(a.n_boxes, 1);
	assert_int_equal(count_matching_boxes(&a, "10.1.0.0", IPPROTO_TCP, 80), 1);
	assert_int_equal(count_matching_boxes(&a, "10.1.255.255", IPPROTO_TCP, 90), 1);
	assert_int_equal(count_matching_boxes(&a, "10.0.255.255", IPPROTO_TCP, 80), 0);
	assert_int_equal(count_matching_boxes(&a, "10.2.0.0", IPPROTO_TCP, 80), 0);
	assert_int_equal(count_matching_boxes(&a, "10.1.0.0", IPPROTO_UDP, 80), 0);
	assert_int_equal(count_matching_boxes(&a, "10.1.0.0", IPPROTO_TCP, 79), 0);
	assert_int_equal(count_matching_boxes(&a, "10.1.0.0", IPPROTO_TCP, 91), 0);
}

static void a_missing_condition_matches_everything(void **state)
{
	AUTO(acl_clear) struct acl a = { 0 };

	(void)state;
	assert_int_equal(read_text("[{}]", &a), 0);
	assert_int_equal(a.n_boxes, 2);
	assert_int_equal(count_matching_boxes(&a, "0.0.0.0", 0, 0), 1);
	assert_int_equal(count_matching_boxes(&a, "ffff::ffff", 255, 65535), 1);
}

static void icmp_matches_the_protocol_of_each_family(void **state)
{
	AUTO(acl_clear) struct acl a = { 0 };

	(void)state;
	assert_int_equal(read_text("[{\"protocol\": \"icmp\"}]", &a), 0);
	assert_int_equal(count_matching_boxes(&a, "10.0.0.1", IPPROTO_ICMP, 8), 1);
	assert_int_equal(count_matching_boxes(&a, "10.0.0.1", IPPROTO_ICMPV6, 8), 0);
	assert_int_equal(count_matching_boxes(&a, "fd00::1", IPPROTO_ICMPV6, 8), 1);
}

static void an_empty_list_counts_as_given(void **state)
{
	AUTO(acl_clear) struct acl a = { 0 };

	(void)state;
	assert_false(acl_is_set(&a));
	assert_int_equal(read_text("[]", &a), 0);
	assert_true(acl_is_set(&a));
	assert_int_equal(a.n_boxes, 0);
}

/* Nested, partly overlapping and duplicate rules. */
static void overlapping_rules_yield_disjoint_boxes(void **state)
{
	static const char text[] =
		"[{\"cidr\": \"10.1.2.0/24\", \"protocol\": \"tcp\", \"port\": 80},"
		" {\"cidr\": \"10.1.0.0/16\", \"protocol\": \"tcp\", \"port\": \"70-75\"},"
		" {\"cidr\": \"10.1.0.0/16\", \"protocol\": \"tcp\", \"port\": \"74-100\"},"
		" {\"cidr\": \"10.0.0.0/8\", \"protocol\": \"icmp\"},"
		" {\"cidr\": \"10.1.2.0/24\"},"
		" {\"cidr\": \"0.0.0.0/0\", \"protocol\": \"tcp\", \"port\": 80},"
		" {\"cidr\": \"10.1.2.0/24\", \"protocol\": \"tcp\", \"port\": 80}]";
	static const struct {
		const char *address;
		uint8_t protocol;
		uint16_t port;
		int count;
	} points[] = {
		{ "10.1.2.3", IPPROTO_TCP, 80, 1 },  { "10.1.3.3", IPPROTO_TCP, 80, 1 },
		{ "8.8.8.8", IPPROTO_TCP, 80, 1 },   { "255.255.255.255", IPPROTO_TCP, 80, 1 },
		{ "0.0.0.0", IPPROTO_TCP, 80, 1 },   { "10.1.3.3", IPPROTO_TCP, 74, 1 },
		{ "10.1.3.3", IPPROTO_TCP, 101, 0 }, { "10.1.2.3", IPPROTO_TCP, 101, 1 },
		{ "10.9.2.3", IPPROTO_ICMP, 0, 1 },  { "10.1.2.3", IPPROTO_ICMP, 0, 1 },
		{ "10.1.3.3", IPPROTO_UDP, 80, 0 },  { "11.1.2.3", IPPROTO_TCP, 81, 0 },
	};
	AUTO(acl_clear) struct acl a = { 0 };

	(void)state;
	assert_int_equal(read_text(text, &a), 0);
	for (size_t i = 0; i < ARRAY_SIZE(points); i++)
		assert_int_equal(count_matching_boxes(&a, points[i].address, points[i].protocol,
						      points[i].port),
				 points[i].count);
}

static void the_name_depends_on_the_network_and_the_rules(void **state)
{
	AUTO(acl_clear) struct acl one = { 0 };
	AUTO(acl_clear) struct acl same = { 0 };
	AUTO(acl_clear) struct acl other = { 0 };
	AUTO(acl_clear) struct acl elsewhere = { 0 };
	AUTO_JSON json_t *doc = json_pack("[{s:i,s:s}]", "port", 80, "protocol", "tcp");
	struct jnode list = jn_root(doc);

	(void)state;
	assert_int_equal(acl_parse(&list, "net", ACL_INGRESS, &one, &said), 0);
	assert_int_equal(read_text("[{\"Protocol\": \"tcp\", \"port\": \"80\"}]", &same), 0);
	assert_int_equal(read_text("[{\"protocol\": \"tcp\", \"port\": 81}]", &other), 0);
	assert_int_equal(acl_parse(&list, "net2", ACL_INGRESS, &elsewhere, &said), 0);
	assert_string_equal(one.name, same.name);
	assert_string_not_equal(one.name, other.name);
	assert_string_not_equal(one.name, elsewhere.name);
}

static void an_invalid_rule_is_refused_with_its_position(void **state)
{
	static const struct {
		const char *text, *words;
	} bad[] = {
		{ "{}", "not a list" },
		{ "[7]", "[0]" },
		{ "[{\"ports\": 80}]", "[0]: \"ports\" is an unknown key" },
		{ "[{}, {\"cidr\": \"10.0.0.1/8\"}]", "[1]: cidr has host bits" },
		{ "[{\"cidr\": \"10.0.0.0\"}]", "[0].cidr" },
		{ "[{\"protocol\": \"esp\"}]", "[0].protocol: \"esp\"" },
		{ "[{\"port\": 80}]", "[0]: a port needs" },
		{ "[{\"port\": 80, \"protocol\": \"icmp\"}]", "[0]: a port needs" },
		{ "[{\"port\": 0, \"protocol\": \"tcp\"}]", "[0].port" },
		{ "[{\"port\": 65536, \"protocol\": \"tcp\"}]", "[0].port" },
		{ "[{\"port\": \"90-80\", \"protocol\": \"tcp\"}]", "[0].port: \"90-80\"" },
		{ "[{\"port\": \"80-\", \"protocol\": \"tcp\"}]", "[0].port: \"80-\"" },
		{ "[{\"port\": \"80-90x\", \"protocol\": \"tcp\"}]", "[0].port" },
		{ "[{\"port\": \"-80\", \"protocol\": \"tcp\"}]", "[0].port" },
		{ "[{\"port\": \"80-65536\", \"protocol\": \"tcp\"}]", "[0].port" },
		{ "[{\"port\": \"\", \"protocol\": \"tcp\"}]", "[0].port" },
		{ "[{\"port\": 8.5, \"protocol\": \"tcp\"}]", "[0].port" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		struct acl a = { 0 };

		if (read_text(bad[i].text, &a) != -EINVAL || !strstr(said.msg, bad[i].words))
			fail_msg("%s: %s", bad[i].text, said.msg);
		assert_false(acl_is_set(&a));
		assert_null(a.boxes);
	}
}

/* Each rule has a different port; 600 rules in both families exceed the limit. */
static void a_list_with_too_many_rules_is_refused(void **state)
{
	AUTO_JSON json_t *doc = json_array();
	struct jnode list = jn_root(doc);
	struct acl a = { 0 };

	(void)state;
	for (int i = 1; i <= 600; i++)
		json_array_append_new(doc, json_pack("{s:s,s:i}", "protocol", "tcp", "port", i));
	assert_int_equal(acl_parse(&list, "net", ACL_INGRESS, &a, &said), -EINVAL);
	assert_non_null(strstr(said.msg, "1024 disjoint ranges"));
}

static void a_list_of_routed_subnets_takes_no_protocol(void **)
{
	AUTO_JSON json_t *doc = json_pack("[{s:s,s:s}]", "cidr", "10.2.0.0/24", "protocol", "tcp");
	const struct jnode list = jn_root(doc);
	struct acl a;

	assert_int_equal(acl_parse(&list, "net", ACL_ROUTED, &a, &said), -EINVAL);
	assert_non_null(strstr(said.msg, "use cidr alone"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_rule_matches_its_cidr_protocol_and_ports),
		cmocka_unit_test(a_missing_condition_matches_everything),
		cmocka_unit_test(icmp_matches_the_protocol_of_each_family),
		cmocka_unit_test(an_empty_list_counts_as_given),
		cmocka_unit_test(overlapping_rules_yield_disjoint_boxes),
		cmocka_unit_test(the_name_depends_on_the_network_and_the_rules),
		cmocka_unit_test(an_invalid_rule_is_refused_with_its_position),
		cmocka_unit_test(a_list_with_too_many_rules_is_refused),
		cmocka_unit_test(a_list_of_routed_subnets_takes_no_protocol),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
