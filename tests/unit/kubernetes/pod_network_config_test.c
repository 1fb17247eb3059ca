/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod_network_config_test - pod CIDRs as given by users and kubeadm, and the runtime's conflist */
#include "kubernetes/pod-network-config.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/text.h"
#include "lib/cni/config-dir.h"

static void pod_cidrs_become_network_parameters(void **state)
{
	AUTO_JSON json_t *both = NULL;
	struct err e = { 0 };
	const json_t *subnets;

	(void)state;
	assert_int_equal(pod_network_build_create_params("10.244.0.0/16, fd00:10:244::/56", &both,
							 &e),
			 0);
	subnets = json_object_get(both, "subnets");
	assert_int_equal(json_array_size(subnets), 2);
	assert_true(json_is_true(json_object_get(both, "ipv6")));
	assert_int_equal(pod_network_build_create_params("10.244.0.0/16,10.245.0.0/16", &both, &e),
			 -EINVAL);
	assert_int_equal(pod_network_build_create_params("10.244.0.0", &both, &e), -EINVAL);
	assert_int_equal(pod_network_build_create_params("", &both, &e), -EINVAL);
	assert_non_null(strstr(e.msg, "set pod-cidr"));
}

static void the_pod_subnet_is_read_from_the_kubeadm_config(void **state)
{
	AUTO_FREE char *plain =
		pod_network_parse_kubeadm_subnet("networking:\n  podSubnet: 10.1.0.0/16\n  x: y");
	AUTO_FREE char *quoted =
		pod_network_parse_kubeadm_subnet("  podSubnet: \"10.1.0.0/16,fd00::/48\"\n");

	(void)state;
	assert_string_equal(plain, "10.1.0.0/16");
	assert_string_equal(quoted, "10.1.0.0/16,fd00::/48");
	assert_null(pod_network_parse_kubeadm_subnet("networking:\n  podSubnet: \"\"\n"));
	assert_null(pod_network_parse_kubeadm_subnet("networking: {}"));
}

static void the_conflist_is_written(void **state)
{
	char dir[] = "/tmp/heddle-pods-XXXXXX", path[64];
	AUTO_JSON json_t *ranges = json_pack("[s, s]", "10.244.1.0/24", "fd00::/64");
	AUTO_JSON json_t *overlay = pod_network_overlay_conflist();
	AUTO_JSON json_t *bridge = pod_network_bridge_conflist("b0", 1450, ranges);
	struct err e = { 0 };

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof(path), "%s/" CNI_PODS_FILE, dir);
	assert_int_equal(pod_network_write_conflist(dir, overlay, &e), 1);
	assert_int_equal(pod_network_write_conflist(dir, overlay, &e), 0);
	assert_int_equal(truncate(path, 10), 0);
	assert_int_equal(pod_network_write_conflist(dir, overlay, &e), 1);
	assert_int_equal(pod_network_write_conflist(dir, bridge, &e), 1);
	/* No other file is left in the directory. */
	assert_int_equal(unlink(path), 0);
	assert_int_equal(rmdir(dir), 0);
}

/* ---- other programs' edits ------------------------------------------------------------- */

static char shared_dir[32], shared_path[64];
static int edits_left; /* that a mesh makes while the agent writes */

static void put_conflist(const char *text)
{
	FILE *file = fopen(shared_path, "we");

	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

/* Replaces the C library's.  The agent calls it between reading the conflist and the rename. */
int fsync(int)
{
	AUTO_JSON json_t *doc = NULL;

	if (edits_left == 0)
		return 0;
	edits_left--;
	doc = json_load_file(shared_path, 0, NULL);
	json_array_append_new(json_object_get(doc, "plugins"), json_pack("{s:s}", "type", "late"));

	return json_dump_file(doc, shared_path, 0);
}

static int make_shared_dir(void **)
{
	snprintf(shared_dir, sizeof(shared_dir), "/tmp/heddle-pods-XXXXXX");
	if (!mkdtemp(shared_dir))
		return -1;
	snprintf(shared_path, sizeof(shared_path), "%s/" CNI_PODS_FILE, shared_dir);

	return 0;
}

static int remove_shared_dir(void **)
{
	return unlink(shared_path) < 0 ? -1 : rmdir(shared_dir);
}

/* @want: the plugins' types, separated by spaces */
static void assert_plugin_types(const char *want)
{
	AUTO_JSON json_t *doc = json_load_file(shared_path, 0, NULL);
	const json_t *plugin;
	char types[128] = "";
	size_t i;

	json_array_foreach(json_object_get(doc, "plugins"), i, plugin)
		text_append(types, sizeof(types), " ", "%s", json_text(plugin, "type"));
	assert_string_equal(types, want);
}

static void other_plugins_stay_in_order_after_the_own_one(void **)
{
	static const char *const cases[][2] = {
		{ "{\"plugins\": [{\"type\": \"overlay\"}, {\"type\": \"b\"}, {\"type\": \"a\"}]}",
		  "overlay b a" },
		{ "{\"plugins\": [{\"type\": \"b\"}, {\"type\": \"heddle-bridge\"}, {\"type\": "
		  "\"a\"}]}",
		  "overlay b a" },
		{ "{\"plugins\": [{\"type\": \"misspelt\"}, null, {}, {\"type\": \"a\"}]}",
		  "overlay a" },
		{ "{\"plugins\": 7}", "overlay" },
		{ "[]", "overlay" },
	};
	AUTO_JSON json_t *own = pod_network_overlay_conflist();

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put_conflist(cases[i][0]);
		assert_int_equal(pod_network_write_conflist(shared_dir, own, NULL), 1);
		assert_plugin_types(cases[i][1]);
		assert_int_equal(pod_network_write_conflist(shared_dir, own, NULL), 0);
	}
}

static void an_edit_during_the_write_is_not_lost(void **)
{
	AUTO_JSON json_t *own = pod_network_overlay_conflist();

	put_conflist("{\"plugins\": [{\"type\": \"overlay\"}]}");
	edits_left = 1;
	assert_int_equal(pod_network_write_conflist(shared_dir, own, NULL), 1);
	assert_plugin_types("overlay late");

	put_conflist("{\"plugins\": [{\"type\": \"overlay\"}]}");
	edits_left = 3;
	assert_int_equal(pod_network_write_conflist(shared_dir, own, NULL), -EAGAIN);
	assert_int_equal(pod_network_write_conflist(shared_dir, own, NULL), 1);
	assert_plugin_types("overlay late late late");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(pod_cidrs_become_network_parameters),
		cmocka_unit_test(the_pod_subnet_is_read_from_the_kubeadm_config),
		cmocka_unit_test(the_conflist_is_written),
		cmocka_unit_test_setup_teardown(other_plugins_stay_in_order_after_the_own_one,
						make_shared_dir, remove_shared_dir),
		cmocka_unit_test_setup_teardown(an_edit_during_the_write_is_not_lost,
						make_shared_dir, remove_shared_dir),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
