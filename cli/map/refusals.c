/* SPDX-License-Identifier: GPL-2.0-or-later */
/* refusals - see refusals.h */
#include "cli/map/refusals.h"

#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/map/connections.h"
#include "cli/map/refusal-capture.h"
#include "host/inventory/inventory.h"
#include "host/inventory/search-twins.h"
#include "host/why/allow-list-steps.h"
#include "host/why/probe.h"
#include "lib/base/cleanup.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/firewall/lists/allow-log.h"
#include "lib/names/dns-wire.h"

#define PAUSE_MS       450  /* between two lines */
#define LOGGER_MS      50   /* for heddle-log to record a refusal whose reset has been captured */
#define STUCK_S	       30   /* ends a stream that cannot be written */
#define MAX_PACKETS    8192 /* per line */
#define MAX_REFUSALS   256  /* per line */
#define MAX_PER_CLIENT 32   /* of these, so that a port scan hides no other client */
#define NEAR_REPLIES   16   /* the copies of one packet are at most so far apart */
#define MAX_EXPLAINED  100  /* each explanation reads the networks' files */
#define CACHED_LINES   10   /* for so long they and the host's addresses are kept */

struct watch {
	const struct host_conf *host_conf;
	int capture_fd;
	json_t *awaited;      /* {KEY: its tag for the capture}, of the latest refusals */
	json_t *explanations; /* by key */
	json_t *host_ips;
	/* These are of the current line. */
	json_t *refused, *accepted;
	json_t *per_client; /* {ADDRESS: number of its keys} */
	json_t *unlisted; /* the keys that ingress lists have refused, with the client as the server */
};

struct attempt {
	struct syn_reply first, last; /* as its reply entered this host, and left it */
};

static void format_key(const struct ip_addr *client, const struct ip_addr *server, uint16_t port,
		       const char *protocol, char ret[CONNECTION_KEY_SIZE])
{
	char from[IP_STRLEN], to[IP_STRLEN];

	connections_format_key(ip_str(client, from), ip_str(server, to), port, protocol, ret);
}

/* Returns whether the line has room for a new key of @client, and takes it. */
static bool take_room(struct watch *w, const struct ip_addr *client)
{
	char text[IP_STRLEN];
	const json_int_t n = json_int(w->per_client, ip_str(client, text));

	return n < MAX_PER_CLIENT && json_object_size(w->refused) < MAX_REFUSALS &&
	       json_object_set_new(w->per_client, text, json_integer(n + 1)) == 0;
}

static void await_accept(struct watch *w, const char *key, uint32_t tag)
{
	(void)json_object_del(w->awaited, key);
	if (json_object_size(w->awaited) >= CAPTURE_MAX_AWAITED)
		(void)json_object_del(w->awaited,
				      json_object_iter_key(json_object_iter(w->awaited)));
	(void)json_object_set_new(w->awaited, key, json_integer(tag));
}

static void add_accept(struct watch *w, const char *key)
{
	if (json_object_del(w->awaited, key) == 0)
		(void)json_array_append_new(w->accepted, json_string(key));
}

/* ---- the capture --------------------------------------------------------------- */

/* Reads the waiting packets, and joins those that are one reply on several interfaces.  Return: their number. */
static size_t read_attempts(int fd, struct attempt ret[MAX_PACKETS])
{
	uint8_t packet[CAPTURE_BYTES];
	struct syn_reply reply;
	size_t n = 0;

	for (size_t i = 0; i < MAX_PACKETS; i++) {
		const ssize_t len = recv(fd, packet, sizeof(packet), 0);
		size_t back = 1;

		if (len < 0)
			break;
		if (!capture_parse_reply(packet, (size_t)len, &reply) ||
		    (!reply.is_accepted && (reply.ack & PROBE_SEQ_MASK) == PROBE_SEQ_MARK))
			continue;
		while (back <= n && back <= NEAR_REPLIES && ret[n - back].first.ack != reply.ack)
			back++;
		if (back <= n && back <= NEAR_REPLIES)
			ret[n - back].last = reply;
		else
			ret[n++] = (struct attempt){ reply, reply };
	}

	return n;
}

static void add_attempt(struct watch *w, const struct attempt *attempt)
{
	const struct syn_reply *last = &attempt->last;
	char key[CONNECTION_KEY_SIZE], dialled[CONNECTION_KEY_SIZE];

	format_key(&last->client, &last->server, last->port, "tcp", dialled);
	if (last->is_accepted)
		return add_accept(w, dialled);
	format_key(&last->client, &last->client, last->port, "tcp", key);
	if (ip_is_loopback(&attempt->first.server) || json_object_get(w->unlisted, key))
		return;
	format_key(&last->client, &attempt->first.server, attempt->first.port, "tcp", key);
	if (json_object_get(w->refused, key) || !take_room(w, &last->client))
		return;
	(void)json_object_set_new(w->refused, key, json_pack("{s:s}", "Dialled", dialled));
	await_accept(w, dialled, capture_get_tag(last));
}

static void update_filter(const struct watch *w)
{
	uint32_t tags[CAPTURE_MAX_AWAITED];
	size_t n = 0;

	JSON_EACH_MEMBER(key, tag, w->awaited)
		tags[n++] = (uint32_t)json_integer_value(tag);
	(void)capture_await_accepts(w->capture_fd, tags, n);
}

/* ---- the allow-lists' logs ----------------------------------------------------- */

/* @attempt: has the client and the port */
static void add_list_refusal(struct watch *w, const char *network,
			     const struct allow_log_entry *entry, const char *key,
			     const struct syn_reply *attempt)
{
	json_t *explanation = json_object_get(w->explanations, key);

	if (json_object_get(w->refused, key) || !take_room(w, &attempt->client))
		return;
	if (!explanation && json_object_size(w->explanations) < MAX_EXPLAINED) {
		explanation = why_explain_list_refusal(w->host_conf, network, entry) ?: json_null();
		(void)json_object_set_new(w->explanations, key, explanation);
	}
	if (!json_is_object(explanation))
		return;
	(void)json_object_set(w->refused, key, explanation);
	await_accept(w, key, capture_get_tag(attempt));
}

static void add_logged_connection(struct watch *w, const char *network,
				  const struct allow_log_entry *entry)
{
	const bool is_egress = entry->kind == ALLOW_LOG_EGRESS;
	const struct syn_reply attempt = { .client = is_egress ? entry->container_ip : entry->peer,
					   .server = is_egress ? entry->peer : entry->container_ip,
					   .port = entry->port };
	char protocol[ALLOW_LOG_PROTOCOL_STRLEN], key[CONNECTION_KEY_SIZE];

	if (entry->verdict != ALLOW_LOG_REFUSED || !entry->port)
		return;
	format_key(&attempt.client, &attempt.server, attempt.port,
		   allow_log_format_protocol(entry, protocol), key);
	add_list_refusal(w, network, entry, key, &attempt);
	/* The list's reset comes from the address that the client has dialled, which the log lacks. */
	format_key(&attempt.client, &attempt.client, attempt.port, "tcp", key);
	if (!is_egress)
		(void)json_object_set_new(w->unlisted, key, json_true());
}

/* Leaves out the lookups that the resolver has made up, from an address or a search domain. */
static void add_logged_lookup(struct watch *w, const char *network,
			      const struct allow_log_entry *entry, const struct search_twins *twins,
			      const struct allow_log_entries *all)
{
	char client[IP_STRLEN], name[ALLOW_LOG_ESCAPED_STRLEN];
	AUTO_FREE char *key = xasprintf("%s %s 0/dns", ip_str(&entry->container_ip, client),
					allow_log_escape(entry->dns_name, name));
	struct ip_addr ip;

	if (entry->verdict != ALLOW_LOG_REFUSED)
		add_accept(w, key);
	else if (!dns_parse_reverse_name(entry->dns_name, &ip) &&
		 !search_twins_match(twins, all, entry))
		add_list_refusal(w, network, entry, key,
				 &(struct syn_reply){ .client = entry->container_ip });
}

static void read_log(struct watch *w, const char *network, int64_t since_us)
{
	AUTO(allow_log_entries_clear) struct allow_log_entries entries = { 0 };
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;
	AUTO(search_twins_clear) struct search_twins twins = { 0 };
	struct stat st;

	/* The file's time is coarser than its entries'. */
	if (allow_log_open(network, &log) < 0 || fstat(log.fd, &st) < 0 ||
	    stat_mtime_ns(&st) / 1000 < since_us - US_PER_S / 10)
		return;
	(void)allow_log_read_table(&log, ALLOW_LOG_EGRESS, &entries);
	(void)allow_log_read_table(&log, ALLOW_LOG_LOOKUP, &entries);
	search_twins_init(&twins, network);
	for (size_t i = 0; i < entries.count; i++) {
		const struct allow_log_entry *entry = &entries.items[i];

		if (entry->is_why_probe || entry->last_seen_us < since_us)
			continue;
		if (entry->kind == ALLOW_LOG_LOOKUP)
			add_logged_lookup(w, network, entry, &twins, &entries);
		else
			add_logged_connection(w, network, entry);
	}
}

/* ---- the stream ---------------------------------------------------------------- */

/* Prints what has happened since *@since_us, and advances that. */
static void print_line(struct watch *w, struct attempt attempts[MAX_PACKETS], int64_t *since_us)
{
	AUTO_JSON json_t *line = json_pack("{s:{}, s:[]}", "refused", "accepted");
	AUTO_JSON json_t *per_client = json_object(), *unlisted = json_object();
	AUTO(strlist_clear) struct strlist networks = { 0 };
	const int64_t now_us = allow_log_now();
	const size_t n = read_attempts(w->capture_fd, attempts);

	w->refused = json_object_get(line, "refused");
	w->accepted = json_object_get(line, "accepted");
	w->per_client = per_client;
	w->unlisted = unlisted;
	(void)poll(NULL, 0, LOGGER_MS);
	/* The logs go first, as the capture cannot tell a list's reset from a server's. */
	allow_log_list_networks(&networks);
	for (size_t i = 0; w->capture_fd >= 0 && i < networks.count; i++)
		read_log(w, networks.items[i], *since_us);
	for (size_t i = 0; i < n; i++)
		add_attempt(w, &attempts[i]);
	if (json_object_size(w->refused) + json_array_size(w->accepted) > 0)
		update_filter(w);
	connections_remove_health_probes(w->host_conf, &w->host_ips, w->refused);
	escape_print_json(stdout, line, JSON_COMPACT);
	*since_us = now_us;
}

void refusals_print_stream(const struct host_conf *host_conf)
{
	AUTO_FD int fd = capture_open();
	AUTO_JSON json_t *awaited = json_object(), *explanations = json_object();
	AUTO_FREE struct attempt *attempts = xcalloc(MAX_PACKETS, sizeof(*attempts));
	struct watch w = { host_conf, fd, awaited, explanations };
	struct pollfd reader = { .fd = STDOUT_FILENO, .events = POLLRDHUP };
	int64_t since_us = allow_log_now();

	for (unsigned int i = 0; fflush(stdout) == 0 && poll(&reader, 1, PAUSE_MS) <= 0; i++) {
		alarm(STUCK_S);
		if (i % CACHED_LINES == 0) {
			(void)json_object_clear(explanations);
			json_decref(MOVE_PTR(w.host_ips));
		}
		print_line(&w, attempts, &since_us);
	}
	json_decref(w.host_ips);
}
