/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ipam - IpamDriver.*: addresses are leases of host-local, as of every other container */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/networks/new.h"
#include "cli/networks/docker-ids.h"
#include "cli/print/command.h"
#include "ipam/hold.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "libexec/docker-driver/driver.h"

#define GATEWAY "com.docker.network.gateway"

/* ---- pools ---------------------------------------------------------------- */

static const struct network_subnet *ipam_subnet(const struct network *net, bool ipv6)
{
	for (size_t i = 0; i < net->n_subnets; i++)
		if ((net->subnets[i].subnet.addr.family == AF_INET6) == ipv6)
			return &net->subnets[i];

	return NULL;
}

/* The network with that subnet; NULL: it is about to be created. */
static const struct network *ipam_find(const struct store *s, const struct ip_net *subnet)
{
	for (size_t i = 0; i < s->n; i++)
		for (size_t k = 0; !s->networks[i].config_only && k < s->networks[i].n_subnets; k++)
			if (ip_net_same(&s->networks[i].subnets[k].subnet, subnet))
				return &s->networks[i];

	return NULL;
}

/* A network that netd has handed over keeps the pool's number in dockerd, and has a link for it. */
static int ipam_read_pool(const struct driver *d, const json_t *rq, struct ip_net *ret)
{
	const char *id = driver_text(rq, "PoolID");
	AUTO_FREE char *subnet = NULL;
	char *c;

	if (strchr(id, '/'))
		return ip_net_parse(id, ret);
	subnet = docker_ids_read(d->env, id, NULL);
	if (!subnet) {
		(void)driver_adopt(d, false);
		subnet = docker_ids_read(d->env, id, NULL);
	}
	if (!subnet)
		return -ENOENT;
	c = strchr(subnet, '_');
	if (c)
		*c = '/';

	return ip_net_parse(subnet, ret);
}

/* CreateNetwork would refuse it later, and dockerd would then release addresses of the first one. */
static int ipam_need_free(const struct driver *d, const char *pool, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	char text[IP_NET_STRLEN];
	struct ip_net subnet;
	int r = ip_net_parse(pool, &subnet);

	if (r < 0)
		return err_say(e, EINVAL, "%s is not a subnet", pool);
	if ((r = store_load(d->env, NULL, &store, e)) < 0)
		return r;
	for (size_t i = 0; i < store.n; i++)
		for (size_t k = 0; k < store.networks[i].n_subnets; k++)
			if (!store.networks[i].config_only &&
			    ip_net_overlaps(&store.networks[i].subnets[k].subnet, &subnet))
				return err_say(e, EEXIST,
					       "Pool overlaps with other one on this address "
					       "space: the network %s has %s",
					       store.networks[i].name,
					       ip_net_str(&store.networks[i].subnets[k].subnet,
							  text));

	return 0;
}

static int ipam_request_pool(const struct driver *d, const json_t *rq, json_t **reply,
			     struct err *e)
{
	const char *name = driver_text(json_object_get(rq, "Options"), "network");
	const char *pool = driver_text(rq, "Pool");
	const bool ipv6 = json_is_true(json_object_get(rq, "V6"));
	AUTO(network_new_clear) struct network_new fresh = { .force = false };
	AUTO(store_clear) struct store store = { 0 };
	const struct network_subnet *subnet;
	const struct network *net = &fresh.net;
	char text[IP_NET_STRLEN], gateway[IP_NET_STRLEN];
	struct ip_net at;
	int r;

	if (!*name && *pool) {
		if ((r = ipam_need_free(d, pool, e)) < 0)
			return r;
		*reply = json_pack("{s:s, s:s}", "PoolID", pool, "Pool", pool);
		return 0;
	}
	if (*name) {
		r = store_load(d->env, NULL, &store, e);
		r = r < 0 ? r : store_find(&store, name, &net, e);
	} else {
		fresh.net.name = xasprintf("docker-pool-%d", getpid());
		fresh.net.ipv4 = !ipv6;
		fresh.net.ipv6 = ipv6;
		r = network_new_prepare(d->env, &fresh, e);
	}
	if (r < 0)
		return r;
	subnet = ipam_subnet(net, ipv6);
	if (!subnet)
		return err_say(e, EINVAL, "network %s has no IPv%d subnet", net->name,
			       ipv6 ? 6 : 4);
	(void)ip_net_str(&subnet->subnet, text);
	if (*pool && strcmp(pool, text) != 0)
		return err_say(e, EINVAL, "network %s has the subnet %s, and not %s", net->name,
			       text, pool);
	*reply = json_pack("{s:s, s:s}", "PoolID", text, "Pool", text);
	at = (struct ip_net){ subnet->gateway, subnet->subnet.len };
	if (ip_is_set(&at.addr))
		json_object_set_new(*reply, "Data",
				    json_pack("{s:s}", GATEWAY, ip_net_str(&at, gateway)));

	return 0;
}

/* ---- addresses ------------------------------------------------------------ */

static int ipam_request_address(const struct driver *d, const json_t *rq, json_t **reply,
				struct err *e)
{
	const char *type = driver_text(json_object_get(rq, "Options"), "RequestAddressType");
	const char *wanted = driver_text(rq, "Address");
	const bool is_gateway = strcmp(type, GATEWAY) == 0;
	AUTO(store_clear) struct store store = { 0 };
	const struct network *net;
	struct ip_net pool, at = { 0 };
	char text[IP_NET_STRLEN];
	int r = ipam_read_pool(d, rq, &pool);

	if (r < 0 || (*wanted && ip_parse(wanted, &at.addr) < 0))
		return err_say(e, EINVAL, "invalid pool or address");
	if ((r = store_load(d->env, NULL, &store, e)) < 0)
		return r;
	at.len = pool.len;
	net = ipam_find(&store, &pool);
	/* A container may start before its new network has a name, and so a file. */
	if (!net && !is_gateway) {
		docker_ids_await(d->env);
		store_clear(&store);
		if ((r = store_load(d->env, NULL, &store, e)) < 0)
			return r;
		net = ipam_find(&store, &pool);
	}
	if (!net && !is_gateway && !*wanted)
		return err_say(e, ENOENT,
			       "no network of heddle has the subnet %s: remove Docker's network, "
			       "and create it again",
			       ip_net_str(&pool, text));
	if (is_gateway || !net) {
		/* No container gets a gateway's address, nor those of --aux-address. */
		if (!*wanted)
			at.addr = ip_net_first_host(&pool);
	} else if (*wanted) {
		r = hold_take(net, &at.addr, e);
	} else {
		r = hold_next(net, pool.addr.family, &at.addr, e);
	}
	if (r == 0)
		*reply = json_pack("{s:s}", "Address", ip_net_str(&at, text));

	return r;
}

static int ipam_release_address(const struct driver *d, const json_t *rq, json_t **, struct err *)
{
	AUTO(store_clear) struct store store = { 0 };
	const struct network *net = NULL;
	struct ip_net pool;
	struct ip_addr ip;

	if (ipam_read_pool(d, rq, &pool) == 0 && ip_parse(driver_text(rq, "Address"), &ip) == 0 &&
	    store_load(d->env, NULL, &store, NULL) == 0)
		net = ipam_find(&store, &pool);
	if (net)
		hold_drop(net, &ip);

	return 0;
}

/* A pool is no more than its network; only a handed-over one has a link. */
static int ipam_release_pool(const struct driver *d, const json_t *rq, json_t **, struct err *)
{
	docker_ids_forget(d->env, driver_text(rq, "PoolID"));

	return 0;
}

const struct driver_method ipam_methods[] = {
	{ "/IpamDriver.GetCapabilities", .answer = "{\"RequiresMACAddress\":false}" },
	{ "/IpamDriver.GetDefaultAddressSpaces",
	  .answer = "{\"LocalDefaultAddressSpace\":\"heddle\","
		    "\"GlobalDefaultAddressSpace\":\"heddle\"}" },
	{ "/IpamDriver.RequestPool", ipam_request_pool, "AddressSpace" },
	{ "/IpamDriver.ReleasePool", ipam_release_pool, "PoolID" },
	{ "/IpamDriver.RequestAddress", ipam_request_address, "PoolID" },
	{ "/IpamDriver.ReleaseAddress", ipam_release_address, "PoolID" },
	{ 0 },
};
