/* SPDX-License-Identifier: GPL-2.0-or-later */
/* doctor - heddle doctor: runs the checks, and prints their findings; see doctor.h */
#include "cli/doctor/doctor.h"

#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/doctor/cluster-checks.h"
#include "cli/doctor/recheck.h"
#include "cli/print/subcommand-args.h"
#include "host/base/interruption.h"
#include "host/base/message-layout.h"
#include "host/networks/private-networks.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/kernel/nl.h"

#define FIX_INDENT  9
#define WRAP_INDENT 11

static const struct doctor_check checks[] = {
#define CHECK(name, function) { name, function },
#include "cli/doctor/checks.inc"
#undef CHECK
};

static void doctor_clear(struct doctor *d)
{
	nl_close(d->route_nl);
	nl_close(d->nft);
	inventory_clear_attachments(&d->inventory);
	store_clear(&d->store);
	json_decref(d->findings);
}

/* A fix is not wrapped, so that it can be copied. */
void doctor_print_findings(const json_t *findings)
{
	JSON_EACH(finding, findings) {
		const char *fix = json_text(finding, "fix");
		AUTO_FREE char *text = xasprintf("%-7s  %s: %s", json_text(finding, "severity"),
						 json_text(finding, "check"),
						 json_text(finding, "finding"));

		message_print_wrapped(stdout, text, WRAP_INDENT);
		if (*fix)
			escape_print_line(stdout, "%*s%s", FIX_INDENT, "", fix);
		interruption_print(stdout, interruption_from_json(finding), fix, FIX_INDENT);
	}
}

static void print_summary(const struct doctor *d)
{
	if (doctor_has_only_notes(d, 0))
		printf("%zu checks, nothing found%s", ARRAY_SIZE(checks),
		       json_array_size(d->findings) > 0 ? " apart from these notes" : "");
	else if (d->n_skipped_checks > 0)
		printf("%zu checks", ARRAY_SIZE(checks));
	else
		return;
	if (d->n_skipped_checks > 0)
		printf("; %zu could not run completely", d->n_skipped_checks);
	putchar('\n');
}

int doctor_run_cluster_checks(const struct host_conf *host_conf, const json_t *nodes, json_t **ret,
			      struct err *e)
{
	static const char *const names[] = { "netd", "tunnels", "paths", "versions" };
	AUTO(doctor_clear)
	struct doctor d = { .host_conf = host_conf,
			    .is_cluster_status_command = true,
			    .findings = json_array() };
	int r = nl_open(NETLINK_ROUTE, &d.route_nl, e);

	if (r < 0)
		return r;
	r = nl_open(NETLINK_NETFILTER, &d.nft, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, NULL, &d.store, e);
	if (r >= 0)
		r = inventory_load_attachments(host_conf, &d.store, &d.inventory, e);
	/* Only root can read the records of containers. */
	if (r < 0 && r != -EACCES && r != -EPERM)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(checks); i++)
		for (size_t k = 0; k < ARRAY_SIZE(names); k++)
			if (strcmp(checks[i].name, names[k]) == 0)
				recheck_run_once(&d, &checks[i]);
	doctor_report_suspect_nodes(&d, nodes);
	*ret = MOVE_PTR(d.findings);

	return 0;
}

int command_doctor(const struct host_conf *host_conf, struct command_line *line, struct err *e)
{
	AUTO(doctor_clear) struct doctor d = { .host_conf = host_conf, .findings = json_array() };
	int r;

	command_parse_args(
		line, NULL, NULL,
		"Check container networking for problems: kernel settings, other tools' "
		"firewall rules, overlapping subnets, missing state and leftovers. Each "
		"finding comes with a suggested fix; nothing is changed.\vThe exit status is "
		"0 if all is well, and 1 if there are errors or warnings.");
	private_networks_warn(host_conf, "doctor", NULL);
	r = nl_open(NETLINK_ROUTE, &d.route_nl, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_NETFILTER, &d.nft, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, NULL, &d.store, e);
	if (r < 0)
		return r;
	r = inventory_load_attachments(host_conf, &d.store, &d.inventory, e);
	if (r < 0)
		return r;

	for (size_t i = 0; i < ARRAY_SIZE(checks); i++)
		recheck_run_until_confirmed(&d, &checks[i]);

	if (line->json) {
		doctor_remove_interruptions(d.findings);
		command_print_json(d.findings, JSON_INDENT(2));
		return doctor_has_only_notes(&d, 0) ? COMMAND_OK : COMMAND_FAILED;
	}
	doctor_print_findings(d.findings);
	print_summary(&d);

	return doctor_has_only_notes(&d, 0) ? COMMAND_OK : COMMAND_FAILED;
}
