/* SPDX-License-Identifier: GPL-2.0-or-later */
/* antispoof - see antispoof.h. */
#include "lib/firewall/forward/antispoof.h"

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/cni/gc.h"
#include "lib/firewall/elements/owned-nft-elements.h"

const struct nft_set *const antispoof_sets[] = {
	&ruleset_antispoof_ports,  &ruleset_antispoof_mac,     &ruleset_antispoof_ip4,
	&ruleset_antispoof_ip6,	   &ruleset_antispoof_mac_ip4, &ruleset_antispoof_mac_ip6,
	&ruleset_antispoof_nd_mac, &ruleset_antispoof_nd_ip,   NULL
};

/* Append the elements that permit the source @addr: port . address, and port . MAC . address. */
static void list_allowed_source_elements(struct owned_elements *ret, const struct antispoof *spoof,
					 const struct ip_addr *addr)
{
	bool ipv4 = addr->family == AF_INET;

	owned_elements_append(ret, ipv4 ? &ruleset_antispoof_ip4 : &ruleset_antispoof_ip6,
			      spoof->port, addr);
	if (!ipv4)
		owned_elements_append(ret, &ruleset_antispoof_nd_ip, spoof->port, addr);
	owned_elements_append(ret, ipv4 ? &ruleset_antispoof_mac_ip4 : &ruleset_antispoof_mac_ip6,
			      spoof->port, spoof->mac, addr);
}

void antispoof_list_elements(struct owned_elements *ret, const struct antispoof *spoof)
{
	const struct ip_addr link_local = ip_link_local_from_mac(spoof->mac);

	owned_elements_append(ret, &ruleset_antispoof_ports, spoof->port);
	owned_elements_append(ret, &ruleset_antispoof_mac, spoof->port, spoof->mac);
	owned_elements_append(ret, &ruleset_antispoof_nd_mac, spoof->port, spoof->mac);
	list_allowed_source_elements(ret, spoof, &link_local);
	for (size_t i = 0; i < spoof->n_addrs; i++)
		if (!ip_equal(&spoof->addrs[i], &link_local))
			list_allowed_source_elements(ret, spoof, &spoof->addrs[i]);
}

int antispoof_install(struct nl *nft, const struct cni_request *rq, const struct cni_result *res,
		      const uint8_t *mac, struct err *e)
{
	AUTO_FREE struct ip_addr *addrs = xcalloc(res->n_ips + 1, sizeof(*addrs));
	const struct antispoof spoof = {
		.port = rq->owner.host_ifname, .mac = mac, .addrs = addrs, .n_addrs = res->n_ips
	};
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	int r;

	for (size_t i = 0; i < res->n_ips; i++)
		addrs[i] = res->ips[i].address.addr;
	antispoof_list_elements(&owned, &spoof);
	r = owned_elements_acquire(nft, &ruleset_bridge, &owned, &rq->owner, e);
	if (r == 0)
		r = owned_elements_prune(nft, &owned, antispoof_sets, &rq->owner, e);

	return r < 0 ? r : 0;
}

int antispoof_update_mac(struct nl *nft, const struct cni_request *rq, const uint8_t *mac,
			 struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	int r;

	owned_elements_append(&owned, &ruleset_antispoof_ports, rq->owner.host_ifname);
	r = owned_elements_match(nft, &owned, element_filter_by_owner(&rq->owner), e);

	if (r <= 0)
		return r;
	return antispoof_install(nft, rq, rq->prev_result, mac, e);
}

/* ---- source MAC only (macspoofchk) ----------------------------------------- */

static const struct nft_set *const spoof_sets[] = { &ruleset_mac_checked_ports,
						    &ruleset_allowed_mac, NULL };

static void list_macspoof_elements(struct owned_elements *ret, const struct macspoof *spoof)
{
	owned_elements_append(ret, &ruleset_mac_checked_ports, spoof->port);
	owned_elements_append(ret, &ruleset_allowed_mac, spoof->port, spoof->mac);
}

int macspoof_add(struct nl *nl, const struct macspoof *spoof, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	int r;

	list_macspoof_elements(&owned, spoof);
	r = owned_elements_acquire(nl, &ruleset_antispoof, &owned, spoof->owner, e);
	if (r == 0)
		r = owned_elements_prune(nl, &owned, spoof_sets, spoof->owner, e);
	if (r < 0)
		return err_wrap(e, r, "enable macspoofchk on port %s", spoof->port);
	return 0;
}

/*
 * Whether the attachment's port has macspoofchk: 1, 0, or a negative errno.  This one lookup saves
 * the search for most ports, which have no MAC check.
 */
static int port_has_macspoof_check(struct nl *nl, const struct macspoof *spoof, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };

	owned_elements_append(&owned, &ruleset_mac_checked_ports, spoof->port);

	return owned_elements_match(nl, &owned, element_filter_by_owner(spoof->owner), e);
}

int macspoof_update_mac(struct nl *nl, const struct macspoof *spoof, struct err *e)
{
	int r = port_has_macspoof_check(nl, spoof, e);

	if (r <= 0)
		return r;
	return macspoof_add(nl, spoof, e);
}

/*
 * Delete the port's elements, whatever MAC address they have: a later plugin of the chain (tuning)
 * may have changed the one in the result.
 */
int macspoof_del(struct nl *nl, const struct macspoof *spoof, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { 0 };
	int r = port_has_macspoof_check(nl, spoof, e);

	if (r > 0 && spoof->mac) {
		list_macspoof_elements(&owned, spoof);
		r = owned_elements_release(nl, &owned, element_filter_by_owner(spoof->owner), e);
		if (r >= 0)
			r = owned_elements_prune(nl, &owned, spoof_sets, spoof->owner, e);
	} else if (r > 0) {
		r = owned_elements_delete_matching(nl, spoof_sets,
						   element_filter_by_owner(spoof->owner), e);
	}

	if (r < 0)
		return err_wrap(e, r, "disable macspoofchk on port %s", spoof->port);
	return 0;
}

int macspoof_check(struct nl *nl, const struct macspoof *spoof, struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements owned = { .list = NULL };
	int r;

	list_macspoof_elements(&owned, spoof);
	r = owned_elements_check(nl, &ruleset_antispoof, &owned, spoof->owner, e);
	if (r < 0)
		return err_wrap(e, r, "macspoofchk of port %s", spoof->port);
	return 0;
}

int macspoof_gc(struct nl *nl, const struct gc *gc, struct err *e)
{
	int r = owned_elements_delete_matching(nl, spoof_sets, element_filter_garbage(gc), e);

	if (r < 0)
		return err_wrap(e, r, "delete stale macspoofchk rules of network %s", gc->network);
	return 0;
}
