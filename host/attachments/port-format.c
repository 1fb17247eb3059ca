/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-format - format port mappings as Docker lists them; see published-ports.h */
#include "host/attachments/published-ports.h"

#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/base/ip.h"
#include "lib/base/json-reader.h"
#include "lib/base/port-mapping.h"

/* Returns the protocol of a valid @entry in the runtime's own spelling, such as "UDP". */
static const char *get_protocol_as_written(const struct jnode *entry)
{
	struct jnode node;

	if (jn_get(entry, "protocol", &node) && json_string_length(node.json) > 0)
		return json_string_value(node.json);
	return "tcp";
}

static bool extends_port_range(const struct port_mapping *range, const struct port_mapping *next)
{
	const int length = range->n_following_ports + 1;

	return next->host_port == range->host_port + length &&
	       next->container_port == range->container_port + length &&
	       next->proto == range->proto && ip_equal(&next->host_ip, &range->host_ip);
}

/* "8080", or "8080-8089".  Return: @buf. */
static const char *format_port_range(uint16_t first, uint16_t n_following, char buf[24])
{
	if (n_following == 0)
		snprintf(buf, 24, "%d", first);
	else
		snprintf(buf, 24, "%d-%d", first, first + n_following);

	return buf;
}

static json_t *format_port_mapping(const struct port_mapping *port, const char *protocol)
{
	char address[IP_STRLEN + 4] = "", ip[IP_STRLEN], host[24], container[24];

	if (ip_is_set(&port->host_ip))
		snprintf(address, sizeof(address),
			 port->host_ip.family == AF_INET6 ? "[%s]:" : "%s:",
			 ip_str(&port->host_ip, ip));

	return json_sprintf("%s%s->%s/%s", address,
			    format_port_range(port->host_port, port->n_following_ports, host),
			    format_port_range(port->container_port, port->n_following_ports,
					      container),
			    protocol);
}

json_t *port_mappings_format(const json_t *mappings)
{
	json_t *texts = json_array();
	struct port_mapping range = { 0 };
	const char *protocol = NULL; /* of @range; NULL before the first one */

	for (size_t i = 0; i < json_array_size(mappings); i++) {
		const struct jnode entry = jn_root(json_array_get(mappings, i));
		struct port_mapping next;

		if (port_mapping_from_json(&entry, &next, NULL) < 0)
			continue;
		/* The list shows an entry's first port, and no wildcard address. */
		next.n_following_ports = 0;
		if (ip_is_unspecified(&next.host_ip))
			next.host_ip = (struct ip_addr){ 0 };
		if (extends_port_range(&range, &next)) {
			range.n_following_ports++;
			continue;
		}
		if (protocol)
			json_array_append_new(texts, format_port_mapping(&range, protocol));
		range = next;
		protocol = get_protocol_as_written(&entry);
	}
	if (protocol)
		json_array_append_new(texts, format_port_mapping(&range, protocol));

	return texts;
}
