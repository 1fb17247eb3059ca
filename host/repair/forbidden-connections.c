/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forbidden-connections - see forbidden-connections.h */
#include "host/repair/forbidden-connections.h"

#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netlink.h>
#include <string.h>

#include "host/attachments/live-settings.h"
#include "host/networks/bridge.h"
#include "host/networks/store.h"
#include "host/repair/list-verdict.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/firewall-keys.h"
#include "lib/firewall/conntrack/conntrack.h"
#include "lib/firewall/elements/owned-nft-elements.h"
#include "lib/firewall/ports/port-relay-policy.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/nl.h"
#include "lib/network/conflist.h"

enum end_kind {
	END_NETWORK,	   /* a container of the changed network */
	END_HOST,	   /* an address of this host */
	END_LAN,	   /* a machine or another network's container on the same LAN bridge */
	END_OTHER_NETWORK, /* a container of a network that has a firewall */
	END_OUTSIDE,
};

struct connection_end {
	struct ip_addr addr;
	enum end_kind kind;
	enum firewall_isolation isolation; /* of END_OTHER_NETWORK */
	bool is_strict;			   /* likewise */
	bool is_icc_exempt;
};

struct connection {
	struct connection_end client, server; /* the server after DNAT */
	struct ip_addr orig_dst;	      /* the destination before DNAT */
	uint8_t proto;
	uint16_t port, orig_dport;
	bool is_dnat;
	bool is_related; /* a conntrack helper has expected it, as for the data of FTP */
};

struct policy {
	const json_t *plugin;
	struct firewall_conf firewall;
};

/* One dump of the conntrack table, and what its networks share. */
struct sweep {
	const struct store *store;
	struct nl *nft;
	struct addr_list host_addrs;
	struct owned_elements lan_bridges, admitted; /* the latter only with these or icc-except */
	struct connection_search *searches;
	size_t n_searches;
	struct conntrack_delete_queue to_delete;
	int n_open; /* of these */
};

/* One network's part of a sweep. */
struct connection_search {
	const struct sweep *sweep;
	const struct network *net;
	struct policy policy;
	struct enforced_lists lists;
	struct owned_elements acl_addresses; /* of the containers that have a plain ACL */
};

/* ---- the rules of lib/firewall/ruleset/ruleset-inet.c, for a first packet ---------------------------- */

static bool is_overlay(const struct policy *p)
{
	return json_text_is(p->plugin, "type", "overlay");
}

/*
 * An entry does not show the exceptions: a service's port, the published ports of a routed network,
 * and the clients on an ingress list.  A network that may have them keeps these connections.
 */
static bool is_to_closed_port(const struct policy *p, const struct connection *c)
{
	const char *routed = c->server.addr.family == AF_INET ? "routedV4" : "routedV6";

	return !c->is_dnat && p->firewall.closes_unpublished_ports &&
	       !json_flag(p->plugin, routed) && !p->firewall.ingress.is_set;
}

static bool is_closed_to_outside(const struct policy *p, const struct connection *c)
{
	return !is_overlay(p) && (p->firewall.is_internal || is_to_closed_port(p, c));
}

static bool is_forbidden(const struct policy *p, const struct connection *c)
{
	const struct connection_end *peer = c->client.kind == END_NETWORK ? &c->server : &c->client;

	if (c->client.kind != END_NETWORK && c->server.kind != END_NETWORK)
		return false;
	switch (peer->kind) {
	case END_NETWORK:
		if (c->is_dnat)
			return p->firewall.blocks_hairpin;
		return p->firewall.isolation == FIREWALL_ISOLATED && !c->client.is_icc_exempt &&
		       !c->server.is_icc_exempt;
	case END_OTHER_NETWORK:
		return p->firewall.is_internal ||
		       (!c->is_dnat && (p->firewall.strict_isolation || peer->is_strict ||
					(p->firewall.isolation != FIREWALL_OPEN &&
					 peer->isolation != FIREWALL_OPEN)));
	case END_LAN:
		/* A bridged connection has an entry only with br_netfilter, and then passes `unpublished`. */
		return peer == &c->client && p->firewall.isolation == FIREWALL_ISOLATED &&
		       is_to_closed_port(p, c);
	case END_OUTSIDE:
		return peer == &c->server ? p->firewall.is_internal : is_closed_to_outside(p, c);
	default:
		return false;
	}
}

/* Whether @c comes from elsewhere to one of the network's containers, or to a subnet behind one. */
static bool is_subject_to_ingress_list(const struct connection_search *s,
				       const struct connection *c)
{
	if (c->client.kind != END_OUTSIDE && c->client.kind != END_OTHER_NETWORK)
		return false;
	if (c->server.kind == END_OUTSIDE)
		return !c->is_related &&
		       enforced_lists_guard_route(&s->lists, &c->client.addr, &c->server.addr);

	return c->server.kind == END_NETWORK;
}

/* On an overlay, a client that was not translated here came through a service's port on another node. */
static bool is_cut_by_allow_list(const struct connection_search *s, const struct connection *c)
{
	const bool knows_port = c->is_dnat || !is_overlay(&s->policy);

	if (c->client.kind == END_NETWORK && c->server.kind != END_NETWORK) {
		const struct allow_flow flow = { c->orig_dst, c->proto, c->orig_dport,
						 .dnat_ip = c->server.addr, .dnat_port = c->port };

		return enforced_lists_forbid_egress(&s->lists, &c->client.addr, flow, c->is_dnat);
	}

	return is_subject_to_ingress_list(s, c) &&
	       enforced_lists_forbid_ingress(&s->lists, c->is_dnat ? &c->orig_dst : NULL,
					     (struct allow_flow){ c->client.addr, c->proto,
								  knows_port ? c->orig_dport : 0 });
}

/* Returns the address with which the key of @element begins. */
static struct ip_addr get_element_address(const struct owned_element *element)
{
	struct ip_addr ip = { .family = element->set->key[0] == NFT_TYPE_IPV4 ? AF_INET
									      : AF_INET6 };

	memcpy(ip.bytes, element->key.bytes, ip_size(ip.family));

	return ip;
}

/*
 * Whether the kernel applies a plain ACL of the network to @end.  The subnet does not tell: on a LAN
 * bridge, it also has other machines.
 */
static bool has_plain_acl(const struct connection_search *s, const struct connection_end *end)
{
	for (size_t i = 0; end->kind == END_NETWORK && i < s->acl_addresses.count; i++) {
		const struct ip_addr ip = get_element_address(&s->acl_addresses.list[i]);

		if (ip_equal(&ip, &end->addr))
			return true;
	}

	return false;
}

/*
 * Whether a plain ACL forbids @c.  It also applies between neighbours, but never to the host or to a
 * related connection.
 */
static bool is_cut_by_acl(const struct connection_search *s, const struct connection *c)
{
	const struct allow_flow to_server = { c->server.addr, c->proto, c->port };
	const struct allow_flow from_client = { c->client.addr, c->proto, c->port };

	if (c->client.kind == END_HOST || c->server.kind == END_HOST || c->is_related)
		return false;

	return (has_plain_acl(s, &c->client) &&
		enforced_lists_forbid_by_acl(&s->lists, ALLOW_EGRESS, to_server)) ||
	       (has_plain_acl(s, &c->server) &&
		enforced_lists_forbid_by_acl(&s->lists, ALLOW_INGRESS, from_client));
}

/* ---- conntrack --------------------------------------------------------------------------------- */

static bool is_on_lan_bridge(const struct connection_search *s, const struct network *net)
{
	char ifname[IFNAMSIZ];

	for (size_t i = 0; net->bridge_or_parent && i < s->sweep->lan_bridges.count; i++)
		if (strcmp((const char *)s->sweep->lan_bridges.list[i].key.bytes,
			   network_gateway_ifname(net, ifname)) == 0)
			return true;

	return false;
}

/* On a LAN bridge, the network's subnet also has other machines, and maybe other networks' containers. */
static bool is_container_of(const struct connection_search *s, const struct network *net,
			    const struct ip_addr *ip)
{
	const struct nft_set *set = ip->family == AF_INET ? &ruleset_forwarded_ips4
							  : &ruleset_forwarded_ips6;
	char ifname[IFNAMSIZ];
	struct nft_value key;
	struct owner owner;

	if (!network_find_subnet(net, ip))
		return false;
	if (!is_on_lan_bridge(s, net))
		return true;
	key = nft_build_key(set, ip, network_gateway_ifname(net, ifname));
	owner_init_network(&owner, net->name);
	for (size_t i = 0; i < s->sweep->admitted.count; i++) {
		const struct owned_element *element = &s->sweep->admitted.list[i];

		if (nft_value_equal(&element->key, &key))
			return owner_tag_matches_network(&owner, element->tag,
							 strlen(element->tag));
	}

	return false;
}

static int find_container_addresses(struct nl *nft, struct sweep *sweep, struct err *e)
{
	static const struct nft_set *const bridges[] = { &ruleset_lan_bridges, NULL };
	static const struct nft_set *const admitted[] = { RULESET_BOTH_FAMILIES(forwarded_ips),
							  NULL };
	const struct element_filter any = element_filter_any();
	const int r = owned_elements_find(nft, bridges, any, &sweep->lan_bridges, e);
	bool needs_addresses = sweep->lan_bridges.count > 0;

	for (size_t i = 0; i < sweep->n_searches; i++)
		needs_addresses |= sweep->searches[i].policy.firewall.icc_except != nullptr;
	if (r < 0 || !needs_addresses)
		return r;

	return owned_elements_find(nft, admitted, any, &sweep->admitted, e);
}

static bool matches_network_tag(const char *tag, size_t len, const void *owner)
{
	return owner_tag_matches_network(owner, tag, len);
}

static int find_acl_addresses(struct nl *nft, struct connection_search *s, struct err *e)
{
	static const struct nft_set *const maps[] = { RULESET_BOTH_FAMILIES(egress_acl),
						      RULESET_BOTH_FAMILIES(ingress_acl), NULL };
	struct owner owner;

	if (!acl_is_set(&s->lists.plain_acls[ALLOW_EGRESS]) &&
	    !acl_is_set(&s->lists.plain_acls[ALLOW_INGRESS]))
		return 0;
	owner_init_network(&owner, s->net->name);

	return owned_elements_find(nft, maps,
				   (struct element_filter){ matches_network_tag, &owner },
				   &s->acl_addresses, e);
}

/* Whether @ip belongs to the container of icc-except, which may name its address of the other family. */
static bool is_icc_exempt(const struct connection_search *s, const struct ip_addr *ip)
{
	const char *owner = NULL;

	for (size_t i = 0; s->policy.firewall.icc_except && !owner && i < s->sweep->admitted.count;
	     i++) {
		const struct ip_addr admitted = get_element_address(&s->sweep->admitted.list[i]);

		if (ip_equal(&admitted, ip))
			owner = s->sweep->admitted.list[i].tag;
	}
	for (size_t i = 0; owner && i < s->sweep->admitted.count; i++) {
		const struct ip_addr admitted = get_element_address(&s->sweep->admitted.list[i]);

		if (strncmp(s->sweep->admitted.list[i].tag, owner, OWNER_KEY_LEN) == 0 &&
		    firewall_conf_is_icc_exempt(&s->policy.firewall, &admitted))
			return true;
	}

	return false;
}

static struct connection_end classify_end(const struct connection_search *s,
					  const struct ip_addr *ip)
{
	struct connection_end end = { .addr = *ip, .kind = END_HOST };

	if (ip_is_loopback(ip))
		return end;
	for (const struct addr *host_addr = s->sweep->host_addrs.list;
	     host_addr < s->sweep->host_addrs.list + s->sweep->host_addrs.count; host_addr++)
		if (ip_equal(&host_addr->net.addr, ip))
			return end;
	end.kind = is_container_of(s, s->net, ip) ? END_NETWORK : END_OUTSIDE;
	end.is_icc_exempt = end.kind == END_NETWORK && is_icc_exempt(s, ip);
	for (size_t i = 0; end.kind == END_OUTSIDE && i < s->sweep->store->n_networks; i++) {
		const struct network *other = &s->sweep->store->networks[i];
		struct firewall_conf firewall;

		if (!is_container_of(s, other, ip))
			continue;
		firewall = conflist_get_firewall(other->conflist);
		if (!firewall.has_firewall_config)
			continue;
		end.isolation = firewall.isolation;
		end.is_strict = firewall.strict_isolation;
		if (!live_settings_share_firewall(s->net->conflist, other->conflist))
			end.kind = END_OTHER_NETWORK;
		else
			end.kind = is_on_lan_bridge(s, s->net) ? END_LAN : END_NETWORK;
	}

	if (end.kind == END_OUTSIDE && network_find_subnet(s->net, ip))
		end.kind = END_LAN;

	return end;
}

/* Whether @c is for a port at which heddle-ports relays to the network, from a client that its list lacks. */
static bool is_unlisted_relay_client(const struct connection_search *s, const struct connection *c)
{
	const struct relay_client client = { c->proto, c->client.addr, c->orig_dst, c->orig_dport,
					     true };
	struct relay_target target;

	return s->policy.firewall.ingress.is_enforced_allow_list && c->server.kind == END_HOST &&
	       c->client.kind != END_HOST && c->client.kind != END_NETWORK &&
	       relay_find_container_target(s->sweep->nft, s->lists.route_nl, &client, false,
					   &target) == 0 &&
	       is_container_of(s, s->net, &target.ip) &&
	       enforced_lists_forbid_ingress(&s->lists, &c->orig_dst,
					     (struct allow_flow){ c->client.addr, c->proto,
								  c->orig_dport });
}

static bool is_entry_forbidden(const struct connection_search *s,
			       const struct conntrack_entry *entry)
{
	const struct connection c = { .client = classify_end(s, &entry->orig.src),
				      .server = classify_end(s, &entry->reply.src),
				      .orig_dst = entry->orig.dst,
				      .proto = entry->orig.proto,
				      .port = entry->reply.sport,
				      .orig_dport = entry->orig.dport,
				      .is_dnat = entry->status & IPS_DST_NAT,
				      .is_related = entry->status & IPS_EXPECTED };

	/* The relay's own connection only looks like its client's. */
	if (!c.is_dnat && (entry->mark & RULESET_RELAY_CT_MARK) == RULESET_RELAY_CT_MARK)
		return false;

	return is_forbidden(&s->policy, &c) || is_cut_by_allow_list(s, &c) ||
	       is_cut_by_acl(s, &c) || is_unlisted_relay_client(s, &c);
}

static int queue_if_forbidden(const struct nlmsghdr *nlh, void *data)
{
	struct sweep *sweep = data;
	struct conntrack_entry entry;

	conntrack_parse_entry(nlh, &entry);
	for (size_t i = 0; i < sweep->n_searches; i++)
		if (is_entry_forbidden(&sweep->searches[i], &entry)) {
			conntrack_queue_delete(&sweep->to_delete, &entry);
			sweep->n_open += !entry.is_closed;
			break;
		}

	return 0;
}

static void connection_search_clear(struct connection_search *s)
{
	enforced_lists_clear(&s->lists);
	owned_elements_clear(&s->acl_addresses);
}

static void sweep_clear(struct sweep *sweep)
{
	for (size_t i = 0; i < sweep->n_searches; i++)
		connection_search_clear(&sweep->searches[i]);
	free(sweep->searches);
	addr_list_clear(&sweep->host_addrs);
	owned_elements_clear(&sweep->lan_bridges);
	owned_elements_clear(&sweep->admitted);
	free(sweep->to_delete.list);
}

static struct policy get_policy(const json_t *conf)
{
	return (struct policy){ .plugin = json_array_get(json_object_get(conf, "plugins"), 0),
				.firewall = conflist_get_firewall(conf) };
}

bool forbidden_connections_may_differ(const json_t *a, const json_t *b)
{
	return conflist_firewalls_differ(a, b, KEY_ENDS_CONNECTIONS);
}

static int add_search(struct sweep *sweep, const struct network *net, struct nl *route_nl,
		      struct nl *nft, struct err *e)
{
	struct connection_search *s = &sweep->searches[sweep->n_searches];
	int r;

	*s = (struct connection_search){ sweep, net, get_policy(net->conflist) };
	if (!s->policy.firewall.has_firewall_config)
		return 0;
	r = enforced_lists_init(&s->lists, net, route_nl, nft, e);
	if (r >= 0)
		r = find_acl_addresses(nft, s, e);
	if (r < 0)
		connection_search_clear(s);
	else
		sweep->n_searches++;

	return r;
}

int forbidden_connections_cut(const struct store *s, const struct network *const *nets, size_t n,
			      struct err *e)
{
	AUTO(sweep_clear) struct sweep sweep = { .store = s };
	AUTO(nl_closep) struct nl *route_nl = NULL, *nft = NULL, *ct = NULL;
	int r, add_result = 0;

	if (n == 0 || conntrack_is_empty())
		return 0;
	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r >= 0)
		r = nl_open(NETLINK_NETFILTER, &nft, e);
	if (r >= 0)
		r = nl_open(NETLINK_NETFILTER, &ct, e);
	if (r < 0)
		return r;
	sweep.nft = nft;
	sweep.searches = xcalloc(n, sizeof(*sweep.searches));
	for (size_t i = 0; i < n; i++) {
		struct err why = { 0 };

		add_result = err_keep_first(add_result, e,
					    add_search(&sweep, nets[i], route_nl, nft, &why), &why);
	}
	if (sweep.n_searches == 0)
		return add_result;
	r = addr_list_all(route_nl, 0, &sweep.host_addrs, e);
	if (r >= 0)
		r = find_container_addresses(nft, &sweep, e);
	if (r < 0)
		return r;
	conntrack_put_dump(ct);
	r = nl_query(ct, queue_if_forbidden, &sweep, e);
	if (r == 0 && sweep.to_delete.count > 0)
		r = conntrack_delete_queued(ct, &sweep.to_delete, e);
	if (r < 0)
		return err_wrap(e, r, "end the connections that are now forbidden");

	return add_result < 0 ? add_result : sweep.n_open;
}
