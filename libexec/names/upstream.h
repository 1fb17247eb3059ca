/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * upstream - forward a DNS query to upstream servers, with one policy for UDP and TCP
 *
 * Every query starts with the first server, because servers may differ: an intranet's first, a
 * public one in reserve.  The next server is added when the previous one is unreachable, responds
 * with SERVFAIL, NOTIMP or REFUSED, or has not responded within a second.  The first other response
 * wins.
 *
 * A server that sent nothing at all during such a second counts as silent for five seconds, or
 * until it responds, even too late.  It is silent only for that query's name, until it has left a
 * second name unanswered too.  A silent server is still queried first, but is waited for only briefly.
 *
 * Each query has its own sockets, so a random source port, and a random ID.
 *
 * Source: resolv.conf(5); RFC 5452, section 9.2; RFC 7766.
 */
#ifndef NAMES_UPSTREAM_H
#define NAMES_UPSTREAM_H

#include <ev.h>
#include <net/if.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/names/responder.h"
#include "libexec/names/resolv-conf.h"

struct upstream_query;

struct upstream_request {
	const struct resolv *servers; /* copied */
	/* For each server, the interface that its socket is bound to; "": none. */
	char bind_ifnames[DNS_SERVERS_MAX][IFNAMSIZ];
	bool by_tcp;
	const uint8_t *packet; /* copied; dns_parse_query() accepts it */
	size_t len;
	/* copied; the response in the cases of @use_local_answer_on */
	const uint8_t *fallback_response;
	size_t fallback_len; /* 0: none */
	enum dns_fallback use_local_answer_on;
	/*
	 * Called once, from the event loop; the query is freed afterwards.  @response has the ID of
	 * the client's query and is valid during the call.  If no server gave a usable response, it
	 * is the last server's error code or SERVFAIL after ten seconds; for a single-label name
	 * (dns_query_is_single_label()) it is NXDOMAIN after two.
	 */
	void (*on_response)(const uint8_t *response, size_t len, void *data);
	void *data;
};

/* Return: the pending query, or NULL without memory or random numbers. */
struct upstream_query *upstream_start_query(struct ev_loop *loop,
					    const struct upstream_request *rq);

/**
 * upstream_choose_device() - pick the interface for a server's queries
 * @devices:	one or more names, with commas between them
 * @ret:	the one by which this host routes @server; else one that is up; else the first
 *
 * Sends nothing.
 */
void upstream_choose_device(const union resolv_address *server, const char *devices,
			    char ret[IFNAMSIZ]);

/**
 * upstream_write_error_response() - write the response to a query that cannot be forwarded
 * @ret:	room for DNS_UDP_SIZE bytes
 * @code:	DNS_SERVFAIL or another
 *
 * Return: bytes of the response; 0 if @packet is no valid query.
 */
size_t upstream_write_error_response(uint8_t *ret, const uint8_t *packet, size_t len, int code);

#endif
