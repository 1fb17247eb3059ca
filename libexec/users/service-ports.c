/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-ports - see service-ports.h */
#include "libexec/users/service-ports.h"

#include <errno.h>
#include <string.h>

#include "host/base/netd-request.h"
#include "host/base/paths.h"
#include "host/base/service-port.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/firewall/ports/dnat.h"
#include "libexec/users/request.h"

static bool service_publishes_port(const json_t *service, const struct port_mapping *wanted)
{
	const json_t *port;
	size_t i;

	json_array_foreach(json_object_get(service, "ports"), i, port)
		if (json_integer_value(json_object_get(port, "publishedPort")) ==
			    wanted->host_port &&
		    strcmp(json_text(port, "protocol"), portmappings_proto_name(wanted->proto)) ==
			    0 &&
		    strcmp(json_text(port, "publishMode"), "ingress") == 0 &&
		    (!ip_is_set(&wanted->host_ip) || ip_is_unspecified(&wanted->host_ip) ||
		     service_port_covers_address(port, &wanted->host_ip)))
			return true;

	return false;
}

int service_ports_check_request(const struct host_conf *host_conf, const struct request *rq,
				struct err *e)
{
	AUTO_JSON json_t *list = NULL;
	const json_t *service;
	size_t i;
	int r;

	if (rq->n_ports == 0 || netd_request_send(host_conf, "service.list", json_object(),
						  NETD_REQUEST_MS, &list, NULL) < 0)
		return 0;
	json_array_foreach(json_object_get(list, "services"), i, service)
		for (size_t k = 0; k < rq->n_ports; k++)
			if (service_publishes_port(service, &rq->ports[k])) {
				r = err_msg(e, EADDRINUSE,
					    "cannot publish port %u/%s: a service of the cluster "
					    "has it on all hosts",
					    rq->ports[k].host_port,
					    portmappings_proto_name(rq->ports[k].proto));
				return err_advise(e, r, "; ", "choose another port");
			}

	return 0;
}
