/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * inspect-after-join - learn from dockerd's API what it does not pass to drivers
 *
 * After Join, a background process waits until dockerd has configured the interface in the
 * container.  It then adds the namespace, the interface's name inside it, and the container's ID and
 * names to the cached result, which `heddle ps`, check, repair, gc and why rely on.
 *
 * Repair skips an endpoint until then, and it must: dockerd sets the interface up first and adds the
 * route to heddle-names afterwards.  If that route already exists, the container fails to start, and
 * no restart policy retries it.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "drivers/docker/record-sandbox.h"
#include "host/attachments/result-cache.h"
#include "host/attachments/container-attach.h"
#include "host/health/engine-health.h"
#include "lib/base/cleanup.h"
#include "lib/base/dockerd-process.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/netd-client.h"
#include "lib/cni/owner-tag.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/firewall/lists/allow-log.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/names/zone-file.h"
#include "drivers/docker/driver.h"
#include "drivers/docker/flush-reused-address.h"
#include "drivers/docker/network-order.h"
#include "drivers/docker/sandbox.h"
#include "drivers/docker/swarm-names.h"

#define NETD_TIMEOUT_MS 10000
#define SETTLE_MS	5000 /* limit for polling a namespace that exists */
#define EAGER_MS	2000 /* most starts take less; a wait polls less often afterwards */
#define MAX_PAUSE_MS	1000

/* What dockerd has told about an endpoint's container.  All members are borrowed. */
struct container_info {
	const char *id;
	const json_t *names;   /* the container's own name is first */
	const json_t *inspect; /* the response to `docker inspect`; NULL while it starts */
};

/* Docker accepts aliases that are invalid in DNS, and lists some twice.  Return: a new array. */
static json_t *filter_valid_dns_names(const json_t *names)
{
	AUTO_JSON json_t *seen = json_object();
	json_t *list = json_array(), *name;
	size_t i;

	json_array_foreach(names, i, name) {
		const char *text = json_string_value(name);

		if (!text || !dns_name_is_valid(text) || json_object_get(seen, text))
			continue;
		json_object_set_new(seen, text, json_true());
		json_array_append(list, name);
	}

	return list;
}

/*
 * Update the cached result, under its lock.  @container: NULL if not known yet.  Return: 1; 0 if
 * dockerd has not configured the interface yet; -ENOENT if the endpoint has left; -EALREADY if
 * @container has only the primary name, and another process has been quicker.
 */
static int update_cached_result(const struct driver *d, const struct docker_endpoint *record,
				int netns, const struct container_info *container, struct err *e)
{
	const char *id = record->id, *network = record->network;
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };
	int r = cache_load_attachment(d->host_conf, network, id, record->ifname_at_add, &entry, e);

	if (r <= 0)
		return r < 0 ? r : -ENOENT;
	if (container && !container->inspect && *json_text(entry.heddle_metadata, "container"))
		return -EALREADY;
	r = driver_record_sandbox(record, netns, container ? container->inspect : NULL, &entry, e);
	if (r <= 0)
		return r;
	if (container) {
		json_object_set_new(entry.heddle_metadata, "container", json_string(container->id));
		json_object_set(entry.heddle_metadata, "name", json_array_get(container->names, 0));
		json_object_set_new(entry.capability_args, "aliases",
				    json_pack("{s:o}", network,
					      filter_valid_dns_names(container->names)));
	}
	r = cache_write_attachment(d->host_conf, &entry, e);

	return r < 0 ? r : 1;
}

/* Replace the attachment's DNS names, so far only its endpoint ID, with the container's. */
static int write_dns_names(const struct docker_endpoint *record,
			   const struct container_info *container, struct err *e)
{
	AUTO_JSON json_t *names = filter_valid_dns_names(container->names);
	AUTO_FREE const char **list = xcalloc(json_array_size(names) + 1, sizeof(*list));
	const char *network = record->network;
	AUTO(zone_clear) struct dns_zone zone = { 0 };
	struct zone_entry entry;
	struct owner owner;
	size_t i, n = 0;
	json_t *name;
	int r = zone_read(zone_dir(), network, &zone, e);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	json_array_foreach(names, i, name)
		list[n++] = json_string_value(name);
	owner_init_attachment_tags(&owner, network, record->id, record->ifname_at_add);
	for (i = 0; i < zone.n_entries; i++) {
		if (!zone.entries[i].owner_tag_key ||
		    strncmp(zone.entries[i].owner_tag_key, owner.tag, OWNER_KEY_LEN) != 0)
			continue;
		entry = zone.entries[i];
		entry.names = list;
		entry.container_id = container->id; /* identical on all of its networks */
		return zone_put_entry(zone_dir(), network, zone.domain, &entry, e);
	}

	return 0;
}

static void write_name_to_log(const struct docker_endpoint *record,
			      const struct container_info *container)
{
	struct allow_log_container log_container;
	struct owner owner;

	owner_init_attachment_tags(&owner, record->network, record->id, record->ifname_at_add);
	log_container =
		allow_log_make_container(owner.host_ifname, container->id,
					 json_string_value(json_array_get(container->names, 0)));
	allow_log_name_holder(record->network, &log_container);
}

bool driver_find_container(const struct driver *d, const struct docker_endpoint *record,
			   char **container, json_t *names)
{
	AUTO_FREE char *api_path = xasprintf("/networks/%s", record->docker_network_id);
	AUTO_JSON json_t *net = dockerd_get_json(d->dockerd_socket, api_path);
	const char *key;
	const json_t *entry;

	json_object_foreach(json_object_get(net, "Containers"), key, entry)
		if (strcmp(json_text(entry, "EndpointID"), record->id) == 0 &&
		    strncmp(key, "ep-", 3) != 0) {
			*container = xstrdup(key);
			json_array_append(names, json_object_get(entry, "Name"));
			return true;
		}

	return false;
}

/*
 * On a cluster network, netd gossips the names to the other hosts.  A name can make the container a
 * task, so its health goes along; until it has been inspected, it counts as starting.
 */
static int send_dns_names_to_netd(const struct docker_endpoint *record,
				  const struct container_info *container, struct err *e)
{
	AUTO_JSON json_t *health_history = json_object();
	const char *health = container->inspect ? engine_health_get_status(container->inspect,
									   health_history, true, 0)
						: "starting";
	json_t *name = json_array_get(container->names, 0);
	AUTO_JSON json_t *aliases = filter_valid_dns_names(container->names);
	AUTO_JSON json_t *params = json_pack("{s:s, s:s, s:s, s:s, s:O, s:O, s:s}", "owner",
					     record->network, "container", record->id, "ifname",
					     record->ifname_at_add, "engineID", container->id,
					     "name", name, "names", aliases, "health", health);

	if (json_equal(json_array_get(aliases, 0), name))
		json_array_remove(aliases, 0);

	if (!record->is_on_cluster_network)
		return 0;
	return netd_call_idempotent(NULL, "endpoint.name", params, NETD_TIMEOUT_MS, NULL, e);
}

/*
 * The lock keeps the primary name from overwriting the aliases that an event has brought.
 * Return: 0, even if the endpoint has left meanwhile; a negative errno.
 */
static int publish_dns_names(const struct driver *d, const struct docker_endpoint *record,
			     int netns, const struct container_info *container, struct err *e)
{
	AUTO_FD int lock = cache_lock_container(d->host_conf, record->id, e);
	int r;

	if (lock < 0)
		r = lock;
	else
		r = update_cached_result(d, record, netns, container, e);
	if (r == -ENOENT || r == -EALREADY)
		return 0;
	write_name_to_log(record, container);
	if (r >= 0)
		r = write_dns_names(record, container, e);

	if (r < 0)
		return r;
	return send_dns_names_to_netd(record, container, e);
}

/*
 * @container: the response to `docker inspect`.  @network: an entry of its NetworkSettings.Networks
 */
static json_t *list_dns_names(const struct driver *d, const json_t *container,
			      const json_t *network)
{
	const char *name = json_text(container, "Name");
	json_t *names = json_pack("[s]", name + (*name == '/'));

	json_array_extend(names, json_object_get(network, "Aliases"));
	swarm_names_add(d->dockerd_socket, container, names);
	network_order_add_implicit_names(container, network, names);

	return names;
}

/* Whether the endpoint is heddle's, and its cached result lacks the names that Docker has for it. */
static bool has_outdated_names(const struct driver *d, const json_t *container,
			       const json_t *network)
{
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *record = docker_endpoint_load(json_text(network, "EndpointID"));
	AUTO_JSON json_t *names = list_dns_names(d, container, network);
	AUTO_JSON json_t *valid = filter_valid_dns_names(names);
	AUTO(cache_entry_clear) struct cache_entry entry = { 0 };

	if (!record || cache_load_attachment(d->host_conf, record->network, record->id,
					     record->ifname_at_add, &entry, NULL) <= 0)
		return false;

	return !*json_text(entry.heddle_metadata, "container") ||
	       !json_equal(valid, json_object_get(json_object_get(entry.capability_args, "aliases"),
						  record->network));
}

static void refresh_endpoint_dns_names(const struct driver *d, const json_t *container,
				       const json_t *network)
{
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *record = docker_endpoint_load(json_text(network, "EndpointID"));
	AUTO_JSON json_t *names = list_dns_names(d, container, network);
	const struct container_info info = { .id = json_text(container, "Id"),
					     .names = names,
					     .inspect = container };
	AUTO_FD int netns = -1;
	struct err e = { 0 };

	if (record)
		netns = netns_open(record->sandbox_key, NULL);
	if (netns >= 0 && !record->is_adopted_from_netd &&
	    publish_dns_names(d, record, netns, &info, &e) < 0)
		escape_print_line(stderr, "container %s: cannot publish its names on %s: %s",
				  json_string_value(json_array_get(names, 0)), record->network,
				  e.msg);
}

/* A container that exits at once makes its last updates fail, which is not worth a message. */
static bool is_container_running(const struct driver *d, const char *inspect_path)
{
	AUTO_JSON json_t *container = dockerd_get_json(d->dockerd_socket, inspect_path);

	return json_is_true(json_object_get(json_object_get(container, "State"), "Running"));
}

/* @endpoint: the ID of the endpoint whose DNS names are refreshed; "" for all, NULL for outdated ones */
static void refresh_container_networking(const struct driver *d, const char *id,
					 const char *endpoint, enum sandbox_stage stage)
{
	AUTO_FREE char *api_path = xasprintf("/containers/%s/json", id);
	AUTO_JSON json_t *container = dockerd_get_json(d->dockerd_socket, api_path);
	const json_t *settings = json_object_get(container, "NetworkSettings"), *network;
	struct err e = { 0 };
	const char *key;

	/* First: a resolver that finds the names below relies on this file. */
	if (network_order_save(d, container, &e) < 0)
		escape_print_line(stderr, "container %s: %s", json_text(container, "Name") + 1,
				  e.msg);
	if (sandbox_reconcile(d, json_text(settings, "SandboxKey"), stage, container, &e) < 0 &&
	    stage != SANDBOX_RETRIED && is_container_running(d, api_path))
		escape_print_line(stderr, "container %s: %s", json_text(container, "Name") + 1,
				  e.msg);
	json_object_foreach(json_object_get(settings, "Networks"), key, network)
		if (endpoint ? !*endpoint || strcmp(json_text(network, "EndpointID"), endpoint) == 0
			     : has_outdated_names(d, container, network))
			refresh_endpoint_dns_names(d, container, network);
}

void driver_refresh_container(const struct driver *d, const char *container,
			      enum driver_refresh_container what)
{
	static const enum sandbox_stage stages[] = { [REFRESH_NETWORKS] = SANDBOX_READY,
						     [REFRESH_NAMES] = SANDBOX_READY,
						     [REFRESH_ALL] = SANDBOX_RESTORED,
						     [REFRESH_PENDING] = SANDBOX_RETRIED };

	refresh_container_networking(d, container,
				     what == REFRESH_NAMES || what == REFRESH_ALL ? "" : NULL,
				     stages[what]);
}

/* Sleep between two polls.  @ms: how long the wait has slept so far.  Return: the same afterwards. */
static int64_t pause_wait(int64_t ms, int eager_pause_ms)
{
	const int pause_ms = ms < EAGER_MS ? eager_pause_ms : (int)MIN(ms / 100, MAX_PAUSE_MS);

	(void)usleep((useconds_t)pause_ms * 1000);

	return ms + pause_ms;
}

static void record_configured_interface(const struct driver *d,
					const struct docker_endpoint *record, int netns)
{
	AUTO_FD int lock = cache_lock_container(d->host_conf, record->id, NULL);

	if (lock >= 0)
		(void)update_cached_result(d, record, netns, NULL, NULL);
}

/* `docker inspect` waits for the end of the start. */
static bool has_container_started(const struct driver *d, const struct docker_endpoint *record)
{
	AUTO_JSON json_t *names = json_array();
	AUTO_FREE char *container = NULL, *inspect_path = NULL;

	if (!dockerd_is_running() || !driver_find_container(d, record, &container, names))
		return false;
	inspect_path = xasprintf("/containers/%s/json", container);

	return is_container_running(d, inspect_path);
}

/* Open the namespace of a container that runs.  Return: as netns_open(), whose error is logged. */
static int open_sandbox_or_give_up(const struct docker_endpoint *record)
{
	struct err e = { 0 };
	const int netns = netns_open(record->sandbox_key, &e);

	if (netns < 0)
		escape_print_line(stderr,
				  "endpoint %.12s: its container runs, but heddle cannot enter it: "
				  "%s; see heddle doctor",
				  record->id, e.msg);

	return netns;
}

/*
 * Wait until dockerd has configured the endpoint's interface.  Up to Docker 27 the namespace is
 * created after Join, and no call follows, so this process races the container's first instruction.
 * Later releases call EndpointOperInfo in time.
 *
 * Return: the namespace, or a negative errno.
 */
static int wait_for_sandbox(const struct driver *d, const struct docker_endpoint *record)
{
	const char *path = record->sandbox_key;
	AUTO_FD int netns = netns_open(path, NULL);
	bool is_start_reconciled = netns >= 0, has_resolver = false;

	for (int64_t ms = 0; docker_endpoint_exists(record->id); ms = pause_wait(ms, 2)) {
		struct link_search link = { 0 };
		bool is_configured;

		if (netns < 0)
			netns = netns_open(path, NULL);
		if (netns < 0 && ms >= SETTLE_MS && has_container_started(d, record)) {
			netns = open_sandbox_or_give_up(record);
			if (netns < 0)
				return netns;
		}
		/* After an error, the pass that follows `docker inspect` retries. */
		if (netns >= 0 && !has_resolver)
			(void)sandbox_reconcile(d, path, SANDBOX_CREATED, NULL, NULL);
		has_resolver = netns >= 0;
		if (netns >= 0)
			sandbox_find_link(record, netns, &link);
		is_configured = *link.name && !sandbox_lacks_dns_route(record, netns);
		if (is_configured && !is_start_reconciled)
			is_start_reconciled =
				sandbox_reconcile(d, path, SANDBOX_STARTING, NULL, NULL) != 0;
		/* `docker inspect` waits for the rest of a slow start. */
		if ((is_configured && is_start_reconciled) || (netns >= 0 && ms >= SETTLE_MS)) {
			record_configured_interface(d, record, netns);
			if (record->needs_container_garp)
				address_reuse_announce_from_container(netns, link.name, record);
			return MOVE_FD(netns);
		}
	}

	return -ENOENT;
}

/*
 * Docker 29 lists a container only once its spare has all of its ports, which can take minutes.
 * Return: as driver_find_container(); false once the endpoint or its namespace is gone.
 */
static bool wait_for_container(const struct driver *d, const struct docker_endpoint *record,
			       char **container, json_t *names)
{
	for (int64_t ms = 0;
	     docker_endpoint_exists(record->id) && dockerd_process_has_path(record->sandbox_key);
	     ms = pause_wait(ms, 20))
		/* Cheaper than the gate, for a dockerd that has been stopped since. */
		if ((ms < EAGER_MS || dockerd_is_running()) &&
		    driver_find_container(d, record, container, names))
			return true;

	return false;
}

/*
 * dockerd passes no container names to drivers.  The network's container list has the primary name
 * first, and `docker inspect` has the aliases once the container runs.  After a reboot dockerd
 * responds only when it has started all containers.
 */
void driver_finish_endpoint_join(const struct driver *d, const struct docker_endpoint *record)
{
	AUTO_FD int netns = wait_for_sandbox(d, record);
	AUTO_JSON json_t *names = json_array();
	AUTO_FREE char *container = NULL;

	if (netns < 0 || !wait_for_container(d, record, &container, names))
		return;
	(void)publish_dns_names(d, record, netns,
				&(struct container_info){ .id = container, .names = names }, NULL);
	refresh_container_networking(d, container, record->id, SANDBOX_READY);
}
