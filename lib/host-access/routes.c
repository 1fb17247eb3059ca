/* SPDX-License-Identifier: GPL-2.0-or-later */
/* routes - see routes.h */
#include "lib/host-access/routes.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/owner-tag.h"
#include "lib/cni/result.h"
#include "lib/host-access/device.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

/* Bit 30, and 30 bits of the attachment's hash. */
static uint32_t get_metric(const struct owner *o)
{
	return 1u << 30 | (o->hash[0] & 0x3fu) << 24 | (uint32_t)o->hash[1] << 16 |
	       (uint32_t)o->hash[2] << 8 | o->hash[3];
}

static int append_own_route(const struct route *route, void *data)
{
	struct route_list *l = data;

	if (route->protocol != RULE_PROTOCOL || route->table != RT_TABLE_MAIN)
		return 0;
	l->list = array_grow(l->list, l->count, &l->capacity, sizeof(*l->list));
	l->list[l->count++] = *route;

	return 0;
}

/* The source is unset if the device has no address of that family. */
static struct route build_route(const struct host_access *a, const struct link *dev,
				const struct cni_request *rq, const struct ip_addr *dst)
{
	return (struct route){ .dst = ip_host_net(dst),
			       .src = a->addrs[dst->family == AF_INET6],
			       .ifindex = dev->index,
			       .priority = get_metric(&rq->owner),
			       .scope = -1,
			       .protocol = RULE_PROTOCOL };
}

static bool is_same_route(const struct route *a, const struct route *b)
{
	return ip_net_same(&a->dst, &b->dst) && ip_equal(&a->src, &b->src) &&
	       a->priority == b->priority;
}

static int delete_route(struct nl *nl, const struct route *route, struct err *e)
{
	int r;

	route_put_del(nl, route);
	r = nl_commit(nl, e);

	return r == -ESRCH || r == -ENODEV ? 0 : r;
}

static int check_reachable(const struct ip_net *container, const struct ip_addr *host,
			   struct err *e)
{
	char container_text[IP_NET_STRLEN], text[IP_STRLEN];

	if (ip_net_contains(container, host) && !ip_equal(&container->addr, host))
		return 0;

	return err_cni(e, CNI_E_CONFIG,
		       "the container has %s, and %s is not another address of that subnet",
		       ip_net_str(container, container_text), ip_str(host, text));
}

int host_access_routes_ensure(struct nl *nl, const struct host_access *a, const struct link *dev,
			      const struct cni_request *rq, const struct cni_result *res,
			      struct err *e)
{
	AUTO(route_list_clear) struct route_list live = { 0 };
	int r = route_each_on_link(nl, dev->index, append_own_route, &live, e);

	for (const struct route *existing = live.list; r == 0 && existing < live.list + live.count;
	     existing++) {
		bool keep = existing->priority != get_metric(&rq->owner);

		for (size_t i = 0; !keep && i < res->n_ips; i++) {
			const struct route want =
				build_route(a, dev, rq, &res->ips[i].address.addr);

			keep = is_same_route(existing, &want);
		}
		if (!keep)
			r = delete_route(nl, existing, e);
	}
	for (size_t i = 0; r == 0 && i < res->n_ips; i++) {
		const struct route want = build_route(a, dev, rq, &res->ips[i].address.addr);

		if (ip_is_set(&want.src)) {
			r = check_reachable(&res->ips[i].address, &want.src, e);
			if (r == 0)
				r = route_ensure(nl, &want, e);
		}
	}

	return r;
}

int host_access_routes_check(struct nl *nl, const struct host_access *a, const struct link *dev,
			     const struct cni_request *rq, const struct cni_result *res,
			     struct err *e)
{
	AUTO(route_list_clear) struct route_list live = { 0 };
	char text[IP_STRLEN];
	int r = route_each_on_link(nl, dev->index, append_own_route, &live, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < res->n_ips; i++) {
		const struct route want = build_route(a, dev, rq, &res->ips[i].address.addr);
		size_t k = 0;

		while (k < live.count && !is_same_route(&live.list[k], &want))
			k++;
		if (ip_is_set(&want.src) && k == live.count)
			r = cni_check_report_mismatch(e, ERR_CHECK_HOST_ROUTE,
						      "the host has no route to %s via %s",
						      ip_str(&want.dst.addr, text), dev->name);
	}

	return r;
}

int host_access_has_routes(struct nl *nl, const struct link *dev, struct err *e)
{
	AUTO(route_list_clear) struct route_list live = { 0 };
	const int r = route_each_on_link(nl, dev->index, append_own_route, &live, e);

	return r < 0 ? r : live.count > 0;
}

static bool is_garbage(const struct cni_request *rq, const struct route *route)
{
	struct owner owner;

	if (rq->command != CNI_GC)
		return route->priority == get_metric(&rq->owner);
	for (size_t i = 0; i < rq->n_valid_attachments; i++) {
		owner_init_attachment_tags(&owner, rq->network,
					   rq->valid_attachments[i].container_id,
					   rq->valid_attachments[i].ifname);
		if (route->priority == get_metric(&owner))
			return false;
	}

	return true;
}

int host_access_routes_delete(const struct cni_request *rq, struct err *e)
{
	AUTO(route_list_clear) struct route_list live = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link dev;
	int r = nl_open(NETLINK_ROUTE, &nl, e);

	if (r < 0)
		return r;
	r = host_access_find_device(nl, rq->network, &dev, e);
	if (r <= 0)
		return r;
	r = route_each_on_link(nl, dev.index, append_own_route, &live, e);
	for (size_t i = 0; r == 0 && i < live.count; i++)
		if (is_garbage(rq, &live.list[i]))
			r = delete_route(nl, &live.list[i], e);

	return r == -ENODEV ? 0 : r;
}
