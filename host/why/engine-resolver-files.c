/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-resolver-files - see engine-resolver-files.h */
#include "host/why/engine-resolver-files.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/socket.h>

#include "host/why/confined-file-read.h"
#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/docker-dns/docker-dns.h"
#include "lib/docker-dns/inherited-dns.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"
#include "lib/kernel/route.h"
#include "lib/network/network.h"

#define MAX_BYTES	(1 << 20)
#define READ_TIMEOUT_MS 5000

/* Call it inside confined_run_in_child().  Return: owned by the caller, or NULL. */
static char *read_container_file(int netns, const char *path)
{
	AUTO_FD int root = confined_open_container_root(netns, 0);

	return root < 0 ? NULL : confined_read_container_file(root, path, MAX_BYTES);
}

/* ---- Docker's name servers --------------------------------------------------- */

/* Return: a copy of what follows @label in its line of @text; "" if there is no such line. */
static char *copy_comment(const char *text, const char *label)
{
	const char *at = strstr(text, label);

	at = at ? at + strlen(label) : "";

	return xstrndup(at, strcspn(at, "\n"));
}

static size_t read_host_servers(const char *path, struct ip_addr ret[CONFINED_SERVERS])
{
	AUTO_FD int root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	AUTO_FREE char *text = confined_read_container_file(root, path, MAX_BYTES);

	return text ? confined_parse_nameservers(text, ret) : 0;
}

/*
 *	# Based on host file: '/etc/resolv.conf' (internal resolver)
 *	# ExtServers: [host(192.168.1.1) 192.168.1.2]
 *	# Overrides: [nameservers]		only with --dns
 */
static void find_stale_server(const void *netns, void *ret)
{
	AUTO_FREE char *text = read_container_file(*(const int *)netns, HOST_RESOLV_CONF);
	AUTO_FREE char *source = copy_comment(text ?: "", "# Based on host file: ");
	AUTO_FREE char *servers = copy_comment(text ?: "", "# ExtServers: ");
	AUTO_FREE char *overrides = copy_comment(text ?: "", "# Overrides: ");
	struct ip_addr host_servers[2 * CONFINED_SERVERS], first = { 0 }, ip;
	size_t n = read_host_servers(HOST_RESOLV_CONF, host_servers);
	char *rest = servers, *word;

	if (n == 0 || strstr(overrides, "nameservers") ||
	    (!strstr(source, "'" HOST_RESOLV_CONF "'") &&
	     !strstr(source, "'" RESOLVED_UPLINK_CONF "'")))
		return;
	/* dockerd reads this file instead if the host's lists only systemd-resolved. */
	if (strstr(source, RESOLVED_UPLINK_CONF))
		n += read_host_servers(RESOLVED_UPLINK_CONF, host_servers + n);
	while ((word = strsep(&rest, " []()%"))) {
		if (ip_parse(word, &ip) < 0)
			continue;
		for (size_t i = 0; i < n; i++)
			if (ip_equal(&ip, &host_servers[i]))
				return;
		if (!ip_is_set(&first))
			first = ip;
	}
	*(struct ip_addr *)ret = first;
}

static bool read_address_in_child(void (*fill)(const void *netns, void *ret), int netns,
				  struct ip_addr *ret)
{
	struct ip_addr ip = { 0 };

	if (confined_run_in_child(fill, &netns, &ip, sizeof(ip), READ_TIMEOUT_MS) < 0 ||
	    !ip_is_set(&ip))
		return false;
	*ret = ip;

	return true;
}

bool docker_find_stale_dns_server(const char *sandbox, int netns, struct ip_addr *ret)
{
	struct ip_addr inherited;

	/* In these cases heddle-names forwards, which follows the host. */
	if (*sandbox && (docker_dns_get_mode(sandbox) != DOCKER_DNS_UNCHANGED ||
			 inherited_dns_find_path(sandbox, &inherited) == INHERITED_DNS_REDIRECTED))
		return false;

	return read_address_in_child(find_stale_server, netns, ret);
}

/* ---- Podman's name for the host ------------------------------------------------ */

static void find_host_address(const void *netns, void *ret)
{
	AUTO_FREE char *text = read_container_file(*(const int *)netns, "/etc/hosts");

	*(struct ip_addr *)ret = confined_parse_hosts_entry(text, PODMAN_HOST_NAME);
}

bool podman_read_host_address(int netns, struct ip_addr *ret)
{
	return read_address_in_child(find_host_address, netns, ret);
}

/* Connecting a UDP socket looks up the route, and sends nothing. */
static int look_up_route(void *ip, struct err *)
{
	struct sockaddr_storage to;
	const socklen_t len = ip_to_sockaddr(ip, 9, &to);
	AUTO_FD int fd = socket(to.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	return fd < 0 || connect(fd, (struct sockaddr *)&to, len) < 0 ? -errno : 0;
}

const char *podman_describe_host_address_problem(int netns, const struct ip_addr *ip)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct ip_addr copy = *ip;

	/* Rootless Podman writes a link-local address, which pasta translates. */
	if (ip_is_link_local(ip))
		return NULL;
	if (netns_run_inside(netns, look_up_route, &copy, NULL) == -ENETUNREACH)
		return "has no route in the container";
	if (nl_open(NETLINK_ROUTE, &nl, NULL) == 0 && route_is_local_address(nl, ip, NULL) == 0)
		return "is not an address of this host now";

	return NULL;
}

const struct ip_addr *podman_find_host_gateway(const struct network *net)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	const struct ip_addr *found = NULL;

	if (!net || !network_is_bridge(net) || nl_open(NETLINK_ROUTE, &nl, NULL) < 0)
		return NULL;
	for (size_t i = 0; i < net->n_subnets; i++) {
		const struct ip_addr *gateway = &net->subnets[i].gateway;

		if (ip_is_set(gateway) && route_is_local_address(nl, gateway, NULL) > 0 &&
		    (!found || gateway->family == AF_INET))
			found = gateway;
	}

	return found;
}
