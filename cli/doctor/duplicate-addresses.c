/* SPDX-License-Identifier: GPL-2.0-or-later */
/* duplicate-addresses - the check for two containers with one address on one bridge, whatever their networks */
#include "cli/doctor/doctor.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/kernel/bridge.h"

/* Whether the veths of @a and @b are in one VLAN of one bridge, which is stored in @bridge. */
static bool is_on_same_segment(struct nl *nl, const struct inventory_endpoint *a,
			       const struct inventory_endpoint *b, struct link *bridge)
{
	struct link a_port, b_port;

	if (link_get_by_index(nl, a->host_ifindex, &a_port, nullptr) < 0 ||
	    link_get_by_index(nl, b->host_ifindex, &b_port, nullptr) < 0 || !a_port.master ||
	    a_port.master != b_port.master ||
	    link_get_by_index(nl, a_port.master, bridge, nullptr) < 0)
		return false;

	return !bridge->vlan_filtering || bridge_vlan_get_pvid(nl, a_port.index, nullptr) ==
						  bridge_vlan_get_pvid(nl, b_port.index, nullptr);
}

/* Report the first of the endpoints @earlier, given by their indexes, with which @ep shares @ip. */
static void report_first_holder(struct doctor *d, const struct inventory_endpoint *ep,
				const char *ip, const json_t *earlier)
{
	struct link bridge;

	JSON_EACH(index, earlier) {
		const struct inventory_endpoint *other =
			d->inventory.endpoints[json_integer_value(index)];

		if (other == ep || !is_on_same_segment(d->route_nl, other, ep, &bridge))
			continue;
		doctor_report(d, CAUSE_ADDRESS_SHARED, other->display_name, other->network,
			      ep->display_name, ep->network, ip, bridge.name);
		return;
	}
}

int doctor_check_duplicate_addresses(struct doctor *d, struct err *)
{
	AUTO_JSON json_t *holders_by_ip = json_object();
	char ip[IP_STRLEN];

	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];

		if (ep->state != INVENTORY_ALIVE || !ep->host_ifindex)
			continue;
		for (size_t k = 0; k < ep->n_ips; k++) {
			json_t *holders =
				json_object_get(holders_by_ip, ip_str(&ep->ips[k].addr, ip));

			if (!holders) {
				holders = json_array();
				json_object_set_new(holders_by_ip, ip, holders);
			}
			report_first_holder(d, ep, ip, holders);
			json_array_append_new(holders, json_integer((json_int_t)i));
		}
	}

	return 0;
}
