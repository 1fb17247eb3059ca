/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The reader and the writer of a Docker sandbox's state, on what real drivers have written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <glob.h>

#include "lib/base/cleanup.h"
#include "lib/docker/sandbox-state.h"
#include "tests/unit/json_text.h"

#define AUTO_STATE AUTO(sandbox_state_clear) struct sandbox_state

#define assert_ip_text(ip, text) assert_string_equal(ip_str(ip, (char[IP_STRLEN]){ 0 }), text)

/* @doc: consumed */
static struct sandbox_state parse_state(json_t *doc)
{
	const struct sandbox_state state = sandbox_state_from_json(doc);

	assert_non_null(doc);
	json_decref(doc);

	return state;
}

/* @expected: consumed */
static void assert_written_as(const struct sandbox_state *state, json_t *expected)
{
	AUTO_JSON json_t *doc = sandbox_state_to_json(state);
	AUTO_FREE char *text = json_dumps(doc, JSON_SORT_KEYS);
	AUTO_FREE char *expected_text = json_dumps(expected, JSON_SORT_KEYS);

	json_decref(expected);
	assert_string_equal(text, expected_text);
}

/* Without its sources, a state can only be written from its members. */
static void assert_members_have_everything(struct sandbox_state *state)
{
	json_t *expected = MOVE_PTR(state->source);

	(void)json_object_del(expected, "netAdmin"); /* only 3.0.0 uses it */
	state->spare.source = NULL;
	for (size_t i = 0; i < ARRAY_SIZE(state->default_route); i++)
		state->default_route[i].source = NULL;
	for (size_t i = 0; i < state->n_dns_servers; i++)
		state->dns_servers[i].source = NULL;
	for (size_t i = 0; i < state->n_foreign_endpoints; i++)
		state->foreign_endpoints[i].source = NULL;
	assert_written_as(state, expected);
}

static void every_sample_is_written_as_it_was_read(void **)
{
	glob_t samples;

	assert_int_equal(glob("tests/stored/docker-sandbox-*.json", 0, NULL, &samples), 0);
	for (size_t i = 0; i < samples.gl_pathc; i++) {
		AUTO_STATE state = parse_state(json_load_file(samples.gl_pathv[i], 0, NULL));

		assert_written_as(&state, json_load_file(samples.gl_pathv[i], 0, NULL));
		assert_members_have_everything(&state);
	}
	globfree(&samples);
}

static void members_of_a_container_with_two_networks(void **)
{
	AUTO_STATE state =
		parse_state(json_load_file("tests/stored/docker-sandbox-3.json", 0, NULL));
	const struct sandbox_network *listed = sandbox_state_find_network(&state, "listed");

	assert_int_equal(state.last_pid_at_join, 324);
	assert_int_equal(state.init_pid, 362);
	assert_int_equal(state.n_networks, 2);
	assert_true(listed->has_dns && listed->is_external);
	assert_ip_text(&listed->address.addr, "10.7.1.2");
	assert_ip_text(&listed->gateway[0], "10.7.1.1");
	assert_false(sandbox_state_find_network(&state, "back")->is_external);
	assert_int_equal(state.dns_servers[0].place, ALLOW_PLACE_LAN);
	assert_string_equal(sandbox_state_find_pending_step(&state, "resolver")->error, "");
}

static const char beside_macvlan[] =
	"{'path': '/a', 'replies': true, 'displaced': {'route6': 'fd01::1'},"
	" 'route6': {'endpoint': 'e', 'gateway': 'fd02::1'}, 'pending': {'resolver': ''},"
	" 'released': [{'hostPort': 80, 'containerPort': 80, 'protocol': 'tcp'}],"
	" 'foreign': {'f': {'network': 'lan', 'mac': '', 'ipv4': '', 'ipv6': 'fd01::2',"
	"                   'gateway4': '', 'gateway6': 'fd01::1'}}}";

static void members_of_a_container_beside_a_macvlan(void **)
{
	AUTO_STATE state = parse_state(json_of_text(beside_macvlan));

	assert_null(state.default_route[0].endpoint_id);
	assert_ip_text(&state.default_route[1].gateway, "fd02::1");
	assert_ip_text(&state.displaced_gateway[1], "fd01::1");
	assert_ip_text(&state.foreign_endpoints[0].address[1], "fd01::2");
	assert_members_have_everything(&state);
}

static void what_is_undone_loses_its_key(void **)
{
	AUTO_STATE state = parse_state(json_of_text(beside_macvlan));

	state.has_reply_routes = false;
	state.displaced_gateway[1] = (struct ip_addr){ 0 };
	free(MOVE_PTR(state.default_route[1].endpoint_id));
	json_decref(MOVE_PTR(state.released_port_mappings));
	sandbox_state_remove_pending_step(&state, "resolver");
	sandbox_state_remove_foreign_endpoint(&state, 0);
	assert_written_as(&state, json_of_text("{'path': '/a'}"));
}

static void what_a_later_release_has_added_survives_a_rewrite(void **)
{
	json_t *doc = json_load_file("tests/stored/docker-sandbox-1.json", 0, NULL);
	AUTO_JSON json_t *added =
		json_of_text("{'later': [1], 'spare': {'later': 2},"
			     " 'route4': {'later': 3}, 'pending': {'later': ''}}");
	AUTO_STATE state = { 0 };

	assert_int_equal(json_object_update_recursive(doc, added), 0);
	state = parse_state(json_deep_copy(doc));
	state.spare.are_ports_final = false;
	sandbox_state_remove_pending_step(&state, "resolver");
	assert_int_equal(json_object_del(json_object_get(doc, "spare"), "final"), 0);
	assert_int_equal(json_object_del(json_object_get(doc, "pending"), "resolver"), 0);
	assert_written_as(&state, doc);
}

static void malformed_values_count_as_not_set(void **)
{
	AUTO_STATE state =
		parse_state(json_of_text("{'path': 1, 'init': 'x', 'spare': [], 'route4': 1,"
					 " 'endpoints': [1], 'names': {'web': 1}}"));

	assert_written_as(&state, json_of_text("{'path': '', 'names': {'web': ''},"
					       " 'external': {}}"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_sample_is_written_as_it_was_read),
		cmocka_unit_test(members_of_a_container_with_two_networks),
		cmocka_unit_test(members_of_a_container_beside_a_macvlan),
		cmocka_unit_test(what_is_undone_loses_its_key),
		cmocka_unit_test(what_a_later_release_has_added_survives_a_rewrite),
		cmocka_unit_test(malformed_values_count_as_not_set),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
