/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-info - see engine-info.h */
#include "lib/docker/engine-info.h"

#include <stdlib.h>

#include "lib/base/cleanup.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/driver-kind.h"

struct engine_info *engine_info_from_docker(json_t *doc)
{
	const char *version = json_text(doc, "ServerVersion");
	const struct engine_info info = {
		.default_runtime = json_text(doc, "DefaultRuntime"),
		.version = version,
		.major_version = strtol(version, NULL, 10),
		.default_runtime_path = "",
		.network_backend = "",
		.source_json = doc,
	};

	if (!doc)
		return NULL;
	return xmemdup(&info, sizeof(info));
}

static bool has_heddle_driver(const json_t *plugins)
{
	JSON_EACH(name, json_object_get(plugins, "network"))
		if (driver_kind_parse(json_string_value(name) ?: "") == DRIVER_HEDDLE)
			return true;

	return false;
}

struct engine_info *engine_info_from_podman(json_t *doc)
{
	const json_t *host = json_object_get(doc, "host");
	const json_t *runtime = json_object_get(host, "ociRuntime");
	const struct engine_info info = {
		.default_runtime = json_text(runtime, "name"),
		.version = "",
		.default_runtime_path = json_text(runtime, "path"),
		.network_backend = json_text(host, "networkBackend"),
		.has_heddle_driver = has_heddle_driver(json_object_get(doc, "plugins")),
		.source_json = doc,
	};

	if (!doc)
		return NULL;
	return xmemdup(&info, sizeof(info));
}

void engine_info_freep(struct engine_info **info)
{
	if (*info)
		json_decref((*info)->source_json);
	free(MOVE_PTR(*info));
}

enum engine_plugin_state engine_plugin_parse_state(const json_t *doc)
{
	if (!doc)
		return ENGINE_PLUGIN_MISSING;
	if (json_flag(doc, "Enabled"))
		return ENGINE_PLUGIN_ENABLED;

	return ENGINE_PLUGIN_DISABLED;
}
