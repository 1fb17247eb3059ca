/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The command `heddle network ls`, for the table in network.c. */
#ifndef CLI_NETWORK_LS_H
#define CLI_NETWORK_LS_H

#include "cli/print/subcommand-args.h"

command_run command_network_ls;

#endif
