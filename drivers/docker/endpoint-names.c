/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint-names - see endpoint-names.h */
#include "drivers/docker/endpoint-names.h"

#include <errno.h>

#include "host/attachments/result-cache.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/owner-tag.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-store.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "drivers/docker/driver.h"
#include "drivers/docker/network-order.h"

#define PING_MS 100 /* if dockerd is only busy, its files are read needlessly */

json_t *endpoint_names_filter_valid(const json_t *names)
{
	AUTO_JSON json_t *seen = json_object();
	json_t *list = json_array();

	JSON_EACH(name, names) {
		const char *text = json_string_value(name);

		if (!text || !dns_name_is_valid(text) || json_object_get(seen, text))
			continue;
		json_object_set_new(seen, text, json_true());
		json_array_append(list, name);
	}

	return list;
}

json_t *endpoint_names_list_given(const struct engine_container *container,
				  const struct engine_endpoint *endpoint)
{
	json_t *names = json_pack("[s]", container->name);

	json_array_extend(names, endpoint->aliases);

	return names;
}

/* Whether @entry has all names, which only those from dockerd's API may replace. */
static bool has_all_names(const struct zone_entry *entry)
{
	return entry->names_state == ZONE_NAMES_FINAL || entry->names_state == ZONE_NAMES_STORED;
}

/* As endpoint_names_write().  @names: NULL-terminated; NULL keeps the entry's names and container ID */
static int update_entry(const struct docker_endpoint *record, const char *container_id,
			const char **names, enum zone_names state, struct err *e)
{
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	struct zone_entry entry;
	struct owner owner;
	int r;

	owner_init_attachment_tags(&owner, record->network, record->id, record->ifname_at_add);
	r = zone_read_entry(zone_dir(), record->network, owner.tag, &zone, e);
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (zone.n_entries == 0 || (state != ZONE_NAMES_FINAL && has_all_names(&zone.entries[0])))
		return 0;
	entry = zone.entries[0];
	entry.names_state = state;
	if (names) {
		entry.names = names;
		entry.container_id = container_id; /* identical on all of its networks */
	}

	return zone_put_entry(zone_dir(), record->network, zone.domain, &entry, e);
}

int endpoint_names_write(const struct docker_endpoint *record, const char *container_id,
			 const json_t *names, enum zone_names state, struct err *e)
{
	AUTO_JSON json_t *valid = endpoint_names_filter_valid(names);
	AUTO_FREE const char **list = xcalloc(json_array_size(valid) + 1, sizeof(*list));

	JSON_EACH_AT(i, name, valid)
		list[i] = json_string_value(name);

	return update_entry(record, container_id, list, state, e);
}

/* ---- while dockerd starts -------------------------------------------------- */

static void set_names_state(const struct driver *d, const struct docker_endpoint *record,
			    enum zone_names state)
{
	AUTO_FD int lock = cache_lock_container(d->host_conf, record->id, NULL);

	if (lock >= 0)
		(void)update_entry(record, NULL, NULL, state, NULL);
}

/* Return: whether dockerd's files have the endpoint. */
static bool copy_stored_names(const struct driver *d, const struct docker_endpoint *record)
{
	AUTO(engine_container_freep)
	struct engine_container *container =
		dockerd_store_read_sandbox_container(record->sandbox_key);
	const struct engine_endpoint *endpoint =
		engine_endpoint_find_by_network_id(container, record->docker_network_id);
	AUTO_JSON json_t *names = NULL;
	AUTO_FD int lock = -1;

	if (!endpoint || !*container->id)
		return false;
	names = endpoint_names_list_given(container, endpoint);
	network_order_add_implicit_names(container, endpoint, names);
	lock = cache_lock_container(d->host_conf, record->id, NULL);
	if (lock >= 0)
		(void)endpoint_names_write(record, container->id, names, ZONE_NAMES_STORED, NULL);

	return true;
}

/* Return: as dockerd_request().  A starting dockerd has its socket, and lets the request wait. */
static int ping_dockerd(const struct driver *d, int timeout_ms)
{
	AUTO_JSON json_t *response = NULL;

	return dockerd_request(d->dockerd_socket, "GET", "/_ping", NULL, timeout_ms, &response);
}

void endpoint_names_write_stored(const struct driver *d, const struct docker_endpoint *record)
{
	if (!record->network_has_dns || ping_dockerd(d, PING_MS) != -ETIMEDOUT ||
	    copy_stored_names(d, record))
		return;
	set_names_state(d, record, ZONE_NAMES_DELAYED);
	(void)ping_dockerd(d, 0);
	set_names_state(d, record, ZONE_NAMES_UNREAD);
}
