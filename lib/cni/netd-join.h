/* SPDX-License-Identifier: GPL-2.0-or-later */
/* netd-join - the client's side of joining a cluster, for `heddle cluster join` and `netd join` */
#ifndef LIB_NETD_JOIN_H
#define LIB_NETD_JOIN_H

#include <jansson.h>

struct err;

#define NETD_JOIN_TOKEN_SIZE 256 /* allows for trailing whitespace */

/*
 * Read the token from stdin ("-"), from a file (tokens contain no slash), or from @arg itself.  In
 * that case overwrite @arg, since any user can read a command line.  Return: 0; -EINVAL if there
 * is no token; the errno of opening the file.
 */
int netd_join_read_token(char *arg, char ret[NETD_JOIN_TOKEN_SIZE], struct err *e);

/* Return: a new value for the parameter hostName; NULL if the host name is not UTF-8. */
json_t *netd_join_get_host_name(void);

/**
 * netd_join_cluster() - make a running netd join, and wait until the node can be used
 * @netd_socket_path:	as for netd_connect()
 * @addresses:	of members, as "ADDRESS" or "ADDRESS:PORT"; borrowed
 * @name:	for this node; NULL: the name in netd.conf, or else the host name
 *
 * Waits up to 30 s for a path to another node, and up to 30 s for the cluster's networks.
 *
 * Return: 0; 1 if the node has joined, but a member does not answer at its advertised address or
 * the networks have not arrived, with a warning in @e;
 * -EAGAIN if it has no path, with the ports to open in @e; errnos of netd_call().
 */
int netd_join_cluster(const char *netd_socket_path, const char *token, json_t *addresses,
		      const char *name, struct err *e);

/*
 * If only one node holds the cluster key, which would be lost with its disk, return advice on
 * copying it to this node, owned by the caller.  Otherwise return NULL.
 */
char *netd_join_get_key_advice(const char *netd_socket_path);

#endif
