/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-socket - the parent's connections to containers; see ports.h
 *
 * If the client closes first, the relay's socket stays in TIME_WAIT for a minute, and connect() does not choose
 * its port again.  So 470 short connections a second from one address use up the default range.  A socket that
 * is bound to a port may replace a TIME_WAIT, if both have SO_REUSEADDR.
 *
 * But a bound port is lost to connect() in all of the host's programs.  So the relay binds only when it has to,
 * as few different ports as it can, and none in the lower half of the range.  The client has no say in the choice.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>

#include "lib/base/cleanup.h"
#include "lib/base/decimal.h"
#include "lib/base/ip.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/sysctl.h"
#include "libexec/ports/ports.h"

constexpr size_t BIND_TRIES = 64;

/* @port: 0 lets connect() choose.  @as_client: is cleared if the client's address cannot be used at all. */
static int connect_from_port(const struct flow_id *id, uint16_t port, bool *as_client)
{
	const sa_family_t family = id->container_addr.any.sa_family;
	const union address any = { .ip6 = { family, htons(port) } };
	const int type = id->proto == IPPROTO_TCP ? SOCK_STREAM : SOCK_DGRAM, on = 1;
	AUTO_FD int fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int priority, r = 0;

	if (fd < 0)
		return -errno;
	if (type == SOCK_DGRAM)
		relay_sockets_enlarge_flow_buffer(fd);
	else
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (*as_client)
		r = client_address_bind(fd, &id->client, port);
	else if (port != 0 && bind(fd, &any.any, address_size(&any)) < 0)
		r = -errno;
	if (r < 0 && port != 0)
		return r;
	*as_client &= r == 0;
	priority = *as_client ? RULESET_RELAY_AS_CLIENT : RULESET_RELAY_FROM_OUTSIDE;
	if ((is_from_outside(id) &&
	     setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority)) < 0) ||
	    (connect(fd, &id->container_addr.any, address_size(&id->container_addr)) < 0 &&
	     errno != EINPROGRESS))
		return -errno;

	return MOVE_FD(fd);
}

/* Parse the next range of a sysctl, "A", "A-B" or "A<tab>B", and the comma after it. */
static bool scan_port_range(const char **at, int64_t *first, int64_t *last)
{
	*first = *last = decimal_scan(at, 0, UINT16_MAX);
	if (**at == '-' || **at == '\t') {
		++*at;
		*last = decimal_scan(at, 0, UINT16_MAX);
	}
	*at += **at == ',';

	return *first >= 0 && *last >= *first;
}

static bool is_port_listed(const char *list, uint16_t port)
{
	int64_t first, last;

	while (scan_port_range(&list, &first, &last))
		if (port >= first && port <= last)
			return true;

	return false;
}

/* Try random ports from the end of the range, from twice as many each time. */
static int connect_over_time_wait(const struct flow_id *id, bool as_client)
{
	AUTO_FREE char *range = nullptr;
	AUTO_FREE char *reserved = nullptr;
	uint16_t random[BIND_TRIES];
	int64_t first, last, n_ports = 8;

	if (netsysctl_read("net/ipv4/ip_local_port_range", &range, nullptr) < 0 ||
	    netsysctl_read("net/ipv4/ip_local_reserved_ports", &reserved, nullptr) < 0 ||
	    !scan_port_range(&(const char *){ range }, &first, &last) ||
	    getrandom(random, sizeof(random), GRND_NONBLOCK) != sizeof(random))
		return -EADDRNOTAVAIL;
	for (size_t i = 0; i < BIND_TRIES; i++) {
		uint16_t port;
		int fd;

		n_ports = MIN(2 * n_ports, (last - first) / 2 + 1);
		port = (uint16_t)(last - random[i] % n_ports);
		if (is_port_listed(reserved, port))
			continue;
		fd = connect_from_port(id, port, &as_client);
		if (fd != -EADDRNOTAVAIL && fd != -EADDRINUSE)
			return fd;
	}

	return -EADDRNOTAVAIL;
}

int container_socket_connect(const struct flow_id *id, bool as_client)
{
	const int fd = connect_from_port(id, 0, &as_client);

	if (fd == -EADDRNOTAVAIL && id->proto == IPPROTO_TCP)
		return connect_over_time_wait(id, as_client);
	return fd;
}
