/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tunnel-dns - whether the DNS servers of a VPN-only network are behind its dev= entries */
#ifndef NETWORKS_TUNNEL_DNS_H
#define NETWORKS_TUNNEL_DNS_H

#include <net/if.h>

struct allow_flow;
struct allow_list;
struct ip_addr;
struct network;
struct nl;

/* Return: "does not exist" or "is down"; NULL if the interface @name is up, or on an error. */
const char *tunnel_find_fault(struct nl *route_nl, const char *name);

enum tunnel_dns {
	TUNNEL_DNS_ROUTED,  /* a server is behind a listed interface that is up, or there is none */
	TUNNEL_DNS_DOWN,    /* none is, but a listed interface is down, and may bring the route */
	TUNNEL_DNS_OUTSIDE, /* none is, although all are up */
};

/**
 * tunnel_locate_dns_servers() - look up the routes to the DNS servers in @net's conflist
 * @ret: unless they are routed, the first server as its peer, and that route's interface in words
 *
 * Routing rules that match the containers' interface or a mark are not seen.
 */
enum tunnel_dns tunnel_locate_dns_servers(struct nl *route_nl, const struct network *net,
					  struct allow_flow *ret);

/*
 * Choose the interface to which heddle-names binds @net's queries to @server: the listed one that has the
 * host's route, or else the first that is up.  Needs no conflist.  @ret: "" if the queries are not bound
 */
void tunnel_choose_dns_device(const struct network *net, const struct ip_addr *server,
			      char ret[IFNAMSIZ]);

/* Warn if @net's servers are outside its tunnel.  Needs no conflist. */
void tunnel_warn_about_dns_servers(const struct network *net);

#endif
