/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ipam-flags - see ipam-flags.h */
#include "lib/network/ipam-flags.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/network/ip-range.h"
#include "lib/network/network.h"

void network_ipam_clear(struct network_ipam *ipam)
{
	strlist_clear(&ipam->subnets);
	strlist_clear(&ipam->ranges);
	strlist_clear(&ipam->gateways);
	network_pairs_clear(&ipam->aux_addresses);
}

bool network_ipam_is_set(const struct network_ipam *ipam)
{
	return ipam->subnets.count > 0 || ipam->ranges.count > 0 || ipam->gateways.count > 0 ||
	       ipam->aux_addresses.count > 0;
}

static int parse_subnet_flag(struct network *net, const char *text, struct err *e)
{
	struct ip_net subnet;

	if (ip_net_parse(text, &subnet) < 0)
		return err_cni(e, CNI_E_CONFIG,
			       "invalid subnet %s: invalid CIDR block notation: expected "
			       "ADDRESS/LENGTH, such as 10.1.0.0/24",
			       text);
	/* 0.0.0.0/20 and ::/64 request any subnet of that size, so several do not overlap. */
	for (size_t i = 0; !ip_is_unspecified(&subnet.addr) && i < net->n_subnets; i++)
		if (!ip_is_unspecified(&net->subnets[i].subnet.addr) &&
		    ip_net_overlaps(&net->subnets[i].subnet, &subnet))
			return err_cni(
				e, CNI_E_CONFIG,
				"multiple overlapping subnet configuration is not supported");

	(void)network_add_subnet(net, &subnet);

	return 0;
}

/* The subnet that contains @addr, or NULL with an error that names the flag's @what and @text. */
static struct network_subnet *find_matching_subnet(struct network *net, const struct ip_addr *addr,
						   const char *what, const char *text,
						   struct err *e)
{
	struct network_subnet *s = network_find_subnet(net, addr);

	if (!s)
		(void)err_cni(e, CNI_E_CONFIG, "no matching subnet for %s %s", what, text);

	return s;
}

static int parse_ip_range_flag(struct network *net, const char *text, struct err *e)
{
	char subnet[IP_NET_STRLEN], first[IP_NET_STRLEN];
	struct network_subnet *s;
	struct ip_net range;

	if (ip_net_parse(text, &range) < 0)
		return err_cni(e, CNI_E_CONFIG,
			       "invalid ip-range %s: invalid CIDR block notation: expected "
			       "ADDRESS/LENGTH, such as 10.1.0.0/28",
			       text);
	s = find_matching_subnet(net, &range.addr, "range", text, e);
	if (!s)
		return -EINVAL;
	if (ip_range_is_set(s))
		return err_cni(e, CNI_E_CONFIG,
			       "cannot configure multiple ranges (%s, %s) on the same subnet (%s)",
			       text, ip_net_str(&s->ip_range_cidr, first),
			       ip_net_str(&s->subnet, subnet));
	ip_range_set_block(s, range);

	return 0;
}

static int parse_gateway_flag(struct network *net, const char *text, struct err *e)
{
	char subnet[IP_NET_STRLEN], first[IP_STRLEN];
	struct network_subnet *s;
	struct ip_addr gateway;

	if (ip_parse(text, &gateway) < 0)
		return err_cni(e, CNI_E_CONFIG, "invalid gateway %s: invalid address", text);
	s = find_matching_subnet(net, &gateway, "gateway", text, e);
	if (!s)
		return -EINVAL;
	if (ip_is_set(&s->gateway))
		return err_cni(
			e, CNI_E_CONFIG,
			"cannot configure multiple gateways (%s, %s) for the same subnet (%s)",
			text, ip_str(&s->gateway, first), ip_net_str(&s->subnet, subnet));
	s->gateway = gateway;

	return 0;
}

static int parse_aux_address_flag(struct network *net, const struct network_pair *pair,
				  struct err *e)
{
	struct network_subnet *s;
	struct ip_addr addr;

	if (ip_parse(pair->value, &addr) < 0)
		return err_cni(e, CNI_E_CONFIG,
			       "invalid auxiliary address %s: %s is not an address", pair->key,
			       pair->value);
	s = find_matching_subnet(net, &addr, "aux-address", pair->value, e);
	if (!s)
		return -EINVAL;

	network_add_aux_address(s, pair->key, &addr);

	return 0;
}

int network_parse_ipam_flags(const struct network_ipam *ipam, struct network *net, struct err *e)
{
	int r = 0;

	if (ipam->ranges.count > ipam->subnets.count || ipam->gateways.count > ipam->subnets.count)
		return err_cni(e, CNI_E_CONFIG,
			       "every ip-range or gateway must have a corresponding subnet");
	for (size_t i = 0; r == 0 && i < ipam->subnets.count; i++)
		r = parse_subnet_flag(net, ipam->subnets.items[i], e);
	for (size_t i = 0; r == 0 && i < ipam->ranges.count; i++)
		r = parse_ip_range_flag(net, ipam->ranges.items[i], e);
	for (size_t i = 0; r == 0 && i < ipam->gateways.count; i++)
		r = parse_gateway_flag(net, ipam->gateways.items[i], e);
	for (size_t i = 0; r == 0 && i < ipam->aux_addresses.count; i++)
		r = parse_aux_address_flag(net, &ipam->aux_addresses.items[i], e);

	return r;
}
