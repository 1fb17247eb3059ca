/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * node-drain - what node.drain and endpoint.hold do to this node's containers
 *
 * A drained node publishes all its endpoints as draining, which nodes of every release understand.
 * It refuses containers that are new to it.  To recognise the others after a reboot, netd stores the
 * ID and the name of each container that it releases.  The name counts too, because a systemd unit
 * may create its container anew at each start.
 *
 * A hold makes a container that does not exist yet begin as drained, so that a rolling update can
 * check it before it gets connections.
 */
#ifndef NETD_NETWORKS_NODE_DRAIN_H
#define NETD_NETWORKS_NODE_DRAIN_H

struct endpoint;
struct endpoint_info;
struct err;
struct networks;

/* Register node.drain and endpoint.hold. */
void node_drain_register_methods(struct networks *nets);

/* Record that the container of @ep, which is being released, has run on this node. */
void node_drain_remember_container(const struct endpoint *ep);

/**
 * node_drain_check_admission() - check whether a container may be attached
 * @container: its ID; NULL if its engine does not identify it, as Docker, and then it is admitted
 * @name: its own name, or NULL
 *
 * Return: 0, or -ECANCELED if this node is drained and refuses it.
 */
int node_drain_check_admission(const struct networks *nets, const char *container, const char *name,
			       struct err *e);

/* Whether endpoint.hold has named the container. */
bool node_drain_is_held(const struct networks *nets, const struct endpoint_info *info);

#endif
