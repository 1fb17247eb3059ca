/* SPDX-License-Identifier: GPL-2.0-or-later */
/* blocked-task-ports - the local tasks whose datagrams from their published UDP port were dropped */
#include "cli/doctor/cluster-checks.h"
#include "cli/doctor/doctor.h"
#include "host/why/service-vip.h"

void doctor_report_blocked_task_ports(struct doctor *d, const json_t *services)
{
	if (!d->nft || json_array_size(services) == 0)
		return;
	for (size_t i = 0; i < d->inventory.n_endpoints; i++) {
		const struct inventory_endpoint *ep = d->inventory.endpoints[i];

		for (size_t k = 0; k < ep->n_ips; k++) {
			const uint16_t port = why_find_blocked_task_port(d->nft, &ep->ips[k].addr);

			if (port)
				doctor_report(d, CAUSE_TASK_PORT_BLOCKED, ep->display_name,
					      cause_arg_int(port));
		}
	}
}
