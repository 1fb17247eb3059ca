/* SPDX-License-Identifier: GPL-2.0-or-later */
/* install - the entry point of heddle install */
#ifndef INSTALL_INSTALL_H
#define INSTALL_INSTALL_H

struct command_line;
struct err;
struct host_conf;

/* Also declared in cli/commands.h, for cli/main.c. */
int command_install(const struct host_conf *host_conf, struct command_line *line, struct err *e);

#endif
