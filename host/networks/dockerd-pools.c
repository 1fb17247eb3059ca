/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dockerd-pools - see dockerd-pools.h */
#include "host/networks/dockerd-pools.h"

#include <errno.h>
#include <stdio.h>

#include "ipam/subnet-pools.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/engine-network.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define POOL_FLAG "default-address-pool"
#define POOLS_KEY "default-address-pools"

/* An IPv6 pool is shared if it has at least 2^8 subnets.  dockerd is expected to stay within the first 2^7. */
static constexpr int SHARED_POOL_BITS = 8;

bool dockerd_pools_exist(void)
{
	AUTO_FREE char *flag = dockerd_process_get_flag(POOL_FLAG);
	AUTO_JSON json_t *list = nullptr;

	(void)dockerd_process_get_setting(POOLS_KEY, &list, nullptr);

	return flag || json_array_size(list) > 0;
}

/* Appends all of dockerd's pools to those of @pools.  Of its flags only the last one counts here. */
static int read_pools(struct pools *pools, struct err *e)
{
	AUTO_FREE char *flag = dockerd_process_get_flag(POOL_FLAG);
	char base[IP_NET_STRLEN], size[24];
	AUTO_JSON json_t *list = nullptr;
	int r = 0;

	if (flag && (sscanf(flag, "base=%49[^,],size=%3s", base, size) == 2 ||
		     sscanf(flag, "size=%3[^,],base=%49s", size, base) == 2))
		r = subnet_pools_add_of_engine(pools, base, size, e);
	(void)dockerd_process_get_setting(POOLS_KEY, &list, nullptr);
	for (size_t i = 0; r == 0 && i < json_array_size(list); i++) {
		const json_t *pool = json_array_get(list, i);

		snprintf(size, sizeof(size), "%.0f",
			 json_number_value(json_object_get(pool, "size")
						   ?: json_object_get(pool, "Size")));
		r = subnet_pools_add_of_engine(
			pools, json_text(pool, json_object_get(pool, "base") ? "base" : "Base"),
			size, e);
	}

	return r < 0 ? err_wrap(e, r, POOLS_KEY " of dockerd") : 0;
}

/* While dockerd is stopped, its networks may have no bridges that would show their subnets. */
static void mark_dockerd_subnets_used(struct pools *pools)
{
	AUTO(engine_network_list_freep)
	struct engine_network_list *list = dockerd_store_read_networks();

	engine_network_foreach(list, net)
		for (size_t i = 0; i < net->n_subnets; i++) {
			struct pools_use use = { .must_not_overlap = true };

			if (ip_net_parse(net->subnets[i].subnet, &use.net) == 0)
				subnet_pools_mark_used(pools, &use);
		}
}

static bool has_host_route(const struct network *net)
{
	return !network_is_macvlan(net) && driver_options_get(net).bridge_holds_gateway_ip;
}

/* Whether other machines see the containers' own IPv6 addresses, and so need a route to them. */
static bool has_routed_ipv6(const struct network *net)
{
	const struct driver_options options = driver_options_get(net);

	return has_host_route(net) && !net->internal && (options.routed6 || !options.masquerade);
}

static bool is_safe_pool(const struct pools_range *pool, const struct network *net)
{
	if (pool->supernet.addr.family == AF_INET)
		return has_host_route(net);

	return pool->subnet_len - pool->supernet.len >= SHARED_POOL_BITS;
}

/* Refuses routed IPv6 if all of dockerd's IPv6 pools are too small to share: a unique local subnet would get no replies. */
static int check_routed_ipv6(const struct pools *dockerd, const struct network *net, struct err *e)
{
	const struct pools_range *small = nullptr;
	char text[IP_NET_STRLEN];
	int r;

	for (size_t i = 0; i < dockerd->n_custom_pools; i++) {
		const struct pools_range *pool = &dockerd->custom_pools[i];

		if (pool->supernet.addr.family != AF_INET6)
			continue;
		if (is_safe_pool(pool, net))
			return 0;
		small = pool;
	}
	if (!small || !has_routed_ipv6(net))
		return 0;
	r = err_msg(e, EINVAL,
		    "cannot choose a subnet for routed IPv6: the pool %s of dockerd's " POOLS_KEY
		    " has fewer than %d subnets, so dockerd could give out the same one",
		    ip_net_str(&small->supernet, text), 1 << SHARED_POOL_BITS);

	return err_advise(e, r, "; ", "choose one that is routed to this host with --subnet");
}

static bool needs_ipv6_subnet(const struct network *net)
{
	for (size_t i = 0; i < net->n_subnets; i++)
		if (net->subnets[i].subnet.addr.family == AF_INET6)
			return ip_is_unspecified(&net->subnets[i].subnet.addr);

	return net->ipv6;
}

int dockerd_pools_add_safe(const struct network *net, struct pools *pools, struct err *e)
{
	AUTO(subnet_pools_clear) struct pools dockerd = { 0 };
	int r = read_pools(&dockerd, e);

	if (r == 0 && needs_ipv6_subnet(net))
		r = check_routed_ipv6(&dockerd, net, e);
	if (r < 0 || dockerd.n_custom_pools == 0)
		return r;
	for (size_t i = 0; i < dockerd.n_custom_pools; i++) {
		struct pools_range pool = dockerd.custom_pools[i];

		pool.allocates_from_top = pool.supernet.addr.family == AF_INET6;
		/* A pool such as 10.0.0.0/8 contains some of the built-in ones. */
		if (is_safe_pool(&pool, net))
			subnet_pools_add(pools, &pool);
		else
			subnet_pools_mark_used(pools, &(struct pools_use){ .net = pool.supernet });
	}
	mark_dockerd_subnets_used(pools);

	return 1;
}

bool dockerd_pools_may_give_out(const struct network *net, const struct ip_net *subnet)
{
	AUTO(subnet_pools_clear) struct pools dockerd = { 0 };
	const bool is_ipv4 = subnet->addr.family == AF_INET;

	if (is_ipv4 && has_host_route(net))
		return false;
	(void)read_pools(&dockerd, nullptr);
	for (size_t i = 0; i < dockerd.n_custom_pools; i++) {
		const struct pools_range *pool = &dockerd.custom_pools[i];
		struct ip_net at_risk = pool->supernet;

		if (!is_ipv4 && is_safe_pool(pool, net))
			at_risk.len = (uint8_t)(pool->subnet_len - (SHARED_POOL_BITS - 1));
		if (ip_net_overlaps(&at_risk, subnet))
			return true;
	}

	return false;
}

int dockerd_pools_check_automatic_subnet(const struct network *net, const struct ip_net *subnet,
					 struct err *e)
{
	AUTO(subnet_pools_clear) struct pools dockerd = { 0 };
	char text[IP_NET_STRLEN];
	int r;

	if (subnet->addr.family == AF_INET6) {
		r = read_pools(&dockerd, e);
		if (r < 0)
			return r;
		return check_routed_ipv6(&dockerd, net, e);
	}
	if (!dockerd_pools_may_give_out(net, subnet))
		return 0;
	r = err_msg(e, EINVAL,
		    "cannot use the automatic subnet %s: it is in dockerd's " POOLS_KEY
		    ", and this network gives the host no route to it, so dockerd could give it "
		    "out again",
		    ip_net_str(subnet, text));

	return err_advise(e, r, "; ", "choose one outside those pools with --subnet");
}
