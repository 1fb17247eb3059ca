/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-health - see engine-health.h */
#include "host/health/engine-health.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/well-known-paths.h"
#include "lib/cni/cni.h"
#include "lib/cni/netd-client.h"
#include "lib/docker/engine-container.h"

#define NETD_MS		   2000	 /* timeout of a request */
#define LIST_MS		   2000	 /* between two requests for netd's list */
#define INSPECT_MIN_MS	   1000	 /* between two inspections of a container */
#define INSPECT_MAX_MS	   10000 /* well below the lifetime of a result in netd */
#define CHECK_DELAY_MS	   15000 /* that a timer may be late on a busy host */
#define DEFAULT_TIMEOUT_MS 30000 /* of a check, in both engines */

/* ---- one container --------------------------------------------------------- */

/* Whether Podman runs the check of a container that is starting, judging by its log of checks. */
static bool podman_runs_check(const struct engine_container *container, json_t *history,
			      bool has_systemd_timers, int64_t now)
{
	const struct engine_health_check *check = &container->health;
	const bool has_run = *check->last_run_at;
	const int64_t timeout = check->timeout_ms ?: DEFAULT_TIMEOUT_MS;
	AUTO_JSON json_t *progress =
		json_sprintf("%s %s", container->started_at, check->last_run_at);

	if (!has_run && (!has_systemd_timers || check->interval_ms <= 0))
		return false;
	/* A startup check comes first, and is not logged. */
	if (has_systemd_timers && check->has_startup_check)
		return true;
	if (!json_equal(progress, json_object_get(history, "progress"))) {
		(void)json_object_set(history, "progress", progress);
		(void)json_object_set_new(history, "progressAt", json_integer(now));
	}

	/* The first check runs when the container starts. */
	return now - json_int(history, "progressAt") <
	       (has_run ? check->interval_ms : 0) + timeout + CHECK_DELAY_MS;
}

const char *engine_health_get_status(const struct engine_container *container, json_t *history,
				     bool has_systemd_timers, int64_t now)
{
	if (!container || !container->health.is_active)
		return "none";
	if (strcmp(container->health.status, "healthy") == 0)
		return "healthy";
	if (strcmp(container->health.status, "unhealthy") == 0)
		return "unhealthy";

	if (!container->is_from_podman ||
	    podman_runs_check(container, history, has_systemd_timers, now))
		return "starting";
	return "none";
}

bool engine_health_has_timers(void)
{
	return access(SYSTEMD_BOOTED_DIR, F_OK) == 0;
}

/* ---- reporting ------------------------------------------------------------- */

/* @results: {ID: status}, @images: {ID: image}; or NULL.  Return: netd's response; NULL if there is none. */
static json_t *exchange_with_netd(const struct health_reporter *h, json_t *results, json_t *images)
{
	AUTO_JSON json_t *params = json_pack("{s:s, s:O*, s:O*}", "engine", h->engine, "results",
					     results, "images", images);
	json_t *response = NULL;
	struct err e = { 0 };

	(void)netd_call_idempotent(h->netd_socket, "endpoint.health", params, NETD_MS, &response,
				   &e);

	return response;
}

/*
 * Make @h->history_by_container_id those of netd's @list.  Return: the IDs of those that are due, as a
 * new array.
 */
static json_t *select_due_containers(struct health_reporter *h, const json_t *list,
				     const char *changed_id)
{
	AUTO_JSON json_t *before = MOVE_PTR(h->history_by_container_id);
	json_t *netd_statuses = json_object_get(list, "containers");
	json_t *lacking = json_object_get(list, "lackImage");
	json_t *ids = json_array();

	h->history_by_container_id = json_object();
	(void)json_object_update_missing(netd_statuses, lacking);
	JSON_EACH_MEMBER(id, status, netd_statuses) {
		json_t *history;

		if (cni_validate_id(id, "", CNI_E_CONFIG, NULL) < 0)
			continue;
		history = json_incref(json_object_get(before, id)) ?: json_object();
		(void)json_object_set_new(h->history_by_container_id, id, history);
		/* netd has another status if the container or netd has started again. */
		if (!json_equal(status, json_object_get(history, "status")) ||
		    clock_ms() >= json_int(history, "due") ||
		    (json_object_get(lacking, id) && !json_flag(history, "failed")) ||
		    (changed_id && strcmp(id, changed_id) == 0))
			(void)json_array_append_new(ids, json_string(id));
	}

	return ids;
}

/*
 * Record a container's status and its next inspection.  @inspections: as from @h->inspect()
 * Return: the status to report, borrowed; NULL after a first failure, so that netd keeps the last
 * one: "none" would send connections to an unhealthy task.
 */
static json_t *update_history(const struct health_reporter *h,
			      const struct engine_container_list *inspections, const char *id)
{
	json_t *history = json_object_get(h->history_by_container_id, id);
	const struct engine_container *container = engine_container_list_find(inspections, id);
	const bool has_failed = !container && !(inspections && h->gets_other_engines_ids);
	const bool had_failed = json_flag(history, "failed");
	const int64_t now = clock_ms(), interval = container ? container->health.interval_ms : 0;
	const char *status =
		engine_health_get_status(container, history, engine_health_has_timers(), now);
	const bool has_check = container && container->health.is_configured;
	int64_t due_ms = now + MAX(INSPECT_MIN_MS, MIN(interval ?: INSPECT_MAX_MS, INSPECT_MAX_MS));

	(void)json_object_set_new(history, "failed", json_boolean(has_failed));
	if (has_failed && !had_failed) {
		(void)json_object_set_new(history, "due", json_integer(now + INSPECT_MIN_MS));
		return NULL;
	}
	if (strcmp(status, "starting") == 0)
		due_ms = now + INSPECT_MIN_MS;
	else if (!has_failed && !has_check)
		due_ms = INT64_MAX;
	(void)json_object_set_new(history, "due", json_integer(due_ms));
	(void)json_object_set_new(history, "status", json_string(status));

	return json_object_get(history, "status");
}

/* Return: a new object, which is empty for another engine's @container, NULL. */
static json_t *describe_image(const struct engine_container *container)
{
	const char *digest = container ? strchr(container->image_id, ':') : NULL;

	if (!container)
		return json_object();
	return json_pack("{s:s, s:s}", "name", container->image, "id",
			 digest ? digest + 1 : container->image_id);
}

int health_reporter_run(struct health_reporter *h, const char *changed_id)
{
	AUTO_JSON json_t *list = exchange_with_netd(h, NULL, NULL);
	AUTO_JSON json_t *ids = select_due_containers(h, list, changed_id);
	AUTO(engine_container_list_freep) struct engine_container_list *inspections = NULL;
	AUTO_JSON json_t *results = json_object(), *images = json_object();
	int64_t wait_ms = LIST_MS;

	if (json_array_size(ids) > 0)
		inspections = h->inspect(ids, h->ctx);
	JSON_EACH(item, ids) {
		const char *id = json_string_value(item);
		const struct engine_container *container =
			engine_container_list_find(inspections, id);

		(void)json_object_set(results, id, update_history(h, inspections, id));
		if (container || (inspections && h->gets_other_engines_ids))
			(void)json_object_set_new(images, id, describe_image(container));
	}
	if (json_object_size(results) > 0)
		json_decref(exchange_with_netd(h, results, images));
	JSON_EACH_MEMBER(id, item, h->history_by_container_id)
		wait_ms = MIN(wait_ms, json_int(item, "due") - clock_ms());

	return (int)MAX(wait_ms, INSPECT_MIN_MS / 2);
}
