/* SPDX-License-Identifier: GPL-2.0-or-later */
/* drain - stop new service connections to a container, and wait for the existing ones to close */
#ifndef SERVICES_DRAIN_H
#define SERVICES_DRAIN_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/ip.h"

struct host_conf;
struct err;

/* Return: the number of UDP datagrams received, from the contents of /proc/net/snmp and snmp6. */
uint64_t snmp_count_udp_datagrams(const char *snmp, const char *snmp6);

#define DRAIN_WAIT_S	 60 /* default timeout */
#define DRAIN_WAIT_MAX_S 86400

/* Parse the value of --timeout.  Return: whether it is a number from 0 to DRAIN_WAIT_MAX_S. */
bool drain_parse_timeout(const char *text, unsigned int *ret);

/**
 * service_drain_on_network() - drain a local container that is about to leave a cluster network
 * @ref: its name, ID or ID prefix
 * @wait_s: how long to wait for TCP connections to close and UDP to go idle; 0: do not wait
 *
 * The UDP flows that remain after the wait move to other tasks.
 *
 * Return: 0; -ENOENT if the network has no such container; -ETIMEDOUT if connections are still
 * open, and it keeps draining; or an error from netd.
 */
int service_drain_on_network(const struct host_conf *host_conf, const char *ref,
			     const char *network, unsigned int wait_s, struct err *e);

/* The same on all networks, before a stop signal.  Does not wait for a container that is no task. */
int service_drain_if_task(const struct host_conf *host_conf, const char *ref, unsigned int wait_s,
			  struct err *e);

/* Drain a container, and move its UDP flows, within a second.  Waits for no connection; best effort. */
void drain_before_sigkill(const struct host_conf *host_conf, const char *ref);

/**
 * drain_move_udp_flows() - move the UDP flows of containers to other tasks, just before they stop
 * @refs: an array of names or IDs
 * @network: NULL for all networks
 *
 * An earlier move would cut sessions, such as QUIC's, that may still end by themselves.  A service's
 * last task keeps its flows.  Best effort.
 */
void drain_move_udp_flows(const struct host_conf *host_conf, const json_t *refs,
			  const char *network);

/* After netd's @response to a drain, give the nodes that have not acknowledged it time to follow. */
void drain_wait_for_peers(const json_t *response);

/**
 * drain_wait_for_endpoints() - wait for the connections of a container that is draining
 * @ref, @wait_s: its name and the whole time limit, for the error
 * @endpoints: its entries in netd's response
 * @deadline: ms of clock_ms()
 *
 * Return: as service_drain_on_network().
 */
int drain_wait_for_endpoints(const struct host_conf *host_conf, const char *ref,
			     const json_t *endpoints, int64_t deadline, unsigned int wait_s,
			     struct err *e);

/* Start to drain a container.  @ret: gets netd's response; may be NULL.  Return: 0, or netd's error. */
int drain_begin(const struct host_conf *host_conf, const char *ref, json_t **ret, struct err *e);

/* What ends the wait for a container's connections. */
struct drain_limit {
	int64_t deadline_ms;				  /* ms of clock_ms() */
	unsigned int timeout_s;				  /* the whole time limit, for the error */
	int (*check_cancelled)(void *ctx, struct err *e); /* polled during the wait; may be NULL */
	void *ctx;
};

/* As drain_wait_for_endpoints().  Return: also -ECANCELED, with its error, if @limit->check_cancelled fails. */
int drain_wait_within(const struct host_conf *host_conf, const char *ref, const json_t *endpoints,
		      const struct drain_limit *limit, struct err *e);

/*
 * Whether a local @task of service.inspect listens on its address.  @proto: "tcp" or "udp"
 * @port: 0 for any; UDP ports are not told apart
 */
bool service_task_listens(const struct host_conf *host_conf, json_t *task, const char *proto,
			  uint16_t port);

/* While @on, a new container with this name begins as drained.  Return: 0, or netd's error. */
int service_hold_container(const struct host_conf *host_conf, const char *name, bool on,
			   struct err *e);

/* Stop draining, so that the container gets new connections again. */
int service_undrain_container(const struct host_conf *host_conf, const char *ref, struct err *e);

/* As service_undrain_container(), but a service with a health check first waits for a new probe. */
int service_undrain_restarted(const struct host_conf *host_conf, const char *ref, struct err *e);

#endif
