/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * cluster-bootstrap - bootstrap state machine that forms a netd cluster from the Kubernetes nodes
 *
 * Theory of operation
 *
 * All nodes read and write one Secret:
 *
 *	key           the key of netd's cluster; its holder can admit nodes
 *	founder       the node that may create the cluster
 *	member.NAME   the ID of the member with this name; empty: the node is about to join
 *
 * The node that creates the Secret is the founder. The others join existing members, whose
 * addresses they get from the Node objects. A node that has no cluster empties its entry before it
 * joins, since it may have been reinstalled, and fills it in once it is a member. The Secret thus
 * identifies the current member of each name, and the cluster forgets an older one that would block
 * the name.
 *
 * The Secret may be deleted or corrupted. Members have its key and restore it. So a node without a
 * cluster waits for possible members before it creates a new cluster, and no member leaves unless
 * the Secret has a different key or the member is locked out.
 *
 * The exception is a new Kubernetes cluster, which has no Secret yet.  A member therefore tags its
 * netd with the UID of the namespace kube-system, which only a new cluster changes, and leaves instead
 * of restoring the Secret if that differs.  A member that the Secret lists adopts the current UID.
 *
 * A node that the cluster has forgotten leaves, and joins as a new member. Its addresses belong to
 * others by then, so the leave is not forced: netd refuses it until the last pod with one is gone.
 *
 * Writes that need a single winner (creating the Secret, becoming the founder, the founder's first
 * entry) are compare-and-swap on the resourceVersion.
 *
 * This module does no I/O: it maps the observed state to the next step.
 */
#ifndef KUBERNETES_CLUSTER_BOOTSTRAP_H
#define KUBERNETES_CLUSTER_BOOTSTRAP_H

#include <jansson.h>

#include "kubernetes/node-cache.h"

enum plan_step {
	PLAN_WAIT,	   /* for the reason in @wait_reason */
	PLAN_CREATE,	   /* Secret: create it with a new key and this node as founder */
	PLAN_RESTORE,	   /* Secret: recreate it, or only its key, from netd's key */
	PLAN_TAKE_OVER,	   /* Secret: make this node the founder and drop all entries */
	PLAN_REMOVE_ENTRY, /* Secret: remove the entry of @name */
	PLAN_ANNOUNCE,	   /* Secret: empty the entry of @name, which is this node */
	PLAN_WRITE_ENTRY,  /* Secret: write this node's entry */
	PLAN_FOUND,	   /* netd: create the cluster */
	PLAN_JOIN,	   /* netd: join the existing members */
	PLAN_LEAVE, /* netd: leave a cluster that is not the Secret's, or has forgotten this node */
	PLAN_ADMIT, /* netd: import the key, to admit other nodes */
	PLAN_TAG,   /* netd: store the UID of kube-system */
	PLAN_NETWORK, /* netd: create the pod network */
	PLAN_SERVE,   /* steady state */
};

struct bootstrap_view {
	const char *own_name;		     /* this node's name in netd's cluster */
	const char *old_release_member_name; /* its legacy member name (node-cache.h), or NULL */
	const json_t *cluster_status;	     /* netd's status, "cluster" */
	const char *netd_reason;	     /* why netd is not ready */
	const json_t *members;		     /* netd's node.list */
	const json_t *node_addresses;	     /* Nodes: member name -> address */
	const json_t *secret;		     /* the Secret's decoded data; NULL: no Secret */
	const json_t *deleted_secret;	     /* the same for the deleted Secret; or NULL */
	const char *secret_public_key_hex;   /* the Secret's public key in hex; "": unusable */
	const char *kube_system_uid;	     /* "": unknown */
	bool other_node_is_ready;	     /* another Node is Ready, and may be a member */
	bool secret_wait_expired; /* the Secret has long been missing or without members */
	bool has_pod_network;	  /* the pod network exists */
};

struct plan {
	enum plan_step step;
	const char *wait_reason;
	char member_name[NODES_NAME_LEN];
};

/* Whether netd's tag is that of another Kubernetes cluster. */
bool bootstrap_is_tag_foreign(const struct bootstrap_view *v);

/* The next step of this node. */
struct plan bootstrap_plan_next_step(const struct bootstrap_view *v);

/*
 * Find the dead members that are permanently gone: their Node was deleted, or the Secret has
 * another ID for their name. A restored Secret has no entry for a node that is switched off, which
 * is no reason to forget it. Only the leader gets a non-empty result.
 *
 * Return: an array of their IDs, owned by the caller.
 */
json_t *bootstrap_find_removed_members(const struct bootstrap_view *v);

/* Return: the name of a dead member that is not removed, so that forgets wait for it; or "". */
const char *bootstrap_find_awaited_member(const struct bootstrap_view *v);

/* Return: the addresses of the other Nodes that are members; owned by the caller. */
json_t *bootstrap_list_seeds(const struct bootstrap_view *v);

#endif
