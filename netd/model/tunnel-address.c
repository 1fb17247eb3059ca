/* SPDX-License-Identifier: GPL-2.0-or-later */
/* tunnel-address - see tunnel-address.h */
#include "netd/model/tunnel-address.h"

#include <string.h>

#define PREFIX_LEN 8 /* bytes */

/* RFC 4193: locally assigned.  The rest is "Sheddwg". */
static const uint8_t prefix[PREFIX_LEN] = { 0xfd, 'S', 'h', 'e', 'd', 'd', 'w', 'g' };

#define ROLE_MASK ((1 << TUNNEL_BITS) - 1)

struct ip_addr tunnel_address_of_node(const struct node_id *id)
{
	struct ip_addr ip = { .family = AF_INET6 };

	memcpy(ip.bytes, prefix, PREFIX_LEN);
	memcpy(ip.bytes + PREFIX_LEN, id->bytes, sizeof(ip.bytes) - PREFIX_LEN);
	ip.bytes[sizeof(ip.bytes) - 1] &= (uint8_t)~ROLE_MASK;

	return ip;
}

struct ip_addr tunnel_source_address(const struct node_id *id, unsigned int wg_interface_slot)
{
	struct ip_addr ip = tunnel_address_of_node(id);

	ip.bytes[sizeof(ip.bytes) - 1] |= (uint8_t)(wg_interface_slot + 1);

	return ip;
}

struct ip_addr tunnel_destination_address(const struct ip_addr *ip)
{
	struct ip_addr ret = *ip;

	ret.bytes[sizeof(ret.bytes) - 1] &= (uint8_t)~ROLE_MASK;

	return ret;
}

bool tunnel_is_destination_address(const struct ip_addr *ip)
{
	return !(ip->bytes[sizeof(ip->bytes) - 1] & ROLE_MASK);
}

struct ip_net tunnel_direct_prefix(void)
{
	struct ip_net net = { .addr.family = AF_INET6, .len = 8 * PREFIX_LEN };

	memcpy(net.addr.bytes, prefix, PREFIX_LEN);

	return net;
}

/* ---- relayed addresses ----------------------------------------------------- */

#define ID_PREFIX_LEN 4 /* bytes used of each node ID */

/* The rest is "Sheddwr". */
static const uint8_t relayed_prefix[PREFIX_LEN] = { 0xfd, 'S', 'h', 'e', 'd', 'd', 'w', 'r' };

struct ip_addr tunnel_relayed_address(const struct node_id *relay, const struct node_id *id)
{
	struct ip_addr ip = { .family = AF_INET6 };

	memcpy(ip.bytes, relayed_prefix, PREFIX_LEN);
	memcpy(ip.bytes + PREFIX_LEN, relay->bytes, ID_PREFIX_LEN);
	memcpy(ip.bytes + PREFIX_LEN + ID_PREFIX_LEN, id->bytes, ID_PREFIX_LEN);

	return ip;
}

struct ip_net tunnel_prefix_via_relay(const struct node_id *relay)
{
	static const struct node_id any;

	return (struct ip_net){ tunnel_relayed_address(relay, &any),
				8 * (PREFIX_LEN + ID_PREFIX_LEN) };
}

struct ip_net tunnel_relayed_prefix(void)
{
	static const struct node_id any;

	return (struct ip_net){ tunnel_relayed_address(&any, &any), 8 * PREFIX_LEN };
}

bool tunnel_contains_address(const struct ip_addr *ip)
{
	const struct ip_net direct = tunnel_direct_prefix(), relayed = tunnel_relayed_prefix();

	return ip_net_contains(&direct, ip) || ip_net_contains(&relayed, ip);
}
