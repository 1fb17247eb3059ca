/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * agent - enforce the NetworkPolicies of this node's pods
 *
 *	API server ── objects ──> policy ── elements ──> table inet heddle_policy
 *	plugin `policy` ── addresses of a pod that starts ──┘
 *
 * The tables of a previous process stay in force until all objects have been listed. If they are lost
 * before that, the pods that they isolated are closed; a file beside the socket lists them. Changes from
 * one iteration of the event loop are written together, before the loop sleeps. The tables are
 * reconciled on nftables notifications and every 30 s, or less often if that is expensive. A large
 * policy takes several iterations (pod-policy-model.h).
 *
 * The plugin's ADD blocks until the pod's rules are in the kernel, so they apply to its first
 * packet.
 */
#ifndef POLICY_AGENT_H
#define POLICY_AGENT_H

struct api;
struct err;
struct ev_loop;
struct ip_addr;
struct metrics;
struct policy_agent;

/**
 * policy_agent_new() - start watching namespaces, pods and NetworkPolicies
 * @api: borrowed
 * @node: name of this node
 * @socket: path of the control socket for the plugin; NULL: POLICY_SOCKET
 *
 * Return: 0; -EADDRINUSE if another process has the socket; -EPERM without CAP_NET_ADMIN; or
 * another errno.
 */
int policy_agent_new(struct ev_loop *loop, struct api *api, const char *node, const char *socket,
		     struct policy_agent **ret, struct err *e);

/* Free the agent, leaving its rules in the kernel. @a may be NULL. */
void policy_agent_free(struct policy_agent *a);

/* Return: why new pods would have to wait; NULL if all policies are enforced. */
const char *policy_agent_not_ready_reason(const struct policy_agent *a);

/* Compare the kernel's tables with the policies at once, and repair them.  Return: whether all are enforced. */
bool policy_agent_enforce_now(struct policy_agent *a);

/*
 * Decides whether a starting pod may have the address @ip on the CNI network @network.
 * Return: 0; -EINPROGRESS to be asked again by policy_agent_enforce_now(); or an errno for its ADD.
 */
typedef int policy_address_check_fn(void *ctx, const char *network, const struct ip_addr *ip,
				    struct err *e);

/* @check: NULL admits every address */
void policy_agent_set_address_check(struct policy_agent *a, policy_address_check_fn *check,
				    void *ctx);

void policy_agent_register_metrics(struct policy_agent *a, struct metrics *m);

#endif
