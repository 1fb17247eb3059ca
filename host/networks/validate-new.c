/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validate a new network against its driver and the existing networks; see create.h. */
#include "host/networks/create.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "host/networks/conf-file.h"
#include "host/networks/bridge.h"
#include "host/networks/store.h"
#include "ipam/range.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/kernel/link.h"
#include "lib/network/network.h"
#include "lib/network/validate.h"

/* ---- drivers ------------------------------------------------------------- */

int network_check_driver(const char *driver, struct err *e)
{
	static const struct {
		const char *name, *why;
	} unsupported[] = {
		{ "host", "only one instance of \"host\" network is allowed" },
		{ "null", "only one instance of \"null\" network is allowed" },
		{ "none", "only one instance of \"null\" network is allowed" },
	};
	int r;

	static const char *const supported[] = { "bridge", "macvlan", "overlay" };

	for (size_t i = 0; i < ARRAY_SIZE(supported); i++)
		if (strcmp(driver, supported[i]) == 0)
			return 0;
	for (size_t i = 0; i < ARRAY_SIZE(unsupported); i++)
		if (strcmp(driver, unsupported[i].name) == 0)
			return err_msg(e, ENOTSUP, "%s", unsupported[i].why);
	if (strcmp(driver, "ipvlan") == 0) {
		r = err_msg(e, ENOTSUP, "driver ipvlan is not supported");
		return err_advise(e, r, ": ",
				  "use macvlan, or a bridge with -o "
				  "com.docker.network.bridge.enable_ip_masquerade=false");
	}

	return err_msg(e, ENOTSUP,
		       "plugin \"%s\" not found: the drivers are bridge, macvlan and overlay",
		       driver);
}

/* ---- conflicts with other networks ----------------------------------------- */

int network_check_name_unused(const struct network *net, const struct store *s, struct err *e)
{
	if (store_network_by_name_or_alias(s, net->name))
		return err_msg(e, EEXIST, "network with name %s already exists", net->name);
	return 0;
}

static bool network_has_bridge(const struct network *net)
{
	return net->bridge_or_parent && network_is_bridge(net) && !network_has_implicit_bridge(net);
}

static int check_network_conflict(const struct network *net, const struct network *other,
				  struct err *e)
{
	const uint32_t vlan = network_get_vlan_id(net), other_vlan = network_get_vlan_id(other);
	char subnet[IP_NET_STRLEN];

	for (size_t i = 0; i < net->n_subnets; i++) {
		for (size_t k = 0; k < other->n_subnets; k++) {
			const struct network_subnet *a = &net->subnets[i], *b = &other->subnets[k];

			if (!ip_net_overlaps(&a->subnet, &b->subnet) ||
			    (network_can_share_subnet(net, a, b) &&
			     network_can_share_subnet(other, b, a)))
				continue;
			(void)err_msg(e, EEXIST,
				      "invalid pool request: Pool overlaps with other one on this "
				      "address space");
			err_detail(e, "the network %s has %s", other->name,
				   ip_net_str(&other->subnets[k].subnet, subnet));
			if (other->origin != NETWORK_OURS && other->conflist_path)
				err_detail(e, "it is defined in %s", other->conflist_path);
			if (network_is_macvlan(net) && network_is_macvlan(other))
				err_detail(e, "macvlan networks can share a subnet if each has an "
					      "--ip-range of its own");
			return err_set_reason(e, -EEXIST, ERR_SUBNET_OVERLAPS);
		}
	}

	/* Networks can share a bridge if each has its own VLAN. */
	if (network_has_bridge(net) && network_has_bridge(other) &&
	    strcmp(net->bridge_or_parent, other->bridge_or_parent) == 0 &&
	    (!vlan || !other_vlan || vlan == other_vlan))
		return err_msg(e, EEXIST,
			       "cannot create network %.12s (%s): conflicts with network %.12s "
			       "(%s): networks have same bridge name",
			       net->id, net->bridge_or_parent, other->id, other->bridge_or_parent);

	return 0;
}

int network_check_overlap(const struct network *net, const struct store *s, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < s->n_networks; i++)
		if (!s->networks[i].config_only)
			r = check_network_conflict(net, &s->networks[i], e);
	for (size_t i = 0; r == 0 && i < s->n_netavark_networks; i++)
		r = check_network_conflict(net, &s->netavark_networks[i], e);

	return r;
}
