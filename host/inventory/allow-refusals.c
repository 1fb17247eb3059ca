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
#include "lib/base/json.h"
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
	struct nl *route_nl, *nft;
	struct allow_history history;
	struct address_record addresses;
	struct search_twins search_domains;
	json_t *rows;
	/* Of the direction that is being reported. */
	enum allow_direction direction;
	struct allow_list list, suggested;
	size_t n_by_connections; /* the first entries of @suggested, which owe nothing to lookups */
	bool is_suggestion_full; /* an entry did not fit */
};

static void report_clear(struct report *report)
{
	nl_closep(&report->route_nl);
	nl_closep(&report->nft);
	allow_history_clear(&report->history);
	address_record_clear(&report->addresses);
	search_twins_clear(&report->search_domains);
	json_decref(report->rows);
	allow_list_clear(&report->list);
	allow_list_clear(&report->suggested);
}

static int read_report(struct report *report, struct err *e)
{
	int r;

	r = nl_open(NETLINK_ROUTE, &report->route_nl, e);
	if (r < 0)
		return r;
	r = nl_open(NETLINK_NETFILTER, &report->nft, e);
	if (r < 0)
		return r;
	r = allow_history_read(report->nft, report->net, report->inventory, &report->history, e);
	if (r < 0)
		return r;

	return address_record_read(report->net->name, &report->addresses, e);
}

/* Iterate over the events of one kind.  @event: NULL at first.  Return: false after the last. */
static bool next_event(const struct report *report, enum allow_log_kind kind,
		       const struct allow_log_entry **event)
{
	const struct allow_log_entries *events = &report->history.events;

	for (size_t i = *event ? (size_t)(*event - events->items) + 1 : 0; i < events->count; i++)
		if (events->items[i].kind == kind) {
			*event = &events->items[i];
			return true;
		}

	return false;
}

bool allow_refusals_need_all_attachments(const struct network *net)
{
	AUTO(allow_list_clear) struct allow_list egress = { 0 };

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &egress);

	return allow_list_has_kind(&egress, ALLOW_EXCEPT);
}

/* Return: the port of @ep to which this host forwards @f, or 0. */
static uint16_t find_container_port(const struct inventory_endpoint *ep, const struct allow_flow *f)
{
	size_t n = 0;
	AUTO_FREE struct port_mapping *ports = inventory_published_ports(ep, &n);

	for (size_t i = 0; i < n; i++) {
		const struct ip_addr *bound = &ports[i].host_ip;

		if (ports[i].proto == f->protocol && ports[i].host_port == f->port &&
		    bound->family == f->peer.family &&
		    (ip_is_unspecified(bound) || ip_equal(bound, &f->peer)))
			return ports[i].container_port;
	}

	return 0;
}

void allow_refusals_find_dnat_target(const struct network *net,
				     const struct attachment_inventory *inventory,
				     struct allow_flow *flow)
{
	if (flow->peer_location != ALLOW_PLACE_HOST)
		return;
	for (size_t i = 0; i < inventory->n_endpoints; i++) {
		const struct inventory_endpoint *ep = inventory->endpoints[i];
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

static struct allow_flow make_flow(const struct report *report, const struct allow_log_entry *event)
{
	struct allow_flow f = { .peer = event->peer,
				.protocol = event->protocol,
				.port = event->port };

	if (event->kind == ALLOW_LOG_EGRESS)
		allow_flow_locate(report->route_nl, &f, false);
	else
		allow_flow_locate_client(report->route_nl, &report->list, NULL, &f);
	if (report->inventory)
		allow_refusals_find_dnat_target(report->net, report->inventory, &f);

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
	for (size_t i = 0; name && i < list->count; i++)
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
static bool has_had_address(const struct report *report, const char *name, const struct ip_addr *ip)
{
	size_t low = 0, high = report->addresses.count;

	while (low < high) {
		const size_t middle = (low + high) / 2;

		if (ip_cmp(&report->addresses.items[middle].ip, ip) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < report->addresses.count && ip_equal(&report->addresses.items[low].ip, ip);
	     low++)
		if (strcmp(report->addresses.items[low].name, name) == 0)
			return true;

	return false;
}

static bool has_led_to(const struct report *report, const struct allow_log_entry *lookup,
		       const struct allow_log_entry *connection)
{
	return is_same_container(lookup, connection) &&
	       (allow_log_has_address(lookup, &connection->peer) ||
		has_had_address(report, lookup->dns_name, &connection->peer));
}

/* Return: the name by which the container knew the peer, if it is fit for a list; or NULL. */
static const char *find_peer_name(const struct report *report, const struct allow_log_entry *event)
{
	const struct allow_log_entry *lookup = NULL;
	const char *name = event->dns_name;
	struct allow_entry entry;

	while (!*name && event->kind == ALLOW_LOG_EGRESS &&
	       next_event(report, ALLOW_LOG_LOOKUP, &lookup))
		if (has_led_to(report, lookup, event))
			name = lookup->dns_name;

	return parse_plain_name(name, &entry) ? name : NULL;
}

/* Return: the listed name that has had the address of @f, if no set has it any more; or NULL. */
static const char *find_expired_name(const struct report *report, const struct allow_flow *f)
{
	const char *name = allow_list_find_recorded_name(&report->list, &report->addresses, f);

	if (name && !allow_list_permits(&report->list, f) &&
	    !allow_list_permits_by_name(report->nft, report->net->name, &report->list, f))
		return name;
	return NULL;
}

/* ---- connections ----------------------------------------------------------- */

static void suggest(struct report *report, const struct allow_entry *entry)
{
	report->is_suggestion_full |= allow_list_add(&report->suggested, entry, NULL) < 0;
}

/*
 * Adds a row for @event; events that differ only in their verdict get one row.  @entry: the one
 * that would allow it, the except= entry that refuses it, or NULL.
 */
static void add_row(struct report *report, const struct allow_log_entry *event, const char *name,
		    const struct allow_entry *entry, bool is_expired)
{
	char address[IP_STRLEN], text[ALLOW_ENTRY_STRLEN], protocol[ALLOW_LOG_PROTOCOL_STRLEN];
	const bool is_exception = entry && entry->kind == ALLOW_EXCEPT;
	char container[ALLOW_LOG_ESCAPED_STRLEN];
	AUTO_JSON json_t *row =
		json_pack("{s:s, s:s, s:s, s:s, s:i, s:s, s:s}", "Container",
			  allow_log_escape(event->container.name, container), "Direction",
			  report->direction == ALLOW_EGRESS ? "egress" : "ingress", "Name",
			  name ?: "", "Address",
			  event->kind == ALLOW_LOG_LOOKUP ? "" : ip_str(&event->peer, address),
			  "Port", event->port, "Protocol",
			  allow_log_format_protocol(event, protocol), "Entry",
			  entry && !is_exception ? allow_entry_format(entry, text) : "");

	if (is_exception)
		json_object_set_new(row, "Exception", json_string(allow_entry_format(entry, text)));
	if (is_expired)
		json_object_set_new(row, "Expired", json_true());
	if (!json_equal(row, json_array_get(report->rows, json_array_size(report->rows) - 1)))
		json_array_append(report->rows, row);
}

static void add_connection(struct report *report, const struct allow_log_entry *event)
{
	const struct allow_flow f = make_flow(report, event);
	const char *name = find_peer_name(report, event), *expired = find_expired_name(report, &f);
	const struct allow_entry *exception = allow_list_find_exception(&report->list, &f);
	struct allow_entry entry;

	/* @expired may be a wildcard.  What an earlier audit has passed was not refused. */
	if (expired && (event->verdict == ALLOW_LOG_REFUSED ||
			conflist_get_firewall(report->net->conflist).is_audit))
		add_row(report, event, has_name(&report->list, name, &f) ? name : expired, NULL,
			true);
	if (allow_list_permits(&report->list, &f) ||
	    (!exception && has_name(&report->list, name, &f)) ||
	    allow_list_find_recorded_name(&report->list, &report->addresses, &f))
		return;
	if (report->direction == ALLOW_INGRESS)
		entry = allow_suggest_client_entry(&report->list, &f);
	else
		entry = allow_suggest_entry(&f, name);
	add_row(report, event, name, exception ?: &entry, false);
	if (!exception)
		suggest(report, &entry);
}

/* ---- lookups --------------------------------------------------------------- */

/*
 * A name that shares its address with another, or has a private one, is not in the entry of its
 * connections.  @entry: the name; keeps the ports of the last suggestion
 */
static void suggest_ports_of_connections(struct report *report,
					 const struct allow_log_entry *lookup,
					 struct allow_entry *entry)
{
	for (const struct allow_log_entry *event = NULL;
	     next_event(report, ALLOW_LOG_EGRESS, &event);) {
		struct allow_entry flow_entry;
		struct allow_flow f;

		if (!has_led_to(report, lookup, event))
			continue;
		f = make_flow(report, event);
		flow_entry = allow_suggest_entry(&f, lookup->dns_name);
		if (!flow_entry.protocol ||
		    (allow_list_resolves_all(&report->list) &&
		     (flow_entry.kind != ALLOW_NAME || allow_list_permits(&report->list, &f))))
			continue;
		entry->protocol = flow_entry.protocol;
		entry->first_port = entry->last_port = flow_entry.first_port;
		suggest(report, entry);
	}
}

/* Connections that other entries allow are not logged, so those entries tell the ports. */
static void suggest_ports_of_list(struct report *report, const struct allow_log_entry *lookup,
				  struct allow_entry *entry)
{
	for (size_t i = 0; i < lookup->n_answer_ips; i++) {
		struct allow_flow f = { .peer = lookup->answer_ips[i] };

		allow_flow_locate(report->route_nl, &f, false);
		for (size_t k = 0; k < report->list.count; k++) {
			struct allow_entry other = report->list.entries[k];
			const struct allow_list single_entry = { true, &other, 1 };

			f.protocol = other.protocol;
			f.port = other.first_port;
			if (!other.protocol ||
			    (!allow_list_permits(&single_entry, &f) &&
			     !allow_list_find_recorded_name(&single_entry, &report->addresses, &f)))
				continue;
			entry->protocol = other.protocol;
			entry->first_port = other.first_port;
			entry->last_port = other.last_port;
			suggest(report, entry);
		}
	}
}

/* Whether the job may fail without the name.  An audit has shown which names exist. */
static bool is_needed(const struct report *report, const struct allow_log_entry *lookup)
{
	struct ip_addr ip;

	if (dns_parse_reverse_name(lookup->dns_name, &ip))
		return false;
	if (lookup->verdict != ALLOW_LOG_REFUSED)
		return lookup->has_dns_answer;
	for (const struct allow_log_entry *event = NULL;
	     next_event(report, ALLOW_LOG_LOOKUP, &event);)
		if (event->verdict == ALLOW_LOG_AUDITED && !event->has_dns_answer &&
		    strcmp(event->dns_name, lookup->dns_name) == 0)
			return false;

	return !search_twins_match(&report->search_domains, &report->history.events, lookup);
}

static void add_lookup(struct report *report, const struct allow_log_entry *lookup)
{
	const struct allow_list by_connections = { true, report->suggested.entries,
						   report->n_by_connections };
	struct allow_entry entry;

	if (!parse_plain_name(lookup->dns_name, &entry) ||
	    has_name(&by_connections, lookup->dns_name, NULL) || !is_needed(report, lookup))
		return;
	suggest_ports_of_connections(report, lookup, &entry);
	if (allow_list_resolves_all(&report->list) || lookup->verdict == ALLOW_LOG_ALLOWED)
		return;
	if (!entry.protocol)
		suggest_ports_of_list(report, lookup, &entry);
	add_row(report, lookup, lookup->dns_name, &entry, false);
}

/* Last, so that a name gets all ports only if no container has shown one. */
static void suggest_names_without_ports(struct report *report, size_t first_row)
{
	for (size_t i = first_row; i < json_array_size(report->rows); i++) {
		const char *name = json_text_or(json_array_get(report->rows, i), "Name", NULL);
		struct allow_entry entry;

		if (!has_name(&report->suggested, name, NULL) && parse_plain_name(name, &entry))
			suggest(report, &entry);
	}
}

/* ---- the report ------------------------------------------------------------ */

static void add_direction(struct report *report, enum allow_direction direction, json_t *lists)
{
	const bool is_egress = direction == ALLOW_EGRESS;
	const enum allow_log_kind kind = is_egress ? ALLOW_LOG_EGRESS : ALLOW_LOG_INGRESS;
	AUTO_FREE char *list = NULL, *suggested = NULL;
	size_t first_lookup_row;

	report->direction = direction;
	allow_list_clear(&report->list);
	allow_list_clear(&report->suggested);
	allow_conf_get_list(report->net->conflist, direction, &report->list);
	allow_conf_get_list(report->net->conflist, direction, &report->suggested);
	if (!report->list.restricts_traffic)
		return;
	for (const struct allow_log_entry *event = NULL; next_event(report, kind, &event);)
		add_connection(report, event);
	report->n_by_connections = report->suggested.count;
	first_lookup_row = json_array_size(report->rows);
	for (const struct allow_log_entry *event = NULL;
	     next_event(report, ALLOW_LOG_LOOKUP, &event);)
		if (is_egress)
			add_lookup(report, event);
	suggest_names_without_ports(report, first_lookup_row);
	list = allow_list_format(&report->list);
	suggested = allow_list_format(&report->suggested);
	json_object_set_new(lists, is_egress ? "Egress" : "Ingress", json_string(list));
	json_object_set_new(lists, is_egress ? "SuggestedEgress" : "SuggestedIngress",
			    json_string(suggested));
}

/* A template prints only the list, so each reason is a warning too. */
static json_t *report_gaps(struct report *report)
{
	json_t *reasons = json_array();

	if (report->is_suggestion_full)
		strlist_add(&report->history.gap_descriptions,
			    "more entries are needed than a list can have");
	/* Even if no other node has a container now: a job there may have ended. */
	if (report->net->scope == NETWORK_SWARM &&
	    conflist_get_firewall(report->net->conflist).is_audit)
		strlist_add(&report->history.gap_descriptions,
			    "it covers only this node; add the suggestions of the "
			    "other nodes that have run its containers");
	for (size_t i = 0; i < report->history.gap_descriptions.count; i++) {
		notice_warn("the suggested list of network %s is cut short: %s", report->net->name,
			    report->history.gap_descriptions.items[i]);
		json_array_append_new(reasons,
				      json_string(report->history.gap_descriptions.items[i]));
	}

	return reasons;
}

json_t *allow_refusals_format_lists(const struct network *net)
{
	static const enum allow_direction directions[] = { ALLOW_EGRESS, ALLOW_INGRESS };
	json_t *lists;

	if (!net->conflist || !conflist_get_firewall(net->conflist).has_allow_list)
		return NULL;
	lists = json_pack("{s:s}", "Mode",
			  conflist_get_firewall(net->conflist).is_audit ? "audit" : "enforce");
	for (size_t i = 0; i < ARRAY_SIZE(directions); i++) {
		AUTO(allow_list_clear) struct allow_list list = { 0 };
		AUTO_FREE char *text = NULL;

		allow_conf_get_list(net->conflist, directions[i], &list);
		if (!list.restricts_traffic)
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
	struct report report = { .net = net, .inventory = inventory, .rows = json_array() };
	json_t *lists;
	int r;

	if (!conflist_get_firewall(net->conflist).has_allow_list)
		return 0;
	r = read_report(&report, e);
	if (r < 0)
		return r;
	search_twins_init(&report.search_domains, net->name);
	lists = json_pack("{s:s}", "Mode",
			  conflist_get_firewall(net->conflist).is_audit ? "audit" : "enforce");
	add_direction(&report, ALLOW_EGRESS, lists);
	add_direction(&report, ALLOW_INGRESS, lists);
	json_object_set(lists, "Refused", report.rows);
	json_object_set_new(lists, "Incomplete", report_gaps(&report));
	json_object_set_new(doc, "AllowLists", lists);

	return 0;
}

/* ---- for `heddle why` ------------------------------------------------------ */

static bool is_event_of(const struct inventory_endpoint *ep, const struct allow_log_entry *event)
{
	if (*event->container.host_ifname && *ep->host_ifname)
		return strcmp(event->container.host_ifname, ep->host_ifname) == 0;
	for (size_t i = 0; i < ep->n_ips; i++)
		if (ip_equal(&ep->ips[i].addr, &event->container_ip))
			return true;

	return false;
}

bool allow_refusals_find_expired(const struct network *net, const struct inventory_endpoint *client,
				 const char *name, struct allow_flow *flow)
{
	AUTO(report_clear) struct report report = { .net = net };
	int64_t looked_up_us = 0;

	allow_conf_get_list(net->conflist, ALLOW_EGRESS, &report.list);
	if (!allow_list_has_kind(&report.list, ALLOW_NAME) ||
	    conflist_get_firewall(net->conflist).is_audit || read_report(&report, NULL) < 0)
		return false;
	for (const struct allow_log_entry *event = NULL;
	     next_event(&report, ALLOW_LOG_LOOKUP, &event);)
		if (is_event_of(client, event) && strcmp(event->dns_name, name) == 0 &&
		    event->last_seen_us > looked_up_us)
			looked_up_us = event->last_seen_us;
	for (const struct allow_log_entry *event = NULL;
	     next_event(&report, ALLOW_LOG_EGRESS, &event);) {
		struct allow_flow f;

		if (!is_event_of(client, event) || event->verdict != ALLOW_LOG_REFUSED ||
		    event->last_seen_us < looked_up_us || event->protocol != flow->protocol ||
		    (flow->port && event->port != flow->port) ||
		    !has_had_address(&report, name, &event->peer))
			continue;
		f = make_flow(&report, event);
		if (has_name(&report.list, name, &f) && find_expired_name(&report, &f)) {
			*flow = f;
			return true;
		}
	}

	return false;
}
