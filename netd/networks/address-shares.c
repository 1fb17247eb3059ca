/* SPDX-License-Identifier: GPL-2.0-or-later */
/* address-shares - see address-shares.h */
#include "netd/networks/address-shares.h"

#include "netd/cluster/vni-subnet-alloc.h"
#include "netd/loop/timer.h"
#include "netd/networks/private.h"
#include "overlay/blocks/range-share.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

/* A network that is removed at once, or that a second host uses at once, costs no grant. */
#define DELAY_S 2

/* Each grant is synced to disk on two hosts, and an upgraded cluster may need thousands. */
#define GRANTS_PER_SCAN 4
#define NEXT_SCAN_S	0.1

/* One scan of all spaces. */
struct share_scan {
	struct networks *nets;
	bool is_for_drain;
	unsigned int n_grants;
	bool is_waiting;  /* a space cannot be shared yet */
	json_t *unshared; /* for a drain: receives {reason: {"network NAME" or a pool: true}} */
};

/* Return why a needed share was not given; NULL if it was, or if none is needed. */
static const char *explain_result(enum share_result result)
{
	switch (result) {
	case SHARE_NOT_READY:
		return "this node has not confirmed its ranges since netd started, or cannot write "
		       "its store";
	case SHARE_NO_TAKER:
		return "the other nodes are down or drained, or have returned their shares";
	case SHARE_FEW_ADDRESSES:
		return "too few are free";
	default:
		return NULL;
	}
}

/* @space_name: the name of the space for users */
static void record_result(struct share_scan *scan, const char *space_name, enum share_result result)
{
	const char *reason = explain_result(result);

	if (result == SHARE_GIVEN) {
		log_debug("gave another node a share of %s", space_name);
		scan->n_grants++;
	}
	scan->is_waiting |= result == SHARE_NOT_READY;
	if (!reason || !scan->unshared)
		return;
	if (!json_object_get(scan->unshared, reason))
		(void)json_object_set_new(scan->unshared, reason, json_object());
	(void)json_object_set_new(json_object_get(scan->unshared, reason), space_name, json_true());
}

static void share_space(struct share_scan *scan, const char *space_name,
			const struct grant_id *space, struct span within, bool needs_third_member)
{
	const struct share_offer offer = { *space, within, scan->is_for_drain, needs_third_member };
	const struct cluster *cluster = scan->nets->cluster;

	record_result(scan, space_name,
		      share_give_if_needed(cluster_block_allocator(cluster), &offer,
					   cluster_now_ms(cluster)));
}

/* Whether the allocator knows all of this node's addresses in @n.  An old disk may lack some. */
static bool has_all_addresses_marked(const struct cluster_network *n)
{
	if (n->restore_awaits_ranges || !cluster_is_boot_ready(n->nets->cluster))
		return false;

	return n->n_unknown_bridge_ports == 0 ||
	       rows_own_are_recovered(cluster_gossip_rows(n->nets->cluster), &n->id);
}

static void share_network(struct share_scan *scan, const struct cluster_network *n)
{
	char space_name[sizeof("network ") + DEFINITION_NAME_MAX];

	if (n->is_removed_from_cluster || n->def.net.scope != NETWORK_SWARM)
		return;
	(void)snprintf(space_name, sizeof(space_name), "network %s", n->def.net.name);
	if (!has_all_addresses_marked(n)) {
		record_result(scan, space_name, SHARE_NOT_READY);
		return;
	}
	for (size_t i = 0; i < n->def.net.n_subnets; i++) {
		const struct network_subnet *subnet = &n->def.net.subnets[i];
		struct span range_without_edges = {
			0
		}; /* in a small subnet it stays so, and no share fits */

		(void)subnet_get_inner_range(subnet, &range_without_edges);
		(void)blocks_set_allocation_bounds(cluster_block_allocator(n->nets->cluster),
						   &n->def.address_spaces[i],
						   subnet_alloc_range(subnet), NULL);
		share_space(scan, space_name, &n->def.address_spaces[i], range_without_edges,
			    !n->def.is_shared_by_two);
	}
}

/* Share the spaces that need it, up to about GRANTS_PER_SCAN, and schedule the rest. */
static void run_scan(struct share_scan *scan)
{
	struct networks *nets = scan->nets;
	struct grant_id pools[CLUSTER_POOL_SPACES];
	size_t n_pools;

	if (!nets->is_cluster_up || cluster_phase(nets->cluster) != CLUSTER_UP)
		return;
	n_pools = cluster_list_pool_spaces(nets->cluster, pools);
	for (size_t i = 0; i < n_pools; i++)
		share_space(scan, "the pools of VNIs and subnets", &pools[i],
			    (struct span){ 0, UINT64_MAX }, false);
	for (const struct cluster_network *n = nets->networks;
	     n && scan->n_grants < GRANTS_PER_SCAN; n = n->next)
		share_network(scan, n);
	if (scan->n_grants >= GRANTS_PER_SCAN)
		timer_restart(nets->daemon->loop, &nets->address_share_timer, NEXT_SCAN_S);
	else if (scan->is_waiting)
		address_shares_schedule(nets);
}

static void on_share_timer(struct ev_loop *, struct ev_timer *timer, int)
{
	run_scan(&(struct share_scan){ .nets = timer->data });
}

void address_shares_schedule(struct networks *nets)
{
	if (!ev_is_active(&nets->address_share_timer))
		timer_restart(nets->daemon->loop, &nets->address_share_timer, DELAY_S);
}

static void handle_node_share(void *ctx, struct control_call *call, const struct jnode *)
{
	struct share_scan scan = { .nets = ctx, .is_for_drain = true, .unshared = json_object() };
	bool is_replicated;

	run_scan(&scan);
	is_replicated = !scan.nets->is_cluster_up ||
			share_is_replicated(cluster_block_allocator(scan.nets->cluster));
	control_reply(call, json_pack("{s:b, s:b, s:o}", "waiting", scan.is_waiting, "replicated",
				      is_replicated, "unshared", scan.unshared));
}

void address_shares_init(struct networks *nets)
{
	static const struct control_method methods[] = {
		{ "node.share", handle_node_share },
		{ 0 },
	};

	ev_init(&nets->address_share_timer, on_share_timer);
	nets->address_share_timer.data = nets;
	control_register_methods(nets->daemon->control, methods, nets);
}
