/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-refusals - see allow-refusals.h */
#include "host/inventory/allow-refusals.h"

#include <errno.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-match.h"
#include "lib/firewall/lists/allow-rules.h"
#include "lib/kernel/nl.h"
#include "lib/names/address-record.h"
#include "lib/names/lookup-log.h"
#include "lib/network/allow-options.h"
#include "lib/network/network.h"

struct refusal {
	struct ip_addr container, peer;
	uint8_t protocol;
	uint16_t port; /* 0: not recorded for this protocol */
	int64_t time;  /* of the last one, in seconds since 1970 */
};

/* The report about one direction. */
struct report {
	const struct network *net;
	const struct attachment_inventory *inventory;
	enum allow_direction direction;
	struct nl *route, *nft;
	struct allow_list list, suggested;
	struct lookup_record *lookups;
	size_t n_lookups;
	struct address_record addresses;
	struct refusal *refusals;
	size_t n, capacity;
	uint8_t family; /* of the set that is being read */
	bool has_port;
	json_t *rows; /* borrowed */
};

static void report_clear(struct report *p)
{
	nl_closep(&p->route);
	nl_closep(&p->nft);
	allow_list_clear(&p->list);
	allow_list_clear(&p->suggested);
	free(p->lookups);
	address_record_clear(&p->addresses);
	free(p->refusals);
}

/* ---- the kernel's sets ------------------------------------------------------ */

static int collect_refusal(const struct nft_elem *elem, void *data)
{
	struct report *p = data;
	const size_t size = ip_size(p->family);
	const uint8_t *rest = elem->key.b + 2 * size;
	struct refusal x = { .container.family = p->family,
			     .peer.family = p->family,
			     .protocol = *rest,
			     .time = time(NULL) - ALLOW_REFUSED_TIMEOUT_S + elem->expires_s };
	const bool is_egress = p->direction == ALLOW_EGRESS;

	memcpy(is_egress ? x.container.b : x.peer.b, elem->key.b, size);
	memcpy(is_egress ? x.peer.b : x.container.b, elem->key.b + size, size);
	if (p->has_port)
		x.port = (uint16_t)(rest[4] << 8 | rest[5]);
	p->refusals = array_grow(p->refusals, p->n, &p->capacity, sizeof(x));
	p->refusals[p->n++] = x;

	return 0;
}

static int compare_refusals(const void *a, const void *b)
{
	const struct refusal *x = a, *y = b;

	return ip_cmp(&x->container, &y->container) ?: ip_cmp(&x->peer, &y->peer) ?: (x->protocol - y->protocol) ?: (x->port - y->port);
}

/* A repeated dump yields duplicates, which sorting puts next to each other. */
static int read_refusals(struct report *p, struct err *e)
{
	int r = 0;

	for (int i = 0; r >= 0 && i < 4; i++) {
		struct allow_set s;

		p->family = i < 2 ? AF_INET : AF_INET6;
		p->has_port = i % 2;
		allow_init_refused_set(&s, p->net->name, p->direction, p->family, p->has_port);
		r = nft_dump_elems_complete(p->nft, &s.set, collect_refusal, p, e);
	}
	if (p->n > 0)
		qsort(p->refusals, p->n, sizeof(*p->refusals), compare_refusals);

	return r < 0 ? r : 0;
}

static int read_report(struct report *p, struct err *e)
{
	int r;

	if ((r = nl_open(NETLINK_ROUTE, &p->route, e)) < 0 ||
	    (r = nl_open(NETLINK_NETFILTER, &p->nft, e)) < 0 || (r = read_refusals(p, e)) < 0 ||
	    p->direction != ALLOW_EGRESS ||
	    (r = lookup_log_read(p->net->name, &p->lookups, &p->n_lookups, e)) < 0)
		return r;

	return address_record_read(p->net->name, &p->addresses, e);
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

/* ---- rows ------------------------------------------------------------------- */

/* The log of lookups still has the name of a container that has exited. */
static const char *find_container_name(const struct report *p, const struct ip_addr *ip,
				       char buf[IP_STRLEN])
{
	size_t n;
	struct inventory_endpoint *const *v =
		inventory_network_endpoints(p->inventory, p->net->name, &n);

	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < v[i]->n_ips; k++)
			if (ip_equal(&v[i]->ips[k].addr, ip))
				return v[i]->name;
	for (size_t i = 0; i < p->n_lookups; i++)
		if (ip_equal(&p->lookups[i].client, ip))
			return p->lookups[i].container;

	return ip_str(ip, buf);
}

/* @f: NULL to ask whether @name may be resolved. */
static bool has_name(const struct allow_list *list, const char *name, const struct allow_flow *f)
{
	for (size_t i = 0; name && i < list->n; i++)
		if (allow_entry_matches_name(&list->entries[i], name) &&
		    (!f || allow_name_could_permit(&list->entries[i], f)))
			return true;

	return name && !f && allow_list_resolves_all(list);
}

static json_t *format_protocol(uint8_t protocol)
{
	const char *name =
		ip_protocol_find_name(protocol == IPPROTO_ICMPV6 ? IPPROTO_ICMP : protocol);

	return name ? json_string(name) : json_sprintf("%u", protocol);
}

/* @entry: NULL if no entry would help. */
static void add_row(struct report *p, const char *container, const struct refusal *x,
		    const char *name, const struct allow_entry *entry)
{
	char address[IP_STRLEN], text[ALLOW_ENTRY_STRLEN];

	json_array_append_new(p->rows,
			      json_pack("{s:s, s:s, s:s, s:s, s:i, s:o, s:s}", "Container",
					container, "Direction",
					p->direction == ALLOW_EGRESS ? "egress" : "ingress", "Name",
					name ?: "", "Address", x ? ip_str(&x->peer, address) : "",
					"Port", x ? x->port : 0, "Protocol",
					x ? format_protocol(x->protocol) : json_string("dns"),
					"Entry", entry ? allow_entry_format(entry, text) : ""));
	/* A full list stays as it is. */
	if (entry)
		(void)allow_list_add(&p->suggested, entry, NULL);
}

/* @listed: may be a wildcard, so a name from the lookup log is preferred. */
static void add_expired(struct report *p, const struct refusal *x, const struct allow_flow *f,
			const char *listed)
{
	const char *name = lookup_log_find_name(p->lookups, p->n_lookups, &x->peer);
	char address[IP_STRLEN];

	add_row(p, find_container_name(p, &x->container, address), x,
		has_name(&p->list, name, f) ? name : listed, NULL);
	json_object_set_new(json_array_get(p->rows, json_array_size(p->rows) - 1), "Expired",
			    json_true());
}

static void add_connection(struct report *p, const struct refusal *x)
{
	struct allow_flow f = { .peer = x->peer, .protocol = x->protocol, .port = x->port };
	const char *name = lookup_log_find_name(p->lookups, p->n_lookups, &x->peer);
	char address[IP_STRLEN];
	struct allow_entry entry;
	const char *expired;
	bool is_excepted;

	if (p->direction == ALLOW_EGRESS)
		allow_flow_locate(p->route, &f, false);
	expired = find_expired_name(p, &f);
	if (expired) {
		add_expired(p, x, &f, expired);
		return;
	}
	is_excepted = allow_list_find_exception(&p->list, &f);
	if (allow_list_permits(&p->list, &f) || (!is_excepted && has_name(&p->list, name, &f)) ||
	    allow_list_find_recorded_name(&p->list, &p->addresses, &f))
		return;
	entry = allow_suggest_entry(&f, name);
	add_row(p, find_container_name(p, &x->container, address), x, name,
		is_excepted ? NULL : &entry);
}

/* A row for a name, unless the suggested list lets it resolve already. */
static void add_lookup(struct report *p, const struct lookup_record *record)
{
	struct allow_entry entry;

	/* In audit mode the name was forwarded, and without an address it does not exist. */
	if (!record->is_unlisted || has_name(&p->suggested, record->name, NULL) ||
	    (allow_conf_is_audit(p->net->conf) && record->n_addresses == 0) ||
	    allow_entry_parse(record->name, ALLOW_EGRESS, &entry, NULL) < 0)
		return;
	add_row(p, record->container, NULL, record->name, &entry);
}

static int add_direction(struct report *p, json_t *lists, struct err *e)
{
	const bool is_egress = p->direction == ALLOW_EGRESS;
	AUTO_FREE char *list = NULL, *suggested = NULL;
	int r;

	allow_conf_get_list(p->net->conf, p->direction, &p->list);
	allow_conf_get_list(p->net->conf, p->direction, &p->suggested);
	if (!p->list.is_set)
		return 0;
	if ((r = read_report(p, e)) < 0)
		return r;
	for (size_t i = 0; i < p->n; i++)
		if (i == 0 || compare_refusals(&p->refusals[i - 1], &p->refusals[i]) != 0)
			add_connection(p, &p->refusals[i]);
	for (size_t i = 0; i < p->n_lookups; i++)
		add_lookup(p, &p->lookups[i]);
	list = allow_list_format(&p->list);
	suggested = allow_list_format(&p->suggested);
	json_object_set_new(lists, is_egress ? "Egress" : "Ingress", json_string(list));
	json_object_set_new(lists, is_egress ? "SuggestedEgress" : "SuggestedIngress",
			    json_string(suggested));

	return 1;
}

int allow_refusals_add_to_inspect(const struct network *net,
				  const struct attachment_inventory *inventory, json_t *doc,
				  struct err *e)
{
	AUTO_JSON json_t *lists =
		json_pack("{s:s}", "Mode", allow_conf_is_audit(net->conf) ? "audit" : "enforce");
	AUTO_JSON json_t *rows = json_array();
	bool has_list = false;

	for (enum allow_direction d = ALLOW_EGRESS; d <= ALLOW_INGRESS; d++) {
		AUTO(report_clear)
		struct report p = {
			.net = net, .inventory = inventory, .direction = d, .rows = rows
		};
		const int r = add_direction(&p, lists, e);

		if (r < 0)
			return r;
		has_list |= r > 0;
	}
	json_object_set(lists, "Refused", rows);
	if (has_list)
		json_object_set(doc, "AllowLists", lists);

	return 0;
}

static bool has_had_address(const struct report *p, const char *name, const struct ip_addr *ip)
{
	for (size_t i = 0; i < p->addresses.n; i++)
		if (ip_equal(&p->addresses.v[i].ip, ip) &&
		    strcmp(p->addresses.v[i].name, name) == 0)
			return true;

	return false;
}

static bool is_address_of(const struct inventory_endpoint *ep, const struct ip_addr *ip)
{
	for (size_t i = 0; i < ep->n_ips; i++)
		if (ip_equal(&ep->ips[i].addr, ip))
			return true;

	return false;
}

/* Return: 0 if the log has none. */
static int64_t find_last_lookup(const struct report *p, const struct inventory_endpoint *client,
				const char *name)
{
	for (const struct lookup_record *x = p->lookups; x < p->lookups + p->n_lookups; x++)
		if (is_address_of(client, &x->client) && strcmp(x->name, name) == 0)
			return x->time;

	return 0;
}

bool allow_refusals_find_expired(const struct network *net, const struct inventory_endpoint *client,
				 const char *name, struct allow_flow *flow)
{
	AUTO(report_clear) struct report p = { .net = net, .direction = ALLOW_EGRESS };
	int64_t looked_up;

	allow_conf_get_list(net->conf, ALLOW_EGRESS, &p.list);
	if (!allow_list_has_kind(&p.list, ALLOW_NAME) || allow_conf_is_audit(net->conf) ||
	    read_report(&p, NULL) < 0)
		return false;
	looked_up = find_last_lookup(&p, client, name);
	for (const struct refusal *x = p.refusals; x < p.refusals + p.n; x++) {
		struct allow_flow f = { .peer = x->peer, .protocol = x->protocol, .port = x->port };

		if (!is_address_of(client, &x->container) || x->time < looked_up ||
		    x->protocol != flow->protocol || (flow->port && x->port != flow->port) ||
		    !has_had_address(&p, name, &x->peer))
			continue;
		allow_flow_locate(p.route, &f, false);
		if (has_name(&p.list, name, &f) && find_expired_name(&p, &f)) {
			*flow = f;
			return true;
		}
	}

	return false;
}
