/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-health - see engine-health.h */
#include "netd/networks/engine-health.h"

#include <string.h>

#include "lib/base/clock.h"
#include "netd/networks/private.h"

#define RESULT_LIFETIME_MS 40000 /* watchers repeat a result every 10 s */
#define PODMAN_ID_LEN	   64

void engine_health_set(const struct cluster_network *n, struct endpoint_info *info,
		       enum endpoint_health health)
{
	for (size_t i = 0; i < info->n_names; i++)
		if (service_get_health_check(n, info->names[i]) == SERVICE_CHECK_ENGINE)
			endpoint_set_health(info, info->names[i], health);
}

const char *guess_engine(const struct endpoint_info *info)
{
	if (*info->engine_container_id)
		return "docker";

	if (strspn(info->container_or_endpoint_id, "0123456789abcdef") == PODMAN_ID_LEN)
		return "podman";
	return "";
}

void engine_health_await_report(const struct cluster_network *n, struct endpoint_info *info)
{
	if (clock_ms() < n->nets->podman_health_reports_until &&
	    strcmp(guess_engine(info), "podman") == 0)
		engine_health_set(n, info, ENDPOINT_STARTING);
}

void engine_health_renew(struct endpoint *ep)
{
	ep->health_expires_ms = clock_ms() + RESULT_LIFETIME_MS;
	if (ep->info.health_bits_per_name && !ev_is_active(&ep->nets->health_timer))
		ev_timer_again(ep->nets->daemon->loop, &ep->nets->health_timer);
}
