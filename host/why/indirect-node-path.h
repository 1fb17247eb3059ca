/* SPDX-License-Identifier: GPL-2.0-or-later */
/* indirect-node-path - explain why there is no direct path to another node; see why.h */
#ifndef WHY_INDIRECT_NODE_PATH_H
#define WHY_INDIRECT_NODE_PATH_H

#include <jansson.h>

#include "lib/firewall/nft/nft-trace.h"

struct host_conf;
struct packet;
struct why;

struct path_view {
	json_t *paths;			 /* response to path.list */
	bool has_udp_path, has_tcp_path; /* some node is reached directly that way */
	struct {
		bool was_probed, is_dropped;
		struct trace_drop drop;
	} firewall_probes[2]; /* 0: unsolicited packets; 1: replies to this host's */
};

/* Whether a rule of another program dropped @p.  @ret: receives @p->drop. */
bool is_dropped_by_foreign_rule(const struct packet *p, struct trace_drop *ret);

/*
 * Loads netd's paths. Return: whether the cluster has a tunnel. Call node_paths_clear() in either case.
 */
bool node_paths_load(const struct host_conf *host_conf, struct path_view *ret);
void node_paths_clear(struct path_view *v);
/* Whether no packet reaches @node by any path. */
bool node_has_no_path(const json_t *node);
/*
 * Explains why @node, an item of @v->paths, has no direct path. @ret: zeroed by the caller;
 * receives the cause. Return: whether a cause was found.
 */
bool diagnose_indirect_path(struct path_view *v, const json_t *node, struct why *ret);

#endif
