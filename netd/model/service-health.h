/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * service-health - health check settings of a service, and the health state machine
 *
 * Each node checks its own containers: it connects to a port, and may send an HTTP GET.  In the
 * settings of a service (service-def.h):
 *
 *	"health": {"type": "http", "port": 80, "path": "/healthz", "host": "", "interval": 10000,
 *		   "timeout": 5000, "startPeriod": 0, "retries": 3}
 *
 * Times are in milliseconds.  {"type": "none"} turns the checks off; settings written by a netd
 * that predates health checks lack the key.  This module does no I/O.
 */
#ifndef NETD_SERVICE_HEALTH_H
#define NETD_SERVICE_HEALTH_H

#include <jansson.h>
#include <stdint.h>

#include "overlay/rows/endpoint-row.h"

struct err;
struct jnode;

#define SERVICE_HEALTH_PATH 256 /* both sizes include the NUL */
#define SERVICE_HEALTH_HOST 128

enum service_health_type {
	SERVICE_HEALTH_UNSET, /* the key is missing */
	SERVICE_HEALTH_NONE,
	SERVICE_HEALTH_TCP,  /* a TCP connection succeeds */
	SERVICE_HEALTH_HTTP, /* the HTTP status is 200 to 399 */
};

/* Whose check decides the health of a service's tasks. */
enum service_check {
	SERVICE_CHECK_NONE,
	SERVICE_CHECK_ENGINE, /* Docker's or Podman's, for containers that have one */
	SERVICE_CHECK_OWN,    /* netd's probe */
};

struct service_health {
	enum service_health_type type;
	uint32_t port;
	char path[SERVICE_HEALTH_PATH];
	char http_host_header[SERVICE_HEALTH_HOST]; /* Host header; "": the container's address */
	/* Times are in ms. */
	uint32_t interval_ms;	  /* between two checks */
	uint32_t timeout_ms;	  /* of a check */
	uint32_t start_period_ms; /* grace period for a starting container */
	uint32_t retries;	  /* consecutive failures that make a container unhealthy */
};

static inline bool service_health_is_enabled(const struct service_health *h)
{
	return h->type >= SERVICE_HEALTH_TCP;
}

/**
 * service_health_read_config() - the value of "health"
 * @health:	struct service_health; absent keys leave it as it is, or get their defaults if the
 *		checks were off
 *
 * Return: 0; -EINVAL with the path of the invalid value.
 */
int service_health_read_config(const struct jnode *n, void *health, struct err *e);

/* Return: the value of "health", owned by the caller. */
json_t *service_health_config_json(const struct service_health *h);

/* The history of a container's checks. */
struct service_health_history {
	int64_t started_at; /* ms, on the same clock as @now */
	uint32_t failures;  /* consecutive */
};

/**
 * service_health_next_state() - the state of a container after a check
 * @before:	STARTING, HEALTHY or UNHEALTHY
 * @passed:	whether the check succeeded
 *
 * A single success makes a container healthy.
 */
enum endpoint_health service_health_next_state(const struct service_health *h,
					       struct service_health_history *history,
					       enum endpoint_health before, bool passed,
					       int64_t now);

/*
 * Return: ms until the next check.  A starting container is probed more often, so that detecting
 * its readiness adds at most a quarter to its startup time.
 */
uint32_t service_health_next_check_delay(const struct service_health *h,
					 const struct service_health_history *history,
					 enum endpoint_health health, int64_t now);

#endif
