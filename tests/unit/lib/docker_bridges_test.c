/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker_bridges_test - the set of Docker's bridges is judged correctly while dockerd changes other rules */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <libmnl/libmnl.h>

#include <cmocka.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "lib/firewall/coexist/firewall-coexist.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "tests/unit/lab.h"

static int n_dumps_to_interrupt;

ssize_t __real_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n);

/* Commits an unrelated rule after the kernel has written the first message of a set's dump. */
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *nl, const void *buf, size_t n)
{
	const ssize_t n_sent = __real_mnl_socket_sendto(nl, buf, n);
	const struct nlmsghdr *nlh = buf;

	if (n_dumps_to_interrupt > 0 && (nlh->nlmsg_flags & NLM_F_DUMP) == NLM_F_DUMP &&
	    nlh->nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETSETELEM)) {
		n_dumps_to_interrupt--;
		lab_expect("nft add rule ip filter DOCKER counter && echo added", "added\n");
	}

	return n_sent;
}

/* Installs the rule of Docker 27 for docker0, and heddle's table with that bridge in its set. */
static void install_rules(struct nl *nl)
{
	lab_expect("nft 'add table ip filter; add chain ip filter DOCKER; "
		   "add chain ip filter FORWARD; "
		   "add rule ip filter FORWARD oifname docker0 jump DOCKER' && echo added",
		   "added\n");
	assert_done(ruleset_ensure(nl, &ruleset_inet, &lab_err));
	assert_done(docker_bridges_sync(nl, AF_INET, &lab_err));
	assert_int_equal(lab_number("nft list set inet heddle foreign4 | grep -c docker0"), 1);
}

static void an_interrupted_dump_is_no_difference(void **state)
{
	struct nl *nl = lab_nl(state);

	install_rules(nl);
	n_dumps_to_interrupt = 2;
	assert_done(docker_bridges_check(nl, AF_INET, &lab_err));
	assert_int_equal(n_dumps_to_interrupt, 0);
}

static void an_interrupted_dump_hides_no_difference(void **state)
{
	struct nl *nl = lab_nl(state);

	install_rules(nl);
	lab_expect("nft add rule ip filter FORWARD oifname br-1 jump DOCKER && echo added",
		   "added\n");
	n_dumps_to_interrupt = 2;
	assert_int_equal(docker_bridges_check(nl, AF_INET, &lab_err), -ESTALE);
	assert_int_equal(n_dumps_to_interrupt, 0);
}

#define IN_LAB(test) cmocka_unit_test_setup_teardown(test, lab_setup, lab_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_LAB(an_interrupted_dump_is_no_difference),
		IN_LAB(an_interrupted_dump_hides_no_difference),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
