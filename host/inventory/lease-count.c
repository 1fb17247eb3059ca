/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lease-count - see lease-count.h */
#include "host/inventory/lease-count.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ipam/host-local.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

/* ---- counting ------------------------------------------------------------ */

static struct leases_count *find_subnet_lease_count(struct leases_count *counts, size_t n,
						    const struct ip_net *subnet)
{
	for (size_t i = 0; i < n; i++)
		if (counts[i].subnet.len == subnet->len &&
		    ip_equal(&counts[i].subnet.addr, &subnet->addr))
			return &counts[i];

	return NULL;
}

static void count_range_set_capacity(const struct range_set *set, struct leases_count *c)
{
	struct range_set part = *set;
	uint64_t n;

	/* Only the ranges of this subnet, with the exclusions of the whole set. */
	part.n_ranges = 0;
	part.ranges = xcalloc(set->n_ranges, sizeof(*part.ranges));
	for (size_t i = 0; i < set->n_ranges; i++)
		if (set->ranges[i].subnet.len == c->subnet.len &&
		    ip_equal(&set->ranges[i].subnet.addr, &c->subnet.addr))
			part.ranges[part.n_ranges++] = set->ranges[i];
	if (part.n_ranges > 0) {
		n = range_set_size(&part);
		c->available = n > LEASES_MANY - c->available ? LEASES_MANY : c->available + n;
		/* Gateways and excluded addresses count as in use. */
		for (size_t i = 0; i < set->n_gateways_and_excluded; i++)
			c->in_use += ip_net_contains(&c->subnet, &set->gateways_and_excluded[i]);
	}
	free(part.ranges);
}

static void count_lease(const struct host_local_conf *conf, const struct ip_addr *ip,
			struct leases_count *counts, size_t n)
{
	bool is_dynamic = false;

	for (size_t i = 0; i < conf->n_sets; i++) {
		/* Another program may have leased a reserved address, which is counted already. */
		if (range_set_is_reserved(&conf->range_sets[i], ip))
			return;
		is_dynamic = is_dynamic || range_set_is_dynamic(&conf->range_sets[i], ip);
	}
	for (size_t i = 0; i < n; i++) {
		if (!ip_net_contains(&counts[i].subnet, ip))
			continue;
		counts[i].in_use++;
		if (is_dynamic && counts[i].available > 0 && counts[i].available < LEASES_MANY)
			counts[i].available--;
		return;
	}
}

/* Fills @counts with the distinct subnets of @conf.  Return: how many. */
static size_t list_distinct_subnets(const struct host_local_conf *conf, struct leases_count *counts)
{
	size_t n = 0;

	for (size_t i = 0; i < conf->n_sets; i++) {
		for (size_t k = 0; k < conf->range_sets[i].n_ranges; k++) {
			const struct ip_net *subnet = &conf->range_sets[i].ranges[k].subnet;

			if (find_subnet_lease_count(counts, n, subnet))
				continue;
			/* The network address and, for IPv4, the broadcast address. */
			counts[n].subnet = *subnet;
			counts[n].in_use = subnet->addr.family == AF_INET ? 2 : 1;
			n++;
		}
	}

	return n;
}

/* ---- the config ---------------------------------------------------------- */

/* Returns the first plugin that uses host-local IPAM, or NULL. */
static json_t *find_host_local_plugin(const struct network *net)
{
	JSON_EACH(plugin, json_object_get(net->conflist, "plugins")) {
		const char *type = json_text_or(json_object_get(plugin, "ipam"), "type", NULL);

		if (type && strcmp(type, "host-local") == 0)
			return plugin;
	}

	return NULL;
}

static struct cni_request make_cni_status_request(const struct network *net, json_t *plugin)
{
	return (struct cni_request){
		.command = CNI_STATUS,
		.container_id = "",
		.netns_path = "",
		.ifname = "",
		.args = "",
		.cni_path = "",
		.version = CNI_1_0_0,
		.network = net->name,
		.conf = jn_root(plugin),
	};
}

int leases_check_available(const struct network *net, struct err *e)
{
	json_t *plugin = find_host_local_plugin(net);
	const struct cni_request rq = make_cni_status_request(net, plugin);

	if (!plugin)
		return 0;
	return host_local_check_capacity(&rq, e);
}

int leases_count(const struct network *net, struct leases_count **ret, size_t *ret_n, struct err *e)
{
	AUTO(host_local_conf_clear) struct host_local_conf conf = { 0 };
	AUTO_FREE struct leases_count *counts = NULL;
	AUTO_FREE char *path = NULL;
	AUTO_DIR DIR *dir = NULL;
	json_t *plugin = find_host_local_plugin(net);
	const struct cni_request rq = make_cni_status_request(net, plugin);
	const struct dirent *d;
	size_t capacity = 1, n;
	struct ip_addr ip;

	/* A config that host-local would refuse has no addresses to give. */
	if (!plugin || host_local_conf_read(&rq, &conf, NULL) < 0) {
		*ret = NULL;
		*ret_n = 0;
		return 0;
	}
	for (size_t i = 0; i < conf.n_sets; i++)
		capacity += conf.range_sets[i].n_ranges;
	counts = xcalloc(capacity, sizeof(*counts));
	n = list_distinct_subnets(&conf, counts);
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < conf.n_sets; k++)
			count_range_set_capacity(&conf.range_sets[k], &counts[i]);

	path = xasprintf("%s/%s", network_get_lease_dir(net), net->name);
	dir = opendir(path);
	if (!dir && errno != ENOENT && errno != ENOTDIR)
		return err_sys(e, errno, "open %s", path);
	while (dir && (d = readdir(dir)))
		if (ip_parse(d->d_name, &ip) == 0)
			count_lease(&conf, &ip, counts, n);
	*ret = MOVE_PTR(counts);
	*ret_n = n;

	return 0;
}
