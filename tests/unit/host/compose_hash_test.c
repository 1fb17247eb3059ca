/* SPDX-License-Identifier: GPL-2.0-or-later */
/* compose_hash_test - the limits of the search; podman-compose.bats has the files of a real Compose */
#include <sha256.h>
#include <stdio.h>

#include "host/networks/compose-hash.h"
#include "lib/base/memory.h"
#include "tests/unit/json_text.h"

/* The verdict on a file with @n_labels option labels of @size bytes, and the first @n_options in driver_opts. */
static enum compose_verdict check_file(size_t n_labels, size_t size, size_t n_options)
{
	AUTO_JSON json_t *labels = json_object(), *options = json_object(), *file = nullptr,
			 *doc = nullptr;
	AUTO_FREE char *value = memset(xcalloc(size + 1, 1), 'x', size), *text = nullptr;
	char digest[SHA256_DIGEST_STRING_LENGTH], label[64];

	for (size_t i = 0; i < n_labels; i++) {
		snprintf(label, sizeof(label), "heddle.opt.o%05zu", i);
		json_object_set_new(labels, label, json_string(value));
		if (i < n_options)
			json_object_set_new(options, strrchr(label, '.') + 1, json_string(value));
	}
	file = json_pack("{s:s, s:s, s:O*, s:{}, s:O}", "name", "n", "driver", "heddle",
			 "driver_opts", n_options > 0 ? options : nullptr, "ipam", "labels",
			 labels);
	text = json_dumps(file, JSON_COMPACT);
	assert_non_null(text);
	json_object_set_new(labels, "com.docker.compose.network", json_string("default"));
	json_object_set_new(labels, "com.docker.compose.config-hash",
			    json_string(SHA256Data((const uint8_t *)text, strlen(text), digest)));
	doc = json_pack("{s:s, s:s, s:O}", "name", "n", "driver", "heddle", "labels", labels);

	return compose_check_network(doc, COMPOSE_REQUEST);
}

static void up_to_the_limits_any_labels_may_be_in_driver_opts(void **)
{
	for (size_t n = 0; n <= COMPOSE_MIXED_LABELS_MAX; n++)
		assert_int_equal(check_file(COMPOSE_MIXED_LABELS_MAX, 1, n), COMPOSE_ACCEPTED);
	assert_int_equal(check_file(2, COMPOSE_MIXED_BYTES_MAX / 2 - 64, 1), COMPOSE_ACCEPTED);
}

static void past_a_limit_only_all_or_none_are_tried(void **)
{
	static const struct {
		size_t n_labels, size;
	} files[] = {
		{ COMPOSE_MIXED_LABELS_MAX + 1, 1 },
		{ 1000, 1 },
		{ 2, COMPOSE_MIXED_BYTES_MAX / 2 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
		const size_t n = files[i].n_labels;

		assert_int_equal(check_file(n, files[i].size, 0), COMPOSE_ACCEPTED);
		assert_int_equal(check_file(n, files[i].size, n), COMPOSE_ACCEPTED);
		assert_int_equal(check_file(n, files[i].size, 1), COMPOSE_OTHER_HASH);
	}
}

static void a_malformed_network_matches_no_hash(void **)
{
	AUTO_JSON json_t *doc =
		json_of_text("{'name': 1, 'options': [], 'subnets': [7, {'subnet': [], "
			     "'lease_range': {'start_ip': '10.0.0.1', 'end_ip': '::1'}}],"
			     " 'labels': {'com.docker.compose.network': 'a', "
			     "'com.docker.compose.config-hash': '0', 'heddle.opt.': null}}");

	assert_int_equal(compose_check_network(doc, COMPOSE_REQUEST), COMPOSE_OTHER_HASH);
	assert_int_equal(compose_check_network(doc, COMPOSE_STORED), COMPOSE_OTHER_HASH);
	assert_int_equal(compose_check_network(nullptr, COMPOSE_STORED), COMPOSE_ACCEPTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(up_to_the_limits_any_labels_may_be_in_driver_opts),
		cmocka_unit_test(past_a_limit_only_all_or_none_are_tried),
		cmocka_unit_test(a_malformed_network_matches_no_hash),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
