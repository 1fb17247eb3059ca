/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * third-party - checks of other programs: Docker, firewalld, listeners on published ports,
 * and heddle's Kubernetes agent
 */
#include <net/if.h>
#include <netinet/in.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/rtnetlink.h>
#include <stdlib.h>
#include <string.h>

#include "cli/doctor/ask-engines.h"
#include "cli/doctor/doctor.h"
#include "host/gc/stale-host-state.h"
#include "host/why/docker-host-state.h"
#include "host/why/fix-text.h"
#include "host/why/read-file-run-command.h"
#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/memory.h"
#include "lib/base/subprocess.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/pod-registry.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-network.h"
#include "lib/firewall/ports/port-conflict.h"
#include "lib/firewall/nft/nft.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/coexist/firewalld.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/host-settings.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/kernel/sysctl.h"
#include "lib/network/conflist.h"

/* ---- docker_gwbridge ------------------------------------------------------------------------------- */

/*
 * dockerd reserves the ports of containers on heddle's networks there, unless ports=heddle is set.
 * Return: 1 if it has containers, even with their interfaces down; 0; or a negative errno.
 */
static int find_active_gwbridge(struct doctor *d, struct link *ret, struct err *e)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	int r = link_find(d->route_nl, DOCKER_GWBRIDGE, ret, e);

	if (r <= 0)
		return r;
	r = link_list_all(d->route_nl, &links, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < links.count; i++)
		if (links.list[i].master == ret->index)
			return 1;

	return 0;
}

/* Whether docker0 or one of the bridges br-… has a port. */
static bool has_container_on_docker_bridge(struct doctor *d)
{
	AUTO(link_list_clear) struct link_list links = { 0 };
	char name[IFNAMSIZ];

	(void)link_list_all(d->route_nl, &links, NULL);
	for (const struct link *l = links.list; l < links.list + links.count; l++)
		if (strcmp(l->kind, "veth") == 0 && !is_heddle_ifname(l->name) && l->master &&
		    if_indextoname((unsigned int)l->master, name) &&
		    (strcmp(name, DOCKER_DEFAULT_BRIDGE) == 0 || engine_bridge_is_hashed(name)))
			return true;

	return false;
}

/* What the iptables backend needed, and the nftables backend does not use.  @tool: iptables or ip6tables */
static void check_iptables_leftovers(struct doctor *d, const char *tool)
{
	AUTO_FREE char *rules = why_run_command((const char *const[]){ tool, "-w", "-S", NULL });
	bool drops = false, accepts = false, has_user_rules = false, jumps = false;
	char *rest = rules;

	for (const char *line; (line = strsep(&rest, "\n"));) {
		drops |= strcmp(line, "-P FORWARD DROP") == 0;
		/* The administrator may have accepted Docker's bridges. */
		accepts |= strstr(line, "-j ACCEPT") && !strstr(line, "-m mark") &&
			   strncmp(line, "-A INPUT ", 9) != 0 &&
			   strncmp(line, "-A OUTPUT ", 10) != 0;
		has_user_rules |= strncmp(line, "-A DOCKER-USER ", 15) == 0 &&
				  strcmp(line + 15, "-j RETURN") != 0;
		jumps |= strstr(line, "-j DOCKER-USER") != NULL;
	}
	if (drops && !accepts && has_container_on_docker_bridge(d))
		doctor_report(d, CAUSE_DOCKER_POLICY_LEFT, tool);
	if (has_user_rules && !jumps)
		doctor_report(d, CAUSE_DOCKER_USER_UNUSED, tool);
}

/* Docker masquerades for docker_gwbridge, and writes its rules only at startup. */
int doctor_check_docker_rules(struct doctor *d, struct err *e)
{
	struct link bridge;
	const int r = find_active_gwbridge(d, &bridge, e);

	if (r > 0 && docker_rules_are_flushed())
		doctor_report(d, CAUSE_DOCKER_FLUSHED);
	if (docker_has_nftables_backend(NFPROTO_IPV4))
		check_iptables_leftovers(d, "iptables");
	if (docker_has_nftables_backend(NFPROTO_IPV6) &&
	    sysctl_equals("1", "net/ipv6/conf/all/forwarding"))
		check_iptables_leftovers(d, "ip6tables");

	return r < 0 ? r : 0;
}

/*
 * Whether a container of Docker on that network has its default route there
 * (drivers/docker/endpoint.c).
 */
static bool network_routes_via_gwbridge(const struct network *net)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };

	docker_endpoint_list_load(&all);
	for (size_t i = 0; i < all.count; i++)
		if (docker_endpoint_uses_gwbridge(all.items[i], net->internal) &&
		    strcmp(all.items[i]->network, net->name) == 0)
			return true;

	return false;
}

/*
 * dockerd makes the bridge without IPv6.  `heddle install --engine docker --ipv6` makes it with
 * IPv6, and `docker network prune` removes it while it has no container.
 */
int doctor_check_docker_ipv6(struct doctor *d, struct err *e)
{
	AUTO(addr_list_clear) struct addr_list addrs = { 0 };
	AUTO(route_list_clear) struct route_list routes = { 0 };
	bool bridge_has_ipv6 = false, host_has_ipv6 = false;
	struct link bridge;
	int r = find_active_gwbridge(d, &bridge, e);

	if (r <= 0)
		return r;
	r = addr_list_all(d->route_nl, bridge.index, &addrs, e);
	if (r < 0)
		return r;
	r = route_list_all(d->route_nl, AF_INET6, &routes, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < addrs.count; i++)
		bridge_has_ipv6 |= addrs.list[i].net.addr.family == AF_INET6 &&
				   addrs.list[i].scope == RT_SCOPE_UNIVERSE;
	for (size_t i = 0; i < routes.count; i++)
		host_has_ipv6 |= routes.list[i].dst.len == 0;
	for (size_t i = 0; !bridge_has_ipv6 && host_has_ipv6 && i < d->store.n_networks; i++)
		if (d->store.networks[i].ipv6 && network_routes_via_gwbridge(&d->store.networks[i]))
			doctor_report(d, CAUSE_DOCKER_IPV6, d->store.networks[i].name);

	return 0;
}

/* ---- services of Docker's swarm ---------------------------------------------------------------------- */

/* Whether dockerd's list @entries has a network that heddle has registered as @name. */
static bool has_mirror(const struct engine_network_list *entries, const char *name)
{
	engine_network_foreach(entries, entry)
		if (strcmp(entry->name, name) == 0 && entry->has_mirror_label)
			return true;

	return false;
}

/* A manager knows all networks of its swarm. */
static void check_swarm_plugin_unneeded(struct doctor *d, const struct engine_network_list *entries)
{
	const char *first = NULL;

	engine_network_foreach(entries, entry)
		if (entry->driver_kind == DRIVER_HEDDLE_SWARM &&
		    (!first || strcmp(entry->name, first) < 0))
			first = entry->name;
	if (first)
		doctor_report(d, CAUSE_SWARM_MISSING, first);
}

/*
 * They need the plugin heddle:swarm, and in Docker a network heddle-NAME for each network of the
 * cluster (host/networks/engine-sync.c).  A host whose Docker does not use heddle's networks for
 * services has neither, and needs neither.
 */
int doctor_check_docker_swarm(struct doctor *d, struct err *)
{
	AUTO(engine_network_list_freep) struct engine_network_list *entries = NULL;
	enum engine_plugin_state plugin = ENGINE_PLUGIN_MISSING;
	bool has_overlay = false;

	for (size_t i = 0; i < d->store.n_networks; i++)
		has_overlay |= d->store.networks[i].scope == NETWORK_SWARM;
	if (!has_overlay || !doctor_has_answer(d, ENGINE_DOCKER,
					       engine_inspect_docker_plugin(SWARM_PLUGIN, &plugin)))
		return 0;
	if (plugin == ENGINE_PLUGIN_DISABLED) {
		doctor_report(d, CAUSE_SWARM_DISABLED);
		return 0;
	}
	entries = doctor_list_docker_networks(d);
	if (plugin == ENGINE_PLUGIN_MISSING) {
		check_swarm_plugin_unneeded(d, entries);
		return 0;
	}
	for (size_t i = 0; entries && i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		AUTO_FREE char *name = xasprintf(SWARM_CONFIG_PREFIX "%s", net->name);

		if (net->scope == NETWORK_SWARM && !has_mirror(entries, name))
			doctor_report(d, CAUSE_SWARM_NETWORK, net->name, name);
	}

	return 0;
}

/* ---- host ports that others use beside a container of ours, or beside netd ----------------------------- */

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

	/* Earlier releases took the mode routed for Docker's nat-unprotected. */
	for (size_t i = 0; i < d->store.n_networks; i++) {
		const struct network *net = &d->store.networks[i];
		const struct firewall_conf firewall = conflist_get_firewall(net->conflist);

		for (size_t k = 0; k < net->options.count; k++)
			if (strcmp(net->options.items[k].value, "routed") == 0 &&
			    net->conflist_path && firewall.opens_unpublished_ports)
				doctor_report(d,
					      net->origin == NETWORK_PODMAN
						      ? CAUSE_PODMAN_PORTS_OPEN
						      : CAUSE_PORTS_OPEN,
					      net->name, net->conflist_path);
	}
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

/* ---- firewalld ------------------------------------------------------------------------------------------ */

/*
 * Checks that firewalld has a zone for the bridges "hb-…". The plugins can add their containers'
 * addresses to a zone as sources, but Docker's containers and those of other hosts depend on the
 * zone that `make install` adds.
 */
int doctor_check_firewalld(struct doctor *d, struct err *e)
{
	static const char *const argv[] = { "firewall-cmd", "--get-zone-of-interface=hb-+", NULL };
	const int no_zone_status = 2; /* its exit status for an interface without a zone */
	AUTO(subprocess_result_clear) struct subprocess_result result = { 0 };
	bool has_overlay = false;
	int r = firewalld_has_rules(d->nft, e);

	for (size_t i = 0; i < d->store.n_networks; i++)
		has_overlay |= d->store.networks[i].scope == NETWORK_SWARM;
	if (r <= 0 || !has_overlay)
		return r;
	r = subprocess_run(argv, "", &result, e);
	if (r == -ENOENT)
		doctor_skip_check(d, "firewall-cmd is not installed");
	else if (r == 0 && result.status != 0 && result.status != no_zone_status)
		doctor_skip_check(d, "firewall-cmd cannot list firewalld's zones");
	/* A start or a reload reads the zone, if it is installed. */
	if (r == 0 && result.status == no_zone_status)
		doctor_report(d,
			      access("/usr/lib/firewalld/zones/heddle.xml", F_OK) == 0 ||
					      access("/etc/firewalld/zones/heddle.xml", F_OK) == 0
				      ? CAUSE_ZONE_NOT_LOADED
				      : CAUSE_ZONE_MISSING);

	return r == -ENOENT ? 0 : r;
}

/* ---- NetworkPolicies on a node of Kubernetes ------------------------------------------------------------- */

int doctor_check_network_policies(struct doctor *d, struct err *)
{
	AUTO(netd_closep) struct netd *agent = NULL;
	int r;

	if (policy_table_is_wanted(&d->store)) {
		r = netd_connect(POLICY_SOCKET, &agent, NULL);
		if (r < 0)
			doctor_report(d, CAUSE_NO_AGENT, strerror(-r));
	}

	return 0;
}
