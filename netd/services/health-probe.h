/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * health-probe - one asynchronous TCP or HTTP health probe of a local container
 *
 * The host has an address on the container's network, so the probe enters no namespace and starts
 * no process.  An HTTP probe sends a GET and reads the status.  It also reads up to HEALTH_PROBE_READ_MAX
 * bytes of the response, so that the server can finish sending.
 */
#ifndef NETD_HEALTH_PROBE_H
#define NETD_HEALTH_PROBE_H

#include <ev.h>
#include <stddef.h>

#include "lib/base/ip.h"
#include "netd/model/service-health.h"

#define HEALTH_PROBE_READ_MAX 65536

struct health_probe {
	/* Set by the caller.  @why: NULL on success; else the reason of the failure, borrowed */
	void (*done)(struct health_probe *probe, const char *why);

	/* Private. */
	struct ev_loop *loop;
	ev_io io;
	ev_timer timer;
	int fd;
	const struct service_health *config; /* borrowed until done() */
	struct ip_addr ip;
	char response[16]; /* start of the status line */
	size_t response_len, bytes_read;
	int http_status; /* 0: not known yet */
};

/**
 * health_probe_start() - start a probe
 * @probe: the caller's storage, with done() set
 * @bind_ifname: the network's bridge, as another network may use the same addresses
 *
 * Return: 0, and done() is called exactly once, after this returns; or a negative errno, and done()
 * is not called.
 */
int health_probe_start(struct health_probe *probe, struct ev_loop *loop,
		       const struct service_health *config, const struct ip_addr *ip,
		       const char *bind_ifname);

/* Abort a running probe without calling done(). */
void health_probe_cancel(struct health_probe *probe);

/**
 * health_probe_parse_http_status() - parse the status code from the start of a response, "HTTP/1.1 200 OK"
 *
 * Return: 100 to 599; -EAGAIN if @text is too short; -EBADMSG if it is not HTTP.
 */
int health_probe_parse_http_status(const char *text, size_t len);

#endif
