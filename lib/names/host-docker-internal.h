/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * host-docker-internal - what host.docker.internal and host.containers.internal resolve to
 *
 * It is the source address of the host's own packets to the container: a bridge's gateway, or this
 * node's address on an overlay, whose gateway is on every node.
 */
#ifndef NAMES_HOST_DOCKER_INTERNAL_H
#define NAMES_HOST_DOCKER_INTERNAL_H

struct cni_request;
struct zone_entry;

/*
 * Set @entry->host_docker_internal_ips for each family of @entry->addrs.  It stays unset on an
 * internal network, in a Kubernetes pod and in a rootless container.  Call it in the host's network
 * namespace.
 */
void host_address_fill_zone_entry(const struct cni_request *rq, struct zone_entry *entry);

#endif
