/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port_conflict_test - the search for host sockets that a published port would shadow */
#include "lib/firewall/ports/port-conflict.h"

#include <dirent.h>
#include <netinet/in.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "tests/unit/lab.h"

#define PORT 8080

static int bind_to(const char *address)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(PORT) };
	const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;
	struct ip_addr ip;

	assert_int_equal(ip_parse(address, &ip), 0);
	memcpy(&at.sin_addr, ip.bytes, sizeof(at.sin_addr));
	assert_int_equal(setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on)), 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);

	return fd;
}

static int listen_on(const char *address)
{
	const int fd = bind_to(address);

	assert_int_equal(listen(fd, 1), 0);

	return fd;
}

static bool count_listener(const struct port_mapping *, const struct listener *, void *data)
{
	++*(int *)data;

	return false;
}

/* Return: the number of listeners that the mapping shadows, or -1. */
static int count_shadowed(uint8_t proto, const char *address, uint16_t number)
{
	struct port_mapping port = { .proto = proto, .host_port = number, .container_port = 80 };
	const struct publish p = { .ports = &port, .n_ports = 1 };
	int n = 0;

	if (ip_parse(address, &port.host_ip) < 0 ||
	    for_each_shadowed_listener(&p, count_listener, &n, &lab_err) < 0)
		return -1;

	return n;
}

static int count_open_fds(void)
{
	DIR *dir = opendir("/proc/self/fd");
	int n = 0;

	assert_non_null(dir);
	while (readdir(dir))
		n++;
	closedir(dir);

	return n;
}

static void a_mapping_shadows_listeners_with_its_protocol_address_and_port(void **state)
{
	static const struct {
		const char *bound, *published;
		uint8_t proto;
		uint16_t port;
		int shadowed;
	} cases[] = {
		{ "192.0.2.1", "192.0.2.1", IPPROTO_TCP, PORT, 1 },
		{ "192.0.2.1", "0.0.0.0", IPPROTO_TCP, PORT, 1 },
		{ "0.0.0.0", "192.0.2.1", IPPROTO_TCP, PORT, 1 },
		{ "192.0.2.1", "192.0.2.2", IPPROTO_TCP, PORT, 0 },
		{ "0.0.0.0", "::", IPPROTO_TCP, PORT, 0 },
		{ "0.0.0.0", "0.0.0.0", IPPROTO_UDP, PORT, 0 },
		{ "0.0.0.0", "0.0.0.0", IPPROTO_TCP, PORT + 1, 0 },
	};

	(void)lab_nl(state);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const int fd = listen_on(cases[i].bound);

		assert_int_equal(count_shadowed(cases[i].proto, cases[i].published, cases[i].port),
				 cases[i].shadowed);
		close(fd);
	}
}

/* Podman 5 binds a container's ports before it runs the plugin. */
static void a_socket_of_the_parent_process_is_no_conflict(void **state)
{
	int fd, status;
	pid_t child;

	(void)lab_nl(state);
	fd = listen_on("0.0.0.0");
	child = fork();
	assert_true(child >= 0);
	if (child == 0)
		_exit(count_shadowed(IPPROTO_TCP, "0.0.0.0", PORT) != 0);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
	close(fd);
}

static int wait_for_exit_status(pid_t child)
{
	int status;

	if (child < 0 || waitpid(child, &status, 0) != child || !WIFEXITED(status))
		return -1;

	return WEXITSTATUS(status);
}

/*
 * As count_shadowed(), in a process that may not list root's descriptors, as netd may not.  It is a
 * grandchild, so that neither it nor its parent has the socket @fd.
 */
static int count_shadowed_as_netd(int fd)
{
	pid_t child = fork();

	if (child != 0)
		return wait_for_exit_status(child);
	close(fd);
	if (setuid(65534) < 0)
		_exit(-1);
	child = fork();
	if (child != 0)
		_exit(wait_for_exit_status(child));
	_exit(count_shadowed(IPPROTO_TCP, "0.0.0.0", PORT));
}

/* Podman 6 binds a container's TCP ports and leaves them to conmon, which does not listen. */
static void a_bound_socket_counts_only_if_it_is_conmons(void **state)
{
	int fd, major, minor, of_client, of_conmon, for_netd;
	struct utsname host;
	char name[16];

	(void)lab_nl(state);
	assert_int_equal(uname(&host), 0);
	assert_int_equal(sscanf(host.release, "%d.%d", &major, &minor), 2);
	if (major * 100 + minor < 608)
		skip(); /* sock_diag does not list such sockets */
	assert_int_equal(unshare(CLONE_NEWNS), 0);
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	assert_int_equal(mount("tmpfs", "/run", "tmpfs", 0, NULL), 0);
	assert_int_equal(mkdir("/run/libpod", 0751), 0);
	fd = bind_to("0.0.0.0");
	of_client = count_shadowed(IPPROTO_TCP, "0.0.0.0", PORT);
	assert_int_equal(prctl(PR_GET_NAME, name), 0);
	assert_int_equal(prctl(PR_SET_NAME, "conmon"), 0);
	of_conmon = count_shadowed(IPPROTO_TCP, "0.0.0.0", PORT);
	for_netd = count_shadowed_as_netd(fd);
	assert_int_equal(prctl(PR_SET_NAME, name), 0);
	close(fd);
	assert_int_equal(of_client, 0);
	assert_int_equal(of_conmon, 1);
	assert_int_equal(for_netd, 1);
}

/* netd repeats these searches for as long as it runs. */
static void the_searches_leak_no_descriptor(void **state)
{
	char text[SOCKET_OWNER_STRLEN], expected[32];
	struct stat st;
	int fd, before;

	(void)lab_nl(state);
	fd = listen_on("0.0.0.0");
	assert_int_equal(fstat(fd, &st), 0);
	before = count_open_fds();
	assert_int_equal(count_shadowed(IPPROTO_TCP, "0.0.0.0", PORT), 1);
	assert_int_equal(count_open_fds(), before);
	assert_true(socket_owner_describe((uint32_t)st.st_ino, text));
	assert_int_equal(count_open_fds(), before);
	snprintf(expected, sizeof(expected), " (process %d)", getpid());
	assert_non_null(strstr(text, expected));
	close(fd);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			a_mapping_shadows_listeners_with_its_protocol_address_and_port,
			lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_socket_of_the_parent_process_is_no_conflict,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(a_bound_socket_counts_only_if_it_is_conmons,
						lab_setup_route, lab_teardown),
		cmocka_unit_test_setup_teardown(the_searches_leak_no_descriptor, lab_setup_route,
						lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
