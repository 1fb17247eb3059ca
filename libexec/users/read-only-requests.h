/* SPDX-License-Identifier: GPL-2.0-or-later */
/* read-only-requests - read-only requests: a user's permitted networks and own containers */
#ifndef USERS_READ_ONLY_REQUESTS_H
#define USERS_READ_ONLY_REQUESTS_H

#include <jansson.h>

struct caller;
struct host_conf;
struct err;
struct request;

/*
 * REQUEST_NETWORK.  @ret: {"Name", "Subnets": [{"subnet", "gateway"}]}, owned by the caller.
 * Return: 0, or as authorize_user_for_network() and network_enable_antispoof().
 */
int show_permitted_network(const struct host_conf *host_conf, const struct caller *c,
			   const struct request *rq, json_t **ret, struct err *e);

/* REQUEST_NETWORKS. @ret: an array of such objects, one for each permitted network. */
int show_permitted_networks(const struct host_conf *host_conf, const struct caller *c, json_t **ret,
			    struct err *e);

/**
 * show_user_containers() - handle REQUEST_CONTAINERS
 * @ret: the user's containers in the format of ps_format_attachment_row(), owned by the caller
 *
 * Return: 0; -EPERM if there are none and the user may not use the network; or another errno.
 */
int show_user_containers(const struct host_conf *host_conf, const struct caller *c,
			 const struct request *rq, json_t **ret, struct err *e);

/**
 * diagnose_user_connection() - handle REQUEST_WHY: diagnose a connection from one of the user's containers
 * @ret: {"result", "cause", "fix", "text"}, owned by the caller
 *
 * The container's files are not read, since they could be symlinks to the host's. Other users'
 * containers are treated like remote machines and are not inspected.
 *
 * Return: 0; -ENOENT if the user has no such attached container; -EINVAL for a bad target.
 */
int diagnose_user_connection(const struct host_conf *host_conf, const struct caller *c,
			     const struct request *rq, json_t **ret, struct err *e);

#endif
