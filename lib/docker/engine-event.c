/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-event - see engine-event.h */
#include "lib/docker/engine-event.h"

#include <fnmatch.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"

static const struct {
	const char *type, *action_pattern;
	enum engine_event_kind kind;
} kinds[] = {
	{ "container", "start", ENGINE_EVENT_CONTAINER_STARTED },
	{ "container", "rename", ENGINE_EVENT_CONTAINER_RENAMED },
	{ "container", "destroy", ENGINE_EVENT_CONTAINER_REMOVED },
	{ "container", "health_status*", ENGINE_EVENT_HEALTH_CHANGED },
	{ "network", "connect", ENGINE_EVENT_CONNECTED },
	{ "network", "disconnect", ENGINE_EVENT_DISCONNECTED },
	{ "network", "destroy", ENGINE_EVENT_NETWORK_REMOVED },
	{ "plugin", "*", ENGINE_EVENT_PLUGIN_CHANGED },
};

struct engine_event engine_event_from_json(const json_t *doc)
{
	const char *type = json_text(doc, "Type"), *action = json_text(doc, "Action");
	const json_t *actor = json_object_get(doc, "Actor");
	struct engine_event event = { .kind = ENGINE_EVENT_OTHER };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (strcmp(type, kinds[i].type) == 0 &&
		    fnmatch(kinds[i].action_pattern, action, 0) == 0)
			event.kind = kinds[i].kind;
	if (strcmp(type, "container") == 0)
		event.container_id = json_text(actor, "ID");
	else
		event.container_id = json_text(json_object_get(actor, "Attributes"), "container");

	return event;
}
