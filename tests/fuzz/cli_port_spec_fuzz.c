/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cli_port_spec_fuzz - fuzz the arguments of -p, --publish and --network
 *
 * Parsed port ranges must be ordered, with one fixed host port per container port.  Rejected input
 * must come with a reason.
 */
#include "tests/fuzz/fuzz.h"

#include <string.h>

#include "host/attachments/endpoint-spec.h"
#include "host/attachments/published-ports.h"
#include "cli/services/service-options.h"
#include "cli/services/service-format.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"

static void try_port(const char *text)
{
	struct port_spec spec;
	struct err e = { 0 };

	if (port_spec_parse(text, &spec, &e) < 0) {
		MUST(*e.msg);
		return;
	}
	MUST(spec.container_port > 0 && spec.container_port <= spec.last_container_port);
	MUST(spec.host_port <= spec.last_host_port);
	MUST(spec.host_port == 0 || spec.container_port == spec.last_container_port ||
	     !port_spec_needs_host_port(&spec));
}

static void try_network(const char *text)
{
	AUTO(endpoint_spec_clear) struct endpoint_spec spec = { 0 };
	struct err e = { 0 };

	if (endpoint_spec_parse(text, &spec, &e) < 0)
		MUST(*e.msg && !spec.network);
	else
		MUST(*spec.network);
}

static void try_publish(const char *text)
{
	AUTO_JSON json_t *ports = json_array();
	struct err e = { 0 };
	const json_t *port;
	size_t i;

	MUST(service_add_published_ports(text, ports, &e) == 0 || *e.msg);
	json_array_foreach(ports, i, port)
		MUST(json_integer_value(json_object_get(port, "targetPort")) > 0);
	MUST(service_remove_published_ports(text, ports, &e) >= 0 || *e.msg);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO_FREE char *text = strndup((const char *)data, size);

	MUST(text);
	try_port(text);
	try_network(text);
	try_publish(text);

	return 0;
}
