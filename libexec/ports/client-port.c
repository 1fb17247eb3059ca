/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * client-port - let a container see the port of its UDP client; see ports.h
 *
 * TFTP and STUN need that.  If the relay bound that port, any client could keep a program of the host from binding it.
 * So the kernel chooses the socket's port, and a conntrack entry translates it.
 *
 * Without the entry, a rule of client-address.c refuses the flow's next datagram, and the worker opens a new flow for it.
 * Without the flow, the entry would misdirect all that the container sends from that port to the client, and each such
 * datagram would renew it.  So it is deleted when its flow is closed, or after a crash when a new flow needs a tuple.
 */
#include <errno.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/firewall/conntrack/conntrack.h"
#include "lib/firewall/ruleset/ruleset.h"
#include "lib/kernel/nl.h"
#include "libexec/ports/ports.h"

struct leftover_search {
	const struct flow_id *id;
	uint16_t socket_port; /* of the new flow, or 0 */
	struct conntrack_delete_queue to_delete;
};

static bool has_priority(int fd, int priority)
{
	int now;

	return getsockopt(fd, SOL_SOCKET, SO_PRIORITY, &now, &(socklen_t){ sizeof(now) }) == 0 &&
	       now == priority;
}

/* @port: one that the kernel has once chosen for the relay. */
static bool is_port_free(const union address *client, uint16_t port)
{
	AUTO_FD int fd = socket(client->any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	return fd >= 0 && client_address_bind(fd, client, port) == 0;
}

static int queue_if_leftover(const struct nlmsghdr *nlh, void *data)
{
	struct leftover_search *search = data;
	struct conntrack_entry entry;

	conntrack_parse_entry(nlh, &entry);
	if ((entry.mark & RULESET_RELAY_CT_MARK) == RULESET_RELAY_CT_MARK &&
	    (entry.orig.sport == search->socket_port ||
	     is_port_free(&search->id->client, entry.orig.sport)))
		conntrack_queue_delete(&search->to_delete, &entry);

	return 0;
}

/* The flow as the container sees it. */
static struct conntrack_tuple make_seen_tuple(const struct flow_id *id)
{
	struct conntrack_tuple seen = { .proto = IPPROTO_UDP };

	seen.src = ip_from_sockaddr(&id->client, &seen.sport);
	seen.dst = ip_from_sockaddr(&id->container_addr, &seen.dport);

	return seen;
}

/*
 * Delete the entries of closed flows that have the replies of @id, or the @socket_port of its new socket, unless that
 * is 0.  Return: whether there were any.
 */
static bool delete_leftovers(struct nl *nl, const struct flow_id *id, uint16_t socket_port)
{
	const struct conntrack_tuple seen = make_seen_tuple(id);
	struct leftover_search search = { .id = id, .socket_port = socket_port };
	struct conntrack_tuple tuples[] = { conntrack_invert_tuple(&seen), seen };

	tuples[1].sport = socket_port;
	for (size_t i = 0; i < (socket_port ? ARRAY_SIZE(tuples) : 1); i++) {
		conntrack_put_lookup(nl, &tuples[i]);
		(void)nl_query(nl, queue_if_leftover, &search, nullptr);
	}

	return search.to_delete.count > 0 &&
	       conntrack_delete_queued(nl, &search.to_delete, nullptr) == 0;
}

void client_port_show(struct rules *rules, int fd, const struct flow_id *id)
{
	const int priority = RULESET_RELAY_CLIENT_PORT;
	const uint16_t port = ntohs(id->client.ip4.sin_port);
	struct conntrack_tuple orig = make_seen_tuple(id);
	union address local = {};
	int r;

	if (rules->lacks_ctnetlink || port == 0 || !has_priority(fd, RULESET_RELAY_AS_CLIENT) ||
	    getsockname(fd, &local.any, &(socklen_t){ sizeof(local) }) < 0)
		return;
	orig.sport = ntohs(local.ip4.sin_port);
	r = conntrack_add_with_source_port(rules->nft, &orig, port, RULESET_RELAY_CT_MARK);
	if (r == -EEXIST && delete_leftovers(rules->nft, id, orig.sport))
		r = conntrack_add_with_source_port(rules->nft, &orig, port, RULESET_RELAY_CT_MARK);
	if (r == 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
	/* The kernel would run modprobe for each flow. */
	rules->lacks_ctnetlink = r == -EINVAL || r == -EOPNOTSUPP;
}

void client_port_release(struct nl *nl, const struct flow_id *id)
{
	(void)delete_leftovers(nl, id, 0);
}

bool client_port_is_shown(int fd)
{
	return has_priority(fd, RULESET_RELAY_CLIENT_PORT);
}
