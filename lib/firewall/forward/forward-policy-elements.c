/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forward-policy-elements - see forward-policy-elements.h. */
#include "lib/firewall/forward/forward-policy-elements.h"

#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/forward/antispoof.h"
#include "lib/firewall/forward/forward-policy.h"
#include "lib/firewall/forward/lan-isolation.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/host-settings.h"

/* ---- elements of one attachment -------------------------------------------- */

bool forward_policy_has_acls(const struct forward_policy *policy)
{
	return acl_is_set(&policy->ingress_acl) || acl_is_set(&policy->egress_acl);
}

static bool has_hairpin(const struct forward_policy *policy)
{
	return policy->hairpin && policy->ingress_policy == FIREWALL_ISOLATED &&
	       policy->backend != FORWARD_BACKEND_IPTABLES;
}

static bool may_route_sources(const struct forward_policy *policy)
{
	return policy->accepts_routed_sources && policy->has_container_mac &&
	       policy->backend != FORWARD_BACKEND_IPTABLES &&
	       policy->ingress_policy != FIREWALL_ISOLATED && !policy->internal &&
	       !policy->spoofchk && !forward_policy_has_acls(policy);
}

static bool bridge_belongs_in_set(const struct forward_policy *policy, const struct nft_set *set);

/*
 * Append the elements that admit other machines of the bridge.  A bridge that heddle has named leads to
 * no LAN, so its containers are spared these interval elements, which are slow to add.
 */
static void list_lan_elements(struct owned_elements *ret, const struct forward_policy *policy,
			      bool all_possible_keys)
{
	if (is_heddle_ifname(policy->host_route_ifname) ||
	    (!all_possible_keys &&
	     (policy->backend == FORWARD_BACKEND_IPTABLES ||
	      !bridge_belongs_in_set(policy, &ruleset_separated_icc_bridges))))
		return;
	for (size_t i = 0; i < policy->n_container_addrs; i++) {
		const struct ip_net subnet = { policy->container_addrs[i], policy->prefix_lens[i] };
		const struct ip_addr ends[] = { ip_net_first(&subnet), ip_net_last(&subnet) };
		struct nft_value key = { 0 };

		for (size_t k = 0; k < ARRAY_SIZE(ends); k++) {
			nft_value_append_ip(&key, &ends[k]);
			nft_value_append_ip(&key, &subnet.addr);
			nft_value_append_ifname(&key, policy->host_route_ifname);
		}
		owned_elements_append_value(ret,
					    subnet.addr.family == AF_INET ? &ruleset_lan_reachable4
									  : &ruleset_lan_reachable6,
					    &key, NULL);
	}
}

void forward_list_address_elements(struct owned_elements *ret, const struct forward_policy *policy,
				   bool all_possible_keys)
{
	/* Neighbours also reach the container at its IPv6 link-local address. */
	const struct ip_addr link_local = ip_link_local_from_mac(policy->container_mac);
	/*
	 * Where br_netfilter is on, packets between neighbours in a VLAN enter and leave by the bridge,
	 * routed packets by the VLAN's gateway.
	 */
	const char *const ifnames[] = { policy->host_route_ifname, policy->bridge };
	const size_t n_ifnames = strcmp(policy->bridge, policy->host_route_ifname) != 0 ? 2 : 1;

	for (size_t i = 0; i < (policy->n_container_addrs + policy->has_container_mac) * n_ifnames;
	     i++) {
		const bool is_assigned = i / n_ifnames < policy->n_container_addrs;
		const struct ip_addr *ip = is_assigned ? &policy->container_addrs[i / n_ifnames]
						       : &link_local;
		const char *host_ifname = ifnames[i % n_ifnames];
		const bool v4 = ip->family == AF_INET;

		/* With the iptables backend, its chains accept the traffic instead. */
		if (is_assigned &&
		    (all_possible_keys || policy->backend != FORWARD_BACKEND_IPTABLES))
			owned_elements_append(ret,
					      v4 ? &ruleset_forwarded_ips4
						 : &ruleset_forwarded_ips6,
					      ip, host_ifname);
		if (is_assigned && (all_possible_keys || policy->leaves_ports_unmarked))
			owned_elements_append(ret,
					      v4 ? &ruleset_unmarked_ips4 : &ruleset_unmarked_ips6,
					      ip, host_ifname);
		if (all_possible_keys || acl_is_set(&policy->ingress_acl)) {
			owned_elements_append(ret,
					      v4 ? &ruleset_has_ingress_acl4
						 : &ruleset_has_ingress_acl6,
					      ip, host_ifname);
			owned_elements_append(ret,
					      v4 ? &ruleset_ingress_acl4 : &ruleset_ingress_acl6,
					      ip, host_ifname, policy->ingress_acl.name);
		}
		if (all_possible_keys || acl_is_set(&policy->egress_acl))
			owned_elements_append(ret, v4 ? &ruleset_egress_acl4 : &ruleset_egress_acl6,
					      ip, host_ifname, policy->egress_acl.name);
	}
	if (policy->has_container_mac && (all_possible_keys || acl_is_set(&policy->egress_acl)))
		owned_elements_append(ret, &ruleset_floating_egress_acl, policy->container_mac,
				      policy->host_route_ifname, policy->egress_acl.name);
	list_lan_elements(ret, policy, all_possible_keys);
}

void forward_list_router_element(struct owned_elements *ret, const struct forward_policy *policy,
				 bool all_possible_keys)
{
	if (all_possible_keys ? policy->has_container_mac : may_route_sources(policy))
		owned_elements_append(ret, &ruleset_router_macs, policy->container_mac,
				      policy->host_route_ifname);
}

void forward_list_bridge_port_elements(struct owned_elements *ret,
				       const struct forward_policy *policy, bool all_possible_keys)
{
	const struct antispoof spoof = { policy->bridge_port_ifname, policy->container_mac,
					 policy->container_addrs, policy->n_container_addrs };

	if (*policy->bridge_port_ifname && (all_possible_keys || policy->spoofchk))
		antispoof_list_elements(ret, &spoof);
	if (*policy->bridge_port_ifname &&
	    (all_possible_keys || (policy->backend != FORWARD_BACKEND_IPTABLES &&
				   policy->ingress_policy == FIREWALL_ISOLATED &&
				   !forward_policy_is_icc_exempt(policy))))
		owned_elements_append(ret, &ruleset_isolated_ports, policy->bridge_port_ifname);
	if (*policy->bridge_port_ifname && policy->has_container_mac &&
	    (all_possible_keys || has_hairpin(policy)))
		owned_elements_append(ret, &ruleset_hairpin_ports, policy->bridge_port_ifname,
				      policy->container_mac);
}

void forward_list_firewalld_elements(struct owned_elements *ret,
				     const struct forward_policy *policy, bool all_possible_keys)
{
	for (size_t i = 0; (all_possible_keys || policy->backend == FORWARD_BACKEND_FIREWALLD) &&
			   i < policy->n_container_addrs;
	     i++)
		owned_elements_append(ret,
				      policy->container_addrs[i].family == AF_INET
					      ? &ruleset_firewalld_sources4
					      : &ruleset_firewalld_sources6,
				      &policy->container_addrs[i]);
}

/* ---- elements that the attachments of a bridge share ----------------------- */

const struct nft_set *const forward_shared_sets[] = { &ruleset_separated_bridges,
						      &ruleset_separated_icc_bridges,
						      &ruleset_no_icc_bridges,
						      &ruleset_internal_bridges,
						      &ruleset_strictly_separated_bridges,
						      &ruleset_all_ports_open_bridges,
						      &ruleset_published_only_bridges,
						      &ruleset_assigned_only_bridges,
						      &ruleset_no_icc_hairpin_bridges,
						      &ruleset_routed_blocked,
						      &ruleset_routed_dsts_acl,
						      &ruleset_lan_bridges,
						      &ruleset_lan_with_internal,
						      &ruleset_lan_with_isolated,
						      &ruleset_lan_routed_dsts_acl,
						      NULL };

const struct nft_set *forward_get_routed_acl_map(const struct forward_policy *policy)
{
	return policy->on_lan_bridge ? &ruleset_lan_routed_dsts_acl : &ruleset_routed_dsts_acl;
}

/* Whether the policy puts its bridge into @set, which is one of forward_shared_sets. */
static bool bridge_belongs_in_set(const struct forward_policy *policy, const struct nft_set *set)
{
	const bool open = policy->ingress_policy == FIREWALL_OPEN;
	const bool isolated = policy->ingress_policy == FIREWALL_ISOLATED &&
			      !forward_policy_has_icc_except(policy);
	/* restrictions may name the whole interface */
	const bool is_bridge_wide = !policy->on_lan_bridge;
	/* The set shut blocks unpublished ports already. */
	const bool closed = open ? policy->unpublished_ports == UNPUBLISHED_CLOSED
				 : !is_bridge_wide && policy->unpublished_ports != UNPUBLISHED_OPEN;
	const struct {
		const struct nft_set *set;
		bool belongs;
	} rows[] = {
		{ &ruleset_separated_bridges, is_bridge_wide && !open },
		/* This also permits traffic between the containers of an internal network. */
		{ &ruleset_separated_icc_bridges,
		  !isolated && (!open || policy->internal || closed) },
		{ &ruleset_no_icc_bridges, is_bridge_wide && isolated },
		{ &ruleset_internal_bridges, is_bridge_wide && policy->internal },
		{ &ruleset_strictly_separated_bridges, policy->strict_isolation },
		{ &ruleset_all_ports_open_bridges,
		  !open && policy->unpublished_ports == UNPUBLISHED_OPEN },
		{ &ruleset_published_only_bridges, closed },
		{ &ruleset_assigned_only_bridges,
		  policy->is_on_local_bridge && policy->heddle_created_bridge &&
			  forward_policy_closes_unpublished(policy) },
		{ &ruleset_no_icc_hairpin_bridges, has_hairpin(policy) },
		{ &ruleset_routed_blocked, acl_is_set(&policy->allowed_routed_dsts_acl) },
		{ forward_get_routed_acl_map(policy),
		  acl_is_set(&policy->allowed_routed_dsts_acl) },
		{ &ruleset_lan_bridges, lan_isolation_applies(policy) },
		{ &ruleset_lan_with_internal, !is_bridge_wide && policy->internal },
		{ &ruleset_lan_with_isolated, !is_bridge_wide && isolated },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		if (rows[i].set == set)
			return rows[i].belongs;

	return false;
}

void forward_append_bridge_element(struct owned_elements *ret, const struct nft_set *set,
				   const struct forward_policy *policy)
{
	owned_elements_append(ret, set, policy->host_route_ifname, policy->host_route_ifname,
			      policy->allowed_routed_dsts_acl.name);
}

/* Whether the element of @set is netd's, or other containers may still depend on it: see lan_isolation_remove_bridge_wide(). */
static bool is_left_to_others(const struct forward_policy *policy, const struct nft_set *set)
{
	if (policy->keeps_internal && !bridge_belongs_in_set(policy, set) &&
	    (set == &ruleset_internal_bridges || set == &ruleset_separated_icc_bridges))
		return true;
	return lan_isolation_applies(policy) &&
	       (set == &ruleset_separated_bridges || set == &ruleset_internal_bridges ||
		set == &ruleset_no_icc_bridges);
}

void forward_list_bridge_elements(struct owned_elements *ret, const struct forward_policy *policy,
				  bool wanted)
{
	ret->shared_owner_for_appends = &policy->network_owner;
	for (size_t i = 0;
	     !(wanted && policy->backend == FORWARD_BACKEND_IPTABLES) && forward_shared_sets[i];
	     i++)
		if (bridge_belongs_in_set(policy, forward_shared_sets[i]) == wanted &&
		    !is_left_to_others(policy, forward_shared_sets[i]))
			forward_append_bridge_element(ret, forward_shared_sets[i], policy);
	ret->shared_owner_for_appends = NULL;
}
