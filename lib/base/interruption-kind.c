/* SPDX-License-Identifier: GPL-2.0-or-later */
/* interruption-kind - see interruption-kind.h */
#include "lib/base/interruption-kind.h"

#include "lib/base/json.h"

#define KEY "interruption"

/* Programs of other releases read these names. */
static const char *const names[N_INTERRUPTIONS] = {
	[INTERRUPTION_UNSET] = "",
	[INTERRUPTION_STATED] = "stated",
	[CUTS_OFF_HOST] = "cuts-off-host",
	[REBOOTS_HOST] = "reboots-host",
	[RESTARTS_DOCKER] = "restarts-docker",
	[LEAVES_CLUSTER] = "leaves-cluster",
	[STOPS_COMPOSE_PROJECT] = "stops-compose-project",
	[RECREATES_COMPOSE_SERVICES] = "recreates-compose-services",
	[STOPS_CONTAINER] = "stops-container",
	[RECREATES_NETWORK] = "recreates-network",
	[DISCONNECTS_CONTAINER] = "disconnects-container",
	[RELOADS_FIREWALLD] = "reloads-firewalld",
};

void interruption_set_in_json(json_t *object, enum interruption kind)
{
	if (kind == INTERRUPTION_UNSET)
		(void)json_object_del(object, KEY);
	else
		(void)json_object_set_new(object, KEY, json_string(names[kind]));
}

enum interruption interruption_from_json(const json_t *object)
{
	for (enum interruption kind = 0; kind < N_INTERRUPTIONS; kind++)
		if (json_text_is(object, KEY, names[kind]))
			return kind;

	return INTERRUPTION_UNSET;
}
