/* SPDX-License-Identifier: GPL-2.0-or-later */
/* heddle network connect and disconnect.  Flags, messages and output follow `docker network`. */
#ifndef CLI_NETWORK_CONNECT_H
#define CLI_NETWORK_CONNECT_H

#include "cli/print/subcommand-args.h"

command_run command_network_connect, command_network_disconnect;

#endif
