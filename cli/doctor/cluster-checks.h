/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-checks - doctor's findings about the cluster, for other commands */
#ifndef DOCTOR_CLUSTER_CHECKS_H
#define DOCTOR_CLUSTER_CHECKS_H

#include <jansson.h>

struct doctor;
struct err;
struct host_conf;

/**
 * doctor_run_cluster_checks() - run the checks of netd, the other nodes and the paths to them
 * @nodes: of node.list, as the caller shows them; each suspect one gets a note
 * @ret: the findings, as `heddle doctor --json` prints them; owned by the caller
 *
 * A user who may use netd's socket but is not root gets the findings that come from netd.
 *
 * Return: 0 or a negative errno.
 */
int doctor_run_cluster_checks(const struct host_conf *host_conf, const json_t *nodes, json_t **ret,
			      struct err *e);

/* Note the suspect ones of node.list's @nodes.  doctor itself waits for gossip's verdict. */
void doctor_report_suspect_nodes(struct doctor *d, const json_t *nodes);

/* Print each finding and its fix on stdout. */
void doctor_print_findings(const json_t *findings);

/* Print doctor's finding on stderr for each forgotten or locked-out one of node.list's @nodes. */
void doctor_warn_of_forgotten_nodes(const json_t *nodes);

/* Asks only the engines that already run.  Return: [NAME, …] of the tasks' services, owned by the caller. */
json_t *doctor_report_restarting_tasks(struct doctor *d);
/* Likewise asks only the engines that run, and only about this host's containers. */
void doctor_report_joined_overlays(struct doctor *d);
/* @services: as netd lists them */
void doctor_report_blocked_task_ports(struct doctor *d, const json_t *services);

#endif
