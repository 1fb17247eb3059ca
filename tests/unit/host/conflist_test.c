/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conflist_test - parsing of conflists, and the config that each plugin receives */
#include "host/attachments/plugin-chain.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static const char network[] =
	"{\"cniVersion\":\"1.0.0\",\"cniVersions\":[\"0.4.0\",\"1.0.0\",\"1.1.0\",\"9.0.0\"],"
	"\"name\":\"n\",\"plugins\":["
	"{\"type\":\"bridge\",\"capabilities\":{\"ips\":true,\"mac\":false}},"
	"{\"type\":\"portmap\",\"capabilities\":{\"portMappings\":true},\"snat\":false}]}";

struct read {
	json_t *doc;
	struct conflist conf;
};

static int read_text(struct read *r, const char *text, struct err *e)
{
	r->conf = (struct conflist){ 0 };
	r->doc = json_loads(text, 0, NULL);
	assert_non_null(r->doc);

	return conflist_parse(r->doc, &r->conf, e);
}

static void read_clear(struct read *r)
{
	conflist_clear(&r->conf);
	json_decref(r->doc);
}

/* Look up a path of keys in @doc. */
static const json_t *lookup_path(const json_t *doc, const char *key)
{
	return json_object_get(doc, key);
}

static void a_list_of_plugins_is_read(void **state)
{
	AUTO(read_clear) struct read r;

	(void)state;
	assert_int_equal(read_text(&r, network, NULL), 0);
	assert_string_equal(r.conf.name, "n");
	assert_int_equal(r.conf.n_plugins, 2);
	assert_string_equal(r.conf.plugins[1].type, "portmap");
	assert_int_equal(conflist_newest_version(r.conf.allowed_versions), CNI_1_1_0);
	assert_false(r.conf.disable_check || r.conf.disable_gc);
}

static void a_config_of_one_plugin_is_a_list_of_one(void **state)
{
	AUTO(read_clear) struct read r;

	(void)state;
	assert_int_equal(read_text(&r, "{\"name\":\"one\",\"type\":\"ptp\"}", NULL), 0);
	assert_int_equal(r.conf.n_plugins, 1);
	assert_string_equal(r.conf.plugins[0].type, "ptp");
	assert_int_equal(conflist_newest_version(r.conf.allowed_versions), CNI_0_1_0);
}

static void boolean_flags_may_be_strings(void **state)
{
	AUTO(read_clear) struct read r;

	(void)state;
	assert_int_equal(read_text(&r,
				   "{\"name\":\"n\",\"type\":\"ptp\",\"disableCheck\":\"true\","
				   "\"disableGC\":true}",
				   NULL),
			 0);
	assert_true(r.conf.disable_check && r.conf.disable_gc);
}

static void the_error_for_an_invalid_config_names_the_key(void **state)
{
	static const struct {
		const char *text, *words;
	} cases[] = {
		{ "[]", "config" },
		{ "{\"type\":\"ptp\"}", "name is missing" },
		{ "{\"name\":\"n\",\"plugins\":[]}", "needs a plugin" },
		{ "{\"name\":\"n\",\"plugins\":{}}", "plugins" },
		{ "{\"name\":\"n\",\"plugins\":[{\"type\":\"ptp\"},{}]}", "plugins[1]" },
		{ "{\"name\":\"n\",\"plugins\":[{\"type\":\"../ptp\"}]}", "plugins[0].type" },
		{ "{\"name\":\"n\",\"plugins\":[{\"type\":\"\"}]}", "plugins[0].type" },
		{ "{\"name\":\"n\",\"type\":\"ptp\",\"cniVersion\":\"2.0.0\"}", "cniVersion" },
		{ "{\"name\":\"n\",\"type\":\"ptp\",\"cniVersions\":[1]}", "cniVersions[0]" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO(read_clear) struct read r;
		struct err e = { 0 };

		assert_int_equal(read_text(&r, cases[i].text, &e), -EINVAL);
		if (!strstr(e.msg, cases[i].words))
			fail_msg("%s: %s", cases[i].text, e.msg);
	}
}

static void a_plugin_gets_only_the_arguments_of_its_capabilities(void **state)
{
	AUTO(read_clear) struct read r;
	AUTO_JSON json_t *args = json_pack("{s:[s], s:s, s:[], s:[]}", "ips", "10.1.0.5", "mac",
					   "02:00:00:00:00:01", "portMappings", "aliases");
	const struct chain_input input = { .capability_args = args };
	AUTO_JSON json_t *bridge = NULL, *portmap = NULL;

	(void)state;
	assert_int_equal(read_text(&r, network, NULL), 0);
	bridge = conflist_build_plugin_config(&r.conf, 0, CNI_1_0_0, &input);
	portmap = conflist_build_plugin_config(&r.conf, 1, CNI_1_0_0, &input);
	assert_int_equal(json_object_size(lookup_path(bridge, "runtimeConfig")), 1);
	assert_non_null(lookup_path(lookup_path(bridge, "runtimeConfig"), "ips"));
	assert_int_equal(json_object_size(lookup_path(portmap, "runtimeConfig")), 1);
	assert_non_null(lookup_path(lookup_path(portmap, "runtimeConfig"), "portMappings"));
	assert_true(json_is_false(lookup_path(portmap, "snat")));
	assert_string_equal(json_string_value(lookup_path(portmap, "name")), "n");
	assert_string_equal(json_string_value(lookup_path(portmap, "cniVersion")), "1.0.0");

	assert_true(conflist_has_capability(&r.conf, "portMappings"));
	assert_false(conflist_has_capability(&r.conf, "mac"));
	assert_false(conflist_has_capability(&r.conf, "aliases"));
}

static void runtime_config_is_omitted_when_empty(void **state)
{
	AUTO(read_clear) struct read r;
	AUTO_JSON json_t *args = json_pack("{s:s}", "mac", "02:00:00:00:00:01");
	const struct chain_input input = { .capability_args = args };
	AUTO_JSON json_t *conf = NULL;

	(void)state;
	assert_int_equal(read_text(&r, network, NULL), 0);
	conf = conflist_build_plugin_config(&r.conf, 0, CNI_1_0_0, &input);
	assert_null(lookup_path(conf, "runtimeConfig"));
	assert_null(lookup_path(conf, "prevResult"));
	assert_null(lookup_path(conf, "cni.dev/valid-attachments"));
}

static void valid_attachments_are_passed_under_both_keys(void **state)
{
	AUTO(read_clear) struct read r;
	AUTO_JSON json_t *valid = json_array(), *conf = NULL;
	const struct chain_input input = { .valid_attachments = valid };

	(void)state;
	assert_int_equal(read_text(&r, network, NULL), 0);
	conf = conflist_build_plugin_config(&r.conf, 0, CNI_1_1_0, &input);
	assert_true(json_is_array(lookup_path(conf, "cni.dev/valid-attachments")));
	assert_true(json_is_array(lookup_path(conf, "cni.dev/attachments")));
}

static void the_source_document_is_not_modified(void **state)
{
	AUTO(read_clear) struct read r;
	AUTO_JSON json_t *before = json_loads(network, 0, NULL), *prev = json_object();
	const struct chain_input input = { .prev_result = prev,
					   .capability_args = prev,
					   .valid_attachments = prev };
	AUTO_JSON json_t *conf = NULL;

	(void)state;
	assert_int_equal(read_text(&r, network, NULL), 0);
	conf = conflist_build_plugin_config(&r.conf, 0, CNI_1_1_0, &input);
	assert_non_null(conf);
	assert_true(json_equal(r.doc, before));
}

static void arguments_are_split_and_joined(void **state)
{
	static const struct {
		const char *text, *joined;
		size_t count;
	} cases[] = {
		{ "", "", 0 },
		{ "IgnoreUnknown=1", "IgnoreUnknown=1", 1 },
		{ "A=1;B=2;;C=", "A=1;B=2;C=", 3 },
		{ "A=x=y;B", "A=x=y;B=", 2 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		AUTO_JSON json_t *args = cni_args_to_json(cases[i].text);
		AUTO_FREE char *joined = cni_args_from_json(args);

		assert_int_equal(json_array_size(args), cases[i].count);
		assert_string_equal(joined, cases[i].joined);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_list_of_plugins_is_read),
		cmocka_unit_test(a_config_of_one_plugin_is_a_list_of_one),
		cmocka_unit_test(boolean_flags_may_be_strings),
		cmocka_unit_test(the_error_for_an_invalid_config_names_the_key),
		cmocka_unit_test(a_plugin_gets_only_the_arguments_of_its_capabilities),
		cmocka_unit_test(runtime_config_is_omitted_when_empty),
		cmocka_unit_test(valid_attachments_are_passed_under_both_keys),
		cmocka_unit_test(the_source_document_is_not_modified),
		cmocka_unit_test(arguments_are_split_and_joined),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
