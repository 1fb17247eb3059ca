/* SPDX-License-Identifier: GPL-2.0-or-later */
/* restarts - which running containers get an update of their network only at their next start */
#ifndef UPDATE_RESTARTS_H
#define UPDATE_RESTARTS_H

#include <jansson.h>

struct err;
struct host_conf;
struct network;
struct network_changes;

/**
 * update_list_restarts() - find the containers that need a restart
 * @old: the network before the update
 * @net: with the new settings
 * @rows: an array; gets a row of reconcile_add_report_row() for each such container
 *
 * Return: 0, or as cache_load_attachments().
 */
int update_list_restarts(const struct host_conf *host_conf, const struct network *old,
			 const struct network *net, const struct network_changes *changes,
			 json_t *rows, struct err *e);

#endif
