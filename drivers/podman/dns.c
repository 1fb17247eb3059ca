/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dns - see dns.h. */
#include "drivers/podman/dns.h"

#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/kernel/netns.h"
#include "lib/names/per-network-server-address.h"
#include "lib/names/zone-file.h"

static bool read_dns_server_address(const json_t *servers, size_t i, struct ip_addr *ret)
{
	const char *text = json_string_value(json_array_get(servers, i));

	return text && ip_parse(text, ret) == 0 && dns_is_server_address(ret);
}

int dns_add_network_server(const char *network, const char *netns, json_t *status, struct err *e)
{
	json_t *servers = json_object_get(status, "dns_server_ips");
	json_t *interface = json_object_iter(json_object_get(status, "interfaces"));
	struct block_request rq = { .network = network, .ifname = json_object_iter_key(interface) };
	struct block_servers assigned;
	struct ip_addr ip;
	AUTO_FD int fd = -1;
	size_t n = 0;
	int r;

	for (; read_dns_server_address(servers, n, &ip); n++) {
		if (is_per_network_dns_address(&ip))
			return 0;
		rq.family = ip.family;
	}
	if (n == 0)
		return 0;
	rq.netns = fd = netns_open(netns, e);
	if (fd < 0)
		return fd;
	r = per_network_dns_assign(&rq, &assigned, e);
	if (r < 0)
		return r;
	while (n-- > 0)
		(void)json_array_remove(servers, 0);
	for (size_t i = 0; i < assigned.count; i++)
		(void)json_array_insert_new(servers, i, ip_json(&assigned.list[i]));

	return 0;
}
