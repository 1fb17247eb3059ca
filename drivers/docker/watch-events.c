/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * watch-events - register new networks with dockerd, and handle dockerd's events
 *
 * The heddle command registers the networks that it creates itself.  Those from other hosts appear
 * as files that netd writes.  dockerd's events report renamed, connected and disconnected
 * containers, changes of their health, and the plugin heddle:swarm, which needs networks in another form (docker-mirror.c).
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "drivers/docker/refresh-in-child.h"
#include "host/engines/engine.h"
#include "host/health/engine-health.h"
#include "host/networks/cluster-network.h"
#include "host/networks/docker-mirror.h"
#include "host/networks/engine-sync.h"
#include "host/networks/store.h"
#include "host/base/paths.h"
#include "host/repair/docker-pending.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/file-watch.h"
#include "lib/base/file.h"
#include "lib/base/json-lenient.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/dockerd-gate.h"
#include "lib/docker/dockerd-store.h"
#include "drivers/docker/changed-containers.h"
#include "drivers/docker/changed-lists.h"
#include "drivers/docker/compat/adopt.h"
#include "drivers/docker/driver.h"
#include "drivers/docker/fallback-names.h"
#include "drivers/docker/gwbridge-closure.h"
#include "drivers/docker/network-order.h"
#include "drivers/docker/sandbox.h"
#include "drivers/docker/stale-endpoints.h"
#include "lib/docker/endpoint-record.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-event.h"
#include "lib/docker/sandbox-state.h"

#define RETRY_MS       1000
#define FIRST_PAUSE_MS 2000  /* between retries; it doubles up to RESYNC_MS */
#define RESYNC_MS      60000 /* full resync, in case a watched directory was recreated */
#define RELEASE_MS     1000  /* from an event that may have removed an obstacle to the next sync */

/*
 * {"type": ["container", "plugin", "network"],
 *  "event": ["rename", "enable", "destroy", "connect", "disconnect", "health_status", "start"]}
 */
#define EVENTS                                                                                     \
	"/events?filters=%7B%22type%22%3A%5B%22container%22%2C%22plugin%22%2C%22network%22%5D%2C"  \
	"%22event%22%3A%5B%22rename%22%2C%22enable%22%2C%22destroy%22%2C%22connect%22%2C%22"       \
	"disconnect%22%2C%22health_status%22%2C%22start%22%5D%7D"

/* Events were missed while dockerd or this process was not running. */
static void refresh_all_containers(const struct driver *d)
{
	AUTO(engine_container_list_freep)
	struct engine_container_list *all = engine_container_list_from_ps(
		dockerd_get_json(d->dockerd_socket, "/containers/json"));

	engine_container_foreach(all, container)
		driver_refresh_container(d, container->id, REFRESH_ALL);
}

/* After a network has got a list, or a prune.  A guard needs the subnets of docker_gwbridge, so that is created if it is missing. */
static void refresh_spare_guards(const struct driver *d)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO(driver_keep_networks) struct store_snapshot networks = { 0 };

	docker_endpoint_list_load(&all);
	if (all.count == 0 || driver_load_networks(d, nullptr, &networks, NULL) < 0 ||
	    !changed_lists_apply(&networks.store, &all))
		return;
	for (size_t i = 0; i < all.count; i++) {
		const struct docker_endpoint *endpoint = all.items[i];

		if (endpoint->has_enforced_list && docker_endpoint_expects_spare(endpoint) &&
		    driver_prepare_gwbridge(d))
			(void)sandbox_reconcile(d, endpoint->sandbox_key, SANDBOX_JOINING, NULL,
						NULL);
	}
}

/* A health_reporter.inspect.  @ctx: the driver */
static struct engine_container_list *inspect_containers(const json_t *ids, const void *ctx)
{
	const struct driver *d = ctx;
	json_t *all = json_array();

	JSON_EACH(id, ids) {
		AUTO_FREE char *api_path = xasprintf("/containers/%s/json", json_string_value(id));

		(void)json_array_append_new(all, dockerd_get_json(d->dockerd_socket, api_path));
	}

	return engine_container_list_from_inspect(all);
}

static bool can_have_services(const struct driver *d)
{
	AUTO(store_clear) struct store s = { 0 };

	return store_load_skip_bridge_subnet(d->host_conf, &s, NULL) < 0 ||
	       store_has_service_network(&s);
}

/* When to look again for starts and teardowns that have not finished. */
struct retry {
	int64_t check_all_at_ms; /* in all containers */
	int pause_ms;
	json_t *suspected_stale_endpoints; /* of stale_endpoints_remove() */
	struct changed_containers changed_containers;
	int64_t check_changed_at_ms; /* in those; INT64_MAX: there are none */
};

static void retry_clear(struct retry *retry)
{
	json_decref(retry->suspected_stale_endpoints);
	changed_containers_clear(&retry->changed_containers);
}

/* Repeat a sandbox's pending steps.  dockerd lists no container for an endpoint whose Join has failed. */
static void retry_start(const struct driver *d, const struct sandbox_state *state)
{
	for (size_t i = 0; i < state->endpoint_ids.count; i++) {
		AUTO(docker_endpoint_freep)
		struct docker_endpoint *record = docker_endpoint_load(state->endpoint_ids.items[i]);
		AUTO_JSON json_t *names = json_array();
		AUTO_FREE char *container = NULL;

		if (record && driver_find_container(d, record, &container, names)) {
			refresh_in_child(d, container, REFRESH_PENDING);
			return;
		}
	}
}

static void retry_pending_work(const struct driver *d, struct retry *retry)
{
	const size_t n_teardowns = stale_endpoints_remove(d, &retry->suspected_stale_endpoints);
	AUTO(docker_pending_clear_starts)
	struct pending_starts starts = docker_pending_list_starts();

	for (size_t i = 0; i < starts.count; i++)
		retry_start(d, &starts.states[i]);
	retry->check_all_at_ms =
		clock_ms() + (n_teardowns + starts.n_still_joining + starts.count > 0
				      ? retry->pause_ms
				      : RESYNC_MS);
	retry->pause_ms = MIN(2 * retry->pause_ms, RESYNC_MS);
}

/* Search all containers on the timer, or if a changed one has pending work. */
static void retry_when_due(const struct driver *d, struct retry *retry)
{
	if (clock_ms() >= retry->check_changed_at_ms) {
		const enum changed_work work =
			changed_containers_check(&retry->changed_containers, d->host_conf);

		retry->check_changed_at_ms =
			work == CHANGED_WORK_RUNNING ? clock_ms() + FIRST_PAUSE_MS : INT64_MAX;
		if (work == CHANGED_WORK_PENDING) {
			retry->pause_ms = FIRST_PAUSE_MS;
			retry->check_all_at_ms = clock_ms();
		}
	}
	if (clock_ms() >= retry->check_all_at_ms)
		retry_pending_work(d, retry);
}

/* When to sync the networks again. */
struct network_sync {
	int64_t due_ms;			  /* ms */
	bool has_outdated_docker_network; /* which may become unused */
	bool are_guards_fresh;		  /* see refresh_spare_guards() */
};

static void sync_networks(const struct driver *d, struct network_sync *sync)
{
	struct err e;
	const int r = engines_sync_networks(d->host_conf, &e);

	if (r < 0)
		escape_print_line(stderr, "%s", e.msg);
	sync->has_outdated_docker_network = r > 0;
	sync->due_ms = clock_ms() + RESYNC_MS;
}

/* No driver is called for a container that joins another's namespace, as a VPN client in a sidecar does. */
static void refresh_shared_namespace(const struct driver *d, const char *id)
{
	static const char prefix[] = "container:";
	AUTO(engine_container_freep)
	struct engine_container *config = dockerd_store_read_host_config(id);

	if (config && config->has_net_admin &&
	    strncmp(config->network_mode, prefix, strlen(prefix)) == 0)
		refresh_in_child(d, config->network_mode + strlen(prefix), REFRESH_SHARED);
}

/* @health: NULL if no service can exist */
static void handle_docker_event(const struct driver *d, struct health_reporter *health, char *line,
				struct network_sync *sync, struct retry *retry)
{
	AUTO_JSON json_t *doc = json_load_lenient(line, strlen(line), NULL);
	const struct engine_event event = engine_event_from_json(doc);
	const bool is_removal = event.kind == ENGINE_EVENT_CONTAINER_REMOVED ||
				event.kind == ENGINE_EVENT_NETWORK_REMOVED;

	if (sync->has_outdated_docker_network &&
	    (is_removal || event.kind == ENGINE_EVENT_DISCONNECTED))
		sync->due_ms = MIN(sync->due_ms, clock_ms() + RELEASE_MS);
	if (event.kind == ENGINE_EVENT_NETWORK_REMOVED)
		sync->are_guards_fresh = false;
	/* The removed network may have had the name of an overlay. */
	if (health && event.kind == ENGINE_EVENT_NETWORK_REMOVED)
		sync->due_ms = MIN(sync->due_ms, clock_ms() + RELEASE_MS);
	if (event.kind == ENGINE_EVENT_PLUGIN_CHANGED)
		sync->due_ms = 0;
	else if (health && event.kind == ENGINE_EVENT_HEALTH_CHANGED)
		(void)health_reporter_run(health, event.container_id);
	else if (event.kind == ENGINE_EVENT_CONTAINER_STARTED)
		refresh_shared_namespace(d, event.container_id);
	else if (event.kind == ENGINE_EVENT_CONTAINER_RENAMED)
		refresh_in_child(d, event.container_id, REFRESH_NAMES);
	/* dockerd may have moved the gateway and the ports.  After a Join, names may be missing. */
	else if (event.kind == ENGINE_EVENT_CONNECTED || event.kind == ENGINE_EVENT_DISCONNECTED) {
		refresh_in_child(d, event.container_id, REFRESH_NETWORKS);
		changed_containers_add(&retry->changed_containers, event.container_id);
		retry->check_changed_at_ms =
			MIN(retry->check_changed_at_ms, clock_ms() + FIRST_PAUSE_MS);
	}
}

/* Returns when dockerd closes @events or @idle_connection_fd. */
static void follow_docker_events(const struct driver *d, struct health_reporter *health,
				 struct file_watch *files, FILE *events, int idle_connection_fd)
{
	struct pollfd fds[] = { { .fd = files->epoll_fd, .events = POLLIN },
				{ .fd = fileno(events), .events = POLLIN },
				{ .fd = idle_connection_fd, .events = POLLIN } };
	AUTO(retry_clear)
	struct retry retry = { .check_all_at_ms = clock_ms() + FIRST_PAUSE_MS,
			       .pause_ms = FIRST_PAUSE_MS,
			       .check_changed_at_ms = clock_ms() + FIRST_PAUSE_MS };
	AUTO_FREE char *line = NULL;
	bool took_over_netd_endpoints = false, reports_health = false;
	struct network_sync sync = { .due_ms = 0 };
	size_t size = 0;
	int64_t next_at;
	int wait_ms;

	setvbuf(events, NULL, _IONBF, 0); /* so that poll() sees all unread data */
	(void)stale_endpoints_remove(d, &retry.suspected_stale_endpoints);
	network_order_prune();
	refresh_all_containers(d);
	/* From here on, a container that blocks its inspection must not hold up the events. */
	dockerd_set_timeout(ENGINE_DOCKER_TIMEOUT_MS);
	for (;;) {
		const bool is_sync_due = clock_ms() >= sync.due_ms;

		if (is_sync_due || (!took_over_netd_endpoints && adopt_can_read_netd_records(d))) {
			took_over_netd_endpoints = adopt_all_docker_networks(d);
			fallback_names_replace(d);
		}
		/* Watch first, as a network may appear during the sync. */
		store_watch_conf_dirs(d->host_conf, files);
		if (!sync.are_guards_fresh)
			refresh_spare_guards(d);
		sync.are_guards_fresh = true;
		if (is_sync_due) {
			sync_networks(d, &sync);
			sandbox_restart_resolvers(d);
			gwbridge_closure_release(""); /* the last release may have been killed */
			reports_health = can_have_services(d);
		}
		retry_when_due(d, &retry);
		if (reports_health)
			wait_ms = health_reporter_run(health, NULL);
		else
			wait_ms = RESYNC_MS;
		next_at = MIN(sync.due_ms, MIN(retry.check_all_at_ms, retry.check_changed_at_ms));
		wait_ms = (int)MIN(wait_ms, MAX(next_at - clock_ms(), 0));
		(void)driver_poll_and_reap(fds, ARRAY_SIZE(fds),
					   took_over_netd_endpoints ? wait_ms
								    : MIN(wait_ms, RETRY_MS));
		if (fds[2].revents)
			return;
		if (store_has_changed(files))
			sync = (struct network_sync){ .due_ms = 0 };
		if (!fds[1].revents)
			continue;
		if (getline(&line, &size, events) <= 0)
			/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): AUTO_FREE frees the line */
			return;
		handle_docker_event(d, reports_health ? health : NULL, line, &sync, &retry);
	}
}

/* A stopping dockerd would wait 5 s for the event stream, so the idle connection tells when to close it. */
static void watch_until_dockerd_stops(const struct driver *d, struct health_reporter *health,
				      struct file_watch *files)
{
	AUTO_FD int idle_connection_fd = dockerd_open_idle(d->dockerd_socket);
	AUTO(dockerd_closep) FILE *events = dockerd_open(d->dockerd_socket, EVENTS, 0);
	AUTO_FD int obstacle_lock = -1;

	if (!events)
		return;
	(void)lock_acquire_shared(&obstacle_lock, OBSTACLE_DOCKER_LOCK, OBSTACLE_LOCK_MS);
	dockerd_gate_mark_ready(idle_connection_fd);
	follow_docker_events(d, health, files, events, idle_connection_fd);
	dockerd_gate_unmark_ready();
	/* Children may have a copy of the descriptor. */
	(void)shutdown(fileno(events), SHUT_RDWR);
}

void driver_watch_docker_events(const struct driver *d)
{
	struct health_reporter health = { .engine = "docker",
					  .inspect = inspect_containers,
					  .ctx = d };
	struct file_watch files;

	dockerd_gate_drain_on_sigterm();
	(void)file_watch_open(&files, NULL);
	for (;;) {
		if (dockerd_is_running() && docker_mirror_check_enabled(NULL) == 0)
			watch_until_dockerd_stops(d, &health, &files);
		(void)poll(NULL, 0, RETRY_MS);
	}
}
