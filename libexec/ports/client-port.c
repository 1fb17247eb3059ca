/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * client-port - let a container see the port of its UDP client; see ports.h
 *
 * TFTP and STUN need that.  If the relay bound that port, any client could keep a program of the host from binding it.
 * So the kernel chooses the socket's port, and a conntrack entry translates it.
 *
 * The entry and the flow end independently.  Without the entry, a rule of client-address.c refuses the next datagram,
 * and the worker opens a new flow for it.  Without the flow, the entry expires, unless a new flow needs one of its
 * tuples first.  So neither the end of a flow nor a new relay needs a message.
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
	uint16_t socket_port; /* of the new flow */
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

/* Delete the entries of closed flows that are in the way of @orig.  Return: whether there were any. */
static bool delete_leftovers(struct nl *nl, const struct flow_id *id,
			     const struct conntrack_tuple *orig, uint16_t client_port)
{
	struct leftover_search search = { .id = id, .socket_port = orig->sport };
	struct conntrack_tuple tuples[] = { *orig, conntrack_invert_tuple(orig) };

	tuples[1].dport = client_port;
	for (size_t i = 0; i < ARRAY_SIZE(tuples); i++) {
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
	struct conntrack_tuple orig = { .proto = IPPROTO_UDP };
	union address local = {};
	int r;

	if (rules->lacks_ctnetlink || port == 0 || !has_priority(fd, RULESET_RELAY_AS_CLIENT) ||
	    getsockname(fd, &local.any, &(socklen_t){ sizeof(local) }) < 0)
		return;
	orig.src = ip_from_sockaddr(&local, &orig.sport);
	orig.dst = ip_from_sockaddr(&id->container_addr, &orig.dport);
	r = conntrack_add_with_source_port(rules->nft, &orig, port, RULESET_RELAY_CT_MARK);
	if (r == -EEXIST && delete_leftovers(rules->nft, id, &orig, port))
		r = conntrack_add_with_source_port(rules->nft, &orig, port, RULESET_RELAY_CT_MARK);
	if (r == 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority));
	/* The kernel would run modprobe for each flow. */
	rules->lacks_ctnetlink = r == -EINVAL || r == -EOPNOTSUPP;
}

bool client_port_is_shown(int fd)
{
	return has_priority(fd, RULESET_RELAY_CLIENT_PORT);
}
