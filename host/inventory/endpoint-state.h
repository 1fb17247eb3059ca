/* SPDX-License-Identifier: GPL-2.0-or-later */
/* endpoint-state - decide whether each endpoint of the inventory is in use, and who attached it */
#ifndef INVENTORY_ENDPOINT_STATE_H
#define INVENTORY_ENDPOINT_STATE_H

struct attachment_inventory;
struct host_conf;

/* Sets the state and the origin of each endpoint.  All records must have been loaded into @inv. */
void inventory_set_endpoint_states(struct attachment_inventory *inv,
				   const struct host_conf *host_conf);

#endif
