/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cross-network-sources - see cross-network-sources.h */
#include "host/attachments/cross-network-sources.h"

#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/networks/store-snapshot.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/mac.h"
#include "lib/base/memory.h"
#include "lib/docker/endpoint-record.h"
#include "host/attachments/sandbox-endpoints.h"
#include "lib/firewall/forward/masquerade.h"
#include "lib/firewall/elements/surplus-nft-elements.h"
#include "lib/firewall/ruleset/stray-sources.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"

#define SYNC_TRIES 8

struct attachment {
	struct owner owner;
	struct ip_addr address[2]; /* IPv4, IPv6 */
	/* their SNAT addresses; unset: that of the outgoing interface */
	struct ip_addr snat_source[2];
	bool is_masqueraded[2]; /* false unless @is_attached */
	uint8_t mac[6];
	char bridge[IFNAMSIZ]; /* "": it has none */
	bool is_attached;
	bool is_unrestricted; /* attached, to a network that has no list and is not internal */
};

struct sync {
	const struct host_conf *host_conf;
	struct store_snapshot *networks;
	struct nl *nft;
	const struct docker_endpoint **endpoints; /* the one to sync, and then the others */
	struct attachment *attachments;		  /* of @endpoints */
	size_t n_endpoints;
};

/* Return: 1 if heddle masquerades @ip, 0, or a negative errno.  @source: gets its SNAT address, if any. */
static int find_masquerade(struct nl *nft, const struct ip_addr *ip, const char *bridge,
			   struct ip_addr *source, struct err *e)
{
	const bool ipv4 = ip->family == AF_INET;
	const struct nft_set *masq = ipv4 ? &ruleset_masq4 : &ruleset_masq6;
	const struct nft_value key = nft_build_key(masq, ip, bridge);
	struct nft_lookup lookups[] = { { masq, &key },
					{ ipv4 ? &ruleset_snat4 : &ruleset_snat6, &key } };
	const int r = nft_lookup_elems(nft, lookups, ARRAY_SIZE(lookups), NULL, e);

	if (r == 0 && lookups[1].found) {
		source->family = ip->family;
		memcpy(source->bytes, lookups[1].elem.data.bytes, ip_size(ip->family));
	}

	return r < 0 ? r : lookups[0].found;
}

static int read_attachment(const struct sync *s, const struct docker_endpoint *endpoint,
			   struct attachment *ret, struct err *e)
{
	const struct ip_addr *ip = &docker_endpoint_get_address(endpoint)->addr;
	AUTO(owned_elements_clear) struct owned_elements admitted = { 0 };
	int r = store_snapshot_refresh(s->host_conf, endpoint->network, s->networks, e);
	const struct network *net = store_network_by_name(&s->networks->store, endpoint->network);
	struct firewall_conf firewall;

	*ret = (struct attachment){ .address = { endpoint->ipv4.addr, endpoint->ipv6.addr } };
	if (r < 0 || !net || !net->bridge_or_parent || !ip_is_set(ip) ||
	    mac_parse(endpoint->mac, ret->mac) < 0)
		return r;
	snprintf(ret->bridge, sizeof(ret->bridge), "%s", net->bridge_or_parent);
	owner_init_attachment_tags(&ret->owner, endpoint->network, endpoint->id,
				   endpoint->ifname_at_add);
	firewall = conflist_get_firewall(net->conflist);
	owned_elements_append(&admitted,
			      ip->family == AF_INET ? &ruleset_forwarded_ips4
						    : &ruleset_forwarded_ips6,
			      ip, ret->bridge);
	r = owned_elements_match(s->nft, &admitted, element_filter_by_owner(&ret->owner), e);
	ret->is_attached = r > 0;
	ret->is_unrestricted = ret->is_attached && !firewall.is_internal &&
			       !firewall.egress.drops_unlisted && !firewall.ingress.drops_unlisted;
	for (size_t i = 0; ret->is_attached && r >= 0 && i < ARRAY_SIZE(ret->address); i++) {
		if (!ip_is_set(&ret->address[i]))
			continue;
		r = find_masquerade(s->nft, &ret->address[i], ret->bridge, &ret->snat_source[i], e);
		ret->is_masqueraded[i] = r > 0;
	}

	return r < 0 ? r : 0;
}

/*
 * List the elements for the addresses of @from on the bridge of @via.  @wanted: gets those that should exist.
 * @possible: gets all that may exist
 */
static void list_elements(const struct attachment *from, const struct attachment *via,
			  struct owned_elements *wanted, struct owned_elements *possible)
{
	const bool may_leave = from->is_unrestricted && via->is_unrestricted;
	const size_t first = wanted->count;

	for (size_t i = 0; i < ARRAY_SIZE(from->address); i++) {
		const struct ip_net host = ip_host_net(&from->address[i]);
		struct masq m = { .host_route_ifname = via->bridge,
				  .addrs = &host,
				  .n_addrs = 1,
				  .has_mac = true,
				  .covers_floating_ips = from->is_masqueraded[i] && may_leave };
		const struct nft_set *strays = i ? &ruleset_strays6 : &ruleset_strays4;
		struct nft_value key;

		if (!ip_is_set(&host.addr))
			continue;
		memcpy(m.mac, via->mac, sizeof(m.mac));
		m.snat_source[i] = from->snat_source[i];
		masq_list_floating_elements(wanted, &m, false);
		masq_list_floating_elements(possible, &m, true);
		key = possible->list[possible->count - 1].key;
		owned_elements_append_value(possible, strays, &key, NULL);
		if (from->is_masqueraded[i] && via->is_attached && !may_leave)
			owned_elements_append_value(wanted, strays, &key, NULL);
	}
	for (size_t i = first; i < wanted->count; i++)
		wanted->list[i].owner = &from->owner;
}

/*
 * Keep the first element with each key, since the kernel refuses a transaction that has one twice.  Two networks may
 * share a bridge, and a container may have one MAC on both.
 */
static void remove_repeated_keys(struct owned_elements *elements)
{
	size_t n = 0;

	for (size_t i = 0; i < elements->count; i++) {
		const struct owned_element *element = &elements->list[i];
		bool is_repeated = false;

		for (size_t k = 0; k < n && !is_repeated; k++)
			is_repeated = elements->list[k].set == element->set &&
				      nft_value_equal(&elements->list[k].key, &element->key);
		if (!is_repeated)
			elements->list[n++] = *element;
	}
	elements->count = n;
}

/* Whether @tag is that of an attachment in the struct sync @data. */
static bool is_tag_of_container(const char *tag, size_t len, const void *data)
{
	const struct sync *s = data;

	for (size_t i = 0; i < s->n_endpoints; i++)
		if (*s->attachments[i].bridge &&
		    owner_tag_matches(&s->attachments[i].owner, tag, len))
			return true;

	return false;
}

/* Add the missing ones of @wanted in one transaction.  Return: their number, or a negative errno. */
static int add_elements(const struct sync *s, struct owned_elements *wanted, struct err *e)
{
	int r, added = 0;

	if (wanted->count == 0)
		return 0;
	r = owned_elements_acquire(s->nft, &ruleset_masq, wanted, &s->attachments[0].owner, e);
	for (size_t i = 0; i < wanted->count; i++)
		added += wanted->list[i].ownership != OWNERSHIP_OURS;

	return r < 0 ? r : added;
}

/* Read all attachments, and make the elements agree.  Return: how many have changed, or a negative errno. */
static int sync_elements(const struct sync *s, struct err *e)
{
	AUTO(owned_elements_clear)
	struct owned_elements wanted = { .expects_keys_in_kernel = true };
	AUTO(owned_elements_clear) struct owned_elements surplus = { 0 };
	const struct element_filter own_filter = { .match = is_tag_of_container, .data = s };
	const struct attachment *own = &s->attachments[0];
	int deleted, added;

	for (size_t i = 0; i < s->n_endpoints; i++) {
		const struct attachment *other = &s->attachments[i];
		const int r = read_attachment(s, s->endpoints[i], &s->attachments[i], e);

		if (r < 0)
			return r;
		if (!*own->bridge)
			return 0;
		if (!*other->bridge || strcmp(own->bridge, other->bridge) == 0)
			continue;
		list_elements(own, other, &wanted, &surplus);
		list_elements(other, own, &wanted, &surplus);
	}
	remove_repeated_keys(&wanted);
	surplus_elements_subtract(&surplus, &wanted);
	remove_repeated_keys(&surplus);
	deleted = owned_elements_release(s->nft, &surplus, own_filter, e);
	if (deleted < 0)
		return deleted;
	added = add_elements(s, &wanted, e);

	return added < 0 ? added : deleted + added;
}

/*
 * Each change is followed by another pass.  An update that adds a list, or a DEL, may have come between the reading and
 * the transaction, and found nothing to delete.
 */
static int sync_until_unchanged(const struct sync *s, struct err *e)
{
	for (int i = 0; i < SYNC_TRIES; i++) {
		const int changed = sync_elements(s, e);

		if (changed <= 0)
			return changed;
	}

	return nft_report_busy(e);
}

int cross_network_sources_sync(const struct host_conf *host_conf, struct store_snapshot *networks,
			       const struct docker_endpoint *endpoint, struct err *e)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO(store_snapshot_clear) struct store_snapshot own_snapshot = { 0 };
	struct sync s = { .host_conf = host_conf, .networks = networks ?: &own_snapshot };
	int r = 0;

	if (!endpoint)
		return 0;
	sandbox_load_endpoints(endpoint->sandbox_key, &all);
	s.endpoints = xcalloc(all.count + 1, sizeof(const struct docker_endpoint *));
	s.attachments = xcalloc(all.count + 1, sizeof(*s.attachments));
	s.endpoints[s.n_endpoints++] = endpoint;
	for (size_t i = 0; i < all.count; i++)
		if (strcmp(all.items[i]->id, endpoint->id) != 0)
			s.endpoints[s.n_endpoints++] = all.items[i];
	if (s.n_endpoints > 1)
		r = nl_open(NETLINK_NETFILTER, &s.nft, e);
	if (s.nft)
		r = sync_until_unchanged(&s, e);
	nl_closep(&s.nft);
	free(s.attachments);
	free(s.endpoints);

	if (r < 0)
		return err_wrap(e, r, "forward the container's addresses on its other networks");
	return 0;
}

/* ---- after a DEL ------------------------------------------------------------ */

/* Whether @key admits one address from @mac on @bridge (NULL: on any).  Its halves are the ends of a range. */
static bool is_key_via(const struct nft_value *key, const uint8_t mac[6], const char *bridge)
{
	const size_t half = key->len / 2U;
	const uint8_t *ifname = key->bytes + half - IFNAMSIZ;

	return memcmp(key->bytes, key->bytes + half, half) == 0 &&
	       memcmp(ifname - NLA_ALIGN(6), mac, 6) == 0 &&
	       (!bridge || strncmp((const char *)ifname, bridge, IFNAMSIZ) == 0);
}

/* A job for run_in_child(), since the driver does not exit soon. */
static int close_without_blocking(const void *nft)
{
	async_close_netlink((struct nl *)nft);

	return 0;
}

int cross_network_sources_remove(const struct docker_endpoint *endpoint, const char *bridge,
				 struct err *e)
{
	static const struct nft_set *const sets[] = { RULESET_BOTH_FAMILIES(floating),
						      RULESET_BOTH_FAMILIES(floating_snat),
						      RULESET_BOTH_FAMILIES(strays), NULL };
	const struct element_filter any = element_filter_any_attachment();
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO(owned_elements_clear) struct owned_elements found = { 0 };
	AUTO(nl_closep) struct nl *nft = NULL;
	struct owner owner;
	uint8_t mac[6];
	size_t n = 0;
	int r;

	sandbox_load_endpoints(endpoint->sandbox_key, &all);
	if (all.count < 2 || mac_parse(endpoint->mac, mac) < 0)
		return 0;
	owner_init_attachment_tags(&owner, endpoint->network, endpoint->id,
				   endpoint->ifname_at_add);
	r = nl_open(NETLINK_NETFILTER, &nft, e);
	if (r == 0)
		r = owned_elements_find(nft, sets, any, &found, e);
	for (const struct owned_element *element = found.list; element < found.list + found.count;
	     element++)
		if (owner_tag_matches(&owner, element->tag, strlen(element->tag)) ||
		    is_key_via(&element->key, mac, bridge))
			found.list[n++] = *element;
	found.count = n;
	if (r == 0)
		r = owned_elements_release(nft, &found, any, e);
	if (nft)
		(void)run_in_child(close_without_blocking, nft);

	if (r < 0)
		return err_wrap(e, r, "withdraw the container's addresses from its other networks");
	return 0;
}
