/* SPDX-License-Identifier: GPL-2.0-or-later */
/* bridge-neighbours - see bridge-neighbours.h */
#include "ipam/bridge-neighbours.h"

#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include <linux/if.h>

#include "ipam/host-local.h"
#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/attach-record.h"
#include "lib/kernel/bridge.h"

constexpr uint32_t DEFAULT_VLAN = 1;

/* Return: the network of the port with @alias, owned by the caller; NULL if the alias is cut within it. */
static char *get_port_network(const char *alias)
{
	const char *description = owner_tag_description(alias);
	char *name = xstrndup(description, strcspn(description, " /"));
	struct owner owner;

	owner_init_network(&owner, name);
	if (owner_tag_matches_network(&owner, alias, strlen(alias)))
		return name;
	free(name);

	return nullptr;
}

static void delete_lease_index(const char *data_dir, const char *network)
{
	AUTO_FREE char *path = xasprintf("%s/%s/" LEASE_INDEX_NAME, data_dir, network);

	(void)unlink(path);
}

static bool is_in_ranges(const struct host_local_conf *conf, const struct ip_addr *ip)
{
	for (size_t i = 0; i < conf->n_sets; i++)
		if (range_set_find_by_ip(&conf->range_sets[i], ip))
			return true;

	return false;
}

/* A port whose VLAN cannot be read counts, since skipping an address is the smaller harm. */
static bool is_in_same_vlan(const struct ipam_bridge *bridge, const struct link *port)
{
	int pvid;

	if (!bridge->link->vlan_filtering)
		return true;
	pvid = bridge_vlan_get_pvid(bridge->nl, port->index, nullptr);

	return pvid < 0 || (uint32_t)pvid == (bridge->vlan ?: DEFAULT_VLAN);
}

/* Append the addresses of the container at @port that are in the ranges and the VLAN. */
static void add_port_addresses(const struct ipam_bridge *bridge, const struct host_local_conf *conf,
			       const struct link *port, const char *network,
			       struct bridge_neighbours *neighbours)
{
	AUTO(attach_record_clear) struct attach_record record = { 0 };
	AUTO_FREE char *holder = nullptr;

	if (!attach_record_read(port->alias, &record))
		return;
	holder = xasprintf("%s (%s)", record.container_id, record.ifname);
	for (size_t i = 0; i < record.n_ips; i++) {
		if (!is_in_ranges(conf, &record.ips[i]) || !is_in_same_vlan(bridge, port))
			continue;
		lease_list_append(&neighbours->ips, &neighbours->count, &record.ips[i], 1);
		strlist_add(&neighbours->holders, holder);
		strlist_add(&neighbours->networks, network);
	}
}

int bridge_neighbours_find(const char *network, const struct ipam_bridge *bridge,
			   const struct host_local_conf *conf, struct lease_index *index,
			   struct bridge_neighbours *ret, struct err *e)
{
	AUTO(link_list_clear) struct link_list ports = { 0 };
	/* A bridge has a carrier while it has a port.  On a LAN bridge, that says nothing. */
	const bool has_ports = bridge->link && !bridge->is_new &&
			       (bridge->link->flags & IFF_LOWER_UP);
	const bool is_first = index->n_records == 0;
	char ifname[IFNAMSIZ];
	struct owner own;
	int r = 0;

	if (has_ports && (index->may_share_bridge || (is_first && !bridge->foreign_name))) {
		owner_init_network(&own, network);
		r = bridge_list_ports(bridge->nl, bridge->link->index, &ports, e);
	}
	if (r < 0)
		return r;
	for (size_t i = 0; i < ports.count; i++) {
		const struct link *port = &ports.list[i];
		const size_t len = strlen(port->alias);
		AUTO_FREE char *other = nullptr;

		if (!owner_tag_to_ifname(port->alias, len, ifname) ||
		    owner_tag_matches_network(&own, port->alias, len))
			continue;
		other = get_port_network(port->alias);
		add_port_addresses(bridge, conf, port, other ?: "?", ret);
		if (is_first && other)
			delete_lease_index(conf->data_dir, other);
	}
	index->may_share_bridge = ret->count > 0;

	return 0;
}

void bridge_neighbours_clear(struct bridge_neighbours *neighbours)
{
	free(neighbours->ips);
	strlist_clear(&neighbours->holders);
	strlist_clear(&neighbours->networks);
	*neighbours = (struct bridge_neighbours){ 0 };
}

int bridge_neighbours_check_address(const struct bridge_neighbours *neighbours, const char *network,
				    const struct ip_addr *ip, struct err *e)
{
	char text[IP_STRLEN];
	int r;

	for (size_t i = 0; i < neighbours->count; i++) {
		const char *holder = neighbours->holders.items[i];

		if (!ip_equal(&neighbours->ips[i], ip))
			continue;
		r = err_cni(e, CNI_E_INTERNAL,
			    "requested address %s of network %s is in use on its bridge, by %s of "
			    "network %s",
			    ip_str(ip, text), network, holder, neighbours->networks.items[i]);
		r = err_advise(e, r, "; ", "ask for another");
		return err_set_reason_about(e, r, ERR_ADDRESS_LEASED, holder);
	}

	return 0;
}
