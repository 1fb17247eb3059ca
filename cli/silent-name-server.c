/* SPDX-License-Identifier: GPL-2.0-or-later */
/* silent-name-server - see silent-name-server.h */
#include "cli/silent-name-server.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "host/attachments/reconcile.h"
#include "host/why/dns-query.h"
#include "host/why/probes-for-doctor-and-users.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/proc-walk.h"
#include "lib/names/host-names.h"
#include "lib/names/zone-file.h"

#define SERVER	     "heddle-names"
#define MAX_CLIENTS  3 /* each unanswered query takes two seconds */
#define STOP_POLL_MS 50
#define STOP_POLLS   200

/* Return: a running container whose queries arrive and get no answer; NULL if any gets one. */
static const struct inventory_endpoint *
find_unanswered_client(const struct host_conf *host_conf, const struct store *store,
		       const struct attachment_inventory *inventory)
{
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	const struct inventory_endpoint *found = NULL;

	for (size_t i = 0, tried = 0; i < inventory->n_endpoints && tried < MAX_CLIENTS; i++) {
		const struct inventory_endpoint *ep = inventory->endpoints[i];
		AUTO(why_release_namespaces)
		struct why w = { .host_netns = -1, .client.netns = -1, .server.netns = -1 };
		const struct zone_entry *entry;
		AUTO_FD int netns = -1;
		struct ip_addr server;

		if (!zone.name || strcmp(zone.name, ep->network) != 0) {
			zone_clear(&zone);
			if (zone_read(zone_dir(), ep->network, &zone, NULL) < 0)
				continue;
		}
		entry = zone_find_entry(&zone, NAMES_CONTAINER, inventory_get_engine_id(ep),
					&(size_t){ 0 });
		if (!entry || !entry->names[0] || !ep->cache_entry ||
		    !reconcile_can_repair_attachment(ep->cache_entry))
			continue;
		netns = netns_open(ep->netns_path, NULL);
		if (netns < 0)
			continue;
		if (why_query_own_name(netns, entry, &server) >= 0)
			return NULL;
		tried++;
		if (found ||
		    why_probe_udp(host_conf, store, inventory, ep, &server, 53, NULL, &w, NULL) <
			    0 ||
		    (!w.probe_packet.datagram_reached_target &&
		     w.probe_packet.trace_error != -ENOSYS))
			continue;
		/* A busy server gets more time. */
		if (why_query_own_name(netns, entry, &server) >= 0)
			return NULL;
		found = ep;
	}

	return found;
}

/* Whether @pid is the server of the namespaces @net and @user, or its supervisor. */
static bool is_server_process(pid_t pid, const struct statx *net, const struct statx *user)
{
	char name[32], args[PATH_MAX], status[512];
	size_t len;

	(void)file_read_proc(pid, "comm", name, sizeof(name));
	if (strcmp(name, SERVER "\n") != 0 && strcmp(name, "names-keeper\n") != 0)
		return false;
	len = file_read_proc(pid, "cmdline", args, sizeof(args));
	(void)file_read_proc(pid, "status", status, sizeof(status));

	return !memmem(args, len, HOST_NAMES_OPTION, sizeof(HOST_NAMES_OPTION)) &&
	       strstr(status, "\nUid:\t0\t") && proc_is_link_to(pid, "ns/net", net) &&
	       proc_is_link_to(pid, "ns/user", user);
}

/* A server that hangs does not handle SIGTERM.  Return: whether its lock is free now. */
static bool stop_server(void)
{
	struct statx net, user;

	if (statx(AT_FDCWD, "/proc/self/ns/net", 0, STATX_INO, &net) < 0 ||
	    statx(AT_FDCWD, "/proc/self/ns/user", 0, STATX_INO, &user) < 0)
		return false;
	helper_begin_stopping_unit(SERVER);
	for (int i = 0; i < STOP_POLLS; i++) {
		AUTO_DIR DIR *proc = opendir("/proc");

		for (pid_t pid; (pid = proc_next_pid(proc));)
			if (is_server_process(pid, &net, &user))
				(void)kill(pid, SIGKILL);
		(void)poll(NULL, 0, STOP_POLL_MS);
		if (!helper_is_running(NAMES_SERVER_LOCK))
			return true;
	}

	return false;
}

int silent_name_server_restart(const struct host_conf *host_conf, struct reconcile_report *report,
			       repair_all_fn *repair_all, struct err *e)
{
	static const char silent[] = SERVER " was running, but did not answer its queries";
	AUTO(store_clear) struct store store = { 0 };
	AUTO(inventory_clear_attachments) struct attachment_inventory inventory = { 0 };
	AUTO_JSON json_t *unreported = json_array();
	struct reconcile_report retry_report = *report;
	const struct inventory_endpoint *client;
	int r;

	if (!helper_is_running(NAMES_SERVER_LOCK) ||
	    store_load(host_conf, NULL, &store, NULL) < 0 ||
	    inventory_load_attachments(host_conf, &store, &inventory, NULL) < 0)
		return 0;
	client = find_unanswered_client(host_conf, &store, &inventory);
	if (!client)
		return 0;
	if (report->mode == REPAIR_DRY_RUN)
		return reconcile_add_report_row(report->repaired, client->cache_entry, silent, e);
	if (!stop_server())
		return reconcile_add_report_row(
			report->left_unrepaired, client->cache_entry,
			SERVER " does not answer, and cannot be stopped from here: run heddle "
			       "repair on the host",
			e);
	/* The plugins start the server, for any container that is left.  Only failures are reported. */
	retry_report.repaired = retry_report.left_unrepaired = unreported;
	r = repair_all(host_conf, &retry_report, e);
	if (r < 0)
		return err_wrap(e, r, "start " SERVER " again");
	if (find_unanswered_client(host_conf, &store, &inventory))
		return reconcile_add_report_row(
			report->left_unrepaired, client->cache_entry,
			"its DNS queries get no answer, even from a new " SERVER
			": look for a rule that drops the responses, also in the container",
			e);

	return reconcile_add_report_row(report->repaired, client->cache_entry, silent, e);
}
