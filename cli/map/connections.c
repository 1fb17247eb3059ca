/* SPDX-License-Identifier: GPL-2.0-or-later */
/* connections - see connections.h */
#include "cli/map/connections.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/inet_diag.h>
#include <linux/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "host/attachments/result-cache.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sock-diag.h"

/* The kernel's TCP states, which linux/tcp.h lacks. An unconnected UDP socket is CLOSED. */
enum {
	LINKS_ESTABLISHED = 1,
	LINKS_SYN_SENT = 2,
	LINKS_TIME_WAIT = 6,
	LINKS_CLOSED = 7,
	LINKS_LISTEN = 10,
};

#define STALLED_RETRANSMITS  3	   /* retransmissions after which a connection counts as stalled */
#define FIRST_EPHEMERAL_PORT 32768 /* default start of ip_local_port_range */
#define MAX_ENTRIES	     1000  /* entries per container; the rest are merged */
#define PROBE_AGE_MS	     5000  /* the default timeout of a health check */
#define JUST_ENDED_MS 2000  /* a connection that ended since then shows that the server answers */
#define TIME_WAIT_MS  60000 /* the kernel's TCP_TIMEWAIT_LEN */

struct connection_scan {
	const struct host_conf *host_conf;
	json_t *counters, *handshakes;
	/* {"ADDRESS PORT": true} that netd probes; NULL until it is needed */
	json_t *health_targets;
	json_t *listeners;     /* of the current namespace */
	json_t *host_ips;      /* this host's addresses */
	json_t *container_ips; /* addresses of the selected containers */
	const json_t *container_rows;
	const char *proto;
	unsigned int n_entries; /* entries of the current namespace */
};

static void connection_scan_clear(struct connection_scan *scan)
{
	json_decref(scan->counters);
	json_decref(scan->handshakes);
	json_decref(scan->health_targets);
	json_decref(scan->host_ips);
	json_decref(scan->container_ips);
}

static struct tcp_info parse_tcp_info(const struct nlmsghdr *nlh)
{
	const struct nlattr *attr;
	struct tcp_info info = { 0 };

	mnl_attr_for_each(attr, nlh, sizeof(struct inet_diag_msg)) {
		const size_t len = mnl_attr_get_payload_len(attr);

		if (mnl_attr_get_type(attr) == INET_DIAG_INFO)
			memcpy(&info, mnl_attr_get_payload(attr),
			       len < sizeof(info) ? len : sizeof(info));
	}

	return info;
}

static void add_to_json_counter(json_t *counters, size_t index, json_int_t value)
{
	json_t *sum = json_array_get(counters, index);

	(void)json_integer_set(sum, json_integer_value(sum) + value);
}

unsigned int published_port_target(const char *text, const char *address, unsigned int port)
{
	const char *arrow = strstr(text, "->"), *colon = memrchr(text, ':', (size_t)(arrow - text));
	const char *host = text + (*text == '[');
	char *end;
	const unsigned long first = strtoul(colon ? colon + 1 : text, &end, 10);
	const unsigned long last = end < arrow ? strtoul(end + 1, NULL, 10) : first;
	const size_t len = strlen(address);

	if (port < first || port > last || !strstr(arrow, "/tcp") ||
	    (colon && (strncmp(host, address, len) != 0 || !strchr("]:", host[len]))))
		return 0;

	return (unsigned int)(strtoul(arrow + 2, NULL, 10) + port - first);
}

/* Translates a published TCP port of this host to its container's address and port. */
static void resolve_published_port(const struct connection_scan *scan, char server[IP_STRLEN],
				   unsigned int *port)
{
	if (!json_object_get(scan->host_ips, server))
		return;
	JSON_EACH(row, scan->container_rows)
		JSON_EACH(text, json_object_get(row, "Ports")) {
			const unsigned int target_port =
				published_port_target(json_string_value(text), server, *port);

			JSON_EACH(address, json_object_get(row, "Addresses")) {
				const char *ip = json_string_value(address);

				if (target_port == 0 || !strchr(ip, ':') != !strchr(server, ':'))
					continue;
				snprintf(server, IP_STRLEN, "%.*s", (int)strcspn(ip, "/"), ip);
				*port = target_port;
				return;
			}
		}
}

void connections_format_key(const char *client, const char *server, unsigned int port,
			    const char *proto, char ret[CONNECTION_KEY_SIZE])
{
	snprintf(ret, CONNECTION_KEY_SIZE, "%s %s %u/%s", client, server, port, proto);
}

/* Adds the tasks of the service @id to the scan's health targets. */
static void add_checked_tasks(struct connection_scan *scan, const char *id, json_int_t port)
{
	AUTO_JSON json_t *service = NULL;
	char key[CONNECTION_KEY_SIZE];

	(void)netd_request_send(scan->host_conf, "service.inspect", json_pack("{s:s}", "name", id),
				NETD_REQUEST_MS, &service, NULL);
	JSON_EACH(task, json_object_get(service, "tasks"))
		JSON_EACH(ip, json_object_get(task, "ips")) {
			const char *text = json_string_value(ip) ?: "";

			snprintf(key, sizeof(key), "%.*s %u", (int)strcspn(text, "/"), text,
				 (unsigned int)port);
			(void)json_object_set_new(scan->health_targets, key, json_true());
		}
}

static void load_checked_tasks(struct connection_scan *scan)
{
	AUTO_JSON json_t *list = NULL;
	const json_t *port;

	scan->health_targets = json_object();
	(void)netd_request_send(scan->host_conf, "service.list", json_object(), NETD_REQUEST_MS,
				&list, NULL);
	JSON_EACH(service, json_object_get(list, "services")) {
		port = json_object_get(json_object_get(service, "health"), "port");
		if (port)
			add_checked_tasks(scan, json_text(service, "id"), json_integer_value(port));
	}
}

/* Returns whether this host is the client, and netd checks a task's health at @target, "ADDRESS PORT". */
static bool match_health_probe(struct connection_scan *scan, const char *client, const char *target)
{
	if (!json_object_get(scan->host_ips, client))
		return false;
	if (!scan->health_targets)
		load_checked_tasks(scan);

	return json_object_get(scan->health_targets, target);
}

/* Whether a server's socket is closed, or has got at most one segment of data, and that recently. */
static bool could_be_probe(const struct nlmsghdr *nlh)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	const struct tcp_info info = parse_tcp_info(nlh);

	return m->idiag_state == LINKS_TIME_WAIT ||
	       (info.tcpi_data_segs_in <= 1 && info.tcpi_last_data_recv < PROBE_AGE_MS);
}

/* Adds a socket to the entry @key.  Beyond MAX_ENTRIES, a container's new keys share @merged_key. */
static void count_socket(struct connection_scan *scan, const struct nlmsghdr *nlh, bool is_stalled,
			 const char *key, const char *merged_key)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	struct tcp_info info;
	json_t *counters;

	if (m->idiag_state == LINKS_SYN_SENT && !is_stalled) {
		if (json_object_size(scan->handshakes) < MAX_ENTRIES)
			(void)json_object_set_new(scan->handshakes, key, json_true());
		return;
	}
	counters = json_object_get(scan->counters, key);
	if (!counters && scan->n_entries >= MAX_ENTRIES)
		counters = json_object_get(scan->counters, key = merged_key);
	if (!counters) {
		scan->n_entries++;
		counters = json_pack("[i, i, i, i, i]", 0, 0, 0, 0, TIME_WAIT_MS);
		(void)json_object_set_new(scan->counters, key, counters);
	}
	if (m->idiag_state == LINKS_TIME_WAIT) {
		const json_int_t age_ms = TIME_WAIT_MS - (json_int_t)m->idiag_expires;

		add_to_json_counter(counters, 3, 1);
		if (age_ms < json_integer_value(json_array_get(counters, 4)))
			(void)json_integer_set(json_array_get(counters, 4), age_ms);
		return;
	}
	info = parse_tcp_info(nlh);
	add_to_json_counter(counters, 0, 1);
	add_to_json_counter(counters, 1, is_stalled);
	add_to_json_counter(counters, 2,
			    (json_int_t)(info.tcpi_bytes_acked + info.tcpi_bytes_received));
}

/* Adds one socket. Listeners are dumped first, and identify the server end of a connection. */
static int record_socket_connection(const struct nlmsghdr *nlh, void *data)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	struct connection_scan *scan = data;
	const struct ip_addr local = sock_diag_parse_ip(m, m->id.idiag_src),
			     peer = sock_diag_parse_ip(m, m->id.idiag_dst);
	char client[IP_STRLEN], server[IP_STRLEN], key[CONNECTION_KEY_SIZE];
	const bool is_stalled = m->idiag_retrans >=
				(m->idiag_state == LINKS_SYN_SENT ? 1 : STALLED_RETRANSMITS);
	char merged_key[CONNECTION_KEY_SIZE];
	unsigned int port;
	bool is_server;

	if (ip_is_loopback(&local))
		return 0;
	snprintf(key, sizeof(key), "%u/%s", ntohs(m->id.idiag_sport), scan->proto);
	if (m->idiag_state == LINKS_LISTEN || m->idiag_state == LINKS_CLOSED) {
		if (json_object_size(scan->listeners) >= MAX_ENTRIES)
			return 0;
		return json_object_set_new(scan->listeners, key, json_true());
	}
	/* If the listener is gone, the end with an ephemeral port is the client. */
	is_server = json_object_get(scan->listeners, key) ||
		    (ntohs(m->id.idiag_sport) < FIRST_EPHEMERAL_PORT &&
		     ntohs(m->id.idiag_dport) >= FIRST_EPHEMERAL_PORT);
	port = ntohs(is_server ? m->id.idiag_sport : m->id.idiag_dport);
	(void)ip_str(is_server ? &peer : &local, client);
	(void)ip_str(is_server ? &local : &peer, server);
	/* Count a connection between two containers once, at the client. */
	if (is_server && !is_stalled && m->idiag_state == LINKS_ESTABLISHED &&
	    json_object_get(scan->container_ips, client))
		return 0;
	snprintf(key, sizeof(key), "%s %u", server, port);
	if (is_server && strcmp(scan->proto, "tcp") == 0 && could_be_probe(nlh) &&
	    match_health_probe(scan, client, key))
		return 0;
	/* An unanswered connection keeps its original destination. */
	if (!is_server && !is_stalled && m->idiag_state != LINKS_SYN_SENT &&
	    strcmp(scan->proto, "tcp") == 0)
		resolve_published_port(scan, server, &port);
	connections_format_key(client, server, port, scan->proto, key);
	connections_format_key(is_server ? "0.0.0.0" : client, is_server ? server : "0.0.0.0", 0,
			       scan->proto, merged_key);
	count_socket(scan, nlh, is_stalled, key, merged_key);

	return 0;
}

/* Dumps the sockets of @netns. Return: false if it cannot be entered. */
static bool dump_netns_sockets(struct connection_scan *scan, const char *netns)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FD int fd = netns_open(netns, NULL);

	if (fd < 0 || netns_nl_open(fd, NETLINK_SOCK_DIAG, &nl, NULL) < 0)
		return false;
	scan->n_entries = 0;
	scan->proto = "tcp";
	(void)sock_diag_each_tcp(nl,
				 1 << LINKS_LISTEN | 1 << LINKS_ESTABLISHED | 1 << LINKS_SYN_SENT |
					 1 << LINKS_TIME_WAIT,
				 record_socket_connection, scan, NULL);
	scan->proto = "udp";
	(void)sock_diag_each_listener(nl, IPPROTO_UDP, record_socket_connection, scan, NULL);
	(void)sock_diag_each_connected_udp(nl, record_socket_connection, scan, NULL);

	return true;
}

static bool is_in_selected_networks(const json_t *row, char *const *networks, int n)
{
	const char *network = json_text_or(row, "Network", NULL);
	int i = 0;

	while (i < n && strcmp(networks[i], network) != 0)
		i++;

	return n == 0 || i < n;
}

/* The addresses of the containers in @networks. */
static json_t *collect_container_addresses(const json_t *rows, char *const *networks, int n)
{
	json_t *ips = json_object();

	JSON_EACH(row, rows)
		JSON_EACH(address, json_object_get(row, "Addresses")) {
			const char *ip = json_string_value(address);

			if (is_in_selected_networks(row, networks, n))
				(void)json_object_setn_new(ips, ip, strcspn(ip, "/"), json_true());
		}

	return ips;
}

static json_t *collect_host_addresses(void)
{
	json_t *host = json_object();
	struct ifaddrs *all = NULL;
	char text[IP_STRLEN];

	(void)getifaddrs(&all);
	for (const struct ifaddrs *a = all; a; a = a->ifa_next) {
		const struct ip_addr ip = ip_from_sockaddr(a->ifa_addr, NULL);

		if (ip_is_set(&ip))
			(void)json_object_set_new(host, ip_str(&ip, text), json_true());
	}
	freeifaddrs(all);

	return host;
}

static json_int_t ms_since(struct timespec then)
{
	struct timespec now = { 0 };

	(void)clock_gettime(CLOCK_REALTIME, &now);

	return (json_int_t)(now.tv_sec - then.tv_sec) * 1000 +
	       (now.tv_nsec - then.tv_nsec) / 1000000;
}

json_t *connections_list(const struct host_conf *host_conf, const json_t *rows,
			 char *const *networks, int n)
{
	AUTO_JSON json_t *seen = json_object(); /* containers on several networks */
	AUTO(connection_scan_clear)
	struct connection_scan scan = { .host_conf = host_conf,
					.counters = json_object(),
					.handshakes = json_object(),
					.host_ips = collect_host_addresses(),
					.container_ips =
						collect_container_addresses(rows, networks, n),
					.container_rows = rows };
	json_t *addresses = json_array();

	JSON_EACH(row, rows) {
		const char *netns = json_text_or(row, "NetNS", NULL);
		struct stat st = { 0 };
		char inode[24];

		/* That path is the host's namespace, whose age would give the row its predecessor's sockets. */
		if (strcmp(netns, CACHE_NETNS_PENDING) == 0)
			continue;
		if (stat(netns, &st) == 0)
			(void)json_object_set_new(row, "AgeMs", json_integer(ms_since(st.st_ctim)));
		if (!is_in_selected_networks(row, networks, n))
			continue;
		/* heddle's records and an engine have different paths for one namespace. */
		snprintf(inode, sizeof(inode), "%llu", (unsigned long long)st.st_ino);
		scan.listeners = json_object_get(seen, inode);
		if (!scan.listeners) {
			scan.listeners = json_object();
			(void)json_object_set_new(seen, inode, scan.listeners);
			if (!*netns || !dump_netns_sockets(&scan, netns))
				(void)json_object_set_new(seen, inode,
							  scan.listeners = json_null());
		}
		(void)json_object_set(row, "Listens", scan.listeners);
	}
	JSON_EACH_MEMBER(key, value, scan.counters)
		if (json_integer_value(json_array_get(value, 0)) > 0 ||
		    json_integer_value(json_array_get(value, 4)) < JUST_ENDED_MS)
			(void)json_object_del(scan.handshakes, key);
	JSON_EACH_MEMBER(key, value, scan.host_ips)
		(void)json_array_append_new(addresses, json_string(key));

	return json_pack("{s:O, s:O, s:o}", "links", scan.counters, "handshakes", scan.handshakes,
			 "addresses", addresses);
}

void connections_remove_health_probes(const struct host_conf *host_conf, json_t **host_ips,
				      json_t *refusals)
{
	AUTO(connection_scan_clear) struct connection_scan scan = { .host_conf = host_conf };
	const json_t *value;
	const char *key;
	void *next;

	if (!*host_ips && json_object_size(refusals) > 0)
		*host_ips = collect_host_addresses();
	scan.host_ips = json_incref(*host_ips);
	json_object_foreach_safe(refusals, next, key, value) {
		const char *server = strchr(key, ' ') + 1;
		AUTO_FREE char *client = xstrndup(key, (size_t)(server - 1 - key));
		AUTO_FREE char *target = xstrndup(server, strcspn(server, "/"));

		if (match_health_probe(&scan, client, target))
			(void)json_object_del(refusals, key);
	}
}
