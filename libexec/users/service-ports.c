/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-ports - see service-ports.h */
#include "libexec/users/service-ports.h"

#include <errno.h>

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
	JSON_EACH(port, json_object_get(service, "ports"))
		if (json_int(port, "publishedPort") == wanted->host_port &&
		    json_text_is(port, "protocol", portmappings_proto_name(wanted->proto)) &&
		    json_text_is(port, "publishMode", "ingress") &&
		    (!ip_is_set(&wanted->host_ip) || ip_is_unspecified(&wanted->host_ip) ||
		     service_port_covers_address(port, &wanted->host_ip)))
			return true;

	return false;
}

int service_ports_check_request(const struct host_conf *host_conf, const struct request *rq,
				struct err *e)
{
	AUTO_JSON json_t *list = NULL;
	int r;

	if (rq->n_ports == 0 || netd_request_send(host_conf, "service.list", json_object(),
						  NETD_REQUEST_MS, &list, NULL) < 0)
		return 0;
	JSON_EACH(service, json_object_get(list, "services"))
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
