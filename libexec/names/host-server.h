/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-server - heddle-names --host: the DNS server for the host itself (lib/names/host-names.h)
 *
 * Unlike the containers' server, it runs while there is no container, so that lookups fail at once.
 * It reads the query's zone file anew each time, and has no way to forward a query.
 */
#ifndef NAMES_HOST_SERVER_H
#define NAMES_HOST_SERVER_H

struct err;

/*
 * Create the interface and its address if they are missing, confine this process, and serve.  The
 * interface stays when the process ends.
 *
 * Return: only after a failure, such as the removal of the address: a negative errno.  The caller
 * must _exit().
 */
int host_server_run(struct err *e);

#endif
