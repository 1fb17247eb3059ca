/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-event - an item of dockerd's stream of events, parsed
 *
 * Source: Docker's Engine API, SystemEvents.
 */
#ifndef DOCKER_ENGINE_EVENT_H
#define DOCKER_ENGINE_EVENT_H

#include <jansson.h>

enum engine_event_kind {
	ENGINE_EVENT_OTHER,
	ENGINE_EVENT_CONTAINER_STARTED,
	ENGINE_EVENT_CONTAINER_RENAMED,
	ENGINE_EVENT_CONTAINER_REMOVED,
	ENGINE_EVENT_HEALTH_CHANGED,
	ENGINE_EVENT_CONNECTED, /* a container has joined a network, also at its start */
	ENGINE_EVENT_DISCONNECTED,
	ENGINE_EVENT_NETWORK_REMOVED,
	ENGINE_EVENT_PLUGIN_CHANGED,
};

struct engine_event {
	enum engine_event_kind kind;
	const char *container_id; /* "" if it is not about a container */
};

/* @doc: may be NULL; it must outlive the result */
struct engine_event engine_event_from_json(const json_t *doc);

#endif
