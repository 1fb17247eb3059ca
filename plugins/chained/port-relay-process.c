/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-relay-process - see port-relay-process.h. */
#include "plugins/chained/port-relay-process.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/lock.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ports/port-relay-sync.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/proc-walk.h"

#define WAIT_MS 2000
#define POLL_MS 10

static const struct helper relay = { "heddle-ports", "published ports of this host's containers",
				     PUBLISH_RELAYS_CURRENT, CNI_RUN_DIR };

/* Identify an old relay by its network namespace, its name and its capabilities. */
static bool is_old_port_relay_process(pid_t pid)
{
	bool named = false, capable = false;
	char path[64], line[128];
	struct stat st;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);
	if (stat(path, &st) < 0 || st.st_ino != own_netns())
		return false;
	snprintf(path, sizeof(path), "/proc/%d/status", pid);
	f = fopen(path, "re");
	while (f && fgets(line, sizeof(line), f)) {
		named |= strcmp(line, "Name:\theddle-ports\n") == 0 ||
			 strcmp(line, "Name:\tports-keeper\n") == 0;
		if (strncmp(line, "CapPrm:", 7) == 0)
			capable = strtoull(line + 7, NULL, 16) == PUBLISH_OLD_RELAY_CAPS;
	}
	if (f)
		fclose(f);

	return named && capable;
}

/*
 * The relay of earlier releases occupies port 53, applies no policy, and re-executes itself only
 * while it has no clients.  It cannot hand over its connections.  Return: whether one was found.
 */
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
	const bool restarted = access(SYSTEMD_BOOTED_DIR, F_OK) == 0;

	for (int ms = 0; ms < WAIT_MS; ms += POLL_MS) {
		if (restarted ? helper_is_running(PUBLISH_RELAYS_CURRENT)
			      : !helper_is_running(PUBLISH_RELAYS))
			return;
		usleep(POLL_MS * 1000);
	}
}

int relay_process_ensure(struct nl *nft, struct err *e)
{
	/* One that does not answer uses tproxy, and needs seconds to restore its rules after a flush. */
	const bool answers = relay_sync_wait();

	if (helper_is_running(PUBLISH_RELAYS_CURRENT))
		return answers ? 0 : ruleset_ensure(nft, &ruleset_relay, e);
	if (helper_check_installed(&relay, NULL) < 0)
		return 0;
	if (helper_is_running(PUBLISH_RELAYS) && stop_old_port_relay())
		wait_for_port_relay_restart();

	return helper_start(&relay, e);
}

/* The relay removes its chains on exit, so chains without a relay mean that it was killed. */
int relay_process_check(struct nl *nft, struct err *e)
{
	struct nft_chain_state state;
	int r = nft_get_chain(nft, &ruleset_relay_source.chains[0].chain, &state, e);

	if (r <= 0 || helper_is_running(PUBLISH_RELAYS_CURRENT))
		return r < 0 ? r : 0;

	return cni_check_report_mismatch(e, "heddle-ports %s: heddle repair starts it",
					 helper_is_running(PUBLISH_RELAYS)
						 ? "of this release does not run"
						 : "does not run");
}
