/* SPDX-License-Identifier: GPL-2.0-or-later */
/* node-drain - `heddle node drain`: move the services' traffic away from this node */
#ifndef SERVICES_NODE_DRAIN_H
#define SERVICES_NODE_DRAIN_H

struct command_line;
struct err;
struct host_conf;

/* A command_run of cli/print/subcommand-args.h. */
int command_node_drain(const struct host_conf *host_conf, struct command_line *line, struct err *e);

#endif
