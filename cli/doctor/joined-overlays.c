/* SPDX-License-Identifier: GPL-2.0-or-later */
/* joined-overlays - a service's own overlay that a Compose project has taken for its default network */
#include <string.h>

#include "cli/doctor/ask-engines.h"
#include "cli/doctor/cluster-checks.h"
#include "cli/doctor/doctor.h"
#include "cli/services/own-overlay.h"
#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-container.h"

/* An image that Compose has built has the project's label too, but no container's number. */
static bool is_default_network_of(const struct network *net, const struct engine_container *c)
{
	AUTO_FREE char *name =
		xasprintf("%s_default", json_text(c->labels, "com.docker.compose.project"));

	return json_object_get(c->labels, "com.docker.compose.container-number") &&
	       strcmp(name, net->name) == 0;
}

static void report_projects_of_engine(struct doctor *d, enum engine engine,
				      const struct network *net,
				      struct inventory_endpoint *const *endpoints, size_t n)
{
	AUTO(engine_container_list_freep) struct engine_container_list *running = nullptr;

	if (!doctor_has_answer(d, engine, engine_list_containers(engine, ENGINE_RUNNING, &running)))
		return;
	for (size_t i = 0; i < n; i++) {
		const struct engine_container *c =
			engine_container_list_find(running, endpoints[i]->engine_container_id
								    ?: endpoints[i]->container_id);

		if (c && is_default_network_of(net, c))
			doctor_report(d, CAUSE_OWN_OVERLAY_JOINED, net->name,
				      own_overlay_get_service(net));
	}
}

void doctor_report_joined_overlays(struct doctor *d)
{
	for (const struct network *net = d->store.networks;
	     net < d->store.networks + d->store.n_networks; net++) {
		struct inventory_endpoint *const *endpoints;
		size_t n;

		if (geteuid() != 0 || !own_overlay_get_service(net))
			continue;
		endpoints = inventory_network_endpoints(&d->inventory, net->name, &n);
		for (enum engine engine = 0; n > 0 && engine < N_ENGINES; engine++)
			if (engine_is_running(engine))
				report_projects_of_engine(d, engine, net, endpoints, n);
	}
}
