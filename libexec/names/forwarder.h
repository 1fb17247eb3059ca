/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forwarder - forward a query as the policy of the client's networks says (lib/names/dns-policy.h)
 *
 * The servers are those of the networks that let the name pass, or the host's if they have none.
 * Queries to the servers of a network with only dev= entries leave by those interfaces, or fail.
 * The response for a listed name is held until its addresses are in the name's sets (set-writer.h),
 * and is SERVFAIL if they cannot be added.
 */
#ifndef NAMES_FORWARDER_H
#define NAMES_FORWARDER_H

#include <stddef.h>

#include "libexec/names/resolv-conf.h"

struct dns_route;
struct ev_loop;
struct upstream_request;

struct forwarder {
	struct ev_loop *loop;
	const char *resolv_file; /* HOST_RESOLV_CONF */
	struct resolv host_servers;
	int set_writer_fd; /* from set_writer_start(); -1: none */
};

/**
 * forwarder_start_query() - as upstream_start_query()
 * @route: from dns_respond_and_route(); not used after the call
 * @rq: its servers, devices and use_local_answer_on are ignored
 *
 * Return: the most sockets that the query can have at once, at least 1; 0 if it could not be
 * started, and its callback is then not called.
 */
size_t forwarder_start_query(struct forwarder *f, const struct dns_route *route,
			     const struct upstream_request *rq);

/* Record a name that was not forwarded in the logs of the client's networks (lookup-log.h, allow-log.h). */
void forwarder_log_refusal(const struct dns_route *route, const uint8_t *query);

#endif
