/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Create a network from the user's options.
 *
 * Used by `heddle network create` and by the Docker and Podman drivers. Runs under the store lock,
 * so that concurrently created networks get different names and subnets.
 * For a network's removal, see host/gc/network-remove.h, and leftovers.h for its local half.
 */
#ifndef NETWORKS_CREATE_H
#define NETWORKS_CREATE_H

#include "host/networks/ownership.h"
#include "lib/network/ipam-flags.h"
#include "lib/network/network.h"

struct host_conf;
struct err;
struct network;
struct pools;
struct store;

/*
 * Validate a new network against its driver and the existing networks.
 *
 * Messages match Docker's where Docker has the same rule. No I/O.
 */

/* Return: 0 for a supported driver; -ENOTSUP with the reason. */
int network_check_driver(const char *driver, struct err *e);

/* Return: 0 if no network has the name or alias @net->name; -EEXIST. */
int network_check_name_unused(const struct network *net, const struct store *s, struct err *e);

/* Return: 0 if no other network uses its subnets or its bridge; -EEXIST. */
int network_check_overlap(const struct network *net, const struct store *s, struct err *e);

struct network_request {
	struct network net; /* in: the user's options, the rest zero; out: the network */
	struct network_ipam ipam;
	const char *driver, *scope, *ipam_driver; /* borrowed, NULL: not given */
	bool ipv4_given, ipv6_given;		  /* explicit flags, which --config-from forbids */
	bool wants_swarm_ingress;
	bool skips_host_address_checks; /* allow a subnet that overlaps the host's LAN */
	bool protects_router; /* even then, refuse a gateway that has the router's address */
	bool deletes_existing_bridge; /* the bridge exists, but is deleted with the network */
	bool dns_by_default;	      /* enable DNS, unless containers cannot reach the host */
	bool already_has_containers;  /* it already has containers, so overlaps are tolerated */
	bool may_span_cluster;	 /* it may become a cluster network: avoid all nodes' subnets */
	bool uses_dockerd_pools; /* out: its automatic subnets follow dockerd-pools.h */
	bool dry_run;		 /* validate, and create nothing */
	enum creator creator;
	const char *docker_network_id; /* with CREATOR_DOCKER; borrowed */
};

void network_request_clear(struct network_request *request);

/**
 * network_create_and_save() - validate, complete and save a network
 * @request: n->net must have its name, and ipv4 set unless it is disabled
 *
 * Warns about questionable options.
 *
 * Return: 0; -EEXIST if another network has its name, a subnet or its bridge; -EADDRINUSE if a
 * subnet overlaps the host's LAN; -ENOSPC if no subnet is free; -EINVAL, -EPERM, -ENOENT, -ENODEV,
 * -ENOTSUP or -EADDRINUSE for an invalid option; the errno of reading or writing.
 */
int network_create_and_save(const struct host_conf *host_conf, struct network_request *request,
			    struct err *e);

/*
 * Whether the failure @r of network_create_and_save() is because another process or host was faster.
 * Then @e is reset, and @s is loaded and has that network.
 */
bool network_was_created_meanwhile(const struct host_conf *host_conf, const char *name, int r,
				   struct err *e, struct store *s);

/*
 * Validate @request, and complete what depends neither on the host nor on other networks, for
 * network_update.whole.  @s: loses the data of a template.  Return: as network_create_and_save().
 */
int network_complete_for_update(struct network_request *request, struct store *s, struct err *e);

/*
 * Validate and complete a network that the engine saves itself. @request->net may already have
 * subnets. Its subnets are reserved for ten seconds.
 */
int network_prepare_for_engine(const struct host_conf *host_conf, struct network_request *request,
			       struct err *e);

/*
 * Validate and complete the IPv6 subnet that an update has appended to @net, as for a new network.
 * @force: as in struct network_request.  Return: as network_create_and_save().
 */
int network_complete_added_subnet(const struct host_conf *host_conf, struct network *net,
				  const struct store *s, bool force, struct err *e);

/* Run host-local's parser on @net->conflist, so that the plugin cannot reject the ranges later. */
int network_check_ipam_ranges(const struct network *net, struct err *e);

/* End the reservation of network_prepare_for_engine() once the subnets are routed or unwanted. */
void network_release_subnets(const struct host_conf *host_conf, const struct network *net);

/**
 * network_allocate_subnets() - choose missing subnets and gateways
 * @net: validated by network_check_config()
 * @pools: subnets in use; the allocated ones are added
 *
 * An enabled family without a subnet gets one from the pools, as does 0.0.0.0/LENGTH or ::/LENGTH.
 * As in Docker, the gateway is the lowest free address of --ip-range or of the subnet. No I/O.
 *
 * Return: 0; -ENOSPC if no subnet or no gateway address is free.
 */
int network_allocate_subnets(struct network *net, struct pools *pools, struct err *e);

#endif
