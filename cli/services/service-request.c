/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-request - see service-request.h */
#include "cli/services/service-request.h"

#include "cli/services/port-warnings.h"
#include "host/base/netd-request.h"
#include "host/update/cluster-update.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"

int service_fetch(const struct host_conf *host_conf, const char *name, json_t **ret, struct err *e)
{
	return netd_request_send(host_conf, "service.inspect", json_pack("{s:s}", "name", name),
				 NETD_REQUEST_MS, ret, e);
}

json_t *service_fetch_all_networks(const struct host_conf *host_conf)
{
	AUTO_JSON json_t *list = NULL;

	(void)netd_request_send(host_conf, "network.list", json_object(), NETD_REQUEST_MS, &list,
				NULL);

	return json_incref(json_object_get(list, "networks"));
}

/* Return: the network of @service, owned by the caller; NULL if netd does not list it. */
static json_t *fetch_service_network(const struct host_conf *host_conf, const json_t *service)
{
	AUTO_JSON json_t *networks = service_fetch_all_networks(host_conf);

	JSON_EACH(network, networks)
		if (json_text_is(network, "id", json_text(service, "networkID")))
			return json_incref(network);

	return NULL;
}

void service_warn_of_new_ports(const struct host_conf *host_conf, const json_t *service,
			       const json_t *requested)
{
	AUTO_JSON json_t *network = NULL;

	if (json_array_size(requested) == 0)
		return;
	network = fetch_service_network(host_conf, service);
	port_warnings_print(service, network, requested);
	port_warnings_print_limits(host_conf, service);
}

bool service_warn_of_old_nodes(const json_t *service)
{
	const json_t *nodes = json_object_get(service, "oldNodes");

	JSON_EACH(node, nodes)
		update_warn_of_old_node("service", json_text(service, "name"),
					json_string_value(node));

	return json_array_size(nodes) > 0;
}
