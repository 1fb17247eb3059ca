/* SPDX-License-Identifier: GPL-2.0-or-later */
/* host-server - see host-server.h */
#include "libexec/names/host-server.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/confine.h"
#include "lib/base/err.h"
#include "lib/base/file-broker.h"
#include "lib/base/file.h"
#include "lib/base/helper-daemon.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/names/host-names.h"
#include "lib/names/responder.h"
#include "libexec/names/dns-tcp-framing.h"

#define PROCESS_NAME "names-host"
#define CONNECTIONS  32 /* a further one replaces the oldest */

/* Indexes of host_server.fds. */
enum { FD_ADDRESSES, FD_UDP, FD_TCP, FD_CONNECTIONS };

struct connection {
	size_t n_transferred; /* bytes of the frame that is being received or sent */
	uint8_t frame[FRAME_SIZE];
};

struct host_server {
	struct nl *nl;
	int ifindex; /* of HOST_NAMES_LINK */
	struct ip_net address;
	struct pollfd fds[FD_CONNECTIONS + CONNECTIONS];
	struct connection connections[CONNECTIONS];
	size_t next_connection;
	uint8_t response[DNS_SIZE];
};

/* ---- the interface and its sockets ----------------------------------------- */

/* On a kernel without the dummy driver, an ifb that nothing is redirected to does the same. */
static int create_link(struct nl *nl, struct err *e)
{
	struct link_child link = { .kind = "dummy", .name = HOST_NAMES_LINK, .netns = -1 };
	int r;

	link_put_create_by_kind(nl, &link);
	r = nl_commit(nl, e);
	if (r == -EOPNOTSUPP) {
		link.kind = "ifb";
		link_put_create_by_kind(nl, &link);
		r = nl_commit(nl, e);
	}

	return r == -EEXIST ? 0 : r;
}

/*
 * systemd-resolved ignores an interface whose addresses all have link or host scope.  With site
 * scope, the kernel still does not choose this one as the source for a route through a gateway.
 */
static void put_site_address(struct host_server *s)
{
	struct nlmsghdr *req = nl_put(s->nl, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE,
				      "add the address %s to %s", HOST_NAMES_ADDRESS,
				      HOST_NAMES_LINK);
	struct ifaddrmsg *ifa = mnl_nlmsg_put_extra_header(req, sizeof(*ifa));

	*ifa = (struct ifaddrmsg){ .ifa_family = AF_INET,
				   .ifa_prefixlen = s->address.len,
				   .ifa_scope = RT_SCOPE_SITE,
				   .ifa_index = (uint32_t)s->ifindex };
	mnl_attr_put(req, IFA_LOCAL, ip_size(AF_INET), s->address.addr.bytes);
}

static int set_up_link(struct host_server *s, struct err *e)
{
	struct link link;
	int r;

	r = create_link(s->nl, e);
	if (r < 0)
		return r;
	r = link_get(s->nl, HOST_NAMES_LINK, &link, e);
	if (r < 0)
		return r;
	if (strcmp(link.kind, "dummy") != 0 && strcmp(link.kind, "ifb") != 0) {
		r = err_msg(e, EEXIST,
			    "cannot create the interface " HOST_NAMES_LINK
			    ": another program's has that name");
		return err_advise(e, r, "; ", "rename it");
	}
	s->ifindex = link.index;
	if (link.has_inet6_dev)
		link_put_no_link_local(s->nl, s->ifindex);
	put_site_address(s);
	link_put_flags(s->nl, s->ifindex, IFF_UP, IFF_UP);

	return nl_commit(s->nl, e);
}

/*
 * The kernel attributes the host's own packets to the interface that has their destination address,
 * and all others to the one they arrive on.  So only the host reaches a socket bound to ours.
 *
 * Return: a descriptor or a negative errno.
 */
static int open_listener(const struct host_server *s, int type, struct err *e)
{
	AUTO_FD int fd = socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_storage addr;
	const socklen_t len = ip_to_sockaddr(&s->address.addr, HOST_NAMES_PORT, &addr);
	const int is_tcp = type == SOCK_STREAM;

	if (fd < 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, HOST_NAMES_LINK, sizeof(HOST_NAMES_LINK)) <
		    0 ||
	    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &is_tcp, sizeof(is_tcp)) < 0 ||
	    bind(fd, (struct sockaddr *)&addr, len) < 0 || (is_tcp && listen(fd, SOMAXCONN) < 0))
		return err_sys(e, errno, "listen at " HOST_NAMES_ADDRESS " %s port %d",
			       is_tcp ? "TCP" : "UDP", HOST_NAMES_PORT);

	return MOVE_FD(fd);
}

static int open_sockets(struct host_server *s, struct err *e)
{
	int r;

	for (size_t i = 0; i < ARRAY_SIZE(s->fds); i++)
		s->fds[i] = (struct pollfd){ .fd = -1, .events = POLLIN };
	r = s->fds[FD_ADDRESSES].fd = nl_subscribe(NETLINK_ROUTE, RTMGRP_IPV4_IFADDR);
	if (r < 0)
		return err_sys(e, -r, "watch the host's addresses");
	r = nl_open(NETLINK_ROUTE, &s->nl, e);
	if (r < 0)
		return r;
	r = set_up_link(s, e);
	if (r < 0)
		return r;
	r = s->fds[FD_UDP].fd = open_listener(s, SOCK_DGRAM, e);
	if (r < 0)
		return r;

	return s->fds[FD_TCP].fd = open_listener(s, SOCK_STREAM, e);
}

/* ---- responses ------------------------------------------------------------- */

/*
 * Whether the container exists, and the host routes its address to its network.  Any other route
 * would lead to another machine.  A VIP is an address of the host.
 */
static bool is_reachable(const struct zone_entry *entry, void *data)
{
	const struct host_server *s = data;
	struct link link;

	if (link_find(s->nl, entry->host_ifname, &link, NULL) <= 0)
		return false;
	for (size_t i = 0; i < entry->n_addrs && !entry->is_service; i++) {
		const int oif = route_lookup_oif(s->nl, NULL, &entry->addrs[i], NULL);

		if (oif > 0 && (oif == link.index || oif == link.master))
			return true;
	}

	return entry->is_service;
}

static const char *get_conf_dir(void)
{
	const char *dir = getenv("NETCONFPATH");

	return dir && *dir ? dir : DEFAULT_CNI_CONF_DIR;
}

/* Whether @path has a file @prefix NETWORK @suffix of a network that is a rival of @network. */
static bool dir_has_rival(const char *path, const char *prefix, const char *suffix,
			  const char *name, const char *network)
{
	AUTO_DIR DIR *dir = file_broker_opendir(path);
	const struct dirent *file;

	while (dir && (file = readdir(dir))) {
		AUTO_FREE char *other = NULL, *expected = NULL;

		other = xstrndup(file->d_name + strnlen(file->d_name, strlen(prefix)),
				 strlen(network));
		expected = xasprintf("%s%s%s", prefix, other, suffix);
		if (strcmp(file->d_name, expected) == 0 &&
		    host_names_is_rival(name, network, other))
			return true;
	}

	return false;
}

/* Whether @name means @network.  A rival without containers has no zone, but must keep its names. */
static bool is_name_in_network(const char *name, const char *network)
{
	char rest[DNS_NAME_SIZE];

	return host_names_split(name, network, rest) &&
	       (host_names_is_exact(name, network) ||
		!(dir_has_rival(zone_dir(), "", "", name, network) ||
		  dir_has_rival(get_conf_dir(), NETWORK_FILE_PREFIX, ".conflist", name, network) ||
		  dir_has_rival(PODMAN_NETWORK_DIR, "", ".json", name, network)));
}

/*
 * Read the zones that may have @name: several, if networks are called "b" and "a.b".  Return: false
 * if one of them cannot be read.
 */
static bool read_zones(const char *name, struct dns_zone **zones, size_t *n)
{
	AUTO_DIR DIR *dir = file_broker_opendir(zone_dir());
	bool is_complete = dir || errno == ENOENT;
	const struct dirent *file;

	while (dir && (file = readdir(dir))) {
		int r;

		if (*file->d_name == '.' || !is_name_in_network(name, file->d_name))
			continue;
		*zones = xreallocarray(*zones, *n + 1, sizeof(**zones));
		r = zone_read(zone_dir(), file->d_name, &(*zones)[*n], NULL);
		*n += r == 0;
		is_complete &= r == 0 || r == -ENOENT;
	}

	return is_complete;
}

/* Return: the length of the response in s->response; 0 if there is none. */
static size_t respond(struct host_server *s, const uint8_t *query, size_t len, bool by_tcp)
{
	struct dns_zone_view view = { .is_alive = is_reachable, .data = s };
	AUTO_FREE struct dns_zone *zones = NULL;
	struct dns_query q;
	const bool is_complete = dns_parse_query(query, len, &q) < 0 ||
				 read_zones(q.name, &zones, &view.n_zones);

	view.zones = zones;
	len = dns_respond_to_host(&view, by_tcp, query, len, s->response);
	if (len > 0 && !is_complete && dns_rcode(s->response) == DNS_NXDOMAIN)
		s->response[3] ^= DNS_NXDOMAIN ^ DNS_SERVFAIL;
	while (view.n_zones > 0)
		zone_clear(&zones[--view.n_zones]);

	return len;
}

/* ---- clients --------------------------------------------------------------- */

static void serve_datagram(struct host_server *s)
{
	const int fd = s->fds[FD_UDP].fd;
	struct sockaddr_storage from;
	socklen_t from_len = sizeof(from);
	uint8_t query[4096];
	const ssize_t n =
		recvfrom(fd, query, sizeof(query), 0, (struct sockaddr *)&from, &from_len);
	size_t len;

	if (n <= 0)
		return;
	len = respond(s, query, (size_t)n, false);
	if (len > 0)
		(void)sendto(fd, s->response, len, 0, (struct sockaddr *)&from, from_len);
}

static void accept_connection(struct host_server *s)
{
	const int fd = accept4(s->fds[FD_TCP].fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
	struct pollfd *slots = &s->fds[FD_CONNECTIONS];
	size_t i = s->next_connection;

	if (fd < 0)
		return;
	for (size_t tried = 0; tried < CONNECTIONS && slots[i].fd >= 0; tried++)
		i = (i + 1) % CONNECTIONS;
	cleanup_fd(&slots[i].fd);
	slots[i] = (struct pollfd){ .fd = fd, .events = POLLIN };
	s->connections[i].n_transferred = 0;
	s->next_connection = (i + 1) % CONNECTIONS;
}

/* Return: false if the connection has ended. */
static bool serve_connection(struct host_server *s, struct pollfd *slot, struct connection *c)
{
	const bool is_sending = slot->events == POLLOUT;
	int r;
	size_t len;

	if (is_sending)
		r = dns_tcp_send(slot->fd, c->frame, &c->n_transferred);
	else
		r = dns_tcp_receive(slot->fd, c->frame, &c->n_transferred);
	if (r <= 0)
		return r == 0;
	c->n_transferred = 0;
	slot->events = is_sending ? POLLIN : POLLOUT;
	if (is_sending)
		return true;
	len = respond(s, c->frame + FRAME_PREFIX, dns_get16(c->frame), true);
	dns_put16(c->frame, len);
	memcpy(c->frame + FRAME_PREFIX, s->response, len);

	return len > 0;
}

static int serve(struct host_server *s, struct err *e)
{
	for (;;) {
		if (poll(s->fds, ARRAY_SIZE(s->fds), -1) < 0 && errno != EINTR)
			return err_sys(e, errno, "wait for DNS queries");
		if (s->fds[FD_ADDRESSES].revents &&
		    nl_drain_events(s->fds[FD_ADDRESSES].fd, NULL, NULL) != 0 &&
		    addr_exists_on_link(s->nl, s->ifindex, &s->address, NULL) <= 0)
			return err_msg(e, ENODEV,
				       "the interface " HOST_NAMES_LINK
				       " or its address was deleted: a restart restores it");
		if (s->fds[FD_UDP].revents)
			serve_datagram(s);
		for (size_t i = 0; i < CONNECTIONS; i++) {
			struct pollfd *slot = &s->fds[FD_CONNECTIONS + i];

			if (slot->revents && !serve_connection(s, slot, &s->connections[i])) {
				close(slot->fd);
				slot->fd = -1;
			}
		}
		if (s->fds[FD_TCP].revents)
			accept_connection(s);
	}
}

int host_server_run(struct err *e)
{
	static const struct confinement confinement = { .name = PROCESS_NAME,
							.syscall_groups = SYSCALLS_BROKER };
	const struct file_rule rules[] = { { zone_dir(), FILE_ACCESS_ENTRIES },
					   { get_conf_dir() },
					   { PODMAN_NETWORK_DIR },
					   { 0 } };
	const struct file_broker broker = { .name = "host-files", .rules = rules };
	static struct host_server s;
	AUTO_FD int systemd = -1;
	int r;

	(void)prctl(PR_SET_NAME, PROCESS_NAME);
	(void)ip_net_parse(HOST_NAMES_ADDRESS "/32", &s.address);
	r = open_sockets(&s, e);
	if (r < 0)
		return r;
	r = file_broker_start(&broker, e);
	if (r < 0)
		return r;
	systemd = helper_sd_connect();
	r = confine_process(&confinement, e);
	if (r < 0)
		return r;
	if (systemd >= 0)
		(void)send(systemd, "READY=1", strlen("READY=1"), MSG_NOSIGNAL);
	cleanup_fd(&systemd);

	return serve(&s, e);
}
