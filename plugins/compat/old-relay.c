/* SPDX-License-Identifier: GPL-2.0-or-later */
/* old-relay - see old-relay.h */
#include "plugins/compat/old-relay.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/lock.h"
#include "lib/base/well-known-paths.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/proc-walk.h"

#define WAIT_MS 2000
#define POLL_MS 10

/* Identify an old relay by its network namespace, its name and its capabilities. */
static bool is_old_port_relay_process(pid_t pid)
{
	bool has_name = false, has_caps = false;
	char path[64], line[128];
	struct stat st;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);
	if (stat(path, &st) < 0 || st.st_ino != own_netns())
		return false;
	snprintf(path, sizeof(path), "/proc/%d/status", pid);
	f = fopen(path, "re");
	while (f && fgets(line, sizeof(line), f)) {
		has_name |= strcmp(line, "Name:\theddle-ports\n") == 0 ||
			    strcmp(line, "Name:\tports-keeper\n") == 0;
		if (strncmp(line, "CapPrm:", 7) == 0)
			has_caps = strtoull(line + 7, NULL, 16) == PUBLISH_OLD_RELAY_CAPS;
	}
	if (f)
		fclose(f);

	return has_name && has_caps;
}

/* Return: whether one was found. */
static bool stop_old_port_relay(void)
{
	AUTO_DIR DIR *proc = opendir("/proc");
	bool found = false;

	for (pid_t pid; (pid = proc_next_pid(proc));)
		if (is_old_port_relay_process(pid) && kill(pid, SIGTERM) == 0)
			found = true;

	return found;
}

/* Where systemd restarts the service, a relay started here would be in the wrong control group. */
static void wait_for_port_relay_restart(void)
{
	const bool has_systemd = access(SYSTEMD_BOOTED_DIR, F_OK) == 0;

	for (int ms = 0; ms < WAIT_MS; ms += POLL_MS) {
		if (has_systemd && helper_is_running(PUBLISH_RELAYS_CURRENT))
			return;
		if (!has_systemd && !helper_is_running(PUBLISH_RELAYS))
			return;
		usleep(POLL_MS * 1000);
	}
}

void old_relay_stop(void)
{
	if (helper_is_running(PUBLISH_RELAYS) && stop_old_port_relay())
		wait_for_port_relay_restart();
}
