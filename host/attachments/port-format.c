/* SPDX-License-Identifier: GPL-2.0-or-later */
/* port-format - format port mappings as Docker lists them; see published-ports.h */
#include "host/attachments/published-ports.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/base/ip.h"
#include "lib/base/json-reader.h"

static uint64_t get_port_number(const struct jnode *mapping, const char *key)
{
	struct jnode node;
	uint64_t number;

	if (jn_get(mapping, key, &node) && jn_uint(&node, 0, UINT16_MAX, &number, NULL) == 0)
		return number;
	return 0;
}

/* Consecutive ports of the host, forwarded to as many of the container. */
struct port_range {
	char host[IP_STRLEN + 4]; /* "127.0.0.1:", "[::1]:", or "" for every address */
	char proto[9];
	uint64_t host_port, container_port, count; /* n 0: none */
};

static bool parse_port_mapping(const struct jnode *mapping, struct port_range *ret)
{
	const char *proto = "tcp", *host;
	char text[IP_STRLEN];
	struct ip_addr ip;
	struct jnode node;

	*ret = (struct port_range){
		.host_port = get_port_number(mapping, "hostPort"),
		.container_port = get_port_number(mapping, "containerPort"),
		.count = 1,
	};
	if (jn_get(mapping, "protocol", &node) && json_string_length(node.json) > 0)
		proto = json_string_value(node.json);
	snprintf(ret->proto, sizeof(ret->proto), "%s", proto);
	if (jn_get(mapping, "hostIP", &node) && jn_str(&node, &host, NULL) == 0 &&
	    ip_parse(host, &ip) == 0 && !ip_is_unspecified(&ip))
		snprintf(ret->host, sizeof(ret->host),
			 ip.family == AF_INET6 ? "[%s]:" : "%s:", ip_str(&ip, text));

	return ret->host_port != 0 && ret->container_port != 0;
}

static bool extends_port_range(const struct port_range *range, const struct port_range *next)
{
	return range->count > 0 && next->host_port == range->host_port + range->count &&
	       next->container_port == range->container_port + range->count &&
	       strcmp(range->host, next->host) == 0 && strcmp(range->proto, next->proto) == 0;
}

/* "8080", or "8080-8089".  Return: @buf. */
static const char *format_port_range(uint64_t first, uint64_t n, char buf[24])
{
	if (n == 1)
		snprintf(buf, 24, "%u", (unsigned int)first);
	else
		snprintf(buf, 24, "%u-%u", (unsigned int)first, (unsigned int)(first + n - 1));

	return buf;
}

static int append_port_range_string(const struct port_range *range, json_t *texts)
{
	char text[128], host[24], container[24];

	if (range->count == 0)
		return 0;
	snprintf(text, sizeof(text), "%s%s->%s/%s", range->host,
		 format_port_range(range->host_port, range->count, host),
		 format_port_range(range->container_port, range->count, container), range->proto);

	return json_array_append_new(texts, json_string(text));
}

json_t *port_mappings_format(const json_t *mappings)
{
	const struct jnode list = jn_root((json_t *)(uintptr_t)mappings);
	AUTO_JSON json_t *texts = json_array();
	struct port_range range = { .count = 0 };

	for (size_t i = 0; i < jn_count(&list); i++) {
		const struct jnode mapping = jn_item(&list, i);
		struct port_range next;

		if (!parse_port_mapping(&mapping, &next))
			continue;
		if (extends_port_range(&range, &next)) {
			range.count++;
			continue;
		}
		if (append_port_range_string(&range, texts) < 0)
			return NULL;
		range = next;
	}

	return append_port_range_string(&range, texts) < 0 ? NULL : MOVE_PTR(texts);
}
