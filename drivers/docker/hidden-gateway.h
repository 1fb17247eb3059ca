/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * hidden-gateway - keep Docker's resolver from forwarding where the DNS guard cannot
 *
 * The guard (lib/docker-dns/docker-dns.h) needs the container's namespace, which up to Docker 27 is created after Join, and a
 * network with DNS.  From Docker 26 on, the resolver forwards nothing from the host while dockerd knows no gateway of the
 * container.  So Join returns none and forbids docker_gwbridge, and heddle sets the default route.  Such a container has
 * no spare, since that has a gateway.
 *
 * Source: moby, libnetwork/sandbox.go, hasExternalAccess().
 */
#ifndef DOCKER_HIDDEN_GATEWAY_H
#define DOCKER_HIDDEN_GATEWAY_H

struct docker_endpoint_list;
struct host_conf;
struct network;
struct store;

enum gateway_hiding {
	HIDE_NEVER,
	HIDE_WITHOUT_SPARE, /* DNS servers without a list are no boundary, and not worth the ports in `docker ps` */
	HIDE_ALWAYS,
};

/**
 * hidden_gateway_choose() - decide for a Join of the network @net, which is in @store
 * @sandbox:	Docker's SandboxKey
 * @siblings:	the container's other endpoints
 * @has_netns:	the namespace exists
 *
 * A container's first network decides by all networks with which the container starts, and the others follow.
 */
enum gateway_hiding hidden_gateway_choose(const struct host_conf *host_conf,
					  const struct store *store, const struct network *net,
					  const char *sandbox,
					  const struct docker_endpoint_list *siblings,
					  bool has_netns);

#endif
