/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * portmappings_fuzz - fuzz the portMappings parser
 *
 * A parsed list must be sorted, have no duplicate host port, and contain only valid port numbers.
 */
#include "tests/fuzz/fuzz.h"

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/firewall/ports/dnat.h"

static void check_invariants(const struct port_mapping *ports, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct port_mapping *p = &ports[i], *last = i ? &ports[i - 1] : NULL;

		MUST(p->host_port > 0 && p->container_port > 0 && ip_is_set(&p->host_ip));
		MUST(*portmappings_proto_name(p->proto) != '?');
		if (last && last->proto == p->proto && last->host_port == p->host_port)
			MUST(ip_cmp(&last->host_ip, &p->host_ip) < 0);
		else if (last)
			MUST(last->proto < p->proto ||
			     (last->proto == p->proto && last->host_port < p->host_port));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE struct port_mapping *ports = NULL;
	AUTO_JSON json_t *doc = NULL;
	const struct ip_addr every = { 0 };
	struct err e = { 0 };
	struct jnode root;
	size_t n = 0;

	if (jn_parse((const char *)data, size, &doc, &e) < 0)
		return 0;
	root = jn_root(doc);
	if (portmappings_parse(&root, &every, &ports, &n, &e) < 0)
		MUST(e.cni_code != 0 && *e.msg && !ports);
	else
		check_invariants(ports, n);

	return 0;
}
