/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parsers of engines' replies about networks, about themselves and about plugins, on recorded replies.
 *
 * Docker's replies are those of /networks, /networks/web, /info and /plugins/heddle:swarm/json, after:
 *
 *	heddle network create --subnet 10.7.1.0/24 web
 *	docker network create BACK --ipv6 --ip-range 10.7.2.128/25 --aux-address printer=10.7.2.9 --label tier=back
 *	docker network create --config-only --subnet 10.7.3.0/24 template
 *	docker network create --config-from template copy
 *	docker run --detach --name app --network web IMAGE
 *	heddle install --engine docker --swarm --write
 *	docker swarm init
 *	docker network create --driver heddle:swarm --scope swarm tasks
 *
 * Podman's are those of `network ls`, `network inspect back` and `info`, after:
 *
 *	podman network create --subnet 10.7.1.0/24 web		(Podman 5: with --driver heddle)
 *	podman network create BACK --disable-dns
 *
 * BACK is `--internal --subnet 10.7.2.0/24 --gateway 10.7.2.1 --subnet fd00:7::/64 back`.  The recordings leave out some of
 * Docker's networks, and most keys of the info and the plugin.  The path of Podman 5's runtime is replaced by Debian's.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/base/cleanup.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-info.h"
#include "lib/docker/engine-network.h"
#include "tests/unit/json_text.h"

#define AUTO_NETWORK AUTO(engine_network_freep) struct engine_network
#define AUTO_LIST    AUTO(engine_network_list_freep) struct engine_network_list
#define AUTO_INFO    AUTO(engine_info_freep) struct engine_info

static const int docker_versions[] = { 20, 26, 28 }, podman_versions[] = { 4, 5 };

/* Return: owned by the caller. */
static json_t *load_reply(const char *engine, int version, const char *request)
{
	AUTO_FREE char *path =
		xasprintf("tests/unit/engine-replies/networks-%s-%d.json", engine, version);
	AUTO_JSON json_t *replies = json_load_file(path, 0, NULL);

	assert_non_null(json_object_get(replies, request));

	return json_incref(json_object_get(replies, request));
}

static struct engine_network get_named(const struct engine_network_list *list, const char *name)
{
	engine_network_foreach(list, network)
		if (strcmp(network->name, name) == 0)
			return *network;
	fail_msg("no network %s", name);

	return (struct engine_network){ 0 };
}

static void assert_is_back(const struct engine_network *back)
{
	assert_int_equal(strlen(back->id), 64);
	assert_non_null(strchr(back->created_at, 'T'));
	assert_string_equal(back->driver, "bridge");
	assert_true(back->is_internal);
	assert_int_equal(back->n_subnets, 2);
	assert_string_equal(back->subnets[0].subnet, "10.7.2.0/24");
	assert_string_equal(back->subnets[0].gateway, "10.7.2.1");
	assert_string_equal(back->subnets[1].subnet, "fd00:7::/64");
	assert_string_equal(back->subnets[1].ip_range, "");
}

static void dockers_list_of_networks(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(docker_versions); i++) {
		AUTO_LIST *list = engine_network_list_from_docker(
			load_reply("docker", docker_versions[i], "list"));
		const struct engine_network back = get_named(list, "back");
		const struct engine_network tasks = get_named(list, "tasks");

		assert_is_back(&back);
		assert_true(back.has_ipv6 && back.has_dns);
		assert_false(back.has_mirror_label || back.is_config_only);
		assert_string_equal(back.ipam_driver, "default");
		assert_string_equal(back.subnets[0].ip_range, "10.7.2.128/25");
		assert_json(back.subnets[0].aux_addresses, "{'printer': '10.7.2.9'}");
		assert_json(back.labels, "{'tier': 'back'}");
		assert_true(get_named(list, "template").is_config_only);
		assert_string_equal(get_named(list, "copy").config_from, "template");
		assert_false(get_named(list, "bridge").has_dns);
		/* Docker 20.10 sends [], and Docker 28 null. */
		assert_int_equal(get_named(list, "none").n_subnets, 0);
		/* A swarm's network has null for its options, labels and containers. */
		assert_string_equal(tasks.scope, "swarm");
		assert_int_equal(tasks.driver_kind, DRIVER_HEDDLE_SWARM);
		assert_null(tasks.network_option);
		assert_int_equal(tasks.n_members, 0);
	}
}

static void dockers_mirror_with_a_container(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(docker_versions); i++) {
		AUTO_NETWORK *web = engine_network_from_docker(
			load_reply("docker", docker_versions[i], "inspect"));

		assert_int_equal(web->driver_kind, DRIVER_HEDDLE);
		assert_int_equal(web->ipam_driver_kind, DRIVER_HEDDLE);
		assert_json(web->ipam_options, "{'network': 'web'}");
		assert_string_equal(web->network_option, "web");
		assert_true(web->has_mirror_label);
		assert_false(web->is_internal || web->has_ipv6);
		assert_int_equal(web->n_members, 1);
		assert_string_equal(web->members[0].name, "app");
		assert_true(web->members[0].has_container);
		assert_int_equal(strlen(web->members[0].endpoint_id), 64);
		assert_null(engine_network_find_member(web, web->members[0].container_id));
	}
}

static void podmans_networks(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(podman_versions); i++) {
		const int version = podman_versions[i];
		AUTO_LIST *list =
			engine_network_list_from_podman(load_reply("podman", version, "list"));
		AUTO_NETWORK *back =
			engine_network_from_podman(load_reply("podman", version, "inspect"));
		const struct engine_network web = get_named(list, "web");

		assert_is_back(back);
		assert_false(back->has_dns);
		assert_string_equal(back->interface, version == 4 ? "cni-podman2" : "podman1");
		assert_false(web.is_internal);
		assert_int_equal(web.has_dns, version == 4);
		assert_int_equal(web.driver_kind, version == 4 ? DRIVER_OTHER : DRIVER_HEDDLE);
	}
}

static void dockers_info_and_plugin(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(docker_versions); i++) {
		const int version = docker_versions[i];
		AUTO_INFO *info = engine_info_from_docker(load_reply("docker", version, "info"));
		AUTO_JSON json_t *plugin = load_reply("docker", version, "plugin");

		assert_int_equal(info->major_version, version);
		assert_string_equal(info->default_runtime, "runc");
		assert_int_equal(engine_plugin_parse_state(plugin), ENGINE_PLUGIN_ENABLED);
		json_object_set_new(plugin, "Enabled", json_false());
		assert_int_equal(engine_plugin_parse_state(plugin), ENGINE_PLUGIN_DISABLED);
	}
}

static void podmans_info(void **)
{
	for (size_t i = 0; i < ARRAY_SIZE(podman_versions); i++) {
		const int version = podman_versions[i];
		AUTO_INFO *info = engine_info_from_podman(load_reply("podman", version, "info"));

		assert_string_equal(info->network_backend, version == 4 ? "cni" : "netavark");
		assert_int_equal(info->has_heddle_driver, version == 5);
		assert_string_equal(info->default_runtime, "runc");
		assert_string_equal(info->default_runtime_path, "/usr/bin/runc");
	}
}

static void absent_and_empty_values(void **)
{
	AUTO_NETWORK *podman = engine_network_from_podman(json_object());
	AUTO_NETWORK *docker = engine_network_from_docker(
		json_of_text("{'Options': {'network': ''}, 'Labels': {'heddle.network': ''},"
			     " 'Containers': {'ep-1': {'EndpointID': '1'}}}"));

	assert_true(podman->has_dns);
	assert_string_equal(docker->network_option, "");
	assert_true(docker->has_mirror_label);
	assert_false(engine_network_find_member(docker, "1")->has_container);
	assert_null(engine_network_from_docker(NULL));
	assert_null(engine_network_list_from_docker(json_of_text("{'message': 'refused'}")));
	assert_null(engine_network_list_find(NULL, ""));
	assert_null(engine_info_from_docker(NULL));
	assert_int_equal(engine_plugin_parse_state(NULL), ENGINE_PLUGIN_MISSING);
}

static void a_removal_keeps_the_other_networks(void **)
{
	AUTO_LIST *list = engine_network_list_from_docker(
		json_of_text("[{'Id': 'a'}, {'Id': 'b'}, {'Id': 'c'}]"));

	engine_network_list_remove(list, 1);
	assert_int_equal(list->count, 2);
	assert_null(engine_network_list_find(list, "b"));
	assert_ptr_equal(engine_network_list_find(list, "c"), &list->items[1]);
}

static void names_of_drivers(void **)
{
	static const struct {
		const char *name;
		enum driver_kind kind;
		bool has_prefix, is_in_name;
	} rows[] = {
		{ "heddle", DRIVER_HEDDLE, true, true },
		{ "heddle:swarm", DRIVER_HEDDLE_SWARM, true, true },
		{ "heddle:latest", DRIVER_HEDDLE_AT_START, true, true },
		{ "example/heddle:swarm", DRIVER_HEDDLE_INSIDE, false, true },
		{ "bridge", DRIVER_OTHER, false, false },
		{ "", DRIVER_OTHER, false, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		assert_int_equal(driver_kind_parse(rows[i].name), rows[i].kind);
		assert_int_equal(driver_has_heddle_prefix(rows[i].kind), rows[i].has_prefix);
		assert_int_equal(driver_has_heddle_in_name(rows[i].kind), rows[i].is_in_name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(dockers_list_of_networks),
		cmocka_unit_test(dockers_mirror_with_a_container),
		cmocka_unit_test(podmans_networks),
		cmocka_unit_test(dockers_info_and_plugin),
		cmocka_unit_test(podmans_info),
		cmocka_unit_test(absent_and_empty_values),
		cmocka_unit_test(a_removal_keeps_the_other_networks),
		cmocka_unit_test(names_of_drivers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
