/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-conflicts - other programs on a published port or on the VXLAN port, and unpublished ports that are open */
#include <net/if.h>
#include <netinet/in.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/why/fix-text.h"
#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/firewall/ports/port-conflict.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/conflist.h"

/* The published ports of all attachments. */
struct published_port_list {
	struct doctor *doctor;
	struct port_mapping *list;
	const struct inventory_endpoint **owners; /* parallel to @list */
	size_t count;
};

static void clear_published_ports(struct published_port_list *p)
{
	free(p->list);
	free(p->owners);
}

/* A command that stops the port's other user, which gets no connections, or shows that process. */
static char *suggest_stopping_listener(const struct port_mapping *port, const struct listener *l)
{
	char name[PORT_PROXY_NAME_SIZE];

	port_proxy_get_podman_name(l->engine_proxy_pid, name);
	if (*name)
		return fix_format("podman stop {1}", name);
	if (socket_owner_is_program(l->engine_proxy_pid, "docker-proxy"))
		/* docker ps --filter publish matches container ports, not host ports. */
		return xasprintf("docker stop $(docker ps --format '{{.ID}} {{.Ports}}' | "
				 "sed -n 's|^\\([^ ]*\\) .*:%u->[0-9]*/%s.*|\\1|p')",
				 port->host_port, portmappings_proto_name(port->proto));

	return xasprintf("ss --listening --processes --numeric 'sport = :%u'", port->host_port);
}

/* A container whose ports heddle allocates gets a docker-proxy, too, once it is also on a bridge of Docker's. */
static bool is_own_docker_proxy(const struct cache_entry *entry, pid_t proxy)
{
	const struct ip_addr address = port_proxy_get_docker_address(proxy);
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FD int netns = -1;

	if (!ip_is_set(&address))
		return false;
	netns = cache_entry_open_netns(entry, NULL);
	if (netns < 0 || netns_nl_open(netns, NETLINK_ROUTE, &nl, NULL) < 0)
		return false;

	return route_is_local_address(nl, &address, NULL) > 0;
}

static bool report_port_conflict(const struct port_mapping *port, const struct listener *l,
				 void *data)
{
	const struct published_port_list *p = data;
	const struct inventory_endpoint *ep = p->owners[port - p->list];
	char owner[SOCKET_OWNER_STRLEN];
	AUTO_FREE char *fix = NULL;

	/* dockerd has bound the port for this container, so the listener is its own. */
	if (ep->cache_entry && cache_entry_has_ports_reserved(ep->cache_entry))
		return true;
	/* heddle-users forwards a port only while its user, and no other, listens on it. */
	if (ep->cache_entry && cache_entry_owner_uid(ep->cache_entry) != 0)
		return true;
	if (ep->cache_entry && l->engine_proxy_pid &&
	    is_own_docker_proxy(ep->cache_entry, l->engine_proxy_pid))
		return true;
	if (inventory_is_left_to_program(ep, port, &l->ip))
		return false;
	if (!l->engine_proxy_pid)
		(void)socket_owner_describe(l->inode, owner);
	else if (port_proxy_describe_container(l->engine_proxy_pid, ep->container_id, owner))
		return true;
	fix = suggest_stopping_listener(port, l);
	doctor_report(p->doctor, l->engine_proxy_pid ? CAUSE_PORT_OF_ENGINE : CAUSE_PORT_OF_PROGRAM,
		      fix, portmappings_proto_name(port->proto), cause_arg_int(port->host_port),
		      ep->display_name, ep->network, owner);

	return true;
}

int doctor_check_published_ports(struct doctor *d, struct err *e)
{
	AUTO(clear_published_ports) struct published_port_list p = { .doctor = d };
	struct publish all = { 0 };

	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		size_t n;
		AUTO_FREE struct port_mapping *ports =
			inventory_published_ports(d->inventory.endpoints[i], &n);

		p.list = xreallocarray(p.list, p.count + n + 1, sizeof(*p.list));
		p.owners = xreallocarray(p.owners, p.count + n + 1,
					 sizeof(struct inventory_endpoint *));
		for (size_t k = 0; k < n; k++, p.count++) {
			p.list[p.count] = ports[k];
			p.owners[p.count] = d->inventory.endpoints[i];
		}
	}
	all.ports = p.list;
	all.n_ports = p.count;

	if (p.count == 0)
		return 0;
	return for_each_shadowed_listener(&all, report_port_conflict, &p, e);
}

static bool report_vxlan_port_conflict(const struct port_mapping *port, const struct listener *l,
				       void *data)
{
	char owner[SOCKET_OWNER_STRLEN];
	AUTO_FREE char *fix = NULL;

	/* The kernel's own socket has no process, and ordinary VXLAN devices share it. */
	if (l->engine_proxy_pid)
		(void)port_proxy_describe_container(l->engine_proxy_pid, "", owner);
	else if (!socket_owner_describe(l->inode, owner))
		return false;
	fix = suggest_stopping_listener(port, l);
	doctor_report(data, CAUSE_VXLAN_PORT, fix, owner, cause_arg_int(port->host_port));

	return true;
}

/* Notes the devices on @port that have no VNI, as is the case in external mode. */
static void report_external_vxlan_devices(struct doctor *d, uint16_t port)
{
	AUTO(link_list_clear) struct link_list links = { 0 };

	(void)link_list_all(d->route_nl, &links, NULL);
	for (const struct link *link = links.list; link < links.list + links.count; link++)
		if (strcmp(link->kind, "vxlan") == 0 && link->flags & IFF_UP &&
		    link->vxlan.udp_port == port && link->vxlan.vni == 0)
			doctor_report(d, CAUSE_VXLAN_PORT_OF_DEVICE, link->name,
				      cause_arg_int(port));
}

int doctor_check_vxlan_port(struct doctor *d, uint16_t port, struct err *e)
{
	const struct port_mapping vxlan = { .proto = IPPROTO_UDP,
					    .host_port = port,
					    .host_ip.family = AF_INET };
	const struct publish all = { .ports = &vxlan, .n_ports = 1 };

	report_external_vxlan_devices(d, port);

	return for_each_shadowed_listener(&all, report_vxlan_port_conflict, d, e);
}
