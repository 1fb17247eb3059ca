/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host_listeners_test - which addresses of a port a process's listening socket covers */
#include "libexec/users/host-listeners.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "tests/unit/lab.h"

#define PORT 8080

struct held_program {
	const char *at;
	bool v6_only;
	const char *device;
	int type; /* 0: SOCK_STREAM */
};

/* Return: a listening socket. */
static int open_listener(const struct held_program *p)
{
	struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(PORT) };
	struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(PORT) };
	const bool is_v4 = inet_pton(AF_INET, p->at, &v4.sin_addr) == 1;
	const int only = p->v6_only, type = p->type ? p->type : SOCK_STREAM;
	int fd = socket(is_v4 ? AF_INET : AF_INET6, type | SOCK_CLOEXEC, 0);

	assert_true(fd >= 0);
	assert_true(is_v4 || inet_pton(AF_INET6, p->at, &v6.sin6_addr) == 1);
	if (!is_v4)
		assert_int_equal(setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only, sizeof(only)), 0);
	if (p->device)
		assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, p->device,
					    (socklen_t)strlen(p->device)),
				 0);
	assert_int_equal(bind(fd, is_v4 ? (void *)&v4 : (void *)&v6,
			      is_v4 ? sizeof(v4) : sizeof(v6)),
			 0);
	assert_true(type == SOCK_DGRAM || listen(fd, 1) == 0);

	return fd;
}

static void a_user_owns_the_addresses_that_the_listener_covers(void **state)
{
	/* Per address: '+' if the process gets all traffic, '.' if it gets some or none */
	static const char *const asked[] = { "0.0.0.0", "::", "127.0.0.1", "127.0.0.2", "::1" };
	static const struct {
		struct held_program program;
		const char *own, *other; /* for the process's user, and for another user */
	} cases[] = {
		{ { "0.0.0.0" }, "+.++.", "+.++." },
		{ { "::" }, "+++++", "+++++" },
		{ { "::", .v6_only = true }, ".+..+", ".+..+" },
		{ { "127.0.0.1" }, "..+..", "+.+.." },
		{ { "::ffff:127.0.0.1" }, "..+..", "+.+.." },
		{ { "::1" }, "....+", ".+..+" },
		{ { "::", .device = "lo" }, ".....", "+++++" },
		{ { "::", .type = SOCK_DGRAM }, ".....", "....." },
	};

	(void)lab_nl(state);
	free(lab_run("ip link set lo up"));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct port_mapping ports[ARRAY_SIZE(asked)];
		struct listened_port held[2 * ARRAY_SIZE(asked)];
		char own[] = ".....", other[] = ".....";
		const int fd = open_listener(&cases[i].program);

		for (size_t k = 0; k < ARRAY_SIZE(asked); k++) {
			ports[k] = (struct port_mapping){ .proto = IPPROTO_TCP, .host_port = PORT };
			assert_int_equal(ip_parse(asked[k], &ports[k].host_ip), 0);
			held[2 * k] = (struct listened_port){ .port = &ports[k], .uid = getuid() };
			held[2 * k + 1] =
				(struct listened_port){ .port = &ports[k], .uid = getuid() + 1 };
		}
		assert_done(mark_ports_with_listeners(held, ARRAY_SIZE(held), &lab_err));
		close(fd);
		for (size_t k = 0; k < ARRAY_SIZE(asked); k++) {
			own[k] = held[2 * k].has_own_listener ? '+' : '.';
			other[k] = held[2 * k + 1].has_foreign_listener ? '+' : '.';
			assert_false(held[2 * k].has_foreign_listener ||
				     held[2 * k + 1].has_own_listener);
		}
		if (strcmp(own, cases[i].own) != 0 || strcmp(other, cases[i].other) != 0)
			fail_msg("%s, case %zu: %s and %s", cases[i].program.at, i, own, other);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_user_owns_the_addresses_that_the_listener_covers,
						lab_setup_route, lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
