/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vni-subnet-alloc - cluster-wide allocation of VNIs and subnets, without a quorum
 *
 * Each resource is a space of integers (overlay/blocks/distributed-ipam.h).  The space's definition holds its
 * name and says what the integers mean:
 *
 *	"vni"		number n is the VNI first + n
 *	"subnets"	number n is the n-th subnet of the pools, taken in order
 *	"subnets6"	the n-th /64 of the cluster's own /48
 *
 * The definition's body is the space's ID followed by JSON. The founder creates the spaces from its
 * configuration at its first start; later configuration changes have no effect.
 */
#ifndef NETD_VNI_SUBNET_ALLOC_H
#define NETD_VNI_SUBNET_ALLOC_H

#include "lib/base/ip.h"
#include "overlay/members/members.h"

struct cluster;
struct config;
struct daemon;
struct err;
struct grant_id;

/**
 * cluster_create_vni_subnet_pools() - create the spaces, if this node is the founder and has not done so yet
 *
 * Return: 0, or an errno of the store; the next start then retries.
 */
int cluster_create_vni_subnet_pools(struct cluster *c, struct daemon *d, struct err *e);

/*
 * Allocate a VNI, or a subnet of @family, that is unique in the cluster.  @len: the required prefix
 * length, or 0 for any; if the pools differ in size, the subnet may be smaller.  Return: 0; -EINVAL:
 * no pool has such subnets; -EAGAIN: a request to other nodes is pending, or the space is not known
 * yet; errors of blocks_alloc_address().
 */
int cluster_alloc_vni(struct cluster *c, uint32_t *ret, struct err *e);
int cluster_alloc_subnet(struct cluster *c, uint8_t family, uint8_t len, struct ip_net *ret,
			 struct err *e);

/**
 * cluster_exchange_subnet() - release the allocated subnet @net for the next one that @is_wanted()
 * @len:	as for cluster_alloc_subnet()
 *
 * Return: 0; -ENOSPC if there is none; -EAGAIN while its owner is being asked for it.
 */
int cluster_exchange_subnet(struct cluster *c, struct ip_net *net, uint8_t len,
			    bool (*is_wanted)(void *ctx, const struct ip_net *net), void *ctx);

/* Whether @net is one of the subnets that cluster_alloc_subnet() chooses from. */
bool cluster_is_pool_subnet(struct cluster *c, const struct ip_net *net);

#define CLUSTER_POOL_SPACES 3

/* List the spaces of VNIs and subnets whose definitions have arrived.  Return: their number. */
size_t cluster_list_pool_spaces(struct cluster *c, struct grant_id *ret);

/* List the IPv4 pools, CONFIG_POOLS_MAX at most.  Return: their number; 0: not known yet. */
size_t cluster_list_subnet_pools(struct cluster *c, struct ip_net *ret);

/*
 * Find the owner of a range of @space that is in @state, such as MEMBER_LEFT; of several, the one
 * with the largest range.  Return: NULL if there is none.
 */
const struct member *cluster_find_range_owner(const struct cluster *c, const struct grant_id *space,
					      enum member_state state);

/* Allocate a specific VNI; succeeds if it is outside the space.  Return: as blocks_alloc_exact_address(). */
int cluster_alloc_exact_vni(struct cluster *c, uint32_t vni, struct err *e);

/*
 * Mark a VNI or subnet that a previous process allocated as in use, or release one.  No effect if
 * another node owns it, or if it is outside the space.
 */
void cluster_mark_vni_used(struct cluster *c, uint32_t vni);
void cluster_release_vni(struct cluster *c, uint32_t vni);
void cluster_mark_subnet_used(struct cluster *c, const struct ip_net *net);
void cluster_release_subnet(struct cluster *c, const struct ip_net *net);

#endif
