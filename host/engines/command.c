/* SPDX-License-Identifier: GPL-2.0-or-later */
/* command - run an engine's command with a time limit; see engine.h */
#include <stdio.h>
#include <string.h>

#include "host/engines/private.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/docker/dockerd-gate.h"

/* Exit statuses of timeout(1).  Its SIGKILL ends itself too, which subprocess_run() reports as -1. */
#define TIMED_OUT     124
#define KILLED	      137
#define NOT_INSTALLED 127

static int run_under_timeout(const char *const argv[], int timeout_s, struct subprocess_result *ret,
			     struct err *e)
{
	char seconds[16];
	const char *const prefix[] = { "timeout", "-k", "1", seconds };
	AUTO_FREE const char **full_argv = NULL;
	size_t n = 0;

	while (argv[n])
		n++;
	snprintf(seconds, sizeof(seconds), "%d", timeout_s);
	full_argv = xcalloc(ARRAY_SIZE(prefix) + n + 1, sizeof(*full_argv));
	memcpy(full_argv, prefix, sizeof(prefix));
	memcpy(full_argv + ARRAY_SIZE(prefix), argv, n * sizeof(*argv));

	return subprocess_run(full_argv, "", ret, e);
}

/* Return: N_ENGINES for any other program. */
static enum engine get_engine_of_program(const char *program)
{
	if (strcmp(program, "docker") == 0)
		return ENGINE_DOCKER;
	if (strcmp(program, "podman") == 0)
		return ENGINE_PODMAN;
	return N_ENGINES;
}

enum engine_reply command_run_limited(const char *const argv[], int timeout_s, char **ret,
				      int *status)
{
	const enum engine engine = get_engine_of_program(argv[0]);
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const bool is_tracked = engine != N_ENGINES;
	AUTO_FD int gate_fd = -1;
	struct err e = { 0 };

	if (is_tracked && silence_is_remembered(engine))
		return ENGINE_SILENT;
	if (engine == ENGINE_DOCKER &&
	    dockerd_gate_enter_if_unattended(timeout_s * 1000, &gate_fd) < 0) {
		if (!dockerd_is_running())
			return ENGINE_ABSENT;

		return silence_record(engine, false, "dockerd is starting or stopping");
	}
	if (run_under_timeout(argv, timeout_s, &result, &e) < 0) {
		if (!is_tracked)
			return ENGINE_SILENT;
		return silence_record(engine, false, "%s", e.msg);
	}
	if (result.status == TIMED_OUT || result.status == KILLED || result.status < 0) {
		if (!is_tracked)
			return ENGINE_SILENT;
		return silence_record(engine, true, "%s does not answer within %d s", argv[0],
				      timeout_s);
	}
	if (is_tracked)
		silence_clear(engine);
	if (result.status == NOT_INSTALLED)
		return ENGINE_ABSENT;
	*ret = MOVE_PTR(result.output);
	*status = result.status;

	return ENGINE_ANSWERED;
}

enum engine_reply engine_run_command(const char *const argv[], char **ret)
{
	AUTO_FREE char *output = NULL;
	int status = 0;
	const enum engine_reply reply =
		command_run_limited(argv, ENGINE_COMMAND_TIMEOUT_S, &output, &status);

	if (reply != ENGINE_ANSWERED || status != 0)
		return reply == ENGINE_ABSENT ? reply : ENGINE_SILENT;
	*ret = MOVE_PTR(output);

	return ENGINE_ANSWERED;
}
