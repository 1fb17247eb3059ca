/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sandbox-process - tell a running container from a stopped one by its processes; see sandbox.h */
#include "drivers/docker/sandbox.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/proc-walk.h"

#define PF_FORKNOEXEC 0x40 /* in the flags of /proc/PID/stat; linux/sched.h */

void sandbox_record_init_process(struct sandbox *s)
{
	if (s->container_inspect && s->container_inspect->pid > 0)
		s->state.init_pid = s->container_inspect->pid;
}

int sandbox_open_netns_of_init(const char *path)
{
	AUTO(sandbox_state_clear) struct sandbox_state state = sandbox_state_load(path);
	AUTO_FREE char *netns = xasprintf("/proc/%d/ns/net", state.init_pid);

	return netns_open(netns, NULL);
}

bool sandbox_is_running(const char *path)
{
	AUTO(sandbox_state_clear) struct sandbox_state state = sandbox_state_load(path);
	AUTO_FREE char *init_netns_path = NULL;
	AUTO_FD int init_netns = -1;
	AUTO_FD int sandbox_netns = -1;
	AUTO_FREE pid_t *all = NULL;
	const pid_t pid = state.init_pid;

	if (!state.source)
		return false;
	if (pid > 0) {
		init_netns_path = xasprintf("/proc/%d/ns/net", pid);
		init_netns = netns_open(init_netns_path, NULL);
		if (init_netns < 0)
			return false;
	}
	sandbox_netns = netns_open(path, NULL);
	if (sandbox_netns < 0)
		return false;
	if (pid > 0)
		return netns_same(init_netns, sandbox_netns);

	/* Only just after the start must all of /proc be searched. */
	return proc_list_netns_pids(sandbox_netns, &all) > 0;
}

static bool has_called_execve(pid_t pid)
{
	unsigned int flags;
	const char *after_name;
	char stat[512];

	(void)file_read_proc(pid, "stat", stat, sizeof(stat));
	after_name = strrchr(stat, ')');

	return after_name && sscanf(after_name, ") %*c %*d %*d %*d %*d %*d %u", &flags) == 1 &&
	       !(flags & PF_FORKNOEXEC);
}

/* Docker 28 joins the networks of a start while the runtime's child waits in the sandbox to execute the program. */
bool sandbox_has_started_program(const char *path)
{
	AUTO_FD int sandbox_netns = netns_open(path, NULL);
	AUTO_FREE pid_t *pids = NULL;
	size_t n;

	if (sandbox_netns < 0)
		return false;
	n = proc_list_netns_pids(sandbox_netns, &pids);
	for (size_t i = 0; i < n; i++)
		if (has_called_execve(pids[i]))
			return true;

	return false;
}
