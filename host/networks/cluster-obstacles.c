/* SPDX-License-Identifier: GPL-2.0-or-later */
/* cluster-obstacles - see cluster-obstacles.h */
#include "host/networks/cluster-obstacles.h"

#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "host/networks/cluster-network.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/network.h"

#define REPORT_MS 1000

/* Return: the ID of the cluster network's newest change, or else its own. */
static const char *get_revision_id(const struct network *net)
{
	const json_t *metadata = json_object_get(net->conflist, "heddle");
	const char *change = json_text(metadata, "change");

	return *change ? change : json_text(metadata, "netd");
}

void obstacles_report_to_netd(const struct host_conf *host_conf, const char *engine,
			      const struct store *s, const enum obstacle *obstacles)
{
	AUTO_JSON json_t *results = json_object();

	for (size_t i = 0; i < s->n_networks; i++)
		if (is_managed_by_netd(&s->networks[i]))
			json_object_set_new(results, get_revision_id(&s->networks[i]),
					    json_string(obstacle_get_name(obstacles[i])));
	if (json_object_size(results) > 0)
		(void)netd_request_send(host_conf, "network.checked",
					json_pack("{s:s, s:O}", "engine", engine, "results",
						  results),
					REPORT_MS, NULL, NULL);
}

void obstacles_warn_of_other_nodes(const char *name, const json_t *response, json_t *nodes)
{
	JSON_EACH(item, json_object_get(response, "obstacles")) {
		const char *node = json_text(item, "node"), *reason = json_text(item, "reason");

		if (json_flag(item, "self"))
			continue;
		notice_advise(xasprintf("network %s on node %s: %s", name, node,
					obstacle_describe(obstacle_parse(reason))),
			      "; ", "run heddle doctor there");
		if (nodes)
			json_array_append_new(nodes, json_pack("{s:s, s:s}", "node", node, "reason",
							       reason));
	}
}

void obstacles_wait_and_warn(const struct host_conf *host_conf, const char *name)
{
	AUTO_JSON json_t *response = NULL;

	notice_wait_begin("the cluster's other hosts");
	(void)netd_request_send(host_conf, "network.wait", json_pack("{s:s}", "name", name),
				NETD_REQUEST_MS, &response, NULL);
	notice_wait_end();
	obstacles_warn_of_other_nodes(name, response, NULL);
}
