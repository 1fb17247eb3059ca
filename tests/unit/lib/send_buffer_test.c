/* SPDX-License-Identifier: GPL-2.0-or-later */
/* send_buffer_test - netlink queues that are too long for a socket, as in a user namespace */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <sys/param.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "tests/unit/lab.h"

#define N_PORTS	 2000
#define N_ROUTES 5000

static int wmem_max;
/* Transactions that the socket has taken, and what runs after each. */
static int n_transactions;
static void (*after_transaction)(void);

int __real_setsockopt(int fd, int level, int name, const void *value, socklen_t len);
int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len);
ssize_t __real_mnl_socket_sendto(const struct mnl_socket *sock, const void *buf, size_t len);
ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *sock, const void *buf, size_t len);

int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
	if (level != SOL_SOCKET || name != SO_SNDBUFFORCE)
		return __real_setsockopt(fd, level, name, value, len);

	return __real_setsockopt(fd, level, name, &(int){ MIN(*(const int *)value, wmem_max) },
				 len);
}

ssize_t __wrap_mnl_socket_sendto(const struct mnl_socket *sock, const void *buf, size_t len)
{
	const ssize_t n = __real_mnl_socket_sendto(sock, buf, len);

	if (n > 0 && ((const struct nlmsghdr *)buf)->nlmsg_type == NFNL_MSG_BATCH_BEGIN) {
		n_transactions++;
		if (after_transaction)
			after_transaction();
	}

	return n;
}

/* Return the test's socket, whose send buffer holds 64 KiB. */
static struct nl *limit_socket(void **state)
{
	struct nl *nl = lab_nl(state);

	wmem_max = 32768;
	n_transactions = 0;
	assert_int_equal(setsockopt(nl_fd(nl), SOL_SOCKET, SO_SNDBUFFORCE, &wmem_max,
				    sizeof(wmem_max)),
			 0);

	return nl;
}

/* ---- rtnetlink ------------------------------------------------------------- */

static void put_blackhole_route(struct nl *nl, uint32_t n)
{
	struct nlmsghdr *req =
		nl_put(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, "add route %u", n);
	struct rtmsg *rtm = mnl_nlmsg_put_extra_header(req, sizeof(*rtm));

	*rtm = (struct rtmsg){ .rtm_family = AF_INET,
			       .rtm_dst_len = 32,
			       .rtm_type = RTN_BLACKHOLE };
	mnl_attr_put_u32(req, RTA_DST, htonl(0x0a000000 + n));
}

static void all_messages_are_executed_and_the_first_error_is_reported(void **state)
{
	struct nl *nl = limit_socket(state);
	size_t failed = 0;

	lab_expect("ip route add blackhole 10.0.0.7; ip route add blackhole 10.0.9.9", "");
	for (uint32_t i = 0; i < N_ROUTES; i++)
		put_blackhole_route(nl, i);
	assert_int_equal(nl_commit_at(nl, &failed, &lab_err), -EEXIST);
	assert_int_equal(failed, 7);
	assert_int_equal(lab_number("ip route | wc -l"), N_ROUTES);
}

/* ---- transactions ---------------------------------------------------------- */

static struct nl *prepare_table(void **state)
{
	after_transaction = NULL;
	wmem_max = 1 << 20;
	assert_done(ruleset_ensure(lab_nl(state), &ruleset_publish, &lab_err));
	lab_expect("nft add chain inet heddle conditions", "");

	return limit_socket(state);
}

static long count_ports(void)
{
	return lab_number("nft list map inet heddle port4 | grep -o 10.1.0.2 | wc -l");
}

static long count_conditions(void)
{
	return lab_number("nft list map inet heddle gate4 | grep -o 'goto conditions' | wc -l");
}

static void put_conditions(struct nft_batch *b, size_t begin, size_t end)
{
	for (size_t i = begin; i < end; i++)
		nft_add_elem_fields(b, &ruleset_port_conditions4, NULL, IPPROTO_TCP, (int)i + 1,
				    "conditions");
}

static int add_conditions_at_once(struct nl *nl, size_t n)
{
	struct nft_batch b;

	nft_begin_batch(&b, nl, 0);
	put_conditions(&b, 0, n);

	return nft_commit(&b, &lab_err);
}

static void a_transaction_is_refused_whole_and_its_advice_works(void **state)
{
	static const char advice[] = "raise net.core.wmem_max to ";
	struct nl *nl = prepare_table(state);

	assert_int_equal(add_conditions_at_once(nl, N_PORTS), -EMSGSIZE);
	assert_int_equal(count_conditions(), 0);
	assert_memory_equal(err_get_advice(&lab_err), advice, strlen(advice));
	wmem_max = (int)strtol(err_get_advice(&lab_err) + strlen(advice), NULL, 10);
	/* A later repair may need more. */
	assert_done(add_conditions_at_once(nl, N_PORTS * 3 / 2));
	assert_int_equal(count_conditions(), N_PORTS * 3 / 2);
}

static int add_conditions_in_parts(struct nl *nl)
{
	struct nft_parts parts = { .count = N_PORTS };
	struct nft_batch b;
	int r;

	assert_done(nft_get_genid(nl, &parts.genid, &lab_err));
	do {
		nft_begin_part(&b, nl, &parts);
		put_conditions(&b, parts.begin, parts.end);
		r = nft_commit_part(&b, &parts, &lab_err);
	} while (r > 0);

	return r;
}

static void parts_follow_their_own_generations(void **state)
{
	assert_done(add_conditions_in_parts(prepare_table(state)));
	assert_true(n_transactions > 1);
	assert_int_equal(count_conditions(), N_PORTS);
}

static void add_other_table(void)
{
	lab_expect("nft add table ip other", "");
}

static void another_change_between_two_parts_ends_them(void **state)
{
	struct nl *nl = prepare_table(state);

	after_transaction = add_other_table;
	assert_int_equal(add_conditions_in_parts(nl), -ERESTART);
	assert_in_range(count_conditions(), 1, N_PORTS - 1);
}

/* ---- published ports ------------------------------------------------------- */

static int acquire_ports(struct nl *nl, int n)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	const struct ip_addr ip = { .family = AF_INET, .bytes = { 10, 1, 0, 2 } };
	struct owner owner;

	owner_init_attachment_tags(&owner, "web", "app", "eth0");
	for (int port = 1; port <= n; port++) {
		owned_elements_append(&owned, &ruleset_port4, IPPROTO_TCP, port, &ip, port);
		owned_elements_append(&owned, &ruleset_port_conditions4, IPPROTO_TCP, port,
				      "conditions");
	}
	owned.shared_owner_for_appends = &owner;
	for (int port = 1; port <= n; port++)
		owned_elements_append(&owned, &ruleset_pod_port4, IPPROTO_TCP, port);

	return owned_elements_acquire(nl, &ruleset_publish, &owned, &owner, &lab_err);
}

static void ports_that_fit_take_one_transaction(void **state)
{
	struct nl *nl = prepare_table(state);

	wmem_max = 1 << 20;
	assert_done(acquire_ports(nl, N_PORTS));
	assert_int_equal(n_transactions, 1);
}

static long count_pod_ports(void)
{
	return lab_number("nft list set inet heddle pod4 | grep -o 'tcp [.]' | wc -l");
}

static void assert_ports_are_whole(void)
{
	const long n_ports = count_ports();

	assert_int_equal(count_conditions(), n_ports);
	assert_int_equal(count_pod_ports(), n_ports);
}

static void a_port_is_added_with_all_its_elements(void **state)
{
	struct nl *nl = prepare_table(state);

	after_transaction = assert_ports_are_whole;
	assert_done(acquire_ports(nl, N_PORTS));
	assert_true(n_transactions > 1);
	assert_int_equal(count_ports(), N_PORTS);
}

/* As another pod's ADD does, which keeps a shared element that exists. */
static void take_last_port(void)
{
	char command[256];

	snprintf(command, sizeof(command),
		 "nft 'add element inet heddle port4 { tcp . %d : 10.1.0.9 . 80 };"
		 "add element inet heddle pod4 { tcp . %d }' 2>&1",
		 N_PORTS, N_PORTS);
	lab_expect(command, "");
	after_transaction = NULL;
}

static void take_last_port_once_more_are_open(void)
{
	if (count_ports() > 3)
		take_last_port();
}

static void a_conflict_in_the_last_part_adds_nothing(void **state)
{
	struct nl *nl = prepare_table(state);

	take_last_port();
	assert_int_equal(acquire_ports(nl, N_PORTS), -EEXIST);
	assert_int_equal(n_transactions, 0);
}

static void a_conflict_between_two_parts_leaves_what_was_there(void **state)
{
	struct nl *nl = prepare_table(state);

	assert_done(acquire_ports(nl, 3));
	after_transaction = take_last_port_once_more_are_open;
	assert_int_equal(acquire_ports(nl, N_PORTS), -EEXIST);
	assert_int_equal(count_ports(), 3);
	assert_int_equal(count_conditions(), 3);
	assert_int_equal(count_pod_ports(), 3 + 1);
	assert_int_equal(lab_number("nft list map inet heddle port4 | grep -c 10.1.0.9"), 1);
}

#define IN_LAB(test) cmocka_unit_test_setup_teardown(test, lab_setup, lab_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			all_messages_are_executed_and_the_first_error_is_reported, lab_setup_route,
			lab_teardown),
		IN_LAB(a_transaction_is_refused_whole_and_its_advice_works),
		IN_LAB(parts_follow_their_own_generations),
		IN_LAB(another_change_between_two_parts_ends_them),
		IN_LAB(ports_that_fit_take_one_transaction),
		IN_LAB(a_port_is_added_with_all_its_elements),
		IN_LAB(a_conflict_in_the_last_part_adds_nothing),
		IN_LAB(a_conflict_between_two_parts_leaves_what_was_there),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
