/* SPDX-License-Identifier: GPL-2.0-or-later */
/* remote-node - diagnose a target on another node of the cluster; see why.h */
#ifndef WHY_REMOTE_NODE_H
#define WHY_REMOTE_NODE_H

struct trace_drop;
struct why;

/*
 * Diagnoses a target on another node, with netd's help. @max_arriving_bytes: the largest packet
 * that arrives there; 0 if none does.
 */
bool diagnose_remote_target(struct why *w, unsigned int max_arriving_bytes);
/* The same for a probe that was refused.  Return: whether the target is on another node. */
bool diagnose_remote_refusal(struct why *w);
/* The probe has failed.  Return: whether its target is on an overlay that the client cannot enter. */
bool diagnose_absent_overlay(struct why *w);
/* The connection works: notes why the path to the target's node is not direct, if it is not. */
void note_indirect_path(struct why *w);
/* w->target_host is a container of @node, which the cluster has declared dead. */
bool diagnose_dead_node(struct why *w, const char *node);
/* Whether @d is a rule of netd's VXLAN filter, in which no exception may be suggested. */
bool is_dropped_by_vxlan_filter(const struct trace_drop *d);
/*
 * A rule of this host dropped w->probe_packet inside the tunnel to that host, or the VXLAN filter
 * did.
 */
bool diagnose_dropped_vxlan(struct why *w);

#endif
