/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * mesh-addresses - the addresses of the services' routing mesh (netd/plane/services)
 *
 * The node that a client reaches replaces the address of its own programs and containers, and of
 * other nodes, with one of these.  It has tested the network's allow-ingress list before.
 */
#ifndef MESH_ADDRESSES_H
#define MESH_ADDRESSES_H

#define MESH4(last) "169.254.77." last
#define MESH6(last) "fd53:6865:6464:6c65:77::" last

#define MESH_PREFIX4 MESH4("0/29")
#define MESH_PREFIX6 MESH6("/125")

#endif
