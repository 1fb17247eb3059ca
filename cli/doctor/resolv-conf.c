/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * resolv-conf - whether a container's resolv.conf names a server that responds; see container-sample.h
 *
 * Only heddle's server and Docker's resolver are queried, for a name that they answer themselves, so
 * that no query leaves the host; and the gateway, where it may stand for Docker's resolver.  Any other
 * server counts as working.
 *
 * Source: resolv.conf(5).
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/doctor/container-sample.h"
#include "cli/doctor/doctor.h"
#include "host/why/confined-file-read.h"
#include "host/why/dns-query.h"
#include "host/why/dns.h"
#include "host/why/other-networks.h"
#include "host/why/target-listeners.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker-dns/docker-dns.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/proc-walk.h"
#include "lib/names/dns-wire.h"
#include "lib/names/zone-file.h"

#define MAX_BYTES	65536
#define READ_TIMEOUT_MS 5000
#define SHORT_ID_LEN	12

struct resolv_conf {
	size_t n_servers;
	bool was_read;
	struct ip_addr servers[CONFINED_SERVERS];
};

/* ---- reading, in the child process ----------------------------------------- */

static void read_resolv_conf_servers(const char *root_path, const char *path,
				     struct resolv_conf *ret)
{
	AUTO_FD int root = open(root_path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	AUTO_FREE char *text = confined_read_container_file(root, path, MAX_BYTES);

	ret->was_read = text;
	ret->n_servers = text ? confined_parse_nameservers(text, ret->servers) : 0;
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* One pass over /proc for all containers.  Processes with the host's root are not the container's. */
static void read_resolv_confs_via_proc(const struct sample *s, struct resolv_conf *ret)
{
	struct stat namespaces[ARRAY_SIZE(s->containers)] = { 0 }, own_root, st;
	AUTO_DIR DIR *proc = NULL;
	char path[64];

	if (stat("/", &own_root) == 0)
		proc = opendir("/proc");
	for (size_t i = 0; i < s->count; i++)
		(void)fstat(s->containers[i].netns, &namespaces[i]);
	for (pid_t pid; (pid = proc_next_pid(proc));) {
		size_t i = 0;

		snprintf(path, sizeof(path), "/proc/%d/ns/net", pid);
		if (stat(path, &st) < 0)
			continue;
		while (i < s->count && !is_same_file(&st, &namespaces[i]))
			i++;
		snprintf(path, sizeof(path), "/proc/%d/root", pid);
		if (i < s->count && !ret[i].was_read && stat(path, &st) == 0 &&
		    !is_same_file(&st, &own_root))
			read_resolv_conf_servers(path, HOST_RESOLV_CONF, &ret[i]);
	}
}

static void read_container_resolv_confs(const void *sample, void *confs)
{
	const struct sample *s = sample;
	struct resolv_conf *ret = confs;

	read_resolv_confs_via_proc(s, ret);
	/* A namespace of ip-netns(8) has its file on the host. */
	for (size_t i = 0; i < s->count; i++) {
		const char *netns_path =
			strstr(s->containers[i].endpoints[0]->netns_path, NAMED_NETNS_DIR "/");
		AUTO_FREE char *path = NULL;

		if (ret[i].was_read || !netns_path)
			continue;
		path = xasprintf(NETNS_ETC_DIR "/%s/resolv.conf",
				 netns_path + strlen(NAMED_NETNS_DIR "/"));
		read_resolv_conf_servers("/", path, &ret[i]);
	}
}

/* @ret: s->count of them, all zero.  Return: 0, -ETIMEDOUT or the errno of pipe() and fork(). */
static int read_resolv_confs_in_child(const struct sample *s, struct resolv_conf *ret,
				      struct err *e)
{
	const int r = confined_run_in_child(read_container_resolv_confs, s, ret,
					    s->count * sizeof(*ret), READ_TIMEOUT_MS);

	static_assert(ARRAY_SIZE(s->containers) * sizeof(*ret) <= PIPE_BUF,
		      "the write is not atomic");
	if (r == -ETIMEDOUT)
		return err_msg(e, ETIMEDOUT,
			       "cannot read the containers' resolv.conf: the file system of one "
			       "does not respond");

	if (r < 0)
		return err_sys(e, -r, "start a process to read the containers' resolv.conf");
	return 0;
}

/* ---- the servers ------------------------------------------------------------- */

/* Return: the container's first name in heddle's DNS, owned by the caller; NULL: it has none. */
static char *find_container_dns_name(const struct inventory_endpoint *ep)
{
	AUTO(zone_clear) struct dns_zone names = { 0 };
	const struct zone_entry *entry = NULL;

	if (zone_read(zone_dir(), ep->network, &names, NULL) == 0 && names.n_entries > 0)
		entry = zone_find_entry(&names, NAMES_CONTAINER, inventory_get_engine_id(ep),
					&(size_t){ 0 });

	return entry && entry->names[0] ? xstrdup(entry->names[0]) : NULL;
}

static bool is_docker_resolver(const struct ip_addr *server)
{
	struct ip_addr resolver;

	return ip_parse(RESOLVER_ADDRESS, &resolver) == 0 && ip_equal(server, &resolver);
}

static bool dns_query_fails(const struct sample_container *c, const struct inventory_endpoint *ep,
			    const struct ip_addr *server, const char *name)
{
	const int r = why_query_dns_server(c->netns, server, name, inventory_get_ip(ep)->family);

	return r == -ETIMEDOUT || r == DNS_REFUSED || r == DNS_SERVFAIL;
}

/*
 * Return: true only if that was observed.
 * @dns_endpoint: the endpoint that has @name; both may be NULL.
 */
static bool is_dns_server_dead(const struct sample_container *c, const struct ip_addr *server,
			       const struct inventory_endpoint *dns_endpoint, const char *name)
{
	struct port_listeners ports;
	char id[SHORT_ID_LEN + 1];

	if (dns_is_server_address(server))
		return name && dns_query_fails(c, dns_endpoint, server, name);
	if (is_docker_resolver(server)) {
		/* Docker knows the short ID on all networks, also after a rename. */
		snprintf(id, sizeof(id), "%s", inventory_get_engine_id(c->endpoints[0]));
		return c->engine == SAMPLE_DOCKER &&
		       dns_query_fails(c, c->endpoints[0], server, id);
	}

	return ip_is_loopback(server) &&
	       why_find_listeners(c->netns, IPPROTO_UDP, 53, server, &ports, NULL) == 0 &&
	       !ports.has_match;
}

/* A node of kind or k3d moves Docker's resolver to its gateway's address, where the guard rejects its queries. */
static void check_moved_resolver(struct doctor *d, const struct sample_container *c,
				 const struct ip_addr *server)
{
	for (size_t i = 0; c->engine == SAMPLE_DOCKER && i < c->n_endpoints; i++) {
		const struct inventory_endpoint *ep = c->endpoints[i];
		const struct network *net = store_network_by_name(&d->store, ep->network);
		const struct network_subnet *subnet = net ? network_find_subnet(net, server) : NULL;
		enum docker_dns_mode mode;

		if (!subnet || !ip_equal(&subnet->gateway, server))
			continue;
		mode = docker_dns_get_mode(ep->netns_path);
		if ((mode == DOCKER_DNS_CLOSED || mode == DOCKER_DNS_OWN_SERVERS) &&
		    dns_query_fails(c, ep, server, "localhost"))
			doctor_report(d, CAUSE_RESOLVER_MOVED, ep->display_name,
				      cause_arg_ip(server));
	}
}

/*
 * Return: whether there was a finding.
 * @dns_endpoint: an endpoint with the DNS name @name; that may be NULL
 */
static bool check_container_nameservers(struct doctor *d, const struct sample_container *c,
					const struct resolv_conf *conf,
					const struct inventory_endpoint *dns_endpoint,
					const char *name)
{
	const struct ip_addr localhost = { .family = AF_INET, .bytes = { 127, 0, 0, 1 } };
	const struct ip_addr *first = &conf->servers[0];
	const struct inventory_endpoint *ep = c->endpoints[0];
	AUTO_FREE char *restart = why_format_restart_command(c->endpoints[0]);
	AUTO_FD int netns = -1;

	/* Without a server libc queries 127.0.0.1.  On networks without names that may be intended. */
	if (conf->n_servers == 0 && (!name || !is_dns_server_dead(c, &localhost, NULL, NULL)))
		return false;
	for (size_t i = 0; i < conf->n_servers; i++)
		if (!is_dns_server_dead(c, &conf->servers[i], dns_endpoint, name))
			return false;
	netns = netns_open(ep->netns_path, NULL);
	if (netns < 0)
		return false;
	/* Of the engines only Podman rewrites the file at a restart. */
	if (conf->n_servers == 0 && c->engine == SAMPLE_PODMAN)
		doctor_report(d, CAUSE_RESOLV_CONF_EMPTY, restart, ep->display_name);
	else if (conf->n_servers == 0)
		doctor_report(d, CAUSE_RESOLV_CONF_EMPTY,
			      "Create the container again, or add a nameserver line to that file.",
			      ep->display_name);
	else if (ip_is_loopback(first) && !is_docker_resolver(first))
		doctor_report(d, CAUSE_RESOLV_CONF_LOOPBACK, ep->display_name, cause_arg_ip(first));
	else if (dns_is_server_address(first)) /* on the host, so a restart changes nothing */
		doctor_report(d, CAUSE_RESOLV_CONF_UNREACHED, ep->display_name,
			      cause_arg_ip(first));
	else
		doctor_report(d, CAUSE_RESOLV_CONF_SILENT, restart, ep->display_name,
			      cause_arg_ip(first));

	return true;
}

/* Return: whether no name server responds. */
static bool check_container_dns(struct doctor *d, const struct sample_container *c,
				const struct resolv_conf *conf)
{
	const struct inventory_endpoint *dns_endpoint = NULL;
	AUTO_FREE char *name = NULL;
	bool is_dead;

	for (size_t i = 0; i < c->n_endpoints && !name; i++) {
		dns_endpoint = c->endpoints[i];
		name = find_container_dns_name(dns_endpoint);
	}
	is_dead = check_container_nameservers(d, c, conf, dns_endpoint, name);
	if (name) {
		own_dns_rules_check(d, c, dns_endpoint);
		check_moved_resolver(d, c, &conf->servers[0]);
	}

	return is_dead;
}

int resolv_conf_check(struct doctor *d, const struct sample *s, struct err *e)
{
	struct resolv_conf confs[ARRAY_SIZE(s->containers)] = { 0 };
	int r = 0;
	unsigned int findings = 0;

	if (s->count > 0)
		r = read_resolv_confs_in_child(s, confs, e);
	/* Each dead server costs a timeout, and more findings would most likely have the same cause. */
	for (size_t i = 0; r == 0 && i < s->count && findings < 3; i++)
		findings += confs[i].was_read &&
			    check_container_dns(d, &s->containers[i], &confs[i]);

	return r;
}
