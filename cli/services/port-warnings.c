/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-warnings - see port-warnings.h */
#include "cli/services/port-warnings.h"

#include <ifaddrs.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "host/base/service-port.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/ip-protocol.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/firewall/ports/unprivileged-listener.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"

#define SESSION_MS	7000 /* WireGuard repeats a handshake after 5 s */
#define SESSION_POLL_US 100000

/* Whether the service's @port is one of @requested, in which netd may have had to choose the number. */
static bool is_requested(const json_t *port, const json_t *requested)
{
	JSON_EACH(other, requested) {
		const bool has_number = (uint16_t)json_int(other, "publishedPort") != 0;
		const char *key = has_number ? "publishedPort" : "targetPort";

		if (json_text_is(other, "protocol", json_text(port, "protocol")) &&
		    (uint16_t)json_int(other, key) == (uint16_t)json_int(port, key) &&
		    (has_number || json_flag(port, "chosen")))
			return true;
	}

	return false;
}

/* ---- address families ------------------------------------------------------ */

/* @text: an address or a CIDR */
static uint8_t get_family(const char *text)
{
	return strchr(text, ':') ? AF_INET6 : AF_INET;
}

/* A @network that is not known is taken to have both. */
static bool has_family(const json_t *network, uint8_t family)
{
	const json_t *subnets = json_object_get(network, "subnets");

	JSON_EACH(subnet, subnets)
		if (get_family(json_text(subnet, "subnet")) == family)
			return true;

	return json_array_size(subnets) == 0;
}

/* ---- other users of a port ------------------------------------------------- */

/* A service's port, once for each address of this host at which it is published. */
struct local_ports {
	struct port_mapping *items;
	size_t count, capacity;
};

static void add_local_port(struct local_ports *list, const json_t *network, const json_t *port,
			   struct ip_addr address)
{
	if (!has_family(network, address.family) || !service_port_covers_address(port, &address))
		return;
	list->items = array_grow(list->items, list->count, &list->capacity, sizeof(*list->items));
	list->items[list->count++] = (struct port_mapping){
		.proto = ip_protocol_find_number(json_text(port, "protocol")),
		.host_port = (uint16_t)json_int(port, "publishedPort"),
		.host_ip = address,
	};
}

/* @addresses: this host's.  An unspecified address in the result stands for all of its family. */
static struct local_ports list_local_ports(const json_t *network, const json_t *port,
					   const struct ifaddrs *addresses)
{
	struct local_ports list = { 0 };
	struct ip_addr ip;

	add_local_port(&list, network, port, (struct ip_addr){ .family = AF_INET });
	add_local_port(&list, network, port, (struct ip_addr){ .family = AF_INET6 });
	/* No interface lists 127.0.0.2. */
	if (ip_parse(json_text(port, "hostIP"), &ip) == 0 && ip_is_loopback(&ip))
		add_local_port(&list, network, port, ip);
	if (list.count > 0)
		return list;
	for (const struct ifaddrs *a = addresses; a; a = a->ifa_next) {
		ip = (struct ip_addr){ .family = a->ifa_addr ? (uint8_t)a->ifa_addr->sa_family
							     : 0 };
		if (ip.family == AF_INET)
			memcpy(ip.bytes, &((struct sockaddr_in *)a->ifa_addr)->sin_addr, 4);
		else if (ip.family == AF_INET6)
			memcpy(ip.bytes, &((struct sockaddr_in6 *)a->ifa_addr)->sin6_addr, 16);
		else
			continue;
		add_local_port(&list, network, port, ip);
	}

	return list;
}

/* What becomes of another user's port, from the least to the most that the service loses. */
enum port_outcome { PORT_IS_FREE, PORT_GOES_TO_SERVICE, PORT_KEPT_AT_LOOPBACK, PORT_KEPT };

struct port_user {
	enum port_outcome outcome;
	char description[SOCKET_OWNER_STRLEN];
};

/* Find a container on one of heddle's networks that publishes @port.  It need not have a socket. */
static void find_container(struct nl *nft, const struct port_mapping *port, struct port_user *user)
{
	const bool is_v4 = port->host_ip.family == AF_INET;
	const struct nft_set *any = is_v4 ? &ruleset_port4 : &ruleset_port6;
	const struct nft_set *one = is_v4 ? &ruleset_hostport4 : &ruleset_hostport6;
	const struct nft_value any_key = nft_build_key(any, port->proto, port->host_port);
	const struct nft_value one_key =
		nft_build_key(one, &port->host_ip, port->proto, port->host_port);
	struct nft_elem elem;

	if (nft_get_elem(nft, any, &any_key, &elem, NULL) <= 0 &&
	    nft_get_elem(nft, one, &one_key, &elem, NULL) <= 0)
		return;
	user->outcome = PORT_KEPT;
	snprintf(user->description, sizeof(user->description), "container %s",
		 owner_tag_description(elem.comment));
}

/* Keep in @data, a struct port_user, the listener to which the service loses most. */
static bool note_listener(const struct port_mapping *, const struct listener *l, void *data)
{
	enum port_outcome outcome = l->is_loopback ? PORT_KEPT_AT_LOOPBACK : PORT_KEPT;
	struct port_user *user = data;

	if (listener_is_unprivileged(l))
		outcome = PORT_GOES_TO_SERVICE;
	if (outcome <= user->outcome)
		return false;
	user->outcome = outcome;
	if (l->engine_proxy_pid)
		(void)port_proxy_describe_container(l->engine_proxy_pid, "", user->description);
	else
		(void)socket_owner_describe(l->inode, user->description);

	return outcome == PORT_KEPT;
}

/* @nft: may be NULL */
static void warn_of_other_user(struct nl *nft, const char *service, const struct local_ports *ports)
{
	const struct publish publish = { .ports = ports->items, .n_ports = ports->count };
	const char *protocol = ip_protocol_find_name(ports->items[0].proto);
	const unsigned int number = ports->items[0].host_port;
	struct port_user user = { .outcome = PORT_IS_FREE };

	for (size_t i = 0; nft && i < ports->count; i++)
		find_container(nft, &ports->items[i], &user);
	if (user.outcome == PORT_IS_FREE)
		(void)for_each_shadowed_listener(&publish, note_listener, &user, NULL);

	if (user.outcome == PORT_GOES_TO_SERVICE)
		notice_advise(xasprintf("service %s takes the clients of %s port %u on this host "
					"from %s, which belongs to an ordinary user",
					service, protocol, number, user.description),
			      ": ", "if that program needs them, publish another port");
	else if (user.outcome != PORT_IS_FREE)
		notice_advise(xasprintf("%s keeps %s port %u %s, so clients there do not reach "
					"service %s",
					user.description, protocol, number,
					user.outcome == PORT_KEPT
						? "on this host"
						: "at this host's loopback address",
					service),
			      ": ", "stop it, or publish another port");
}

void port_warnings_print(const json_t *service, const json_t *network, const json_t *requested)
{
	AUTO(nl_closep) struct nl *nft = NULL;
	struct ifaddrs *addresses = NULL;

	if (json_array_size(requested) == 0)
		return;
	/* The service exists by now, so whatever cannot be examined only lacks its warning. */
	(void)nl_open(NETLINK_NETFILTER, &nft, NULL);
	(void)getifaddrs(&addresses);
	JSON_EACH(port, json_object_get(service, "ports")) {
		struct local_ports local;

		if (!is_requested(port, requested))
			continue;
		local = list_local_ports(network, port, addresses);
		if (local.count > 0)
			warn_of_other_user(nft, json_text(service, "name"), &local);
		free(local.items);
	}
	if (addresses)
		freeifaddrs(addresses);
}

/* Whether a session may still come.  The list is absent until netd has set up the new port. */
static bool has_pending_port_fault(const json_t *tunnels)
{
	const json_t *faults = json_object_get(tunnels, "portFaults");

	JSON_EACH(fault, faults)
		if (json_flag(fault, "pending"))
			return true;

	return !faults;
}

void port_warnings_print_limits(const struct host_conf *host_conf, const json_t *service)
{
	const int64_t deadline_ms = clock_ms() + SESSION_MS;
	AUTO_JSON json_t *tunnels = NULL;

	if (*json_text(service, "meshLimit"))
		notice_warn("%s", json_text(service, "meshLimit"));
	if (!json_flag(service, "encryptedPorts"))
		return;
	while (netd_request_send(host_conf, "tunnel.list", json_object(), NETD_REQUEST_MS, &tunnels,
				 NULL) >= 0 &&
	       has_pending_port_fault(tunnels) && clock_ms() < deadline_ms) {
		json_decref(MOVE_PTR(tunnels));
		usleep(SESSION_POLL_US);
	}
	JSON_EACH(fault, json_object_get(tunnels, "portFaults"))
		notice_warn_text(json_text(fault, "message"), json_text(fault, "advice"));
}
