/* SPDX-License-Identifier: GPL-2.0-or-later */
/* users_request_test - parsing and validation of untrusted requests to heddle-users */
#include "libexec/users/request.h"

#include <errno.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/container-name.h"

static void query_methods_are_parsed(void **state)
{
	static const char networks[] = "{\"method\": \"networks\", \"params\": {}}";
	static const char containers[] = "{\"method\": \"containers\"}";
	static const char why[] = "{\"method\": \"why\", \"params\": "
				  "{\"id\": \"db\", \"target\": \"[fd00::3]:53/udp\"}}";
	static struct request rq;

	(void)state;
	assert_int_equal(user_request_parse(networks, strlen(networks), &rq, NULL), 0);
	assert_int_equal(rq.method, REQUEST_NETWORKS);
	assert_int_equal(user_request_parse(containers, strlen(containers), &rq, NULL), 0);
	assert_int_equal(rq.method, REQUEST_CONTAINERS);
	assert_int_equal(user_request_parse(why, strlen(why), &rq, NULL), 0);
	assert_int_equal(rq.method, REQUEST_WHY);
	assert_string_equal(rq.target, "[fd00::3]:53/udp");
}

static void both_methods_are_read(void **state)
{
	static const char attach[] =
		"{\"method\": \"attach\", \"params\": {\"network\": \"web\", "
		"\"id\": \"4f0c\", \"name\": \"db\", \"interface\": \"net1\"}}";
	static const char detach[] = "{\"params\": {\"id\": \"4f0c\"}, \"method\": \"detach\"}";
	static struct request rq;

	(void)state;
	assert_int_equal(user_request_parse(attach, strlen(attach), &rq, NULL), 0);
	assert_int_equal(rq.method, REQUEST_ATTACH);
	assert_string_equal(rq.network, "web");
	assert_string_equal(rq.container_id, "4f0c");
	assert_string_equal(rq.name, "db");
	assert_string_equal(rq.ifname, "net1");
	assert_int_equal(user_request_parse(detach, strlen(detach), &rq, NULL), 0);
	assert_int_equal(rq.method, REQUEST_DETACH);
	assert_string_equal(rq.network, "");
	assert_string_equal(rq.name, "");
}

/*
 * Go's encoder and Podman spell keys differently; a missed key would open the port on every
 * address.
 */
static void a_ports_host_address_is_recognized_in_any_spelling(void **state)
{
	static const char text[] =
		"{\"method\":\"attach\",\"params\":{\"network\":\"web\",\"id\":\"x\","
		"\"ports\":[{\"hostport\":80,\"ContainerPort\":8080,"
		"\"hostip\":\"127.0.0.1\"}]}}";
	static struct request rq;

	(void)state;
	assert_int_equal(user_request_parse(text, strlen(text), &rq, NULL), 0);
	assert_int_equal(rq.n_ports, 1);
	assert_int_equal(rq.ports[0].host_port, 80);
	assert_true(ip_is_loopback(&rq.ports[0].host_ip));
}

/* The process that parses untrusted input may have been compromised by it. */
static void an_unterminated_request_is_refused(void **state)
{
	static struct request rq;

	(void)state;
	memset(&rq, 'a', sizeof(rq));
	rq.method = REQUEST_ATTACH;
	assert_true(user_request_validate(&rq, NULL) < 0);
	memset(&rq, 0, sizeof(rq));
	rq.method = REQUEST_NETWORKS;
	assert_int_equal(user_request_validate(&rq, NULL), 0);
	rq.n_ports = REQUEST_PORTS + 1;
	assert_true(user_request_validate(&rq, NULL) < 0);
}

static void a_port_of_a_protocol_without_ports_is_refused(void **state)
{
	static struct request rq = {
		.method = REQUEST_NETWORKS,
		.n_ports = 1,
		.ports = { { .proto = IPPROTO_UDP,
			     .host_port = 53,
			     .container_port = 53,
			     .host_ip.family = AF_INET } },
	};

	(void)state;
	assert_int_equal(user_request_validate(&rq, NULL), 0);
	rq.ports[0].proto = IPPROTO_ICMP;
	assert_true(user_request_validate(&rq, NULL) < 0);
}

#define ATTACH(params) "{\"method\":\"attach\",\"params\":{" params "}}"
#define MANY                                                                                       \
	"\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\",\"a\","     \
	"\"a\",\"a\","
#define LONG "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

static void everything_else_is_refused_with_the_reason(void **state)
{
	static const struct {
		const char *text, *words;
	} cases[] = {
		{ "", "" },
		{ "hello", "" },
		{ "{\"method\":", "" },
		{ "[]", "an object" },
		{ "{}", "method is missing" },
		{ "{\"params\":{\"id\":\"x\"}}", "method is missing" },
		{ "{\"method\":null,\"params\":{\"id\":\"x\"}}", "method is missing" },
		{ "{\"method\":\"attach\"}", "id" },
		{ "{\"method\":\"attach\",\"params\":\"x\"}", "an object" },
		{ "{\"method\":\"steal\",\"params\":{\"id\":\"x\"}}", "unknown method" },
		{ "{\"method\":\"attach\",\"uid\":0,\"params\":{}}", "\"uid\" is unknown" },
		{ "{\"method\":\"why\",\"params\":{\"id\":\"x\"}}", "target" },
		{ "{\"method\":\"why\",\"params\":{\"id\":\"a;b\",\"target\":\"x:1\"}}", "id" },
		{ "{\"method\":\"why\",\"params\":{\"id\":\"x\",\"target\":\"a;b:1\"}}", "target" },
		{ ATTACH("\"id\":\"x\""), "network" },
		{ ATTACH("\"network\":\"web\""), "id" },
		{ ATTACH("\"network\":\"web\",\"id\":7"), "a string" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"uid\":0"), "\"uid\" is unknown" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"ports\":[{\"hostPort\":0}]"),
		  "hostPort" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\","
			 "\"ports\":[{\"hostPort\":2000,\"containerPort\":2000,\"range\":1025}]"),
		  "more than 1024 ports" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"ID\":\"y\""), "\"ID\" is unknown" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"ips\":\"10.0.0.1\""), "not a list" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"ips\":[\"10.0.0\"]"), "10.0.0" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"aliases\":[\"a b\"]"), "aliases" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"aliases\":[\"*.\"]"), "aliases" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"aliases\":[\"*.a,b\"]"), "aliases" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"aliases\":[1]"), "a string" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"aliases\":[" MANY "\"a\"]"), "16" },
		{ ATTACH("\"network\":\"../web\",\"id\":\"x\""), "network" },
		{ ATTACH("\"network\":\"web\",\"id\":\"../x\""), "id" },
		{ ATTACH("\"network\":\"web\",\"id\":\"a\\nb\""), "id" },
		{ ATTACH("\"network\":\"web\",\"id\":\"" LONG "\""), "64 characters" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"name\":\"" LONG "\""),
		  "63 characters" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"name\":\"a\\u001b[2J\""), "name" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"name\":\"a;MAC=1\""), "name" },
		{ ATTACH("\"network\":\"web\",\"id\":\"x\",\"interface\":\"a/b\""), "interface" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		static struct request rq;
		struct err e = { 0 };

		assert_true(user_request_parse(cases[i].text, strlen(cases[i].text), &rq, &e) < 0);
		if (!*e.msg || !strstr(e.msg, cases[i].words))
			fail_msg("%s: %s", cases[i].text, e.msg);
	}
}

/*
 * A container's short ID is a DNS name without the user's domain.  It must keep the user's prefix, so
 * no ID of a user may pass for nerdctl's NAMESPACE-HEX, whose namespace is stripped.
 */
static void a_user_cannot_choose_a_bare_short_id(void **state)
{
	static const char *const prefixes[] = { "", "-", "a-", "default-" };
	size_t n_accepted = 0;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		for (int digits = CONTAINER_SHORT_ID; digits <= 64; digits++) {
			AUTO_FREE char *text =
				xasprintf(ATTACH("\"network\":\"web\",\"id\":\"%s%.*s\""),
					  prefixes[i], digits, LONG);
			AUTO_FREE char *id = NULL;
			static struct request rq;

			if (user_request_parse(text, strlen(text), &rq, NULL) < 0)
				continue;
			id = xasprintf(CNI_USER_ID "%s", 1000U, rq.container_id);
			assert_string_equal(container_id_strip_namespace(id), id);
			n_accepted++;
		}
	assert_true(n_accepted > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_methods_are_read),
		cmocka_unit_test(query_methods_are_parsed),
		cmocka_unit_test(a_ports_host_address_is_recognized_in_any_spelling),
		cmocka_unit_test(an_unterminated_request_is_refused),
		cmocka_unit_test(a_port_of_a_protocol_without_ports_is_refused),
		cmocka_unit_test(a_user_cannot_choose_a_bare_short_id),
		cmocka_unit_test(everything_else_is_refused_with_the_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
