/* SPDX-License-Identifier: GPL-2.0-or-later */
/* addr - see addr.h. */
#include "lib/kernel/addr.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/key-set.h"
#include "lib/base/memory.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

#define IFA_PROTO 11 /* in the headers since Linux 5.18 */

static struct nlmsghdr *put_addr_request(struct nl *nl, uint16_t type, uint16_t flags,
					 const char *verb, int index, const struct ip_net *net)
{
	char text[IP_NET_STRLEN];
	struct nlmsghdr *req = nl_put(nl, type, flags, "%s the address %s %s interface number %d",
				      verb, ip_net_str(net, text), *verb == 'a' ? "to" : "from",
				      index);
	struct ifaddrmsg *ifa = mnl_nlmsg_put_extra_header(req, sizeof(*ifa));

	ifa->ifa_family = net->addr.family;
	ifa->ifa_prefixlen = net->len;
	ifa->ifa_index = (uint32_t)index;
	mnl_attr_put(req, IFA_LOCAL, ip_size(net->addr.family), net->addr.bytes);
	mnl_attr_put(req, IFA_ADDRESS, ip_size(net->addr.family), net->addr.bytes);

	return req;
}

void addr_put_add(struct nl *nl, int index, const struct ip_net *net, uint32_t flags)
{
	addr_put_add_with_proto(nl, index, net, flags, 0);
}

static struct nlmsghdr *put_newaddr_request(struct nl *nl, int index, const struct ip_net *net,
					    uint32_t flags, uint8_t protocol)
{
	struct nlmsghdr *req =
		put_addr_request(nl, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, "add", index, net);
	struct ip_addr broadcast = ip_net_last(net);

	if (net->addr.family == AF_INET && net->len < 31)
		mnl_attr_put(req, IFA_BROADCAST, 4, broadcast.bytes);
	if (net->addr.family == AF_INET)
		flags &= ~(uint32_t)IFA_F_NODAD;
	if (flags)
		mnl_attr_put_u32(req, IFA_FLAGS, flags);
	if (protocol)
		mnl_attr_put_u8(req, IFA_PROTO, protocol);

	return req;
}

void addr_put_add_with_proto(struct nl *nl, int index, const struct ip_net *net, uint32_t flags,
			     uint8_t protocol)
{
	(void)put_newaddr_request(nl, index, net, flags, protocol);
}

void addr_put_add_anycast(struct nl *nl, int index, const struct ip_net *net, uint32_t flags,
			  uint8_t protocol)
{
	static const struct ifa_cacheinfo deprecated = { .ifa_prefered = 0,
							 .ifa_valid = UINT32_MAX };
	struct nlmsghdr *req = put_newaddr_request(nl, index, net, flags, protocol);
	struct ifaddrmsg *ifa = mnl_nlmsg_get_payload(req);

	if (net->addr.family == AF_INET)
		ifa->ifa_scope = RT_SCOPE_LINK;
	else
		mnl_attr_put(req, IFA_CACHEINFO, sizeof(deprecated), &deprecated);
}

bool addr_is_anycast(const struct addr *addr)
{
	if (addr->net.addr.family == AF_INET)
		return addr->scope == RT_SCOPE_LINK;
	return !!(addr->flags & IFA_F_DEPRECATED);
}

void addr_put_del(struct nl *nl, int index, const struct ip_net *net)
{
	(void)put_addr_request(nl, RTM_DELADDR, 0, "delete", index, net);
}

struct addr_walk_state {
	struct key_set *seen; /* a retried dump repeats addresses */
	int ifindex;
	int (*fn)(const struct addr *addr, void *data);
	void *data;
};

/* Return: false if @seen already has this address of this interface. */
static bool record_dumped_address(struct key_set *seen, const struct addr *addr)
{
	char key[sizeof(addr->ifindex) + sizeof(addr->net)];

	memcpy(key, &addr->ifindex, sizeof(addr->ifindex));
	memcpy(key + sizeof(addr->ifindex), &addr->net, sizeof(addr->net));

	return key_set_add(seen, key, sizeof(key));
}

static int parse_addr_message(const struct nlmsghdr *nlh, void *data)
{
	const struct ifaddrmsg *ifa = mnl_nlmsg_get_payload(nlh);
	const struct addr_walk_state *walk = data;
	struct ip_addr local = { 0 }, address = { 0 };
	const struct nlattr *attr;
	struct addr found;

	if (nlh->nlmsg_type != RTM_NEWADDR || mnl_nlmsg_get_payload_len(nlh) < sizeof(*ifa) ||
	    (ifa->ifa_family != AF_INET && ifa->ifa_family != AF_INET6) ||
	    (walk->ifindex && (int)ifa->ifa_index != walk->ifindex))
		return 0;

	found = (struct addr){ .ifindex = (int)ifa->ifa_index,
			       .scope = ifa->ifa_scope,
			       .flags = ifa->ifa_flags,
			       .net.len = ifa->ifa_prefixlen };
	mnl_attr_for_each(attr, nlh, sizeof(*ifa)) {
		if (mnl_attr_get_type(attr) == IFA_LOCAL)
			nl_attr_ip(attr, ifa->ifa_family, &local);
		else if (mnl_attr_get_type(attr) == IFA_ADDRESS)
			nl_attr_ip(attr, ifa->ifa_family, &address);
		else if (mnl_attr_get_type(attr) == IFA_FLAGS &&
			 mnl_attr_get_payload_len(attr) >= 4)
			found.flags = mnl_attr_get_u32(attr);
		else if (mnl_attr_get_type(attr) == IFA_PROTO && mnl_attr_get_payload_len(attr) > 0)
			found.protocol = mnl_attr_get_u8(attr);
	}
	/* On a point-to-point link IFA_ADDRESS is the peer's address. */
	found.net.addr = ip_is_set(&local) ? local : address;
	if (!ip_is_set(&found.net.addr) || !record_dumped_address(walk->seen, &found))
		return 0;

	return walk->fn(&found, walk->data);
}

int addr_each(struct nl *nl, int index, int (*fn)(const struct addr *addr, void *data), void *data,
	      struct err *e)
{
	AUTO(key_set_clear) struct key_set seen = { 0 };
	struct addr_walk_state walk = { .seen = &seen, .ifindex = index, .fn = fn, .data = data };
	struct nlmsghdr *req = nl_put(nl, RTM_GETADDR, NLM_F_DUMP, "list the addresses");
	struct ifaddrmsg *ifa = mnl_nlmsg_put_extra_header(req, sizeof(*ifa));

	/* With NETLINK_GET_STRICT_CHK the kernel filters the dump by this index. */
	ifa->ifa_index = (uint32_t)index;

	return nl_query(nl, parse_addr_message, &walk, e);
}

int addr_each_in_netns(struct nl *nl, int nsid, int (*fn)(const struct addr *addr, void *data),
		       void *data, struct err *e)
{
	AUTO(key_set_clear) struct key_set seen = { 0 };
	struct addr_walk_state walk = { .seen = &seen, .fn = fn, .data = data };
	struct nlmsghdr *req = nl_put(nl, RTM_GETADDR, NLM_F_DUMP, "list a container's addresses");

	(void)mnl_nlmsg_put_extra_header(req, sizeof(struct ifaddrmsg));
	if (nsid >= 0)
		mnl_attr_put_u32(req, IFA_TARGET_NETNSID, (uint32_t)nsid);

	return nl_query(nl, parse_addr_message, &walk, e);
}

static int addr_list_append(const struct addr *addr, void *data)
{
	struct addr_list *l = data;

	l->list = array_grow(l->list, l->count, &l->capacity, sizeof(*l->list));
	l->list[l->count++] = *addr;

	return 0;
}

int addr_list_all(struct nl *nl, int index, struct addr_list *ret, struct err *e)
{
	return addr_each(nl, index, addr_list_append, ret, e);
}

void addr_list_clear(struct addr_list *l)
{
	free(l->list);
	*l = (struct addr_list){ 0 };
}

int addr_exists_on_link(struct nl *nl, int index, const struct ip_net *net, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list l = { 0 };
	int r = addr_list_all(nl, index, &l, e);

	for (size_t i = 0; i < l.count && r == 0; i++)
		r = l.list[i].net.len == net->len && ip_equal(&l.list[i].net.addr, &net->addr);

	return r;
}

/* ---- reconciling an interface's addresses ---------------------------------- */

int addr_ensure(struct nl *nl, int index, struct addr_wanted *wanted, size_t n, uint8_t protocol,
		struct err *e)
{
	const uint32_t flags = IFA_F_NODAD | IFA_F_NOPREFIXROUTE;
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	int changed = 0, r = addr_list_all(nl, index, &addrs, e);

	if (r < 0)
		return r;
	for (size_t i = 0; i < n; i++)
		wanted[i].present = false;
	for (const struct addr *addr = addrs.list; addr < addrs.list + addrs.count; addr++) {
		bool must_delete = addr->protocol == protocol;

		for (struct addr_wanted *w = wanted; w < wanted + n; w++) {
			if (addr->net.len != w->net.len || !ip_equal(&addr->net.addr, &w->net.addr))
				continue;
			/* The scope cannot be changed in place: delete and re-add the address. */
			w->present = addr_is_anycast(addr) == w->never_chosen_as_source;
			must_delete = !w->present;
		}
		if (must_delete) {
			addr_put_del(nl, index, &addr->net);
			changed++;
		}
	}
	for (size_t i = 0; i < n; i++) {
		if (wanted[i].present)
			continue;
		if (wanted[i].never_chosen_as_source)
			addr_put_add_anycast(nl, index, &wanted[i].net, flags, protocol);
		else
			addr_put_add_with_proto(nl, index, &wanted[i].net, flags, protocol);
		changed++;
	}
	r = nl_commit(nl, e);

	return r < 0 ? r : changed;
}

/* ---- the IPv6 link-local address and its fe80::/64 route ------------------- */

/* @ret: the link-local address, unset if there is none.  Return: as link_local_exists(). */
static int find_link_local(struct nl *nl, const struct link *link, struct ip_net *ret,
			   struct err *e)
{
	AUTO(addr_list_clear) struct addr_list l = { 0 };
	int r;

	*ret = (struct ip_net){ 0 };
	if (!(link->flags & IFF_RUNNING))
		return 1;
	r = addr_list_all(nl, link->index, &l, e);
	for (size_t i = 0; i < l.count; i++)
		if (l.list[i].net.addr.family == AF_INET6 && ip_is_link_local(&l.list[i].net.addr))
			*ret = l.list[i].net;

	if (r < 0 || !ip_is_set(&ret->addr))
		return r;
	return route_has_connected(nl, link->index, ret, e);
}

int link_local_exists(struct nl *nl, const struct link *link, struct err *e)
{
	struct ip_net addr;

	return find_link_local(nl, link, &addr, e);
}

int link_local_ensure(struct nl *nl, const struct link *link, struct err *e)
{
	struct ip_net addr;
	int r = find_link_local(nl, link, &addr, e);

	if (r != 0)
		return r < 0 ? r : 0;
	if (ip_is_set(&addr.addr)) {
		const struct route connected =
			route_connected_for_addr(&addr, link->index, link_route_table(nl, link));

		route_put_add(nl, &connected);
	} else {
		addr = (struct ip_net){ ip_link_local_from_mac(link->mac), 64 };
		addr_put_add(nl, link->index, &addr, IFA_F_NODAD);
	}
	r = nl_commit(nl, e);

	return r == -EEXIST ? 0 : r; /* the kernel added it first */
}
