/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * doctor - find causes of network problems on this host
 *
 * A check is a function that reports findings and changes nothing. Scripts identify it by its name.
 * checks.inc lists the checks, and each area has a file. Messages and suggested fixes are shared
 * with `heddle why` (host/why/causes.inc and doctor-causes.inc).
 */
#ifndef DOCTOR_H
#define DOCTOR_H

#include <jansson.h>

#include "host/networks/store.h"
#include "host/inventory/inventory.h"
#include "host/why/causes.h"

struct host_conf;
struct command_line;
struct err;
struct nl;

struct doctor {
	const struct host_conf *host_conf;
	struct store store;
	struct attachment_inventory inventory;
	struct nl *route_nl, *nft; /* of the host's namespace */
	const char *current_check; /* name of the running check */
	/* doctor_check_state_dirs_writable() has found that nothing can be written */
	bool is_state_dir_unwritable;
	bool is_cluster_status_command; /* for `heddle cluster status`, which members of the control group run */
	bool has_inventory_changed; /* containers or networks have changed since the first check */
	bool demotes_findings_to_notes; /* set by a check: its next findings may be deliberate, so they are notes */
	const char *last_skipped_check; /* name of the last check that could not run */
	size_t n_skipped_checks;
	json_t *findings;
};

/*
 * Report a finding: doctor_report(d, CAUSE_…, arguments …). It is filed under the cause's check, or
 * else the running one; doctor_report_as() files it under @check. Duplicates are ignored.
 */
#define doctor_report(d, cause, ...) doctor_report_as(d, NULL, cause, ##__VA_ARGS__)
#define doctor_report_as(d, check, cause, ...)                                                     \
	doctor_report_cause(d, check, cause, (const char *const[]){ "", ##__VA_ARGS__ })
void doctor_report_cause(struct doctor *d, const char *check, enum cause cause,
			 const char *const args[]);
/* Likewise for a row whose fix is {1}, where that is the fix of a diagnosis, with these @traits. */
#define doctor_report_with_fix(d, traits, cause, ...)                                              \
	doctor_report_cause_with_fix(d, traits, cause, (const char *const[]){ "", __VA_ARGS__ })
void doctor_report_cause_with_fix(struct doctor *d, struct fix_traits traits, enum cause cause,
				  const char *const args[]);
/* Likewise with a ready-made text and fix. @check: NULL for the running one. */
void doctor_add_finding(struct doctor *d, const char *check, bool warning, const char *text,
			const char *fix, enum interruption interruption);
/* Prepares @findings for --json, which does not say what a fix interrupts. */
void doctor_remove_interruptions(const json_t *findings);

/* The running check lacks something that it needs: note that once, with the @reason, and count it. */
void doctor_skip_check(struct doctor *d, const char *reason);
/* The same for a check that has failed, which is an error. */
void doctor_fail_check(struct doctor *d, const char *reason);

/* Reports another program that is bound to the VXLAN port. Return: 0 or a negative errno. */
int doctor_check_vxlan_port(struct doctor *d, uint16_t port, struct err *e);

/* Whether @ep is alive, and is not still waiting for Docker to create its namespace. */
bool doctor_is_running(const struct inventory_endpoint *ep);

/* Whether containers of @net get a default route through this host. */
bool doctor_network_has_egress(const struct network *net);

/* Whether the cause in @w is a rule or a policy of iptables-legacy. */
bool doctor_is_legacy_drop(const struct why *w);

/* Whether a check of @names, which end with NULL, has found an error; NULL: any check. */
bool doctor_has_error(const struct doctor *d, const char *const *names);

/* Whether all findings from the index @first on are notes. */
bool doctor_has_only_notes(const struct doctor *d, size_t first);

/* The checks. Return: 0, or a negative errno if the check could not run. */
#define CHECK(name, function) int function(struct doctor *d, struct err *e);
#include "cli/doctor/checks.inc"
#undef CHECK

/* Also declared in cli/commands.h, for cli/main.c. */
int command_doctor(const struct host_conf *host_conf, struct command_line *line, struct err *e);

#endif
