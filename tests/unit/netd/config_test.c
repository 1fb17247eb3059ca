/* SPDX-License-Identifier: GPL-2.0-or-later */
/* config_test - parsing, validation and reloading of netd.conf */
#include "netd/node/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/text.h"

static struct err err;

static int parse(const char *text, struct config *ret)
{
	return config_parse("netd.conf", text, ret, &err);
}

/* Parse a valid config; release the result with config_clear(). */
static struct config parse_valid(const char *text)
{
	struct config c;

	if (parse(text, &c) < 0)
		fail_msg("%s", err.msg);

	return c;
}

static void an_empty_file_is_all_defaults(void **state)
{
	struct config c = parse_valid("");
	char path[CONFIG_SOCKET_LEN];

	(void)state;
	assert_true(c.listen.count >= 1);
	assert_int_equal(c.listen.list[0].port, CONFIG_PORT);
	assert_false(ip_is_set(&c.advertise_ip));
	assert_int_equal(c.seeds.count, 0);
	assert_string_equal(c.data_dir, "/var/lib/heddle/netd");
	assert_string_equal(c.cni_conf_dir, "/etc/cni/net.d");
	assert_string_equal(config_control_socket_path(&c, path), "/run/heddle/netd.sock");
	assert_string_equal(c.metrics_listen_addr.path, "/run/heddle/metrics.sock");
	assert_false(config_stays_in_network(&c, "pods") ||
		     config_network_is_unguarded(&c, "pods"));
	assert_false(c.has_run_as_user);
	assert_string_equal(c.extra_driver_socket_path, "/run/docker/plugins/heddle.sock");
	assert_int_equal(c.log_level, LOG_INFO);
	assert_int_equal(c.vxlan_port, 4789);
	assert_int_equal(c.vni_min, 65536);
	assert_int_equal(c.vni_max, 131071);
	assert_int_equal(c.n_pools, 1);
	assert_true(c.masquerade);
	assert_false(c.fastpath);
	assert_true(c.may_relay_tunnel);
	config_clear(&c);
}

static void every_key_is_read(void **state)
{
	struct config c = parse_valid("# all of them\n"
				      "name = kiln-3\n"
				      "listen = 10.0.0.3:99, [fd00::3]:99\n"
				      "  advertise=10.0.0.9\n"
				      "seeds\t=\t10.0.0.1 kiln.example.org:7 10.0.0.2:5 fd00::1\n"
				      "data-dir = /a b/c\n"
				      "run-dir = /r\n"
				      "control-group =\n"
				      "cni-conf-dir = /n\n"
				      "always-in = pods, web\n"
				      "unguarded = pods\n"
				      "user = root\n"
				      "log-level = debug\n"
				      "log-format = json\n"
				      "metrics = [::1]:9000\n"
				      "vxlan-port = 8472\n"
				      "trusted-interfaces = eth1, br-lan\n"
				      "vni-range = 7-7\n"
				      "docker-socket = /d.sock\n"
				      "default-pools = 10.0.0.0/8 size 24,192.168.0.0/16  size 26\n"
				      "fastpath = true\n"
				      "relay = false\n"
				      "masquerade = false");

	(void)state;
	assert_string_equal(c.name, "kiln-3");
	assert_int_equal(c.listen.count, 2);
	assert_int_equal(c.listen.list[1].port, 99);
	assert_int_equal(c.listen.list[1].ip.family, AF_INET6);
	assert_int_equal(c.advertise_ip.bytes[3], 9);
	assert_int_equal(c.seeds.count, 3);
	assert_int_equal(c.seeds.list[1].port, 5);
	assert_int_equal(c.n_seed_names, 1);
	assert_string_equal(c.seed_names[0].host, "kiln.example.org");
	assert_int_equal(c.seed_names[0].port, 7);
	assert_string_equal(c.data_dir, "/a b/c");
	assert_int_equal(c.control_socket_gid, (gid_t)-1);
	assert_true(config_stays_in_network(&c, "pods") && config_stays_in_network(&c, "web"));
	assert_false(config_stays_in_network(&c, "we") || config_stays_in_network(&c, "pods, web"));
	assert_true(config_network_is_unguarded(&c, "pods") &&
		    !config_network_is_unguarded(&c, "web"));
	assert_true(c.has_run_as_user);
	assert_int_equal(c.uid, 0);
	assert_int_equal(c.log_level, LOG_DEBUG);
	assert_int_equal(c.log_format, LOG_JSON);
	assert_null(c.metrics_listen_addr.path);
	assert_int_equal(c.metrics_listen_addr.tcp_addr.port, 9000);
	assert_string_equal(c.extra_driver_socket_path, "/d.sock");
	assert_int_equal(c.n_trusted_interfaces, 2);
	assert_string_equal(c.trusted_interfaces[1], "br-lan");
	assert_int_equal(c.vni_min, 7);
	assert_int_equal(c.n_pools, 2);
	assert_int_equal(c.pools[1].subnet_prefix_len, 26);
	assert_false(c.masquerade);
	assert_true(c.fastpath);
	assert_false(c.may_relay_tunnel);
	config_clear(&c);
}

static void an_invalid_setting_is_refused_with_its_line(void **state)
{
	static const struct {
		const char *text, *message;
	} cases[] = {
		{ "colour = red", "netd.conf:1: there is no key \"colour\"" },
		{ "\n\nname", "netd.conf:3: \"name\": a line is KEY = VALUE" },
		{ "name = a\nname = b", "netd.conf:2: name: given a second time" },
		{ "name = Kiln", "netd.conf:1: name: \"Kiln\": a node's name is" },
		{ "trusted-interfaces = eth*", "\"eth*\" is not an interface's name" },
		{ "trusted-interfaces = eth0 docker0", "docker0 is an interface of containers" },
		{ "trusted-interfaces = hb-bridge", "hb-bridge is an interface of containers" },
		{ "trusted-interfaces = br-0123456789ab", "is an interface of containers" },
		{ "listen =", "netd.conf:1: listen: \"\": at least one address" },
		{ "listen = 1.2.3.4:0", "netd.conf:1: listen: \"1.2.3.4:0\": \"1.2.3.4:0\" is no" },
		{ "listen = 1.2.3.4:1, 1.2.3.5:2", "a node has one port on all its addresses" },
		{ "listen = ::1:5:x", "is not an address" },
		{ "listen = [::1", "is not an address" },
		{ "listen = [::1]5", "is not an address" },
		{ "listen = 1 2 3 4 5 6 7 8 9", "is not an address" },
		{ "listen = ::1 ::2 ::3 ::4 ::5 ::6 ::7 ::8 ::9", "more than 8 addresses" },
		{ "advertise = 0.0.0.0", "other nodes cannot reach it" },
		{ "advertise = 10.0.0.1:4794", "expected an IP address without a port" },
		{ "advertise = 224.0.0.1", "other nodes cannot reach it" },
		{ "seeds = 10.0.0.300", "\"10.0.0.300\" is neither an address nor a name" },
		{ "seeds = kiln_1", "is neither an address nor a name" },
		{ "seeds = a b c d e f g h i", "or 8 names" },
		{ "data-dir = here", "the path must be absolute" },
		{ "always-in = pods, /etc", "\"/etc\" is not a network's name" },
		{ "control-group = no-such-group-here", "there is no such group" },
		{ "user = no-such-user-here", "there is no such user" },
		{ "log-level = loud", "expected one of error, warning, info, debug" },
		{ "log-format = xml", "expected one of text, json" },
		{ "metrics = tcp", "expected unix:PATH" },
		{ "vxlan-port = 70000", "netd.conf:1: vxlan-port: \"70000\": a port is" },
		{ "vxlan-port = -1", "a port is a number" },
		{ "vxlan-port = 0x10", "a port is a number" },
		{ "vni-range = 9-8", "expected FIRST-LAST" },
		{ "vni-range = 9", "expected FIRST-LAST" },
		{ "vni-range = 1-16777216", "expected FIRST-LAST" },
		{ "default-pools = 10.0.0.0/8", "expected NET size LEN" },
		{ "default-pools = 10.0.0.1/8 size 24", "host bits are set" },
		{ "default-pools = fd00::/48 size 64", "pools must be IPv4" },
		{ "default-pools = 10.0.0.0/8 size 31", "the size is from 8 to 30" },
		{ "default-pools = 10.0.0.0/8 size 7", "the size is from 8 to 30" },
		{ "default-pools = 10.0.0.0/8 size 9, 10.1.0.0/16 size 24", "overlap" },
		{ "masquerade = perhaps", "expected true or false" },
		{ "fastpath = 2", "expected true, false or force" },
		{ "relay = off", "expected true or false" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct config c;

		assert_int_equal(parse(cases[i].text, &c), -EINVAL);
		if (!strstr(err.msg, cases[i].message))
			fail_msg("\"%s\": %s", cases[i].text, err.msg);
	}
}

static int load(const char *text, size_t len, struct config *ret)
{
	char path[] = "/tmp/config_test.XXXXXX";
	AUTO_FD int fd = mkstemp(path);
	int r;

	assert_int_equal(write(fd, text, len), len);
	r = config_load(path, ret, &err);
	unlink(path);

	return r;
}

static void a_nul_in_a_value_is_refused(void **state)
{
	static const char text[] = "name = a\ndata-dir = /a\0b\n";
	struct config c;

	(void)state;
	assert_int_equal(load(text, sizeof(text) - 1, &c), -EILSEQ);
	assert_non_null(strstr(err.msg, ": line 2 has a NUL byte"));
}

static void a_bridge_of_nerdctl_is_not_trusted(void **state)
{
	struct config c = parse_valid("trusted-interfaces = nerdctl0 eth1 nerdctl1");

	(void)state;
	assert_int_equal(c.n_trusted_interfaces, 1);
	assert_string_equal(c.trusted_interfaces[0], "eth1");
	assert_string_equal(c.ignored_interfaces, "nerdctl0, nerdctl1");
	config_clear(&c);
}

static void a_socket_path_that_is_too_long_is_refused(void **state)
{
	char text[256];
	struct config c;

	(void)state;
	snprintf(text, sizeof(text), "run-dir = /%0100d", 0);
	assert_int_equal(parse(text, &c), -EINVAL);
	snprintf(text, sizeof(text), "metrics = unix:/%0107d", 0);
	assert_int_equal(parse(text, &c), -EINVAL);
}

static void a_missing_config_file_is_an_error(void **state)
{
	struct config c;

	(void)state;
	assert_int_equal(config_load("/nonexistent/netd.conf", &c, &err), -ENOENT);
}

/* With a byte-order mark and CRLF, a no-break space from a web page, and a comment that is not UTF-8. */
static void a_byte_order_mark_and_no_break_spaces_are_ignored(void **state)
{
	static const char text[] =
		"\xef\xbb\xbfname = a\r\n# B\xfcro \0\r\nvxlan-port\xc2\xa0=\xc2\xa0"
		"8472\r\n";
	struct config c;

	(void)state;
	assert_int_equal(load(text, sizeof(text) - 1, &c), 0);
	assert_string_equal(c.name, "a");
	assert_int_equal(c.vxlan_port, 8472);
	config_clear(&c);
}

static void a_reload_changes_only_the_settings_that_need_no_restart(void **state)
{
	struct config now = parse_valid("name = a\nlog-level = info\nseeds = 10.0.0.1\n");
	struct config next = parse_valid("name = b\nlog-level = error\nvxlan-port = 5\n");
	char left[64];

	(void)state;
	config_reload(&now, &next, left, sizeof(left));
	config_clear(&next);
	assert_string_equal(left, "name, vxlan-port");
	assert_string_equal(now.name, "a");
	assert_int_equal(now.vxlan_port, 4789);
	assert_int_equal(now.log_level, LOG_ERROR);
	assert_int_equal(now.seeds.count, 0);

	/*
	 * Reloading the same file repeats the report, except for settings that were already
	 * applied.
	 */
	next = parse_valid("name = b\nlog-level = error\nvxlan-port = 5\n");
	config_reload(&now, &next, left, sizeof(left));
	config_clear(&next);
	assert_string_equal(left, "name, vxlan-port");
	config_clear(&now);
}

static void only_another_value_is_a_change(void **)
{
	static const struct {
		const char *running, *file, *key;
	} cases[] = {
		{ "", "# a comment\nvxlan-port = 4789" },
		{ "relay = true\nfastpath = 0", "fastpath = false\nrelay = 1" },
		{ "always-in = a, b", "always-in = a b" },
		{ "always-in = a b", "always-in = a", "always-in" },
		{ "always-in = a", "always-in = a b", "always-in" },
		{ "data-dir = /a b", "data-dir = /a,b", "data-dir" },
		{ "fastpath = true", "fastpath = force", "fastpath" },
		{ "relay = false", "", "relay" },
		{ "metrics = off", "", "metrics" },
		/* The default of metrics follows run-dir. */
		{ "", "run-dir = /run/other", "run-dir" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct config running = parse_valid(cases[i].running);
		struct config file = parse_valid(cases[i].file);
		struct config_change changes[CONFIG_KEYS];

		assert_int_equal(config_list_changes(&running, &file, changes), !!cases[i].key);
		if (cases[i].key)
			assert_string_equal(changes[0].key, cases[i].key);
		config_clear(&running);
		config_clear(&file);
	}
}

static void seed_limits_apply_to_each_kind_separately(void **)
{
	char text[1024] = "seeds =";
	struct config c = parse_valid("seeds = a b c d e f g h 10.0.0.1");

	assert_int_equal(c.n_seed_names, CONFIG_NAMES_MAX);
	assert_int_equal(c.seeds.count, 1);
	config_clear(&c);

	for (int i = 1; i <= CONFIG_SEEDS_MAX; i++)
		text_append(text, sizeof(text), " ", "10.0.0.%d", i);
	text_append(text, sizeof(text), " ", "a");
	c = parse_valid(text);
	assert_int_equal(c.seeds.count, CONFIG_SEEDS_MAX);
	assert_int_equal(c.n_seed_names, 1);
	config_clear(&c);

	text_append(text, sizeof(text), " ", "10.0.1.1");
	assert_int_equal(parse(text, &c), -EINVAL);
}

static void an_empty_pool_is_quoted_as_empty(void **)
{
	struct config c;

	assert_int_equal(parse("default-pools = 10.0.0.0/8 size 24, ,11.0.0.0/8 size 24", &c),
			 -EINVAL);
	assert_non_null(strstr(err.msg, ": \"\": "));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_empty_file_is_all_defaults),
		cmocka_unit_test(every_key_is_read),
		cmocka_unit_test(an_invalid_setting_is_refused_with_its_line),
		cmocka_unit_test(a_nul_in_a_value_is_refused),
		cmocka_unit_test(a_bridge_of_nerdctl_is_not_trusted),
		cmocka_unit_test(a_socket_path_that_is_too_long_is_refused),
		cmocka_unit_test(a_missing_config_file_is_an_error),
		cmocka_unit_test(a_byte_order_mark_and_no_break_spaces_are_ignored),
		cmocka_unit_test(a_reload_changes_only_the_settings_that_need_no_restart),
		cmocka_unit_test(only_another_value_is_a_change),
		cmocka_unit_test(seed_limits_apply_to_each_kind_separately),
		cmocka_unit_test(an_empty_pool_is_quoted_as_empty),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
