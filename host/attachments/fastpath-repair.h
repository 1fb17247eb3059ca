/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fastpath-repair - reconcile the fast path of all networks with the host's rules and qdiscs */
#ifndef FASTPATH_REPAIR_H
#define FASTPATH_REPAIR_H

#include <limits.h>

struct err;
struct fastpath_request;
struct host_conf;

/* Return: @buf with the path of heddle-fastpath among the plugins, or NULL. */
const char *fastpath_find_loader(const struct host_conf *host_conf, char buf[PATH_MAX]);

/*
 * Run fastpath_reconcile() for all networks and ports.  @req: zeroed, apart from dry_run; it gets the
 * outputs.  Return: 0, also on a kernel without nftables; or a negative errno.
 */
int fastpath_repair_host(const struct host_conf *host_conf, struct fastpath_request *req,
			 struct err *e);

#endif
