/* SPDX-License-Identifier: GPL-2.0-or-later */
/* lan-isolation - see lan-isolation.h. */
#include "lib/firewall/forward/lan-isolation.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/firewall/forward/forward-policy.h"
#include "lib/firewall/nft/nft-probe.h"
#include "lib/firewall/ruleset/owned-nft-elements.h"
#include "lib/kernel/lan-bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

static bool is_restricted(const struct forward_policy *policy)
{
	return policy->policy != INGRESS_OPEN || policy->internal;
}

/* Warns if the kernel lacks it.  Any other failure is left to the transaction that needs it. */
static bool has_bridge_family(struct nl *nl)
{
	struct err missing;

	if (nft_probe_feature(nl, FEATURE_BRIDGE_FAMILY, &missing) != -ENOSYS)
		return true;
	fprintf(stderr, "firewall: %s\n", missing.msg);

	return false;
}

int lan_isolation_detect(struct nl *nl, struct forward_policy *policy, struct err *e)
{
	const struct nft_value key =
		nft_build_key(&ruleset_lan_bridges, policy->ifname, policy->ifname);
	AUTO(nl_closep) struct nl *route = NULL;
	struct nft_elem elem;
	struct link bridge;
	int r;

	if (policy->has_own_bridge || !*policy->port || !policy->has_mac ||
	    policy->backend == FORWARD_BACKEND_IPTABLES ||
	    (!is_restricted(policy) && !acl_is_set(&policy->routed_exempt)))
		return 0;
	if ((r = nl_open(NETLINK_ROUTE, &route, e)) < 0 ||
	    (r = link_find(route, policy->bridge, &bridge, e)) <= 0 ||
	    !lan_bridge_is_foreign(&bridge))
		return r < 0 ? r : 0;
	r = nft_get_elem(nl, &ruleset_lan_bridges, &key, &elem, e);
	if (r == 0 && (r = lan_bridge_detect(route, &bridge, e)) > 0 && is_restricted(policy))
		r = has_bridge_family(nl);
	policy->on_lan_bridge = r > 0;

	return r < 0 ? r : 0;
}

bool lan_isolation_applies(const struct forward_policy *policy)
{
	return policy->on_lan_bridge && is_restricted(policy);
}

static void list_mac_elements(struct owned_elements *ret, const struct forward_policy *policy,
			      bool all)
{
	if (!all && !lan_isolation_applies(policy))
		return;
	/* Another container may have the same MAC.  That is refused only if it would lift a restriction. */
	ret->network = policy->owner;
	owned_elements_append(ret, &ruleset_lan_members, policy->mac, policy->ifname);
	ret->network = NULL;
	if (all || policy->internal)
		owned_elements_append(ret, &ruleset_lan_internal, policy->mac, policy->ifname);
	if (all || policy->policy == INGRESS_ISOLATED)
		owned_elements_append(ret, &ruleset_lan_isolated, policy->mac, policy->ifname);
}

static void list_port_elements(struct owned_elements *ret, const struct forward_policy *policy,
			       bool all)
{
	if (!all && !lan_isolation_applies(policy))
		return;
	owned_elements_append(ret, &ruleset_lan_ports, policy->port);
	owned_elements_append(ret, &ruleset_lan_macs, policy->port, policy->mac);
	if (all || policy->internal)
		owned_elements_append(ret, &ruleset_lan_internal_ports, policy->port);
}

void lan_isolation_list_elements(struct owned_elements *ret, const struct forward_policy *policy,
				 bool all)
{
	if (!*policy->port || !policy->has_mac)
		return;
	list_mac_elements(ret, policy, all);
	list_port_elements(ret, policy, all);
}

int lan_isolation_add(struct nl *nl, const struct forward_policy *policy, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements macs = { 0 }, ports = { 0 };
	int r;

	if (!policy->on_lan_bridge)
		return 0;
	list_mac_elements(&macs, policy, false);
	list_port_elements(&ports, policy, false);
	/* The bridge's chains come first, since they remove the tags that the others set. */
	r = owned_elements_acquire(nl, &ruleset_lan_bridge, &ports, policy->owner, e);

	return r < 0 ? r : owned_elements_acquire(nl, &ruleset_lan_inet, &macs, policy->owner, e);
}

int lan_isolation_check(struct nl *nl, const struct forward_policy *policy, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements macs = { 0 }, ports = { 0 };
	int r;

	if (!policy->on_lan_bridge)
		return 0;
	list_mac_elements(&macs, policy, false);
	list_port_elements(&ports, policy, false);
	r = owned_elements_check(nl, &ruleset_lan_bridge, &ports, policy->owner, e);

	return r < 0 ? r : owned_elements_check(nl, &ruleset_lan_inet, &macs, policy->owner, e);
}

static bool is_heddle_tag(const char *tag, size_t len, const void *)
{
	char link[IFNAMSIZ];

	return owner_tag_to_ifname(tag, len, link);
}

static bool has_element_of(const struct owned_elements *owned, const char *tag)
{
	for (size_t i = 0; i < owned->n; i++)
		if (strncmp(owned->list[i].tag, tag, OWNER_KEY_LEN) == 0)
			return true;

	return false;
}

/* Return: 1 if a container of the bridge has no element of lan_ports, 0, or a negative errno. */
static int find_unconverted_container(struct nl *nl, const char *bridge, struct err *e)
{
	static const struct nft_set *const admitted[] = { RULESET_BOTH_FAMILIES(admitted), NULL };
	static const struct nft_set *const converted[] = { &ruleset_lan_ports, NULL };
	AUTO(owned_elements_clear) struct owned_elements all = { 0 }, ports = { 0 };
	const struct element_filter ours = { .match = is_heddle_tag };
	int r = owned_elements_find(nl, admitted, ours, &all, e);

	if (r == 0)
		r = owned_elements_find(nl, converted, ours, &ports, e);
	for (const struct owned_element *el = all.list; r == 0 && el < all.list + all.n; el++)
		r = strncmp((const char *)el->key.b + el->key.len - IFNAMSIZ, bridge, IFNAMSIZ) ==
			    0 &&
		    !has_element_of(&ports, el->tag);

	return r;
}

int lan_isolation_remove_bridge_wide(struct nl *nl, const struct forward_policy *policy,
				     struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements wide = { 0 };
	const struct element_filter ours = { .match = is_heddle_tag };
	const char *bridge = policy->ifname;
	int r;

	if (!policy->on_lan_bridge)
		return 0;
	if (acl_is_set(&policy->routed_exempt))
		owned_elements_append(&wide, &ruleset_routed_exempt, bridge, bridge, "");
	if (is_restricted(policy) && (r = find_unconverted_container(nl, bridge, e)) <= 0) {
		if (r < 0)
			return r;
		owned_elements_append(&wide, &ruleset_shut, bridge);
		owned_elements_append(&wide, &ruleset_internal, bridge);
		owned_elements_append(&wide, &ruleset_isolated, bridge, bridge);
	}
	r = owned_elements_release(nl, &wide, ours, e);

	return r < 0 ? r : 0;
}
