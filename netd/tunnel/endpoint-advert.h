/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * endpoint-advert - endpoint adverts: a node's WireGuard public key and candidate endpoints
 *
 * Every node in a cluster with a tunnel has an advert.  Other nodes receive it as a gossiped record
 * (netd/cluster/endpoint-advert-gossip.c) and in the join handshake.  Its format is (offset, length, content):
 *
 *   0  1  format, 1
 *   1  1  how many of the addresses, the first ones, are local
 *   2  2  UDP port of WireGuard, little-endian
 *   4 32  WireGuard's public key
 *  36  1  number of addresses
 *  37  n  19 bytes for each: 4 or 6; port, little-endian; address, IPv4 padded with zeros
 *
 * followed by two bytes of flags:
 *
 *      1  1: accepts unsolicited packets and relays; 2: only accepts them
 *      1  always 1, and ignored
 *
 * Trailing bytes are ignored and missing flags are 0, so later releases can extend it.
 *
 * The addresses after the local ones are configured, mapped by PCP, or reflexive: observed by other
 * nodes, as in STUN. All are only hints: a false advert makes other nodes send probes, nothing
 * more.
 *
 * This module does no I/O.
 */
#ifndef NETD_ENDPOINT_ADVERT_H
#define NETD_ENDPOINT_ADVERT_H

#include <stddef.h>

#include "overlay/base/env.h"
#include "overlay/base/identity.h"

#define ADVERT_ADDRS	8
#define ADVERT_KEY_LEN	32
#define ADVERT_ADDR_LEN 19
#define ADVERT_MAX                                                                                 \
	(36 + 1 + ADVERT_ADDR_LEN * ADVERT_ADDRS + 2) /* buffer size for advert_serialize() */

struct endpoint_advert {
	uint8_t public_key[ADVERT_KEY_LEN]; /* WireGuard public key */
	uint16_t wg_port;
	struct node_addr addrs[ADVERT_ADDRS];
	size_t n_addrs, n_local_addrs; /* the first @n_local_addrs addresses are local */
	bool is_publicly_reachable,
		is_relay; /* accepts unsolicited packets; if so, whether it also relays */
};

/*
 * Encode or decode an endpoint of an advert or probe.  Return: whether address and port are valid.
 */
void advert_encode_endpoint(const struct node_addr *a, uint8_t ret[ADVERT_ADDR_LEN]);
bool advert_decode_endpoint(const uint8_t b[ADVERT_ADDR_LEN], struct node_addr *ret);

/* Serialize an advert.  Return: its length in bytes. */
size_t advert_serialize(const struct endpoint_advert *advert, uint8_t ret[ADVERT_MAX]);

/* Parse an advert.  Return: 0 or -EBADMSG. */
int advert_parse(const uint8_t *bytes, size_t len, struct endpoint_advert *ret);

/* Add an endpoint, unless the advert already has it or is full. */
void advert_add_endpoint(struct endpoint_advert *advert, const struct node_addr *endpoint);

bool advert_equal(const struct endpoint_advert *a, const struct endpoint_advert *b);

/*
 * This node's reflexive endpoints, as reported in probe replies.  Symmetric NAT, as is common in
 * CGNAT, maps a different port for each destination, so the first few are kept as long as they are
 * still reported.
 */
#define REFLEXIVE_MAX 3

struct reflexive_endpoints {
	struct node_addr addrs[REFLEXIVE_MAX];
	ms_t reported_at[REFLEXIVE_MAX]; /* last reported */
	size_t count;
};

/* Record a reflexive endpoint.  Return: whether the set changed. */
bool reflexive_endpoint_record(struct reflexive_endpoints *set, const struct node_addr *endpoint,
			       ms_t now);

/*
 * Derive a node's WireGuard private key from its identity, by a one-way function.  The key is thus
 * stable, and other nodes still know the public key after a reboot, before gossip works.
 */
void derive_wg_private_key(const struct identity *identity, uint8_t ret[ADVERT_KEY_LEN]);
/* Compute the public key of a WireGuard private key. */
void derive_wg_public_key(const uint8_t secret[ADVERT_KEY_LEN], uint8_t ret[ADVERT_KEY_LEN]);

#endif
