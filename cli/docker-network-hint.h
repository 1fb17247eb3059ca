/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-network-hint - explain that a network which heddle does not find is one of Docker's own */
#ifndef CLI_DOCKER_NETWORK_HINT_H
#define CLI_DOCKER_NETWORK_HINT_H

struct err;

/*
 * If @e is an ENOENT, and Docker has a network @name with a driver other than heddle's, add a line to @e that says so.  It
 * suggests `docker network @subcommand`.  This asks dockerd, so do not hold store_lock().
 */
void docker_hint_suggest_command(const char *name, const char *subcommand, struct err *e);

/* The same, but the line says how to move the network to heddle. */
void docker_hint_suggest_move(const char *name, struct err *e);

#endif
