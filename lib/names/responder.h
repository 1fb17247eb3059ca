/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * responder - build the response to a container's DNS query
 *
 * This module does no I/O: the caller supplies the client's address and a liveness callback.
 *
 *	query                          response
 *	a name; A, AAAA or ANY         addresses of live containers, rotated by the query's ID
 *	a name; another type           NODATA; forwarded if it may be a public name, such as
 *	                               the alias shop.example.com, but never NXDOMAIN
 *	a link alias of the client     as for the linked name
 *	PTR of a container's address   the container's name
 *	host.docker.internal,
 *	host.containers.internal       forwarded; without an upstream record, this host's address
 *	another name in a network's
 *	domain or in heddle.internal   NXDOMAIN
 *	another name below a wildcard  as for an alias with a dot; the longest wildcard counts.  Not
 *	alias (wildcard-alias.h)       for NAME.NETWORK, nor if the client has that wildcard itself
 *	any other name that none of the
 *	client's networks forwards     NXDOMAIN (dns-policy.h)
 *
 * The client is a container, identified by its source address and ingress interface. It sees only
 * the names of networks that it is attached to.
 */
#ifndef NAMES_RESPONDER_H
#define NAMES_RESPONDER_H

#include <stddef.h>
#include <stdint.h>

#include "lib/names/dns-wire.h"
#include "lib/names/zone-file.h"

/* Which of the client's networks in a view answer for a wildcard alias that they have. */
enum dns_wildcards {
	DNS_WILDCARDS_ALL_NETWORKS,
	DNS_WILDCARDS_FIRST_NETWORK,
	DNS_WILDCARDS_OFF,
};

struct dns_zone_view {
	const struct dns_zone *zones;
	size_t n_zones;
	/* Whether an attachment's container still exists. */
	bool (*is_alive)(const struct zone_entry *entry, void *data);
	void *data;
	enum dns_wildcards wildcard_mode;
	bool omits_derived_names;
	const char *linked_name; /* the query is for a link's alias of this name; or NULL */
};

struct dns_client {
	struct ip_addr ip;
	const char *query_ifname;
	bool by_tcp; /* the response is not limited to the UDP size */
};

enum dns_action {
	DNS_DROP, /* drop: the client is unknown, or the packet is not a query */
	DNS_RESPOND,
	DNS_FORWARD,
	DNS_FORWARD_WITH_FALLBACK, /* forward; use our response if upstream lacks the name */
};

/**
 * dns_respond() - respond to a query, or decide to forward it
 * @packet: @len bytes
 * @ret: DNS_SIZE bytes; written for DNS_RESPOND and DNS_FORWARD_WITH_FALLBACK
 */
enum dns_action dns_respond(const struct dns_zone_view *view, const struct dns_client *client,
			    const uint8_t *packet, size_t len, uint8_t *ret, size_t *ret_len);

/* When our response replaces upstream's, for DNS_FORWARD_WITH_FALLBACK.  Each includes those above. */
enum dns_fallback {
	DNS_FALLBACK_ON_NXDOMAIN,
	DNS_FALLBACK_ON_FAILURE, /* any other error, or no response within two seconds */
	DNS_FALLBACK_ON_NODATA,
};

#define DNS_ROUTE_ENTRIES 32 /* further ones open no address */

/* For an outside name: the client's attachments that have servers or an egress list. */
struct dns_route {
	char name[DNS_NAME_SIZE];
	struct dns_route_entry {
		const char *network; /* borrowed from the view, as is @entry */
		const struct zone_entry *entry;
	} policy_attachments[DNS_ROUTE_ENTRIES];
	size_t n_policy_attachments;
	enum dns_fallback use_local_answer_on;
};

/*
 * As dns_respond().  @route: has no entries unless the query is to be forwarded, or was refused
 * because no network forwards it
 */
enum dns_action dns_respond_and_route(const struct dns_zone_view *view,
				      const struct dns_client *client, const uint8_t *packet,
				      size_t len, uint8_t *ret, size_t *ret_len,
				      struct dns_route *route);

/**
 * dns_respond_to_host() - respond to a query of the host itself (host-names.h)
 * @view: any of its networks may be named
 * @ret: DNS_SIZE bytes
 *
 * A name outside heddle.internal gets REFUSED.
 *
 * Return: the length of the response; 0 if the packet is not a query.
 */
size_t dns_respond_to_host(const struct dns_zone_view *view, bool by_tcp, const uint8_t *packet,
			   size_t len, uint8_t *ret);

/**
 * dns_query_is_single_label() - whether a query is for a single-label host name, such as "db" or "nas"
 *
 * Such a name gets NXDOMAIN if no upstream server responds: clients keep looking up containers that
 * have exited, and need a prompt reply.
 */
bool dns_query_is_single_label(const struct dns_query *q);

/*
 * Whether @q is for the single-label name of a container of @zone whose host is dead.  Unless a
 * live one has it too, such a name gets NXDOMAIN: a failover must not wait for the upstream
 * servers.
 */
bool dns_query_is_for_lost_container(const struct dns_query *q, const struct dns_zone *zone);

/* Whether a wildcard alias can answer in @view.  If not, a query costs no further lookups. */
bool responder_has_wildcard(const struct dns_zone_view *view);

#endif
