/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns-query - see dns-query.h */
#include "host/why/dns-query.h"

#include <errno.h>
#include <ifaddrs.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/random.h>

#include "host/networks/tunnel-dns.h"
#include "host/why/probe.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/kernel/netns.h"
#include "lib/names/dns-wire.h"
#include "lib/names/zone-file.h"

#define QUERY_ATTEMPTS	 2
#define QUERY_TIMEOUT_MS 1000 /* ms */

struct probe_query {
	const struct ip_addr *server;
	uint16_t port;
	char device[IFNAMSIZ]; /* to bind the socket to; "": none */
	uint8_t packet[DNS_HEADER + DNS_NAME_SIZE + 6];
	size_t len;
};

static int send_dns_query(void *data, struct err *)
{
	const struct probe_query *q = data;
	struct sockaddr_storage to;
	const socklen_t to_len = ip_to_sockaddr(q->server, q->port, &to);
	AUTO_FD int fd = socket(q->server->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	uint8_t answer[DNS_UDP_SIZE];

	if (fd < 0)
		return -ETIMEDOUT;
	if (*q->device && setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, q->device, IFNAMSIZ) < 0)
		return -ETIMEDOUT;
	if (connect(fd, (struct sockaddr *)&to, to_len) < 0)
		return -ETIMEDOUT;
	for (int i = 0; i < QUERY_ATTEMPTS; i++) {
		struct pollfd wait = { .fd = fd, .events = POLLIN };
		ssize_t len;

		if (send(fd, q->packet, q->len, 0) < 0 || poll(&wait, 1, QUERY_TIMEOUT_MS) <= 0)
			continue;
		len = recv(fd, answer, sizeof(answer), 0);
		if (len <= 0 || !dns_is_response_to(answer, (size_t)len, q->packet, q->len))
			continue;
		if (dns_rcode(answer) == DNS_OK && dns_get16(answer + 6) == 0)
			return DNS_NXDOMAIN;
		return dns_rcode(answer);
	}

	return -ETIMEDOUT;
}

/* Fills in the zeroed packet of @q, and sends it from @netns. */
static int query_name(int netns, struct probe_query *q, const char *name, int family)
{
	uint8_t *at = q->packet + DNS_HEADER;
	size_t len;

	if (strlen(name) >= DNS_NAME_SIZE - 2)
		return DNS_NXDOMAIN;
	(void)!getrandom(q->packet, 2, 0);
	q->packet[2] = 1; /* recursion desired */
	q->packet[5] = 1; /* one question */
	for (; *name; name += len + (name[len] == '.')) {
		len = strcspn(name, ".");
		if (len == 0 || len > DNS_LABEL_MAX)
			return DNS_NXDOMAIN;
		*at++ = (uint8_t)len;
		memcpy(at, name, len);
		at += len;
	}
	*at++ = 0;
	dns_put16(at, family == AF_INET ? DNS_A : DNS_AAAA);
	dns_put16(at + 2, DNS_IN);
	q->len = (size_t)(at + 4 - q->packet);

	return netns_run_inside(netns, send_dns_query, q, NULL);
}

int why_query_dns_server(int netns, const struct ip_addr *server, const char *name, int family)
{
	return why_query_dns_port(netns, server, 53, name, family);
}

int why_query_dns_port(int netns, const struct ip_addr *server, uint16_t port, const char *name,
		       int family)
{
	struct probe_query q = { .server = server, .port = port };

	return query_name(netns, &q, name, family);
}

int why_query_network_dns_server(int netns, const struct network *net, const struct ip_addr *server,
				 const char *name)
{
	struct probe_query q = { .server = server, .port = 53 };

	tunnel_choose_dns_device(net, server, q.device);

	return query_name(netns, &q, name, AF_INET);
}

int why_query_own_name(int netns, const struct zone_entry *entry, struct ip_addr *ret_server)
{
	int family = AF_INET6;

	for (size_t i = 0; i < entry->n_addrs; i++)
		if (entry->addrs[i].family == AF_INET)
			family = AF_INET;
	(void)ip_parse(family == AF_INET ? NAMES_ADDRESS : NAMES_ADDRESS6, ret_server);

	return why_query_dns_server(netns, ret_server, entry->names[0], family);
}
