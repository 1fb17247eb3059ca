/* SPDX-License-Identifier: GPL-2.0-or-later */
/* watch - see watch.h */
#include "libexec/log/watch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>

#include "lib/base/cleanup.h"
#include "lib/base/hash-table.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-logger.h"
#include "lib/firewall/lists/allow-rules.h"
#include "lib/names/zone-file.h"
#include "libexec/log/parser.h"

/* Far from the small numbers that administrators choose. */
#define FIRST_GROUP 26624
#define GROUPS	    4096
#define GROUP_TRIES 16

/* ---- the group ------------------------------------------------------------- */

/* The rules name the group of the last logger, so that one comes first. */
static uint32_t bind_free_group(struct watch *w)
{
	const uint32_t hash = hash_table_fnv1a(w->network, strlen(w->network)) % GROUPS;
	uint32_t group = w->log.header.logger_state.nflog_group;

	if (group >= FIRST_GROUP && group < FIRST_GROUP + GROUPS) {
		w->nflog_fd = nflog_bind((uint16_t)group);
		if (w->nflog_fd >= 0)
			return group;
	}
	for (uint32_t i = 0; i < GROUP_TRIES; i++) {
		group = FIRST_GROUP + (hash + i) % GROUPS;
		w->nflog_fd = nflog_bind((uint16_t)group);
		if (w->nflog_fd >= 0)
			return group;
	}
	w->nflog_fd = -1;

	return 0;
}

void watch_start(struct watch *w, bool has_nflog)
{
	struct allow_log_source *source = &w->log.header.logger_state;
	const int64_t now = allow_log_now();
	uint32_t group = 0;

	w->nflog_fd = -1;
	if (has_nflog)
		group = bind_free_group(w);
	if (!group)
		syslog(LOG_WARNING, "the refused connections of network %s are not logged: %s",
		       w->network,
		       has_nflog ? "other programs have its NFLOG groups"
				 : "the kernel lacks nft_log or nfnetlink_log");
	if (source->heartbeat_us && source->nflog_group)
		allow_log_add_loss(&w->log, ALLOW_LOSS_NO_LOGGER, 1, source->heartbeat_us, now);
	if (source->heartbeat_us || source->nflog_group != group)
		source->gapless_since_us = now;
	source->nflog_group = group;
	source->heartbeat_us = now;
	allow_log_save_source(&w->log);
}

void watch_stop(struct watch *w)
{
	w->log.header.logger_state.heartbeat_us = 0;
	allow_log_save_source(&w->log);
	allow_log_close(&w->log);
	cleanup_fd(&w->nflog_fd);
}

/* ---- packets --------------------------------------------------------------- */

/* An element of allow_init_dialled_set(). */
struct original_dst {
	struct ip_addr client, address;
	uint16_t client_port, port;
	uint32_t expires_s;
};

/* What the packets of one batch are looked up in. */
struct context {
	struct watch *watch;
	struct nl *nft;
	struct dns_zone zone;
	struct allow_log_entries lookups;
	struct original_dst *original_dsts;
	size_t n_original_dsts, capacity;
	uint8_t family; /* of the set that is being read */
	bool has_original_dsts;
};

static void context_clear(struct context *c)
{
	zone_clear(&c->zone);
	allow_log_entries_clear(&c->lookups);
	free(c->original_dsts);
}

static int collect_original_dst(const struct nft_elem *elem, void *data)
{
	struct context *c = data;
	const size_t size = ip_size(c->family);
	const uint8_t *first = elem->key.bytes, *second = first + size + 4;
	struct original_dst dst = { .client.family = c->family,
				    .address.family = c->family,
				    .client_port = (uint16_t)(first[size] << 8 | first[size + 1]),
				    .port = (uint16_t)(second[size] << 8 | second[size + 1]),
				    .expires_s = elem->expires_in_s };

	memcpy(dst.client.bytes, first, size);
	memcpy(dst.address.bytes, second, size);
	c->original_dsts =
		array_grow(c->original_dsts, c->n_original_dsts, &c->capacity, sizeof(dst));
	c->original_dsts[c->n_original_dsts++] = dst;

	return 0;
}

/* Return: the destination of a translated packet before DNAT; NULL if the set was full. */
static const struct original_dst *find_original_dst(struct context *c,
						    const struct nflog_packet *packet)
{
	const struct original_dst *latest = NULL;

	for (int v6 = 0; !c->has_original_dsts && v6 <= 1; v6++) {
		struct allow_set s;

		c->family = v6 ? AF_INET6 : AF_INET;
		allow_init_dialled_set(&s, c->watch->network, c->family);
		(void)nft_dump_elems_complete(c->nft, &s.set, collect_original_dst, c, NULL);
	}
	c->has_original_dsts = true;
	for (size_t i = 0; i < c->n_original_dsts; i++) {
		const struct original_dst *dst = &c->original_dsts[i];

		if (dst->client_port == packet->source_port &&
		    ip_equal(&dst->client, &packet->source) &&
		    (!latest || dst->expires_s > latest->expires_s))
			latest = dst;
	}

	return latest;
}

/*
 * The next container's ADD waits for the logger before it takes the address.  The zone has containers
 * that are older than the log, and the holders those that have just left or have no DNS.
 */
static void find_container(const struct context *c, struct allow_log_entry *event)
{
	const struct zone_entry *entry;
	size_t cursor = 0;

	while (c->zone.n_entries > 0 &&
	       (entry = zone_find_entry(&c->zone, NAMES_IP, &event->container_ip, &cursor)))
		if (!entry->is_service && !entry->is_stopping_or_unhealthy &&
		    strcmp(entry->query_arrival_ifname, "-") != 0) {
			event->container = allow_log_container_of_zone(entry);
			return;
		}
	(void)allow_log_find_holder(&c->watch->log, &event->container_ip, &event->container);
}

/* The container's last lookup that gave the peer.  One that was repeated since counts from its first. */
static void find_name(const struct context *c, struct allow_log_entry *event)
{
	int64_t latest_us = 0;

	for (size_t i = 0; i < c->lookups.count; i++) {
		const struct allow_log_entry *lookup = &c->lookups.items[i];
		const int64_t time_us = lookup->last_seen_us <= event->last_seen_us
						? lookup->last_seen_us
						: lookup->first_seen_us;

		if (time_us > latest_us && time_us <= event->last_seen_us &&
		    (event->is_why_probe || !lookup->is_why_probe) &&
		    strcmp(lookup->container.host_ifname, event->container.host_ifname) == 0 &&
		    allow_log_has_address(lookup, &event->peer)) {
			latest_us = time_us;
			memcpy(event->dns_name, lookup->dns_name, sizeof(event->dns_name));
		}
	}
}

/* @flags: the end of the packet's prefix */
static void log_packet(struct context *c, const struct nflog_packet *packet, const char *flags)
{
	const bool is_ingress = flags[0] == ALLOW_PREFIX_INGRESS;
	const int64_t now = allow_log_now();
	/* A local sender's timestamp is of another clock. */
	const bool has_time = packet->time_us <= now && packet->time_us > now - 3600 * US_PER_S;
	struct allow_log_entry event = {
		.last_seen_us = has_time ? packet->time_us : now,
		.kind = is_ingress ? ALLOW_LOG_INGRESS : ALLOW_LOG_EGRESS,
		.verdict = flags[1] == ALLOW_PREFIX_AUDIT ? ALLOW_LOG_AUDITED : ALLOW_LOG_REFUSED,
		.container_ip = is_ingress ? packet->destination : packet->source,
		.peer = is_ingress ? packet->source : packet->destination,
		.protocol = packet->protocol,
		.port = packet->destination_port,
	};
	char port[sizeof(ALLOW_LOG_PROBE_PORT) + 5];

	snprintf(port, sizeof(port), ALLOW_LOG_PROBE_PORT, packet->source_port);
	event.is_why_probe = allow_log_is_probe(&c->watch->log, port, event.last_seen_us);
	if (flags[2] == ALLOW_PREFIX_DNAT && event.port) {
		const struct original_dst *original = find_original_dst(c, packet);

		if (!original) {
			allow_log_add_loss(&c->watch->log, ALLOW_LOSS_FLOOD, 1, event.last_seen_us,
					   event.last_seen_us);
			return;
		}
		event.port = original->port;
		if (!is_ingress)
			event.peer = original->address;
	}
	find_container(c, &event);
	if (!is_ingress)
		find_name(c, &event);
	allow_log_add(&c->watch->log, &event);
}

bool watch_read(struct watch *w, struct parser *parser, struct nl *nft)
{
	static struct nflog_packet packets[PARSER_BATCH];
	AUTO(context_clear) struct context c = { .watch = w, .nft = nft };
	char prefix[ALLOW_OBJECT_STRLEN];
	const size_t len = strlen(allow_object_name(w->network, "", prefix));
	uint32_t drops;
	size_t n;

	if (w->nflog_fd < 0)
		return false;
	n = parser_read(parser, w->nflog_fd, packets);
	if (n == 0 || allow_log_reload(&w->log) < 0)
		return false;
	drops = nflog_count_drops(w->nflog_fd);
	if (drops != w->logged_nflog_drops)
		allow_log_add_loss(&w->log, ALLOW_LOSS_FLOOD, drops - w->logged_nflog_drops,
				   allow_log_now(), allow_log_now());
	w->logged_nflog_drops = drops;
	(void)zone_read(zone_dir(), w->network, &c.zone, NULL);
	(void)allow_log_read_table(&w->log, ALLOW_LOG_LOOKUP, &c.lookups);
	/* The rules of a network without containers may still name the group. */
	for (size_t i = 0; i < n; i++)
		if (strncmp(packets[i].prefix, prefix, len) == 0)
			log_packet(&c, &packets[i], packets[i].prefix + len);

	return n == PARSER_BATCH;
}
