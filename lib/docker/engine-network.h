/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * engine-network - an engine's description of a network, parsed
 *
 * For a value that is not set, an engine may omit the key, or send null or an empty value; the members
 * below do not tell these apart.  Strings are never NULL unless noted, and "" means none.  JSON objects may
 * be NULL or null, which jansson treats as empty.  All of them last as long as the network's struct.
 *
 * Source: Docker's Engine API, NetworkInspect and NetworkList; podman-network-inspect(1).
 */
#ifndef DOCKER_ENGINE_NETWORK_H
#define DOCKER_ENGINE_NETWORK_H

#include <jansson.h>
#include <stddef.h>

#include "lib/docker/driver-kind.h"

/* A subnet's addresses, as the engine has written them. */
struct engine_subnet {
	const char *subnet, *gateway;
	const char *ip_range;  /* of Docker's --ip-range */
	json_t *aux_addresses; /* {NAME: ADDRESS} of Docker's --aux-address */
};

/* An endpoint, as Docker lists it for its network. */
struct engine_network_member {
	const char *endpoint_id, *name;
	const char *container_id; /* "ep-" and @endpoint_id, unless @has_container */
	bool has_container;
};

struct engine_network {
	const char *id, *name;
	const char *driver;
	enum driver_kind driver_kind;
	const char *created_at; /* RFC 3339 */
	bool is_internal;
	bool has_dns; /* the engine resolves containers' names; also if Podman does not say */
	struct engine_subnet *subnets; /* Docker 29 lists none for a config-only network */
	size_t n_subnets;

	/* ---- only from Podman ---- */
	const char *interface; /* the bridge, or a macvlan's parent */

	/* ---- only from Docker ---- */
	const char *scope; /* "local", "swarm" or "global" */
	bool has_ipv6, is_config_only;
	const char *config_from;  /* the config-only network whose options and labels it repeats */
	json_t *options, *labels; /* {KEY: VALUE} */
	const char *network_option; /* heddle's network from `-o network=`; NULL without that */
	bool has_mirror_label;	    /* DOCKER_MIRROR_LABEL, with any value */
	const char *ipam_driver;
	enum driver_kind ipam_driver_kind;
	json_t *ipam_options;		       /* {KEY: VALUE} */
	struct engine_network_member *members; /* not in the list of networks */
	size_t n_members;

	json_t *source_json; /* private: owns the strings */
};

struct engine_network_list {
	struct engine_network *items;
	size_t count;
};

/* A loop that declares @item.  @list may be NULL. */
/* NOLINTBEGIN(bugprone-macro-parentheses): @item is a declarator */
#define engine_network_foreach(list, item)                                                         \
	for (const struct engine_network *item = NULL;                                             \
	     (item = engine_network_list_get_next(list, item));)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- parsing: each function consumes @doc ---- */

/* @doc: one network.  Return: NULL if that is NULL. */
struct engine_network *engine_network_from_docker(json_t *doc);
struct engine_network *engine_network_from_podman(json_t *doc);

/* @doc: an array of networks.  Return: NULL if it is anything else. */
struct engine_network_list *engine_network_list_from_docker(json_t *doc);
struct engine_network_list *engine_network_list_from_podman(json_t *doc);

void engine_network_freep(struct engine_network **network);
void engine_network_list_freep(struct engine_network_list **list);

/* Free the item at @index, and move the later ones up. */
void engine_network_list_remove(struct engine_network_list *list, size_t index);

/* ---- look-up: @list and @network may be NULL; a result is borrowed, or NULL if there is none ---- */

/* @previous: NULL for the first */
const struct engine_network *engine_network_list_get_next(const struct engine_network_list *list,
							  const struct engine_network *previous);

/* @id: in full */
const struct engine_network *engine_network_list_find(const struct engine_network_list *list,
						      const char *id);

const struct engine_network_member *engine_network_find_member(const struct engine_network *network,
							       const char *endpoint_id);

#endif
