/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cut-off - which running containers an update deprives of outbound connectivity or published ports
 *
 * An update moves no route and no port to a container's other network, because that could reopen
 * what the user has just closed.  A restart does.
 */
#ifndef UPDATE_CUT_OFF_H
#define UPDATE_CUT_OFF_H

#include <jansson.h>

struct err;
struct host_conf;
struct network;
struct store;

/**
 * update_list_cut_off() - find this host's containers that the new settings cut off
 * @s: from before the update
 * @net: with the new settings; the result is the same whether or not they have been applied
 * @rows: an array; gets a row of reconcile_add_report_row() for each such container, with the further
 *        keys "outbound" (it loses that), "ports" (those that it loses) and "restartRestores"
 * @restart_rows: an array; gets the rows of containers to which a restart restores anything
 *
 * Return: 0, or as inventory_load_attachments().
 */
int update_list_cut_off(const struct host_conf *host_conf, const struct store *s,
			const struct network *net, json_t *rows, json_t *restart_rows,
			struct err *e);

#endif
