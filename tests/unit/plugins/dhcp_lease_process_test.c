/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A DHCP lease expires on time whatever the wall clock does.  faketime cannot show that, because the
 * daemon is linked statically, so this program replaces the C library's clocks.
 */
#include "plugins/dhcp/lease-process.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>

#include <cmocka.h>

#include "host/attachments/plugin-chain.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "plugins/dhcp/client.h"
#include "tests/unit/lab.h"

#define LEASE_MS 2000
#define DAY_S	 86400

static_assert(PLUGIN_ADD_TIMEOUT_MS > DHCP_RESEND_TIMEOUT_MS + 10000,
	      "heddle would kill the plugin before the DHCP daemon reports its error");

/* Each reading of the wall clock steps it by this many seconds. */
static time_t step;

int clock_gettime(clockid_t clock, struct timespec *t)
{
	static time_t offset;
	const int r = (int)syscall(SYS_clock_gettime, clock, t);

	if (r == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) {
		offset += step;
		t->tv_sec += offset;
	}

	return r;
}

int gettimeofday(struct timeval *t, void *)
{
	*t = (struct timeval){ .tv_sec = time(NULL) };

	return 0;
}

time_t time(time_t *ret)
{
	struct timespec t = { 0 };

	clock_gettime(CLOCK_REALTIME, &t);
	if (ret)
		*ret = t.tv_sec;

	return t.tv_sec;
}

/* Start a renewal process that resumes a lease on eth0 whose server is gone. */
static pid_t start_renewal_process(const char *file, int64_t expires, time_t wall_step)
{
	const struct dhcp_options o = { .netns_path_prefix = "",
					.attempt_timeout_ms = 200,
					.max_backoff_ms = 200 };
	AUTO_JSON json_t *lease = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:I}", "network", "lan",
					    "container", "c1", "ifname", "eth0", "netns",
					    "/proc/self/ns/net", "address", "192.0.2.7", "server",
					    "192.0.2.1", "expires", (json_int_t)expires);
	const pid_t pid = fork();

	assert_true(pid >= 0);
	if (pid > 0)
		return pid;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	step = wall_step;
	_exit(dhcp_lease_process_run(&o, lease, -1, file));
}

static bool has_address(void)
{
	return lab_number("ip -4 address show dev eth0 | grep -c 192.0.2.7") > 0;
}

static void check_expiry(void **state, time_t wall_step)
{
	char file[] = "/tmp/dhcp-lease.XXXXXX";
	int64_t expires;
	pid_t pid;

	(void)lab_nl(state);
	lab_expect("ip link add eth0 up type veth peer name port0 && ip link set port0 up && "
		   "ip address add 192.0.2.7/24 dev eth0",
		   "");
	assert_true(has_address());
	close(mkstemp(file));
	expires = dhcp_now_ms() + LEASE_MS;
	pid = start_renewal_process(file, expires, wall_step);
	while (has_address() && dhcp_now_ms() < expires + 60000)
		usleep(100000);
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
	remove(file);
	assert_false(has_address());
	assert_true(dhcp_now_ms() >= expires);
}

static void a_wall_clock_that_jumps_ahead_does_not_shorten_a_lease(void **state)
{
	check_expiry(state, DAY_S);
}

static void a_wall_clock_that_jumps_back_does_not_extend_a_lease(void **state)
{
	check_expiry(state, -DAY_S);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			a_wall_clock_that_jumps_ahead_does_not_shorten_a_lease, lab_setup_route,
			lab_teardown),
		cmocka_unit_test_setup_teardown(
			a_wall_clock_that_jumps_back_does_not_extend_a_lease, lab_setup_route,
			lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
