/* SPDX-License-Identifier: GPL-2.0-or-later */
/* unreachable-netns - see unreachable-netns.h */
#include "cli/doctor/unreachable-netns.h"

#include <string.h>

#include "cli/doctor/doctor.h"
#include "host/attachments/result-cache.h"
#include "lib/base/json.h"
#include "lib/firewall/iptables/iptables.h"
#include "lib/firewall/ports/dnat-iptables.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/network/conflist.h"

/* Whether the attachment's ports have their rules.  Those of the iptables backend are not compared. */
static bool has_port_rules(const struct doctor *d, const struct inventory_endpoint *ep)
{
	const json_t *portmap = conflist_find_plugin(ep->cache_entry->add_conflist, "portmap");
	struct owner owner;
	const struct publish p = { .owner = &owner,
				   .network = ep->network,
				   .container_id = ep->container_id,
				   .container_ifname = ep->ifname };

	owner_init_attachment_tags(&owner, ep->network, ep->container_id, ep->ifname);

	return dnat_has_ports_of_add(d->nft, &p) || json_text_is(portmap, "backend", "iptables") ||
	       dnat_has_iptables_chain(d->nft, FIREWALL_DEL, &p);
}

/* Whether the container publishes ports, and none of its networks has their rules. */
static bool lacks_port_rules(const struct doctor *d, const struct inventory_endpoint *ep)
{
	if (!d->nft || json_array_size(cache_entry_port_mappings(ep->cache_entry)) == 0)
		return false;
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *other = d->inventory.endpoints[i];

		if (other->cache_entry && strcmp(other->container_id, ep->container_id) == 0 &&
		    has_port_rules(d, other))
			return false;
	}

	return true;
}

void unreachable_netns_report(struct doctor *d)
{
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];

		if (ep->has_owner_tagged_link && ep->cache_entry &&
		    cache_entry_has_unreachable_netns(ep->cache_entry))
			doctor_report(d,
				      lacks_port_rules(d, ep) ? CAUSE_UNREACHABLE_PORTS
							      : CAUSE_UNREACHABLE_NETNS,
				      ep->display_name, ep->network,
				      cache_entry_netns(ep->cache_entry));
	}
}
