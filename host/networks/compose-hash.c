/* SPDX-License-Identifier: GPL-2.0-or-later */
/* compose-hash - see compose-hash.h */
#include "host/networks/compose-hash.h"

#include <sha256.h>
#include <stdio.h>
#include <string.h>

#include "host/networks/option-labels.h"
#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"

#define OWN_LABEL_PREFIX "com.docker.compose." /* Compose adds these after it has made the hash */
#define HASH_LABEL	 OWN_LABEL_PREFIX "config-hash"
#define DOCKER_MTU	 "com.docker.network.driver.mtu"

/* The parts of the hashed text, in its order.  Each has a list of the texts that it may have had. */
enum part {
	PART_NAME,
	PART_DRIVER,
	PART_OPTIONS,
	PART_IPAM,
	PART_INTERNAL,
	PART_ATTACHABLE,
	PART_LABELS,
	PART_IPV4,
	PART_IPV6,
	PART_END,
	N_PARTS,
};

/* ---- the texts of the parts ---------------------------------------------------- */

/* Add @prefix and @value to @texts, as Go's encoding/json writes it.  @value: consumed. */
static void add_text(struct strlist *texts, const char *prefix, json_t *value, size_t flags)
{
	AUTO_FREE char *json = json_dumps(value, flags | JSON_COMPACT | JSON_ENCODE_ANY);
	AUTO_FREE char *text = nullptr;
	size_t len;
	FILE *out = xcheck_alloc(open_memstream(&text, &len));

	fputs(prefix, out);
	for (const char *c = json ?: ""; *c; c++) {
		if (strchr("&<>", *c))
			fprintf(out, "\\u%04x", (unsigned int)*c);
		else
			fputc(*c, out);
	}
	fclose(out);
	if (!strlist_has(texts, xcheck_alloc(text)))
		strlist_add(texts, text);
	json_decref(value);
}

/* The same for a map, which is sorted, and omitted if it is empty.  @map: borrowed. */
static void add_map(struct strlist *texts, const char *prefix, json_t *map)
{
	if (json_object_size(map) > 0)
		add_text(texts, prefix, json_incref(map), JSON_SORT_KEYS);
	else
		strlist_add(texts, "");
}

/* Add @options as driver_opts, and also with the MTU that has arrived, under each of its names. */
static void add_options(struct strlist *texts, const json_t *doc, json_t *options)
{
	static const char *const mtu_names[] = { "mtu", DOCKER_MTU };
	const json_t *arrived = json_object_get(doc, "options");
	json_t *mtu = json_object_get(arrived, "mtu") ?: json_object_get(arrived, DOCKER_MTU);

	add_map(texts, ",\"driver_opts\":", options);
	for (size_t i = 0; mtu && i < ARRAY_SIZE(mtu_names); i++) {
		AUTO_JSON json_t *with_mtu = json_copy(options);

		json_object_set(with_mtu, mtu_names[i], mtu);
		add_map(texts, ",\"driver_opts\":", with_mtu);
	}
}

/* Add each subset of the labels' @options, or without @may_mix only none and all. */
static void add_option_subsets(struct strlist *texts, const json_t *doc, json_t *options,
			       bool may_mix)
{
	const unsigned int n_proper = may_mix ? (1U << json_object_size(options)) - 1 : 1;

	for (unsigned int mask = 0; mask < n_proper; mask++) {
		AUTO_JSON json_t *subset = json_object();
		unsigned int rest = mask;

		JSON_EACH_MEMBER(option, value, options) {
			if (rest & 1)
				json_object_set(subset, option, value);
			rest >>= 1;
		}
		add_options(texts, doc, subset);
	}
	add_options(texts, doc, options);
}

/* Return: the ip_range from which Podman has made @range, its second address to its last; or NULL. */
static json_t *restore_ip_range(const json_t *range)
{
	char text[IP_NET_STRLEN];
	struct ip_addr last;
	struct ip_net net;

	if (ip_parse(json_text(range, "start_ip"), &net.addr) < 0 ||
	    ip_parse(json_text(range, "end_ip"), &last) < 0 || last.family != net.addr.family)
		return nullptr;
	net.len = ip_bits(last.family);
	while (net.len > 0 && !ip_net_contains(&net, &last))
		net.len--;
	net.addr = ip_net_first(&net);

	return json_string(ip_net_str(&net, text));
}

/* What heddle may have chosen itself.  A mask has these bits for each subnet. */
enum { CHOSE_SUBNET = 1, CHOSE_GATEWAY = 2, CHOSE_RANGE = 4, CHOICE_BITS = 3 };

/* Return: ipam.config without what the mask @chosen names, owned by the caller; NULL if it is empty. */
static json_t *restore_pools(const json_t *doc, unsigned int chosen)
{
	AUTO_JSON json_t *pools = json_array();

	JSON_EACH(subnet, json_object_get(doc, "subnets")) {
		json_t *pool = json_pack("{s:O*, s:O*, s:o*}", "subnet",
					 json_object_get(subnet, "subnet"), "gateway",
					 json_object_get(subnet, "gateway"), "ip_range",
					 restore_ip_range(json_object_get(subnet, "lease_range")));

		if (chosen & CHOSE_GATEWAY)
			(void)json_object_del(pool, "gateway");
		if (chosen & CHOSE_RANGE)
			(void)json_object_del(pool, "ip_range");
		if (!(chosen & CHOSE_SUBNET))
			(void)json_array_append(pools, pool);
		json_decref(pool);
		chosen >>= CHOICE_BITS;
	}

	return json_array_size(pools) > 0 ? MOVE_PTR(pools) : nullptr;
}

static void add_ipams(struct strlist *texts, const json_t *doc, enum compose_source source)
{
	static const char *const drivers[] = { nullptr, "default", "host-local", "heddle" };
	/* A stored network has at most one subnet of each family. */
	const unsigned int n_masks = source == COMPOSE_STORED ? 1U << (2 * CHOICE_BITS) : 1;

	for (unsigned int chosen = 0; chosen < n_masks; chosen++)
		for (size_t i = 0; i < ARRAY_SIZE(drivers); i++)
			add_text(texts, ",\"ipam\":",
				 json_pack("{s:s*, s:o*}", "driver", drivers[i], "config",
					   restore_pools(doc, chosen)),
				 0);
}

/* ---- the search ---------------------------------------------------------------- */

/* Whether one text of each part gives @hash.  A beginning that several share is hashed once. */
static bool has_combination(const struct strlist parts[N_PARTS], const char *hash)
{
	char digest[SHA256_DIGEST_STRING_LENGTH];
	SHA256_CTX before[N_PARTS + 1];
	size_t choices[N_PARTS] = { 0 }, changed = 0;

	SHA256Init(&before[0]);
	for (;;) {
		for (size_t i = changed; i < N_PARTS; i++) {
			const char *text = parts[i].items[choices[i]];

			before[i + 1] = before[i];
			SHA256Update(&before[i + 1], (const uint8_t *)text, strlen(text));
		}
		if (strcmp(SHA256End(&before[N_PARTS], digest), hash) == 0)
			return true;
		for (changed = N_PARTS - 1; ++choices[changed] == parts[changed].count; changed--) {
			if (changed == 0)
				return false;
			choices[changed] = 0;
		}
	}
}

/* Whether @hash is that of a file with the settings of @doc, @labels, and some of @options. */
static bool has_all_settings(const json_t *doc, enum compose_source source, json_t *labels,
			     json_t *options, const char *hash)
{
	struct strlist parts[N_PARTS] = { 0 };
	bool is_found;
	size_t size;

	add_text(&parts[PART_NAME], "{\"name\":", json_string(json_text(doc, "name")), 0);
	add_text(&parts[PART_DRIVER], ",\"driver\":", json_string(json_text(doc, "driver")), 0);
	add_ipams(&parts[PART_IPAM], doc, source);
	add_map(&parts[PART_LABELS], ",\"labels\":", labels);
	size = strlen(parts[PART_IPAM].items[0]) + strlen(parts[PART_LABELS].items[0]);
	add_option_subsets(&parts[PART_OPTIONS], doc, options,
			   json_object_size(options) <= COMPOSE_MIXED_LABELS_MAX &&
				   size <= COMPOSE_MIXED_BYTES_MAX);
	for (enum part i = PART_INTERNAL; i < PART_END; i++)
		if (i != PART_LABELS)
			strlist_add(&parts[i], "");
	if (json_flag(doc, "internal"))
		strlist_add(&parts[PART_INTERNAL], ",\"internal\":true");
	strlist_add(&parts[PART_ATTACHABLE], ",\"attachable\":true");
	strlist_add(&parts[PART_IPV4], ",\"enable_ipv4\":true");
	strlist_add(&parts[PART_IPV4], ",\"enable_ipv4\":false");
	strlist_add(&parts[PART_IPV6], ",\"enable_ipv6\":true");
	strlist_add(&parts[PART_IPV6], ",\"enable_ipv6\":false");
	strlist_add(&parts[PART_END], "}");

	is_found = has_combination(parts, hash);
	for (size_t i = 0; i < N_PARTS; i++)
		strlist_clear(&parts[i]);

	return is_found;
}

enum compose_verdict compose_check_network(json_t *doc, enum compose_source source)
{
	AUTO_JSON json_t *file_labels = json_object(), *options = json_object();
	json_t *labels = json_object_get(doc, "labels");
	const char *hash = json_text(labels, HASH_LABEL);

	/* Only the API asks for a network of Compose without DNS. */
	if (!json_object_get(labels, COMPOSE_NETWORK_LABEL) || json_flag(doc, "dns_enabled") ||
	    json_text_is(labels, COMPOSE_OVERRIDE_LABEL, "true"))
		return COMPOSE_ACCEPTED;
	JSON_EACH_MEMBER(label, value, labels) {
		const char *option = option_label_get_option(label);

		if (strncmp(label, OWN_LABEL_PREFIX, strlen(OWN_LABEL_PREFIX)) != 0)
			json_object_set(file_labels, label, value);
		if (option)
			json_object_set(options, option, value);
	}
	/* Without a hash nothing can be known, but one label shows that the user knows about them. */
	if (!*hash)
		return json_object_size(options) > 0 ? COMPOSE_ACCEPTED : COMPOSE_NO_LABEL;
	if (has_all_settings(doc, source, file_labels, options, hash))
		return COMPOSE_ACCEPTED;

	return COMPOSE_OTHER_HASH;
}
