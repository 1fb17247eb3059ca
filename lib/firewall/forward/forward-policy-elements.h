/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forward-policy-elements - list the nftables set elements that a forward policy needs
 *
 * These functions do no I/O.  forward-policy.c adds, checks and deletes what they append to @ret.
 */
#ifndef FORWARD_POLICY_ELEMENTS_H
#define FORWARD_POLICY_ELEMENTS_H

struct forward_policy;
struct nft_set;
struct owned_elements;

/* The sets whose elements the attachments of a bridge share; ends with NULL. */
extern const struct nft_set *const forward_shared_sets[];

/* Whether the attachment has an ingress or an egress ACL. */
bool forward_policy_has_acls(const struct forward_policy *policy);

/*
 * Append the elements keyed by address and host interface, which identify a container's packets.
 * @all_possible_keys: every key that the attachment may have had, not only those of its current
 * config.
 */
void forward_list_address_elements(struct owned_elements *ret, const struct forward_policy *policy,
				   bool all_possible_keys);

/* Append the element for routed sources.  Containers of a bridge with the same MAC share one. */
void forward_list_router_element(struct owned_elements *ret, const struct forward_policy *policy,
				 bool all_possible_keys);

/* Append the elements keyed by the attachment's bridge port. */
void forward_list_bridge_port_elements(struct owned_elements *ret,
				       const struct forward_policy *policy, bool all_possible_keys);

/* Append the elements that record which of its addresses are sources of a firewalld zone. */
void forward_list_firewalld_elements(struct owned_elements *ret,
				     const struct forward_policy *policy, bool all_possible_keys);

/* The map that leads to the bridge's ACL of routed subnets. */
const struct nft_set *forward_get_routed_acl_map(const struct forward_policy *policy);

/* Append the bridge's element of @set, which takes the arguments that its key and data need. */
void forward_append_bridge_element(struct owned_elements *ret, const struct nft_set *set,
				   const struct forward_policy *policy);

/* Append the bridge's @wanted or unwanted elements.  The iptables backend has chains instead. */
void forward_list_bridge_elements(struct owned_elements *ret, const struct forward_policy *policy,
				  bool wanted);

#endif
