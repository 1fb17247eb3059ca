/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * docker-methods - docker.* on the control socket, and the metrics of Docker's driver
 *
 * heddle-docker serves dockerd, and netd answers from the files that the driver keeps
 * (docker-state.h).  "docker.records" hands over the records of the releases in which netd was the
 * driver (compat/driver-records.h).
 */
#ifndef NETD_DOCKER_METHODS_H
#define NETD_DOCKER_METHODS_H

struct daemon;
struct docker_methods;
struct networks;

/* Register methods and metrics.  Return: for docker_rpc_handlers_free(), after control_server_free(). */
struct docker_methods *docker_rpc_handlers_new(struct daemon *d, struct networks *nets);
void docker_rpc_handlers_free(struct docker_methods *m); /* @m may be NULL */

#endif
