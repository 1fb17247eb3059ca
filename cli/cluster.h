/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster - what `heddle cluster` shares with `heddle node`, `token` and `netd` */
#ifndef CLI_CLUSTER_H
#define CLI_CLUSTER_H

#include "cli/print/subcommand-args.h"

/* ---- node-rows.c ------------------------------------------------------------ */

/*
 * Convert the @nodes of node.list to table rows, and add the state of the tunnels.  Return: owned
 * by the caller.
 */
json_t *cluster_format_node_rows(const struct host_conf *host_conf, const json_t *nodes);

/* ---- cluster-membership.c --------------------------------------------------- */

command_run command_cluster_leave;

/* Print the command that joins a host through this node, and the token of token.create's @response. */
void cluster_print_join_hint(const struct host_conf *host_conf, const json_t *response);

/* ---- cluster-status.c ------------------------------------------------------- */

command_run command_cluster_status;

#endif
