/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-refusals - see allow-refusals.h */
#include "host/inventory/allow-refusals.h"

#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "host/base/progress-and-warnings.h"
#include "host/inventory/allow-history.h"
#include "host/inventory/inventory.h"
#include "host/inventory/search-twins.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/nl.h"
#include "lib/names/address-record.h"
#include "lib/names/dns-wire.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

struct report {
	const struct network *net;
	const struct attachment_inventory *inventory; /* or NULL */
	struct nl *route, *nft;
	struct allow_history history;
	struct address_record addresses;
	struct search_twins twins;
	json_t *rows;
	/* Of the direction that is being reported. */
	enum allow_direction direction;
	struct allow_list list, suggested;
	size_t n_by_connections; /* the first entries of @suggested, which owe nothing to lookups */
	bool is_full;		 /* an entry did not fit */
};

static void report_clear(struct report *p)
{
	nl_closep(&p->route);
	nl_closep(&p->nft);
	allow_history_clear(&p->history);
	address_record_clear(&p->addresses);
	search_twins_clear(&p->twins);
	json_decref(p->rows);
	allow_list_clear(&p->list);
	allow_list_clear(&p->suggested);
}

static int read_report(struct report *p, struct err *e)
{
	int r;

	if ((r = nl_open(NETLINK_ROUTE, &p->route, e)) < 0 ||
	    (r = nl_open(NETLINK_NETFILTER, &p->nft, e)) < 0 ||
	    (r = allow_history_read(p->nft, p->net, p->inventory, &p->history, e)) < 0)
		return r;

	return address_record_read(p->net->name, &p->addresses, e);
}

/* Iterate over the events of one kind.  @x: NULL at first.  Return: false after the last. */
static bool next_event(const struct report *p, enum allow_log_kind kind,
		       const struct allow_log_entry **x)
{
	const struct allow_log_entries *events = &p->history.events;

	for (size_t i = *x ? (size_t)(*x - events->v) + 1 : 0; i < events->n; i++)
		if (events->v[i].kind == kind) {
			*x = &events->v[i];
			return true;
		}

	return false;
}

bool allow_refusals_need_all_attachments(const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list egress = { 0 };

	allow_conf_get_list(net->conf, ALLOW_EGRESS, &egress);

	return allow_list_has_kind(&egress, ALLOW_EXCEPT);
}

/* Return: the port of @ep to which this host forwards @f, or 0. */
static uint16_t find_container_port(const struct inventory_endpoint *ep, const struct allow_flow *f)
{
	size_t n = 0;
	AUTO_FREE struct publish_port *ports = inventory_published_ports(ep, &n);

	for (size_t i = 0; i < n; i++) {
		const struct ip_addr *bound = &ports[i].host_ip;

		if (ports[i].proto == f->protocol && ports[i].host_port == f->port &&
		    bound->family == f->peer.family &&
		    (ip_is_unspecified(bound) || ip_equal(bound, &f->peer)))
			return ports[i].port;
	}

	return 0;
}

void allow_refusals_find_dnat_target(const struct network *net,
				     const struct attachment_inventory *inventory,
				     struct allow_flow *flow)
{
	if (flow->place != ALLOW_PLACE_HOST)
		return;
	for (size_t i = 0; i < inventory->n; i++) {
		const struct inventory_endpoint *ep = inventory->v[i];
		const struct ip_addr *ip = inventory_find_ip(ep, flow->peer.family);

		if (!ip || strcmp(ep->network, net->name) == 0)
			continue;
		flow->dnat_port = find_container_port(ep, flow);
		if (flow->dnat_port) {
			flow->dnat_ip = *ip;
			return;
		}
	}
}

static struct allow_flow make_flow(const struct report *p, const struct allow_log_entry *x)
{
	struct allow_flow f = { .peer = x->peer, .protocol = x->protocol, .port = x->port };

	if (x->kind == ALLOW_LOG_EGRESS)
		allow_flow_locate(p->route, &f, false);
	else
		allow_flow_locate_client(p->route, &p->list, NULL, &f);
	if (p->inventory)
		allow_refusals_find_dnat_target(p->net, p->inventory, &f);

	return f;
}

/* ---- names ----------------------------------------------------------------- */

/* Containers choose the names, and could make one look like a keyword, a wildcard or a command. */
static bool parse_plain_name(const char *name, struct allow_entry *ret)
{
	return *name != '*' && allow_entry_parse(name, ALLOW_EGRESS, ret, NULL) == 0 &&
	       ret->kind == ALLOW_NAME && strcmp(ret->name, name) == 0;
}

/* @f: NULL for an entry with any ports. */
static bool has_name(const struct allow_list *list, const char *name, const struct allow_flow *f)
{
	for (size_t i = 0; name && i < list->n; i++)
		if (allow_entry_matches_name(&list->entries[i], name) &&
		    (!f || allow_name_could_permit(&list->entries[i], f)))
			return true;

	return false;
}

static bool is_same_container(const struct allow_log_entry *a, const struct allow_log_entry *b)
{
	return strcmp(a->container.name, b->container.name) == 0;
}

/* A lookup keeps only its latest addresses, and the record has the others. */
static bool has_had_address(const struct report *p, const char *name, const struct ip_addr *ip)
{
	size_t low = 0, high = p->addresses.n;

	while (low < high) {
		const size_t middle = (low + high) / 2;

		if (ip_cmp(&p->addresses.v[middle].ip, ip) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < p->addresses.n && ip_equal(&p->addresses.v[low].ip, ip); low++)
		if (strcmp(p->addresses.v[low].name, name) == 0)
			return true;

	return false;
}

static bool has_led_to(const struct report *p, const struct allow_log_entry *lookup,
		       const struct allow_log_entry *connection)
{
	return is_same_container(lookup, connection) &&
	       (allow_log_has_address(lookup, &connection->peer) ||
		has_had_address(p, lookup->name, &connection->peer));
}

/* Return: the name by which the container knew the peer, if it is fit for a list; or NULL. */
static const char *find_peer_name(const struct report *p, const struct allow_log_entry *x)
{
	const struct allow_log_entry *lookup = NULL;
	const char *name = x->name;
	struct allow_entry entry;

	while (!*name && x->kind == ALLOW_LOG_EGRESS && next_event(p, ALLOW_LOG_LOOKUP, &lookup))
		if (has_led_to(p, lookup, x))
			name = lookup->name;

	return parse_plain_name(name, &entry) ? name : NULL;
}

/* Return: the listed name that has had the address of @f, if no set has it any more; or NULL. */
static const char *find_expired_name(const struct report *p, const struct allow_flow *f)
{
	const char *name = allow_list_find_recorded_name(&p->list, &p->addresses, f);

	return name && !allow_list_permits(&p->list, f) &&
			       !allow_list_permits_by_name(p->nft, p->net->name, &p->list, f)
		       ? name
		       : NULL;
}

/* ---- connections ----------------------------------------------------------- */

static void suggest(struct report *p, const struct allow_entry *entry)
{
	p->is_full |= allow_list_add(&p->suggested, entry, NULL) < 0;
}

/*
 * Adds a row for @x; events that differ only in their verdict get one row.  @entry: the one that
 * would allow it, the except= entry that refuses it, or NULL.
 */
static void add_row(struct report *p, const struct allow_log_entry *x, const char *name,
		    const struct allow_entry *entry, bool is_expired)
{
	char address[IP_STRLEN], text[ALLOW_ENTRY_STRLEN], protocol[ALLOW_LOG_PROTOCOL_STRLEN];
	const bool is_exception = entry && entry->kind == ALLOW_EXCEPT;
	char container[ALLOW_LOG_ESCAPED_STRLEN];
	AUTO_JSON json_t *row =
		json_pack("{s:s, s:s, s:s, s:s, s:i, s:s, s:s}", "Container",
			  allow_log_escape(x->container.name, container), "Direction",
			  p->direction == ALLOW_EGRESS ? "egress" : "ingress", "Name", name ?: "",
			  "Address", x->kind == ALLOW_LOG_LOOKUP ? "" : ip_str(&x->peer, address),
			  "Port", x->port, "Protocol", allow_log_format_protocol(x, protocol),
			  "Entry", entry && !is_exception ? allow_entry_format(entry, text) : "");

	if (is_exception)
		json_object_set_new(row, "Exception", json_string(allow_entry_format(entry, text)));
	if (is_expired)
		json_object_set_new(row, "Expired", json_true());
	if (!json_equal(row, json_array_get(p->rows, json_array_size(p->rows) - 1)))
		json_array_append(p->rows, row);
}

static void add_connection(struct report *p, const struct allow_log_entry *x)
{
	const struct allow_flow f = make_flow(p, x);
	const char *name = find_peer_name(p, x), *expired = find_expired_name(p, &f);
	const struct allow_entry *exception = allow_list_find_exception(&p->list, &f);
	struct allow_entry entry;

	/* @expired may be a wildcard.  What an earlier audit has passed was not refused. */
	if (expired &&
	    (x->verdict == ALLOW_LOG_REFUSED || conflist_get_firewall(p->net->conf).is_audit))
		add_row(p, x, has_name(&p->list, name, &f) ? name : expired, NULL, true);
	if (allow_list_permits(&p->list, &f) || (!exception && has_name(&p->list, name, &f)) ||
	    allow_list_find_recorded_name(&p->list, &p->addresses, &f))
		return;
	if (p->direction == ALLOW_INGRESS)
		entry = allow_suggest_client_entry(&p->list, &f);
	else
		entry = allow_suggest_entry(&f, name);
	add_row(p, x, name, exception ?: &entry, false);
	if (!exception)
		suggest(p, &entry);
}

/* ---- lookups --------------------------------------------------------------- */

/*
 * A name that shares its address with another, or has a private one, is not in the entry of its
 * connections.  @entry: the name; keeps the ports of the last suggestion
 */
static void suggest_ports_of_connections(struct report *p, const struct allow_log_entry *lookup,
					 struct allow_entry *entry)
{
	for (const struct allow_log_entry *x = NULL; next_event(p, ALLOW_LOG_EGRESS, &x);) {
		struct allow_entry of_flow;
		struct allow_flow f;

		if (!has_led_to(p, lookup, x))
			continue;
		f = make_flow(p, x);
		of_flow = allow_suggest_entry(&f, lookup->name);
		if (!of_flow.protocol ||
		    (allow_list_resolves_all(&p->list) &&
		     (of_flow.kind != ALLOW_NAME || allow_list_permits(&p->list, &f))))
			continue;
		entry->protocol = of_flow.protocol;
		entry->first_port = entry->last_port = of_flow.first_port;
		suggest(p, entry);
	}
}

/* Connections that other entries allow are not logged, so those entries tell the ports. */
static void suggest_ports_of_list(struct report *p, const struct allow_log_entry *lookup,
				  struct allow_entry *entry)
{
	for (size_t i = 0; i < lookup->n_addresses; i++) {
		struct allow_flow f = { .peer = lookup->addresses[i] };

		allow_flow_locate(p->route, &f, false);
		for (size_t k = 0; k < p->list.n; k++) {
			struct allow_entry other = p->list.entries[k];
			const struct allow_list alone = { true, &other, 1 };

			f.protocol = other.protocol;
			f.port = other.first_port;
			if (!other.protocol ||
			    (!allow_list_permits(&alone, &f) &&
			     !allow_list_find_recorded_name(&alone, &p->addresses, &f)))
				continue;
			entry->protocol = other.protocol;
			entry->first_port = other.first_port;
			entry->last_port = other.last_port;
			suggest(p, entry);
		}
	}
}

/* Whether the job may fail without the name.  An audit has shown which names exist. */
static bool is_needed(const struct report *p, const struct allow_log_entry *lookup)
{
	struct ip_addr ip;

	if (dns_parse_reverse_name(lookup->name, &ip))
		return false;
	if (lookup->verdict != ALLOW_LOG_REFUSED)
		return lookup->has_records;
	for (const struct allow_log_entry *x = NULL; next_event(p, ALLOW_LOG_LOOKUP, &x);)
		if (x->verdict == ALLOW_LOG_AUDITED && !x->has_records &&
		    strcmp(x->name, lookup->name) == 0)
			return false;

	return !search_twins_match(&p->twins, &p->history.events, lookup);
}

static void add_lookup(struct report *p, const struct allow_log_entry *lookup)
{
	const struct allow_list known = { true, p->suggested.entries, p->n_by_connections };
	struct allow_entry entry;

	if (!parse_plain_name(lookup->name, &entry) || has_name(&known, lookup->name, NULL) ||
	    !is_needed(p, lookup))
		return;
	suggest_ports_of_connections(p, lookup, &entry);
	if (allow_list_resolves_all(&p->list) || lookup->verdict == ALLOW_LOG_ALLOWED)
		return;
	if (!entry.protocol)
		suggest_ports_of_list(p, lookup, &entry);
	add_row(p, lookup, lookup->name, &entry, false);
}

/* Last, so that a name gets all ports only if no container has shown one. */
static void suggest_names_without_ports(struct report *p, size_t first_row)
{
	for (size_t i = first_row; i < json_array_size(p->rows); i++) {
		const char *name =
			json_string_value(json_object_get(json_array_get(p->rows, i), "Name"));
		struct allow_entry entry;

		if (!has_name(&p->suggested, name, NULL) && parse_plain_name(name, &entry))
			suggest(p, &entry);
	}
}

/* ---- the report ------------------------------------------------------------ */

static void add_direction(struct report *p, enum allow_direction direction, json_t *lists)
{
	const bool is_egress = direction == ALLOW_EGRESS;
	const enum allow_log_kind kind = is_egress ? ALLOW_LOG_EGRESS : ALLOW_LOG_INGRESS;
	AUTO_FREE char *list = NULL, *suggested = NULL;
	size_t first_lookup_row;

	p->direction = direction;
	allow_list_clear(&p->list);
	allow_list_clear(&p->suggested);
	allow_conf_get_list(p->net->conf, direction, &p->list);
	allow_conf_get_list(p->net->conf, direction, &p->suggested);
	if (!p->list.is_set)
		return;
	for (const struct allow_log_entry *x = NULL; next_event(p, kind, &x);)
		add_connection(p, x);
	p->n_by_connections = p->suggested.n;
	first_lookup_row = json_array_size(p->rows);
	for (const struct allow_log_entry *x = NULL; next_event(p, ALLOW_LOG_LOOKUP, &x);)
		if (is_egress)
			add_lookup(p, x);
	suggest_names_without_ports(p, first_lookup_row);
	list = allow_list_format(&p->list);
	suggested = allow_list_format(&p->suggested);
	json_object_set_new(lists, is_egress ? "Egress" : "Ingress", json_string(list));
	json_object_set_new(lists, is_egress ? "SuggestedEgress" : "SuggestedIngress",
			    json_string(suggested));
}

/* A template prints only the list, so each reason is a warning too. */
static json_t *report_gaps(struct report *p)
{
	json_t *reasons = json_array();

	if (p->is_full)
		strlist_add(&p->history.gaps, "more entries are needed than a list can have");
	/* Even if no other node has a container now: a job there may have ended. */
	if (p->net->scope == NETWORK_SWARM && conflist_get_firewall(p->net->conf).is_audit)
		strlist_add(&p->history.gaps,
			    "it covers only this node; add the suggestions of the "
			    "other nodes that have run its containers");
	for (size_t i = 0; i < p->history.gaps.n; i++) {
		notice_warn("the suggested list of network %s is cut short: %s", p->net->name,
			    p->history.gaps.v[i]);
		json_array_append_new(reasons, json_string(p->history.gaps.v[i]));
	}

	return reasons;
}

json_t *allow_refusals_format_lists(const struct network *net)
{
	static const enum allow_direction directions[] = { ALLOW_EGRESS, ALLOW_INGRESS };
	json_t *lists;

	if (!net->conf || !conflist_get_firewall(net->conf).has_allow_list)
		return NULL;
	lists = json_pack("{s:s}", "Mode",
			  conflist_get_firewall(net->conf).is_audit ? "audit" : "enforce");
	for (size_t i = 0; i < ARRAY_SIZE(directions); i++) {
		AUTO(allow_list_clear) struct allow_list list = { 0 };
		AUTO_FREE char *text = NULL;

		allow_conf_get_list(net->conf, directions[i], &list);
		if (!list.is_set)
			continue;
		text = allow_list_format(&list);
		json_object_set_new(lists, directions[i] == ALLOW_EGRESS ? "Egress" : "Ingress",
				    json_string(text));
	}

	return lists;
}

int allow_refusals_add_to_inspect(const struct network *net,
				  const struct attachment_inventory *inventory, json_t *doc,
				  struct err *e)
{
	AUTO(report_clear)
	struct report p = { .net = net, .inventory = inventory, .rows = json_array() };
	json_t *lists;
	int r;

	if (!conflist_get_firewall(net->conf).has_allow_list)
		return 0;
	if ((r = read_report(&p, e)) < 0)
		return r;
	search_twins_init(&p.twins, net->name);
	lists = json_pack("{s:s}", "Mode",
			  conflist_get_firewall(net->conf).is_audit ? "audit" : "enforce");
	add_direction(&p, ALLOW_EGRESS, lists);
	add_direction(&p, ALLOW_INGRESS, lists);
	json_object_set(lists, "Refused", p.rows);
	json_object_set_new(lists, "Incomplete", report_gaps(&p));
	json_object_set_new(doc, "AllowLists", lists);

	return 0;
}

/* ---- for `heddle why` ------------------------------------------------------ */

static bool is_event_of(const struct inventory_endpoint *ep, const struct allow_log_entry *x)
{
	if (*x->container.link && *ep->host_ifname)
		return strcmp(x->container.link, ep->host_ifname) == 0;
	for (size_t i = 0; i < ep->n_ips; i++)
		if (ip_equal(&ep->ips[i].addr, &x->address))
			return true;

	return false;
}

bool allow_refusals_find_expired(const struct network *net, const struct inventory_endpoint *client,
				 const char *name, struct allow_flow *flow)
{
	AUTO(report_clear) struct report p = { .net = net };
	int64_t looked_up_us = 0;

	allow_conf_get_list(net->conf, ALLOW_EGRESS, &p.list);
	if (!allow_list_has_kind(&p.list, ALLOW_NAME) ||
	    conflist_get_firewall(net->conf).is_audit || read_report(&p, NULL) < 0)
		return false;
	for (const struct allow_log_entry *x = NULL; next_event(&p, ALLOW_LOG_LOOKUP, &x);)
		if (is_event_of(client, x) && strcmp(x->name, name) == 0 &&
		    x->last_us > looked_up_us)
			looked_up_us = x->last_us;
	for (const struct allow_log_entry *x = NULL; next_event(&p, ALLOW_LOG_EGRESS, &x);) {
		struct allow_flow f;

		if (!is_event_of(client, x) || x->verdict != ALLOW_LOG_REFUSED ||
		    x->last_us < looked_up_us || x->protocol != flow->protocol ||
		    (flow->port && x->port != flow->port) || !has_had_address(&p, name, &x->peer))
			continue;
		f = make_flow(&p, x);
		if (has_name(&p.list, name, &f) && find_expired_name(&p, &f)) {
			*flow = f;
			return true;
		}
	}

	return false;
}
