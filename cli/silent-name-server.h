/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * silent-name-server - replace a heddle-names that runs, but answers no query
 *
 * CHECK sees only the server's lock.  The server ignores the host's queries, so a few containers
 * query it for their own names, and one answer proves that it works.  A query that a firewall drops
 * proves nothing.
 */
#ifndef CLI_SILENT_NAME_SERVER_H
#define CLI_SILENT_NAME_SERVER_H

struct err;
struct host_conf;
struct reconcile_report;

/* Repairs all containers.  Return: 0 or a negative errno. */
typedef int repair_all_fn(const struct host_conf *host_conf, struct reconcile_report *report,
			  struct err *e);

/*
 * Stops a silent server and starts another with new sockets, at most once, and adds a row to @report.
 * Call it after the containers' repair.  Return: 0, also if that has not helped; or a negative errno.
 */
int silent_name_server_restart(const struct host_conf *host_conf, struct reconcile_report *report,
			       repair_all_fn *repair_all, struct err *e);

#endif
