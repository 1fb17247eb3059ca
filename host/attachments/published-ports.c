/* SPDX-License-Identifier: GPL-2.0-or-later */
/* published-ports - allocate host ports, and check for conflicts with host processes; see published-ports.h */
#include "host/attachments/published-ports.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip.h"
#include "lib/base/json-reader.h"
#include "lib/base/memory.h"
#include "lib/base/shared-phrases.h"
#include "lib/firewall/ports/port-conflict.h"
#include "lib/firewall/ports/dnat.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"

/* ---- host-ports --------------------------------------------------------------------- */

#define TRIES 100 /* attempts to get a port from the kernel that no container publishes */

void host_ports_release(struct host_ports *p)
{
	for (size_t i = 0; i < p->n; i++)
		cleanup_fd(&p->chosen[i].fd);
	free(p->chosen);
	json_decref(p->mappings);
	*p = (struct host_ports){ 0 };
}

/* ---- published ports ----------------------------------------------------- */

static bool port_is_published(const struct cache *c, uint8_t proto, uint16_t port)
{
	const struct ip_addr every = { 0 };

	for (size_t i = 0; i < c->n; i++) {
		struct jnode root = jn_root(c->entries[i].capability_args), list;
		AUTO_FREE struct publish_port *ports = NULL;
		size_t n = 0;

		if (!root.json || !jn_get(&root, "portMappings", &list) ||
		    portmappings_parse(&list, &every, &ports, &n, NULL) < 0)
			continue;
		for (size_t k = 0; k < n; k++)
			if (ports[k].proto == proto && ports[k].host_port == port)
				return true;
	}

	return false;
}

/* ---- sockets ------------------------------------------------------------- */

/* Return: a socket that is bound to @port, 0 for any, of one address; or a negative errno. */
static int port_bind_address(const struct ip_addr *ip, uint8_t proto, uint16_t port)
{
	const int type = proto == IPPROTO_UDP ? SOCK_DGRAM : SOCK_STREAM;
	AUTO_FD int fd = socket(ip->family, type | SOCK_CLOEXEC, proto);
	struct sockaddr_storage at;
	const socklen_t len = ip_to_sockaddr(ip, port, &at);

	return fd < 0 || bind(fd, (struct sockaddr *)&at, len) < 0 ? -errno : MOVE_FD(fd);
}

/* On a host with IPv6, binding to :: reserves the port in both families. */
static int bind_host_port(const struct port_spec *spec, uint16_t port)
{
	static const struct ip_addr any4 = { .family = AF_INET }, any6 = { .family = AF_INET6 };
	int fd;

	if (ip_is_set(&spec->host_ip))
		return port_bind_address(&spec->host_ip, spec->proto, port);
	fd = port_bind_address(&any6, spec->proto, port);

	return fd == -EAFNOSUPPORT || fd == -EADDRNOTAVAIL
		       ? port_bind_address(&any4, spec->proto, port)
		       : fd;
}

/* ---- choosing ------------------------------------------------------------ */

/* Chooses the next port that can be bound: the kernel's choice, or one of the spec's range. */
static int allocate_next_host_port(struct host_port *c, struct err *e)
{
	const struct port_spec *spec = c->spec;
	uint16_t port = c->host_port > 0 ? c->host_port : (uint16_t)(spec->host_port - 1);
	struct sockaddr_in6 addr = { 0 };
	socklen_t len = sizeof(addr);
	AUTO_FD int fd = -EADDRINUSE;

	if (spec->host_port == 0) {
		fd = bind_host_port(spec, 0);
		if (fd == -EADDRINUSE)
			return err_msg(e, EADDRINUSE, "publish: no port of the host is free");
		if (fd >= 0 && getsockname(fd, (struct sockaddr *)&addr, &len) < 0)
			return err_sys(e, errno, "publish: choose a port of the host");
		/* sockaddr_in and sockaddr_in6 have the port at the same offset. */
		port = ntohs(addr.sin6_port);
	}
	while (fd == -EADDRINUSE && port < spec->host_last)
		fd = bind_host_port(spec, ++port);
	if (fd == -EADDRINUSE)
		return err_msg(e, EADDRINUSE,
			       "publish: every port of the host from %u to %u is in use",
			       spec->host_port, spec->host_last);
	if (fd < 0)
		return err_sys(e, -fd, "publish: choose a port of the host");

	/*
	 * Close the previous socket only now, so that the kernel could not choose its port again.
	 */
	cleanup_fd(&c->fd);
	c->fd = MOVE_FD(fd);
	c->host_port = port;

	return 0;
}

static int allocate_host_ports(const struct host_paths *env, struct host_ports *p, struct err *e)
{
	bool any = false;
	int r = 0;

	for (size_t i = 0; r == 0 && i < p->n; i++) {
		if (!port_spec_needs_host_port(p->chosen[i].spec))
			continue;
		r = allocate_next_host_port(&p->chosen[i], e);
		any = true;
	}

	/* No socket holds the ports that containers publish: the kernel may choose one. */
	for (int tries = 0; r == 0 && any && tries < TRIES; tries++) {
		AUTO(cache_clear) struct cache published = { 0 };

		any = false;
		r = cache_load_attachments(env, NULL, NULL, &published, e);
		for (size_t i = 0; r == 0 && i < p->n; i++) {
			struct host_port *c = &p->chosen[i];

			if (c->fd < 0 ||
			    !port_is_published(&published, c->spec->proto, c->host_port))
				continue;
			r = allocate_next_host_port(c, e);
			any = true;
		}
	}

	return r == 0 && any ? err_msg(e, EADDRINUSE, "publish: no port of the host is free") : r;
}

int host_ports_allocate(const struct host_paths *env, const struct port_spec *specs, size_t n,
			struct host_ports *ret, struct err *e)
{
	AUTO(host_ports_release) struct host_ports p = { 0 };
	size_t total = 0;
	int r;

	for (size_t i = 0; i < n; i++)
		total += specs[i].last - specs[i].port + 1u;
	p.chosen = xcalloc(total, sizeof(*p.chosen));
	for (size_t i = 0; i < n; i++) {
		for (uint32_t k = 0; k <= (uint32_t)(specs[i].last - specs[i].port); k++)
			p.chosen[p.n++] = (struct host_port){
				.spec = &specs[i],
				.port = (uint16_t)(specs[i].port + k),
				.host_port = port_spec_needs_host_port(&specs[i])
						     ? 0
						     : (uint16_t)(specs[i].host_port + k),
				.fd = -1,
			};
	}
	r = allocate_host_ports(env, &p, e);
	if (r < 0)
		return r;
	p.mappings = json_array();
	for (size_t i = 0; i < p.n; i++)
		port_spec_append_mapping(p.chosen[i].spec, p.chosen[i].host_port, p.chosen[i].port,
					 p.mappings);
	*ret = p;
	p = (struct host_ports){ 0 };

	return 0;
}

/* ---- conflicts with host processes ----------------------------------------- */

struct port_search {
	const struct host_ports *p;
	const struct publish *all;
	struct err found;
};

/* Whether the socket @inode is one of ours that holds an allocated port. */
static bool is_port_reservation_socket(const struct host_ports *p, uint32_t inode)
{
	struct stat st;

	for (size_t i = 0; i < p->n; i++)
		if (p->chosen[i].fd >= 0 && fstat(p->chosen[i].fd, &st) == 0 && st.st_ino == inode)
			return true;

	return false;
}

static bool has_ipv6_wildcard(const struct publish *all, struct publish_port port)
{
	port.host_ip = (struct ip_addr){ .family = AF_INET6 };

	return bsearch(&port, all->ports, all->n_ports, sizeof(port),
		       portmappings_compare_host_side);
}

static bool note_conflicting_listener(const struct publish_port *port, const struct listener *l,
				      void *data)
{
	struct port_search *s = data;
	char who[SOCKET_OWNER_STRLEN];

	if (l->proxy_pid || l->is_local || *s->found.msg ||
	    is_port_reservation_socket(s->p, l->inode))
		return false;
	/* Earlier releases accept such a mapping, so only portmap warns of it. */
	if (l->is_mapped && !has_ipv6_wildcard(s->all, *port))
		return false;
	/* The DNS server for containers listens on an address of its own, which is not affected. */
	if (!socket_owner_is_program(socket_owner_describe(l->inode, who), "heddle-names"))
		(void)err_msg(&s->found, EADDRINUSE,
			      "publish: %s" PHRASE_LISTENS_ON
			      "%s port %u of this host, and would get no more connections: choose "
			      "another port of the host, or use --force",
			      who, portmappings_proto_name(port->proto), port->host_port);

	return true;
}

int host_ports_check_listeners(const struct host_ports *p, struct err *e)
{
	const struct jnode list = jn_root(p->mappings);
	const struct ip_addr every = { 0 };
	AUTO_FREE struct publish_port *ports = NULL;
	AUTO(nl_closep) struct nl *nl = NULL;
	struct publish all = { 0 };
	struct port_search search = { .p = p, .all = &all };
	char text[IP_STRLEN];
	int r = portmappings_parse(&list, &every, &ports, &all.n_ports, e);

	all.ports = ports;
	for (size_t i = 0; r == 0 && i < all.n_ports; i++) {
		const struct ip_addr *ip = &ports[i].host_ip;

		if (ip_is_set(ip) && !ip_is_unspecified(ip) && !ip_is_loopback(ip) &&
		    (nl || nl_open(NETLINK_ROUTE, &nl, NULL) == 0) &&
		    route_is_local_address(nl, ip, NULL) == 0)
			notice_warn("publish: this host has no address %s: port %u is unreachable "
				    "until "
				    "it does",
				    ip_str(ip, text), ports[i].host_port);
	}
	if (r == 0 && all.n_ports > 0)
		r = for_each_shadowed_listener(&all, note_conflicting_listener, &search, e);
	if (r < 0 || !*search.found.msg)
		return r;
	if (e)
		*e = search.found;

	return -EADDRINUSE;
}
