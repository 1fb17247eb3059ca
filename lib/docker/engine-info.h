/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-info - an engine's description of itself and of a plugin, parsed
 *
 * Source: Docker's Engine API, SystemInfo and PluginInspect; podman-info(1).
 */
#ifndef DOCKER_ENGINE_INFO_H
#define DOCKER_ENGINE_INFO_H

#include <jansson.h>

/* Strings are never NULL, and "" means none.  They last as long as the struct. */
struct engine_info {
	const char *default_runtime; /* its name, such as "runc" */

	/* ---- only from Docker ---- */
	const char *version;
	long major_version; /* 0 if @version does not begin with a number */

	/* ---- only from Podman ---- */
	const char *default_runtime_path;
	const char *network_backend; /* "cni" or "netavark"; Podman 3 names none */
	bool has_heddle_driver;

	json_t *source_json; /* private: owns the strings */
};

/* Parse the reply to `info`.  @doc: consumed.  Return: NULL if that is NULL. */
struct engine_info *engine_info_from_docker(json_t *doc);
struct engine_info *engine_info_from_podman(json_t *doc);

void engine_info_freep(struct engine_info **info);

enum engine_plugin_state { ENGINE_PLUGIN_MISSING, ENGINE_PLUGIN_DISABLED, ENGINE_PLUGIN_ENABLED };

/* Parse Docker's description of a managed plugin.  @doc: borrowed; NULL if Docker has no such plugin */
enum engine_plugin_state engine_plugin_parse_state(const json_t *doc);

#endif
