/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host_netavark_fuzz - fuzz the parser of Podman's network JSON
 *
 * A parsed network must have a name and a conflist, also after heddle has added its own settings.
 */
#include "tests/fuzz/fuzz.h"

#include <errno.h>
#include <string.h>

#include "host/networks/netavark.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"
#include "lib/network/network.h"

static void must_be_a_network(const struct network *net)
{
	MUST(net->name && net->driver && strlen(net->id) == NETWORK_ID_DIGITS);
	MUST(json_array_size(json_object_get(net->conflist, "plugins")) > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	AUTO(network_clear) struct network net = { 0 }, again = { 0 };
	AUTO_JSON json_t *doc = NULL;
	struct err e = { 0 };

	if (jn_parse((const char *)data, size, &doc, NULL) < 0)
		return 0;
	(void)netavark_get_joined_network(doc);
	if (netavark_parse_network(doc, "/leases", &net, &e) < 0) {
		MUST(e.errnum == EINVAL && *e.msg && !net.name);
		return 0;
	}
	must_be_a_network(&net);
	netavark_update_network_json(&net, doc);
	MUST(netavark_parse_network(doc, "/leases", &again, &e) == 0);
	must_be_a_network(&again);
	MUST(strcmp(net.name, again.name) == 0 && net.n_subnets == again.n_subnets);

	return 0;
}
