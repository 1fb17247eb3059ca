/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lease_count_test - the numbers of used and free addresses in each subnet */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "host/inventory/lease-count.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/network/network.h"
#include "tests/unit/json_text.h"

/* A network with this IPAM config, and a temporary lease directory. */
struct lab {
	char dir[32], leases[64];
	struct network net;
};

static int set_up(void **state)
{
	struct lab *lab = calloc(1, sizeof(*lab));

	strcpy(lab->dir, "/tmp/lease_count_test.XXXXXX");
	assert_non_null(mkdtemp(lab->dir));
	snprintf(lab->leases, sizeof(lab->leases), "%s/n", lab->dir);
	assert_int_equal(mkdir(lab->leases, 0755), 0);
	lab->net.name = strdup("n");
	*state = lab;

	return 0;
}

static void each_file(const char *dir, const char *const *names, void (*fn)(const char *path))
{
	char path[128];

	for (; *names; names++) {
		snprintf(path, sizeof(path), "%s/%s", dir, *names);
		fn(path);
	}
}

static void make_file(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

	assert_true(fd >= 0);
	close(fd);
}

static void remove_file(const char *path)
{
	(void)unlink(path);
}

static const char *const lease_names[] = {
	"10.1.0.2", "10.1.0.200", "10.2.0.5", "fd00::7", "last_reserved_ip.0", "lock", NULL,
};

static int tear_down(void **state)
{
	struct lab *lab = *state;

	each_file(lab->leases, lease_names, remove_file);
	rmdir(lab->leases);
	rmdir(lab->dir);
	network_clear(&lab->net);
	free(lab);

	return 0;
}

/* @ranges uses ' in place of ". */
static size_t count(struct lab *lab, const char *ranges, struct leases_count **ret)
{
	AUTO_JSON json_t *sets = json_of_text(ranges);
	struct err e = { 0 };
	size_t n;

	json_decref(lab->net.conflist);
	lab->net.conflist = json_pack("{s:[{s:s,s:{s:s,s:s,s:O}}]}", "plugins", "type", "bridge",
				      "ipam", "type", "host-local", "dataDir", lab->dir, "ranges",
				      sets);
	if (leases_count(&lab->net, ret, &n, &e) < 0)
		fail_msg("%s", e.msg);

	return n;
}

static void each_subnet_is_counted_separately(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE struct leases_count *c = NULL;
	size_t n;

	each_file(lab->leases, lease_names, make_file);
	n = count(lab,
		  "[[{'subnet':'10.1.0.0/24','ipRange':'10.1.0.0/25','exclude':['10.1.0.9']},"
		  "  {'subnet':'10.2.0.0/29'}], [{'subnet':'fd00::/120'}]]",
		  &c);

	assert_int_equal(n, 3);
	/* .0, .255, gateway .1, excluded .9, leases .2 and .200 (outside the range). */
	assert_int_equal(c[0].in_use, 6);
	assert_int_equal(c[0].available, 127 - 2 - 1);
	/* .0, .7, gateway .1, lease .5 */
	assert_int_equal(c[1].in_use, 4);
	assert_int_equal(c[1].available, 4);
	/* ::, gateway ::1, lease ::7; an IPv6 subnet has no broadcast address. */
	assert_int_equal(c[2].in_use, 3);
	assert_int_equal(c[2].available, 255 - 1 - 1);
}

static void ranges_of_one_subnet_are_added_up(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE struct leases_count *c = NULL;

	assert_int_equal(
		count(lab,
		      "[[{'subnet':'10.1.0.0/24','rangeStart':'10.1.0.2','rangeEnd':'10.1.0.5'},"
		      "{'subnet':'10.1.0.0/24','rangeStart':'10.1.0.10','rangeEnd':'10.1.0.11'}]]",
		      &c),
		1);
	assert_int_equal(c[0].in_use, 3);
	assert_int_equal(c[0].available, 6);
}

static void the_number_of_free_addresses_has_an_upper_limit(void **state)
{
	struct lab *lab = *state;
	AUTO_FREE struct leases_count *c = NULL;

	each_file(lab->leases, lease_names, make_file);
	assert_int_equal(count(lab, "[[{'subnet':'fd00::/32'}]]", &c), 1);
	assert_true(c[0].available == LEASES_MANY);
	assert_int_equal(c[0].in_use, 3);
}

static void a_range_that_host_local_refuses_is_not_counted(void **state)
{
	struct lab *lab = *state;
	struct leases_count *c = NULL;

	assert_int_equal(count(lab, "[[{'subnet':'10.1.0.0/33'}]]", &c), 0);
	assert_null(c);
	assert_int_equal(count(lab, "[]", &c), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(each_subnet_is_counted_separately, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(ranges_of_one_subnet_are_added_up, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(the_number_of_free_addresses_has_an_upper_limit,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_range_that_host_local_refuses_is_not_counted,
						set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
