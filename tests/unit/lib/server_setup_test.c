/* SPDX-License-Identifier: GPL-2.0-or-later */
/* server_setup_test - the DNS server's address on a kernel without IPv6 */
#include "lib/names/server-setup.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mount.h>

#include <cmocka.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>

#include "tests/unit/lab.h"

#define NO_SUCH_FAMILY 99

ssize_t __real_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);

/* Changes the family, so that the kernel has no handler for the request, as with ipv6.disable=1. */
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n)
{
	const struct nlmsghdr *nlh = buf;
	struct ifaddrmsg *request = mnl_nlmsg_get_payload(nlh);

	if (nlh->nlmsg_type == RTM_DELADDR && request->ifa_family == AF_INET6)
		request->ifa_family = NO_SUCH_FAMILY;

	return __real_mnl_socket_sendto(nl, buf, n);
}

static void the_address_is_released_without_ipv6(void **state)
{
	(void)lab_nl(state);
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	assert_int_equal(mount("tmpfs", "/run", "tmpfs", 0, "mode=755"), 0);
	lab_expect("ip address add 169.254.53.53/32 dev lo 2>&1", "");
	assert_done(dns_server_release(&lab_err));
	lab_expect("ip -4 address show dev lo", "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_address_is_released_without_ipv6,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
