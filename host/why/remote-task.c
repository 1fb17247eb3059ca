/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-task - see remote-task.h */
#include "host/why/remote-task.h"

#include "host/why/causes.h"
#include "host/why/remote-query.h"
#include "host/why/service-vip.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/kernel/host-settings.h"

bool diagnose_unreachable_task(struct why *w)
{
	AUTO_JSON json_t *details = why_inspect_service(w, w->service.name);
	const json_t *task = why_find_service_task(details, &w->dnat_ip);

	return json_object_get(task, "path") &&
	       why_blame(w, CAUSE_REMOTE_TASK_UNREACHABLE, json_text(task, "node"),
			 cause_arg_ip(&w->dnat_ip), json_text(task, "path"));
}

bool diagnose_silent_remote_task(struct why *w)
{
	AUTO_FREE char *query = NULL;

	if (!*w->service.task || !is_heddle_ifname(w->probe_packet.oifname))
		return false;
	query = remote_format_query(w);

	return diagnose_unreachable_task(w) ||
	       why_blame(w, CAUSE_REMOTE_TASK_SILENT, w->service.node, query,
			 cause_arg_ip(&w->dnat_ip));
}

bool diagnose_refusing_service(struct why *w)
{
	AUTO_FREE char *query = NULL;

	if (!w->is_target_service)
		return false;
	if (!*w->service.task)
		return why_blame(w, CAUSE_SERVICE_NOT_FORWARDED, w->service.name);
	query = remote_format_query(w);

	return why_blame(w, CAUSE_REFUSED_THERE, w->service.node, query, cause_arg_ip(&w->dnat_ip),
			 cause_arg_int(w->dnat_port));
}
