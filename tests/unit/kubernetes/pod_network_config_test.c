/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pod_network_config_test - pod CIDRs as given by users and kubeadm, and the runtime's conflist */
#include "kubernetes/pod-network-config.h"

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

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(pod_cidrs_become_network_parameters),
		cmocka_unit_test(the_pod_subnet_is_read_from_the_kubeadm_config),
		cmocka_unit_test(the_conflist_is_written),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
