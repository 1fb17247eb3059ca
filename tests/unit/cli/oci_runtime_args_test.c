/* SPDX-License-Identifier: GPL-2.0-or-later */
/* oci_runtime_args_test - which calls of an OCI runtime start or stop a container */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <signal.h>

#include <cmocka.h>

#include "cli/oci-drain-wrapper.h"
#include "lib/base/cleanup.h"
#include "lib/docker/engine-container.h"

static void a_runtimes_kill_and_start_are_recognized(void **state)
{
	static const struct {
		const char *line[10];
		const char *id;	     /* NULL: neither a kill nor a start */
		int signal, globals; /* 0: a real-time signal; -1: a start */
	} cases[] = {
		{ { "runc", "kill", "c1", "15" }, "c1", SIGTERM, 1 },
		{ { "runc", "--root", "/run/runc", "--log-format=json", "--log", "kill", "kill",
		    "c1", "SIGQUIT" },
		  "c1",
		  SIGQUIT,
		  6 },
		{ { "crun", "--systemd-cgroup", "kill", "--all", "c1" }, "c1", SIGTERM, 2 },
		{ { "runc", "kill", "c1", "RTMIN+3" }, "c1", 0, 1 },
		{ { "runc", "--root", "/run/runc", "start", "c1" }, "c1", -1, 3 },
		{ { "runc", "kill", "c1", "nosuch" }, NULL, 0, 0 },
		{ { "runc", "kill" }, NULL, 0, 0 },
		{ { "runc", "create", "kill" }, NULL, 0, 0 },
		{ { "runc", "--root" }, NULL, 0, 0 },
		{ { "runc" }, NULL, 0, 0 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const int signal = cases[i].signal < 0	  ? 0
				   : cases[i].signal == 0 ? SIGRTMIN + 3
							  : cases[i].signal;
		struct runtime_args k;
		int n = 0;

		while (cases[i].line[n])
			n++;
		assert_int_equal(oci_args_parse(n, (char *const *)cases[i].line, &k),
				 cases[i].id != NULL);
		if (!cases[i].id)
			continue;
		assert_string_equal(k.container_id, cases[i].id);
		assert_int_equal(k.signal, signal);
		assert_int_equal(k.command_index, cases[i].globals);
	}
}

static void only_the_containers_own_stop_signal_is_a_stop(void **state)
{
	AUTO_JSON json_t *podman = json_pack("{s:s}", "org.opencontainers.image.stopSignal", "28");
	AUTO(engine_container_freep)
	struct engine_container *docker = engine_container_from_stored_config(
		json_pack("{s:{s:s}}", "Config", "StopSignal", "SIGQUIT"));
	AUTO(engine_container_freep)
	struct engine_container *plain = engine_container_from_stored_config(
		json_pack("{s:{s:s}}", "Config", "StopSignal", ""));
	AUTO_JSON json_t *cri = json_pack("{s:s}", "io.kubernetes.cri.container-type", "container");
	AUTO_JSON json_t *pause = json_pack("{s:s}", "io.kubernetes.cri.container-type", "sandbox");

	(void)state;
	assert_true(oci_is_stop_signal(SIGQUIT, cri, NULL));
	assert_false(oci_is_stop_signal(SIGKILL, cri, NULL));
	assert_true(oci_is_pod_container(cri));
	assert_false(oci_is_pod_container(pause));
	assert_false(oci_is_pod_container(podman));
	assert_true(oci_is_stop_signal(SIGTERM, NULL, NULL));
	assert_false(oci_is_stop_signal(SIGHUP, NULL, NULL));
	assert_true(oci_is_stop_signal(SIGWINCH, podman, NULL));
	assert_false(oci_is_stop_signal(SIGTERM, podman, NULL));
	assert_true(oci_is_stop_signal(SIGQUIT, NULL, docker));
	assert_false(oci_is_stop_signal(SIGTERM, NULL, docker));
	assert_true(oci_is_stop_signal(SIGTERM, NULL, plain));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_runtimes_kill_and_start_are_recognized),
		cmocka_unit_test(only_the_containers_own_stop_signal_is_a_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
