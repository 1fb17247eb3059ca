/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * forgotten-member - keep out nodes that were forgotten or have left
 *
 * Such a node's disk still has the gossip key, so the members drop its messages.  It learns that it
 * is locked out from the forget record, which they send to it.  If it cannot get that, it hears
 * nothing, requests the keys, and is refused.  Its host returns only by a join, as a new node.
 *
 * A readmission is a definition in which the cluster key signs a node's ID and generation.  It
 * cancels the forget records of earlier generations.  Only releases before 3.0.0 issue one.
 */
#ifndef NETD_CLUSTER_FORGOTTEN_MEMBER_H
#define NETD_CLUSTER_FORGOTTEN_MEMBER_H

struct channel_input;
struct cluster;
struct member;
struct node_addr;
struct node_id;

/* Whether the node was forgotten, and not readmitted since.  This node must be up. */
bool cluster_node_is_forgotten(const struct cluster *c, const struct node_id *id);

/* Whether a forget record covers @m's present generation, even if not all members have agreed yet. */
bool cluster_is_forgetting_member(const struct cluster *c, const struct member *m);

/* Return: whether the frame @in must be dropped, because its sender was forgotten or has left. */
bool cluster_refuse_former_member(struct cluster *c, const struct channel_input *in,
				  const struct node_addr *from);

/* Whether any other node is a member, alive or dead. */
bool cluster_has_other_member(const struct cluster *c);

/* Whether this node has other members, and has heard from none of them for some seconds. */
bool cluster_is_isolated(const struct cluster *c);

/* Whether this node is out of touch with its members, so that an unknown node may be a new one. */
bool cluster_may_have_missed_join(const struct cluster *c);

/* Whether this node knows that it was forgotten, or is isolated and was refused the keys. */
bool cluster_is_locked_out(const struct cluster *c);

/* When gossip starts: a stored refusal lasts until a member is heard, or sends the keys. */
void cluster_load_lockout(struct cluster *c);

/* Periodically, while up: detect and store this node's lockout, and cut off forgotten members. */
void cluster_enforce_lockouts(struct cluster *c);

#endif
