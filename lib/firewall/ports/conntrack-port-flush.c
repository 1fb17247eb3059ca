/* SPDX-License-Identifier: GPL-2.0-or-later */
/* conntrack-port-flush - see conntrack-port-flush.h. */
#include "lib/firewall/ports/conntrack-port-flush.h"

#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <netinet/in.h>
#include <stdlib.h>

#include "lib/firewall/conntrack/conntrack.h"
#include "lib/firewall/ports/dnat.h"

struct flush_search {
	const struct publish *publish;
	/* true: entries that bypass the container; false: those that reach it */
	bool match_bypassing;
	struct conntrack_delete_queue to_delete;
};

/*
 * Whether the tuple's destination is one of @p's ports, which are sorted by protocol and number. If
 * the ports are unknown, every tuple matches.
 */
static bool tuple_matches_published_port(const struct publish *p, const struct conntrack_tuple *t)
{
	size_t low = 0, high = p->n_ports;

	while (low < high) {
		const size_t mid = low + (high - low) / 2;
		const struct port_mapping *port = &p->ports[mid];

		if (port->proto < t->proto ||
		    (port->proto == t->proto && port->host_port < t->dport))
			low = mid + 1;
		else
			high = mid;
	}
	for (; low < p->n_ports && p->ports[low].proto == t->proto &&
	       p->ports[low].host_port == t->dport;
	     low++) {
		const struct ip_addr *ip = &p->ports[low].host_ip;

		if (ip->family == t->dst.family && (ip_is_unspecified(ip) || ip_equal(ip, &t->dst)))
			return true;
	}

	return p->n_ports == 0;
}

/*
 * Connections that are only forwarded to the same port of another machine are kept: a published
 * port is reached at a local address.
 */
static void queue_stale_conntrack_delete(const struct conntrack_entry *entry, void *data)
{
	struct flush_search *s = data;
	const struct ip_addr *container_ip = entry->orig.dst.family == AF_INET
						     ? &s->publish->container_ip4
						     : &s->publish->container_ip6;
	const bool is_to_container = entry->status & IPS_DST_NAT &&
				     ip_equal(&entry->reply.src, container_ip);

	if (entry->orig_attr && entry->orig.proto != IPPROTO_TCP &&
	    tuple_matches_published_port(s->publish, &entry->orig) &&
	    (s->match_bypassing ? !is_to_container && conntrack_dst_is_local(&entry->orig.dst)
				: is_to_container))
		conntrack_queue_delete(&s->to_delete, entry);
}

/*
 * Make a filter for each address family, with what its UDP and SCTP ports have in common.  Return:
 * the number of filters.  If the ports are unknown, one filter matches all entries.
 */
static size_t make_port_filters(const struct publish *p, struct conntrack_filter ret[2])
{
	size_t n = 0;

	ret[0] = (struct conntrack_filter){ .family = AF_UNSPEC };
	for (size_t i = 0; i < p->n_ports; i++) {
		const struct port_mapping *port = &p->ports[i];
		struct conntrack_filter *f = &ret[n > 0 && ret[0].family != port->host_ip.family];

		if (port->proto == IPPROTO_TCP)
			continue;
		if (f == &ret[n])
			ret[n++] = (struct conntrack_filter){ .family = port->host_ip.family,
							      .proto = port->proto,
							      .dport = port->host_port };
		if (f->proto != port->proto)
			f->proto = 0;
		if (f->proto == 0 || f->dport != port->host_port)
			f->dport = 0;
	}

	return n > 0 ? n : 1;
}

static int flush_matching_conntrack(struct nl *nl, struct flush_search *s, struct err *e)
{
	struct conntrack_filter filters[2];
	const size_t n = make_port_filters(s->publish, filters);
	int r = conntrack_dump_matching(nl, filters, n, queue_stale_conntrack_delete, s, e);

	if (r == 0)
		r = conntrack_delete_queued(nl, &s->to_delete, e);
	free(s->to_delete.list);

	/* A kernel without conntrack has nothing to flush. */
	return r == -EOPNOTSUPP || r == -EINVAL ? 0 : r;
}

static bool has_non_tcp_ports(const struct publish *p)
{
	for (size_t i = 0; i < p->n_ports; i++) {
		if (p->ports[i].proto != IPPROTO_TCP)
			return true;
	}

	return false;
}

int conntrack_flush_stale_ports(struct nl *nl, const struct publish *p, struct err *e)
{
	struct flush_search s = { .publish = p, .match_bypassing = true };

	if (!has_non_tcp_ports(p) || conntrack_is_empty())
		return 0;
	return flush_matching_conntrack(nl, &s, e);
}

bool conntrack_flush_needed(const struct publish *p)
{
	return (p->n_ports == 0 || has_non_tcp_ports(p)) && !conntrack_is_empty();
}

int conntrack_flush_container(struct nl *nl, const struct publish *p, struct err *e)
{
	struct flush_search s = { .publish = p };

	if (!conntrack_flush_needed(p))
		return 0;
	return flush_matching_conntrack(nl, &s, e);
}
