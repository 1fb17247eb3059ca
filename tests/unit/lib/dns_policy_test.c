/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which servers get the queries of a container that has servers of its own, under each kind of restriction. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/names/dns-policy.h"
#include "lib/names/zone-file.h"
#include "tests/unit/json_text.h"

#define INTERNET "'egress': [{'to': 'internet'}]"
#define WITH(to) "'egress': [{'to': 'internet'}, {'to': '" to "'}]"

/* The network's servers, which keep the machine's resolv.conf out of these tests. */
#define USUAL "10.0.0.1,127.0.0.53"

struct row {
	const char *firewall; /* its keys */
	const char *arg;      /* CONTAINER_DNS_ARG */
	const char *servers;  /* that get a query for example.org; "": none */
};

static void assert_rows(const struct row *rows, size_t n)
{
	for (const struct row *row = rows; row < rows + n; row++) {
		AUTO_FREE char *text =
			xasprintf("{'dnsServers': ['10.0.0.1', '127.0.0.53'], 'firewall': {%s}}",
				  row->firewall);
		AUTO_FREE char *args = xasprintf(CONTAINER_DNS_ARG "=%s", row->arg);
		AUTO_JSON json_t *conf = json_of_text(text);
		const struct cni_request rq = { .conf = jn_root(conf), .args = args };
		AUTO(dns_policy_text_clear) struct dns_policy_text strings = {};
		struct zone_entry entry = { .blocks_query_forwarding =
						    strstr(row->firewall, "'internal': true") };
		const char *servers = "";

		assert_int_equal(dns_policy_fill_zone_entry(&rq, &entry, &strings, nullptr), 0);
		if (dns_policy_can_forward(&entry, "example.org"))
			servers = entry.upstream_servers ?: "the host's";
		if (strcmp(servers, row->servers) != 0)
			fail_msg("{%s} with %s: \"%s\", not \"%s\"", row->firewall, row->arg,
				 servers, row->servers);
	}
}

static void without_an_enforced_list_the_servers_count_as_given(void **)
{
	static const struct row rows[] = {
		{ "", "lan/10.0.0.9,internet/9.9.9.9", "10.0.0.9,9.9.9.9" },
		{ "", "host/127.0.0.9", "127.0.0.9" },
		{ "", "default/9.9.9.9", USUAL },
		{ "'ingressPolicy': 'isolated'", "peer/10.0.0.9", "10.0.0.9" },
		{ "'internal': false", "lan/10.0.0.9", "10.0.0.9" },
		{ "'allowMode': 'audit', " INTERNET, "lan/10.0.0.9", "10.0.0.9" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

static void a_loopback_address_counts_only_if_no_other_is_left(void **)
{
	static const struct row rows[] = {
		{ "", "host/127.0.0.1,host/::1,lan/10.0.0.9", "10.0.0.9" },
		{ "", "host/127.0.0.1,host/::1", "127.0.0.1,::1" },
		{ INTERNET, "host/127.0.0.53,internet/9.9.9.9", "9.9.9.9" },
		{ INTERNET, "lan/10.0.0.9,host/127.0.0.53", "127.0.0.53" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

static void a_list_leaves_the_servers_that_it_permits_and_the_usual_ones(void **)
{
	static const struct row rows[] = {
		{ INTERNET, "lan/10.0.0.9,internet/9.9.9.9,lan/10.0.0.1", "9.9.9.9,10.0.0.1" },
		{ INTERNET, "lan/10.0.0.9", "" },
		{ INTERNET, "special/169.254.7.7", "" },
		{ INTERNET, "peer/10.0.0.9", "10.0.0.9" },
		{ INTERNET, "lan/10.0.0.9,default/10.0.0.9", "" },
		{ WITH("lan"), "lan/10.0.0.9,host/10.0.0.8", "10.0.0.9" },
		{ WITH("host"), "lan/10.0.0.9,host/10.0.0.8", "10.0.0.8" },
		{ WITH("host"), "host/127.0.0.9", "" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

static void other_restrictions_leave_the_container_no_say(void **)
{
	static const struct row rows[] = {
		{ "'internal': true", "peer/10.0.0.9,lan/10.0.0.1", "" },
		{ "'egress': []", "lan/10.0.0.1", "" },
		{ "'egress': [{'to': 'lan'}]", "lan/10.0.0.1", "" },
		{ "'egress': [{'cidr': '10.0.0.0/8'}]", "lan/10.0.0.9", USUAL },
		{ "'egress': [{'to': 'example.org'}]", "peer/10.0.0.9", USUAL },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

/* It has "gateway", and no place for a server that the container could not reach itself. */
static void the_argument_that_3_1_0_has_stored_still_counts(void **)
{
	static const struct row rows[] = {
		{ "", "10.0.0.9,gateway/10.0.0.8", "10.0.0.9,10.0.0.8" },
		{ WITH("host"), "10.0.0.9,gateway/10.0.0.8", "10.0.0.8" },
		{ WITH("lan"), "10.0.0.9,gateway/10.0.0.8", "" },
		{ INTERNET, "10.0.0.1", "10.0.0.1" },
	};

	assert_rows(rows, ARRAY_SIZE(rows));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(without_an_enforced_list_the_servers_count_as_given),
		cmocka_unit_test(a_loopback_address_counts_only_if_no_other_is_left),
		cmocka_unit_test(a_list_leaves_the_servers_that_it_permits_and_the_usual_ones),
		cmocka_unit_test(other_restrictions_leave_the_container_no_say),
		cmocka_unit_test(the_argument_that_3_1_0_has_stored_still_counts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
