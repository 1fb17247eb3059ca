/* SPDX-License-Identifier: GPL-2.0-or-later */
/* spare-claim - see spare-claim.h */
#include "drivers/docker/spare-claim.h"

#include <linux/netlink.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/engine-bridges.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/sandbox-state.h"
#include "lib/kernel/addr.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"

#define COUNT_LOCK "docker-spare-count"
#define CLAIM_LOCK "docker-spare-%s" /* with the endpoint's ID */

constexpr int LOCK_MS = 10000;
/* A Linux bridge has at most 1023 ports, so a shorter prefix is never the limit. */
constexpr int MIN_PREFIX_LEN = 22;

/* Return: the number of containers that the subnet of @bridge holds; 0 if that is no limit, or is unknown. */
static size_t get_capacity(struct nl *nl, int bridge)
{
	AUTO(addr_list_clear) struct addr_list addrs = {};

	if (addr_list_all(nl, bridge, &addrs, nullptr) < 0)
		return 0;
	for (size_t i = 0; i < addrs.count; i++) {
		const struct ip_net *net = &addrs.list[i].net;

		/* All but the subnet's own address, the gateway and the broadcast address. */
		if (net->addr.family == AF_INET && net->len >= MIN_PREFIX_LEN && net->len <= 30)
			return (1U << (32 - net->len)) - 3;
	}

	return 0;
}

/* They include those of Swarm's containers. */
static size_t count_ports(struct nl *nl, int bridge)
{
	AUTO(link_list_clear) struct link_list links = {};
	size_t n = 0;

	if (link_list_all(nl, &links, nullptr) < 0)
		return 0;
	for (size_t i = 0; i < links.count; i++)
		n += links.list[i].master == bridge;

	return n;
}

/* A container that has started without a spare has its gateway on another network. */
static bool has_or_awaits_spare(const char *sandbox)
{
	AUTO(sandbox_state_clear) struct sandbox_state state = sandbox_state_load(sandbox);

	return state.spare.ifindex > 0 || state.init_pid == 0;
}

/* Return: the number of containers with the endpoints @ids that have, await or claim a spare. */
static size_t count_spares(const struct strlist *ids)
{
	AUTO_JSON json_t *containers = json_object();

	for (size_t i = 0; i < ids->count; i++) {
		AUTO_FREE char *claim = xasprintf(CLAIM_LOCK, ids->items[i]);
		/* Read before the record, since a claim ends when that is saved. */
		const bool is_claimed = lock_is_held(claim);
		AUTO(docker_endpoint_freep)
		struct docker_endpoint *record = docker_endpoint_load(ids->items[i]);

		if (record && docker_endpoint_expects_spare(record) &&
		    has_or_awaits_spare(record->sandbox_key))
			json_object_set_new(containers, record->sandbox_key, json_true());
		else if (is_claimed)
			json_object_set_new(containers, ids->items[i], json_true());
	}

	return json_object_size(containers);
}

bool spare_claim_address(const char *id, int *fd)
{
	AUTO_FREE char *claim = xasprintf(CLAIM_LOCK, id);
	AUTO(strlist_clear) struct strlist ids = {};
	AUTO(nl_closep) struct nl *nl = nullptr;
	AUTO_FD int lock = -1;
	size_t capacity = 0;
	struct link bridge;

	if (nl_open(NETLINK_ROUTE, &nl, nullptr) == 0 &&
	    link_get(nl, DOCKER_GWBRIDGE, &bridge, nullptr) == 0)
		capacity = get_capacity(nl, bridge.index);
	if (capacity == 0)
		return true;
	if (count_ports(nl, bridge.index) >= capacity)
		return false;
	lock = lock_acquire(COUNT_LOCK, LOCK_MS);
	docker_endpoint_list_ids(&ids);
	/* @id is among them.  Most hosts have fewer endpoints than addresses, and read no record. */
	if (lock >= 0 && ids.count > capacity && count_spares(&ids) >= capacity)
		return false;
	*fd = lock_acquire(claim, 0);

	return true;
}
