/* SPDX-License-Identifier: GPL-2.0-or-later */
/* forwarder - see forwarder.h */
#include "libexec/names/forwarder.h"

#include <errno.h>
#include <ev.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/container-name.h"
#include "lib/firewall/lists/allow-log.h"
#include "lib/names/address-record.h"
#include "lib/names/dns-answer.h"
#include "lib/names/dns-policy.h"
#include "lib/names/lookup-log.h"
#include "libexec/names/server.h"
#include "libexec/names/set-writer.h"
#include "libexec/names/upstream.h"

#define DNS_PORT    53
#define TTL_MAX_S   60 /* so that no client caches an address for longer than it is allowed */
#define LOG_EVERY_S 60.0

/* A query from a container that has an egress list. */
struct listed_query {
	struct forwarder *forwarder;
	struct upstream_request rq; /* the caller's; only its callback is used later */
	struct strlist sets;	    /* the IPv4 sets of the entries that cover the name */
	struct pending_record {
		char *network;
		struct lookup_record record;
		struct allow_log_entry event;
		struct strlist entry_names; /* of the entries that cover the name */
	} *records;
	size_t n_records;
	bool is_audited;     /* the name may be listed soon */
	ev_io set_writer_io; /* while the response is held */
	uint8_t *response;
	size_t response_len;
	uint8_t servfail[DNS_UDP_SIZE];
	size_t servfail_len;
};

/* ---- the logs -------------------------------------------------------------- */

static struct lookup_record make_lookup_record(const struct zone_entry *entry, const char *name)
{
	struct lookup_record record = { .time_s = time(NULL),
					.is_not_on_allow_list =
						entry->allow_list_mode != ZONE_LIST_RESOLVES_ALL &&
						!dns_policy_is_listed(entry, name) };

	if (entry->n_addrs > 0)
		record.client = entry->addrs[0];
	snprintf(record.container, sizeof(record.container), "%s",
		 entry->names[0] ? container_name_strip_mark(entry->names[0])
				 : entry->container_id);
	snprintf(record.name, sizeof(record.name), "%s", name);

	return record;
}

/* Restore the bytes of @name that dns_parse_query() has replaced, except NULs and dots within a label. */
static void restore_unusual_bytes(char *name, const uint8_t *query)
{
	for (const uint8_t *sent = query + DNS_HEADER + 1; *name; name++, sent++)
		if (*name == '\x01' && *sent && *sent != '.')
			*name = (char)*sent;
}

static struct allow_log_entry make_log_event(const struct zone_entry *entry,
					     const struct lookup_record *record,
					     const uint8_t *query)
{
	struct allow_log_entry event = { .last_seen_us = allow_log_now(),
					 .kind = ALLOW_LOG_LOOKUP,
					 .container_ip = record->client,
					 .container = allow_log_container_of_zone(entry) };

	if (record->is_not_on_allow_list)
		event.verdict = entry->allow_list_mode == ZONE_LIST_AUDITED ? ALLOW_LOG_AUDITED
									    : ALLOW_LOG_REFUSED;
	snprintf(event.dns_name, sizeof(event.dns_name), "%s", record->name);
	restore_unusual_bytes(event.dns_name, query);

	return event;
}

static void log_event(const char *network, const struct allow_log_entry *event)
{
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;

	if (allow_log_open(network, &log) == 0)
		allow_log_add(&log, event);
}

/* Before the client gets the response, so that its connection finds the name. */
static void log_response(struct pending_record *p, const uint8_t *response, size_t len,
			 const struct dns_answer *answer)
{
	struct allow_log_entry *event = &p->event;

	event->has_dns_answer = len >= DNS_HEADER && dns_rcode(response) == DNS_OK &&
				dns_get16(response + 6) > 0;
	for (size_t i = 0; i < answer->n_addresses && i < ALLOW_LOG_ADDRESSES; i++)
		event->answer_ips[event->n_answer_ips++] = answer->addresses[i];
	log_event(p->network, event);
}

void forwarder_log_refusal(const struct dns_route *route, const uint8_t *query)
{
	for (const struct dns_route_entry *attachment = route->policy_attachments;
	     attachment < route->policy_attachments + route->n_policy_attachments; attachment++) {
		const struct lookup_record record =
			make_lookup_record(attachment->entry, route->name);
		const struct allow_log_entry event =
			make_log_event(attachment->entry, &record, query);

		if (attachment->entry->allow_list_mode == ZONE_LIST_NONE)
			continue;
		lookup_log_add(attachment->network, &record);
		log_event(attachment->network, &event);
	}
}

static void log_addresses(const struct listed_query *q, const struct dns_answer *answer)
{
	const size_t n = answer->n_addresses < LOOKUP_LOG_ADDRESSES ? answer->n_addresses
								    : LOOKUP_LOG_ADDRESSES;

	for (size_t i = 0; n > 0 && i < q->n_records; i++) {
		struct lookup_record *record = &q->records[i].record;

		memcpy(record->addresses, answer->addresses, n * sizeof(*record->addresses));
		record->n_addresses = (uint8_t)n;
		lookup_log_add(q->records[i].network, record);
	}
}

static void record_addresses(const struct pending_record *p, const struct dns_answer *answer)
{
	const int64_t until = address_record_now() + ALLOW_NAME_SET_TIMEOUT_S;
	AUTO_FD int fd = -1;

	if (answer->n_addresses > 0)
		fd = address_record_open(p->network);
	for (size_t i = 0; fd >= 0 && i < answer->n_addresses; i++) {
		for (size_t k = 0; k < p->entry_names.count; k++)
			address_record_add(fd, p->entry_names.items[k], true, &answer->addresses[i],
					   until);
		if (!strlist_has(&p->entry_names, p->record.name))
			address_record_add(fd, p->record.name, false, &answer->addresses[i], until);
	}
}

/* ---- the response ---------------------------------------------------------- */

static void free_listed_query(struct listed_query *q)
{
	for (size_t i = 0; i < q->n_records; i++) {
		free(q->records[i].network);
		strlist_clear(&q->records[i].entry_names);
	}
	free(q->records);
	strlist_clear(&q->sets);
	free(q->response);
	free(q);
}

static void finish_listed_query(struct listed_query *q, const uint8_t *response, size_t len)
{
	q->rq.on_response(response, len, q->rq.data);
	free_listed_query(q);
}

static void fail_listed_query(struct listed_query *q, int error)
{
	static double next_log;
	const struct pending_record *first = q->records;

	if (ev_now(q->forwarder->loop) >= next_log) {
		const char *why;

		if (error == -ENFILE)
			why = "its entry in the egress list has too many addresses";
		else if (error == -ENOENT)
			why = "its nftables set is missing: run heddle repair";
		else
			why = strerror(-error);
		next_log = ev_now(q->forwarder->loop) + LOG_EVERY_S;
		syslog(LOG_WARNING, "cannot allow the addresses of %s for %s: %s",
		       first->record.name, first->record.container, why);
	}
	finish_listed_query(q, q->servfail, q->servfail_len);
}

static void on_sets_written(struct ev_loop *loop, ev_io *io, int)
{
	struct listed_query *q = io->data;
	const int r = set_writer_receive(io->fd);

	ev_io_stop(loop, io);
	close(io->fd);
	if (r < 0)
		fail_listed_query(q, r);
	else
		finish_listed_query(q, q->response, q->response_len);
}

/* Return: as set_writer_send(). */
static int request_set_update(const struct listed_query *q, const struct dns_answer *answer)
{
	static struct set_request rq;

	if (q->forwarder->set_writer_fd < 0)
		return -ECHILD;
	if (q->sets.count > ARRAY_SIZE(rq.set_names))
		return -E2BIG;
	rq.n_sets = (uint32_t)q->sets.count;
	for (size_t i = 0; i < q->sets.count; i++)
		snprintf(rq.set_names[i], sizeof(rq.set_names[i]), "%s", q->sets.items[i]);
	rq.n_addresses = (uint32_t)answer->n_addresses;
	memcpy(rq.addresses, answer->addresses, answer->n_addresses * sizeof(*rq.addresses));

	return set_writer_send(q->forwarder->set_writer_fd, &rq);
}

static void on_upstream_response(const uint8_t *response, size_t len, void *data)
{
	struct listed_query *q = data;
	struct dns_answer answer = { .n_addresses = 0 };
	int r = dns_answer_parse(response, len, &answer);

	log_addresses(q, &answer);
	for (size_t i = 0; i < q->n_records; i++)
		log_response(&q->records[i], response, len, &answer);
	for (size_t i = 0; r == 0 && i < q->n_records; i++)
		record_addresses(&q->records[i], &answer);
	if (r == 0 ? answer.n_addresses == 0 || (q->sets.count == 0 && !q->is_audited)
		   : q->sets.count == 0) {
		finish_listed_query(q, response, len);
		return;
	}
	q->response = memcpy(xmalloc(len), response, len);
	q->response_len = len;
	if (r == 0)
		dns_answer_limit_ttls(q->response, len, TTL_MAX_S);
	if (q->sets.count == 0) {
		finish_listed_query(q, q->response, len);
		return;
	}
	if (r == 0)
		r = request_set_update(q, &answer);
	/* The next server starts a new writer. */
	if (r == -EPIPE)
		ev_feed_signal_event(q->forwarder->loop, SIGTERM);
	if (r < 0) {
		fail_listed_query(q, r);
		return;
	}
	ev_io_init(&q->set_writer_io, on_sets_written, r, EV_READ);
	q->set_writer_io.data = q;
	ev_io_start(q->forwarder->loop, &q->set_writer_io);
}

/* ---- the query ------------------------------------------------------------- */

static bool is_client_address(const struct dns_route *route, const struct ip_addr *ip)
{
	for (const struct dns_route_entry *attachment = route->policy_attachments;
	     attachment < route->policy_attachments + route->n_policy_attachments; attachment++)
		for (size_t i = 0; i < attachment->entry->n_addrs; i++)
			if (ip_equal(&attachment->entry->addrs[i], ip))
				return true;

	return false;
}

/*
 * A container that is one of the servers may forward to its resolv.conf.  It gets only the other
 * servers, so that its queries do not come back to it.
 * Return: whether the client has servers other than the host's.
 */
static bool find_network_servers(const struct dns_route *route, struct resolv *ret)
{
	struct dns_servers servers = { .count = 0 };
	bool found = false;

	for (const struct dns_route_entry *attachment = route->policy_attachments;
	     attachment < route->policy_attachments + route->n_policy_attachments; attachment++) {
		if (!attachment->entry->upstream_servers ||
		    !dns_policy_can_forward(attachment->entry, route->name))
			continue;
		found = true;
		/* Several networks may have more than DNS_SERVERS_MAX together. */
		(void)dns_servers_add_text(&servers, attachment->entry->upstream_servers, NULL);
	}
	ret->n_servers = 0;
	for (size_t i = 0; i < servers.count; i++) {
		struct sockaddr_storage address;

		if (is_client_address(route, &servers.list[i]))
			continue;
		(void)ip_to_sockaddr(&servers.list[i], DNS_PORT, &address);
		memcpy(&ret->servers[ret->n_servers++], &address, sizeof(*ret->servers));
	}

	return servers.count > 0 ? ret->n_servers > 0 : found;
}

static bool has_server(const struct zone_entry *entry, const union resolv_address *server)
{
	const struct ip_addr ip = ip_from_sockaddr(&server->any, NULL);
	struct dns_servers servers = { .count = 0 };

	(void)dns_servers_add_text(&servers, entry->upstream_servers, NULL);

	return dns_servers_remove(&servers, &ip);
}

/*
 * @are_host_servers: the host's servers stand in for those of the networks, so they are bound too.
 */
static void bind_servers(const struct dns_route *route, bool are_host_servers,
			 struct upstream_request *rq)
{
	const union resolv_address *servers = rq->servers->servers;

	memset(rq->bind_ifnames, 0, sizeof(rq->bind_ifnames));
	for (const struct dns_route_entry *attachment = route->policy_attachments;
	     attachment < route->policy_attachments + route->n_policy_attachments; attachment++) {
		if (!attachment->entry->upstream_ifnames || !attachment->entry->upstream_servers ||
		    !dns_policy_can_forward(attachment->entry, route->name))
			continue;
		for (size_t i = 0; i < rq->servers->n_servers; i++)
			if (are_host_servers || has_server(attachment->entry, &servers[i]))
				upstream_choose_device(&servers[i],
						       attachment->entry->upstream_ifnames,
						       rq->bind_ifnames[i]);
	}
}

static void add_list_of_attachment(struct listed_query *q, const struct dns_route_entry *attachment,
				   const char *name, const uint8_t *query)
{
	const struct lookup_record record = make_lookup_record(attachment->entry, name);
	char set[ALLOW_OBJECT_STRLEN];
	struct allow_entry listed;
	struct strlist *names;
	size_t cursor = 0;

	q->records = xreallocarray(q->records, q->n_records + 1, sizeof(*q->records));
	q->records[q->n_records++] =
		(struct pending_record){ xstrdup(attachment->network), record,
					 make_log_event(attachment->entry, &record, query) };
	q->is_audited |= attachment->entry->allow_list_mode == ZONE_LIST_AUDITED;
	names = &q->records[q->n_records - 1].entry_names;
	while (dns_policy_find_listed(attachment->entry, name, &cursor, &listed)) {
		strlist_add_csv(&q->sets,
				allow_name_set(attachment->network, &listed, AF_INET, set));
		if (!strlist_has(names, listed.name))
			strlist_add(names, listed.name);
	}
}

/* Return: NULL if none of the client's networks has a list. */
static struct listed_query *create_listed_query(struct forwarder *f, const struct dns_route *route,
						const struct upstream_request *rq)
{
	struct listed_query *q = NULL;

	for (const struct dns_route_entry *attachment = route->policy_attachments;
	     attachment < route->policy_attachments + route->n_policy_attachments; attachment++) {
		if (attachment->entry->allow_list_mode == ZONE_LIST_NONE)
			continue;
		if (!q)
			q = xcalloc(1, sizeof(*q));
		add_list_of_attachment(q, attachment, route->name, rq->packet);
	}
	if (!q)
		return NULL;
	q->forwarder = f;
	q->rq = *rq;
	q->servfail_len =
		upstream_write_error_response(q->servfail, rq->packet, rq->len, DNS_SERVFAIL);

	return q;
}

size_t forwarder_start_query(struct forwarder *f, const struct dns_route *route,
			     const struct upstream_request *rq)
{
	struct listed_query *q = create_listed_query(f, route, rq);
	struct upstream_request upstream = *rq;
	struct resolv network_servers = { .n_servers = 0 };

	upstream.servers = &network_servers;
	upstream.use_local_answer_on = route->use_local_answer_on;
	if (!find_network_servers(route, &network_servers)) {
		resolv_conf_reload_if_changed(f->resolv_file, &f->host_servers);
		upstream.servers = &f->host_servers;
	}
	bind_servers(route, upstream.servers != &network_servers, &upstream);
	if (q) {
		upstream.on_response = on_upstream_response;
		upstream.data = q;
	}
	if (upstream_start_query(f->loop, &upstream))
		return upstream.servers->n_servers ?: 1;
	if (q)
		free_listed_query(q);

	return 0;
}
