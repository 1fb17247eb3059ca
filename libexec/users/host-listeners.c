/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-listeners - see host-listeners.h */
#include "libexec/users/host-listeners.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sock-diag.h"

struct listener_search {
	struct listened_port *ports;
	uint32_t first_by_port[UINT16_MAX + 1]; /* by port number: index + 1; 0: none */
	uint8_t proto;
};

struct listener {
	struct ip_addr address;
	uid_t uid;
	const struct nlmsghdr *nlh;
	bool on_device; /* bound with SO_BINDTODEVICE */
};

/* A listener on :: also receives IPv4, unless it has IPV6_V6ONLY. */
static void match_listener_to_port(struct listened_port *p, const struct listener *l)
{
	const struct ip_addr *published = &p->port->host_ip;
	const bool wildcard = ip_is_unspecified(&l->address);

	if (l->address.family != published->family
		    ? !wildcard || l->address.family == AF_INET || sock_diag_is_v6_only(l->nlh)
		    : !wildcard && !ip_is_unspecified(published) &&
			      !ip_equal(&l->address, published))
		return;
	if (l->uid != p->uid)
		p->has_foreign_listener = true;
	else if (!l->on_device && (wildcard || ip_equal(&l->address, published)))
		p->has_own_listener = true;
}

static int on_sock_diag_listener(const struct nlmsghdr *nlh, void *data)
{
	const struct inet_diag_msg *msg = mnl_nlmsg_get_payload(nlh);
	struct listener_search *s = data;
	struct listener l = { .nlh = nlh };

	if (mnl_nlmsg_get_payload_len(nlh) < sizeof(*msg))
		return 0;
	l.uid = msg->idiag_uid;
	l.on_device = msg->id.idiag_if != 0;
	l.address = sock_diag_parse_ip(msg, msg->id.idiag_src);
	for (uint32_t i = s->first_by_port[ntohs(msg->id.idiag_sport)]; i > 0;
	     i = s->ports[i - 1].next_same_port)
		if (s->ports[i - 1].port->proto == s->proto)
			match_listener_to_port(&s->ports[i - 1], &l);

	return 0;
}

int mark_ports_with_listeners(struct listened_port *ports, size_t n, struct err *e)
{
	static const uint8_t protocols[] = { IPPROTO_TCP, IPPROTO_UDP };
	AUTO(nl_closep) struct nl *nl = NULL;
	struct listener_search *s = xcalloc(1, sizeof(*s));
	int r = nl_open(NETLINK_SOCK_DIAG, &nl, e);

	s->ports = ports;
	for (size_t i = 0; i < n; i++) {
		uint32_t *first = &s->first_by_port[ports[i].port->host_port];

		ports[i].has_own_listener = ports[i].has_foreign_listener = ports[i].is_duplicate =
			false;
		for (uint32_t k = *first; k > 0; k = ports[k - 1].next_same_port)
			ports[i].is_duplicate |= ports[k - 1].uid == ports[i].uid &&
						 portmappings_compare_host_side(ports[k - 1].port,
										ports[i].port) == 0;
		ports[i].next_same_port = *first;
		*first = (uint32_t)i + 1;
	}
	for (size_t i = 0; r == 0 && i < ARRAY_SIZE(protocols); i++) {
		s->proto = protocols[i];
		r = sock_diag_each_listener(nl, s->proto, on_sock_diag_listener, s, e);
	}
	free(s);

	return r;
}
