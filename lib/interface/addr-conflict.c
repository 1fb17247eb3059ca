/* SPDX-License-Identifier: GPL-2.0-or-later */
/* addr-conflict - see addr-conflict.h. */
#include "lib/interface/addr-conflict.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/cni/result.h"
#include "lib/interface/dad.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/route.h"

static int report_address_conflict(const struct ip_addr *addr, struct err *e, const char *holder)
{
	char text[IP_STRLEN];

	(void)err_cni(e, CNI_E_CONFIG, "ipam: %s is the address of %s", ip_str(addr, text), holder);

	return -EADDRINUSE;
}

static bool result_has_address(const struct cni_result *res, const struct ip_addr *addr)
{
	size_t i = 0;

	while (i < res->n_ips && !ip_equal(&res->ips[i].address.addr, addr))
		i++;

	return ip_is_set(addr) && i < res->n_ips;
}

#define PROXY_PROBES 3 /* several, as one may really be that host's too */

/*
 * Pick a random other address in @net's subnet.  A prefix with four addresses or fewer is assumed
 * to be part of a larger network.
 */
static struct ip_addr random_subnet_address(const struct ip_net *net)
{
	int bits = ip_bits(net->addr.family), len = net->len + 2 < bits ? net->len : bits - 8;
	const struct ip_net subnet = { net->addr, (uint8_t)len };
	const struct ip_addr first = ip_net_first(&subnet), last = ip_net_last(&subnet);
	struct ip_addr ret = first;
	uint8_t sample[16] = { 0 };

	while (ip_equal(&ret, &first) || ip_equal(&ret, &last) || ip_equal(&ret, &net->addr)) {
		(void)!getrandom(sample, sizeof(sample), 0);
		for (int i = len; i < bits; i++)
			ret.bytes[i / 8] ^= sample[i / 8] & (0x80 >> i % 8);
	}

	return ret;
}

/* Return: whether the host that replied is a proxy that replies for every address; or an errno. */
static int detect_proxy_arp(const struct dad_probe *found, const struct ip_net *net, struct err *e)
{
	int r = 1;

	for (int i = 0; r > 0 && i < PROXY_PROBES; i++) {
		struct ip_addr sample = random_subnet_address(net);
		/* A host that has the sample may answer before the proxy. */
		struct dad_probe p = { .ifindex = found->ifindex,
				       .mac = found->mac,
				       .only_from_mac = found->conflict_mac,
				       .addrs = &sample,
				       .n_addrs = 1 };

		r = dad_probe_run(&p, e);
	}

	return r;
}

int addr_conflict_probe(struct addr_conflict_search *s, struct err *e)
{
	AUTO_FREE struct ip_addr *addrs = xcalloc(s->n_nets + 1, sizeof(*addrs));
	struct dad_probe p = { .ifindex = s->ifindex,
			       .mac = s->mac,
			       .addrs = addrs,
			       .ignored_responders = s->ignored_responders };
	uint8_t proxy[MAC_LEN];
	int r;

	for (size_t i = 0; i < s->n_nets; i++)
		addrs[p.n_addrs++] = s->nets[i].addr;
	r = dad_probe_run(&p, e);
	if (r > 0) {
		r = detect_proxy_arp(&p, &s->nets[p.conflict_index], e);
		if (r < 0)
			return r;
		memcpy(proxy, p.conflict_mac, MAC_LEN);
		p.proxy_mac = proxy;
		if (r)
			r = dad_probe_run(&p, e);
		else
			r = 1;
	}
	if (r > 0) {
		s->conflict = &s->nets[p.conflict_index];
		memcpy(s->holder_mac, p.conflict_mac, MAC_LEN);
	}

	return r;
}

static int probe_address_conflicts_cb(void *data, struct err *e)
{
	return addr_conflict_probe(data, e);
}

int addr_conflict_check(const struct addr_conflict_link *link, const struct cni_result *res,
			struct err *e)
{
	AUTO_FREE struct ip_net *nets = xcalloc(res->n_ips + 1, sizeof(*nets));
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	struct addr_conflict_search s = { .ifindex = link->ifindex,
					  .mac = link->mac,
					  .nets = nets };
	char holder[64] = "the station ";
	int r;

	r = addr_list_all(link->host_nl, 0, &addrs, e);
	if (r < 0)
		return r;
	r = route_list_all(link->host_nl, 0, &routes, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < addrs.count; i++)
		if (result_has_address(res, &addrs.list[i].net.addr))
			return report_address_conflict(&addrs.list[i].net.addr, e, "this host");
	for (size_t i = 0; i < routes.count; i++)
		if (routes.list[i].ifindex == link->master->index &&
		    result_has_address(res, &routes.list[i].gw))
			return report_address_conflict(&routes.list[i].gw, e, "this host's router");
	if (res->n_ips == 0 || !(link->master->flags & IFF_RUNNING))
		return 0;

	for (size_t i = 0; i < res->n_ips; i++)
		nets[s.n_nets++] = res->ips[i].address;
	r = link_wait_up(link->container_nl, link->ifindex, e);
	if (r == 0)
		r = netns_run_inside(link->netns_fd, probe_address_conflicts_cb, &s, e);
	if (r <= 0)
		return r;
	mac_str(s.holder_mac, holder + sizeof("the station ") - 1);

	return report_address_conflict(&s.conflict->addr, e, holder);
}
