/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-task - see remote-task.h */
#include "host/why/remote-task.h"

#include <string.h>

#include "host/base/netd-request.h"
#include "host/why/causes.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/kernel/host-settings.h"

bool diagnose_silent_remote_task(struct why *w)
{
	const char *service = strchr(w->server.name, ' '); /* "service NAME" */
	const char *task_ip = cause_arg_ip(&w->dnat_ip);
	AUTO_JSON json_t *details = NULL;
	const json_t *task, *ip;
	size_t i, k;

	if (!w->is_target_service || !service || !is_heddle_ifname(w->probe_packet.oifname))
		return false;
	(void)netd_request_send(w->host_conf, "service.inspect",
				json_pack("{s:s}", "name", service + 1), NETD_REQUEST_MS, &details,
				NULL);
	json_array_foreach(json_object_get(details, "tasks"), i, task)
		json_array_foreach(json_object_get(task, "ips"), k, ip) {
			const char *node = json_text(task, "node"), *path = json_text(task, "path");

			if (!json_is_string(ip) || strcmp(json_string_value(ip), task_ip) != 0)
				continue;
			if (json_object_get(task, "path"))
				return why_blame(w, CAUSE_REMOTE_TASK_UNREACHABLE, node, task_ip,
						 path);
			return why_blame(w, CAUSE_REMOTE_TASK_SILENT, node, task_ip);
		}

	return false;
}
