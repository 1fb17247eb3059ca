/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cross-network-sources - see cross-network-sources.h */
#include "host/attachments/cross-network-sources.h"

#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "host/networks/store-snapshot.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/mac.h"
#include "lib/docker/endpoint-record.h"
#include "host/attachments/sandbox-endpoints.h"
#include "lib/firewall/forward/masquerade.h"
#include "lib/firewall/ruleset/surplus-nft-elements.h"
#include "lib/kernel/async-close.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"

struct sync {
	const struct host_paths *env;
	struct store_snapshot *networks;
	struct nl *nft;
};

struct attachment {
	struct owner owner;
	struct ip_addr address[2]; /* IPv4, IPv6 */
	uint8_t mac[6];
	char bridge[IFNAMSIZ]; /* "": it has none */
	bool is_open; /* still attached, to a network that has no list and is not internal */
};

static int read_attachment(const struct sync *s, const struct docker_endpoint *endpoint,
			   struct attachment *ret, struct err *e)
{
	const struct ip_addr *ip = &docker_endpoint_get_address(endpoint)->addr;
	AUTO(owned_elements_clear) struct owned_elements admitted = { 0 };
	int r = store_snapshot_refresh(s->env, endpoint->network, s->networks, e);
	const struct network *net = store_network_by_name(&s->networks->store, endpoint->network);
	struct firewall_conf firewall;

	*ret = (struct attachment){ .address = { endpoint->ipv4.addr, endpoint->ipv6.addr } };
	if (r < 0 || !net || !net->link || !ip_is_set(ip) || mac_parse(endpoint->mac, ret->mac) < 0)
		return r;
	snprintf(ret->bridge, sizeof(ret->bridge), "%s", net->link);
	owner_init_attachment_tags(&ret->owner, endpoint->network, endpoint->id, endpoint->ifname);
	firewall = conflist_get_firewall(net->conf);
	if (firewall.is_internal || firewall.egress.restricts || firewall.ingress.restricts)
		return 0;
	owned_elements_append(&admitted,
			      ip->family == AF_INET ? &ruleset_admitted4 : &ruleset_admitted6, ip,
			      ret->bridge);
	r = owned_elements_match(s->nft, &admitted, element_filter_by_owner(&ret->owner), e);
	ret->is_open = r > 0;

	return r < 0 ? r : 0;
}

/* Return: 1 if heddle masquerades @ip, 0, or a negative errno.  @source: gets its SNAT address, if any. */
static int find_masquerade(struct nl *nft, const struct ip_addr *ip, const char *bridge,
			   struct ip_addr *source, struct err *e)
{
	const bool ipv4 = ip->family == AF_INET;
	const struct nft_set *masq = ipv4 ? &ruleset_masq4 : &ruleset_masq6;
	const struct nft_value key = nft_build_key(masq, ip, bridge);
	struct nft_lookup in[] = { { masq, &key },
				   { ipv4 ? &ruleset_snat4 : &ruleset_snat6, &key } };
	const int r = nft_lookup_elems(nft, in, ARRAY_SIZE(in), NULL, e);

	if (r == 0 && in[1].found) {
		source->family = ip->family;
		memcpy(source->b, in[1].elem.data.b, ip_size(ip->family));
	}

	return r < 0 ? r : in[0].found;
}

/* Give the addresses of @from the elements for the bridge of @via if both are open, and delete all others. */
static int set_elements(struct nl *nft, const struct attachment *from, const struct attachment *via,
			struct err *e)
{
	AUTO(owned_elements_clear) struct owned_elements wanted = { 0 }, surplus = { 0 };
	int r = 0;

	for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(from->address); i++) {
		const struct ip_net host = ip_host_net(&from->address[i]);
		struct masq m = {
			.ifname = via->bridge, .addrs = &host, .n_addrs = 1, .has_mac = true
		};

		if (!ip_is_set(&host.addr))
			continue;
		memcpy(m.mac, via->mac, sizeof(m.mac));
		r = from->is_open && via->is_open
			    ? find_masquerade(nft, &host.addr, from->bridge, &m.source[i], e)
			    : 0;
		m.floating = r > 0;
		masq_list_floating_elements(&wanted, &m, false);
		masq_list_floating_elements(&surplus, &m, true);
	}
	surplus_elements_subtract(&surplus, &wanted);
	if (r >= 0)
		r = surplus_elements_remove(nft, &surplus, element_filter_by_owner(&from->owner),
					    e);

	return r < 0 || wanted.n == 0
		       ? r
		       : owned_elements_acquire(nft, &ruleset_masq, &wanted, &from->owner, e);
}

/* Return: 1 if the two are allowed their elements, 0 if they have none, or a negative errno. */
static int sync_pair(const struct sync *s, const struct docker_endpoint *one,
		     const struct docker_endpoint *other, struct err *e)
{
	struct attachment a, b;
	int r;

	if ((r = read_attachment(s, one, &a, e)) < 0 ||
	    (r = read_attachment(s, other, &b, e)) < 0 || !*a.bridge || !*b.bridge ||
	    strcmp(a.bridge, b.bridge) == 0 || (r = set_elements(s->nft, &a, &b, e)) < 0 ||
	    (r = set_elements(s->nft, &b, &a, e)) < 0)
		return r;

	return a.is_open && b.is_open;
}

int cross_network_sources_sync(const struct host_paths *env, struct store_snapshot *networks,
			       const struct docker_endpoint *endpoint, struct err *e)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO(store_snapshot_clear) struct store_snapshot own = { 0 };
	struct sync s = { .env = env, .networks = networks ?: &own };
	int r = 0;

	if (!endpoint)
		return 0;
	sandbox_load_endpoints(endpoint->sandbox, &all);
	for (size_t i = 0; r >= 0 && i < all.n; i++) {
		if (strcmp(all.v[i]->id, endpoint->id) == 0)
			continue;
		r = s.nft ? 0 : nl_open(NETLINK_NETFILTER, &s.nft, e);
		if (r == 0)
			r = sync_pair(&s, endpoint, all.v[i], e);
		/* An update or a DEL in between may have found nothing to delete. */
		if (r > 0)
			r = sync_pair(&s, endpoint, all.v[i], e);
	}
	nl_closep(&s.nft);

	return r < 0 ? err_wrap(e, r, "forward the container's addresses on its other networks")
		     : 0;
}

/* ---- after a DEL ------------------------------------------------------------ */

static bool is_heddle_tag(const char *tag, size_t len, const void *)
{
	char link[IFNAMSIZ];

	return owner_tag_to_ifname(tag, len, link);
}

/* Whether @key admits one address from @mac on @bridge (NULL: on any).  Its halves are the ends of a range. */
static bool is_key_via(const struct nft_value *key, const uint8_t mac[6], const char *bridge)
{
	const size_t half = key->len / 2U;
	const uint8_t *ifname = key->b + half - IFNAMSIZ;

	return memcmp(key->b, key->b + half, half) == 0 &&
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
						      RULESET_BOTH_FAMILIES(floating_snat), NULL };
	const struct element_filter any = { .match = is_heddle_tag };
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO(owned_elements_clear) struct owned_elements found = { 0 };
	AUTO(nl_closep) struct nl *nft = NULL;
	struct owner owner;
	uint8_t mac[6];
	size_t n = 0;
	int r;

	sandbox_load_endpoints(endpoint->sandbox, &all);
	if (all.n < 2 || mac_parse(endpoint->mac, mac) < 0)
		return 0;
	owner_init_attachment_tags(&owner, endpoint->network, endpoint->id, endpoint->ifname);
	if ((r = nl_open(NETLINK_NETFILTER, &nft, e)) == 0)
		r = owned_elements_find(nft, sets, any, &found, e);
	for (const struct owned_element *one = found.list; one < found.list + found.n; one++)
		if (owner_tag_matches(&owner, one->tag, strlen(one->tag)) ||
		    is_key_via(&one->key, mac, bridge))
			found.list[n++] = *one;
	found.n = n;
	if (r == 0)
		r = owned_elements_release(nft, &found, any, e);
	if (nft)
		(void)run_in_child(close_without_blocking, nft);

	return r < 0 ? err_wrap(e, r, "withdraw the container's addresses from its other networks")
		     : 0;
}
