/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node-cache - Kubernetes Nodes, indexed by their member names in netd's cluster
 *
 * A Node's name may have dots and up to 253 characters; a member name is a single DNS label.
 */
#ifndef KUBERNETES_NODE_CACHE_H
#define KUBERNETES_NODE_CACHE_H

#include <jansson.h>
#include <stdint.h>

#define NODES_NAME_LEN 64 /* a member name, including the NUL */

struct err;

struct nodes {
	json_t *address_by_member;   /* member name -> node address */
	json_t *node_name_by_member; /* member name -> Node name */
	json_t *ready_node_names;    /* the Nodes that are Ready */
	uint8_t family;		     /* of the addresses */
};

/**
 * node_to_member_name() - convert a Node's name to its member name
 *
 * The result is unique: "a.b" becomes "a--b". A name that is too long, or itself contains "--",
 * gets a hash of the full name as a suffix.
 */
void node_to_member_name(const char *node, char ret[NODES_NAME_LEN]);

/* The member name that earlier releases used, "a-b". Members keep it until they rejoin. */
void node_to_legacy_member_name(const char *node, char ret[NODES_NAME_LEN]);

/**
 * nodes_find_address() - the address at which other nodes reach a Node
 * @family:	AF_INET or AF_INET6
 *
 * Its first InternalIP of that family, or else its first ExternalIP, as Kubernetes chooses
 * status.hostIP.
 *
 * Return: borrowed from @node; NULL: it has none.
 */
const char *nodes_find_address(const json_t *node, uint8_t family);

/* Describe a Node's condition NetworkUnavailable.  @ret: empty unless it is True */
void nodes_get_unavailable_reason(const json_t *node, struct err *ret);

void nodes_cache_init(struct nodes *n, uint8_t family);
void nodes_cache_clear(struct nodes *n);

/* Add or update a Node. Return: whether an address has changed. */
bool nodes_cache_upsert(struct nodes *n, const json_t *node);
void nodes_cache_remove(struct nodes *n, const char *node);

/* Whether a member name belongs to the Node. Its legacy name does unless another Node has it. */
bool nodes_member_name_belongs_to(const struct nodes *n, const char *member, const char *node);

/* Whether any Node other than @node is Ready. */
bool nodes_any_other_is_ready(const struct nodes *n, const char *node);

#endif
