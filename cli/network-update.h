/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command `heddle network update`, for the table in network.c. */
#ifndef CLI_NETWORK_UPDATE_H
#define CLI_NETWORK_UPDATE_H

#include "cli/print/subcommand-args.h"

struct network_request;
struct store;

command_run command_network_update;

/* `create --update`: make the network of @s that has the name in @request equal to it.  Return: as a command. */
int network_update_to_request(const struct host_conf *host_conf, const struct command_line *line,
			      struct store *s, struct network_request *request, struct err *e);

#endif
