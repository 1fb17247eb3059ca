/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * subnet-pools - choose a subnet for a network that was created without one
 *
 * IPv4: /20 subnets of 10.48.0.0/12 and 172.16.0.0/16, then /24 subnets of 10.16.0.0/12.  No engine
 * uses these by default: Docker has 172.17.0.0/16 to 172.31.0.0/16 and 192.168.0.0/16, Podman
 * 10.88.0.0/16 to 10.255.0.0/16, Kubernetes 10.96.0.0/12 and 10.244.0.0/16, K3s 10.42.0.0/15.
 * IPv6: /64 subnets of a per-host unique local (ULA) /48.
 *
 * The first subnet is chosen that overlaps no other network and none of the host's routes,
 * addresses, gateways and name servers.  Routes shorter than /8 are a VPN's default routes and are
 * ignored.  If no subnet is free, routes through gateways and tunnels are ignored too, as in
 * Docker.
 *
 * The administrator can configure other pools in POOLS_FILE.  They replace the built-in pools of
 * their address family.
 *
 * Source: ipamutils of Docker, containers.conf(5) of Podman; RFC 4193 3.2 for the /48.
 */
#ifndef SUBNET_POOLS_H
#define SUBNET_POOLS_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct err;

struct pools_use {
	struct ip_net net;
	int ifindex;	       /* ifindex, 0: none */
	bool must_not_overlap; /* directly connected, another network, or a name server */
	bool is_lan;	       /* contains a host address, or is a gateway or name server */
};

#define POOLS_FILE "/etc/heddle/pools"

struct pools_range {
	struct ip_net supernet;
	uint8_t subnet_len;	 /* prefix length of the subnets to allocate */
	bool allocates_from_top; /* the last free subnet is chosen, not the first */
};

struct pools {
	struct pools_use *used_nets;
	size_t n_used_nets;
	struct pools_range *custom_pools; /* from POOLS_FILE or the engine */
	size_t n_custom_pools;
	struct ip_net ula_prefix; /* the host's /48 */
};

/**
 * subnet_pools_init() - list the subnets that this host uses; subnet_pools_mark_used() adds others
 * @ret:	owned by the caller, subnet_pools_clear()
 *
 * Return: 0 or a negative errno.
 */
int subnet_pools_init(struct pools *ret, struct err *e);
void subnet_pools_clear(struct pools *p);

/**
 * subnet_pools_parse() - parse the administrator's pools
 * @text: lines such as "10.10.0.0/16 size 24", empty lines, and # comments
 * @name: the file's name, for messages
 *
 * Return: 0, or -EINVAL naming the line.
 */
int subnet_pools_parse(struct pools *p, const char *text, const char *name, struct err *e);

void subnet_pools_add(struct pools *p, const struct pools_range *pool);

/* Add a pool of an engine's configuration, whose @base may have host bits.  Return: 0 or -EINVAL. */
int subnet_pools_add_of_engine(struct pools *p, const char *base, const char *size, struct err *e);

void subnet_pools_mark_used(struct pools *p, const struct pools_use *use);

/* A unique local /48, of which 40 bits are a hash of @seed. */
struct ip_net subnet_pools_ula_prefix(const void *seed, size_t len);

/**
 * subnet_pools_pick() - choose a free subnet
 * @family: AF_INET or AF_INET6
 * @len: prefix length, 0: the pool's default
 * @ret: without host bits
 *
 * Return: 0; -ENOSPC if none is free.
 */
int subnet_pools_pick(const struct pools *p, uint8_t family, uint8_t len, struct ip_net *ret,
		      struct err *e);

/* A route or address of one of the host's interfaces that overlaps @net, or NULL. */
const struct pools_use *subnet_pools_find_host_overlap(const struct pools *p,
						       const struct ip_net *net);

/* A LAN that overlaps @net, or NULL.  A bridge with @net would cut the host off from it. */
const struct pools_use *subnet_pools_find_lan_overlap(const struct pools *p,
						      const struct ip_net *net);

#endif
