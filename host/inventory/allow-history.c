/* SPDX-License-Identifier: GPL-2.0-or-later */
/* allow-history - see allow-history.h */
#include "host/inventory/allow-history.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/inventory/inventory.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/firewall/lists/allow-rules.h"
#include "lib/names/lookup-log.h"
#include "lib/network/allow-options.h"
#include "lib/network/conflist.h"
#include "lib/network/network.h"

struct reader {
	const struct network *net;
	struct allow_history *history;
	struct allow_log log;
	enum allow_log_verdict unlisted; /* the verdict of the network's mode */
	int64_t covered_us;		 /* since when the log has all connections */
	struct lookup_record *lookups;
	size_t n_lookups;
	/* Of the set that is being read. */
	enum allow_direction direction;
	uint8_t family;
	bool has_port;
	size_t n_elements;
};

static void reader_clear(struct reader *p)
{
	allow_log_close(&p->log);
	free(p->lookups);
}

void allow_history_clear(struct allow_history *h)
{
	allow_log_entries_clear(&h->events);
	strlist_clear(&h->gaps);
}

static void append_event(struct reader *p, const struct allow_log_entry *x)
{
	struct allow_log_entries *events = &p->history->events;

	events->v = array_grow(events->v, events->n, &events->capacity, sizeof(*x));
	events->v[events->n++] = *x;
}

static int compare_flows(const struct allow_log_entry *a, const struct allow_log_entry *b)
{
	return (a->kind - b->kind)
		       ?: ip_cmp(&a->address, &b->address)
				  ?: ip_cmp(&a->peer, &b->peer)
					     ?: (a->protocol - b->protocol) ?: (a->port - b->port);
}

static int compare_events(const void *one, const void *other)
{
	const struct allow_log_entry *a = one, *b = other;

	return compare_flows(a, b)
		       ?: strcmp(a->container.name, b->container.name) ?: strcmp(a->name, b->name);
}

/* The rules change to audit mode a moment after the log has noted that. */
static bool is_current(const struct reader *p, const struct allow_log_entry *x)
{
	return !x->is_probe && x->last_us >= p->log.header.since_us &&
	       (x->verdict != ALLOW_LOG_REFUSED || p->unlisted == ALLOW_LOG_REFUSED);
}

/* ---- the log --------------------------------------------------------------- */

static int read_log(struct reader *p, struct err *e)
{
	const bool is_synced = allow_logger_sync(p->net->name);
	const struct allow_log_header *h = &p->log.header;
	const int r = allow_log_open(p->net->name, &p->log);

	if (r == -ENOENT || r == -EBADMSG)
		return 0;
	if (r < 0)
		return err_sys(e, -r, "read its log in %s", allow_log_dir());
	if (h->source.group && (is_synced || !h->source.alive_us))
		p->covered_us = h->source.bound_us;
	/* The sets fill the gaps of a dead logger. */
	for (enum allow_log_loss_kind kind = 0; kind < ALLOW_LOSS_NO_LOGGER; kind++) {
		AUTO_FREE char *text = allow_log_describe_loss(&p->log, kind);

		if (h->losses[kind].count > 0 && h->losses[kind].last_us >= h->since_us &&
		    h->losses[kind].last_us >= allow_log_oldest())
			strlist_add(&p->history->gaps, text);
	}

	return allow_log_read(&p->log, &p->history->events, e);
}

/* ---- what the log does not cover ------------------------------------------- */

static bool has_lookup(const struct allow_log_entries *events, const struct lookup_record *record)
{
	for (size_t i = 0; i < events->n; i++)
		if (events->v[i].kind == ALLOW_LOG_LOOKUP &&
		    ip_equal(&events->v[i].address, &record->client) &&
		    strcmp(events->v[i].name, record->name) == 0)
			return true;

	return false;
}

static void add_unlogged_lookup(struct reader *p, const struct lookup_record *record)
{
	struct allow_log_entry x = {
		.last_us = record->time * US_PER_S,
		.kind = ALLOW_LOG_LOOKUP,
		.address = record->client,
		.verdict = record->is_unlisted ? p->unlisted : ALLOW_LOG_ALLOWED,
		.has_records = record->n_addresses > 0,
		.n_addresses = record->n_addresses,
	};

	if ((p->log.fd >= 0 && x.last_us > p->log.header.created_us) ||
	    has_lookup(&p->history->events, record))
		return;
	snprintf(x.container.name, sizeof(x.container.name), "%s", record->container);
	snprintf(x.name, sizeof(x.name), "%s", record->name);
	memcpy(x.addresses, record->addresses, sizeof(x.addresses));
	append_event(p, &x);
}

/* Whether an event explains the set's element @x.  One from before the audit may have been repeated. */
static bool has_refusal(const struct reader *p, const struct allow_log_entry *x)
{
	for (size_t i = 0; i < p->history->events.n; i++) {
		const struct allow_log_entry *other = &p->history->events.v[i];

		if (compare_flows(other, x) == 0 &&
		    (is_current(p, other) || other->last_us >= p->covered_us ||
		     other->last_us > x->last_us - 2 * US_PER_S))
			return true;
	}

	return false;
}

static int add_unlogged_refusal(const struct nft_elem *elem, void *data)
{
	struct reader *p = data;
	const size_t size = ip_size(p->family);
	const uint8_t *rest = elem->key.b + 2 * size;
	const bool is_egress = p->direction == ALLOW_EGRESS;
	struct allow_log_entry x = {
		/* Up to a second too early. */
		.last_us = allow_log_now() -
			   (ALLOW_REFUSED_TIMEOUT_S - (int64_t)elem->expires_s) * US_PER_S,
		.kind = is_egress ? ALLOW_LOG_EGRESS : ALLOW_LOG_INGRESS,
		.address.family = p->family,
		.peer.family = p->family,
		.verdict = p->unlisted,
		.protocol = *rest,
		.port = p->has_port ? (uint16_t)(rest[4] << 8 | rest[5]) : 0,
	};

	if (x.last_us >= p->covered_us)
		return 0;
	p->n_elements++;
	x.last_us += US_PER_S;
	memcpy(is_egress ? x.address.b : x.peer.b, elem->key.b, size);
	memcpy(is_egress ? x.peer.b : x.address.b, elem->key.b + size, size);
	if (has_refusal(p, &x))
		return 0;
	if (is_egress)
		snprintf(x.name, sizeof(x.name), "%s",
			 lookup_log_find_name(p->lookups, p->n_lookups, &x.peer) ?: "");
	append_event(p, &x);

	return 0;
}

static int read_refused_sets(struct reader *p, struct nl *nft, struct err *e)
{
	const struct firewall_conf firewall = conflist_get_firewall(p->net->conf);
	static const char gap[] = "the kernel's set of refusals is full";
	int r = 0;

	for (int i = 0; r >= 0 && i < 8; i++) {
		struct allow_set s;

		p->direction = i & 4 ? ALLOW_INGRESS : ALLOW_EGRESS;
		p->family = i & 2 ? AF_INET6 : AF_INET;
		p->has_port = i & 1;
		p->n_elements = 0;
		if (p->direction == ALLOW_EGRESS ? !firewall.egress.is_allow_list
						 : !firewall.ingress.is_allow_list)
			continue;
		allow_init_refused_set(&s, p->net->name, p->direction, p->family, p->has_port);
		r = nft_dump_elems_complete(nft, &s.set, add_unlogged_refusal, p, e);
		if (p->n_elements >= ALLOW_REFUSED_MAX && !strlist_has(&p->history->gaps, gap))
			strlist_add(&p->history->gaps, gap);
	}

	return r < 0 ? r : 0;
}

/* The lookup log still has the name of a container that has exited. */
static const char *find_present_holder(const struct reader *p,
				       const struct attachment_inventory *inventory,
				       const struct ip_addr *ip, char buf[IP_STRLEN])
{
	size_t n = 0;
	struct inventory_endpoint *const *v =
		inventory ? inventory_network_endpoints(inventory, p->net->name, &n) : NULL;

	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < v[i]->n_ips; k++)
			if (ip_equal(&v[i]->ips[k].addr, ip))
				return v[i]->name;
	for (size_t i = 0; i < p->n_lookups; i++)
		if (ip_equal(&p->lookups[i].client, ip))
			return p->lookups[i].container;

	return ip_str(ip, buf);
}

/* ---- the history ----------------------------------------------------------- */

int allow_history_read(struct nl *nft, const struct network *net,
		       const struct attachment_inventory *inventory, struct allow_history *ret,
		       struct err *e)
{
	AUTO(reader_clear)
	struct reader p = { .net = net,
			    .history = ret,
			    .log = ALLOW_LOG_CLOSED,
			    .unlisted = conflist_get_firewall(net->conf).is_audit
						? ALLOW_LOG_AUDITED
						: ALLOW_LOG_REFUSED,
			    .covered_us = INT64_MAX };
	char address[IP_STRLEN];
	size_t kept = 0;
	int r;

	if ((r = read_log(&p, e)) < 0 ||
	    (r = lookup_log_read(net->name, &p.lookups, &p.n_lookups, e)) < 0 ||
	    (r = read_refused_sets(&p, nft, e)) < 0)
		return r;
	for (size_t i = 0; i < p.n_lookups; i++)
		add_unlogged_lookup(&p, &p.lookups[i]);
	for (size_t i = 0; i < ret->events.n; i++) {
		struct allow_log_entry x = ret->events.v[i];

		if (!*x.container.name)
			snprintf(x.container.name, sizeof(x.container.name), "%s",
				 find_present_holder(&p, inventory, &x.address, address));
		if (is_current(&p, &x))
			ret->events.v[kept++] = x;
	}
	ret->events.n = kept;
	if (kept > 0)
		qsort(ret->events.v, kept, sizeof(*ret->events.v), compare_events);

	return 0;
}
