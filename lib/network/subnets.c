/* SPDX-License-Identifier: GPL-2.0-or-later */
/* subnets - see subnets.h */
#include "lib/network/subnets.h"

#include <errno.h>
#include <string.h>

#include "lib/base/err.h"
#include "lib/network/network.h"

static bool is_address_reserved(const struct network_subnet *s, const struct ip_addr *ip)
{
	for (size_t i = 0; i < s->n_aux; i++)
		if (ip_equal(&s->aux[i].addr, ip))
			return true;

	return ip_net_is_network(&s->subnet, ip) || ip_net_is_broadcast(&s->subnet, ip);
}

/* The gateway is the lowest free address of --ip-range or, without a range, of the subnet. */
static int choose_subnet_gateway(struct network_subnet *s, struct err *e)
{
	const struct ip_net *pool = ip_is_set(&s->ip_range_cidr.addr) ? &s->ip_range_cidr
								      : &s->subnet;
	struct ip_addr ip = ip_net_first(pool);
	char text[IP_NET_STRLEN];
	int r;

	if (ip_is_set(&s->gateway))
		return 0;
	while (is_address_reserved(s, &ip))
		if (!ip_next(&ip) || !ip_net_contains(pool, &ip)) {
			r = err_msg(e, ENOSPC,
				    "no available addresses on this pool: %s has no free address "
				    "for the gateway",
				    ip_net_str(pool, text));
			return err_advise(e, r, "; ", "choose one with --gateway");
		}
	s->gateway = ip;

	return 0;
}

static void add_placeholder_subnet(struct network *net, uint8_t family)
{
	const struct ip_net any = { .addr.family = family };

	for (size_t i = 0; i < net->n_subnets; i++)
		if (net->subnets[i].subnet.addr.family == family)
			return;
	(void)network_add_subnet(net, &any);
}

int network_choose_subnets(struct network *net, const struct network_subnets_source *source,
			   struct err *e)
{
	int r = 0;

	if (net->ipv4)
		add_placeholder_subnet(net, AF_INET);
	if (net->ipv6)
		add_placeholder_subnet(net, AF_INET6);
	for (size_t i = 0; r == 0 && i < net->n_subnets; i++) {
		const bool is_new = ip_is_unspecified(&net->subnets[i].subnet.addr);

		if (is_new)
			r = source->choose(source->ctx, i, e);
		else if (source->check)
			r = source->check(source->ctx, i, e);
		/* An automatically chosen macvlan subnet has no router on the LAN. */
		if (r == 0 && !(is_new && network_is_macvlan(net)))
			r = choose_subnet_gateway(&net->subnets[i], e);
	}

	return r;
}
