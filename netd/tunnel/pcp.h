/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * pcp - PCP and NAT-PMP client: asks the NAT router to forward a UDP port to WireGuard
 *
 * PCP is tried first, then its predecessor NAT-PMP if the router supports only that.  With a
 * mapping any host can reach this one, whatever NAT it is behind.  The mapping expires unless netd
 * renews it.
 *
 * A router that has rebooted, or has a new external address, announces that by multicast.  Every
 * request recreates the single mapping, so any announcement just triggers a renewal, and the
 * router's epoch need not be tracked.  Announcements can be lost, so renewals are at most five
 * minutes apart.
 *
 * Source: RFC 6887, sections 7, 11 and 14.1; RFC 6886, section 3.
 */
#ifndef NETD_PCP_H
#define NETD_PCP_H

#include <ev.h>

#include "overlay/base/node-id.h"

#define PCP_SECRET_LEN	32
#define PCP_MESSAGE_MAX 60 /* of the longest message */

struct pcp_mapping {
	struct ev_loop *loop;
	void (*on_endpoint_change)(void *ctx); /* called when @external_endpoint changes */
	void *ctx;
	struct ev_io io;	      /* fd -1: not started */
	struct ev_io announcement_io; /* fd -1: their port is not available */
	struct ev_timer timer, expiry_timer;
	struct ip_addr server;	 /* the router's internal address */
	struct ip_addr local_ip; /* this host's address towards the router */
	uint16_t internal_port;
	uint8_t nonce[12];
	bool is_natpmp;			    /* the router supports only NAT-PMP */
	unsigned int n_unanswered;	    /* requests since the last response */
	struct ip_addr external_ip;	    /* its external address, from NAT-PMP */
	struct node_addr external_endpoint; /* the external endpoint; unset: no mapping */
};

void pcp_init(struct pcp_mapping *m, struct ev_loop *loop, uint16_t port,
	      void (*changed)(void *ctx), void *ctx);
/*
 * Request a mapping from @router and keep renewing it; no effect if already started.  The PCP nonce
 * is derived from @secret, so that the next process can renew the same mapping.
 */
void pcp_request_mapping(struct pcp_mapping *m, const struct ip_addr *router,
			 const uint8_t secret[PCP_SECRET_LEN]);
void pcp_stop(struct pcp_mapping *m);

/*
 * pcp_build_request() builds the next request and returns its length.  pcp_parse_response() returns whether
 * @msg is a valid response, and puts the lifetime in seconds into @ret; 0: another request must
 * follow.
 */
size_t pcp_build_request(const struct pcp_mapping *m, uint8_t ret[PCP_MESSAGE_MAX]);
bool pcp_parse_response(struct pcp_mapping *m, const uint8_t *msg, size_t len, uint32_t *ret);

#endif
