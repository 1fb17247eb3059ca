/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forward-policy - see forward-policy.h. */
#include "lib/firewall/forward-policy.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/cni/interface-plugin.h"
#include "lib/cni/cni.h"
#include "lib/cni/gc.h"
#include "lib/cni/plugin-env.h"
#include "lib/firewall/owned-nft-elements.h"
#include "lib/firewall/firewall-coexist.h"
#include "lib/firewall/port-conditions.h"
#include "lib/firewall/iptables.h"
#include "lib/firewall/masquerade.h"
#include "lib/firewall/antispoof.h"
#include "lib/firewall/dnat.h"
#include "lib/firewall/ruleset.h"
#include "lib/firewall/firewalld.h"
#include "lib/firewall/surplus-nft-elements.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/nl.h"

/* Another DEL can remove an ACL chain between its creation and the first jump to it. */
#define ACL_TRIES 8

#define TWINS RULESET_BOTH_FAMILIES

/* ---- the attachment ------------------------------------------------------------ */

void forward_policy_init(struct forward_policy *a, const struct cni_request *rq)
{
	const struct cni_result *prev = rq->prev;

	a->owner = &rq->owner;
	a->prune = rq->command != CNI_ADD && plugin_env_prunes("firewall");
	a->keep_surplus = rq->command == CNI_REPAIR && !a->prune;
	a->network = rq->network;
	a->container_id = rq->container_id;
	owner_init_attachment_tags(&a->of_network, rq->network, "", "");
	a->ifname = prev ? attachment_host_ifname(prev) : "";
	a->bridge = prev ? attachment_nth_host_ifname(prev, 0) : "";
	a->port = *a->ifname ? attachment_nth_host_ifname(prev, 1) : "";
	/* The MAC of its interface in the result. */
	for (size_t i = 0; prev && i < prev->n_ifaces; i++) {
		const struct cni_iface *iface = &prev->ifaces[i];

		if (iface->sandbox && iface->mac && strcmp(iface->name, rq->ifname) == 0)
			a->has_mac = mac_parse(iface->mac, a->mac) == 0;
	}
	a->addrs = xcalloc(prev ? prev->n_ips : 0, sizeof(*a->addrs));
	a->n_addrs = 0;
	/* An address may belong to another interface of the result. */
	for (size_t i = 0; prev && i < prev->n_ips; i++) {
		const int at = prev->ips[i].iface;

		if (at < 0 || (size_t)at >= prev->n_ifaces ||
		    strcmp(prev->ifaces[at].name, rq->ifname) == 0)
			a->addrs[a->n_addrs++] = prev->ips[i].address.addr;
	}
}

void forward_policy_free_fields(struct forward_policy *a)
{
	acl_clear(&a->ingress);
	acl_clear(&a->egress);
	free(a->addrs);
	a->addrs = NULL;
	a->n_addrs = 0;
}

static bool has_acls(const struct forward_policy *a)
{
	return acl_is_set(&a->ingress) || acl_is_set(&a->egress);
}

bool forward_policy_uses_nftables(const struct forward_policy *a)
{
	return a->backend != FORWARD_BACKEND_IPTABLES || has_acls(a) || a->spoofchk;
}

bool forward_policy_has_family(const struct forward_policy *a, uint8_t family)
{
	for (size_t i = 0; i < a->n_addrs; i++)
		if (a->addrs[i].family == family)
			return true;

	return false;
}

int forward_policy_choose_backend(struct nl *nl, struct forward_policy *a, struct err *e)
{
	int r;

	if (a->backend == FORWARD_BACKEND_FIREWALLD && !firewalld_bus_allowed())
		return err_cni(e, CNI_E_UNAVAILABLE,
			       "backend: only root of the host can use firewalld: omit the key, or "
			       "set \"nftables\"");
	if (a->backend == FORWARD_BACKEND_FIREWALLD) {
		r = firewalld_check_sources(a->zone, NULL, 0, e);
		return r != 0 ? (r < 0 ? r : 0)
			      : err_cni(e, CNI_E_UNAVAILABLE,
					"backend: \"firewalld\" is not on the system bus: start "
					"it, or omit the key");
	}
	if (a->backend != FORWARD_BACKEND_AUTO)
		return 0;
	r = firewalld_has_rules(nl, e);
	if (r > 0)
		r = firewalld_bus_allowed() ? firewalld_check_sources(a->zone, NULL, 0, e) : 0;
	if (r < 0)
		return r;
	a->backend = r > 0 ? FORWARD_BACKEND_FIREWALLD : FORWARD_BACKEND_NFTABLES;

	return 0;
}

/* ---- elements of one attachment -------------------------------------------- */

static const struct nft_set *const own_sets[] = {
	TWINS(admitted),	  TWINS(ingress),   TWINS(egress), TWINS(listed),
	&ruleset_floating_egress, &ruleset_routers, NULL
};
static const struct nft_set *const other_sets[] = { TWINS(zoned), &ruleset_isolated_ports,
						    &ruleset_hairpin_ports, NULL };

static bool has_hairpin(const struct forward_policy *a)
{
	return a->hairpin && a->policy == INGRESS_ISOLATED &&
	       a->backend != FORWARD_BACKEND_IPTABLES;
}

static bool may_route_sources(const struct forward_policy *a)
{
	return a->routed_sources && a->has_mac && a->backend != FORWARD_BACKEND_IPTABLES &&
	       a->policy != INGRESS_ISOLATED && !a->internal && !a->spoofchk && !has_acls(a);
}

/*
 * The elements keyed by address and host interface, which together identify a container's packets.
 * @all: every key that the attachment may have had, not only those of its current config.
 */
static void list_container_address_elements(struct owned_elements *ret,
					    const struct forward_policy *a, bool all)
{
	/* Neighbours also reach the container at its IPv6 link-local address. */
	const struct ip_addr link_local = ip_link_local_from_mac(a->mac);
	/*
	 * Where br_netfilter is on, packets between neighbours in a VLAN enter and leave by the bridge,
	 * routed packets by the VLAN's gateway.
	 */
	const char *const ifnames[] = { a->ifname, a->bridge };
	const size_t n_ifnames = strcmp(a->bridge, a->ifname) != 0 ? 2 : 1;

	for (size_t i = 0; i < (a->n_addrs + a->has_mac) * n_ifnames; i++) {
		const bool own = i / n_ifnames < a->n_addrs;
		const struct ip_addr *ip = own ? &a->addrs[i / n_ifnames] : &link_local;
		const char *host_ifname = ifnames[i % n_ifnames];
		const bool v4 = ip->family == AF_INET;

		/* With the iptables backend, its chains accept the traffic instead. */
		if (own && (all || a->backend != FORWARD_BACKEND_IPTABLES))
			owned_elements_append(ret, v4 ? &ruleset_admitted4 : &ruleset_admitted6, ip,
					      host_ifname);
		if (all || acl_is_set(&a->ingress)) {
			owned_elements_append(ret, v4 ? &ruleset_listed4 : &ruleset_listed6, ip,
					      host_ifname);
			owned_elements_append(ret, v4 ? &ruleset_ingress4 : &ruleset_ingress6, ip,
					      host_ifname, a->ingress.name);
		}
		if (all || acl_is_set(&a->egress))
			owned_elements_append(ret, v4 ? &ruleset_egress4 : &ruleset_egress6, ip,
					      host_ifname, a->egress.name);
	}
	if (a->has_mac && (all || acl_is_set(&a->egress)))
		owned_elements_append(ret, &ruleset_floating_egress, a->mac, a->ifname,
				      a->egress.name);
}

/* Containers of one bridge may have the same MAC.  The first one's element then serves them all. */
static void list_router_element(struct owned_elements *ret, const struct forward_policy *a,
				bool all)
{
	if (all ? a->has_mac : may_route_sources(a))
		owned_elements_append(ret, &ruleset_routers, a->mac, a->ifname);
}

/* The elements keyed by the attachment's bridge port. */
static void list_bridge_port_elements(struct owned_elements *ret, const struct forward_policy *a,
				      bool all)
{
	const struct antispoof pin = { a->port, a->mac, a->addrs, a->n_addrs };

	if (*a->port && (all || a->spoofchk))
		antispoof_list_elements(ret, &pin);
	if (*a->port &&
	    (all || (a->backend != FORWARD_BACKEND_IPTABLES && a->policy == INGRESS_ISOLATED)))
		owned_elements_append(ret, &ruleset_isolated_ports, a->port);
	if (*a->port && a->has_mac && (all || has_hairpin(a)))
		owned_elements_append(ret, &ruleset_hairpin_ports, a->port, a->mac);
}

/* The elements that record which of its addresses are sources of a firewalld zone. */
static void list_firewalld_elements(struct owned_elements *ret, const struct forward_policy *a,
				    bool all)
{
	for (size_t i = 0; (all || a->backend == FORWARD_BACKEND_FIREWALLD) && i < a->n_addrs; i++)
		owned_elements_append(ret,
				      a->addrs[i].family == AF_INET ? &ruleset_zoned4
								    : &ruleset_zoned6,
				      &a->addrs[i]);
}

/* ---- elements that the attachments of a bridge share ----------------------- */

static const struct nft_set *const shared_sets[] = {
	&ruleset_shut,	   &ruleset_shut_own,	      &ruleset_isolated,
	&ruleset_internal, &ruleset_strict,	      &ruleset_reached,
	&ruleset_closed,   &ruleset_isolated_hairpin, NULL
};

/* The set shut_own also permits traffic between the containers of an internal network. */
static bool bridge_belongs_in_set(const struct forward_policy *a, const struct nft_set *set)
{
	const bool open = a->policy == INGRESS_OPEN;
	/* Any policy but "open" blocks unpublished ports already. */
	const bool closed = open && a->unpublished == UNPUBLISHED_CLOSED;

	return set == &ruleset_shut	  ? !open
	       : set == &ruleset_isolated ? a->policy == INGRESS_ISOLATED
	       : set == &ruleset_shut_own
		       ? a->policy != INGRESS_ISOLATED && (!open || a->internal || closed)
	       : set == &ruleset_isolated_hairpin ? has_hairpin(a)
	       : set == &ruleset_internal	  ? a->internal
	       : set == &ruleset_strict		  ? a->strict
	       : set == &ruleset_reached	  ? !open && a->unpublished == UNPUBLISHED_OPEN
						  : closed;
}

/* The key is the bridge, or bridge . bridge.  The iptables backend has chains for the policy. */
static void list_bridge_elements(struct owned_elements *ret, const struct forward_policy *a,
				 bool wanted)
{
	ret->network = &a->of_network;
	for (size_t i = 0; !(wanted && a->backend == FORWARD_BACKEND_IPTABLES) && shared_sets[i];
	     i++)
		if (bridge_belongs_in_set(a, shared_sets[i]) == wanted)
			owned_elements_append(ret, shared_sets[i], a->ifname, a->ifname);
	ret->network = NULL;
}

/*
 * Matches heddle's tags only, never the administrator's elements.  @network: an owner, or NULL for
 * any.
 */
static bool tag_matches_network(const char *tag, size_t len, const void *network)
{
	char link[IFNAMSIZ];

	return owner_tag_to_ifname(tag, len, link) &&
	       (!network || owner_tag_matches_network(network, tag, len));
}

static bool tag_matches_other_network(const char *tag, size_t len, const void *network)
{
	char link[IFNAMSIZ];

	return owner_tag_to_ifname(tag, len, link) && !owner_tag_matches_network(network, tag, len);
}

static bool tag_matches_other_attachment(const char *tag, size_t len, const void *owner)
{
	return !owner_tag_matches(owner, tag, len);
}

/* The interface name ends a key of admitted4 or admitted6, and begins a key of a shared set. */
static bool nft_keys_share_bridge(const struct nft_value *admitted, const struct nft_value *shared)
{
	return admitted->len >= IFNAMSIZ &&
	       memcmp(shared->b, admitted->b + admitted->len - IFNAMSIZ, IFNAMSIZ) == 0;
}

static const struct element_filter of_any_network = { .match = tag_matches_network };

/*
 * After a config change, find the bridge's elements that no longer apply.  There are none if the
 * bridge also has containers of another network, whose settings are unknown.
 *
 * Return: their number, or a negative errno.
 */
static int find_obsolete_bridge_elements(struct nl *nl, const struct forward_policy *a,
					 struct owned_elements *ret, struct err *e)
{
	static const struct nft_set *const admitted[] = { TWINS(admitted), NULL };
	const struct element_filter others = { .match = tag_matches_other_network,
					       .data = a->owner };
	AUTO(owned_elements_clear) struct owned_elements all = { 0 };
	int n, r;

	list_bridge_elements(ret, a, false);
	n = owned_elements_match(nl, ret, of_any_network, e);
	if (n <= 0 || (a->prune && plugin_env_prunes("shared-bridge")))
		return n;
	r = owned_elements_find(nl, admitted, others, &all, e);
	for (size_t i = 0; r == 0 && i < all.n; i++)
		if (nft_keys_share_bridge(&all.list[i].key, &ret->list[0].key))
			return 0;

	return r < 0 ? r : n;
}

static int remove_obsolete_bridge_elements(struct nl *nl, const struct forward_policy *a,
					   struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	int r = a->keep_surplus ? 0 : find_obsolete_bridge_elements(nl, a, &c, e);

	if (r > 0)
		r = owned_elements_release(nl, &c, of_any_network, e);

	return r < 0 ? r : 0;
}

/* ---- elements that the config no longer wants ------------------------------- */

static void list_surplus_elements(struct owned_elements *ret, const struct forward_policy *a)
{
	AUTO(owned_elements_clear) struct owned_elements wanted = { 0 };

	list_container_address_elements(ret, a, true);
	/* A rebuilt cache entry has lost the key routedSources. */
	list_router_element(ret, a, a->routed_sources);
	list_bridge_port_elements(ret, a, true);
	list_container_address_elements(&wanted, a, false);
	list_router_element(&wanted, a, false);
	list_bridge_port_elements(&wanted, a, false);
	/* No update turns anti-spoofing off, and netd has elements for an overlay's ports. */
	if (*a->port)
		antispoof_list_elements(&wanted, &(struct antispoof){ a->port, a->mac, a->addrs,
								      a->n_addrs });
	surplus_elements_subtract(ret, &wanted);
}

static int check_surplus_elements(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements own = { 0 }, shared = { 0 };
	int r = find_obsolete_bridge_elements(nl, a, &shared, e);
	struct err next;

	if (r > 0)
		r = surplus_elements_check(nl, &shared, of_any_network, e);
	list_surplus_elements(&own, a);

	return err_keep_first(r, e,
			      surplus_elements_check(nl, &own, element_filter_by_owner(a->owner),
						     &next),
			      &next);
}

/* The chain of a former ACL goes with the last jump to it. */
static int remove_surplus_elements(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	int r;

	list_surplus_elements(&c, a);
	r = surplus_elements_remove(nl, &c, element_filter_by_owner(a->owner), e);
	if (r == 0)
		r = shared_chain_prune(nl, &a->of_network, SHARED_CHAIN_ACLS, e);

	return r < 0 ? r : 0;
}

struct bridge_usage {
	struct owned_elements *of;
	size_t n_unused;
};

static int mark_bridge_in_use(const struct nft_elem *elem, void *data)
{
	struct bridge_usage *u = data;

	for (size_t i = 0; i < u->of->n; i++) {
		struct owned_element *c = &u->of->list[i];

		if (c->state == OWNERSHIP_OTHER || !nft_keys_share_bridge(&elem->key, &c->key))
			continue;
		c->state = OWNERSHIP_OTHER;
		u->n_unused--;
	}

	return u->n_unused == 0 ? -ECANCELED : 0;
}

/*
 * Delete the shared elements of bridges without containers: of @on's bridge, or if @on is NULL, all
 * that @network (NULL: any) owns.
 *
 * The dump stops as soon as every bridge is known to be in use, so the socket cannot be used for
 * another dump afterwards.  (Closing a second socket would block until earlier deletions are
 * complete.)
 *
 * Return: the number deleted, -ERESTART or -EINTR to retry, or another errno.
 */
static int try_release_unused_bridges(struct nl *nl, const struct forward_policy *on,
				      const struct owner *network, struct err *e)
{
	const struct element_filter ours = { .match = tag_matches_network,
					     .data = on ? NULL : network };
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	struct bridge_usage u = { .of = &c };
	struct nft_batch b;
	uint32_t genid;
	int n = 0, r;

	for (size_t i = 0; on && shared_sets[i]; i++)
		owned_elements_append(&c, shared_sets[i], on->ifname, on->ifname);
	if ((r = nft_get_genid(nl, &genid, e)) < 0 ||
	    (r = on ? owned_elements_match(nl, &c, ours, e)
		    : owned_elements_find(nl, shared_sets, ours, &c, e)) < 0)
		return r;
	for (size_t i = 0; i < c.n; i++)
		if (!on || c.list[i].state == OWNERSHIP_OURS)
			c.list[u.n_unused++] = c.list[i];
	if ((c.n = u.n_unused) == 0)
		return 0;
	r = nft_dump_elems(nl, &ruleset_admitted4, mark_bridge_in_use, &u, e);
	if (r == 0)
		r = nft_dump_elems(nl, &ruleset_admitted6, mark_bridge_in_use, &u, e);
	if (r < 0 && r != -ECANCELED)
		return r;

	nft_begin_batch(&b, nl, genid);
	for (size_t i = 0; i < c.n; i++) {
		if (c.list[i].state == OWNERSHIP_OTHER)
			continue;
		nft_del_elem(&b, c.list[i].set, &c.list[i].key);
		n++;
	}
	r = nft_commit(&b, e);

	return r < 0 ? r : n;
}

static int release_unused_bridges(struct nl *nl, const struct forward_policy *on,
				  const struct owner *network, struct err *e)
{
	int r = -ERESTART, tries = 0;

	while (nft_should_retry(&r, &tries, e))
		r = try_release_unused_bridges(nl, on, network, e);

	return r == -EOPNOTSUPP ? 0 : r;
}

int forward_policy_prune_unused(struct nl *nl, struct err *e)
{
	int lists = shared_chain_prune(nl, NULL, SHARED_CHAIN_ACLS, e), shared;

	if (lists < 0)
		return lists;
	shared = release_unused_bridges(nl, NULL, NULL, e);

	return shared < 0 ? shared : lists + shared;
}

/* ---- add -------------------------------------------------------------------------- */

/*
 * Bridged traffic between neighbours bypasses conntrack and the ACLs unless br_netfilter passes it
 * to the IP hooks.
 */
static int enable_br_netfilter_for_acls(const struct forward_policy *a, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	int r;

	if (!has_acls(a) || !*a->port)
		return 0;
	if (access("/proc/sys/net/bridge", F_OK) < 0)
		return err_cni(e, CNI_E_CONFIG,
			       "%s: filtering between containers of one bridge needs the kernel "
			       "module br_netfilter: load it (modprobe br_netfilter, and add it to "
			       "/etc/modules-load.d)",
			       acl_is_set(&a->ingress) ? "ingress" : "egress");
	r = nl_open(NETLINK_ROUTE, &nl, e);

	return r < 0 ? r : bridge_enable_netfilter(nl, a->bridge, e);
}

/* Appends the router's element to @own, unless another attachment has it. */
static int list_router_element_if_free(struct nl *nl, const struct forward_policy *a,
				       struct owned_elements *own, struct err *e)
{
	const struct element_filter others = { .match = tag_matches_other_attachment,
					       .data = a->owner };
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	int r;

	list_router_element(&c, a, false);
	r = c.n > 0 ? owned_elements_match(nl, &c, others, e) : 0;
	if (r == 0)
		list_router_element(own, a, false);

	return r < 0 ? r : 0;
}

/*
 * The port's elements are added first.  The table is created or repaired even if there is no
 * address. Zone sources are recorded before firewalld gets them, so that DEL always finds them.
 */
static int add_forward_elements(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements port = { 0 }, own = { 0 }, zoned = { 0 };
	struct ruleset rs = ruleset_inet;
	int r = 0;

	rs.mark = a->mark;
	list_bridge_port_elements(&port, a, false);
	list_container_address_elements(&own, a, false);
	list_bridge_elements(&own, a, true);
	list_firewalld_elements(&zoned, a, false);
	/* A container that starts again without a DEL may have another MAC address. */
	if (port.n > 0 &&
	    ((r = owned_elements_acquire(nl, &ruleset_bridge, &port, a->owner, e)) < 0 ||
	     (r = owned_elements_prune(nl, &port, antispoof_sets, a->owner, e)) < 0))
		return r;
	if ((r = list_router_element_if_free(nl, a, &own, e)) < 0 ||
	    (r = owned_elements_acquire(nl, &rs, &own, a->owner, e)) < 0 ||
	    (!a->prune && !a->keep_surplus &&
	     (r = owned_elements_prune(nl, &own, own_sets, a->owner, e)) < 0) ||
	    zoned.n == 0)
		return r < 0 ? r : 0;
	if ((r = owned_elements_acquire(nl, &ruleset_inet, &zoned, a->owner, e)) < 0 ||
	    (r = firewalld_add_sources(a->zone, a->addrs, a->n_addrs, e)) < 0)
		return r;

	return r > 0 ? 0 : err_cni(e, CNI_E_AGAIN, "firewalld has just stopped: try again");
}

/* Call @fn for each address family of the attachment. */
static int for_each_address_family(struct nl *nl, const struct forward_policy *a,
				   int (*fn)(struct nl *nl, uint8_t family, struct err *e),
				   struct err *e)
{
	int r = forward_policy_has_family(a, AF_INET) ? fn(nl, AF_INET, e) : 0;

	return r == 0 && forward_policy_has_family(a, AF_INET6) ? fn(nl, AF_INET6, e) : r;
}

int forward_policy_validate_config(const struct forward_policy *a, struct err *e)
{
	if (a->internal && a->backend == FORWARD_BACKEND_IPTABLES)
		return err_cni(
			e, CNI_E_FIELD,
			"internal: not supported with backend iptables: omit the key backend");
	if (a->strict && (a->policy == INGRESS_OPEN || a->backend == FORWARD_BACKEND_IPTABLES))
		return err_cni(e, CNI_E_FIELD,
			       "strict: needs the ingressPolicy \"same-bridge\" or \"isolated\", "
			       "and a backend other than iptables");

	return 0;
}

/* Refuses settings that could not be enforced. */
static int validate_forward_policy(const struct forward_policy *a, struct err *e)
{
	const char *key = a->policy != INGRESS_OPEN ? "ingressPolicy"
			  : a->internal		    ? "internal"
			  : acl_is_set(&a->ingress) ? "ingress"
			  : acl_is_set(&a->egress)  ? "egress"
						    : NULL;

	if (!*a->ifname && key)
		return err_cni(e, CNI_E_CONFIG,
			       "%s: needs a bridge on the host, but prevResult.interfaces[0] is "
			       "not a host interface",
			       key);
	if (a->spoofchk && (!*a->port || !a->has_mac))
		return err_cni(e, CNI_E_CONFIG,
			       "spoofchk: needs the container's bridge port, as "
			       "prevResult.interfaces[1], and its MAC in prevResult.interfaces");

	return forward_policy_validate_config(a, e);
}

static int delete_forward_elements(struct nl *nl, const void *what, struct err *e);

int forward_policy_add(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	const bool nftables = forward_policy_uses_nftables(a);
	int r = validate_forward_policy(a, e);

	if (r < 0 || !*a->ifname)
		return r;
	if (nftables)
		r = enable_br_netfilter_for_acls(a, e);
	for (int try = 0; nftables && (try == 0 ? r == 0 : r == -ENOENT && try < ACL_TRIES); try++)
		if ((r = acl_install_chain(nl, &a->ingress, &a->of_network, e)) == 0 &&
		    (r = acl_install_chain(nl, &a->egress, &a->of_network, e)) == 0)
			r = add_forward_elements(nl, a, e);
	if (r == 0 && a->backend == FORWARD_BACKEND_IPTABLES)
		r = iptables_run_op(forward_policy_iptables, FIREWALL_ADD, a, e);
	if (r == 0 && nftables)
		r = remove_obsolete_bridge_elements(nl, a, e);
	if (r == 0 && nftables && a->prune)
		r = remove_surplus_elements(nl, a, e);
	if (r == 0 && nftables)
		r = for_each_address_family(nl, a, docker_bridges_sync, e);
	/* A failed REPAIR must not lift the restrictions of a running container. */
	if (r < 0 && nftables && !a->prune && !a->keep_surplus)
		(void)delete_forward_elements(nl, a, NULL);

	return r < 0 ? err_wrap(e, r, "add forwarding rules") : 0;
}

/* ---- del, gc ------------------------------------------------------------------------ */

static int find_forward_elements(struct nl *nl, struct element_filter filter,
				 struct owned_elements *ret, struct err *e)
{
	int r = owned_elements_find(nl, own_sets, filter, ret, e);

	if (r == 0)
		r = owned_elements_find(nl, other_sets, filter, ret, e);

	return r < 0 ? r : owned_elements_find(nl, antispoof_sets, filter, ret, e);
}

/* Remove the zone sources before their record.  A stopped firewalld has lost them already. */
static int release_elements_and_zone_sources(struct nl *nl, const char *zone,
					     struct owned_elements *c, struct element_filter filter,
					     struct err *e)
{
	AUTO_FREE struct ip_addr *addrs = xcalloc(c->n + 1, sizeof(*addrs));
	int r = owned_elements_match(nl, c, filter, e);
	size_t n = 0;

	for (size_t i = 0; i < c->n; i++) {
		const struct owned_element *one = &c->list[i];

		if (one->state != OWNERSHIP_OURS ||
		    (one->set != &ruleset_zoned4 && one->set != &ruleset_zoned6))
			continue;
		addrs[n].family = one->set == &ruleset_zoned4 ? AF_INET : AF_INET6;
		memcpy(addrs[n].b, one->key.b, ip_size(addrs[n].family));
		n++;
	}
	if (r > 0 && n > 0 && firewalld_bus_allowed())
		r = firewalld_remove_sources(zone, addrs, n, e);

	return r < 0 ? r : owned_elements_release(nl, c, filter, e);
}

/* Finds the elements by the keys in prevResult or, without a host interface, by owner tag. */
static int delete_forward_elements(struct nl *nl, const void *what, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	const struct forward_policy *a = what;
	int own, lists = 0, r = 0;
	bool listed = false;

	if (*a->ifname) {
		list_firewalld_elements(&c, a, true);
		list_container_address_elements(&c, a, true);
		list_router_element(&c, a, true);
		list_bridge_port_elements(&c, a, true);
	} else if ((r = find_forward_elements(nl, element_filter_by_owner(a->owner), &c, e)) < 0) {
		return r;
	}
	own = release_elements_and_zone_sources(nl, a->zone, &c, element_filter_by_owner(a->owner),
						e);
	/* Anti-spoofing elements with another MAC: a later plugin of the chain has changed it. */
	if (own < 0 || (r = owned_elements_prune(nl, &c, antispoof_sets, a->owner, e)) < 0)
		return own < 0 ? own : r;
	own += r;

	for (const struct acl *list = &a->ingress; list;
	     list = list == &a->ingress ? &a->egress : NULL) {
		r = acl_is_set(list) ? shared_chain_release(nl, list->name, e) : 0;
		if (r < 0)
			return r;
		lists += r;
	}
	/* The config may have changed since ADD. */
	for (size_t i = 0; i < c.n; i++)
		listed |= c.list[i].state == OWNERSHIP_OURS && c.list[i].data.len > 0;
	if (lists == 0 && listed &&
	    (lists = shared_chain_prune(nl, NULL, SHARED_CHAIN_ACLS, e)) < 0)
		return lists;

	if (*a->ifname ? a->n_addrs > 0 : own > 0)
		r = release_unused_bridges(nl, *a->ifname ? a : NULL, &a->of_network, e);

	return r < 0 ? r : own + lists + r;
}

static int gc_forward_elements(struct nl *nl, const void *what, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	const struct gc *gc = what;
	int own = find_forward_elements(nl, element_filter_garbage(gc), &c, e), lists, shared = 0;

	if (own == 0)
		own = release_elements_and_zone_sources(nl, gc->zone, &c,
							element_filter_garbage(gc), e);
	if (own < 0 || (lists = shared_chain_prune(nl, &gc->owner, SHARED_CHAIN_ACLS, e)) < 0)
		return own < 0 ? own : lists;
	if (gc->n_valid == 0)
		shared = release_unused_bridges(nl, NULL, &gc->owner, e);

	return shared < 0 ? shared : own + lists + shared;
}

static const struct firewall_ops part = {
	.doing = { [FIREWALL_DEL] = "delete forwarding rules",
		   [FIREWALL_GC] = "delete stale forwarding rules" },
	.nftables = { [FIREWALL_DEL] = delete_forward_elements,
		      [FIREWALL_GC] = gc_forward_elements },
	.iptables = forward_policy_iptables,
	.shows = forward_policy_has_iptables_chain,
};

int forward_policy_del(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	return firewall_dispatch_to_backend(nl, &part, FIREWALL_DEL,
					    a->backend == FORWARD_BACKEND_IPTABLES, a, e);
}

int forward_policy_gc(struct nl *nl, enum forward_backend backend, const struct gc *gc,
		      struct err *e)
{
	return firewall_dispatch_to_backend(nl, &part, FIREWALL_GC,
					    backend == FORWARD_BACKEND_IPTABLES, gc, e);
}

/* ---- check ------------------------------------------------------------------------- */

static int check_forward_elements(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements own = { 0 }, port = { 0 };
	struct ruleset rs = ruleset_inet;
	struct err next;
	int r;

	rs.mark = a->mark;
	list_container_address_elements(&own, a, false);
	list_bridge_elements(&own, a, true);
	list_firewalld_elements(&own, a, false);
	list_bridge_port_elements(&port, a, false);
	r = list_router_element_if_free(nl, a, &own, e);
	if (r == 0)
		r = owned_elements_check(nl, &rs, &own, a->owner, e);
	if (port.n > 0)
		r = err_keep_first(r, e,
				   owned_elements_check(nl, &ruleset_bridge, &port, a->owner,
							&next),
				   &next);
	if (r == 0 && a->backend == FORWARD_BACKEND_FIREWALLD) {
		r = firewalld_check_sources(a->zone, a->addrs, a->n_addrs, e);
		return r != 0 ? (r < 0 ? r : 0)
			      : err_cni(e, CNI_E_CHECK, "firewalld is not running");
	}

	return r;
}

/* A recreated bridge has lost nf_call_iptables, whatever the host's global setting is. */
static int check_br_netfilter(const struct forward_policy *a, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link bridge;
	int r;

	if (!has_acls(a) || !*a->port)
		return 0;
	if ((r = nl_open(NETLINK_ROUTE, &nl, e)) < 0 ||
	    (r = link_get(nl, a->bridge, &bridge, e)) < 0)
		return r;

	return bridge.filters_ip
		       ? 0
		       : cni_check_report_mismatch(
				 e,
				 "bridge %s has nf_call_iptables off, so traffic between its "
				 "ports bypasses the ingress and egress lists",
				 a->bridge);
}

int forward_policy_check(struct nl *nl, const struct forward_policy *a, struct err *e)
{
	const bool nftables = forward_policy_uses_nftables(a);
	struct err next;
	int r;

	if (!*a->ifname)
		return 0;
	r = nftables ? check_forward_elements(nl, a, e) : 0;
	if (nftables && a->prune)
		r = err_keep_first(r, e, check_surplus_elements(nl, a, &next), &next);
	r = err_keep_first(r, e, check_br_netfilter(a, &next), &next);
	r = err_keep_first(r, e, acl_check_chain(nl, &a->ingress, &next), &next);
	r = err_keep_first(r, e, acl_check_chain(nl, &a->egress, &next), &next);
	if (a->backend == FORWARD_BACKEND_IPTABLES)
		r = err_keep_first(r, e,
				   iptables_run_op(forward_policy_iptables, FIREWALL_CHECK, a,
						   &next),
				   &next);
	if (nftables)
		r = err_keep_first(r, e,
				   for_each_address_family(nl, a, docker_bridges_check, &next),
				   &next);

	return r < 0 ? err_wrap(e, r, "forwarding rules") : 0;
}

/* ---- with masquerading and ports, in one transaction ------------------------------------------- */

/*
 * Not possible with ports of one host address (they need a conflict check), port conditions and
 * ACLs (they have chains), or anti-spoofing and isolated ports (they are in another table).
 */
static bool fits_one_nft_transaction(const struct firewall_batch *j)
{
	const struct publish *p = j->publish;
	const struct forward_policy *a = j->admit;

	for (size_t i = 0; p && i < p->n_ports; i++)
		if (!ip_is_unspecified(&p->ports[i].host_ip))
			return false;

	return (!j->masq || j->masq->backend != MASQ_IPTABLES) &&
	       (!p || (!p->iptables && !port_conditions_are_set(p->gate4) &&
		       !port_conditions_are_set(p->gate6))) &&
	       (!a || (*a->ifname && a->backend == FORWARD_BACKEND_NFTABLES &&
		       a->policy != INGRESS_ISOLATED && !a->spoofchk && !has_acls(a)));
}

int firewall_add_in_one_transaction(struct nl *nl, const struct firewall_batch *j, struct err *e)
{
	struct ruleset rs = j->publish ? ruleset_publish : j->admit ? ruleset_inet : ruleset_masq;
	const struct owner *owner = NULL; /* the same in each part */
	AUTO(owned_elements_clear) struct owned_elements c = { 0 };
	int r;

	if (!fits_one_nft_transaction(j))
		return 0;
	if (j->publish) {
		dnat_list_elements(&c, j->publish);
		owner = j->publish->owner;
	}
	if (j->masq) {
		masq_list_elements(&c, j->masq);
		owner = j->masq->owner;
	}
	if (j->admit) {
		list_container_address_elements(&c, j->admit, false);
		list_router_element(&c, j->admit, false);
		list_bridge_elements(&c, j->admit, true);
		rs.mark = j->admit->mark;
		owner = j->admit->owner;
	}
	r = owned_elements_acquire(nl, &rs, &c, owner, e);
	if (r < 0)
		return r == -EEXIST ? 0 : r;
	if (j->masq)
		r = masq_drop_stale_floating(nl, j->masq, &c, e);
	if (j->admit && r == 0)
		r = remove_obsolete_bridge_elements(nl, j->admit, e);
	if (j->admit && r == 0)
		r = for_each_address_family(nl, j->admit, docker_bridges_sync, e);

	return r < 0 ? r : 1;
}
