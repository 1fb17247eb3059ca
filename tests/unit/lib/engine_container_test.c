/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine_container_test - parse what real engines have said about their containers
 *
 * Each file engine-replies/containers-ENGINE.json has one engine's replies after the commands below.  Most
 * keys that heddle does not read are left out; the values are unchanged.
 *
 *	network create --ipv6 --subnet 10.77.0.0/24 --gateway 10.77.0.1 --subnet fd77::/64 --gateway fd77::1 net
 *	run -d --name web --hostname front --label tier=web --network net --network-alias www
 *	    --ip 10.77.0.5 --ip6 fd77::5 --mac-address 02:00:00:00:00:05 --dns 10.77.0.53
 *	    --restart always --stop-signal SIGQUIT -p 8080:80 -p 127.0.0.1:5353:53/udp --expose 81
 *	    --health-cmd true --health-interval 2s --health-timeout 20s bb
 *	create --name idle --network net --rm -p 8081:80 bb
 *	run -d --name failed --network none bb /missing
 *	commit -c 'LABEL tier=base' idle img
 *
 * With Docker, idle is also connected to a network "back" with `--link web:site --driver-opt color=blue`, and from
 * version 28 on `--gw-priority 7`.  The events go on until web is renamed, and it and net are removed.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <netinet/in.h>
#include <string.h>
#include <time.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"
#include "lib/docker/engine-event.h"

#define FULL_ID_LEN 64

enum { WEB, IDLE, FAILED, N_CONTAINERS }; /* the order in "inspect" */

/* A recording, and what differs between the engines. */
struct recording {
	const char *name;
	bool is_podman;
	const char *any_host_ip; /* of a published port without an address */
	const char *no_restart_policy, *stop_signal;
	size_t n_dns_names;
	int gateway_priority;
	bool omits_start_error, omits_network_none;
};

static struct recording docker_20 = { .name = "docker-20",
				      .any_host_ip = "0.0.0.0",
				      .no_restart_policy = "no",
				      .stop_signal = "SIGQUIT" };
static struct recording docker_26 = { .name = "docker-26",
				      .any_host_ip = "0.0.0.0",
				      .no_restart_policy = "no",
				      .stop_signal = "SIGQUIT",
				      .n_dns_names = 4 };
static struct recording docker_28 = { .name = "docker-28",
				      .any_host_ip = "0.0.0.0",
				      .no_restart_policy = "no",
				      .stop_signal = "SIGQUIT",
				      .n_dns_names = 4,
				      .gateway_priority = 7 };
static struct recording podman_4 = { .name = "podman-4",
				     .is_podman = true,
				     .any_host_ip = "",
				     .no_restart_policy = "",
				     .stop_signal = "",
				     .omits_start_error = true,
				     .omits_network_none = true };
static struct recording podman_5 = { .name = "podman-5",
				     .is_podman = true,
				     .any_host_ip = "0.0.0.0",
				     .no_restart_policy = "no",
				     .stop_signal = "SIGQUIT" };

/* Return: owned by the caller. */
static json_t *load_reply(const struct recording *engine, const char *key)
{
	AUTO_FREE char *path =
		xasprintf("tests/unit/engine-replies/containers-%s.json", engine->name);
	AUTO_JSON json_t *replies = json_load_file(path, 0, NULL);

	assert_non_null(json_object_get(replies, key));

	return json_incref(json_object_get(replies, key));
}

static struct engine_container *inspect(const struct recording *engine, size_t index)
{
	AUTO_JSON json_t *all = load_reply(engine, "inspect");

	return engine_container_from_inspect(json_incref(json_array_get(all, index)));
}

static const char *get_first(const json_t *strings)
{
	return json_string_value(json_array_get(strings, 0)) ?: "";
}

static bool has_port(const struct engine_ports *ports, const char *host_ip, int host_port,
		     int container_port, int proto)
{
	char text[IP_STRLEN];

	for (size_t i = 0; i < ports->count; i++) {
		const struct port_mapping *port = &ports->items[i];
		const char *ip = ip_is_set(&port->host_ip) ? ip_str(&port->host_ip, text) : "";

		if (strcmp(ip, host_ip) == 0 && port->host_port == host_port &&
		    port->container_port == container_port && port->proto == proto)
			return true;
	}

	return false;
}

static void assert_address(const struct recording *engine, const struct engine_address *address,
			   const char *ip, int prefix_len, const char *gateway)
{
	assert_string_equal(address->ip, ip);
	assert_int_equal(address->prefix_len, prefix_len);
	assert_string_equal(address->gateway, gateway);
	assert_string_equal(address->static_ip, engine->is_podman ? "" : ip);
}

static void assert_networking_of_web(const struct recording *engine,
				     const struct engine_container *c)
{
	const struct engine_endpoint *endpoint = &c->endpoints[0];

	assert_int_equal(c->n_endpoints, 1);
	assert_string_equal(endpoint->network_name, "net");
	assert_string_not_equal(endpoint->network_id, "");
	assert_int_equal(strlen(endpoint->id), engine->is_podman ? 0 : FULL_ID_LEN);
	assert_string_equal(endpoint->mac, "02:00:00:00:00:05");
	assert_address(engine, &endpoint->addresses[ENGINE_IPV4], "10.77.0.5", 24, "10.77.0.1");
	assert_address(engine, &endpoint->addresses[ENGINE_IPV6], "fd77::5", 64, "fd77::1");
	/* Docker has a binding for each family.  The port that is only exposed has none. */
	assert_int_equal(c->published_ports.count, engine->is_podman ? 2 : 3);
	assert_true(has_port(&c->published_ports, "127.0.0.1", 5353, 53, IPPROTO_UDP));
	assert_true(has_port(&c->published_ports, engine->any_host_ip, 8080, 80, IPPROTO_TCP));
}

static void assert_config_of_web(const struct recording *engine, const struct engine_container *c)
{
	assert_int_equal(strlen(c->id), FULL_ID_LEN);
	assert_true(strlen(c->image_id) >= FULL_ID_LEN);
	assert_string_equal(c->name, "web");
	assert_string_equal(c->hostname, "front");
	assert_string_equal(json_text(c->labels, "tier"), "web");
	assert_string_equal(c->stop_signal, engine->stop_signal);
	assert_int_equal(c->is_from_podman, engine->is_podman);
	assert_true(c->is_running && c->was_ever_started && c->pid > 0);
	assert_non_null(strstr(c->sandbox_key, "/netns/"));
	assert_networking_of_web(engine, c);
	assert_string_equal(get_first(c->endpoints[0].aliases), "www");
	assert_int_equal(json_array_size(c->endpoints[0].dns_names), engine->n_dns_names);
}

static void assert_host_config_of_web(const struct recording *engine,
				      const struct engine_container *c)
{
	assert_string_equal(c->network_mode, engine->is_podman ? "bridge" : "net");
	assert_string_equal(c->runtime, engine->is_podman ? "oci" : "runc");
	assert_string_equal(c->restart_policy, "always");
	assert_string_equal(get_first(c->dns_servers), "10.77.0.53");
	assert_false(c->is_auto_removed);
	assert_int_equal(c->requested_ports.count, 2);
	assert_true(has_port(&c->requested_ports, "127.0.0.1", 5353, 53, IPPROTO_UDP));
}

static void check_running_container(const struct recording *engine)
{
	AUTO(engine_container_freep) struct engine_container *c = inspect(engine, WEB);

	assert_config_of_web(engine, c);
	assert_host_config_of_web(engine, c);
	assert_string_equal(c->status, "running");
	assert_true(c->health.is_configured && c->health.is_active);
	assert_int_equal(c->health.interval_ms, 2000);
	assert_int_equal(c->health.timeout_ms, 20000);
	assert_string_equal(c->health.status, "healthy");
	assert_true(strcmp(c->health.last_run_at, c->started_at) > 0);
}

static void check_created_container(const struct recording *engine)
{
	AUTO(engine_container_freep) struct engine_container *c = inspect(engine, IDLE);
	const struct engine_endpoint *back = engine_endpoint_find_by_network_name(c, "back");

	assert_string_equal(c->status, "created");
	assert_false(c->is_running || c->was_ever_started || c->pid);
	assert_string_equal(c->finished_at, "0001-01-01T00:00:00Z");
	assert_true(c->is_auto_removed);
	assert_string_equal(c->restart_policy, engine->no_restart_policy);
	assert_int_equal(json_object_size(c->labels), 0);
	/* Podman 4 has a state of health even without a check. */
	assert_false(c->health.is_configured || c->health.is_active);
	assert_int_equal(c->requested_ports.count, 1);
	assert_int_equal(c->published_ports.count, engine->is_podman ? 1 : 0);
	if (engine->is_podman)
		return;
	assert_non_null(back);
	assert_string_equal(back->network_id, "");
	assert_string_equal(get_first(back->links), "web:site");
	assert_string_equal(json_text(back->driver_options, "color"), "blue");
	assert_int_equal(back->gateway_priority, engine->gateway_priority);
	engine_container_set_network_id(c, (size_t)(back - c->endpoints), "1234");
	assert_ptr_equal(engine_endpoint_find_by_network_id(c, "1234"), back);
}

static void check_failed_container(const struct recording *engine)
{
	AUTO(engine_container_freep) struct engine_container *c = inspect(engine, FAILED);

	assert_string_equal(c->network_mode, "none");
	assert_int_equal(c->n_endpoints, engine->omits_network_none ? 0 : 1);
	assert_int_equal(!strstr(c->start_error, "/missing"), engine->omits_start_error);
	assert_int_equal(c->exit_code, engine->is_podman ? 0 : 127);
}

static void check_list_agrees_with_inspect(const struct recording *engine)
{
	AUTO(engine_container_list_freep)
	struct engine_container_list *list =
		engine_container_list_from_ps(load_reply(engine, "ps"));
	AUTO(engine_container_list_freep)
	struct engine_container_list *inspected =
		engine_container_list_from_inspect(load_reply(engine, "inspect"));
	const struct engine_container *web =
		engine_container_list_find(list, inspected->items[WEB].id);
	size_t n = 0;

	engine_container_foreach(inspected, c) {
		const struct engine_container *listed = engine_container_list_find(list, c->id);

		assert_non_null(listed);
		assert_string_equal(listed->name, c->name);
		assert_string_equal(listed->status, c->status);
		n++;
	}
	assert_int_equal(n, N_CONTAINERS);
	assert_string_equal(json_text(web->labels, "tier"), "web");
	assert_non_null(engine_endpoint_find_by_network_name(web, "net"));
	if (!engine->is_podman)
		assert_networking_of_web(engine, web);
}

static void check_stored_files(const struct recording *engine)
{
	AUTO(engine_container_freep)
	struct engine_container *config =
		engine_container_from_stored_config(load_reply(engine, "config.v2.json"));
	AUTO(engine_container_freep)
	struct engine_container *host_config =
		engine_container_from_stored_host_config(load_reply(engine, "hostconfig.json"));

	assert_config_of_web(engine, config);
	assert_host_config_of_web(engine, host_config);
}

static void check_events(const struct recording *engine)
{
	static const enum engine_event_kind kinds[] = {
		ENGINE_EVENT_CONNECTED,	      ENGINE_EVENT_CONTAINER_STARTED,
		ENGINE_EVENT_HEALTH_CHANGED,  ENGINE_EVENT_CONTAINER_RENAMED,
		ENGINE_EVENT_DISCONNECTED,    ENGINE_EVENT_CONTAINER_REMOVED,
		ENGINE_EVENT_NETWORK_REMOVED,
	};
	AUTO(engine_container_freep) struct engine_container *web = inspect(engine, WEB);
	AUTO_JSON json_t *events = load_reply(engine, "events");

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const struct engine_event event = engine_event_from_json(json_array_get(events, i));

		assert_int_equal(event.kind, kinds[i]);
		assert_string_equal(event.container_id,
				    kinds[i] == ENGINE_EVENT_NETWORK_REMOVED ? "" : web->id);
	}
}

static void recorded_replies_are_parsed(void **state)
{
	const struct recording *engine = *state;
	AUTO_JSON json_t *image_labels = engine_image_parse_labels(load_reply(engine, "image"));

	assert_string_equal(json_text(image_labels, "tier"), "base");
	check_running_container(engine);
	check_created_container(engine);
	check_failed_container(engine);
	check_list_agrees_with_inspect(engine);
	if (engine->is_podman)
		return;
	check_stored_files(engine);
	check_events(engine);
}

static void no_reply_gives_no_container(void **)
{
	assert_null(engine_container_from_inspect(NULL));
	assert_null(engine_container_from_stored_config(NULL));
	assert_null(engine_container_from_stored_host_config(NULL));
	assert_null(engine_container_list_from_ps(NULL));
	assert_null(engine_container_list_find(NULL, ""));
	assert_null(engine_endpoint_find_by_id(NULL, ""));
	assert_int_equal(engine_event_from_json(NULL).kind, ENGINE_EVENT_OTHER);
}

static void values_of_the_wrong_type_are_not_set(void **)
{
	json_t *doc = json_pack("[n, {s:i, s:[i], s:[], s:[n], s:[i], s:{s:[i], s:{s:i}}}]", "Id",
				1, "Names", 2, "State", "Networks", "Ports", 3, "NetworkSettings",
				"Networks", 4, "Ports", "80/tcp", 5);
	AUTO(engine_container_list_freep)
	struct engine_container_list *list = engine_container_list_from_ps(doc);

	assert_int_equal(list->count, 2);
	engine_container_foreach(list, c) {
		assert_string_equal(c->id, "");
		assert_string_equal(c->name, "");
		assert_string_equal(c->status, "");
		assert_int_equal(c->n_endpoints, 0);
		assert_int_equal(c->published_ports.count, 0);
	}
}

/* For a container with five restarts that was last started @age_s ago, in the time zone +02:00. */
static int count_recent_restarts(const char *status, time_t age_s)
{
	const time_t local_time = time(NULL) - age_s + 7200;
	AUTO(engine_container_freep) struct engine_container *c = NULL;
	char started_at[64];
	struct tm tm;

	strftime(started_at, sizeof(started_at), "%FT%T.123456789+02:00",
		 gmtime_r(&local_time, &tm));
	c = engine_container_from_inspect(json_pack("{s:i, s:{s:s, s:b, s:s}}", "RestartCount", 5,
						    "State", "Status", status, "Restarting",
						    strcmp(status, "restarting") == 0, "StartedAt",
						    started_at));

	return engine_container_count_recent_restarts(c);
}

static void only_recent_or_due_restarts_count(void **)
{
	assert_int_equal(count_recent_restarts("running", 0), 5);
	assert_int_equal(count_recent_restarts("running", 61), 0);
	assert_int_equal(count_recent_restarts("exited", 61), 0);
	/* Docker's back-off grows to a minute. */
	assert_int_equal(count_recent_restarts("restarting", 61), 5);
	assert_int_equal(count_recent_restarts("stopped", 61), 5);
}

#define RECORDING_TEST(engine)                                                                     \
	{ .name = "replies_of_" #engine "_are_parsed",                                             \
	  .test_func = recorded_replies_are_parsed,                                                \
	  .initial_state = &(engine) }

int main(void)
{
	const struct CMUnitTest tests[] = {
		RECORDING_TEST(docker_20),
		RECORDING_TEST(docker_26),
		RECORDING_TEST(docker_28),
		RECORDING_TEST(podman_4),
		RECORDING_TEST(podman_5),
		cmocka_unit_test(no_reply_gives_no_container),
		cmocka_unit_test(values_of_the_wrong_type_are_not_set),
		cmocka_unit_test(only_recent_or_due_restarts_count),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
