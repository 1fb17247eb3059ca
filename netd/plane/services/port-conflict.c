/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * port-conflict - conflicts between services' published ports and local owners of the same port
 *
 * A port that a local container publishes is translated before services' ports. A local listener
 * keeps its traffic if the set `taken` or `taken_local` has the port; packets from outside must
 * also match its socket.
 *
 * Listeners of unprivileged users are ignored, or any user could steal a service's clients.
 */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/ports/port-conflict.h"
#include "lib/firewall/ports/unprivileged-listener.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "netd/plane/services/private.h"

/* ---- listeners ---------------------------------------------------------------------------- */

struct listener_scan {
	struct load_balancer *lb;
	struct element_list host_listeners;
};

static bool exempt_port_with_host_listener(const struct port_mapping *port,
					   const struct listener *l, void *data)
{
	struct listener_scan *scan = data;

	/* A socket that is only bound may be a client's, and Podman's DNAT precedes the service's anyway. */
	if (l->is_bound_not_listening || listener_is_unprivileged(l))
		return false;
	lb_add_desired_nft_element(&scan->lb->elements, &scan->host_listeners,
				   l->is_loopback ? MAP_TAKEN_LOCAL : MAP_TAKEN, port->proto,
				   port->host_port);

	/* After a loopback listener keep scanning: another may listen on all addresses. */
	return !l->is_loopback;
}

/* The published ports, once for each family. The caller frees *@ret. Return: their number. */
static size_t list_published_ports(const struct load_balancer *lb, struct port_mapping **ret)
{
	const struct hash_node *node = NULL;
	size_t n = 0, capacity = 0;

	while ((node = hash_table_iterate(&lb->services, node))) {
		const struct kernel_service *s =
			HASH_ENTRY(const struct kernel_service, node, node);

		for (size_t k = 0; k < s->n_ports; k++)
			for (int v6 = 0; v6 < 2; v6++) {
				*ret = array_grow(*ret, n, &capacity, sizeof(**ret));
				(*ret)[n++] = (struct port_mapping){
					.proto = s->ports[k].proto,
					.host_port = s->ports[k].published_port,
					.host_ip.family = v6 ? AF_INET6 : AF_INET,
				};
			}
	}

	return n;
}

int lb_scan_host_listeners(struct load_balancer *lb, struct err *e)
{
	AUTO_FREE struct port_mapping *ports = NULL;
	struct listener_scan scan = { .lb = lb };
	struct publish p = { 0 };
	int r = 0;

	p.n_ports = list_published_ports(lb, &ports);
	p.ports = ports;
	if (p.n_ports)
		r = for_each_shadowed_listener(&p, exempt_port_with_host_listener, &scan, e);
	/* An incomplete scan must not give a listener's port to a service. */
	if (r < 0) {
		element_list_unref_all(&lb->elements, &scan.host_listeners);
		return r;
	}
	element_list_unref_all(&lb->elements, &lb->host_listeners);
	lb->host_listeners = scan.host_listeners;

	return 0;
}

/* ---- port owners ----------------------------------------------------------- */

static bool describe_listening_process(const struct port_mapping *, const struct listener *l,
				       void *data)
{
	char *ret = data, text[SOCKET_OWNER_STRLEN];

	/* A loopback listener leaves the port to the service on all external addresses. */
	if (l->is_loopback || listener_is_unprivileged(l))
		return false;
	if (l->engine_proxy_pid)
		(void)port_proxy_describe_container(l->engine_proxy_pid, "", text);
	snprintf(ret, LB_HOLDER_STRLEN, "%s",
		 l->engine_proxy_pid ? text : "a program of this host");

	return true;
}

int lb_find_host_port_owner(struct load_balancer *lb, uint8_t proto, uint16_t port,
			    char ret[LB_HOLDER_STRLEN], struct err *e)
{
	static const struct nft_set *const maps[] = { &ruleset_port4, &ruleset_port6 };
	const struct port_mapping ports[] = {
		{ .proto = proto, .host_port = port, .host_ip.family = AF_INET },
		{ .proto = proto, .host_port = port, .host_ip.family = AF_INET6 },
	};
	const struct publish p = { .ports = ports, .n_ports = ARRAY_SIZE(ports) };
	const struct nft_value key = nft_build_key(&ruleset_port4, proto, port);
	struct nft_elem elem;
	int r;

	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		r = nft_get_elem(lb->nft, maps[i], &key, &elem, e);
		if (r == 0)
			continue;
		if (r > 0)
			snprintf(ret, LB_HOLDER_STRLEN, "container %s",
				 owner_tag_description(elem.comment));
		return r;
	}
	*ret = '\0';
	r = for_each_shadowed_listener(&p, describe_listening_process, ret, e);

	return r < 0 ? r : *ret != '\0';
}
