/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cross-network-sources - a Docker container sends from its address on one network through the bridge of another
 *
 * Docker routes by destination only.  So a connection keeps its source when `docker network connect` moves
 * the default route, and a socket that is bound to any address follows that route.  heddle forwards and
 * masquerades an address only on its own bridge, so each such pair of networks needs an element.  It is that of a
 * floating address (masquerade.h): the one address . the container's MAC on the other bridge . that bridge.
 * Its owner is the attachment with the address.
 *
 * A pair has it only while heddle masquerades the address, and neither network enforces a list or is
 * internal.  Otherwise a masqueraded address has that key in the set `strays4` or `strays6`, so that it does not
 * leave the host untranslated.  Anti-spoofing on the other bridge drops such a packet regardless.
 */
#ifndef ATTACHMENTS_CROSS_NETWORK_SOURCES_H
#define ATTACHMENTS_CROSS_NETWORK_SOURCES_H

struct docker_endpoint;
struct err;
struct host_conf;
struct store_snapshot;

/**
 * cross_network_sources_sync() - add or delete the elements between an endpoint and the others of its container
 * @networks:	is refreshed as needed; NULL: the caller has none
 * @endpoint:	after its ADD or REPAIR; NULL: nothing to do
 *
 * All missing elements are added in one transaction, however many networks the container has.
 *
 * Return: 0; -EAGAIN if nftables kept changing; or another negative errno.
 */
int cross_network_sources_sync(const struct host_conf *host_conf, struct store_snapshot *networks,
			       const struct docker_endpoint *endpoint, struct err *e);

/**
 * cross_network_sources_remove() - delete those elements, without reading a network's file
 * @endpoint:	after its DEL, while it still names its sandbox
 * @bridge:	its network's; NULL if that is unknown, as with an invalid file
 *
 * Return: as cross_network_sources_sync().
 */
int cross_network_sources_remove(const struct docker_endpoint *endpoint, const char *bridge,
				 struct err *e);

#endif
