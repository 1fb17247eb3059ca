/* SPDX-License-Identifier: GPL-2.0-or-later */
/* nl_test - rtnetlink batches, requests and dumps, in a private network namespace */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/firewall/nft/nft.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "tests/unit/lab.h"

static void put_link(struct nl *nl, const char *name, const char *kind)
{
	struct nlmsghdr *req =
		nl_put(nl, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, "add the %s %s", kind, name);
	struct nlattr *info;

	mnl_nlmsg_put_extra_header(req, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(req, IFLA_IFNAME, name);
	info = mnl_attr_nest_start(req, IFLA_LINKINFO);
	mnl_attr_put_strz(req, IFLA_INFO_KIND, kind);
	mnl_attr_nest_end(req, info);
}

/* Queue the address 127.1.0.0 + @n for lo; an @index without an interface yields -ENODEV. */
static void put_addr(struct nl *nl, int index, uint32_t n)
{
	struct nlmsghdr *req =
		nl_put(nl, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, "add address %u", n);
	struct ifaddrmsg *ifa = mnl_nlmsg_put_extra_header(req, sizeof(*ifa));

	ifa->ifa_family = AF_INET;
	ifa->ifa_prefixlen = 32;
	ifa->ifa_index = (uint32_t)index;
	mnl_attr_put_u32(req, IFA_LOCAL, htonl(0x7f010000 + n));
}

static long n_addrs(void)
{
	return lab_number("ip -4 -oneline address show dev lo | wc -l");
}

static void put_dump(struct nl *nl)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETLINK, NLM_F_DUMP, "list the links");

	mnl_nlmsg_put_extra_header(req, sizeof(struct ifinfomsg));
}

static int count(const struct nlmsghdr *nlh, void *data)
{
	assert_int_equal(nlh->nlmsg_type, RTM_NEWLINK);
	++*(size_t *)data;

	return 0;
}

static size_t n_links(struct nl *nl)
{
	size_t n = 0;

	put_dump(nl);
	assert_done(nl_query(nl, count, &n, &lab_err));

	return n;
}

/* ---- batches ------------------------------------------------------------- */

static void an_empty_queue_is_committed_at_once(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t failed = 77;

	assert_int_equal(nl_commit_at(nl, &failed, NULL), 0);
	assert_int_equal(failed, 77);
}

static void a_batch_continues_after_an_error_and_reports_the_first(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t failed = 77;
	struct err e;

	put_link(nl, "br0", "bridge");
	put_link(nl, "br0", "bridge");
	put_link(nl, "br1", "bridge");
	put_link(nl, "br2", "nonsense");
	put_link(nl, "br3", "bridge");
	assert_int_equal(nl_commit_at(nl, &failed, &e), -EEXIST);
	assert_string_equal(e.msg, "add the bridge br0: File exists");
	assert_int_equal(failed, 1);
	assert_true(if_nametoindex("br1") && if_nametoindex("br3"));
	assert_false(if_nametoindex("br2"));
}

static void an_error_of_the_last_message_is_an_error_too(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t failed = 77;
	struct err e;

	put_link(nl, "br4", "bridge");
	put_link(nl, "br4", "bridge");
	assert_int_equal(nl_commit_at(nl, &failed, &e), -EEXIST);
	assert_int_equal(failed, 1);
	assert_int_equal(nl_commit(nl, &e), 0);
}

static void an_error_includes_the_kernels_extack_message(void **state)
{
	struct nl *nl = lab_nl(state);
	struct err e;

	put_link(nl, "x0", "nonsense");
	assert_int_equal(nl_commit(nl, &e), -EOPNOTSUPP);
	assert_string_equal(e.msg,
			    "add the nonsense x0: Operation not supported (Unknown device type)");
	assert_int_equal(e.errnum, EOPNOTSUPP);
	put_link(nl, "x0", "nonsense");
	assert_int_equal(nl_commit(nl, NULL), -EOPNOTSUPP);
}

static void a_discarded_message_is_never_sent(void **state)
{
	struct nl *nl = lab_nl(state);

	put_link(nl, "no0", "bridge");
	put_link(nl, "no1", "bridge");
	nl_discard_queue(nl);
	put_link(nl, "yes0", "bridge");
	assert_done(nl_commit(nl, &lab_err));
	assert_true(if_nametoindex("yes0"));
	assert_false(if_nametoindex("no0") || if_nametoindex("no1"));
}

static void a_queue_larger_than_the_send_buffer_is_sent_completely(void **state)
{
	struct nl *nl = lab_nl(state);
	long before = n_addrs();
	const uint32_t many = 8000;

	for (uint32_t i = 0; i < many; i++)
		put_addr(nl, 1, i);
	assert_done(nl_commit(nl, &lab_err));
	assert_int_equal(n_addrs(), before + many);
}

/* The replies overflow the receive buffer, so the kernel drops some, including the ack. */
static void a_flood_of_errors_reports_the_first(void **state)
{
	struct nl *nl = lab_nl(state);
	struct err e;

	for (uint32_t i = 0; i < 8000; i++)
		put_addr(nl, 9999, i);
	assert_int_equal(nl_commit(nl, &e), -ENODEV);
	assert_non_null(strstr(e.msg, "add address 0:"));
	put_addr(nl, 9999, 0);
	assert_int_equal(nl_commit(nl, &e), -ENODEV);
	assert_true(n_links(nl) > 1);
}

static void a_queue_survives_many_messages_of_full_size(void **state)
{
	struct nl *nl = lab_nl(state);
	static const char filler[NL_MSG_SPACE - 256];

	for (int i = 0; i < 20; i++) {
		struct nlmsghdr *req = nl_put(nl, RTM_GETLINK, 0, "message %d", i);

		mnl_nlmsg_put_extra_header(req, sizeof(struct ifinfomsg));
		mnl_attr_put(req, IFLA_MAX, sizeof(filler), filler);
	}
	nl_discard_queue(nl);
	assert_true(n_links(nl) > 0);
}

/* ---- requests and dumps ---------------------------------------------------- */

static void put_get(struct nl *nl, const char *name)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETLINK, 0, "look up %s", name);

	mnl_nlmsg_put_extra_header(req, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(req, IFLA_IFNAME, name);
}

static void a_get_returns_one_object_or_an_error(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t n = 0;
	struct err e;

	put_get(nl, "lo");
	assert_done(nl_query(nl, count, &n, &lab_err));
	assert_int_equal(n, 1);
	put_get(nl, "absent0");
	assert_int_equal(nl_query(nl, count, &n, &e), -ENODEV);
	assert_int_equal(n, 1);
	assert_string_equal(e.msg, "look up absent0: No such device");
}

static int refuse_second(const struct nlmsghdr *nlh, void *data)
{
	(void)nlh;

	return ++*(size_t *)data == 2 ? -EXDEV : 0;
}

static void a_callback_stops_the_dump_and_the_socket_stays_usable(void **state)
{
	struct nl *nl = lab_nl(state);
	size_t n = 0;

	put_dump(nl);
	assert_int_equal(nl_query(nl, refuse_second, &n, NULL), -EXDEV);
	assert_int_equal(n, 2);
	assert_true(n_links(nl) > 2);
}

/* A dump whose contents change while it is read. */
struct change {
	struct nl *other;
	size_t seen, left; /* number of passes still to disturb */
};

/* lo comes first in a dump, so this runs once per pass: add a bridge, or remove it again. */
static int change_while_reading(const struct nlmsghdr *nlh, void *data)
{
	const struct ifinfomsg *ifi = mnl_nlmsg_get_payload(nlh);
	int index = (int)if_nametoindex("flicker");
	struct change *c = data;

	c->seen++;
	if (ifi->ifi_index != 1 || c->left == 0)
		return 0;
	c->left--;
	if (index > 0) {
		struct nlmsghdr *req = nl_put(c->other, RTM_DELLINK, 0, "delete flicker");

		((struct ifinfomsg *)mnl_nlmsg_put_extra_header(req, sizeof(*ifi)))->ifi_index =
			index;
	} else {
		put_link(c->other, "flicker", "bridge");
	}
	assert_done(nl_commit(c->other, &lab_err));

	return 0;
}

/* Create enough links for the dump to span several datagrams. */
static void fill_list(struct nl *nl)
{
	char name[IFNAMSIZ];

	for (int i = 0; i < 100; i++) {
		snprintf(name, sizeof(name), "many%d", i);
		put_link(nl, name, "bridge");
	}
	assert_done(nl_commit(nl, &lab_err));
}

static void an_interrupted_dump_is_retried(void **state)
{
	struct nl *nl = lab_nl(state);
	AUTO(nl_closep) struct nl *other = NULL;
	struct change once = { .left = 1 };
	size_t before;

	fill_list(nl);
	before = n_links(nl);
	assert_done(nl_open(NETLINK_ROUTE, &other, &lab_err));
	once.other = other;
	put_dump(nl);
	assert_done(nl_query(nl, change_while_reading, &once, &lab_err));
	assert_true(once.seen > before + 1);
	assert_int_equal(n_links(nl), before + 1);
}

static void a_dump_that_is_always_interrupted_is_still_returned(void **state)
{
	struct nl *nl = lab_nl(state);
	AUTO(nl_closep) struct nl *other = NULL;
	struct change always = { .left = SIZE_MAX };
	size_t before = n_links(nl);

	assert_done(nl_open(NETLINK_ROUTE, &other, &lab_err));
	always.other = other;
	put_dump(nl);
	assert_done(nl_query(nl, change_while_reading, &always, &lab_err));
	assert_true(always.seen > before);
}

static void a_refused_dump_includes_the_kernels_extack_message(void **state)
{
	struct nl *nl = lab_nl(state);
	struct nlmsghdr *req = nl_put(nl, RTM_GETROUTE, NLM_F_DUMP, "list the routes");
	struct rtmsg *rtm = mnl_nlmsg_put_extra_header(req, sizeof(*rtm));
	struct err e;

	rtm->rtm_family = AF_INET;
	rtm->rtm_src_len = 8;
	assert_int_equal(nl_query(nl, count, NULL, &e), -EINVAL);
	assert_string_equal(e.msg, "list the routes: Invalid argument "
				   "(Invalid values in header for FIB dump request)");
}

static int cancel(const struct nlmsghdr *, void *)
{
	return -ECANCELED;
}

static int count_address(const struct nlmsghdr *, void *n)
{
	++*(long *)n;

	return 0;
}

static int dump_addresses(struct nl *nl, int (*cb)(const struct nlmsghdr *, void *), void *data)
{
	struct nlmsghdr *req = nl_put(nl, RTM_GETADDR, NLM_F_DUMP, "list the addresses");
	struct ifaddrmsg *ifa = mnl_nlmsg_put_extra_header(req, sizeof(*ifa));

	ifa->ifa_family = AF_INET;

	return nl_query(nl, cb, data, NULL);
}

static void a_long_dump_can_be_cancelled_before_the_next_one(void **state)
{
	struct nl *nl = *state;
	long n = 0;

	for (uint32_t i = 0; i < 3000; i++)
		put_addr(nl, 1, 40000 + i);
	assert_int_equal(nl_commit(nl, NULL), 0);
	assert_int_equal(dump_addresses(nl, cancel, NULL), -ECANCELED);
	assert_int_equal(dump_addresses(nl, count_address, &n), 0);
	assert_int_equal(n, lab_number("ip -4 -oneline address show | wc -l"));
}

/* Counts the objects of a dump, and interrupts it with @command at the first one. */
struct interrupted_walk {
	const char *command;
	long count;
};

static int count_and_interrupt(struct interrupted_walk *walk)
{
	if (walk->count++ == 0)
		free(lab_run(walk->command));

	return 0;
}

static int visit_link(const struct link *, void *walk)
{
	return count_and_interrupt(walk);
}

static int visit_address(const struct addr *, void *walk)
{
	return count_and_interrupt(walk);
}

static int visit_chain(const char *, const struct nft_chain_state *, void *walk)
{
	return count_and_interrupt(walk);
}

/* Send @nl the reply to a batch with a stale generation ID, under the sequence number @seq. */
static void send_stale_generation_error(const struct nl *nl, uint32_t seq)
{
	const struct sockaddr_nl to = { .nl_family = AF_NETLINK, .nl_pid = nl_port_id(nl) };
	const struct {
		struct nlmsghdr header;
		struct nlmsgerr body;
	} reply = { { sizeof(reply), NLMSG_ERROR, NLM_F_CAPPED, seq, 0 }, { .error = -ERESTART } };
	AUTO_FD int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);

	assert_int_equal(sendto(fd, &reply, sizeof(reply), 0, (const struct sockaddr *)&to,
				sizeof(to)),
			 sizeof(reply));
}

/* The kernel drops a batch that begins twice without a reply, so the test sends the only one. */
static void a_stale_generation_ends_a_batch_under_any_sequence_number(void **state)
{
	AUTO(nl_closep) struct nl *nl = NULL;

	(void)state;
	assert_int_equal(nl_open(NETLINK_NETFILTER, &nl, NULL), 0);
	for (uint32_t failed = 0; failed < 4; failed++) {
		struct nlmsghdr *nlh;
		struct nft_batch b;

		nft_begin_batch(&b, nl, 0);
		for (int i = 0; i < 2; i++) {
			nlh = nl_put(nl, NFNL_MSG_BATCH_BEGIN, 0, "begin again");
			mnl_nlmsg_put_extra_header(nlh, sizeof(struct nfgenmsg));
		}
		nlh = nl_put_raw(nl, NFNL_MSG_BATCH_END, 0);
		send_stale_generation_error(nl, nlh->nlmsg_seq - 3 + failed);
		assert_int_equal(nl_commit(nl, NULL), -ERESTART);
	}
}

static void a_retried_dump_reports_each_link_once(void **state)
{
	struct nl *nl = lab_nl(state);
	struct interrupted_walk walk = { .command = "ip link add late type bridge" };

	fill_list(nl);
	assert_done(link_each(nl, visit_link, &walk, &lab_err));
	assert_int_equal(walk.count, n_links(nl));
}

static void a_retried_dump_reports_each_address_once(void **state)
{
	struct nl *nl = lab_nl(state);
	struct interrupted_walk walk = { .command = "ip address add 127.2.0.1/32 dev lo" };

	for (uint32_t i = 0; i < 3000; i++)
		put_addr(nl, 1, i);
	assert_done(nl_commit(nl, &lab_err));
	assert_done(addr_each(nl, 0, visit_address, &walk, &lab_err));
	assert_int_equal(walk.count, 3001);
}

static void a_retried_dump_reports_each_chain_once(void **state)
{
	static const struct nft_table table = { .family = NFPROTO_INET, .name = "t" };
	struct interrupted_walk walk = { .command = "nft add chain inet t late" };
	struct nl *nl = lab_nl(state);

	free(lab_run("{ echo add table inet t; seq -f 'add chain inet t c%g' 2000; } | nft -f -"));
	assert_done(nft_each_chain(nl, &table, visit_chain, &walk, &lab_err));
	assert_int_equal(walk.count, 2001);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_empty_queue_is_committed_at_once),
		cmocka_unit_test(a_batch_continues_after_an_error_and_reports_the_first),
		cmocka_unit_test(an_error_of_the_last_message_is_an_error_too),
		cmocka_unit_test(an_error_includes_the_kernels_extack_message),
		cmocka_unit_test(a_discarded_message_is_never_sent),
		cmocka_unit_test(a_queue_larger_than_the_send_buffer_is_sent_completely),
		cmocka_unit_test(a_flood_of_errors_reports_the_first),
		cmocka_unit_test(a_queue_survives_many_messages_of_full_size),
		cmocka_unit_test(a_get_returns_one_object_or_an_error),
		cmocka_unit_test(a_callback_stops_the_dump_and_the_socket_stays_usable),
		cmocka_unit_test(an_interrupted_dump_is_retried),
		cmocka_unit_test(a_dump_that_is_always_interrupted_is_still_returned),
		cmocka_unit_test(a_refused_dump_includes_the_kernels_extack_message),
		cmocka_unit_test(a_long_dump_can_be_cancelled_before_the_next_one),
		/* Each of these enters a namespace of its own, so they come last. */
		cmocka_unit_test_setup_teardown(
			a_stale_generation_ends_a_batch_under_any_sequence_number, lab_setup,
			lab_teardown),
		cmocka_unit_test_setup_teardown(a_retried_dump_reports_each_link_once,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_retried_dump_reports_each_address_once,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_retried_dump_reports_each_chain_once, lab_setup,
						lab_teardown),
	};

	return cmocka_run_group_tests(tests, lab_setup_route, lab_teardown);
}
