/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-list-steps - see allow-list-steps.h */
#include "host/why/allow-list-steps.h"

#include <errno.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>

#include "host/inventory/allow-refusals.h"
#include "host/networks/tunnel-dns.h"
#include "host/why/address-owner.h"
#include "host/why/blame-rule.h"
#include "host/why/causes.h"
#include "host/why/container-inventory.h"
#include "host/why/fix-effects.h"
#include "host/why/other-networks.h"
#include "host/why/tunnel-only.h"
#include "host/why/verdict.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/text.h"
#include "lib/firewall/forward/flush-guard.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/lists/allow-log.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/firewall/nft/table-names.h"
#include "lib/kernel/nl.h"
#include "lib/names/address-record.h"
#include "lib/names/zone-file.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

#define DNS_PORT 53

static bool is_plain_acl_chain(const char *chain)
{
	return strlen(chain) == SHARED_CHAIN_LEN && strchr(SHARED_CHAIN_ACLS, *chain) &&
	       !chain[1 + strspn(chain + 1, "0123456789abcdef")];
}

/* netd tests a network's ingress list on its services' ports in chains of its own. */
static bool is_service_client_rule(const struct trace_drop *d)
{
	return d->found && strcmp(d->table, LB_TABLE) == 0 &&
	       strncmp(d->chain, "from-", strlen("from-")) == 0;
}

bool is_allow_list_rule(const struct trace_drop *d)
{
	if (is_service_client_rule(d))
		return true;

	return d->found && strcmp(d->table, ruleset_inet_table.name) == 0 &&
	       (is_plain_acl_chain(d->chain) || strncmp(d->chain, "allow_", strlen("allow_")) == 0);
}

/* The name of a plain ACL's chain is a hash, so that network is found by the probe's address. */
static const struct network *find_list_owner(const struct why *w, enum allow_direction direction)
{
	char prefix[ALLOW_OBJECT_STRLEN];

	for (size_t i = 0; i < w->store.n_networks; i++) {
		allow_object_name(w->store.networks[i].name, "", prefix);
		if (strncmp(w->probe_packet.drop.chain, prefix, strlen(prefix)) == 0)
			return &w->store.networks[i];
	}

	return find_network_by_ip(w,
				  direction == ALLOW_EGRESS ? &w->probe_packet.src : &w->dnat_ip);
}

/* @f has been refused, so no set has its address. */
static bool blame_expiry(struct why *w, const struct network *net, const struct allow_list *list,
			 const struct allow_flow *f)
{
	AUTO(address_record_clear) struct address_record record = { 0 };
	const char *name = address_record_read(net->name, &record, NULL) == 0
				   ? allow_list_find_recorded_name(list, &record, f)
				   : NULL;

	return name &&
	       why_blame(w, CAUSE_ALLOW_NAME_EXPIRED, net->name, name, cause_arg_ip(&f->peer));
}

/* Only why offers lan=: the user has typed the name, whereas a container chooses those in the log. */
static bool offer_lan_name(struct why *w, const struct network *net, const struct allow_flow *f,
			   const char *name)
{
	const struct allow_entry by_address = allow_suggest_entry(f, NULL);
	char text[ALLOW_ENTRY_STRLEN];
	struct allow_entry entry;

	snprintf(text, sizeof(text), ALLOW_LAN_PREFIX "%s", name);
	if (allow_entry_parse(text, ALLOW_EGRESS, &entry, NULL) < 0)
		return false;
	entry.protocol = by_address.protocol;
	entry.first_port = entry.last_port = by_address.first_port;

	return net->has_dns && allow_name_could_permit(&entry, f) &&
	       why_blame(w, CAUSE_ALLOW_NAME_ON_LAN, net->name, allow_entry_format(&entry, text),
			 cause_arg_ip(&f->peer));
}

/* Whether @list would allow @f from some other address on the LAN of its client. */
static bool allows_part_of_lan(const struct allow_list *list, const struct allow_flow *f)
{
	struct ip_net lan;

	if (!is_on_host_subnet(&f->peer, &lan))
		return false;
	for (const struct allow_entry *entry = list->entries; entry < list->entries + list->count;
	     entry++) {
		const struct ip_addr edges[] = { ip_net_first(&entry->cidr),
						 ip_net_last(&entry->cidr),
						 ip_net_first_host(&lan) };

		for (size_t i = 0; i < ARRAY_SIZE(edges); i++) {
			struct allow_flow other = *f;

			other.peer = edges[i];
			if (ip_net_contains(&lan, &other.peer) && allow_list_permits(list, &other))
				return true;
		}
	}

	return false;
}

/* Return: the interface of the first dev= entry of @list that covers the port of @f, or NULL. */
static const char *find_interface_for_port(const struct allow_list *list,
					   const struct allow_flow *f)
{
	for (const struct allow_entry *entry = list->entries; entry < list->entries + list->count;
	     entry++)
		if (entry->kind == ALLOW_DEV &&
		    allow_entry_matches_port(entry, f->protocol, f->port))
			return entry->name;

	return NULL;
}

/* The ingress @list has refused the simulated client, and only the user knows the real one. */
static bool blame_list_for_unknown_client(struct why *w, const struct network *net,
					  const struct allow_list *list, const struct allow_flow *f)
{
	const char *interface = find_interface_for_port(list, f);

	if (allows_part_of_lan(list, f))
		(void)why_blame(w, CAUSE_LIST_DEPENDS_ON_CLIENT, net->name);
	else if (interface)
		(void)why_blame(w, CAUSE_LIST_DEPENDS_ON_INTERFACE, net->name, interface);
	else
		return why_blame(w, CAUSE_LAN_NOT_ON_ALLOW_LIST, net->name);
	w->outcome = WHY_UNKNOWN;

	return true;
}

void note_ingress_list(struct why *w)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	const struct network *net = w->is_client_outside ? find_network_by_ip(w, &w->dnat_ip)
							 : NULL;

	if (!net || !w->outside_client.is_client_ip_guessed || !w->is_published_port)
		return;
	allow_conf_get_list(net->conflist, ALLOW_INGRESS, &list);
	if (list.restricts_traffic && !conflist_get_firewall(net->conflist).is_audit)
		(void)why_blame(w, CAUSE_LIST_DEPENDS_ON_CLIENT, net->name);
}

/* Blames @cause, whose fix adds or removes @entry. */
static bool blame_entry(struct why *w, enum cause cause, const struct network *net,
			enum allow_direction direction, const struct allow_entry *entry)
{
	struct fix_traits traits = { FIX_COMMAND, .opening = direction == ALLOW_INGRESS
								     ? OPENS_INGRESS
								     : OPENS_EGRESS };
	char text[ALLOW_ENTRY_STRLEN];

	if (cause == CAUSE_NOT_ON_ALLOW_LIST && ip_is_set(&entry->cidr.addr))
		(void)ip_str(&entry->cidr.addr, traits.to.address);

	return why_blame_as(w, traits, cause, allow_option_name(direction), net->name,
			    allow_entry_format(entry, text));
}

/* The ingress @list has refused @flow, and not by an exception. */
static bool blame_unlisted_client(struct why *w, const struct network *net,
				  const struct allow_list *list, struct allow_flow flow)
{
	const char *interface = find_interface_for_port(list, &flow), *fault;
	AUTO(nl_closep) struct nl *route_nl = NULL;
	char text[ALLOW_ENTRY_STRLEN];
	struct allow_entry entry;

	if (allow_list_has_kind(list, ALLOW_DEV) && nl_open(NETLINK_ROUTE, &route_nl, NULL) == 0)
		allow_flow_locate_client(route_nl, list, NULL, &flow);
	entry = allow_suggest_client_entry(list, &flow);
	allow_entry_format(&entry, text);
	if (!route_nl || !interface || entry.kind == ALLOW_DEV)
		return blame_entry(w, CAUSE_NOT_ON_ALLOW_LIST, net, ALLOW_INGRESS, &entry);
	fault = tunnel_find_fault(route_nl, interface)
			?: "is not the one by which this client arrives";

	return why_blame(w, CAUSE_INGRESS_OTHER_INTERFACE, net->name, interface, fault, text);
}

/* The egress list refuses the client's name @server.  @entry would allow it, but open none of the list's names. */
static bool blame_unlisted_dns_server(struct why *w, const struct network *net,
				      const struct ip_addr *server, const char *entry)
{
	/* Docker's containers ask its resolver, whatever their --dns. */
	const bool can_use_heddle = net->has_dns && !dns_is_server_address(server) &&
				    strcmp(why_get_container_engine(w, &w->client), "docker") != 0;

	if (can_use_heddle)
		return why_blame(w, CAUSE_DNS_SERVER_NOT_HEDDLES, net->name, cause_arg_ip(server),
				 entry);
	return why_blame(w, CAUSE_DNS_SERVER_NOT_ON_LIST, net->name, cause_arg_ip(server), entry);
}

/* Ends the diagnosis with the change that would allow @f. */
static bool blame_list(struct why *w, const struct network *net, enum allow_direction direction,
		       const struct allow_flow *f, const char *name)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	const char *option = allow_option_name(direction);
	const struct allow_entry entry = allow_suggest_entry(f, name), *exception;
	const bool is_name_typed = name && w->is_target_ip_from_dns; /* and not from a log */
	char text[ALLOW_ENTRY_STRLEN];

	allow_conf_get_list(net->conflist, direction, &list);
	if (!list.restricts_traffic || !network_pairs_get(&net->options, option)) {
		const char *peer = is_simulated_client(w, &f->peer) ? "CLIENT"
								    : cause_arg_ip(&f->peer);

		return why_blame(w, CAUSE_NOT_ON_ACL,
				 direction == ALLOW_EGRESS ? "egress" : "ingress", net->name, peer,
				 cause_arg_int(list.restricts_traffic ? f->port : w->dnat_port),
				 net->conflist_path ?: "its config");
	}
	if (direction == ALLOW_INGRESS && is_simulated_client(w, &f->peer))
		return blame_list_for_unknown_client(w, net, &list, f);
	exception = allow_list_find_dnat_exception(&list, f);
	if (exception)
		return why_blame(w, CAUSE_ALLOW_LIST_EXCEPTS_TARGET, net->name,
				 allow_entry_format(exception, text), cause_arg_ip(&f->dnat_ip));
	exception = allow_list_find_exception(&list, f);
	if (!exception && direction == ALLOW_INGRESS)
		return blame_unlisted_client(w, net, &list, *f);
	if (!exception && ((!is_name_typed && blame_expiry(w, net, &list, f)) ||
			   diagnose_tunnel_flow(w, net, &list, f) ||
			   (is_name_typed && offer_lan_name(w, net, f, name))))
		return true;
	if (!exception && f->port == DNS_PORT && w->probe_name_in_messages)
		return blame_unlisted_dns_server(w, net, &f->peer,
						 allow_entry_format(&entry, text));

	return blame_entry(w, exception ? CAUSE_ALLOW_LIST_EXCEPTS : CAUSE_NOT_ON_ALLOW_LIST, net,
			   direction, exception ?: &entry);
}

/* Whether the egress list of @net would allow @f.  @name: has resolved to its peer; or NULL. */
static bool would_allow(const struct network *net, const struct allow_flow *f, const char *name)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &list);
	for (size_t i = 0; name && i < list.count; i++)
		if (allow_entry_matches_name(&list.entries[i], name) &&
		    allow_name_could_permit(&list.entries[i], f))
			return !allow_list_find_exception(&list, f);

	return list.restricts_traffic && allow_list_permits(&list, f);
}

/* Appends to the cause that another network of the client than @refusing lists the target. */
static void note_other_list(struct why *w, const struct network *refusing,
			    const struct allow_flow *f, const char *name)
{
	const struct inventory_endpoint *ep;

	for (size_t cursor = 0; (ep = next_container_attachment(w, w->client.name, &cursor));) {
		const struct network *net = store_network_by_name(&w->store, ep->network);

		if (net && net != refusing && !net->internal && would_allow(net, f, name))
			text_append(w->cause, sizeof(w->cause), "; ",
				    "the list of network %s would allow it, but %s routes it "
				    "through %s",
				    net->name, w->client.name, refusing->name);
	}
}

bool diagnose_allow_list_rule(struct why *w)
{
	const char *chain = w->probe_packet.drop.chain, *suffix = strrchr(chain, '_');
	const bool is_ingress = is_service_client_rule(&w->probe_packet.drop) ||
				(suffix ? strcmp(suffix, "_in") == 0 : *chain == 'i');
	const enum allow_direction direction = is_ingress ? ALLOW_INGRESS : ALLOW_EGRESS;
	/* The probe may be a query to the client's name server, before the target has an address. */
	struct allow_flow f = { .peer = is_ingress ? w->probe_packet.src : w->probe_packet.dst,
				.protocol = w->probe_packet.proto,
				.port = w->probe_packet.dport };
	const char *name = !is_ingress && w->is_target_ip_from_dns ? w->target_host : NULL;
	AUTO(nl_closep) struct nl *route_nl = NULL;
	const struct network *net;

	if (!is_allow_list_rule(&w->probe_packet.drop))
		return false;
	if (strcmp(chain, "allow_prerouting") == 0)
		return why_blame(w, CAUSE_ALLOW_LIST_SOURCE, cause_arg_ip(&w->probe_packet.src));
	net = find_list_owner(w, direction);
	if (!net)
		return false;
	if (!is_ingress && nl_open(NETLINK_ROUTE, &route_nl, NULL) == 0)
		allow_flow_locate(route_nl, &f, w->is_published_port);
	if (!is_ingress && w->is_published_port) {
		f.dnat_ip = w->dnat_ip;
		f.dnat_port = w->dnat_port;
	}

	(void)blame_list(w, net, direction, &f, name);
	if (!is_ingress) {
		note_other_list(w, net, &f, name);
		note_list_bypass(w);
	}

	return true;
}

/* The egress list of @net does not let the client resolve w->target_host.  @entry: that name, parsed */
static bool blame_unlisted_name(struct why *w, const struct network *net, struct allow_entry entry)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	struct fix_traits traits = cause_get_fix_traits(CAUSE_NAME_NOT_ON_ALLOW_LIST);
	char text[ALLOW_ENTRY_STRLEN];

	entry.protocol = w->target_port ? w->proto : 0;
	entry.first_port = entry.last_port = w->target_port;
	/* An entry for the name would allow its addresses beside the tunnel, too. */
	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &list);
	if (allow_list_relies_on_devices(&list))
		entry = (struct allow_entry){ .kind = ALLOW_DNS };
	else
		traits.opening = OPENS_NAME;

	return why_blame_as(w, traits, CAUSE_NAME_NOT_ON_ALLOW_LIST, net->name,
			    allow_entry_format(&entry, text));
}

/* Ends the diagnosis of a logged refusal.  A container chooses the name in it, so only a plain one counts. */
static bool blame_logged_event(struct why *w, const struct network *net,
			       enum allow_direction direction, const struct allow_flow *f,
			       const struct allow_log_entry *event)
{
	struct allow_entry entry;
	const bool has_name = *event->dns_name != '*' &&
			      allow_entry_parse(event->dns_name, ALLOW_EGRESS, &entry, NULL) == 0 &&
			      entry.kind == ALLOW_NAME && strcmp(entry.name, event->dns_name) == 0;

	if (event->kind != ALLOW_LOG_LOOKUP)
		return blame_list(w, net, direction, f, has_name ? event->dns_name : NULL);
	snprintf(w->client.name, sizeof(w->client.name), "%s",
		 *event->container.name ? event->container.name : "the container");
	snprintf(w->target_host, sizeof(w->target_host), "%s", event->dns_name);

	return has_name && blame_unlisted_name(w, net, entry);
}

json_t *why_explain_list_refusal(const struct host_conf *host_conf, const char *network,
				 const struct allow_log_entry *event)
{
	const enum allow_direction direction = event->kind == ALLOW_LOG_INGRESS ? ALLOW_INGRESS
										: ALLOW_EGRESS;
	struct allow_flow f = { .peer = event->peer,
				.protocol = event->protocol,
				.port = event->port };
	struct why w = { .host_conf = host_conf,
			 .target_ip = event->peer,
			 .target_port = event->port,
			 .dnat_port = event->port };
	AUTO(nl_closep) struct nl *route_nl = NULL;
	const struct network *net = NULL;
	json_t *answer = NULL;

	if (store_load(host_conf, NULL, &w.store, NULL) == 0)
		net = store_network_by_name(&w.store, network);
	if (event->kind == ALLOW_LOG_EGRESS && nl_open(NETLINK_ROUTE, &route_nl, NULL) == 0)
		allow_flow_locate(route_nl, &f, false);
	if (net && f.peer_location == ALLOW_PLACE_HOST &&
	    allow_refusals_need_all_attachments(net) &&
	    inventory_load_attachments(host_conf, &w.store, &w.inventory, NULL) == 0)
		allow_refusals_find_dnat_target(net, &w.inventory, &f);
	if (net && blame_logged_event(&w, net, direction, &f, event)) {
		answer = json_pack("{s:s, s:s, s:o, s:o}", "Network", network, "List",
				   allow_option_name(direction), "cause",
				   escape_to_json_string(w.cause), "fix",
				   escape_to_json_string(w.fix));
		w.fix_traits.to = (struct fix_match){
			0
		}; /* only an engine knows whether an address is fixed */
		fix_add_effects(&w, answer);
	}
	inventory_clear_attachments(&w.inventory);
	store_clear(&w.store);

	return answer;
}

static bool lets_resolve(const struct network *net, const char *name)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &list);
	for (size_t i = 0; i < list.count; i++)
		if (allow_entry_matches_name(&list.entries[i], name))
			return true;

	return allow_list_resolves_all(&list) || conflist_get_firewall(net->conflist).is_audit;
}

bool diagnose_unlisted_name(struct why *w)
{
	const struct network *restricted_net = NULL;
	const struct inventory_endpoint *ep;
	struct allow_entry entry;
	size_t cursor = 0;

	if (!w->client.is_container ||
	    allow_entry_parse(w->target_host, ALLOW_EGRESS, &entry, NULL) < 0 ||
	    entry.kind != ALLOW_NAME)
		return false;
	while ((ep = next_container_attachment(w, w->client.name, &cursor))) {
		const struct network *net = store_network_by_name(&w->store, ep->network);

		if (!net || net->internal)
			continue;
		if (lets_resolve(net, entry.name))
			return false;
		restricted_net = net;
	}

	return restricted_net && blame_unlisted_name(w, restricted_net, entry);
}

static int count_address(const struct nft_elem *, void *n)
{
	++*(size_t *)n;

	return 0;
}

bool is_name_entry_full(struct nl *nft, const char *network, const struct allow_entry *entry)
{
	for (int v6 = 0; entry->kind == ALLOW_NAME && v6 <= 1; v6++) {
		char name[ALLOW_OBJECT_STRLEN];
		const struct nft_set set = { &ruleset_inet_table, name,
					     .key = { v6 ? NFT_TYPE_IPV6 : NFT_TYPE_IPV4 } };
		int r = -ERESTART, tries = 0;
		size_t n = 0;

		allow_name_set(network, entry, v6 ? AF_INET6 : AF_INET, name);
		while (nft_should_retry(&r, &tries, NULL)) {
			n = 0;
			r = nft_dump_elems(nft, &set, count_address, &n, NULL);
		}
		if (r >= 0 && n >= ALLOW_NAME_SET_SIZE)
			return true;
	}

	return false;
}

static bool blame_full_entry_of(struct why *w, struct nl *nft, const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list list = { 0 };
	char text[ALLOW_ENTRY_STRLEN];

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &list);
	for (const struct allow_entry *entry = list.entries; entry < list.entries + list.count;
	     entry++)
		if (allow_entry_matches_name(entry, w->target_host) &&
		    is_name_entry_full(nft, net->name, entry))
			return why_blame(w, CAUSE_ALLOW_NAME_FULL, net->name,
					 allow_entry_format(entry, text),
					 cause_arg_int(ALLOW_NAME_SET_SIZE));

	return false;
}

bool diagnose_full_name_entry(struct why *w)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	const struct inventory_endpoint *ep;
	size_t cursor = 0;

	while (w->client.is_container &&
	       (ep = next_container_attachment(w, w->client.name, &cursor))) {
		const struct network *net = store_network_by_name(&w->store, ep->network);

		if (net && conflist_get_firewall(net->conflist).egress.is_allow_list &&
		    (nft || nl_open(NETLINK_NETFILTER, &nft, NULL) == 0) &&
		    blame_full_entry_of(w, nft, net))
			return true;
	}

	return false;
}

bool diagnose_expired_address(struct why *w)
{
	struct allow_flow f = { .protocol = w->proto, .port = w->target_port };
	const struct inventory_endpoint *ep;
	struct allow_entry entry;
	size_t cursor = 0;

	if (!w->client.is_container ||
	    allow_entry_parse(w->target_host, ALLOW_EGRESS, &entry, NULL) < 0 ||
	    entry.kind != ALLOW_NAME)
		return false;
	while ((ep = next_container_attachment(w, w->client.name, &cursor))) {
		const struct network *net = store_network_by_name(&w->store, ep->network);

		if (net && allow_refusals_find_expired(net, ep, entry.name, &f))
			return why_blame(w, CAUSE_ALLOW_NAME_EXPIRED, net->name, entry.name,
					 cause_arg_ip(&f.peer));
	}

	return false;
}

static bool blame_filter_of(struct why *w, const struct why_end_point *point)
{
	const struct inventory_endpoint *ep;
	size_t cursor = 0;

	while (point->is_container && (ep = next_container_attachment(w, point->name, &cursor))) {
		const struct network *net = store_network_by_name(&w->store, ep->network);

		if (net && net->bridge_or_parent &&
		    (allow_bridge_is_cut_off(net->name, net->bridge_or_parent) > 0 ||
		     flush_guard_is_closed(net->bridge_or_parent)))
			return why_blame(w, CAUSE_ALLOW_LIST_FILTER, net->name,
					 net->bridge_or_parent);
	}

	return false;
}

bool diagnose_allow_list_filter(struct why *w)
{
	return blame_filter_of(w, &w->client) || blame_filter_of(w, &w->server);
}
