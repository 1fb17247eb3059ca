/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-names - heddle install --host-names: enable the service with which the host resolves its containers
 *
 * The only file is a drop-in that starts the service at boot.  The service itself creates the
 * interface and registers it with systemd-resolved (init/heddle-host-names.service).
 */
#include "lib/base/memory.h"
#include "lib/names/host-names.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/install/config-edit-plan.h"
#include "cli/install/engine-config.h"
#include "host/base/progress-and-warnings.h"
#include "host/why/confined-file-read.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/subprocess.h"
#include "lib/base/well-known-paths.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"

#define UNIT		"heddle-host-names.service"
#define RESOLVED_STUB	"127.0.0.53"
#define UNIT_NOT_LOADED 5 /* exit status of systemctl */

#define RESOLVED_KEEPS_FALLBACK 257 /* the first such version of systemd */

static bool has_systemd(void)
{
	return access("/run/systemd/system", F_OK) == 0;
}

/* @unit: may be NULL.  Return: 0; -ENOENT if there is no such unit; or another errno. */
static int run_systemctl(const char *verb, const char *unit, struct err *e)
{
	const char *const argv[] = { "systemctl", "--no-ask-password", verb, unit, NULL };
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	const int r = subprocess_run(argv, "", &result, e);

	if (r < 0 || result.status == 0)
		return r;

	return err_msg(e, result.status == UNIT_NOT_LOADED ? ENOENT : EIO, "systemctl %s: %.*s",
		       verb, (int)strcspn(result.stderr_text, "\n"), result.stderr_text);
}

/* ---- changes to the running host ------------------------------------------- */

/* A restart also registers the server with a systemd-resolved that was installed since. */
static int start_service(struct err *e)
{
	const int r = run_systemctl("restart", UNIT, e);

	if (r == 0)
		return 0;
	/* It would be restarted every second. */
	(void)run_systemctl("stop", UNIT, NULL);

	return err_wrap(e, r, "start the host's name server (see journalctl -u " UNIT ")");
}

/* Without systemd, nothing else deletes the interface.  A server that still runs then exits. */
static int stop_service(struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	int r = 0;
	struct link link;

	if (has_systemd())
		r = run_systemctl("stop", UNIT, e);
	if (r < 0 && r != -ENOENT)
		return r;
	r = nl_open(NETLINK_ROUTE, &nl, e);
	if (r < 0)
		return r;
	r = link_find(nl, HOST_NAMES_LINK, &link, e);
	if (r <= 0)
		return r;
	link_put_del(nl, link.index);

	return nl_commit(nl, e);
}

static int reload_systemd(struct err *e)
{
	return run_systemctl("daemon-reload", NULL, e);
}

/* ---- the plan -------------------------------------------------------------- */

static bool is_stub_first_server(void)
{
	struct ip_addr servers[CONFINED_SERVERS], stub;
	AUTO_FREE char *text = NULL;

	(void)ip_parse(RESOLVED_STUB, &stub);

	return install_read_config_file("", HOST_RESOLV_CONF, &text, NULL) == 0 && text &&
	       confined_parse_nameservers(text, servers) > 0 && ip_equal(&servers[0], &stub);
}

/* @why: a sentence */
static void note_other_resolvers(struct install_plan *p, const char *why)
{
	install_plan_add_note(p,
			      "%s Add this to the configuration of a DNS server on this host that "
			      "/etc/resolv.conf lists.\n"
			      "For dnsmasq or Pi-hole:\n"
			      "\tserver=/" NETWORK_DOMAIN "/" HOST_NAMES_ADDRESS "#%d\n"
			      "\trebind-domain-ok=/" NETWORK_DOMAIN "/\n"
			      "For unbound:\n"
			      "\tserver:\n"
			      "\t\tdomain-insecure: \"" NETWORK_DOMAIN "\"\n"
			      "\t\tprivate-domain: \"" NETWORK_DOMAIN "\"\n"
			      "\tforward-zone:\n"
			      "\t\tname: \"" NETWORK_DOMAIN "\"\n"
			      "\t\tforward-addr: " HOST_NAMES_ADDRESS "@%d",
			      why, HOST_NAMES_PORT, HOST_NAMES_PORT);
}

/*
 * Whether systemd-resolved depends on FallbackDNS=, and would stop using it.  Before 257 it does so
 * once any link has a server, even one that is no default route.
 */
static bool would_lose_fallback_servers(void)
{
	static const char *const version[] = { "resolvectl", "--version", NULL };
	static const char *const status[] = { "resolvectl", "status", NULL };
	AUTO(subprocess_result_clear) struct subprocess_result about = { 0 };
	AUTO(subprocess_result_clear) struct subprocess_result state = { 0 };
	bool has_fallback = false;
	char *rest, *line;

	if (subprocess_run(version, "", &about, NULL) < 0 ||
	    atoi(about.output + strcspn(about.output, " ")) >= RESOLVED_KEEPS_FALLBACK ||
	    subprocess_run(status, "", &state, NULL) < 0)
		return false;
	for (rest = state.output; (line = strsep(&rest, "\n"));)
		if (strstr(line, "Fallback DNS Servers"))
			has_fallback = true;
		else if (strstr(line, "DNS Servers") && !strstr(line, HOST_NAMES_ADDRESS))
			return false;

	return has_fallback;
}

static void note_host_resolver(const struct install_options *o, struct install_plan *p)
{
	const bool has_resolved = !*o->root_dir && has_systemd() &&
				  run_systemctl("is-active", "systemd-resolved.service", NULL) == 0;

	if (has_resolved && would_lose_fallback_servers())
		notice_advise(xasprintf("systemd-resolved has only fallback servers, and before "
					"version %d it stops using them once heddle's server is "
					"registered, so this host would resolve no other name",
					RESOLVED_KEEPS_FALLBACK),
			      ": ",
			      "set DNS= in /etc/systemd/resolved.conf, and run systemctl restart "
			      "systemd-resolved");
	if (has_resolved || *o->root_dir)
		install_plan_add_note(p, "It registers that domain, and no other, with "
					 "systemd-resolved.");
	if (*o->root_dir)
		note_other_resolvers(p, "Without systemd-resolved, one more step is needed.");
	else if (!has_resolved)
		note_other_resolvers(p, "systemd-resolved is not running.");
	else if (!is_stub_first_server())
		note_other_resolvers(p, "But /etc/resolv.conf does not lead to systemd-resolved.");
}

int install_plan_host_names(const struct host_conf *, const struct install_options *o,
			    struct install_plan *p, struct err *e)
{
	const bool has_unit = *o->root_dir || has_systemd();

	if (!*o->root_dir) {
		if (o->undo)
			p->pre_apply = stop_service;
		else if (has_unit)
			p->pre_apply = start_service;
		else
			p->pre_apply = NULL;
		p->post_apply = has_unit ? reload_systemd : NULL;
	}
	if (o->undo) {
		install_plan_add_note(p, "If you have added " NETWORK_DOMAIN
					 " to dnsmasq or unbound, remove it there.");
	} else {
		if (!has_unit)
			install_plan_add_note(
				p,
				"This host has no systemd, so heddle changes nothing. "
				"Have your init system run: %s/heddle-names %s",
				o->plugin_dir, HOST_NAMES_OPTION);
		install_plan_add_note(p,
				      "%s answers this host's queries for NAME.NETWORK.%s at %s "
				      "port %d, on the dummy interface %s.",
				      has_unit ? UNIT : "That server", NETWORK_DOMAIN,
				      HOST_NAMES_ADDRESS, HOST_NAMES_PORT, HOST_NAMES_LINK);
		note_host_resolver(o, p);
		install_plan_add_note(
			p, "Docker's resolver and any DNS server on this host can forward "
			   "these queries, so containers and other machines may learn the "
			   "names and addresses. No new traffic is admitted.");
	}
	if (!has_unit && !o->undo)
		return 0;

	return install_plan_add_owned_file(p, o->root_dir, HOST_NAMES_DROP_IN,
					   "[Unit]\nWants=" UNIT "\n", true, e);
}
