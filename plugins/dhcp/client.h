/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * client - the exchanges of a DHCP client: acquire, renew, release
 *
 * All run in the namespace of the interface, and hold no descriptor of it afterwards: a namespace is
 * gone when its container is.  Acquiring and renewing return -ECANCELED as soon as @cancel_fd is
 * readable or the peer of @plugin_conn_fd has closed it.
 *
 * Source: RFC 2131, section 4.4.
 */
#ifndef DHCP_CLIENT_H
#define DHCP_CLIENT_H

#include "plugins/dhcp/message.h"

struct err;

struct dhcp_client {
	const char *ifname;
	const uint8_t *encoded_options; /* see struct dhcp_client_message; includes the client ID */
	size_t encoded_options_len;
	const uint8_t *requested_options;
	size_t n_requested_options;
	bool sets_broadcast_flag;
	int attempt_timeout_ms;	       /* ms for one attempt */
	int max_backoff_ms;	       /* maximum retransmission backoff, ms */
	int cancel_fd, plugin_conn_fd; /* borrowed; -1: none */
};

/* Milliseconds of CLOCK_BOOTTIME, since a lease also ages while the host is suspended. */
int64_t dhcp_now_ms(void);

/* Bring the interface up, which the exchanges can do only with CAP_NET_ADMIN.  Return: 0 or an errno. */
int dhcp_client_bring_up(const struct dhcp_client *c, struct err *e);

/* Return: -ECANCELED. */
int dhcp_client_report_cancelled(const struct dhcp_client *c, struct err *e);

/* Report that the container's address is not on offer.  Return: -EADDRNOTAVAIL. */
int dhcp_client_report_other_address(const struct ip_addr *offered, struct err *e);

/**
 * dhcp_client_acquire() - get a lease for an interface without an address, and bring it up
 * @wanted:	only offers of this address count; unset: any.  An ACK may still have another
 * @timeout:	ms for all attempts
 *
 * An address that another host uses is declined.  Without @wanted, the client then starts again.
 *
 * Return: 0; -ETIMEDOUT; -EADDRINUSE if the server offers no free address; -EADDRNOTAVAIL if
 * servers offer only others than @wanted; or another errno.
 */
int dhcp_client_acquire(const struct dhcp_client *c, const struct ip_addr *wanted, int timeout,
			struct dhcp_lease *ret, struct err *e);

/**
 * dhcp_client_renew() - one attempt to extend a lease
 * @lease:	updated on success
 * @rebind:	rebind: broadcast to any server
 * @deadline_ms:	dhcp_now_ms() at which to give up at the latest
 *
 * Return: 0; -ETIMEDOUT; -EADDRNOTAVAIL if the lease's server revokes it; or another errno.
 */
int dhcp_client_renew(const struct dhcp_client *c, struct dhcp_lease *lease, bool rebind,
		      int64_t deadline_ms, struct err *e);

/* Send DHCPRELEASE, which no server acknowledges.  Return: 0 or an errno. */
int dhcp_client_release(const struct dhcp_client *c, const struct dhcp_lease *lease, struct err *e);

#endif
