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
	enum allow_log_verdict unlisted_verdict; /* the verdict of the network's mode */
	int64_t complete_since_us;		 /* since when the log has all connections */
	struct lookup_record *lookups;
	size_t n_lookups;
	/* Of the set that is being read. */
	enum allow_direction direction;
	uint8_t family;
	bool has_port;
	size_t n_elements;
};

static void reader_clear(struct reader *reader)
{
	allow_log_close(&reader->log);
	free(reader->lookups);
}

void allow_history_clear(struct allow_history *h)
{
	allow_log_entries_clear(&h->events);
	strlist_clear(&h->gap_descriptions);
}

static void append_event(struct reader *reader, const struct allow_log_entry *event)
{
	struct allow_log_entries *events = &reader->history->events;

	events->items = array_grow(events->items, events->count, &events->capacity, sizeof(*event));
	events->items[events->count++] = *event;
}

static int compare_flows(const struct allow_log_entry *a, const struct allow_log_entry *b)
{
	int r = a->kind - b->kind;

	if (r == 0)
		r = ip_cmp(&a->container_ip, &b->container_ip);
	if (r == 0)
		r = ip_cmp(&a->peer, &b->peer);
	if (r == 0)
		r = a->protocol - b->protocol;
	if (r == 0)
		r = a->port - b->port;

	return r;
}

static int compare_events(const void *one, const void *other)
{
	const struct allow_log_entry *a = one, *b = other;
	int r = compare_flows(a, b);

	if (r == 0)
		r = strcmp(a->container.name, b->container.name);
	if (r == 0)
		r = strcmp(a->dns_name, b->dns_name);

	return r;
}

/* The rules change to audit mode a moment after the log has noted that. */
static bool is_current(const struct reader *reader, const struct allow_log_entry *event)
{
	return !event->is_why_probe &&
	       event->last_seen_us >= reader->log.header.list_mode_since_us &&
	       (event->verdict != ALLOW_LOG_REFUSED ||
		reader->unlisted_verdict == ALLOW_LOG_REFUSED);
}

/* ---- the log --------------------------------------------------------------- */

static int read_log(struct reader *reader, struct err *e)
{
	const bool is_synced = allow_logger_sync(reader->net->name);
	const struct allow_log_header *h = &reader->log.header;
	const int r = allow_log_open(reader->net->name, &reader->log);

	if (r == -ENOENT || r == -EBADMSG)
		return 0;
	if (r < 0)
		return err_sys(e, -r, "read its log in %s", allow_log_dir());
	if (h->logger_state.nflog_group && (is_synced || !h->logger_state.heartbeat_us))
		reader->complete_since_us = h->logger_state.gapless_since_us;
	/* The sets fill the gaps of a dead logger. */
	for (enum allow_log_loss_kind kind = 0; kind < ALLOW_LOSS_NO_LOGGER; kind++) {
		AUTO_FREE char *text = allow_log_describe_loss(&reader->log, kind);

		if (h->losses[kind].count > 0 && h->losses[kind].last_us >= h->list_mode_since_us &&
		    h->losses[kind].last_us >= allow_log_oldest())
			strlist_add(&reader->history->gap_descriptions, text);
	}

	return allow_log_read(&reader->log, &reader->history->events, e);
}

/* ---- what the log does not cover ------------------------------------------- */

static bool has_lookup(const struct allow_log_entries *events, const struct lookup_record *record)
{
	for (size_t i = 0; i < events->count; i++)
		if (events->items[i].kind == ALLOW_LOG_LOOKUP &&
		    ip_equal(&events->items[i].container_ip, &record->client) &&
		    strcmp(events->items[i].dns_name, record->name) == 0)
			return true;

	return false;
}

static void add_unlogged_lookup(struct reader *reader, const struct lookup_record *record)
{
	struct allow_log_entry event = {
		.last_seen_us = record->time_s * US_PER_S,
		.kind = ALLOW_LOG_LOOKUP,
		.container_ip = record->client,
		.verdict = record->is_not_on_allow_list ? reader->unlisted_verdict
							: ALLOW_LOG_ALLOWED,
		.has_dns_answer = record->n_addresses > 0,
		.n_answer_ips = record->n_addresses,
	};

	if ((reader->log.fd >= 0 && event.last_seen_us > reader->log.header.created_us) ||
	    has_lookup(&reader->history->events, record))
		return;
	snprintf(event.container.name, sizeof(event.container.name), "%s", record->container);
	snprintf(event.dns_name, sizeof(event.dns_name), "%s", record->name);
	memcpy(event.answer_ips, record->addresses, sizeof(event.answer_ips));
	append_event(reader, &event);
}

/*
 * Whether an event explains the set's element @event.  One from before the audit may have been
 * repeated.
 */
static bool has_refusal(const struct reader *reader, const struct allow_log_entry *event)
{
	for (size_t i = 0; i < reader->history->events.count; i++) {
		const struct allow_log_entry *other = &reader->history->events.items[i];

		if (compare_flows(other, event) == 0 &&
		    (is_current(reader, other) ||
		     other->last_seen_us >= reader->complete_since_us ||
		     other->last_seen_us > event->last_seen_us - 2 * US_PER_S))
			return true;
	}

	return false;
}

static int add_unlogged_refusal(const struct nft_elem *elem, void *data)
{
	struct reader *reader = data;
	const size_t size = ip_size(reader->family);
	const uint8_t *rest = elem->key.bytes + 2 * size;
	const bool is_egress = reader->direction == ALLOW_EGRESS;
	struct allow_log_entry event = {
		/* Up to a second too early. */
		.last_seen_us = allow_log_now() -
				(ALLOW_REFUSED_TIMEOUT_S - (int64_t)elem->expires_in_s) * US_PER_S,
		.kind = is_egress ? ALLOW_LOG_EGRESS : ALLOW_LOG_INGRESS,
		.container_ip.family = reader->family,
		.peer.family = reader->family,
		.verdict = reader->unlisted_verdict,
		.protocol = *rest,
		.port = reader->has_port ? (uint16_t)(rest[4] << 8 | rest[5]) : 0,
	};

	if (event.last_seen_us >= reader->complete_since_us)
		return 0;
	reader->n_elements++;
	event.last_seen_us += US_PER_S;
	memcpy(is_egress ? event.container_ip.bytes : event.peer.bytes, elem->key.bytes, size);
	memcpy(is_egress ? event.peer.bytes : event.container_ip.bytes, elem->key.bytes + size,
	       size);
	if (has_refusal(reader, &event))
		return 0;
	if (is_egress)
		snprintf(event.dns_name, sizeof(event.dns_name), "%s",
			 lookup_log_find_name(reader->lookups, reader->n_lookups, &event.peer)
				 ?: "");
	append_event(reader, &event);

	return 0;
}

static int read_refused_sets(struct reader *reader, struct nl *nft, struct err *e)
{
	const struct firewall_conf firewall = conflist_get_firewall(reader->net->conflist);
	static const char gap[] = "the kernel's set of refusals is full";
	int r = 0;

	for (int i = 0; r >= 0 && i < 8; i++) {
		struct allow_set s;

		reader->direction = i & 4 ? ALLOW_INGRESS : ALLOW_EGRESS;
		reader->family = i & 2 ? AF_INET6 : AF_INET;
		reader->has_port = i & 1;
		reader->n_elements = 0;
		if (reader->direction == ALLOW_EGRESS ? !firewall.egress.is_allow_list
						      : !firewall.ingress.is_allow_list)
			continue;
		allow_init_refused_set(&s, reader->net->name, reader->direction, reader->family,
				       reader->has_port);
		r = nft_dump_elems_complete(nft, &s.set, add_unlogged_refusal, reader, e);
		if (reader->n_elements >= ALLOW_REFUSED_MAX &&
		    !strlist_has(&reader->history->gap_descriptions, gap))
			strlist_add(&reader->history->gap_descriptions, gap);
	}

	return r < 0 ? r : 0;
}

/* The lookup log still has the name of a container that has exited. */
static const char *find_present_holder(const struct reader *reader,
				       const struct attachment_inventory *inventory,
				       const struct ip_addr *ip, char buf[IP_STRLEN])
{
	size_t n = 0;
	struct inventory_endpoint *const *endpoints =
		inventory ? inventory_network_endpoints(inventory, reader->net->name, &n) : NULL;

	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < endpoints[i]->n_ips; k++)
			if (ip_equal(&endpoints[i]->ips[k].addr, ip))
				return endpoints[i]->display_name;
	for (size_t i = 0; i < reader->n_lookups; i++)
		if (ip_equal(&reader->lookups[i].client, ip))
			return reader->lookups[i].container;

	return ip_str(ip, buf);
}

/* ---- the history ----------------------------------------------------------- */

int allow_history_read(struct nl *nft, const struct network *net,
		       const struct attachment_inventory *inventory, struct allow_history *ret,
		       struct err *e)
{
	AUTO(reader_clear)
	struct reader reader = { .net = net,
				 .history = ret,
				 .log = ALLOW_LOG_CLOSED,
				 .unlisted_verdict = conflist_get_firewall(net->conflist).is_audit
							     ? ALLOW_LOG_AUDITED
							     : ALLOW_LOG_REFUSED,
				 .complete_since_us = INT64_MAX };
	char address[IP_STRLEN];
	size_t kept = 0;
	int r;

	r = read_log(&reader, e);
	if (r < 0)
		return r;
	r = lookup_log_read(net->name, &reader.lookups, &reader.n_lookups, e);
	if (r < 0)
		return r;
	r = read_refused_sets(&reader, nft, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < reader.n_lookups; i++)
		add_unlogged_lookup(&reader, &reader.lookups[i]);
	for (size_t i = 0; i < ret->events.count; i++) {
		struct allow_log_entry event = ret->events.items[i];

		if (!*event.container.name)
			snprintf(event.container.name, sizeof(event.container.name), "%s",
				 find_present_holder(&reader, inventory, &event.container_ip,
						     address));
		if (is_current(&reader, &event))
			ret->events.items[kept++] = event;
	}
	ret->events.count = kept;
	if (kept > 0)
		qsort(ret->events.items, kept, sizeof(*ret->events.items), compare_events);

	return 0;
}
