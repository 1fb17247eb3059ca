/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sockaddr - see sockaddr.h. */
#include "netd/loop/sockaddr.h"

#include <netinet/in.h>
#include <stdio.h>

bool node_addr_from_sockaddr(const struct sockaddr_storage *s, struct node_addr *ret)
{
	struct node_addr addr = { .port = 0 };

	addr.ip = ip_from_sockaddr(s, &addr.port);
	if (ip_is_set(&addr.ip))
		*ret = addr;

	return ip_is_set(&addr.ip);
}

void pktinfo_set_source(struct msghdr *h, const struct ip_addr *from)
{
	const bool is_ipv6 = from->family == AF_INET6;
	struct cmsghdr *c = h->msg_control;
	struct in_pktinfo pktinfo4 = { 0 };
	struct in6_pktinfo pktinfo6 = { 0 };
	size_t len = is_ipv6 ? sizeof(pktinfo6) : sizeof(pktinfo4);

	memcpy(&pktinfo4.ipi_spec_dst, from->bytes, sizeof(pktinfo4.ipi_spec_dst));
	memcpy(&pktinfo6.ipi6_addr, from->bytes, sizeof(pktinfo6.ipi6_addr));
	c->cmsg_level = is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP;
	c->cmsg_type = is_ipv6 ? IPV6_PKTINFO : IP_PKTINFO;
	c->cmsg_len = CMSG_LEN(len);
	memcpy(CMSG_DATA(c), is_ipv6 ? (const void *)&pktinfo6 : (const void *)&pktinfo4, len);
	h->msg_controllen = CMSG_SPACE(len);
}

bool pktinfo_get_destination(struct cmsghdr *c, struct ip_addr *ret)
{
	const struct in_pktinfo *v4 = (const void *)CMSG_DATA(c);
	const struct in6_pktinfo *v6 = (const void *)CMSG_DATA(c);

	if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) {
		*ret = (struct ip_addr){ .family = AF_INET };
		memcpy(ret->bytes, &v4->ipi_addr, sizeof(v4->ipi_addr));
		return true;
	}
	if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
		*ret = (struct ip_addr){ .family = AF_INET6 };
		memcpy(ret->bytes, &v6->ipi6_addr, sizeof(v6->ipi6_addr));
		return true;
	}

	return false;
}

int pktinfo_get_ifindex(struct cmsghdr *c)
{
	const struct in_pktinfo *v4 = (const void *)CMSG_DATA(c);
	const struct in6_pktinfo *v6 = (const void *)CMSG_DATA(c);

	return c->cmsg_level == IPPROTO_IP ? v4->ipi_ifindex : (int)v6->ipi6_ifindex;
}

const char *format_ip_and_port(const struct node_addr *a, char buf[ADDRESS_STRLEN])
{
	char ip[IP_STRLEN];

	snprintf(buf, ADDRESS_STRLEN, a->ip.family == AF_INET6 ? "[%s]:%u" : "%s:%u",
		 ip_str(&a->ip, ip), a->port);

	return buf;
}
