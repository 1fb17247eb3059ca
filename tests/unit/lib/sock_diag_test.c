/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * sock_diag_test - /proc/net lists the same sockets as the kernel's diag modules
 *
 * tests/system/kernel/missing-modules hides the real modules.
 */
#include "lib/kernel/sock-diag.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/text.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-conflict.h"
#include "lib/kernel/netns.h"
#include "tests/unit/lab.h"

#define LIST_SIZE 4096

static bool has_modules = true;

ssize_t mnl_socket_sendto(const struct mnl_socket *nl, const void *request, size_t len)
{
	errno = ENOENT;

	return has_modules ? send(mnl_socket_get_fd(nl), request, len, 0) : -1;
}

static int ipv4_binds;

int bind(int fd, __CONST_SOCKADDR_ARG at, socklen_t len)
{
	ipv4_binds += at.__sockaddr__->sa_family == AF_INET;

	return (int)syscall(SYS_bind, fd, at.__sockaddr__, len);
}

/* The socket stays open until the program exits.  @peer: a port of @address to connect to, or 0. */
static void open_socket(int type, const char *address, uint16_t port, int v6_only, uint16_t peer)
{
	struct sockaddr_storage at;
	struct ip_addr ip;
	const int on = 1;
	int fd;

	assert_int_equal(ip_parse(address, &ip), 0);
	fd = socket(ip.family, type, 0);
	assert_int_equal(fchown(fd, port, 0), 0);
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &v6_only, sizeof(v6_only));
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&at, ip_to_sockaddr(&ip, port, &at)), 0);
	if (peer)
		assert_int_equal(connect(fd, (struct sockaddr *)&at,
					 ip_to_sockaddr(&ip, peer, &at)),
				 0);
	else if (type == SOCK_STREAM)
		assert_int_equal(listen(fd, 1), 0);
}

static int open_sockets(void *, struct err *)
{
	free(lab_run("ip link set lo up"));
	for (int type = SOCK_STREAM; type <= SOCK_DGRAM; type++) {
		open_socket(type, "0.0.0.0", 1001, 0, 0);
		open_socket(type, "::", 1002, 0, 0);
		open_socket(type, "::", 1003, 1, 0);
		open_socket(type, "127.0.0.1", 1003, 0, 0);
		open_socket(type, "::1", 1004, 0, 0);
		open_socket(type, "127.0.0.2", 1005, 0, 1001);
		open_socket(type, "::1", 1006, 0, 1004);
	}

	return 0;
}

static int describe_socket(const struct nlmsghdr *nlh, void *list)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	const struct ip_addr own = sock_diag_parse_ip(m, m->id.idiag_src),
			     peer = sock_diag_parse_ip(m, m->id.idiag_dst);
	char a[IP_STRLEN], b[IP_STRLEN];

	if (m->idiag_state == TCP_LISTEN)
		assert_null(strstr(list, "state 1 "));
	text_append(list, LIST_SIZE, "", "<%s %u to %s %u state %u v6only %d inode %u uid %u>\n",
		    ip_str(&own, a), ntohs(m->id.idiag_sport), ip_str(&peer, b),
		    ntohs(m->id.idiag_dport), m->idiag_state,
		    ip_is_unspecified(&own) && sock_diag_is_v6_only(nlh), m->idiag_inode,
		    m->idiag_inode ? m->idiag_uid : 0);

	return 0;
}

static void list_sockets(struct nl *nl, char list[LIST_SIZE])
{
	*list = '\0';
	assert_done(sock_diag_each_listener(nl, IPPROTO_TCP, describe_socket, list, &lab_err));
	assert_done(sock_diag_each_tcp(nl, 1 << TCP_LISTEN | 1 << TCP_ESTABLISHED, describe_socket,
				       list, &lab_err));
	assert_done(sock_diag_each_listener(nl, IPPROTO_UDP, describe_socket, list, &lab_err));
	assert_done(sock_diag_each_connected_udp(nl, describe_socket, list, &lab_err));
}

static void lists_the_same_sockets_of_another_namespace(void **state)
{
	char diag[LIST_SIZE], proc[LIST_SIZE], *rest;
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FD int netns = -1;
	int n = 0;

	(void)lab_nl(state);
	netns = lab_netns();
	assert_done(netns_run_inside(netns, open_sockets, NULL, &lab_err));
	assert_done(netns_nl_open(netns, NETLINK_SOCK_DIAG, &nl, &lab_err));
	has_modules = true;
	list_sockets(nl, diag);
	has_modules = false;
	list_sockets(nl, proc);
	assert_int_equal(strlen(proc), strlen(diag));
	for (const char *line = strtok_r(diag, "\n", &rest); line;
	     line = strtok_r(NULL, "\n", &rest), n++)
		if (!strstr(proc, line))
			fail_msg("%s is not in\n%s", line, proc);
	assert_int_equal(n, 5 + 9 + 7);
}

static bool note_listener(const struct port_mapping *, const struct listener *, void *found)
{
	return *(bool *)found = true;
}

static bool is_ipv4_port_taken(uint8_t proto, uint16_t number)
{
	struct port_mapping port = { .proto = proto, .host_port = number };
	bool found = false;

	assert_int_equal(ip_parse("192.0.2.1", &port.host_ip), 0);
	assert_done(for_each_shadowed_listener(&(struct publish){ .ports = &port, .n_ports = 1 },
					       note_listener, &found, &lab_err));

	return found;
}

static void a_listener_has_the_ipv4_port_unless_it_is_ipv6_only(void **state)
{
	(void)lab_nl(state);
	(void)open_sockets(NULL, NULL);
	for (int i = 0; i < 4; i++) {
		const uint8_t proto = i & 1 ? IPPROTO_UDP : IPPROTO_TCP;

		has_modules = i & 2;
		assert_true(is_ipv4_port_taken(proto, 1001));
		assert_true(is_ipv4_port_taken(proto, 1002));
		assert_false(is_ipv4_port_taken(proto, 1003));
	}
}

/* During a trial bind, the listener's program could not bind its IPv4 port. */
static void only_the_port_in_question_is_bound_on_trial(void **state)
{
	(void)lab_nl(state);
	(void)open_sockets(NULL, NULL);
	has_modules = false;
	ipv4_binds = 0;
	assert_true(is_ipv4_port_taken(IPPROTO_UDP, 1001));
	assert_int_equal(ipv4_binds, 0);
	assert_false(is_ipv4_port_taken(IPPROTO_UDP, 1003));
	assert_int_equal(ipv4_binds, 1);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(lists_the_same_sockets_of_another_namespace,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_listener_has_the_ipv4_port_unless_it_is_ipv6_only,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(only_the_port_in_question_is_bound_on_trial,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
