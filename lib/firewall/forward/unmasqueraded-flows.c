/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unmasqueraded-flows - see unmasqueraded-flows.h. */
#include "lib/firewall/forward/unmasqueraded-flows.h"

#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/conntrack/conntrack.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

#define LOOPBACK_IFINDEX 1 /* the output interface of a route to a local address */

/* A masqueraded address, or a subnet of floating addresses. */
struct source {
	struct ip_addr first, last;
	int ifindex;	/* of the host's interface that leads to it */
	uint32_t group; /* of the interfaces of its routed network; 0: it has none */
};

struct flow_search {
	struct nl *rtnl;
	struct link_list links;
	struct source *addresses, *subnets; /* the addresses are sorted */
	size_t n_addresses, n_subnets;
	struct conntrack_delete_queue to_delete;
};

static void flow_search_clear(struct flow_search *s)
{
	nl_close(s->rtnl);
	link_list_clear(&s->links);
	free(s->addresses);
	free(s->subnets);
	free(s->to_delete.list);
}

/* ---- the masqueraded sources ----------------------------------------------------------------- */

static int compare_sources(const void *a, const void *b)
{
	return ip_cmp(&((const struct source *)a)->first, &((const struct source *)b)->first);
}

static struct source *find_address(const struct flow_search *s, const struct ip_addr *ip)
{
	return bsearch(&(struct source){ .first = *ip }, s->addresses, s->n_addresses,
		       sizeof(*s->addresses), compare_sources);
}

static struct source *find_subnet(const struct flow_search *s, const struct ip_addr *ip)
{
	for (struct source *subnet = s->subnets; subnet < s->subnets + s->n_subnets; subnet++)
		if (ip_cmp(&subnet->first, ip) <= 0 && ip_cmp(ip, &subnet->last) <= 0)
			return subnet;

	return NULL;
}

static struct ip_addr get_key_address(const struct owned_element *element, size_t offset)
{
	struct ip_addr ip = { .family = element->set->key[0] == NFT_TYPE_IPV4 ? AF_INET
									      : AF_INET6 };

	memcpy(ip.bytes, element->key.bytes + offset, ip_size(ip.family));

	return ip;
}

/* Return: the index of the interface with whose name the key ends; 0 if it does not exist. */
static int get_key_ifindex(const struct flow_search *s, const struct nft_value *key)
{
	const char *name = (const char *)key->bytes + key->len - IFNAMSIZ;

	for (size_t i = 0; i < s->links.count; i++)
		if (strncmp(s->links.list[i].name, name, IFNAMSIZ) == 0)
			return s->links.list[i].index;

	return 0;
}

static void list_sources(struct flow_search *s, const struct owned_elements *elements)
{
	const struct owned_element *const end = elements->list + elements->count;

	s->addresses = xcalloc(elements->count, sizeof(*s->addresses));
	s->subnets = xcalloc(elements->count, sizeof(*s->subnets));
	for (const struct owned_element *el = elements->list; el < end; el++) {
		const bool is_address = el->set == &ruleset_masq4 || el->set == &ruleset_masq6;
		struct source source = { .first = get_key_address(el, 0) };

		if (!is_address && el->set != &ruleset_floating4 && el->set != &ruleset_floating6)
			continue;
		source.ifindex = get_key_ifindex(s, &el->key);
		if (!source.ifindex)
			continue;
		if (is_address) {
			s->addresses[s->n_addresses++] = source;
		} else if (!find_subnet(s, &source.first)) {
			/* The key of an interval is its start, followed by its end. */
			source.last = get_key_address(el, el->key.len / 2);
			s->subnets[s->n_subnets++] = source;
		}
	}
	qsort(s->addresses, s->n_addresses, sizeof(*s->addresses), compare_sources);
	for (const struct owned_element *el = elements->list; el < end; el++) {
		const struct ip_addr ip = get_key_address(el, 0);
		struct source *source = find_address(s, &ip);

		if (source &&
		    (el->set == &ruleset_masq_exempt4 || el->set == &ruleset_masq_exempt6))
			memcpy(&source->group, el->key.bytes + ip_size(ip.family),
			       sizeof(source->group));
	}
}

/* ---- the chain `postrouting` of ruleset-inet.c, for a first packet --------------------------- */

static bool is_never_forwarded(const struct ip_addr *ip)
{
	static const struct ip_addr broadcast = { .family = AF_INET,
						  .bytes = { 255, 255, 255, 255 } };

	return ip_equal(ip, &broadcast) || (ip->family == AF_INET6 && ip_is_link_local(ip));
}

/* Whether the host routes @to out of the network of @source. */
static bool is_outside_network(const struct flow_search *s, const struct source *source,
			       const struct ip_addr *to)
{
	/* A destination without a route may have one in a table that only the containers use. */
	const int oif = route_lookup_oif(s->rtnl, NULL, to, NULL);

	for (size_t i = 0; source->group && i < s->links.count; i++)
		if (s->links.list[i].index == oif && s->links.list[i].group == source->group)
			return false;

	return oif != source->ifindex && oif != LOOPBACK_IFINDEX;
}

/* @to: the destination after DNAT */
static bool is_masqueraded(const struct flow_search *s, const struct ip_addr *from,
			   const struct ip_addr *to)
{
	const struct source *address = find_address(s, from);
	const struct source *source = address ?: find_subnet(s, from);

	if (!source || ip_is_multicast(to) || is_never_forwarded(to) ||
	    !is_outside_network(s, source, to))
		return false;

	/* The host's own address on the bridge is in the subnet too. */
	return address || route_is_local_address(s->rtnl, from, NULL) == 0;
}

/* ---- conntrack ------------------------------------------------------------------------------- */

static int queue_if_unmasqueraded(const struct nlmsghdr *nlh, void *data)
{
	struct flow_search *s = data;
	struct conntrack_entry entry;

	conntrack_parse_entry(nlh, &entry);
	/* IPS_SRC_NAT does not tell: it is also set if only the port was changed, after a clash. */
	if (!(entry.status & IPS_SEEN_REPLY) && ip_equal(&entry.reply.dst, &entry.orig.src) &&
	    is_masqueraded(s, &entry.orig.src, &entry.reply.src))
		conntrack_queue_delete_in_zone(&s->to_delete, &entry);

	return 0;
}

static int flush_flows(struct nl *ct, const struct owned_elements *elements, struct err *e)
{
	AUTO(flow_search_clear) struct flow_search s = { 0 };
	int r;

	if (elements->count == 0)
		return 0;
	r = nl_open(NETLINK_ROUTE, &s.rtnl, e);
	if (r < 0)
		return r;
	r = link_list_all(s.rtnl, &s.links, e);
	if (r < 0)
		return r;
	list_sources(&s, elements);
	conntrack_put_dump_without_status(ct, IPS_SEEN_REPLY);
	r = nl_query(ct, queue_if_unmasqueraded, &s, e);
	if (r == 0)
		r = conntrack_delete_queued(ct, &s.to_delete, e);

	/* The kernel has no ctnetlink. */
	return r == -EOPNOTSUPP || r == -EINVAL ? 0 : r;
}

static bool matches_any_tag(const char *, size_t, const void *)
{
	return true;
}

int unmasqueraded_flows_flush(const struct owned_elements *elements, struct err *e)
{
	static const struct nft_set *const sets[] = { RULESET_BOTH_FAMILIES(masq),
						      RULESET_BOTH_FAMILIES(masq_exempt),
						      RULESET_BOTH_FAMILIES(floating), NULL };
	AUTO(owned_elements_clear) struct owned_elements installed = { 0 };
	AUTO(nl_closep) struct nl *nl = NULL;
	int r;

	if (conntrack_is_empty())
		return 0;
	r = nl_open(NETLINK_NETFILTER, &nl, e);
	if (r >= 0 && !elements)
		r = owned_elements_find(nl, sets,
					(struct element_filter){ .match = matches_any_tag },
					&installed, e);
	if (r >= 0)
		r = flush_flows(nl, elements ?: &installed, e);
	if (r < 0)
		return err_wrap(e, r, "end the flows that began without masquerading");
	return 0;
}
