/* SPDX-License-Identifier: GPL-2.0-or-later */
/* engine-health-reports - receive, publish and expire the watchers' results; see engine-health.h */
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "netd/networks/engine-health.h"
#include "netd/networks/private.h"

#define LOG_AREA "services"
#include "netd/loop/log.h"

#define WATCHER_LIFETIME_MS 15000 /* watchers ask for the containers every 2 s */
#define EXPIRY_SCAN_S	    5.

static const char *const status_names[] = {
	[ENDPOINT_UNCHECKED] = "none",
	[ENDPOINT_STARTING] = "starting",
	[ENDPOINT_HEALTHY] = "healthy",
	[ENDPOINT_UNHEALTHY] = "unhealthy",
};

int engine_health_read(const struct jnode *params, const char *key, enum endpoint_health *ret,
		       struct err *e)
{
	const char *text = NULL;
	int r = jn_get_str(params, key, &text, e);

	if (r < 0 || !text)
		return r;
	for (size_t i = 0; i < ARRAY_SIZE(status_names); i++) {
		if (strcmp(text, status_names[i]) != 0)
			continue;
		*ret = (enum endpoint_health)i;
		return 1;
	}

	return jn_error(params, e, "health \"%.16s\" must be starting, healthy, unhealthy or none",
			text);
}

/* Return: the first name of @info whose service counts the engine's check, or NULL. */
static const char *find_checked_name(const struct cluster_network *n,
				     const struct endpoint_info *info)
{
	for (size_t i = 0; i < info->n_names; i++)
		if (service_get_health_check(n, info->names[i]) == SERVICE_CHECK_ENGINE)
			return info->names[i];

	return NULL;
}

void engine_health_publish(struct endpoint *ep, enum endpoint_health health)
{
	struct endpoint_info updated = ep->info;
	struct err e = { 0 };

	engine_health_set(ep->network, &updated, health);
	if (updated.health_bits_per_name != ep->info.health_bits_per_name) {
		log_info("container %.12s: the status of its engine's health check is now %s",
			 endpoints_get_id(ep), status_names[health]);
		if (endpoints_update_lazily(ep, &updated, &e) < 0)
			log_warning("container %.12s: %s", endpoints_get_id(ep), e.msg);
	}
	engine_health_renew(ep);
}

static void on_expiry_timer(struct ev_loop *loop, ev_timer *timer, int)
{
	const struct networks *nets = timer->data;
	bool has_results = false;

	for (struct endpoint *ep = nets->endpoints; ep; ep = ep->next) {
		if (ep->info.health_bits_per_name && clock_ms() >= ep->health_expires_ms)
			engine_health_publish(ep, ENDPOINT_UNCHECKED);
		has_results |= ep->info.health_bits_per_name != 0;
	}
	if (!has_results)
		ev_timer_stop(loop, timer);
}

/* @image: the watcher's report on the container, or NULL.  Return: whether it is a task that awaits one. */
static bool record_image(struct endpoint *ep, const json_t *image)
{
	const struct networks_watcher *w = &ep->nets->service_callbacks;
	struct endpoint_info updated;
	bool is_task = false;

	for (size_t i = 0; !ep->info.is_image_reported && i < ep->info.n_names; i++)
		is_task |= w->has_service &&
			   w->has_service(w->ctx, &ep->network->id, ep->info.names[i]);
	if (!is_task || !image)
		return is_task;
	ep->info.is_image_reported = true;
	updated = ep->info;
	endpoint_set_image(&updated, json_text(image, "name"), json_text(image, "id"));
	/* If the table of rows is full, the task works without. */
	(void)endpoints_update_lazily(ep, &updated, NULL);

	return false;
}

/* Apply the results in @params, and reply with the engine's containers whose results count. */
static void handle_endpoint_health(void *ctx, struct control_call *call, const struct jnode *params)
{
	AUTO_JSON json_t *containers = json_object(), *lacking = json_object();
	const json_t *images = json_object_get(params->json, "images");
	struct networks *nets = ctx;
	const char *engine = "";
	struct jnode results;
	struct err e = { 0 };
	const bool has_results = jn_get(params, "results", &results);
	int r = jn_get_str(params, "engine", &engine, &e);

	if (r == 0 && strcmp(engine, "docker") != 0 && strcmp(engine, "podman") != 0)
		r = jn_error(params, &e, "engine must be docker or podman");
	if (r == 0 && has_results)
		r = jn_object(&results, &e);
	if (r == 0 && strcmp(engine, "podman") == 0)
		nets->podman_health_reports_until = clock_ms() + WATCHER_LIFETIME_MS;
	for (struct endpoint *ep = nets->endpoints; r >= 0 && ep; ep = ep->next) {
		const char *name = find_checked_name(ep->network, &ep->info);
		const char *id = endpoints_get_id(ep);
		enum endpoint_health health = ENDPOINT_UNCHECKED;

		if (strcmp(guess_engine(&ep->info), engine) != 0)
			continue;
		if (record_image(ep, json_object_get(images, id)))
			(void)json_object_set_new(lacking, id, json_string(status_names[health]));
		if (!name)
			continue;
		if (has_results) {
			r = engine_health_read(&results, id, &health, &e);
			if (r > 0)
				engine_health_publish(ep, health);
		}
		health = endpoint_health(&ep->info, name);
		/* A container on several networks is listed as starting if it is so on any. */
		if (!json_object_get(containers, id) || health == ENDPOINT_STARTING)
			(void)json_object_set_new(containers, id,
						  json_string(status_names[health]));
	}
	if (r < 0)
		control_reply_error(call, &e);
	else
		control_reply(call, json_pack("{s:O, s:O}", "containers", containers, "lackImage",
					      lacking));
}

void engine_health_init(struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "endpoint.health", handle_endpoint_health },
		{ 0 },
	};

	ev_timer_init(&nets->health_timer, on_expiry_timer, 0., EXPIRY_SCAN_S);
	nets->health_timer.data = nets;
	control_register_methods(nets->daemon->control, methods, nets);
}
