/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-health - see service-health.h */
#include "netd/model/service-health.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json-reader.h"

#define HEALTH_DAY_MS  86400000
#define HEALTH_MIN_MS  100 /* minimum interval and timeout */
#define HEALTH_RETRIES 100

/* Bounds of the probe interval while a container is starting. */
#define STARTUP_PROBE_MIN_MS 50
#define STARTUP_PROBE_MAX_MS 1000

static const char *const health_types[] = {
	[SERVICE_HEALTH_NONE] = "none",
	[SERVICE_HEALTH_TCP] = "tcp",
	[SERVICE_HEALTH_HTTP] = "http",
};

/* ---- settings -------------------------------------------------------------- */

static int service_health_read_type(const struct jnode *n, void *data, struct err *e)
{
	struct service_health *h = data;
	const char *text;
	int r = jn_str(n, &text, e);

	for (size_t i = SERVICE_HEALTH_NONE; r == 0 && i < ARRAY_SIZE(health_types); i++) {
		if (strcmp(text, health_types[i]) != 0)
			continue;
		h->type = (enum service_health_type)i;
		return 0;
	}

	if (r < 0)
		return r;
	return jn_error(n, e, "\"%.16s\" must be none, tcp or http", text);
}

/* Read a value that goes into an HTTP request, where spaces and control characters are unsafe. */
static int read_printable_ascii(const struct jnode *n, char *ret, size_t size, struct err *e)
{
	const char *text;
	int r = jn_str(n, &text, e);

	if (r < 0)
		return r;
	if (strlen(text) >= size)
		return jn_error(n, e, "it has %zu characters: at most %zu are allowed",
				strlen(text), size - 1);
	for (const char *c = text; *c; c++)
		if (*c <= ' ' || *c > '~') {
			r = jn_error(n, e, "\"%.80s\" has a space or a character that is not ASCII",
				     text);
			return err_advise(e, r, ": ", "write it as %%20");
		}
	snprintf(ret, size, "%s", text);

	return 0;
}

static int service_health_read_path(const struct jnode *n, void *data, struct err *e)
{
	struct service_health *h = data;
	int r = read_printable_ascii(n, h->path, sizeof(h->path), e);

	if (r >= 0 && h->path[0] != '/')
		return jn_error(n, e, "\"%.80s\" does not begin with '/'", h->path);
	return r;
}

static int service_health_read_host(const struct jnode *n, void *data, struct err *e)
{
	struct service_health *h = data;

	return read_printable_ascii(n, h->http_host_header, sizeof(h->http_host_header), e);
}

int service_health_read_config(const struct jnode *n, void *health, struct err *e)
{
	struct service_health *ret = health;
	static const struct jn_key keys[] = {
		{ "type", JN_CALL, .parse = service_health_read_type },
		{ "port", JN_U32, offsetof(struct service_health, port), 1, UINT16_MAX },
		{ "path", JN_CALL, .parse = service_health_read_path },
		{ "host", JN_CALL, .parse = service_health_read_host },
		{ "interval", JN_U32, offsetof(struct service_health, interval_ms), HEALTH_MIN_MS,
		  HEALTH_DAY_MS },
		{ "timeout", JN_U32, offsetof(struct service_health, timeout_ms), HEALTH_MIN_MS,
		  HEALTH_DAY_MS },
		{ "startPeriod", JN_U32, offsetof(struct service_health, start_period_ms), 0,
		  HEALTH_DAY_MS },
		{ "retries", JN_U32, offsetof(struct service_health, retries), 1, HEALTH_RETRIES },
		{ 0 },
	};
	static const struct service_health defaults = { .type = SERVICE_HEALTH_NONE,
							.path = "/",
							.interval_ms = 10000,
							.timeout_ms = 5000,
							.retries = 3 };
	struct service_health h = service_health_is_enabled(ret) ? *ret : defaults;
	int r = jn_object(n, e);

	if (r == 0)
		r = jn_read_object_keys(n, keys, &h, e);
	if (r < 0)
		return r;
	if (service_health_is_enabled(&h) && h.port == 0)
		return jn_error(n, e, "port is missing");
	if (!service_health_is_enabled(&h) &&
	    json_object_size(n->json) > (json_object_get(n->json, "type") != NULL)) {
		r = jn_error(n, e, "the service has no health check");
		return err_advise(e, r, ": ",
				  "specify the port to probe with --health-tcp or --health-http");
	}
	*ret = service_health_is_enabled(&h) ? h : (struct service_health){ SERVICE_HEALTH_NONE };

	return 0;
}

json_t *service_health_config_json(const struct service_health *h)
{
	if (!service_health_is_enabled(h))
		return json_pack("{s:s}", "type", health_types[SERVICE_HEALTH_NONE]);

	return json_pack("{s:s, s:I, s:s, s:s, s:I, s:I, s:I, s:I}", "type", health_types[h->type],
			 "port", (json_int_t)h->port, "path", h->path, "host", h->http_host_header,
			 "interval", (json_int_t)h->interval_ms, "timeout",
			 (json_int_t)h->timeout_ms, "startPeriod", (json_int_t)h->start_period_ms,
			 "retries", (json_int_t)h->retries);
}

/* ---- results ----------------------------------------------------------------- */

enum endpoint_health service_health_next_state(const struct service_health *h,
					       struct service_health_history *history,
					       enum endpoint_health before, bool passed,
					       int64_t now)
{
	const int64_t startup_timeout = h->start_period_ms + (int64_t)h->retries * h->interval_ms;

	history->failures = passed ? 0 : history->failures + 1;
	if (passed)
		return ENDPOINT_HEALTHY;
	if (before == ENDPOINT_STARTING)
		return now - history->started_at < startup_timeout ? before : ENDPOINT_UNHEALTHY;

	return history->failures < h->retries ? before : ENDPOINT_UNHEALTHY;
}

uint32_t service_health_next_check_delay(const struct service_health *h,
					 const struct service_health_history *history,
					 enum endpoint_health health, int64_t now)
{
	int64_t ms = (now - history->started_at) / 4;

	if (health != ENDPOINT_STARTING)
		return h->interval_ms;
	if (ms < STARTUP_PROBE_MIN_MS)
		ms = STARTUP_PROBE_MIN_MS;
	else if (ms > STARTUP_PROBE_MAX_MS)
		ms = STARTUP_PROBE_MAX_MS;

	return ms < h->interval_ms ? (uint32_t)ms : h->interval_ms;
}
