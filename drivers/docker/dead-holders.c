/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dead-holders - see dead-holders.h */
#include "drivers/docker/dead-holders.h"

#include <string.h>

#include "drivers/docker/driver.h"
#include "drivers/docker/endpoint-teardown.h"
#include "drivers/docker/sandbox.h"
#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/endpoint-record.h"

/* ---- addresses ------------------------------------------------------------ */

static bool has_address(const struct docker_endpoint *record, const struct ip_addr *ip)
{
	return ip_is_set(ip) &&
	       (ip_equal(ip, &record->ipv4.addr) || ip_equal(ip, &record->ipv6.addr));
}

/*
 * Up to Docker 27, a starting container has joined before its sandbox exists.  But dockerd gives no address to two endpoints
 * of one of its networks, although two of those may refer to one network of heddle's.
 */
static bool is_dead_address_holder(const struct docker_endpoint *other,
				   const struct docker_endpoint *record)
{
	if (strcmp(other->docker_network_id, record->docker_network_id) != 0)
		return false;
	if (!has_address(record, &other->ipv4.addr) && !has_address(record, &other->ipv6.addr))
		return false;

	return *other->sandbox_key && sandbox_is_gone(other->sandbox_key);
}

static bool has_result_with_address_of(const struct cache_entry *entry,
				       const struct docker_endpoint *record)
{
	struct ip_net address;

	JSON_EACH(item, json_object_get(entry->result, "ips"))
		if (ip_net_parse(json_text(item, "address"), &address) == 0 &&
		    has_address(record, &address.addr))
			return true;

	return false;
}

/* Whether the driver has attached it: the ADD's interface is named after the endpoint. */
static bool is_docker_endpoint(const struct cache_entry *entry)
{
	AUTO_FREE char *ifname = xasprintf(DOCKER_ENDPOINT_IFNAME, entry->container_id);

	return cache_entry_is_engine_owned(entry) && strcmp(entry->ifname, ifname) == 0;
}

/* A reboot removes the records.  It also frees the leases, but only on a host with a machine ID. */
static void free_addresses_of_earlier_boot(const struct driver *d,
					   const struct docker_endpoint *record)
{
	AUTO(cache_clear) struct cache cache = { 0 };

	if (cache_load_attachments(d->host_conf, record->network, NULL, &cache, NULL) < 0)
		return;
	for (size_t i = 0; i < cache.count; i++) {
		const struct cache_entry *entry = &cache.entries[i];

		if (has_result_with_address_of(entry, record) && is_docker_endpoint(entry) &&
		    cache_entry_has_earlier_boot_id(entry))
			endpoint_delete_abandoned(d, entry->container_id);
	}
}

void dead_holders_free_addresses(const struct driver *d, const struct docker_endpoint *record)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };

	docker_endpoint_list_load(&all);
	for (size_t i = 0; i < all.count; i++)
		if (is_dead_address_holder(all.items[i], record))
			endpoint_delete_abandoned(d, all.items[i]->id);
	free_addresses_of_earlier_boot(d, record);
}

/* ---- ports ---------------------------------------------------------------- */

/* A container outlives its SandboxKey in a live restore into a new mount namespace. */
static bool has_init_process(const struct docker_endpoint *record, const struct cache_entry *entry)
{
	AUTO_FD int netns = sandbox_open_netns_of_init(record->sandbox_key);

	return netns >= 0 && cache_entry_may_match_netns(entry, netns);
}

/* Nothing shows that dockerd has dropped this endpoint, so only a sandbox that has existed counts as gone. */
static bool is_dead_port_holder(const struct driver *d, const struct docker_endpoint *record)
{
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };

	if (record->port_allocator == DOCKER_PORTS_NONE || !sandbox_is_gone(record->sandbox_key))
		return false;
	if (cache_load_attachment(d->host_conf, record->network, record->id, record->ifname_at_add,
				  &entry, NULL) <= 0)
		return false;

	return strcmp(entry.netns_path, record->sandbox_key) == 0 &&
	       !has_init_process(record, &entry);
}

void dead_holders_free_ports(const struct driver *d)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };

	docker_endpoint_list_load(&all);
	for (size_t i = 0; i < all.count; i++)
		if (is_dead_port_holder(d, all.items[i]))
			endpoint_delete_abandoned(d, all.items[i]->id);
}
