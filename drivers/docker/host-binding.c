/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-binding - see host-binding.h */
#include "drivers/docker/host-binding.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "host/attachments/published-ports.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "lib/base/port-mapping.h"
#include "lib/docker/dockerd-store.h"
#include "lib/network/driver-options.h"
#include "lib/network/network.h"

#define HOST_BINDING "com.docker.network.bridge.host_binding_ipv4"

/* Return: unset for all addresses.  To Docker, :: means only those of IPv6. */
static struct ip_addr parse_binding(const char *text)
{
	struct ip_addr ip;

	if (ip_parse(text, &ip) < 0 || (ip.family == AF_INET && ip_is_unspecified(&ip)))
		return (struct ip_addr){ 0 };
	return ip;
}

/* Return: unset if @net has its own. */
static struct ip_addr get_address_of_dockerd(const struct network *net)
{
	const struct ip_addr own = driver_options_get(net).default_host_ip;
	AUTO_FREE char *text = NULL;

	if (ip_is_set(&own))
		return (struct ip_addr){ 0 };
	/* dockerd also reads UTF-16.  The address is unknown then, so open the ports to nobody else. */
	if (dockerd_process_get_bridge_default(HOST_BINDING, &text, NULL) < 0 &&
	    dockerd_process_config_has_word("host_binding_ipv4"))
		return parse_binding("127.0.0.1");

	return parse_binding(text ?: "");
}

struct ip_addr host_binding_get_address(const struct network *net)
{
	const struct ip_addr own = driver_options_get(net).default_host_ip;

	if (ip_is_set(&own))
		return own;
	return get_address_of_dockerd(net);
}

void host_binding_apply_to_ports(const struct network *net, struct port_spec *ports, size_t n)
{
	const struct ip_addr address = get_address_of_dockerd(net);

	for (struct port_spec *p = ports; p < ports + n; p++)
		if (!ip_is_set(&p->host_ip))
			p->host_ip = address;
}

static const struct port_spec *find_port_without_address(const struct port_spec *ports, size_t n)
{
	for (const struct port_spec *p = ports; p < ports + n; p++)
		if (!ip_is_set(&p->host_ip))
			return p;

	return NULL;
}

/* dockerd's reservations do not tell "-p 80:80" from "-p 0.0.0.0:81:80". */
static bool mixes_default_and_wildcard(const struct port_spec *ports, size_t n)
{
	for (const struct port_spec *p = ports; p < ports + n; p++) {
		if (!ip_is_set(&p->host_ip) || !ip_is_unspecified(&p->host_ip))
			continue;
		for (const struct port_spec *q = ports; q < ports + n; q++)
			if (!ip_is_set(&q->host_ip) && q->container_port == p->container_port)
				return true;
	}

	return false;
}

bool host_binding_forbids_spare(const struct network *net, const struct port_spec *ports, size_t n)
{
	const struct ip_addr address = get_address_of_dockerd(net);
	AUTO(engine_network_list_freep) struct engine_network_list *networks = NULL;

	if (!ip_is_set(&address) || !find_port_without_address(ports, n))
		return false;
	if (mixes_default_and_wildcard(ports, n))
		return true;
	networks = dockerd_store_read_networks();
	engine_network_foreach(networks, network) {
		const struct ip_addr has = parse_binding(json_text(network->options, HOST_BINDING));

		if (strcmp(network->name, DOCKER_GWBRIDGE) == 0 && ip_is_set(&has) &&
		    !ip_equal(&has, &address))
			return true;
	}

	return false;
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
	const struct ip_addr address = driver_options_get(net).default_host_ip;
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

/* Whether @mapping was made for one of @ports that has no address of its own. */
static bool has_unbound_request(const struct port_mapping *mapping, const struct port_spec *ports,
				size_t n)
{
	for (const struct port_spec *p = ports; p < ports + n; p++)
		if (!ip_is_set(&p->host_ip) && p->container_port == mapping->container_port &&
		    p->proto == mapping->proto &&
		    (p->host_port == 0 || (mapping->host_port >= p->host_port &&
					   mapping->host_port <= p->last_host_port)))
			return true;

	return false;
}

void host_binding_rebind_mappings(json_t *mappings, const struct ip_addr *old_default_host_ip,
				  const struct network *net, const struct port_spec *ports,
				  size_t n)
{
	const struct ip_addr to = host_binding_get_address(net);

	for (size_t i = 0; i < json_array_size(mappings); i++) {
		const struct jnode entry = jn_root(json_array_get(mappings, i));
		struct port_mapping mapping;

		if (port_mapping_from_json(&entry, &mapping, NULL) < 0 ||
		    !has_unbound_request(&mapping, ports, n) ||
		    !ip_equal(&mapping.host_ip, old_default_host_ip) ||
		    has_socket_at(to, mapping.proto, mapping.host_port))
			continue;
		mapping.host_ip = to;
		json_array_set_new(mappings, i, port_mapping_to_json(&mapping));
	}
}
