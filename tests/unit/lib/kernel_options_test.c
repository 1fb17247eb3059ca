/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * kernel_options_test - errors name the option that the kernel lacks
 *
 * The kernel gets the hidden kind in capitals, and so refuses it as it would without the module.
 * tests/system/kernel/missing-modules hides real modules.
 */
#include "lib/kernel/kernel-options.h"

#include <ctype.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/nft-rule.h"
#include "lib/firewall/nft/nft.h"
#include "lib/kernel/link.h"
#include "lib/kernel/tc.h"
#include "tests/unit/lab.h"

#define LO 1

static char hidden[16], capitals[16];

static void hide(const char *kind)
{
	for (size_t i = 0; i <= strlen(kind); i++)
		capitals[i] = (char)toupper(hidden[i] = kind[i]);
}

static void replace_string(void *in, size_t len, const char *from, const char *to)
{
	for (void *at; *from && (at = memmem(in, len, from, strlen(from) + 1));)
		memcpy(at, to, strlen(to) + 1);
}

ssize_t mnl_socket_sendto(const struct mnl_socket *nl, const void *request, size_t len)
{
	replace_string((void *)(uintptr_t)request, len, hidden, capitals);

	return send(mnl_socket_get_fd(nl), request, len, 0);
}

ssize_t mnl_socket_recvfrom(const struct mnl_socket *nl, void *reply, size_t size)
{
	const ssize_t len = recv(mnl_socket_get_fd(nl), reply, size, 0);

	if (len > 0)
		replace_string(reply, (size_t)len, capitals, hidden);

	return len;
}

static void assert_lacks(int r, int sys, const char *text)
{
	assert_int_equal(r, -sys);
	if (!strstr(lab_err.msg, text))
		fail_msg("\"%s\" lacks \"%s\"", lab_err.msg, text);
}

static void names_a_link_driver_and_its_package(void **state)
{
	struct nl *nl = lab_nl(state);

	hide("macvlan");
	link_put_create_by_kind(nl, &(struct link_child){
					    .kind = "macvlan", .name = "vlan", .netns = -1 });
	assert_lacks(nl_commit(nl, &lab_err), EOPNOTSUPP,
		     "add the macvlan vlan: this kernel lacks CONFIG_MACVLAN: install its module "
		     "(modprobe macvlan; Ubuntu 22.04 for the Raspberry Pi has it in "
		     "linux-modules-extra-raspi), or boot a kernel that has it");
}

static void names_a_qdisc_a_classifier_and_an_action(void **state)
{
	const struct tc_tbf tbf = tc_tbf_of_bits(8000, 80000);
	struct nl *nl = lab_nl(state);

	hide("tbf");
	tc_put_tbf(nl, LO, &tbf);
	assert_lacks(nl_commit(nl, &lab_err), ENOENT, "CONFIG_NET_SCH_TBF:");
	hide("u32");
	tc_put_ingress(nl, LO);
	tc_put_redirect(nl, LO, false, LO);
	assert_lacks(nl_commit(nl, &lab_err), ENOENT, "CONFIG_NET_CLS_U32:");
	hide("mirred");
	tc_put_redirect(nl, LO, false, LO);
	assert_lacks(nl_commit(nl, &lab_err), ENOENT, "CONFIG_NET_ACT_MIRRED:");
}

/* @type: of a base chain, or NULL.  @into: the rule's chain; only "c" exists. */
static int add_rule(struct nl *nl, const char *type, const char *into, const char *words)
{
	const struct nft_table table = { NFPROTO_INET, "t" };
	struct nft_batch b;

	nft_begin_batch(&b, nl, 0);
	nft_add_table(&b, &table, NULL);
	nft_add_chain(&b, &(struct nft_chain){ &table, "c", type, NF_INET_POST_ROUTING }, NULL);
	nft_add_rule(&b, &(struct nft_chain){ &table, into }, NULL, "%s", words);

	return nft_commit(&b, &lab_err);
}

static void names_the_one_missing_expression_of_a_rule(void **state)
{
	static const char rule[] = "ct state new fib daddr type local reject";
	struct nl *nl = lab_nl(state);

	hide("fib");
	assert_lacks(add_rule(nl, NULL, "c", rule), ENOENT, "CONFIG_NFT_FIB_INET:");
	hide("reject");
	assert_lacks(add_rule(nl, NULL, "c", rule), ENOENT, "CONFIG_NFT_REJECT_INET:");
	hide("nat");
	assert_lacks(add_rule(nl, "nat", "c", "accept"), ENOENT, "CONFIG_NFT_NAT:");
}

static void a_missing_chain_or_set_is_no_missing_option(void **state)
{
	struct nl *nl = lab_nl(state);

	hide("");
	assert_lacks(add_rule(nl, NULL, "gone", "ct state new"), ENOENT, "No such file");
	assert_lacks(add_rule(nl, NULL, "c", "ct state new jump gone"), ENOENT, "No such file");
	assert_lacks(add_rule(nl, NULL, "c", "ct mark @gone"), ENOENT, "No such file");
}

static void names_a_family_without_suggesting_a_module(void **)
{
	const struct {
		struct nlmsghdr nlh;
		uint8_t family, rest[3];
	} table = { { sizeof(table), NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWTABLE },
		    NFPROTO_NETDEV };

	assert_true(kernel_option_report_missing(&(struct kernel_refusal){ &table.nlh, EOPNOTSUPP },
						 "add", &lab_err));
	assert_string_equal(lab_err.msg, "add: this kernel lacks CONFIG_NF_TABLES_NETDEV: boot a "
					 "kernel that has it");
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(names_a_link_driver_and_its_package,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(names_a_qdisc_a_classifier_and_an_action,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(names_the_one_missing_expression_of_a_rule,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(a_missing_chain_or_set_is_no_missing_option,
						lab_setup, lab_teardown),
		cmocka_unit_test(names_a_family_without_suggesting_a_module),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
