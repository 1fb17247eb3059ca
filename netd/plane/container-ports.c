/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * container-ports - bridge ports and nftables elements of this node's containers
 *
 * A port does not learn, and is locked to the container's MAC, which has a static FDB entry. The
 * table `bridge heddle` prevents address spoofing, and `inet heddle` masquerades packets that leave
 * the network. Containers of other network types use both too (lib/firewall/forward/antispoof.h,
 * lib/firewall/forward/masquerade.h).
 *
 * Checking one container takes a dozen netlink requests, and a control call must not wait for a
 * thousand containers, so only a few are checked in each loop iteration.
 */
#include <errno.h>
#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/ports/route-localnet.h"
#include "lib/firewall/forward/masquerade.h"
#include "lib/firewall/forward/antispoof.h"
#include "lib/kernel/missing-features.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "netd/plane/gratuitous-arp.h"
#include "netd/plane/private.h"

#define LOG_AREA "plane"
#include "netd/loop/log.h"

/* ---- the port ----------------------------------------------------------------------- */

static void warn_port_locking_unsupported(void)
{
	static bool warned;
	struct err missing;

	if (warned)
		return;
	warned = true;
	(void)feature_report_kernel_lacks(FEATURE_LOCKED_PORTS, &missing);
	log_warning("%s", missing.msg);
}

/*
 * Lock the port and add its FDB entry. @changed counts repairs, and is NULL for a new container.
 * The FDB lookup is skipped then, because every rtnetlink request waits for the RTNL lock.
 */
static int ensure_locked_bridge_port(struct plane *p, const struct plane_net *net,
				     const struct plane_endpoint *ep, uint32_t *changed,
				     struct err *e)
{
	const char *name = ep->owner.host_ifname;
	struct link link;
	int r = link_find(p->rtnl, name, &link, e), has_fdb_entry = 0;
	uint32_t n = 0;

	if (r < 0)
		return r;
	if (r == 0)
		return err_msg(e, ENODEV, "network %s: interface %s is missing", net->conf.name,
			       name);
	if (link.master && link.master != net->ifindexes.bridge)
		return err_msg(e, ENODEV, "network %s: %s is attached to a bridge other than %s",
			       net->conf.name, name, net->bridge);
	/* The bridge was deleted, which released its ports. */
	if (!link.master) {
		n++;
		link_put_master(p->rtnl, link.index, net->ifindexes.bridge);
	} else if (changed) {
		has_fdb_entry = fdb_has_static_entry(p->rtnl, link.index, ep->mac, e);
		if (has_fdb_entry < 0)
			return has_fdb_entry;
	}
	if (link.unsupported_port_flags & LINK_PORT_LOCKED)
		warn_port_locking_unsupported();
	/* Unknown unicast is not flooded: the MACs of all containers are known. */
	if ((link.port_flags & LINK_PORT_FORWARDING) !=
		    (LINK_PORT_MANAGED & ~link.unsupported_port_flags) &&
	    ++n)
		link_put_bridge_port_flags(p->rtnl, link.name, NULL, LINK_PORT_MANAGED,
					   LINK_PORT_FORWARDING);
	if (!has_fdb_entry && ++n)
		fdb_put_add_static_mac(p->rtnl, link.index, ep->mac);
	if (changed)
		*changed += n;

	return nl_commit(p->rtnl, e);
}

static void delete_port_fdb_entry(struct plane *p, const struct plane_endpoint *ep)
{
	struct link link;

	if (link_find(p->rtnl, ep->owner.host_ifname, &link, NULL) <= 0)
		return;
	fdb_put_delete_static_mac(p->rtnl, link.index, ep->mac);
	(void)nl_commit(p->rtnl, NULL);
}

/* ---- per-container nftables elements --------------------------------------- */

static void list_antispoof_elements(struct owned_elements *ret, const struct plane_endpoint *ep)
{
	antispoof_list_elements(ret, &(struct antispoof){ ep->owner.host_ifname, ep->mac, ep->ips,
							  ep->n_ips });
}

/* The result borrows @nets, which receives the container's addresses. */
static struct masq endpoint_masq_config(const struct plane_net *net,
					const struct plane_endpoint *ep,
					struct ip_net nets[PLANE_IPS])
{
	for (size_t i = 0; i < ep->n_ips; i++)
		nets[i] = ip_host_net(&ep->ips[i]);

	return (struct masq){ .owner = &ep->owner,
			      .network = net->conf.name,
			      .host_route_ifname = net->bridge,
			      .addrs = nets,
			      .n_addrs = ep->n_ips };
}

/* Install anti-spoofing and masquerading as configured. @changed: see ensure_locked_bridge_port() */
static int ensure_endpoint_nft_elements(struct plane *p, const struct plane_net *net,
					const struct plane_endpoint *ep, uint32_t *changed,
					struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements elements = { 0 };
	struct ip_net nets[PLANE_IPS];
	const struct masq m = endpoint_masq_config(net, ep, nets);
	uint32_t n = 0;
	struct err step_error;
	int r = 0, result = 0;

	list_antispoof_elements(&elements, ep);
	if (net->conf.antispoof) {
		if (changed)
			r = owned_elements_check(p->nft, &ruleset_antispoof, &elements, &ep->owner,
						 e);
		else
			r = -ESTALE;
	}
	if (r == -ESTALE && ++n)
		r = owned_elements_acquire(p->nft, &ruleset_antispoof, &elements, &ep->owner, e);
	if (plane_network_is_masqueraded(net) && (r == 0 || changed)) {
		if (changed)
			result = masq_check(p->nft, &m, &step_error);
		else
			result = -ESTALE;
	}
	p->may_have_unmasqueraded_flows |= changed && result == -ESTALE;
	if (result == -ESTALE && ++n)
		result = masq_add(p->nft, &m, &step_error);
	if (changed)
		*changed += n;

	return err_keep_first(r, e, result, &step_error);
}

/* Release the elements that the network's settings do not require, or @all of them. */
static int release_endpoint_nft_elements(struct plane *p, const struct plane_net *net,
					 const struct plane_endpoint *ep, bool all, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements elements = { 0 };
	struct ip_net nets[PLANE_IPS];
	const struct masq m = endpoint_masq_config(net, ep, nets);
	struct err step_error;
	int r = 0;

	list_antispoof_elements(&elements, ep);
	if (all || !net->conf.antispoof)
		r = owned_elements_release(p->nft, &elements, element_filter_by_owner(&ep->owner),
					   e);
	r = r < 0 ? r : 0;

	if (all || !plane_network_is_masqueraded(net))
		return err_keep_first(r, e, masq_del(p->nft, &m, &step_error), &step_error);
	return r;
}

bool plane_endpoint_was_attached(struct plane *p, const struct plane_endpoint *ep)
{
	const struct plane_net *net = plane_find_served_network(p, &ep->network);
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	struct link link;

	if (net && net->conf.antispoof) {
		list_antispoof_elements(&owned, ep);
		return owned_elements_check(p->nft, &ruleset_antispoof, &owned, &ep->owner, NULL) ==
		       0;
	}

	return net && link_find(p->rtnl, ep->owner.host_ifname, &link, NULL) > 0 &&
	       fdb_has_static_entry(p->rtnl, link.index, ep->mac, NULL) > 0;
}

/* ---- containers that ended while netd was stopped ---------------------------------------- */

static bool is_tag_of_deleted_port(const char *tag, size_t len, const void *data)
{
	char link[IFNAMSIZ];

	return owner_tag_matches_network(data, tag, len) && owner_tag_to_ifname(tag, len, link) &&
	       if_nametoindex(link) == 0;
}

int plane_gc_nft_elements(struct plane *p, const struct plane_net *net, struct err *e)
{
	static const struct nft_set *const masq_sets[] = { &ruleset_masq4, &ruleset_masq6, NULL };
	struct owner owner;
	const struct element_filter orphaned = { .match = is_tag_of_deleted_port, .data = &owner };
	int r;

	owner_init_network(&owner, net->conf.name);
	r = owned_elements_delete_matching(p->nft, antispoof_sets, orphaned, e);
	if (r < 0)
		return r;
	return owned_elements_delete_matching(p->nft, masq_sets, orphaned, e);
}

/* ---- all nftables elements of a network ------------------------------------ */

int plane_ensure_nft_elements(struct plane *p, struct plane_net *net, struct err *e)
{
	int r = plane_isolate_network(p, net, e);
	struct err step_error;

	p->may_have_unmasqueraded_flows |= net->endpoints && plane_network_is_masqueraded(net);
	/* route_localnet stays enabled after the published port that needed it is gone. */
	if (localnet_is_on(net->bridge))
		r = err_keep_first(r, e, ruleset_ensure(p->nft, &ruleset_localnet, &step_error),
				   &step_error);
	for (struct local_endpoint *l = net->endpoints; l; l = l->next)
		r = err_keep_first(r, e,
				   ensure_endpoint_nft_elements(p, net, &l->conf, NULL,
								&step_error),
				   &step_error);

	return r;
}

int plane_prune_nft_elements(struct plane *p, struct plane_net *net, struct err *e)
{
	int r = plane_prune_network_isolation(p, net, e);
	struct err step_error;

	for (struct local_endpoint *l = net->endpoints; l; l = l->next)
		r = err_keep_first(r, e,
				   release_endpoint_nft_elements(p, net, &l->conf, false,
								 &step_error),
				   &step_error);

	return r;
}

/* ---- reconciliation -------------------------------------------------------- */

void plane_schedule_endpoint_check(struct plane *p, struct local_endpoint *l)
{
	l->check_at_next_timer = true;
	plane_schedule_reconcile(p);
}

void plane_schedule_network_cleanup(struct plane *p, struct plane_net *net)
{
	net->has_kernel_leftovers = true;
	plane_schedule_reconcile(p);
}

void plane_schedule_empty_network_check(struct plane *p, struct plane_net *net)
{
	net->needs_empty_network_check = true;
	plane_schedule_reconcile(p);
}

void plane_mark_endpoint_checks_due(struct plane_net *net)
{
	for (struct local_endpoint *l = net->endpoints; l; l = l->next) {
		l->check_due_now |= l->check_at_next_timer;
		l->check_at_next_timer = false;
	}
}

void plane_mark_port_checks_due(struct plane_net *net)
{
	for (struct local_endpoint *l = net->endpoints; l; l = l->next)
		l->port_dirty = l->check_due_now = true;
}

void plane_mark_nft_checks_due(struct plane_net *net)
{
	for (struct local_endpoint *l = net->endpoints; l; l = l->next)
		l->nft_dirty = l->check_due_now = true;
}

static void reconcile_local_endpoint(struct plane *p, struct plane_net *net,
				     struct local_endpoint *l)
{
	static struct log_ratelimit ratelimit;
	uint32_t changed = 0;
	struct err e;
	int r;

	l->check_due_now = false;
	if (l->nft_dirty) {
		r = ensure_endpoint_nft_elements(p, net, &l->conf, &changed, &e);
		l->nft_dirty = r < 0;
		p->counters.repaired_nft_elements += l->nft_was_synced ? changed : 0;
		l->nft_was_synced |= r == 0;
		if (r < 0) {
			log_ratelimited(&ratelimit, LOG_WARNING, LOG_AREA, "%s; retrying", e.msg);
			p->counters.failures++;
			plane_schedule_endpoint_check(p, l);
		}
	}
	if (!l->port_dirty)
		return;
	l->port_dirty = false;
	changed = 0;
	/* A missing port is not an error: the container's engine detaches it. */
	r = ensure_locked_bridge_port(p, net, &l->conf, &changed, NULL);
	if (r == 0) {
		p->counters.repaired_ports += l->port_was_synced ? changed : 0;
		l->port_was_synced = true;
	}
	/* The link event may have been lost in an overrun. */
	if (p->events.on_port && (r == 0 || r == -ENODEV))
		p->events.on_port(p->events.ctx, &l->conf.owner, r < 0);
}

bool plane_run_endpoint_checks(struct plane *p, struct plane_net *net, size_t *budget)
{
	struct local_endpoint *before = NULL, *last;

	for (struct local_endpoint *l = net->endpoints; l; before = l, l = l->next) {
		if (!l->check_due_now)
			continue;
		if (*budget > 0) {
			--*budget;
			reconcile_local_endpoint(p, net, l);
			continue;
		}
		/*
		 * Rotate the list to resume here, or a slow host would starve the later endpoints.
		 */
		for (last = l; last->next;)
			last = last->next;
		if (before) {
			last->next = net->endpoints;
			net->endpoints = l;
			before->next = NULL;
		}
		return true;
	}

	return false;
}

/* ---- attaching and detaching ----------------------------------------------- */

static uint32_t hash_port_name(const char *port)
{
	return hash_table_fnv1a(port, strlen(port));
}

static bool endpoint_is_in_network(const struct local_endpoint *l, const struct plane_net *net)
{
	return net ? l->net == net : l->net->is_served_here;
}

struct local_endpoint *plane_find_endpoint_by_port(const struct plane *p,
						   const struct plane_net *net, const char *port)
{
	struct hash_node *n = hash_table_find(&p->endpoints_by_port, hash_port_name(port));

	for (; n; n = hash_table_find_next(n)) {
		struct local_endpoint *l = HASH_ENTRY(struct local_endpoint, by_port, n);

		if (endpoint_is_in_network(l, net) && strcmp(l->conf.owner.host_ifname, port) == 0)
			return l;
	}

	return NULL;
}

struct local_endpoint *plane_find_endpoint_by_mac(const struct plane *p,
						  const struct plane_net *net, const uint8_t mac[6])
{
	struct hash_node *n = hash_table_find(&p->endpoints_by_mac, hash_table_fnv1a(mac, 6));

	for (; n; n = hash_table_find_next(n)) {
		struct local_endpoint *l = HASH_ENTRY(struct local_endpoint, by_mac, n);

		if (endpoint_is_in_network(l, net) &&
		    memcmp(l->conf.mac, mac, sizeof(l->conf.mac)) == 0)
			return l;
	}

	return NULL;
}

static void insert_local_endpoint(struct plane *p, struct local_endpoint *l)
{
	l->next = l->net->endpoints;
	l->net->endpoints = l;
	hash_table_add(&p->endpoints_by_port, &l->by_port,
		       hash_port_name(l->conf.owner.host_ifname));
	hash_table_add(&p->endpoints_by_mac, &l->by_mac,
		       hash_table_fnv1a(l->conf.mac, sizeof(l->conf.mac)));
	p->counters.endpoints++;
	p->has_unflushed_changes = true;
}

/*
 * Deferred, so that ADD does not wait while the kernel floods each frame to all ports.  The host does
 * not hear its own frame, and Docker's containers send none, so its neighbour entry is updated directly.
 */
void plane_send_garps(struct plane *p, struct plane_net *net)
{
	for (struct local_endpoint *l = net->endpoints; l; l = l->next) {
		for (size_t i = 0; l->needs_garp && i < l->conf.n_ips; i++) {
			fdb_put_update_neighbour(p->rtnl, net->ifindexes.bridge, &l->conf.ips[i],
						 l->conf.mac);
			(void)nl_commit(p->rtnl, nullptr);
			p->counters.garps_sent +=
				gratuitous_arp_send(p->garp_fd, net->ifindexes.bridge,
						    &l->conf.ips[i], l->conf.mac) == 0;
		}
		l->needs_garp = false;
	}
}

/* Detaches any endpoint with the same port. On failure, returns NULL and an errno in *@r. */
static struct local_endpoint *
create_local_endpoint(struct plane *p, const struct plane_endpoint *ep, int *r, struct err *e)
{
	struct plane_net *net = plane_find_served_network(p, &ep->network);
	struct local_endpoint *l;

	if (net)
		*r = plane_detach_endpoint(p, &ep->network, ep->owner.host_ifname, e);
	else
		*r = err_msg(e, ENOENT, "%s: its network is not set up on this node",
			     ep->owner.host_ifname);
	if (*r < 0)
		return NULL;
	l = xcalloc(1, sizeof(*l));
	l->net = net;
	l->conf = *ep;

	return l;
}

int plane_attach_endpoint(struct plane *p, const struct plane_endpoint *ep, struct err *e)
{
	int r;
	struct local_endpoint *l = create_local_endpoint(p, ep, &r, e);

	if (!l)
		return r;
	r = ensure_endpoint_nft_elements(p, l->net, ep, NULL, e);
	if (r == 0)
		r = ensure_locked_bridge_port(p, l->net, ep, NULL, e);
	if (r == 0 && !l->net->endpoints)
		r = plane_enable_ip_forwarding(l->net, e);
	if (r < 0) {
		(void)release_endpoint_nft_elements(p, l->net, ep, true, NULL);
		free(l);
		return r;
	}
	plane_leave_separation_to_config(p, l->net, ep);
	l->port_was_synced = l->nft_was_synced = l->needs_garp = true;
	insert_local_endpoint(p, l);

	return 0;
}

int plane_adopt_endpoint(struct plane *p, const struct plane_endpoint *ep, struct err *e)
{
	int r;
	struct local_endpoint *l = create_local_endpoint(p, ep, &r, e);

	if (!l)
		return r;
	l->net->devices_dirty |= !l->net->endpoints; /* the first container enables forwarding */
	insert_local_endpoint(p, l);
	l->port_dirty = l->nft_dirty = true;
	plane_schedule_endpoint_check(p, l);

	return 0;
}

int plane_detach_endpoint(struct plane *p, const struct network_id *network, const char *port,
			  struct err *e)
{
	struct plane_net *net = plane_find_served_network(p, network);
	struct local_endpoint *l = net ? plane_find_endpoint_by_port(p, net, port) : NULL, **at;
	struct entry_tuple fdb = { .kind = ENTRY_FDB };
	int r;

	if (!l)
		return 0;
	for (at = &net->endpoints; *at != l; at = &(*at)->next)
		;
	*at = l->next;
	hash_table_remove(&p->endpoints_by_port, &l->by_port);
	hash_table_remove(&p->endpoints_by_mac, &l->by_mac);
	p->counters.endpoints--;
	p->has_unflushed_changes = true;
	r = release_endpoint_nft_elements(p, net, &l->conf, true, e);
	if (r < 0)
		plane_schedule_network_cleanup(p, net);
	delete_port_fdb_entry(p, &l->conf);
	/* A remote container may have this MAC by now: install its deferred FDB entry. */
	memcpy(fdb.mac, l->conf.mac, sizeof(fdb.mac));
	fdb_state_requeue_entry(&net->fdb, &fdb);
	free(l);
	/* The last container's config may have had an open bridge, or other allow-lists. */
	if (!net->endpoints)
		plane_schedule_empty_network_check(p, net);

	return r;
}
