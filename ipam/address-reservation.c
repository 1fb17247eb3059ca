/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-reservation - see address-reservation.h */
#include "ipam/address-reservation.h"

#include <errno.h>
#include <stdio.h>

#include "ipam/host-local.h"
#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/netd-client.h"
#include "lib/kernel/lan-bridge.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

const char *reservation_owner_id(const struct ip_addr *ip, char buf[PREALLOC_ID_LEN])
{
	char text[IP_STRLEN];

	snprintf(buf, PREALLOC_ID_LEN, "held-%s", ip_str(ip, text));

	return buf;
}

static int init_placeholder_owner(const struct ip_addr *ip, struct lease_owner *o, struct err *e)
{
	char id[PREALLOC_ID_LEN];

	return lease_owner_init(o, reservation_owner_id(ip, id), PREALLOC_IFNAME, e);
}

static int open_lease_store(const struct network *net, struct lease_store *s, struct err *e)
{
	int r = lease_store_open(s, network_get_lease_dir(net), net->name, LEASE_CREATE,
				 LEASE_LOCK_MS, e);

	if (r < 0)
		return r;
	/* Loading the index restores deleted leases of running containers. */
	return lease_load_index(s, e);
}

/* ---- cluster networks ------------------------------------------------------ */

/* Generous, because after a reboot netd responds only once its peers are back. */
#define NETD_TIMEOUT_MS 90000

static int call_netd_for_address(const char *method, const struct network *net, const char *key,
				 json_t *value, struct ip_addr *ret, struct err *e)
{
	AUTO_JSON json_t *params = json_pack("{s:s, s:o}", "network", net->name, key, value);
	AUTO_JSON json_t *answer = NULL;
	int r = netd_call_idempotent(NULL, method, params, NETD_TIMEOUT_MS, &answer, e);

	if (r == 0 && ret && ip_parse(json_text_or(answer, "ip", NULL), ret) < 0)
		return err_msg(e, EPROTO, "netd's response has no address");

	return r;
}

/* ---- local and cluster networks -------------------------------------------- */

int reservation_add(const struct network *net, const struct ip_addr *ip, struct err *e)
{
	AUTO(lease_store_close) struct lease_store s = LEASE_CLOSED;
	char text[IP_STRLEN], holder[256];
	struct lease_owner o;
	int r;

	if (net->scope == NETWORK_SWARM)
		return call_netd_for_address("address.take", net, "ip", ip_json(ip), NULL, e);
	r = init_placeholder_owner(ip, &o, e);
	if (r < 0)
		return r;
	r = open_lease_store(net, &s, e);
	if (r < 0 || lease_check_owner(&s, &o, ip, NULL) != LEASE_OTHER)
		return r;
	r = lease_create(&s, &o, ip, e);
	if (r == -EEXIST) {
		(void)lease_remove_stale(&s, NULL);
		r = lease_create(&s, &o, ip, e);
	}
	if (r != -EEXIST)
		return r;
	r = err_msg(e, EEXIST, "Address already in use: %s is leased to %s", ip_str(ip, text),
		    lease_describe_holder(&s, ip, holder, sizeof(holder)));

	return err_set_reason_about(e, r, ERR_ADDRESS_LEASED, holder);
}

/*
 * Find the lowest address of @subnet that is not in @taken, in the first range set that has one.
 * Return: the index of that set; -ENOSPC.
 */
static int find_lowest_free_address(const struct host_local_conf *conf, const struct ip_net *subnet,
				    const struct ip_addr *taken, size_t n, struct ip_addr *ret)
{
	for (size_t i = 0; i < conf->n_sets; i++)
		if (range_set_lowest_free(&conf->range_sets[i], subnet, taken, n, ret) == 0)
			return (int)i;

	return -ENOSPC;
}

/*
 * Find the lowest address of @subnet that has no lease and is not in @avoid.
 * Return: as find_lowest_free_address(), or another errno.
 */
static int find_lowest_unleased_address(struct lease_store *s, const struct host_local_conf *conf,
					const struct ip_net *subnet, const struct ip_addr *avoid,
					size_t n_avoid, struct ip_addr *ret, struct err *e)
{
	AUTO_FREE struct ip_addr *taken = NULL;
	size_t n = 0;
	int r = lease_list(s, &taken, &n, e);

	if (r < 0)
		return r;
	lease_list_append(&taken, &n, avoid, n_avoid);

	return find_lowest_free_address(conf, subnet, taken, n, ret);
}

int reservation_add_lowest(const struct network *net, const struct ip_net *subnet,
			   const struct ip_addr *avoid, size_t n_avoid, struct ip_addr *ret,
			   struct err *e)
{
	const struct jnode ipam = jn_root(network_get_ipam_config(net));
	AUTO(host_local_conf_clear) struct host_local_conf conf = { 0 };
	AUTO(lease_store_close) struct lease_store s = LEASE_CLOSED;
	AUTO_FREE struct ip_addr *skip = NULL; /* those in use on a LAN bridge, and then @avoid */
	struct ip_addr ip, last;
	size_t n_skip, n_host_and_router_ips = 0;
	struct lease_owner o;
	int set, n_used_on_lan = 0, r;

	if (net->scope == NETWORK_SWARM)
		return call_netd_for_address("address.take", net, "subnet", ip_net_json(subnet),
					     ret, e);
	if (net->has_preexisting_bridge)
		n_used_on_lan = lan_bridge_list_used_addresses(net->bridge_or_parent, &skip,
							       &n_host_and_router_ips, e);
	if (n_used_on_lan < 0)
		return n_used_on_lan;
	r = host_local_read_ranges(&ipam, &conf, e);
	if (r < 0)
		return r;
	r = open_lease_store(net, &s, e);
	if (r < 0)
		return r;
	n_skip = (size_t)n_used_on_lan;
	lease_list_append(&skip, &n_skip, avoid, n_avoid);
	set = find_lowest_unleased_address(&s, &conf, subnet, skip, n_skip, &ip, e);
	/* This reads every lease.  Loading the index has already removed those of an earlier boot. */
	if (set == -ENOSPC) {
		set = lease_remove_stale(&s, e);
		if (set == 0)
			set = find_lowest_unleased_address(&s, &conf, subnet, skip, n_skip, &ip, e);
	}
	if (set == -ENOSPC)
		set = find_lowest_unleased_address(&s, &conf, subnet, skip, (size_t)n_used_on_lan,
						   &ip, e);
	if (set == -ENOSPC)
		set = find_lowest_unleased_address(&s, &conf, subnet, skip, n_host_and_router_ips,
						   &ip, e);
	if (set == -ENOSPC)
		return err_msg(e, ENOSPC, "no available addresses on this pool");
	if (set < 0)
		return set;
	r = init_placeholder_owner(&ip, &o, e);
	if (r < 0)
		return r;
	r = lease_create(&s, &o, &ip, e);
	if (r < 0)
		return r;
	/* The round robin skips this address, so that it is still free after a restart. */
	last = lease_get_last_reserved(&s, (size_t)set);
	if (!ip_is_set(&last) || ip_cmp(&last, &ip) < 0)
		lease_set_last_reserved(&s, (size_t)set, &ip);
	*ret = ip;

	return 0;
}

bool reservation_consume_lease(struct lease_store *s, const struct ip_addr *ip)
{
	struct lease_owner o;

	return init_placeholder_owner(ip, &o, NULL) == 0 && lease_release(s, &o, ip, NULL) > 0;
}

void reservation_release(const struct network *net, const struct ip_addr *ip)
{
	AUTO(lease_store_close) struct lease_store s = LEASE_CLOSED;

	if (net->scope == NETWORK_SWARM)
		(void)call_netd_for_address("address.release", net, "ip", ip_json(ip), NULL, NULL);
	else if (open_lease_store(net, &s, NULL) == 0)
		(void)reservation_consume_lease(&s, ip);
}
