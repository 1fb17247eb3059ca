/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * network-json - a network as JSON: a row of `ls`, and the output of `inspect`; and rows of `ps`
 *
 * Both have Docker's members in Docker's order.  Members that Docker lacks are
 * only for templates (cli/print/template.h): the network's origin, its interface on the
 * host, its file.  Pure.
 *
 * Source: Docker's API, "Inspect a network", version 1.52.
 */
#ifndef INVENTORY_NETWORK_JSON_H
#define INVENTORY_NETWORK_JSON_H

#include <jansson.h>
#include <stddef.h>

#include "lib/network/network.h"

struct host_conf;
struct err;
struct leases_count;
struct attachment_inventory;
struct inventory_endpoint;
struct nl;

/* "heddle", "builtin", "podman", "nerdctl", "other". */
const char *network_origin_name(enum network_origin origin);

/* "2026-11-22 08:00:00.5 +0000 UTC", as Go shows a time.  @time: as network.created, or NULL */
json_t *network_json_format_time(const char *time);

/* ID, Name, Driver, Scope, Subnets, CreatedAt, IPv4, IPv6, Internal, Labels, Origin. */
json_t *network_json_ls_row(const struct network *net);

/**
 * network_json_inspect() - everything of a network
 * @inventory:	endpoints, those of other networks too; one that is gone is not shown
 * @counts:	addresses in use of its @n_counts subnets; 0: unknown
 * @verbose:	also Services (always empty) and Heddle, otherwise only for templates
 *
 * Return: owned by the caller; NULL: the path of its config is not UTF-8.
 */
json_t *network_json_inspect(const struct network *net,
			     const struct attachment_inventory *inventory,
			     const struct leases_count *counts, size_t n_counts, bool verbose);

/*
 * An attachment with the fields of heddle-ps(8).  @route_nl: a NETLINK_ROUTE socket.  Return: owned
 * by the caller; NULL: a name is not UTF-8.
 */
json_t *ps_format_attachment_row(struct nl *route_nl, const struct inventory_endpoint *ep);

/*
 * The rows of a network, by name or ID, or of all (NULL); without root the user's own.  Return: 0
 * or a negative errno.
 */
int ps_list_attachment_rows(const struct host_conf *host_conf, const char *network, json_t **ret,
			    struct err *e);

#endif
