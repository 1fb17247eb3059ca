/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-binding - see host-binding.h */
#include "drivers/docker/host-binding.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "host/attachments/published-ports.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

struct ip_addr host_binding_get_address(const struct network *net)
{
	return driver_options_get(net).default_host_ip;
}

/* @ip: unset for any IPv4 address.  With SO_REUSEADDR, closed TCP connections do not count. */
static bool has_socket_at(struct ip_addr ip, uint8_t proto, uint16_t port)
{
	const int type = proto == IPPROTO_UDP ? SOCK_DGRAM : SOCK_STREAM, on = 1;
	struct sockaddr_storage addr;
	AUTO_FD int fd = -1;
	socklen_t len;

	ip.family = ip.family ?: AF_INET;
	len = ip_to_sockaddr(&ip, port, &addr);
	fd = socket(ip.family, type | SOCK_CLOEXEC, proto);
	if (fd < 0)
		return false;
	if (proto == IPPROTO_TCP)
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));

	return bind(fd, (struct sockaddr *)&addr, len) < 0 && errno == EADDRINUSE;
}

bool host_binding_needs_direct_ports(const struct network *net, const struct port_spec *ports,
				     size_t n)
{
	const struct ip_addr address = host_binding_get_address(net);
	bool needs = false;

	if (!ip_is_set(&address) || ip_is_unspecified(&address) ||
	    network_pairs_get(&net->options, "ports"))
		return false;
	for (const struct port_spec *p = ports; p < ports + n; p++) {
		if (port_spec_needs_host_port(p))
			continue;
		if (has_socket_at(ip_is_set(&p->host_ip) ? p->host_ip : address, p->proto,
				  p->host_port))
			return false;
		needs |= !ip_is_set(&p->host_ip);
	}

	return needs;
}

/* Return: the port without an address of its own that @mapping was made for, or NULL. */
static const struct port_spec *find_unbound_port(const json_t *mapping,
						 const struct port_spec *ports, size_t n)
{
	const json_int_t host_port = json_integer_value(json_object_get(mapping, "hostPort"));
	const json_int_t port = json_integer_value(json_object_get(mapping, "containerPort"));

	for (const struct port_spec *p = ports; p < ports + n; p++)
		if (!ip_is_set(&p->host_ip) && p->container_port == port &&
		    strcmp(json_text(mapping, "protocol"), portmappings_proto_name(p->proto)) ==
			    0 &&
		    (p->host_port == 0 ||
		     (host_port >= p->host_port && host_port <= p->last_host_port)))
			return p;

	return NULL;
}

void host_binding_rebind_mappings(json_t *mappings, const struct ip_addr *old_default_host_ip,
				  const struct network *net, const struct port_spec *ports,
				  size_t n)
{
	const struct ip_addr to = host_binding_get_address(net);
	char from_text[IP_STRLEN] = "", text[IP_STRLEN];
	json_t *mapping;
	size_t i;

	if (ip_is_set(old_default_host_ip))
		(void)ip_str(old_default_host_ip, from_text);
	json_array_foreach(mappings, i, mapping) {
		const struct port_spec *p = find_unbound_port(mapping, ports, n);
		const json_int_t port = json_integer_value(json_object_get(mapping, "hostPort"));

		if (!p || strcmp(json_text(mapping, "hostIP"), from_text) != 0 ||
		    has_socket_at(to, p->proto, (uint16_t)port))
			continue;
		if (ip_is_set(&to))
			json_object_set_new(mapping, "hostIP", json_string(ip_str(&to, text)));
		else
			json_object_del(mapping, "hostIP");
	}
}
