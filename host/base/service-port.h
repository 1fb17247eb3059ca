/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-port - a published port of a service, as netd's service.list reports it */
#ifndef HOST_SERVICE_PORT_H
#define HOST_SERVICE_PORT_H

#include <jansson.h>

#include "lib/base/ip.h"
#include "lib/base/json.h"

/* Whether @port is published at the host's address @ip.  Its "hostIP" is an address or a CIDR. */
static inline bool service_port_covers_address(const json_t *port, const struct ip_addr *ip)
{
	const char *text = json_text_or(port, "hostIP", NULL);
	struct ip_net net;

	if (!text)
		return true;
	if (ip_parse(text, &net.addr) == 0)
		return ip_equal(&net.addr, ip);

	return ip_net_parse(text, &net) == 0 && ip_net_contains(&net, ip);
}

#endif
