/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-request - ask netd about a service, and warn of what its replies show */
#ifndef SERVICES_SERVICE_REQUEST_H
#define SERVICES_SERVICE_REQUEST_H

#include <jansson.h>

struct err;
struct host_conf;

/* @name: also an ID or its prefix.  @ret: netd's service.inspect, owned by the caller.  Return: as netd_request_send(). */
int service_fetch(const struct host_conf *host_conf, const char *name, json_t **ret, struct err *e);

/* Return: the cluster's networks, owned by the caller; NULL if netd does not list them. */
json_t *service_fetch_all_networks(const struct host_conf *host_conf);

/* Warn of all that keeps the @requested ports of @service from working as asked. */
void service_warn_of_new_ports(const struct host_conf *host_conf, const json_t *service,
			       const json_t *requested);

/* Name the nodes that may ignore the update of @service.  Return: whether there is one. */
bool service_warn_of_old_nodes(const json_t *service);

#endif
