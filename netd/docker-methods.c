/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docker-methods - see docker-methods.h, and docs/internals/control.md for the methods */
#include "netd/docker-methods.h"

#include <errno.h>
#include <ev.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/file-watch.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/config-keys.h"
#include "lib/cni/owner-tag.h"
#include "lib/docker/driver-call-counters.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/endpoint-record.h"
#include "lib/kernel/bridge.h"
#include "lib/kernel/link.h"
#include "lib/kernel/nl.h"
#include "netd/compat/driver-records.h"
#include "netd/loop/control-server.h"
#include "netd/loop/metrics.h"
#include "netd/node/daemon-context.h"
#include "netd/node/lmdb-store.h"
#include "netd/docker-state.h"
#include "netd/networks/networks.h"

#define LOG_AREA "docker"
#include "netd/loop/log.h"

#define JOINED_POLL_S 0.1 /* while docker.joined waits and the records cannot be watched */
#define KEY_REMOVED   'x' /* key prefix: removed by docker.remove, which cannot unlink the ID */

struct docker_methods {
	struct daemon *daemon;
	struct networks *nets;
	struct control_call *waiting_joined_call; /* NULL: none waits */
	json_t *reported_sandboxes;		  /* {endpoint ID: sandbox} */
	ev_timer joined_timer;
	struct file_watch records_watch; /* the driver's; closed until docker.joined is called */
	ev_io records_io;
};

/* ---- docker.records, docker.list and docker.remove ------------------------------ */

static void handle_docker_records(void *ctx, struct control_call *call, const struct jnode *)
{
	const struct docker_methods *m = ctx;

	driver_records_reply(m->daemon, call);
}

static int drop_removed_network(void *networks, const void *key, size_t key_len, const void *,
				size_t)
{
	const char *text = key;

	if (key_len > 1 && *text == KEY_REMOVED)
		json_object_deln(networks, text + 1, key_len - 1);

	return 0;
}

static json_t *load_recorded_docker_networks(const struct docker_methods *m)
{
	json_t *all = docker_state_read_networks(m->daemon->config.cni_conf_dir);

	(void)store_each(m->daemon->store, STORE_DOCKER, drop_removed_network, all, NULL);

	return all;
}

/* A pool reserves nothing without its network, so "subnets" is empty. */
static void handle_docker_network_list(void *ctx, struct control_call *call, const struct jnode *)
{
	AUTO_JSON json_t *all = load_recorded_docker_networks(ctx);
	json_t *rows = json_array(), *row;
	const char *id;

	json_object_foreach(all, id, row) {
		json_object_del(row, "file");
		json_object_del(row, "ownsBridge");
		json_array_append(rows, row);
	}
	control_reply(call, json_pack("{s:o, s:{}}", "networks", rows, "subnets"));
}

static int check_subnet_is_free(const json_t *all, const struct jnode *given, struct err *e)
{
	const json_t *row, *subnet;
	char text[IP_NET_STRLEN];
	struct ip_net net;
	const char *id;
	size_t i;
	int r = jn_ip_net(given, &net, e);

	if (r < 0)
		return r;
	(void)ip_net_str(&net, text);
	json_object_foreach((json_t *)(uintptr_t)all, id, row)
		json_array_foreach(json_object_get(row, "subnets"), i, subnet)
			if (strcmp(json_string_value(subnet) ?: "", text) == 0) {
				r = err_msg(e, EBUSY, "%s belongs to Docker's network %.12s", text,
					    id);
				return err_advise(e, r, ": ", "remove that network first");
			}

	return 0;
}

/* Remove the gateway of the network in @conf: its VLAN interface, or its addresses on @bridge. */
static int remove_docker_gateway(struct nl *nl, const json_t *conf, const struct link *bridge,
				 struct err *e)
{
	const json_t *plugin = json_array_get(json_object_get(conf, "plugins"), 0), *subnet;
	const uint32_t vlan = (uint32_t)json_integer_value(json_object_get(plugin, "vlan"));
	char name[IFNAMSIZ];
	struct ip_net gateway;
	struct link link;
	size_t i;
	int r = 0;

	if (!json_is_true(json_object_get(plugin, "isGateway")))
		return 0;
	if (vlan > 0) {
		r = link_find(nl, bridge_vlan_gateway_name(name, bridge->name, vlan), &link, e);
		if (r <= 0)
			return r;
		return link_del_async(nl, link.index, e);
	}
	json_array_foreach(json_object_get(json_object_get(conf, "heddle"), "subnets"), i, subnet)
		if (r == 0 && ip_net_parse(json_text(subnet, "subnet"), &gateway) == 0 &&
		    ip_parse(json_text(subnet, "gateway"), &gateway.addr) == 0)
			r = bridge_unset_gateway(nl, bridge->index, &gateway, e);

	return r;
}

/* netd has no access to leases: `heddle gc` removes the remaining ones. */
static int remove_docker_config_and_bridge(const json_t *row, struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct link bridge = { 0 };
	struct bridge_users users = { 0 };
	int found = 0, r = 0;

	if (json_is_true(json_object_get(row, "ownsBridge")) && *json_text(row, "bridge")) {
		r = nl_open(NETLINK_ROUTE, &nl, e);
		if (r == 0)
			r = found = bridge_find(nl, json_text(row, "bridge"), &bridge, e);
	}
	if (found > 0)
		r = bridge_find_users(nl, &bridge, false, &users, e);
	if (r < 0)
		return r;
	if (users.n_ports > 0) {
		r = err_msg(e, EBUSY, "containers of other engines are on Docker's network %.12s",
			    json_text(row, "id"));
		return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ", "stop them first");
	}
	/* The stacked interface may be the network's own gateway. */
	if (*users.upper_ifname) {
		AUTO_JSON json_t *conf = json_load_file(json_text(row, "file"), 0, NULL);

		config_keys_normalize(conf);
		r = remove_docker_gateway(nl, conf, &bridge, e);
		if (r < 0)
			return r;
		r = bridge_find_users(nl, &bridge, false, &users, e);
		if (r < 0)
			return r;
	}
	if (unlink(json_text(row, "file")) < 0 && errno != ENOENT)
		return err_sys(e, errno, "remove %s", json_text(row, "file"));
	if (*users.upper_ifname)
		log_info("the bridge %s is kept: the interface %s is stacked on it", bridge.name,
			 users.upper_ifname);

	if (found > 0 && r == 0)
		return link_del_async(nl, bridge.index, e);
	return 0;
}

static int remove_docker_network(const struct docker_methods *m, const struct jnode *params,
				 struct err *e)
{
	AUTO_JSON json_t *all = load_recorded_docker_networks(m);
	AUTO_FREE char *key = NULL;
	const char *id = "";
	struct jnode subnet;
	const json_t *row;
	json_int_t running;
	int r;

	if (jn_get(params, "subnet", &subnet))
		return check_subnet_is_free(all, &subnet, e);
	r = jn_get_str(params, "id", &id, e);
	if (r < 0)
		return r;
	if (!*id)
		return err_cni(e, CNI_E_CONFIG, "id is missing from the request");
	row = json_object_get(all, id);
	if (!row)
		return err_msg(e, ENOENT, "netd has no network %.12s", id);
	running = json_integer_value(json_object_get(row, "containers"));
	if (running > 0) {
		r = err_msg(e, EBUSY, "Docker's network %.12s has running containers (%d)", id,
			    (int)running);
		return err_advise_interrupting(e, r, STOPS_CONTAINER, ": ", "stop them first");
	}
	if (json_object_get(row, "file")) {
		r = remove_docker_config_and_bridge(row, e);
		if (r < 0)
			return r;
	}
	log_info("Docker's network %.12s was removed by hand", id);
	key = xasprintf("%c%s", KEY_REMOVED, id);

	return store_put(m->daemon->store, STORE_DOCKER, key, strlen(key), "{}", 2, STORE_DURABLE,
			 e);
}

static void handle_docker_network_remove(void *ctx, struct control_call *call,
					 const struct jnode *params)
{
	struct err e = { 0 };

	if (remove_docker_network(ctx, params, &e) < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, NULL);
}

/* ---- docker.name ------------------------------------------------------------------ */

static void handle_docker_endpoint_rename(void *ctx, struct control_call *call,
					  const struct jnode *params)
{
	const struct docker_methods *m = ctx;
	const char *network = json_text(params->json, "network");
	const char *endpoint = json_text(params->json, "endpoint");
	AUTO(docker_endpoint_freep) struct docker_endpoint *record = docker_endpoint_load(endpoint);
	struct owner owner;

	if (!*network || !*endpoint || !*json_text(params->json, "container")) {
		control_reply_error_msg(
			call, CNI_E_CONFIG,
			"the parameters network, endpoint and container are required");
		return;
	}
	if (record && *record->ifname_at_add && strcmp(record->docker_network_id, network) == 0)
		owner_init_attachment_tags(&owner, record->network, endpoint,
					   record->ifname_at_add);
	else /* the owner tag that netd used up to release 2.0.0-3 */
		owner_init_attachment_tags(&owner, network, endpoint, "docker");
	networks_handle_endpoint_rename(m->nets, call, params, &owner, "container");
}

/* ---- docker.joined ------------------------------------------------------------------ */

/* Return: the sandboxes of DNS-enabled endpoints that have joined since the previous call. */
static json_t *collect_new_docker_sandboxes(struct docker_methods *m)
{
	AUTO(docker_endpoint_list_clear) struct docker_endpoint_list all = { 0 };
	AUTO_JSON json_t *before = m->reported_sandboxes;
	json_t *sandboxes = json_array();

	docker_endpoint_list_load(&all);
	m->reported_sandboxes = json_object();
	for (size_t i = 0; i < all.count; i++) {
		const struct docker_endpoint *record = all.items[i];

		if (!*record->sandbox_key || !record->network_has_dns)
			continue;
		json_object_set_new(m->reported_sandboxes, record->id,
				    json_string(record->sandbox_key));
		if (strcmp(record->sandbox_key, json_text(before, record->id)) != 0)
			json_array_append_new(sandboxes, json_string(record->sandbox_key));
	}

	return sandboxes;
}

static void clear_sandbox_wait_call(void *ctx, struct control_call *)
{
	struct docker_methods *m = ctx;

	m->waiting_joined_call = NULL;
	ev_timer_stop(m->daemon->loop, &m->joined_timer);
	ev_io_stop(m->daemon->loop, &m->records_io);
}

static void reply_with_joined_sandboxes(struct docker_methods *m, json_t *sandboxes)
{
	struct control_call *call = m->waiting_joined_call;

	clear_sandbox_wait_call(m, call);
	control_set_cancel_callback(call, NULL, NULL);
	control_reply(call, json_pack("{s:o}", "sandboxes", sandboxes));
}

static void reply_if_sandboxes_joined(struct docker_methods *m)
{
	AUTO_JSON json_t *sandboxes = collect_new_docker_sandboxes(m);

	if (json_array_size(sandboxes) > 0)
		reply_with_joined_sandboxes(m, MOVE_PTR(sandboxes));
}

static void on_docker_endpoint_dir_change(struct ev_loop *, ev_io *io, int)
{
	struct docker_methods *m = io->data;

	if (file_watch_drain(&m->records_watch))
		reply_if_sandboxes_joined(m);
}

/* The directory exists only after the driver's first endpoint, so this repeats until inotify watches it. */
static void watch_docker_endpoint_dir(struct ev_loop *loop, ev_timer *timer, int)
{
	struct docker_methods *m = timer->data;

	if (m->records_watch.epoll_fd < 0 && file_watch_open(&m->records_watch, NULL) == 0)
		ev_io_set(&m->records_io, m->records_watch.epoll_fd, EV_READ);
	if (m->records_watch.epoll_fd >= 0)
		ev_io_start(loop, &m->records_io);
	if (file_watch_add(&m->records_watch, DOCKER_ENDPOINT_DIR, IN_MOVED_TO | IN_DELETE) == 0)
		ev_timer_stop(loop, timer);
	reply_if_sandboxes_joined(m);
}

/* Only the latest call waits. */
static void handle_docker_sandbox_wait(void *ctx, struct control_call *call, const struct jnode *)
{
	struct docker_methods *m = ctx;

	if (m->waiting_joined_call)
		reply_with_joined_sandboxes(m, json_array());
	m->waiting_joined_call = call;
	control_set_cancel_callback(call, clear_sandbox_wait_call, m);
	ev_timer_set(&m->joined_timer, 0, JOINED_POLL_S);
	ev_timer_start(m->daemon->loop, &m->joined_timer);
}

/* ---- the module ------------------------------------------------------------------------ */

static void write_counter_metric(struct metrics_page *page, const char *name, const char *help,
				 uint64_t n)
{
	metrics_write_header(page, name, METRIC_COUNTER, help);
	metrics_write_sample(page, name, (double)n, NULL);
}

static void write_docker_driver_metrics(void *, struct metrics_page *page)
{
	const struct docker_counters c = docker_counters_load_file();

	write_counter_metric(page, "heddle_netd_docker_calls_total", "Requests from dockerd",
			     c.calls);
	write_counter_metric(page, "heddle_netd_docker_refused_total",
			     "Requests from dockerd that were refused", c.refused_calls);
	write_counter_metric(page, "heddle_netd_docker_pool_requests_total",
			     "Subnets that dockerd has asked for", c.ipam_pool_requests);
	write_counter_metric(page, "heddle_netd_docker_late_total",
			     "Requests from dockerd that were answered after its timeout",
			     c.responses_after_timeout);
}

/* Also matches through symlinks such as /var/run, and before the socket exists. */
static bool is_docker_driver_socket(const char *path)
{
	const char *name = strrchr(path, '/');
	AUTO_FREE char *dir = name ? xasprintf("%.*s/", (int)(name - path), path) : NULL;
	AUTO_FREE char *real_dir = dir ? realpath(dir, NULL) : NULL;
	AUTO_FREE char *resolved = real_dir ? xasprintf("%s%s", real_dir, name) : NULL;

	return strcmp(resolved ?: path, PLUGIN_SOCKET) == 0;
}

/* Whether @path is a dead socket, left by a netd up to release 2.0.0-3, which listened there. */
static bool is_stale_socket(const char *path)
{
	AUTO_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	struct stat st;

	return lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) &&
	       (size_t)snprintf(addr.sun_path, sizeof(addr.sun_path), "%s", path) <
		       sizeof(addr.sun_path) &&
	       connect(fd, (const struct sockaddr *)&addr, sizeof(addr)) < 0 &&
	       errno == ECONNREFUSED;
}

/* Symlink @path to the driver's socket, so that dockerd finds it under another driver name. */
static void symlink_docker_driver_socket(const char *path)
{
	char target[sizeof(PLUGIN_SOCKET) + 1] = "";

	if (!path || is_docker_driver_socket(path) ||
	    (readlink(path, target, sizeof(target) - 1) > 0 && strcmp(target, PLUGIN_SOCKET) == 0))
		return;
	if (is_stale_socket(path))
		(void)unlink(path);
	if (symlink(PLUGIN_SOCKET, path) < 0)
		log_warning("docker-socket: dockerd finds no driver at %s: %m", path);
}

struct docker_methods *docker_rpc_handlers_new(struct daemon *d, struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "docker.records", handle_docker_records, .root_only = true },
		{ "docker.list", handle_docker_network_list },
		{ "docker.remove", handle_docker_network_remove },
		{ "docker.name", handle_docker_endpoint_rename },
		{ "docker.joined", handle_docker_sandbox_wait },
		{ 0 },
	};
	struct docker_methods *m = xcalloc(1, sizeof(*m));

	m->daemon = d;
	m->nets = nets;
	m->records_watch = (struct file_watch)FILE_WATCH_CLOSED;
	ev_init(&m->joined_timer, watch_docker_endpoint_dir);
	ev_io_init(&m->records_io, on_docker_endpoint_dir_change, -1, EV_READ);
	m->joined_timer.data = m->records_io.data = m;
	json_decref(collect_new_docker_sandboxes(m));
	control_register_methods(d->control, methods, m);
	metrics_register_collector(d->metrics, write_docker_driver_metrics, NULL);
	symlink_docker_driver_socket(d->config.extra_driver_socket_path);
	driver_records_warn_of_missing_driver(d);

	return m;
}

void docker_rpc_handlers_free(struct docker_methods *m)
{
	if (!m)
		return;
	file_watch_close(&m->records_watch);
	json_decref(m->reported_sandboxes);
	free(m);
}
