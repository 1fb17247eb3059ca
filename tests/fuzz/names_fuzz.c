/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * names_fuzz - fuzz DNS queries from containers, zone files, and upstream responses
 *
 * The first byte selects which.  A response must have the query's ID and fit the client's size
 * limit; every entry of a file must be found by a lookup.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/names/responder.h"
#include "lib/names/dns-wire.h"

static const char file[] = "heddle-names 1 heddle.internal\n"
			   "h1:a hva br0 idweb 10.0.0.2,fd00::2 web,www\n"
			   "h1:b hvb br0 iddb 10.0.0.3 db,www\n";

static bool is_alive(const struct zone_entry *entry, void *data)
{
	(void)data;

	return *entry->host_ifname != 'x';
}

static void fuzz_query(const struct dns_zone *net, const uint8_t *data, size_t size, bool by_tcp)
{
	static uint8_t answer[DNS_SIZE];
	const struct dns_client asker = { .ip = { AF_INET, { 10, 0, 0, 2 } },
					  .query_ifname = "br0",
					  .by_tcp = by_tcp };
	const struct dns_zone_view view = { .zones = net, .n_zones = 1, .is_alive = is_alive };
	struct dns_query q = { .max_udp_response_len = DNS_UDP_SIZE };
	size_t len = 0;

	if (dns_respond(&view, &asker, data, size, answer, &len) != DNS_RESPOND)
		return;
	(void)dns_parse_query(data, size, &q);
	MUST(len >= DNS_HEADER && memcmp(answer, data, 2) == 0 && answer[2] & 0x80);
	MUST(len <= (by_tcp ? DNS_SIZE : q.max_udp_response_len));
}

static void fuzz_zone_file(const uint8_t *data, size_t size)
{
	struct dns_zone net;

	if (zone_parse(strndup((const char *)data, size), "n", &net, NULL) < 0)
		return;
	for (size_t i = 0; i < net.n_entries; i++) {
		const struct zone_entry *entry = &net.entries[i];
		size_t at = 0;

		MUST(zone_find_entry(&net, NAMES_CONTAINER, entry->container_id, &at));
		for (size_t k = 0; entry->names[k]; k++) {
			at = 0;
			MUST(zone_find_entry(&net, NAMES_NAME, entry->names[k], &at));
		}
	}
	zone_clear(&net);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO(zone_clear) struct dns_zone net = { .n_entries = 0 };

	if (size == 0)
		return 0;
	MUST(zone_parse(strdup(file), "n", &net, NULL) == 0);
	switch (*data % 4) {
	case 0:
	case 1:
		fuzz_query(&net, data + 1, size - 1, *data % 4);
		break;
	case 2:
		fuzz_zone_file(data + 1, size - 1);
		break;
	default:
		if (size > 2 && data[1] + 2u <= size)
			(void)dns_is_response_to(data + 2, data[1], data + 2 + data[1],
						 size - 2 - data[1]);
	}

	return 0;
}
