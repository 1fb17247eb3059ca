/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-listeners - see port-listeners.h */
#include "host/why/port-listeners.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sock-diag.h"

struct listener_search {
	uint16_t port;
	const struct ip_addr *address;
	struct port_listeners *ret;
	bool is_tcp;
};

static int match_listening_socket(const struct nlmsghdr *nlh, void *data)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	struct listener_search *s = data;
	struct port_listeners *ports = s->ret;
	struct ip_addr ip;
	const uint16_t port = ntohs(m->id.idiag_sport);
	bool matches_address;

	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*m))
		return 0;
	ip = sock_diag_parse_ip(m, m->id.idiag_src);
	matches_address = ip_is_unspecified(&ip)
				  ? ip.family == s->address->family ||
					    (ip.family == AF_INET6 && !sock_diag_is_v6_only(nlh))
				  : ip_equal(&ip, s->address);
	if (port == s->port) {
		/* The queue holds backlog + 1. The port is full only if all its listeners are. */
		if (matches_address)
			ports->is_queue_full = (!ports->has_match || ports->is_queue_full) &&
					       m->idiag_rqueue > m->idiag_wqueue && s->is_tcp;
		ports->has_match |= matches_address;
		ports->is_bound_to_exact_address |= ip_equal(&ip, s->address);
		if (ip_is_loopback(&ip) && ports->loopback_ip.family != AF_INET)
			ports->loopback_ip = ip;
		ports->is_on_other_address |= !matches_address && !ip_is_loopback(&ip);
	} else if (matches_address && ports->n_other_ports < ARRAY_SIZE(ports->other_ports)) {
		for (size_t i = 0; i < ports->n_other_ports; i++)
			if (ports->other_ports[i] == port)
				return 0;
		ports->other_ports[ports->n_other_ports++] = port;
	}

	return 0;
}

int why_find_listeners(int netns, uint8_t proto, uint16_t port, const struct ip_addr *address,
		       struct port_listeners *ret, struct err *e)
{
	struct listener_search s = { port, address, ret, proto == IPPROTO_TCP };
	AUTO(nl_closep) struct nl *nl = NULL;
	int r = netns_nl_open(netns, NETLINK_SOCK_DIAG, &nl, e);

	*ret = (struct port_listeners){ .has_match = false };

	if (r < 0)
		return r;
	return sock_diag_each_listener(nl, proto, match_listening_socket, &s, e);
}
