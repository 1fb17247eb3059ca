/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tunnel_interface_test - netd/tunnel/interface.c, in a private network namespace */
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "netd/tunnel/interface.h"
#include "tests/unit/lab.h"

#define PORT 51840

static int count_blackhole_routes(void)
{
	FILE *ip = popen("ip -6 route show type blackhole", "re");
	char line[256];
	int n = 0;

	assert_non_null(ip);
	while (fgets(line, sizeof(line), ip))
		n++;
	assert_int_equal(pclose(ip), 0);

	return n;
}

static void failed_recreation_keeps_the_blackhole_routes(void **state)
{
	struct nl *nl = lab_nl(state);
	const struct sockaddr_in any = { .sin_family = AF_INET, .sin_port = htons(PORT) };
	struct tunnel_interface want = { .self.bytes = { 1 }, .private_key = { 8 }, .port = PORT };
	AUTO_FD int squatter = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int index;

	assert_int_equal(bind(squatter, (const struct sockaddr *)&any, sizeof(any)), 0);

	/* A first attempt that fails leaves nothing behind. */
	assert_true(tunnel_interface_ensure(nl, &want, &index, &lab_err) < 0);
	assert_int_equal(count_blackhole_routes(), 0);

	want.keep_blackholes_on_error = true;
	assert_true(tunnel_interface_ensure(nl, &want, &index, &lab_err) < 0);
	assert_int_equal(count_blackhole_routes(), 2);

	tunnel_interface_delete(nl);
	assert_int_equal(count_blackhole_routes(), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(failed_recreation_keeps_the_blackhole_routes,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
