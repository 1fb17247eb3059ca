/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lease-process - the process that acquires and renews one DHCP lease, from ADD to DEL
 *
 * It stores the lease in a file, so that the next daemon can resume it.  On SIGUSR1 it releases the
 * address and exits; on SIGTERM it just exits.  It also exits when the namespace is gone.
 *
 * When the lease expires or its server revokes it, the process removes the address from the interface
 * and keeps requesting it.  Once it is leased again, the address and its routes are restored.
 */
#ifndef DHCP_LEASE_PROCESS_H
#define DHCP_LEASE_PROCESS_H

#include <jansson.h>

#define DHCP_RESEND_TIMEOUT_MS 208000 /* upstream's default */

struct dhcp_options {
	const char *netns_path_prefix;		/* prepended to netns paths */
	int attempt_timeout_ms, max_backoff_ms; /* ms, as in struct dhcp_client */
	int add_timeout_ms;			/* ms for all attempts of an ADD */
	bool sets_broadcast_flag;
};

/**
 * dhcp_lease_process_run() - acquire a lease, respond to ADD, renew the lease, and release it
 * @o: the daemon's options
 * @call: the ADD request, or the content of @file
 * @conn: connection for the response; -1 to resume a lease of an earlier daemon
 * @file: path of the lease file
 *
 * Return: the exit status.
 */
int dhcp_lease_process_run(const struct dhcp_options *o, json_t *call, int conn, const char *file);

#endif
