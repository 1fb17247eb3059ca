/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * aardvark_fuzz - fuzz the parser of aardvark-dns's config files
 *
 * The first byte selects whether the file name marks an internal network.  The content must not
 * change that, nor set container attributes reserved for heddle's own files, and every parsed name
 * must be found by a lookup.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/names/aardvark-file.h"
#include "lib/names/zone-file.h"

static void check_entry(const struct dns_zone *net, const struct zone_entry *entry, bool internal)
{
	size_t at = 0;

	MUST(entry->blocks_query_forwarding == internal && !entry->is_service &&
	     !entry->is_stopping_or_unhealthy);
	MUST(strcmp(entry->query_arrival_ifname, "-") == 0 &&
	     !(entry->docker_link_aliases && entry->docker_link_aliases[0]));
	MUST(!ip_is_set(&entry->host_docker_internal_ips[0]) &&
	     !ip_is_set(&entry->host_docker_internal_ips[1]));
	MUST(*entry->container_id &&
	     zone_find_entry(net, NAMES_CONTAINER, entry->container_id, &at));
	for (size_t i = 0; entry->names[i]; i++) {
		at = 0;
		MUST(dns_name_is_valid(entry->names[i]));
		MUST(zone_find_entry(net, NAMES_NAME, entry->names[i], &at));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO(zone_clear) struct dns_zone net = { .n_entries = 0 };
	AUTO_FREE char *text = NULL;
	size_t lines = 0;
	bool internal;

	if (size == 0)
		return 0;
	internal = *data % 2;
	text = strndup((const char *)data + 1, size - 1);
	MUST(text);
	for (const char *c = text; *c; c++)
		lines += *c == '\n';
	MUST(aardvark_file_parse(text, internal ? "web%int" : "web", &net) == 0);
	MUST(strcmp(net.name, "web") == 0 && strcmp(net.domain, NAMES_PODMAN_DOMAIN) == 0);
	/* Neither the first line nor an unterminated one describes a container. */
	MUST(net.n_entries == 0 || net.n_entries < lines);
	for (size_t i = 0; i < net.n_entries; i++)
		check_entry(&net, &net.entries[i], internal);

	return 0;
}
