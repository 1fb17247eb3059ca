/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * daemon-context - the objects that all modules of the daemon use
 *
 * A module offers X_new(const struct daemon *, …) and X_free(), registers its control methods, its
 * metrics and its section of the status itself, and keeps the pointer.  All modules run in one
 * thread and one loop.
 */
#ifndef NETD_DAEMON_CONTEXT_H
#define NETD_DAEMON_CONTEXT_H

#include "netd/node/config.h"
#include "netd/node/node-state.h"

struct cluster;
struct control;
struct ev_loop;
struct metrics;
struct status;
struct store;

struct daemon {
	struct ev_loop *loop;
	struct config config;	 /* reloadable keys change on SIGHUP: see config_reload() */
	const char *config_file; /* as for config_load() */
	struct node_state self;
	struct store *store;
	struct control *control;
	struct metrics *metrics;
	struct status *status;
	struct cluster *cluster;
};

#endif
