/* SPDX-License-Identifier: GPL-2.0-or-later */
/* publish-option - see publish-option.h */
#include "host/why/publish-option.h"

#include <netinet/in.h>
#include <string.h>

#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/port-mapping.h"
#include "lib/firewall/ports/dnat.h"

static bool is_loopback_address(const char *text)
{
	struct ip_addr ip;

	return ip_parse(text, &ip) == 0 && ip_is_loopback(&ip);
}

/* Return: the address or CIDR at which to publish; "" for all. */
static const char *choose_address(const struct why *w, const char *bound_to)
{
	if (!bound_to)
		bound_to = "";
	if (w->is_client_outside && is_loopback_address(bound_to))
		return "";
	if (*bound_to || !ip_is_loopback(&w->target_ip))
		return bound_to;

	/* Containers' ports are not forwarded at ::1. */
	return w->target_ip.family == AF_INET ? cause_arg_ip(&w->target_ip) : "127.0.0.1";
}

char *publish_format_value(const struct why *w, const char *bound_to, const char *container_port)
{
	const char *address = choose_address(w, bound_to);
	const bool is_ipv6 = strchr(address, ':');

	return xasprintf("%s%s%s%s%u:%s%s", is_ipv6 ? "[" : "", address, is_ipv6 ? "]" : "",
			 *address ? ":" : "", w->target_port, container_port,
			 w->proto == IPPROTO_UDP ? "/udp" : "");
}

const char *publish_format_address(const struct ip_addr *host_ip)
{
	return ip_is_set(host_ip) && !ip_is_unspecified(host_ip) ? cause_arg_ip(host_ip) : "";
}

const char *publish_describe_exposure(const struct why *w, const char *bound_to)
{
	if (!is_loopback_address(choose_address(w, bound_to)))
		return ", which opens the port to other machines";

	return bound_to && !*bound_to ? ", which other machines cannot reach" : "";
}

bool publish_blame(struct why *w, enum cause cause, const char *container, const char *detail,
		   const char *bound_to, const char *container_port)
{
	AUTO_FREE char *value = publish_format_value(w, bound_to, container_port);

	return why_blame(w, cause, container, detail, value,
			 publish_describe_exposure(w, bound_to));
}

bool publish_blame_other_mapping(struct why *w, const char *container,
				 const struct port_mapping *mapping, const char *public_address)
{
	const char *port = cause_arg_int(mapping->container_port);
	const char *address = cause_arg_ip(&mapping->host_ip);

	if (mapping->proto != w->proto)
		return publish_blame(w, CAUSE_PORT_OTHER_PROTO, container,
				     portmappings_proto_name(mapping->proto),
				     publish_format_address(&mapping->host_ip), port);
	/* Only another machine needs more than the port has now. */
	if (w->is_client_outside)
		return publish_blame(w, CAUSE_PORT_OTHER_ADDRESS, container, address,
				     public_address, port);
	if (w->client.is_container && ip_is_loopback(&mapping->host_ip))
		return why_blame(w, CAUSE_PORT_AT_LOOPBACK, container, address, port);

	return why_blame(w, CAUSE_PORT_AT_ADDRESS, container, address,
			 cause_arg_target(&mapping->host_ip));
}
