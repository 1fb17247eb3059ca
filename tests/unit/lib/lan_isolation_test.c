/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lan_isolation_test - a network on a LAN bridge, on kernels with and without nftables' bridge family */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <libmnl/libmnl.h>

#include <cmocka.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>

#include "lib/firewall/forward/forward-policy.h"
#include "lib/firewall/forward/lan-isolation.h"
#include "tests/unit/lab.h"

#define NO_SUCH_FAMILY 99

static bool hides_bridge_family;

ssize_t __real_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);

/* Changes the family, so that the kernel answers as for any that it was built without. */
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n)
{
	int left = (int)n;

	for (const struct nlmsghdr *nlh = buf; hides_bridge_family && mnl_nlmsg_ok(nlh, left);
	     nlh = mnl_nlmsg_next(nlh, &left)) {
		struct nfgenmsg *request = mnl_nlmsg_get_payload(nlh);

		if (NFNL_SUBSYS_ID(nlh->nlmsg_type) == NFNL_SUBSYS_NFTABLES &&
		    request->nfgen_family == NFPROTO_BRIDGE)
			request->nfgen_family = NO_SUCH_FAMILY;
	}

	return __real_mnl_socket_sendto(nl, buf, n);
}

/* ADD, CHECK and DEL of an isolated network's container.  @set: the one that must name the bridge meanwhile. */
static void attach_and_detach(struct nl *nl, const char *set)
{
	struct ip_addr address;
	struct owner owner;
	struct forward_policy policy = {
		.backend = FORWARD_BACKEND_NFTABLES,
		.ingress_policy = FIREWALL_SAME_BRIDGE,
		.owner = &owner,
		.network = "lan",
		.container_id = "tv",
		.host_route_ifname = "lan0",
		.bridge = "lan0",
		.bridge_port_ifname = "port0",
		.has_container_mac = true,
		.container_mac = { 2, 0, 0, 0, 0, 1 },
		.container_addrs = &address,
		.prefix_lens = (uint8_t[]){ 24 },
		.n_container_addrs = 1,
	};
	char count[128];

	snprintf(count, sizeof(count), "nft list set inet heddle %s | grep -c '\"lan0\"'", set);
	lab_expect("ip link add lan0 type bridge && ip link add vnet0 master lan0 type veth && "
		   "echo made",
		   "made\n");
	assert_int_equal(ip_parse("203.0.113.128", &address), 0);
	owner_init_attachment_tags(&owner, "lan", "tv", "eth0");
	owner_init_attachment_tags(&policy.network_owner, "lan", "", "");

	assert_done(lan_isolation_detect(nl, &policy, &lab_err));
	assert_done(forward_policy_add(nl, &policy, &lab_err));
	assert_int_equal(lab_number(count), 1);
	assert_done(forward_policy_check(nl, &policy, &lab_err));
	assert_done(forward_policy_del(nl, &policy, &lab_err));
	assert_int_equal(lab_number(count), 0);
}

static void the_containers_alone_are_restricted(void **state)
{
	hides_bridge_family = false;
	attach_and_detach(lab_nl(state), "lan_bridges");
}

static void without_the_bridge_family_the_whole_bridge_is_restricted(void **state)
{
	hides_bridge_family = true;
	attach_and_detach(lab_nl(state), "shut");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_containers_alone_are_restricted, lab_setup,
						lab_teardown),
		cmocka_unit_test_setup_teardown(
			without_the_bridge_family_the_whole_bridge_is_restricted, lab_setup,
			lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
