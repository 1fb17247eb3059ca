/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint-lookup - look up a network's attachments in the inventory, and what lists show of them */
#include "host/inventory/inventory.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/strlist.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/firewall/ruleset/ruleset.h"

/* Sorts by network first. */
static int compare_endpoint_names(const void *a, const void *b)
{
	const struct inventory_endpoint *x = *(struct inventory_endpoint *const *)a;
	const struct inventory_endpoint *y = *(struct inventory_endpoint *const *)b;
	int r = natural_cmp(x->network, y->network);

	if (r == 0)
		r = strcmp(x->network, y->network);
	if (r == 0)
		r = natural_cmp(x->display_name, y->display_name);
	if (r == 0)
		r = natural_cmp(x->ifname, y->ifname);

	return r != 0 ? r : strcmp(x->owner_tag_key, y->owner_tag_key);
}

void inventory_sort_endpoints(struct attachment_inventory *inv)
{
	if (inv->n_endpoints > 0)
		qsort(inv->endpoints, inv->n_endpoints, sizeof(struct inventory_endpoint *),
		      compare_endpoint_names);
}

struct inventory_endpoint *const *
inventory_network_endpoints(const struct attachment_inventory *inv, const char *network, size_t *n)
{
	size_t from = 0, to = inv->n_endpoints;

	/* Binary search for the network's first endpoint; see compare_endpoint_names(). */
	while (from < to) {
		const size_t middle = from + (to - from) / 2;
		int r = natural_cmp(inv->endpoints[middle]->network, network);

		if (r == 0)
			r = strcmp(inv->endpoints[middle]->network, network);
		if (r < 0)
			from = middle + 1;
		else
			to = middle;
	}
	while (to < inv->n_endpoints && strcmp(inv->endpoints[to]->network, network) == 0)
		to++;
	*n = to - from;

	return *n > 0 ? &inv->endpoints[from] : NULL;
}

size_t inventory_count_endpoints(const struct attachment_inventory *inv, const char *network)
{
	size_t n;

	(void)inventory_network_endpoints(inv, network, &n);

	return n;
}

json_t *inventory_find_duplicate_macs(const struct attachment_inventory *inv, const char *network)
{
	size_t n;
	struct inventory_endpoint *const *endpoints = inventory_network_endpoints(inv, network, &n);
	json_t *by_mac = json_object(), *names;
	const char *mac;
	void *next;

	for (size_t i = 0; i < n; i++) {
		if (endpoints[i]->state != INVENTORY_ALIVE || !*endpoints[i]->mac ||
		    !*endpoints[i]->host_ifname)
			continue;
		if (!json_object_get(by_mac, endpoints[i]->mac))
			json_object_set_new(by_mac, endpoints[i]->mac, json_array());
		json_array_append_new(json_object_get(by_mac, endpoints[i]->mac),
				      json_string(endpoints[i]->display_name));
	}
	json_object_foreach_safe(by_mac, next, mac, names)
		if (json_array_size(names) < 2)
			json_object_del(by_mac, mac);

	return by_mac;
}

/* Returns the first endpoint in state @wanted or, with @negate, the first in any other state. */
static const struct inventory_endpoint *
find_endpoint_by_state(const struct attachment_inventory *inv, const char *network,
		       enum inventory_state wanted, bool negate)
{
	size_t n = inv->n_endpoints;
	struct inventory_endpoint *const *endpoints =
		network ? inventory_network_endpoints(inv, network, &n) : inv->endpoints;

	for (size_t i = 0; i < n; i++)
		if ((endpoints[i]->state == wanted) != negate)
			return endpoints[i];

	return NULL;
}

const struct inventory_endpoint *
inventory_find_endpoint_in_use(const struct attachment_inventory *inv, const char *network)
{
	return find_endpoint_by_state(inv, network, INVENTORY_GONE, true);
}

const struct inventory_endpoint *
inventory_find_live_endpoint(const struct attachment_inventory *inv, const char *network)
{
	return find_endpoint_by_state(inv, network, INVENTORY_ALIVE, false);
}

int inventory_check_ids_known(const struct attachment_inventory *inv, const char *network,
			      struct err *e)
{
	size_t n;
	struct inventory_endpoint *const *endpoints = inventory_network_endpoints(inv, network, &n);

	for (size_t i = 0; i < n; i++)
		if (endpoints[i]->state != INVENTORY_GONE && *endpoints[i]->container_id == '\0')
			return err_msg(
				e, EBUSY,
				"cannot list the attachments of %s for GC: one is in use, but only "
				"its owner tag %s is known",
				network, endpoints[i]->owner_tag_key);

	return 0;
}

bool inventory_is_endpoint_listed(const struct inventory_endpoint *ep)
{
	return !ep->from_earlier_boot &&
	       (strcmp(ep->ifname, "lo") != 0 || strcmp(ep->network, "none") == 0);
}

struct port_mapping *inventory_published_ports(const struct inventory_endpoint *ep, size_t *n)
{
	const struct jnode node = jn_root(ep->ports);
	const struct ip_addr any_address = { 0 };
	struct port_mapping *ports = NULL;

	*n = 0;
	/* A damaged result is reported by another check. */
	if (ep->ports && ep->state == INVENTORY_ALIVE)
		(void)portmappings_parse(&node, &any_address, &ports, n, NULL);

	return ports;
}

bool inventory_is_left_to_program(const struct inventory_endpoint *ep,
				  const struct port_mapping *port, const struct ip_addr *ip)
{
	const struct nft_set *set = ip->family == AF_INET ? &ruleset_program_hostport4
							  : &ruleset_program_hostport6;
	const struct nft_value key = nft_build_key(set, ip, port->proto, port->host_port);

	for (size_t i = 0; i < ep->nft_elements.count; i++)
		if (ep->nft_elements.list[i].set == set &&
		    nft_value_equal(&ep->nft_elements.list[i].key, &key))
			return true;

	return false;
}

const char *inventory_state_str(enum inventory_state state)
{
	static const char *const words[] = { [INVENTORY_ALIVE] = "alive",
					     [INVENTORY_RESERVED] = "reserved",
					     [INVENTORY_UNKNOWN] = "unknown",
					     [INVENTORY_GONE] = "gone" };

	return words[state];
}
