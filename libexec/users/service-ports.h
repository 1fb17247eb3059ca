/* SPDX-License-Identifier: GPL-2.0-or-later */
/* service-ports - keep users from publishing a port on which a service of the cluster gets all clients */
#ifndef USERS_SERVICE_PORTS_H
#define USERS_SERVICE_PORTS_H

struct err;
struct host_conf;
struct request;

/*
 * A service has no socket, so the user's proxy can bind its port, but would get no connection.
 * Return: 0, also without netd; -EADDRINUSE if a service publishes one of the ports of @rq.
 */
int service_ports_check_request(const struct host_conf *host_conf, const struct request *rq,
				struct err *e);

#endif
