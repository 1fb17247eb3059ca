/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-def - parse, validate and serialize replicated network definitions
 *
 * JSON, as in "heddle" of a conflist (lib/network/conflist-metadata.h), without the members of the definition
 * itself (name, time), and with
 *
 *	"vni": 4096			if the network has swarm scope
 *	"sharedByTwo": true		likewise, since 3.1.0
 *	"subnets": [{ …, "space": "<32 hex>" }]
 *
 * "space" identifies the subnet's address space, in which an address is its offset from the start
 * of the subnet.  Definitions from other nodes are validated like a user's request, so any that
 * parses can be served.  This module does no I/O.
 */
#ifndef NETD_NETWORK_DEF_H
#define NETD_NETWORK_DEF_H

#include <jansson.h>

#include "lib/network/driver-options.h"
#include "lib/network/network.h"
#include "overlay/definitions/definitions.h"
#include "overlay/blocks/range-grant.h"
#include "overlay/blocks/address-pool.h"

struct err;
struct jnode;

#define NETWORK_DEF_SUBNETS 2 /* per swarm network: one of each family */

/* Limit: larger subnets, such as a /64, use only their first addresses. */
#define NETWORK_DEF_ADDRESSES (1ULL << 62)

struct network_def {
	struct network net;
	struct driver_options options; /* borrowed from @net */
	uint32_t vni;		       /* 0: not a swarm network, or not allocated yet */
	struct grant_id address_spaces[NETWORK_DEF_SUBNETS]; /* indexed like net.subnets */
	/*
	 * A cluster of two gives a share of it without a drain.  Not of an older network, where a share
	 * could take the fixed address of a container that was stopped during the upgrade.
	 */
	bool is_shared_by_two;
};

void network_def_clear(struct network_def *d);

/**
 * network_def_parse_create_request() - read the params of network.create
 * @params:	as "heddle" of a conflist, and "name"
 * @ret:	subnets, gateways and vni may still be missing
 *
 * Return: 0; -EINVAL, -EPERM, -ENOTSUP with Docker's messages, and CNI_E_CONFIG.
 */
int network_def_parse_create_request(const struct jnode *params, struct network_def *ret,
				     struct err *e);

/* Validate a definition once its subnets, gateways and VNI are allocated.  Return: as above. */
int network_def_validate(const struct network_def *d, struct err *e);

/* Serialize the definition's body.  Return: a string that the caller frees. */
char *network_def_serialize(const struct network_def *d);

/**
 * network_def_parse() - read a definition of this or another node
 *
 * Return: 0; -EINVAL with the error in @e.
 */
int network_def_parse(const struct definition *def, struct network_def *ret, struct err *e);

/* Return: the index of the subnet that contains @ip, or -1. */
int network_def_find_subnet(const struct network_def *d, const struct ip_addr *ip);

/* The number of addresses in a subnet, at most NETWORK_DEF_ADDRESSES. */
uint64_t subnet_address_count(const struct network_subnet *s);
/* The offset of @ip, which must be in @s.  Offsets from NETWORK_DEF_ADDRESSES up cannot be used. */
uint64_t subnet_offset_of_ip(const struct network_subnet *s, const struct ip_addr *ip);
struct ip_addr subnet_ip_at_offset(const struct network_subnet *s, uint64_t offset);

/* The offsets available for dynamic allocation: --ip-range, or else the whole subnet. */
struct span subnet_alloc_range(const struct network_subnet *s);

/*
 * Get the offsets between the subnet's first and last 16 addresses, which users prefer as fixed ones.
 * Return: false if the subnet has no others.
 */
bool subnet_get_inner_range(const struct network_subnet *s, struct span *ret);

/*
 * Check that no --ip-range of an overlay begins beyond NETWORK_DEF_ADDRESSES, where it would have no
 * effect.  Only for new networks: a stored one may have such a range.  Return: 0 or -EINVAL.
 */
int network_def_check_ip_ranges(const struct network_def *d, struct err *e);

/*
 * Whether @ip is the gateway, an auxiliary address, or the network or broadcast address.
 * Containers never get these.
 */
bool network_def_is_reserved_ip(const struct network_subnet *s, const struct ip_addr *ip);

/*
 * Whether a container, a VIP or a node can have @ip in @d: @d is an overlay, and @ip is a unicast
 * address in one of its subnets, other than the gateway and the network and broadcast addresses.
 */
bool network_def_has_host_ip(const struct network_def *d, const struct ip_addr *ip);

/* Encode at most GRANT_BYTES_MAX bytes as a hexadecimal JSON string. */
json_t *json_hex_string(const uint8_t *bytes, size_t len);
/* Decode the hexadecimal string at @key.  If @ret_len is NULL, it must hold exactly @cap bytes. */
int network_def_parse_hex_field(const struct jnode *obj, const char *key, uint8_t *ret, size_t cap,
				size_t *ret_len, struct err *e);

#endif
