/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-log - `heddle network log`, which prints a network's log (lib/firewall/lists/allow-log.h) */
#ifndef CLI_NETWORK_LOG_H
#define CLI_NETWORK_LOG_H

#include "cli/print/subcommand-args.h"

struct network;

command_run command_network_log;

/* Warn if @net is in audit mode and has no list, so that nothing is recorded. */
void network_log_warn_of_audit_without_list(const struct network *net);

#endif
