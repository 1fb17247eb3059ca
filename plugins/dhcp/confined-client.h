/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * confined-client - run the exchanges of client.h that receive packets in a confined child
 *
 * A lease's process must stay privileged to enter the container's namespace.  Its child,
 * "dhcp-client", lives for one exchange in that namespace, and can only open sockets there.  Its
 * result is validated.
 */
#ifndef DHCP_CONFINED_CLIENT_H
#define DHCP_CONFINED_CLIENT_H

#include "plugins/dhcp/client.h"

/* As dhcp_client_acquire() and dhcp_client_renew(); also -EIO if the child fails. */
int dhcp_confined_acquire(const struct dhcp_client *c, const struct ip_addr *wanted, int timeout,
			  struct dhcp_lease *ret, struct err *e);
int dhcp_confined_renew(const struct dhcp_client *c, struct dhcp_lease *lease, bool rebind,
			int64_t deadline_ms, struct err *e);

#endif
