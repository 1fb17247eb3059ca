/* SPDX-License-Identifier: GPL-2.0-or-later */
/* drain - see drain.h */
#include "cli/services/drain.h"

#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/base/netd-request.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/text.h"
#include "lib/cni/container-name.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/sock-diag.h"
#include "lib/names/zone-file.h"

/* ---- connections -------------------------------------------------------------------- */

#define CONNECTIONS_IPS 32 /* limit on a container's addresses */
#define NAMED_CLIENTS	5  /* in a message */
#define TABLE_MAX	(64u << 20)

/*
 * A container's inbound traffic: TCP connections to its listening ports, and UDP.  UDP has no
 * connections, and other hosts' conntrack entries are not visible here, so the datagrams that the
 * container receives are counted.
 */
struct connections {
	struct ip_addr ips[CONNECTIONS_IPS]; /* the container's */
	size_t n_ips;
	uint8_t listen_ports[65536 / 8];    /* bitmap of ports seen listening so far */
	uint8_t reachable_ports[65536 / 8]; /* of those, the ones that are not bound to loopback */
	bool has_tcp_listener;		    /* there is such a port */
	size_t n_open;			    /* TCP connections */
	struct ip_addr clients[NAMED_CLIENTS + 1]; /* their first distinct peers */
	size_t n_clients;
	bool has_udp_listener; /* it has an unconnected UDP socket */
	uint64_t datagrams;    /* received since the namespace was created */
	bool is_netns_found;   /* a namespace has one of the addresses */
};

static bool is_container_address(const struct connections *c, const struct ip_addr *ip)
{
	for (size_t i = 0; i < c->n_ips; i++)
		if (ip_equal(&c->ips[i], ip))
			return true;

	return false;
}

static void count_inbound_connection(struct connections *c, const struct ip_addr *client)
{
	c->n_open++;
	for (size_t i = 0; i < c->n_clients; i++)
		if (ip_equal(&c->clients[i], client))
			return;
	if (c->n_clients < ARRAY_SIZE(c->clients))
		c->clients[c->n_clients++] = *client;
}

/* Listeners are dumped first, and their ports identify the inbound connections. */
static int count_tcp_socket(const struct nlmsghdr *nlh, void *data)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	const struct ip_addr local_ip = sock_diag_parse_ip(m, m->id.idiag_src);
	const uint16_t port = ntohs(m->id.idiag_sport);
	struct connections *c = data;

	if (m->idiag_state != TCP_LISTEN) {
		const struct ip_addr client = sock_diag_parse_ip(m, m->id.idiag_dst);

		if ((c->listen_ports[port / 8] >> port % 8 & 1) &&
		    is_container_address(c, &local_ip))
			count_inbound_connection(c, &client);
		return 0;
	}
	c->listen_ports[port / 8] |= (uint8_t)(1 << port % 8);
	if (ip_is_unspecified(&local_ip) || is_container_address(c, &local_ip)) {
		c->reachable_ports[port / 8] |= (uint8_t)(1 << port % 8);
		c->has_tcp_listener = true;
	}

	return 0;
}

/* Note an unconnected UDP socket that is bound to the container's address, or to all. */
static int note_udp_listener(const struct nlmsghdr *nlh, void *data)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(nlh);
	const struct ip_addr local_ip = sock_diag_parse_ip(m, m->id.idiag_src);
	struct connections *c = data;

	c->has_udp_listener |= ip_is_unspecified(&local_ip) || is_container_address(c, &local_ip);

	return 0;
}

uint64_t snmp_count_udp_datagrams(const char *snmp, const char *snmp6)
{
	static const char v4[] = "\nUdp: ", v6[] = "Udp6InDatagrams";
	const char *names = strstr(snmp, v4), *values = names ? strstr(names + 1, v4) : NULL;
	const char *udp6_line = strstr(snmp6, v6);

	return (values ? strtoull(values + strlen(v4), NULL, 10) : 0) +
	       (udp6_line ? strtoull(udp6_line + strlen(v6), NULL, 10) : 0);
}

/* ---- namespaces -------------------------------------------------------------------- */

/* Whether this thread's network namespace has one of the container's addresses. */
static bool netns_has_container_address(const struct connections *c)
{
	struct ifaddrs *all = NULL;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *a = all; a && !found; a = a->ifa_next) {
		const struct ip_addr ip = ip_from_sockaddr(a->ifa_addr, NULL);

		for (size_t i = 0; i < c->n_ips; i++)
			found |= ip_equal(&c->ips[i], &ip);
	}
	freeifaddrs(all);

	return found;
}

/* Read a file of /proc.  @ret: "" if it does not exist, as snmp6 without IPv6 */
static int read_proc_table(const char *path, char **ret, struct err *e)
{
	AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
	int r;

	if (fd < 0)
		r = -errno;
	else
		r = file_read(fd, TABLE_MAX, ret, NULL);
	if (r == -ENOENT) {
		*ret = xstrdup("");
		return 0;
	}

	if (r < 0)
		return err_sys(e, -r, "read %s", path);
	return 0;
}

static int count_conns_in_current_netns(void *data, struct err *e)
{
	const uint32_t open_states = 0x1fff & ~(1u << TCP_TIME_WAIT | 1u << TCP_CLOSE);
	AUTO_FREE char *snmp = NULL, *snmp6 = NULL;
	AUTO(nl_closep) struct nl *nl = NULL;
	struct connections *c = data;
	int r;

	if (!netns_has_container_address(c))
		return 0;
	c->is_netns_found = true;
	r = nl_open(NETLINK_SOCK_DIAG, &nl, e);
	if (r < 0)
		return r;
	r = sock_diag_each_tcp(nl, open_states, count_tcp_socket, c, e);
	if (r < 0)
		return r;
	r = sock_diag_each_listener(nl, IPPROTO_UDP, note_udp_listener, c, e);
	if (r < 0)
		return r;
	r = read_proc_table("/proc/thread-self/net/snmp", &snmp, e);
	if (r < 0)
		return r;
	r = read_proc_table("/proc/thread-self/net/snmp6", &snmp6, e);
	if (r < 0)
		return r;
	c->datagrams = snmp_count_udp_datagrams(snmp, snmp6);

	return 0;
}

static int count_conns_in_netns(int fd, const char *, void *data, struct err *e)
{
	return netns_run_inside(fd, count_conns_in_current_netns, data, e);
}

/* Fallback for a namespace without a bind mount, which only the container's processes hold. */
static int count_conns_in_cached_netns(const struct host_conf *host_conf, const char *container,
				       struct connections *c, struct err *e)
{
	AUTO(cache_clear) struct cache cache = { 0 };
	int r = cache_load_attachments(host_conf, NULL, container, &cache, e);

	for (size_t i = 0; r == 0 && !c->is_netns_found && i < cache.count; i++) {
		AUTO_FD int fd = cache_entry_open_netns(&cache.entries[i], NULL);

		if (fd >= 0)
			r = netns_run_inside(fd, count_conns_in_current_netns, c, e);
	}

	return r;
}

/*
 * Count in the container's namespace.  Return: 0 with n_open, has_udp_listener and datagrams set in
 * @c; -ENOENT if no namespace has the addresses; another negative errno.
 */
static int count_container_connections(const struct host_conf *host_conf, const char *container,
				       struct connections *c, struct err *e)
{
	int r;

	c->n_open = c->n_clients = 0;
	c->is_netns_found = c->has_udp_listener = false;
	r = netns_each(count_conns_in_netns, c, e);
	if (!c->is_netns_found)
		r = count_conns_in_cached_netns(host_conf, container, c, e);
	if (c->is_netns_found)
		return 0;

	if (r < 0)
		return r;
	return err_msg(e, ENOENT, "no network namespace has the addresses of container %.12s",
		       container);
}

/* ---- drain -------------------------------------------------------------------------- */

#define POLL_MS	    200	 /* between two counts */
#define GOSSIP_MS   1000 /* for gossip to reach nodes that have not acknowledged */
#define UDP_IDLE_MS 3000 /* without a datagram, after which UDP counts as drained */
#define UDP_MOVE_MS 200 /* for nodes that have acknowledged a stop to delete the task's UDP flows */
#define KILL_DELAY_MS 900 /* limit on a drain before SIGKILL, so that it is sent within a second */

bool drain_parse_timeout(const char *text, unsigned int *ret)
{
	const int64_t s = decimal_parse_lenient(text, 0, DRAIN_WAIT_MAX_S);

	if (s < 0)
		return false;
	*ret = (unsigned int)s;

	return true;
}

static void sleep_ms(int ms)
{
	const struct timespec t = { ms / 1000, (long)(ms % 1000) * 1000000 };

	(void)nanosleep(&t, NULL);
}

/* @network: NULL for all networks */
static int set_endpoint_draining(const struct host_conf *host_conf, const char *ref,
				 const char *network, bool on, json_t **ret, struct err *e)
{
	return netd_request_send(host_conf, "endpoint.drain",
				 json_pack("{s:s, s:s*, s:b}", "container", ref, "network", network,
					   "on", on),
				 NETD_REQUEST_MS, ret, e);
}

int drain_begin(const struct host_conf *host_conf, const char *ref, json_t **ret, struct err *e)
{
	return set_endpoint_draining(host_conf, ref, NULL, true, ret, e);
}

/* The datagram counter, and when it was last seen to change. */
struct udp_activity {
	uint64_t datagrams;
	int64_t changed_ms; /* ms */
};

static bool poll_udp_idle(const struct connections *c, struct udp_activity *udp)
{
	const int64_t now = clock_ms();

	if (udp->changed_ms == 0 || udp->datagrams != c->datagrams)
		*udp = (struct udp_activity){ c->datagrams, now };

	return !c->has_udp_listener || now - udp->changed_ms >= UDP_IDLE_MS;
}

/* Append "NAME (ADDRESS)" for a container on one of the networks of @endpoints, or else the address. */
static void append_client(char *list, size_t size, const json_t *endpoints,
			  const struct ip_addr *ip)
{
	char text[IP_STRLEN];

	JSON_EACH(endpoint, endpoints) {
		AUTO(zone_clear) struct dns_zone zone = { 0 };
		const struct zone_entry *entry;
		size_t cursor = 0;

		if (zone_read(zone_dir(), json_text(endpoint, "network"), &zone, NULL) < 0)
			continue;
		while ((entry = zone_find_entry(&zone, NAMES_IP, ip, &cursor)))
			if (entry->names[0] && !entry->is_stopping_or_unhealthy) {
				text_append(list, size, ", ", "%s (%s)",
					    container_name_strip_mark(entry->names[0]),
					    ip_str(ip, text));
				return;
			}
	}
	text_append(list, size, ", ", "%s", ip_str(ip, text));
}

/* Whether one of the container's services has no task that could take over. */
static bool is_last_task(const struct host_conf *host_conf, const json_t *endpoints)
{
	JSON_EACH(endpoint, endpoints)
		JSON_EACH(name, json_object_get(endpoint, "services")) {
			AUTO_JSON json_t *service = NULL;

			if (netd_request_send(host_conf, "service.inspect",
					      json_pack("{s:O}", "name", name), NETD_REQUEST_MS,
					      &service, NULL) == 0 &&
			    json_int(service, "running") == 0)
				return true;
		}

	return false;
}

static int drain_timeout_error(const struct host_conf *host_conf, const char *ref,
			       const json_t *endpoints, const struct connections *c,
			       unsigned int wait_s, struct err *e)
{
	const bool is_last = is_last_task(host_conf, endpoints);
	const char *state = is_last ? "still gets new connections, as its service has no other task"
				    : "gets no new connections";
	char clients[256] = "";

	if (c->n_open == 0)
		return err_msg(e, ETIMEDOUT,
			       "container %s %s, %s still receives UDP traffic after %u s", ref,
			       state, is_last ? "and" : "but", wait_s);
	for (size_t i = 0; i < c->n_clients && i < NAMED_CLIENTS; i++)
		append_client(clients, sizeof(clients), endpoints, &c->clients[i]);

	return err_msg(e, ETIMEDOUT,
		       "container %s %s, and %zu %sare still open after %u s, from %s%s", ref,
		       state, c->n_open, is_last ? "" : "old ones ", wait_s, clients,
		       c->n_clients > NAMED_CLIENTS ? " and others" : "");
}

/* Return: the container's ID, with its addresses in @c; NULL if @endpoints is empty. */
static const char *read_endpoints(const json_t *endpoints, struct connections *c)
{
	JSON_EACH(endpoint, endpoints) {
		JSON_EACH(ip, json_object_get(endpoint, "ips")) {
			if (c->n_ips < CONNECTIONS_IPS && json_is_string(ip) &&
			    ip_parse(json_string_value(ip), &c->ips[c->n_ips]) == 0)
				c->n_ips++;
		}
	}

	return json_text_or(json_array_get(endpoints, 0), "container", NULL);
}

int drain_wait_for_endpoints(const struct host_conf *host_conf, const char *ref,
			     const json_t *endpoints, int64_t deadline, unsigned int wait_s,
			     struct err *e)
{
	const struct drain_limit limit = { .deadline_ms = deadline, .timeout_s = wait_s };

	return drain_wait_within(host_conf, ref, endpoints, &limit, e);
}

int drain_wait_within(const struct host_conf *host_conf, const char *ref, const json_t *endpoints,
		      const struct drain_limit *limit, struct err *e)
{
	AUTO_FREE struct connections *c = xcalloc(1, sizeof(*c));
	const char *container = read_endpoints(endpoints, c);
	struct udp_activity udp = { .changed_ms = 0 };
	int r;

	if (!container)
		return err_msg(e, EPROTO, "cannot drain %s: netd's response names no container",
			       ref);
	while ((r = count_container_connections(host_conf, container, c, e)) == 0 &&
	       (!poll_udp_idle(c, &udp) || c->n_open > 0)) {
		if (clock_ms() >= limit->deadline_ms)
			return drain_timeout_error(host_conf, ref, endpoints, c, limit->timeout_s,
						   e);
		if (limit->check_cancelled && limit->check_cancelled(limit->ctx, e) < 0)
			return -ECANCELED;
		sleep_ms(POLL_MS);
	}

	return r;
}

bool service_task_listens(const struct host_conf *host_conf, json_t *task, const char *proto,
			  uint16_t port)
{
	AUTO_FREE struct connections *c = xcalloc(1, sizeof(*c));
	AUTO_JSON json_t *endpoints = json_pack("[O]", task);
	const char *container = read_endpoints(endpoints, c);
	struct err e = { 0 };

	if (!container || count_container_connections(host_conf, container, c, &e) < 0)
		return false;
	if (strcmp(proto, "udp") == 0)
		return c->has_udp_listener;

	return port ? c->reachable_ports[port / 8] >> port % 8 & 1 : c->has_tcp_listener;
}

int service_hold_container(const struct host_conf *host_conf, const char *name, bool on,
			   struct err *e)
{
	return netd_request_send(host_conf, "endpoint.hold",
				 json_pack("{s:s, s:i}", "name", name, "seconds",
					   on ? DRAIN_WAIT_MAX_S : 0),
				 NETD_REQUEST_MS, NULL, e);
}

static int get_gossip_delay_ms(const json_t *response)
{
	return json_flag(response, "programmed") ? 0 : GOSSIP_MS;
}

void drain_wait_for_peers(const json_t *response)
{
	sleep_ms(get_gossip_delay_ms(response));
}

/* Whether the container is a task of any service.  Assumed if netd is too old to report that. */
static bool is_service_task(const json_t *endpoints)
{
	JSON_EACH(endpoint, endpoints) {
		const json_t *services = json_object_get(endpoint, "services");

		if (!services || json_array_size(services) > 0)
			return true;
	}

	return false;
}

static bool has_udp_listener(const struct host_conf *host_conf, const json_t *endpoints)
{
	AUTO_FREE struct connections *c = xcalloc(1, sizeof(*c));
	const char *container = read_endpoints(endpoints, c);
	struct err e = { 0 };

	return container && count_container_connections(host_conf, container, c, &e) == 0 &&
	       c->has_udp_listener;
}

/* Drain a container, and move its UDP flows to other tasks.  @network: NULL for all networks */
static int announce_stop(const struct host_conf *host_conf, const char *ref, const char *network,
			 int timeout_ms, json_t **ret)
{
	return netd_request_send(host_conf, "endpoint.drain",
				 json_pack("{s:s, s:s*, s:b}", "container", ref, "network", network,
					   "stopping", true),
				 timeout_ms, ret, NULL);
}

/* Return: the ms after netd's @response to announce_stop() until no UDP flow reaches the container. */
static int get_udp_move_delay_ms(const struct host_conf *host_conf, const json_t *response)
{
	const json_t *endpoints = json_object_get(response, "endpoints");

	if (!is_service_task(endpoints) || !has_udp_listener(host_conf, endpoints))
		return 0;
	return get_gossip_delay_ms(response) + UDP_MOVE_MS;
}

void drain_move_udp_flows(const struct host_conf *host_conf, const json_t *refs,
			  const char *network)
{
	int delay_ms = 0;

	JSON_EACH(ref, refs) {
		AUTO_JSON json_t *response = NULL;
		int task_delay_ms;

		if (announce_stop(host_conf, json_string_value(ref), network, NETD_REQUEST_MS,
				  &response) == -ETIMEDOUT)
			break;
		task_delay_ms = get_udp_move_delay_ms(host_conf, response);
		delay_ms = MAX(delay_ms, task_delay_ms);
	}
	sleep_ms(delay_ms);
}

void drain_before_sigkill(const struct host_conf *host_conf, const char *ref)
{
	const int64_t deadline = clock_ms() + KILL_DELAY_MS;
	AUTO_JSON json_t *response = NULL;
	int delay_ms, left_ms;

	if (announce_stop(host_conf, ref, NULL, KILL_DELAY_MS, &response) < 0 ||
	    !is_service_task(json_object_get(response, "endpoints")))
		return;
	/* The time for UDP flows also lets the task answer the requests that it has just accepted. */
	delay_ms = get_gossip_delay_ms(response) + UDP_MOVE_MS;
	left_ms = (int)(deadline - clock_ms());
	if (left_ms > 0)
		sleep_ms(MIN(delay_ms, left_ms));
}

/* Wait for the connections of a container that netd has begun to drain, and then move its UDP flows. */
static int finish_drain(const struct host_conf *host_conf, const char *ref, const char *network,
			const json_t *response, unsigned int wait_s, struct err *e)
{
	AUTO_JSON json_t *refs = json_pack("[s]", ref);
	int r;

	drain_wait_for_peers(response);
	r = drain_wait_for_endpoints(host_conf, ref, json_object_get(response, "endpoints"),
				     clock_ms() + 1000 * (int64_t)wait_s, wait_s, e);
	drain_move_udp_flows(host_conf, refs, network);

	return r;
}

int service_drain_on_network(const struct host_conf *host_conf, const char *ref,
			     const char *network, unsigned int wait_s, struct err *e)
{
	AUTO_JSON json_t *response = NULL;
	const int r = set_endpoint_draining(host_conf, ref, network, true, &response, e);

	if (r < 0 || wait_s == 0)
		return r;
	return finish_drain(host_conf, ref, network, response, wait_s, e);
}

int service_drain_if_task(const struct host_conf *host_conf, const char *ref, unsigned int wait_s,
			  struct err *e)
{
	AUTO_JSON json_t *response = NULL;
	const int r = drain_begin(host_conf, ref, &response, e);

	if (r < 0 || !is_service_task(json_object_get(response, "endpoints")))
		return r;
	return finish_drain(host_conf, ref, NULL, response, wait_s, e);
}

int service_undrain_container(const struct host_conf *host_conf, const char *ref, struct err *e)
{
	return set_endpoint_draining(host_conf, ref, NULL, false, NULL, e);
}

int service_undrain_restarted(const struct host_conf *host_conf, const char *ref, struct err *e)
{
	return netd_request_send(host_conf, "endpoint.drain",
				 json_pack("{s:s, s:b, s:b}", "container", ref, "on", false,
					   "starting", true),
				 NETD_REQUEST_MS, NULL, e);
}
