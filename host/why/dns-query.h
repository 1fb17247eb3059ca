/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns-query - send one query to one DNS server */
#ifndef WHY_DNS_QUERY_H
#define WHY_DNS_QUERY_H

#include <stdint.h>

struct ip_addr;
struct network;
struct zone_entry;

/*
 * Sends one DNS query from @netns. Return: DNS_OK if it has an answer, another RCODE, or
 * -ETIMEDOUT.
 */
int why_query_dns_server(int netns, const struct ip_addr *server, const char *name, int family);
/* The same, to another port than 53. */
int why_query_dns_port(int netns, const struct ip_addr *server, uint16_t port, const char *name,
		       int family);

/*
 * Queries one of @net's own servers for an A record as heddle-names does, so only through the tunnel of a
 * VPN-only network.  @netns: the host's.  Return: as why_query_dns_server().
 */
int why_query_network_dns_server(int netns, const struct network *net, const struct ip_addr *server,
				 const char *name);

/*
 * Queries heddle-names from a container for the first name of its @entry.  @ret_server: the address
 * queried.  Return: as why_query_dns_server().
 */
int why_query_own_name(int netns, const struct zone_entry *entry, struct ip_addr *ret_server);

#endif
