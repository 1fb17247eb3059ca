/* SPDX-License-Identifier: GPL-2.0-or-later */
/* connections - see connections.h */
#include "cli/map/connections.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <linux/filter.h>
#include <linux/if_packet.h>
#include <linux/inet_diag.h>
#include <linux/tcp.h>
#include <net/ethernet.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "host/base/netd-request.h"
#include "host/why/allow-list-steps.h"
#include "host/why/probe.h"
#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/strlist.h"
#include "lib/firewall/lists/allow-log.h"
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
#define MAX_EXPLAINED	     100   /* refusals by lists in one response */
#define PROBE_AGE_MS	     5000  /* the default timeout of a health check */
#define CONNECTION_KEY_SIZE  (2 * IP_STRLEN + 16)

struct links {
	const struct host_paths *env;
	json_t *sums, *handshakes;
	json_t *checked; /* {"ADDRESS PORT": true} that netd probes; NULL until it is needed */
	json_t *listens; /* of the current namespace */
	json_t *host;	 /* this host's addresses */
	json_t *own;	 /* addresses of the selected containers */
	const json_t *rows;
	bool is_waiting; /* so tasks may be newer than @checked */
	const char *proto;
	unsigned int n; /* entries of the current namespace */
};

static void links_clear(struct links *l)
{
	json_decref(l->sums);
	json_decref(l->handshakes);
	json_decref(l->checked);
	json_decref(l->host);
	json_decref(l->own);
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

static void add_to_json_counter(json_t *link, size_t at, json_int_t value)
{
	json_t *sum = json_array_get(link, at);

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
static void resolve_published_port(const struct links *l, char server[IP_STRLEN],
				   unsigned int *port)
{
	const json_t *row, *text, *address;
	size_t i, k, m;

	if (!json_object_get(l->host, server))
		return;
	json_array_foreach(l->rows, i, row)
		json_array_foreach(json_object_get(row, "Ports"), k, text) {
			const unsigned int to =
				published_port_target(json_string_value(text), server, *port);

			json_array_foreach(json_object_get(row, "Addresses"), m, address) {
				const char *ip = json_string_value(address);

				if (to == 0 || !strchr(ip, ':') != !strchr(server, ':'))
					continue;
				snprintf(server, IP_STRLEN, "%.*s", (int)strcspn(ip, "/"), ip);
				*port = to;
				return;
			}
		}
}

static void format_connection_key(const char *client, const char *server, unsigned int port,
				  const char *proto, char ret[CONNECTION_KEY_SIZE])
{
	snprintf(ret, CONNECTION_KEY_SIZE, "%s %s %u/%s", client, server, port, proto);
}

/* Adds the tasks of the service @id to @l->checked. */
static void add_checked_tasks(struct links *l, const char *id, json_int_t port)
{
	AUTO_JSON json_t *service = NULL;
	char key[CONNECTION_KEY_SIZE];
	const json_t *task, *ip;
	size_t i, k;

	(void)netd_request_send(l->env, "service.inspect", json_pack("{s:s}", "name", id),
				NETD_REQUEST_MS, &service, NULL);
	json_array_foreach(json_object_get(service, "tasks"), i, task)
		json_array_foreach(json_object_get(task, "ips"), k, ip) {
			const char *text = json_string_value(ip) ?: "";

			snprintf(key, sizeof(key), "%.*s %u", (int)strcspn(text, "/"), text,
				 (unsigned int)port);
			(void)json_object_set_new(l->checked, key, json_true());
		}
}

static void load_checked_tasks(struct links *l)
{
	AUTO_JSON json_t *list = NULL;
	const json_t *service, *port;
	size_t i;

	json_decref(l->checked);
	l->checked = json_object();
	(void)netd_request_send(l->env, "service.list", json_object(), NETD_REQUEST_MS, &list,
				NULL);
	json_array_foreach(json_object_get(list, "services"), i, service)
		if ((port = json_object_get(json_object_get(service, "health"), "port")))
			add_checked_tasks(l, json_text(service, "id"), json_integer_value(port));
}

/* Returns whether this host is the client, and netd checks a task's health at that port. */
static bool match_health_probe(struct links *l, const char *client, const char *server,
			       unsigned int port)
{
	char key[CONNECTION_KEY_SIZE];

	if (!json_object_get(l->host, client))
		return false;
	snprintf(key, sizeof(key), "%s %u", server, port);
	if (!l->checked || (l->is_waiting && !json_object_get(l->checked, key)))
		load_checked_tasks(l);

	return json_object_get(l->checked, key);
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
static void count_socket(struct links *l, const struct nlmsghdr *nlh, bool is_lost, const char *key,
			 const char *merged_key)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	struct tcp_info info;
	json_t *link;

	if (m->idiag_state == LINKS_SYN_SENT && !is_lost) {
		if (json_object_size(l->handshakes) < MAX_ENTRIES)
			(void)json_object_set_new(l->handshakes, key, json_true());
		return;
	}
	link = json_object_get(l->sums, key);
	if (!link && l->n >= MAX_ENTRIES)
		link = json_object_get(l->sums, key = merged_key);
	if (!link) {
		l->n++;
		link = json_pack("[i, i, i, i]", 0, 0, 0, 0);
		(void)json_object_set_new(l->sums, key, link);
	}
	if (m->idiag_state == LINKS_TIME_WAIT) {
		add_to_json_counter(link, 3, 1);
		return;
	}
	info = parse_tcp_info(nlh);
	add_to_json_counter(link, 0, 1);
	add_to_json_counter(link, 1, is_lost);
	add_to_json_counter(link, 2,
			    (json_int_t)(info.tcpi_bytes_acked + info.tcpi_bytes_received));
}

/* Adds one socket. Listeners are dumped first, and identify the server end of a connection. */
static int record_socket_connection(const struct nlmsghdr *nlh, void *data)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	struct links *l = data;
	const struct ip_addr own = sock_diag_parse_ip(m, m->id.idiag_src),
			     peer = sock_diag_parse_ip(m, m->id.idiag_dst);
	char client[IP_STRLEN], server[IP_STRLEN], key[CONNECTION_KEY_SIZE];
	const bool is_lost = m->idiag_retrans >=
			     (m->idiag_state == LINKS_SYN_SENT ? 1 : STALLED_RETRANSMITS);
	char merged_key[CONNECTION_KEY_SIZE];
	unsigned int port;
	bool serves;

	if (ip_is_loopback(&own))
		return 0;
	snprintf(key, sizeof(key), "%u/%s", ntohs(m->id.idiag_sport), l->proto);
	if (m->idiag_state == LINKS_LISTEN || m->idiag_state == LINKS_CLOSED)
		return json_object_size(l->listens) < MAX_ENTRIES
			       ? json_object_set_new(l->listens, key, json_true())
			       : 0;
	/* If the listener is gone, the end with an ephemeral port is the client. */
	serves = json_object_get(l->listens, key) ||
		 (ntohs(m->id.idiag_sport) < FIRST_EPHEMERAL_PORT &&
		  ntohs(m->id.idiag_dport) >= FIRST_EPHEMERAL_PORT);
	port = ntohs(serves ? m->id.idiag_sport : m->id.idiag_dport);
	(void)ip_str(serves ? &peer : &own, client);
	(void)ip_str(serves ? &own : &peer, server);
	/* Count a connection between two containers once, at the client. */
	if (serves && !is_lost && m->idiag_state == LINKS_ESTABLISHED &&
	    json_object_get(l->own, client))
		return 0;
	if (serves && strcmp(l->proto, "tcp") == 0 && could_be_probe(nlh) &&
	    match_health_probe(l, client, server, port))
		return 0;
	/* An unanswered connection keeps its original destination. */
	if (!serves && !is_lost && m->idiag_state != LINKS_SYN_SENT && strcmp(l->proto, "tcp") == 0)
		resolve_published_port(l, server, &port);
	format_connection_key(client, server, port, l->proto, key);
	format_connection_key(serves ? "0.0.0.0" : client, serves ? server : "0.0.0.0", 0, l->proto,
			      merged_key);
	count_socket(l, nlh, is_lost, key, merged_key);

	return 0;
}

/* Dumps the sockets of @netns. Return: false if it cannot be entered. */
static bool dump_netns_sockets(struct links *l, const char *netns)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	AUTO_FD int fd = netns_open(netns, NULL);

	if (fd < 0 || netns_nl_open(fd, NETLINK_SOCK_DIAG, &nl, NULL) < 0)
		return false;
	l->n = 0;
	l->proto = "tcp";
	(void)sock_diag_each_tcp(nl,
				 1 << LINKS_LISTEN | 1 << LINKS_ESTABLISHED | 1 << LINKS_SYN_SENT |
					 1 << LINKS_TIME_WAIT,
				 record_socket_connection, l, NULL);
	l->proto = "udp";
	(void)sock_diag_each_listener(nl, IPPROTO_UDP, record_socket_connection, l, NULL);
	(void)sock_diag_each_connected_udp(nl, record_socket_connection, l, NULL);

	return true;
}

static bool is_in_selected_networks(const json_t *row, char *const *networks, int n)
{
	const char *network = json_string_value(json_object_get(row, "Network"));
	int i = 0;

	while (i < n && strcmp(networks[i], network) != 0)
		i++;

	return n == 0 || i < n;
}

/* The addresses of the containers in @networks. */
static json_t *collect_container_addresses(const json_t *rows, char *const *networks, int n)
{
	json_t *own = json_object(), *row, *address;
	size_t i, k;

	json_array_foreach(rows, i, row)
		json_array_foreach(json_object_get(row, "Addresses"), k, address) {
			const char *ip = json_string_value(address);

			if (is_in_selected_networks(row, networks, n))
				(void)json_object_setn_new(own, ip, strcspn(ip, "/"), json_true());
		}

	return own;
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

json_t *connections_list(const struct host_paths *env, const json_t *rows, char *const *networks,
			 int n)
{
	AUTO_JSON json_t *seen = json_object(); /* containers on several networks */
	AUTO(links_clear)
	struct links l = { .env = env,
			   .sums = json_object(),
			   .handshakes = json_object(),
			   .host = collect_host_addresses(),
			   .own = collect_container_addresses(rows, networks, n),
			   .rows = rows };
	json_t *row, *value, *addresses = json_array();
	const char *key;
	size_t i;

	json_array_foreach(rows, i, row) {
		const char *netns = json_string_value(json_object_get(row, "NetNS"));
		struct stat st = { 0 };
		char inode[24];

		if (!is_in_selected_networks(row, networks, n))
			continue;
		/* heddle's records and an engine have different paths for one namespace. */
		(void)stat(netns, &st);
		snprintf(inode, sizeof(inode), "%llu", (unsigned long long)st.st_ino);
		l.listens = json_object_get(seen, inode);
		if (!l.listens) {
			l.listens = json_object();
			(void)json_object_set_new(seen, inode, l.listens);
			if (!*netns || !dump_netns_sockets(&l, netns))
				(void)json_object_set_new(seen, inode, l.listens = json_null());
		}
		(void)json_object_set(row, "Listens", l.listens);
	}
	json_object_foreach(l.sums, key, value)
		(void)json_object_del(l.handshakes, key);
	json_object_foreach(l.host, key, value)
		(void)json_array_append_new(addresses, json_string(key));

	return json_pack("{s:O, s:O, s:o}", "links", l.sums, "handshakes", l.handshakes,
			 "addresses", addresses);
}

/* ---- refused connections ------------------------------------------------------- */

/* Matches TCP RST+ACK with sequence number 0, which only a refused SYN gets, unless that SYN was why's. */
static const struct sock_filter tcp_reset_filter[] = {
	BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
	BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 4),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 6, 4, 0),
	BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct iphdr, protocol)),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 13),
	BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0),
	BPF_STMT(BPF_JMP | BPF_JA, 3),
	BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct ip6_hdr, ip6_nxt)),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_TCP, 0, 9),
	BPF_STMT(BPF_LDX | BPF_IMM, sizeof(struct ip6_hdr)),
	BPF_STMT(BPF_LD | BPF_B | BPF_IND, 13),
	BPF_STMT(BPF_ALU | BPF_AND | BPF_K, 0x14),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0x14, 0, 5),
	BPF_STMT(BPF_LD | BPF_W | BPF_IND, 4),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 3),
	BPF_STMT(BPF_LD | BPF_W | BPF_IND, 8),
	BPF_STMT(BPF_ALU | BPF_AND | BPF_K, PROBE_SEQ_MASK),
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PROBE_SEQ_MARK, 0, 1),
	BPF_STMT(BPF_RET | BPF_K, 0),
	BPF_STMT(BPF_RET | BPF_K, 128),
};

static int open_tcp_reset_capture(void)
{
	const struct sock_fprog program = { ARRAY_SIZE(tcp_reset_filter),
					    (struct sock_filter *)tcp_reset_filter };
	const struct sockaddr_ll all = { .sll_family = AF_PACKET,
					 .sll_protocol = htons(ETH_P_ALL) };
	const int yes = 1;
	AUTO_FD int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	/* Outgoing packets would be cloned before the filter runs. */
	if (fd < 0 || setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &yes, sizeof(yes)) < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program)) < 0 ||
	    bind(fd, (const void *)&all, sizeof(all)) < 0)
		return -1;

	return MOVE_FD(fd);
}

bool connections_parse_tcp_reset(const uint8_t *packet, size_t len, struct refused_connection *ret)
{
	const bool v6 = len > 0 && packet[0] >> 4 == 6;
	const size_t at = v6 ? sizeof(struct ip6_hdr) : 4u * ((len > 0 ? packet[0] : 0) & 15u);
	struct ip_addr server = { .family = v6 ? AF_INET6 : AF_INET }, client = server;

	if (at < sizeof(struct iphdr) || len < at + 2)
		return false;
	memcpy(server.b, packet + (v6 ? 8 : 12), ip_size(server.family));
	memcpy(client.b, packet + (v6 ? 24 : 16), ip_size(client.family));
	(void)ip_str(&server, ret->server);
	(void)ip_str(&client, ret->client);
	ret->port = packet[at] << 8u | packet[at + 1];

	return true;
}

/* A list's resets are outgoing packets of this host, so the capture misses them. */
static void add_logged_refusals(const struct host_paths *env, const char *network, int64_t since_us,
				json_t *links)
{
	AUTO(allow_log_entries_clear) struct allow_log_entries entries = { 0 };
	AUTO(allow_log_close) struct allow_log log = ALLOW_LOG_CLOSED;
	char own[IP_STRLEN], peer[IP_STRLEN], protocol[ALLOW_LOG_PROTOCOL_STRLEN];
	char key[CONNECTION_KEY_SIZE];

	if (allow_log_open(network, &log) < 0 || !log.header.source.alive_us)
		return;
	(void)allow_log_read_table(&log, ALLOW_LOG_EGRESS, &entries);
	for (size_t i = 0; i < entries.n; i++) {
		const struct allow_log_entry *x = &entries.v[i];
		const bool is_egress = x->kind == ALLOW_LOG_EGRESS;

		if (x->verdict != ALLOW_LOG_REFUSED || x->is_probe || !x->port ||
		    x->last_us < since_us)
			continue;
		(void)ip_str(&x->address, own);
		(void)ip_str(&x->peer, peer);
		format_connection_key(is_egress ? own : peer, is_egress ? peer : own, x->port,
				      allow_log_format_protocol(x, protocol), key);
		/* The first ones show the fault, and each explanation reads the networks' files. */
		if (json_object_size(links) < MAX_EXPLAINED)
			(void)json_object_set_new(links, key,
						  why_explain_list_refusal(env, network, x));
	}
}

static void find_logged_refusals(const struct host_paths *env, int64_t since_us, json_t *links)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };

	allow_log_list_networks(&networks);
	for (size_t i = 0; i < networks.n; i++)
		add_logged_refusals(env, networks.v[i], since_us, links);
}

json_t *connections_wait_refused(const struct host_paths *env, const json_t *rows, int seconds)
{
	AUTO(links_clear)
	struct links l = { .env = env,
			   .host = collect_host_addresses(),
			   .own = collect_container_addresses(rows, NULL, 0),
			   .is_waiting = true };
	AUTO_FD int fd = open_tcp_reset_capture();
	struct pollfd heard = { .fd = fd, .events = POLLIN };
	const time_t end = time(NULL) + seconds;
	/* The page pauses between two requests. */
	const int64_t since_us = allow_log_now() - 3 * US_PER_S;
	time_t read_logs_at = 0;
	json_t *links = json_object();
	struct refused_connection is;
	uint8_t packet[128];
	char key[CONNECTION_KEY_SIZE];

	while (fd >= 0 && json_object_size(links) == 0 && time(NULL) < end &&
	       poll(&heard, 1, 1000) >= 0) {
		const ssize_t len = heard.revents ? recv(fd, packet, sizeof(packet), 0) : 0;

		if (read_logs_at != time(NULL)) {
			read_logs_at = time(NULL);
			find_logged_refusals(env, since_us, links);
		}
		if (len <= 0 || !connections_parse_tcp_reset(packet, (size_t)len, &is) ||
		    (!json_object_get(l.own, is.server) && !json_object_get(l.own, is.client)) ||
		    match_health_probe(&l, is.client, is.server, is.port))
			continue;
		format_connection_key(is.client, is.server, is.port, "tcp", key);
		(void)json_object_set_new(links, key, json_true());
	}

	return links;
}
