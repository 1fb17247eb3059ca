/* SPDX-License-Identifier: GPL-2.0-or-later */
/* mesh-devices - the IDs and MACs of the routing mesh's devices (netd/plane/services/routing-mesh.c) */
#ifndef NETD_MESH_DEVICES_H
#define NETD_MESH_DEVICES_H

#include <string.h>

#include "netd/model/id-format.h"

/* The bridge and its plain VXLAN device. */
static const struct network_id mesh_id = { .bytes = "mesh" };
/* The second VXLAN device, which runs inside WireGuard. */
static const struct network_id encrypted_mesh_id = { .bytes = "mesh-wg" };

/* The bridge's MAC. The VXLAN device's differs only in the first byte. */
static inline void derive_mesh_mac(const struct node_id *id, uint8_t ret[6])
{
	ret[0] = 0x06;
	memcpy(ret + 1, id->bytes, 5);
}

static inline void derive_encrypted_mesh_mac(const struct node_id *id, uint8_t ret[6])
{
	derive_mesh_mac(id, ret);
	ret[0] = 0x0e;
}

#endif
