/* SPDX-License-Identifier: GPL-2.0-or-later */
/* duplicates - see duplicates.h */
#include "netd/networks/duplicates.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/conflist-metadata.h"
#include "netd/cluster/vni-subnet-alloc.h"
#include "netd/networks/private.h"
#include "overlay/rows/endpoint-count-query.h"

#define LOG_AREA "networks"
#include "netd/loop/log.h"

struct duplicate_removal {
	struct deferred_op op;
	struct networks *nets;
	struct network_id id;
	int64_t not_before_ms;
	struct count_query *count_query;
};

/* Return: a new object, without what netd has chosen; a subnet of the cluster's pools counts as that. */
static json_t *list_requested_settings(const struct cluster_network *n)
{
	json_t *settings = network_metadata_to_json(&n->def.net);

	(void)json_object_del(settings, "created");
	JSON_EACH_AT(i, subnet, json_object_get(settings, "subnets")) {
		if (!cluster_is_pool_subnet(n->nets->cluster, &n->def.net.subnets[i].subnet))
			continue;
		(void)json_object_del(subnet, "subnet");
		(void)json_object_del(subnet, "gateway");
	}

	return settings;
}

bool networks_is_duplicate(const struct networks *nets, const struct network_id *id,
			   const struct network_id *of)
{
	const struct cluster_network *n = networks_find_by_id(nets, id);
	const struct cluster_network *winner = n ? n->conflict_winner[CONFLICT_NAME] : NULL;
	AUTO_JSON json_t *own = NULL, *other = NULL;

	if (!winner || !network_id_equal(&winner->id, of) || !network_is_supported(n) ||
	    !network_is_supported(winner))
		return false;
	own = list_requested_settings(n);
	other = list_requested_settings(winner);

	return json_equal(own, other);
}

/* Return: 0 if no other node has containers in @n; -EBUSY; -EAGAIN while one has not answered. */
static int check_other_nodes(const struct cluster_network *n, const struct count_query *query)
{
	static const struct network_id cluster_wide;
	AUTO_FREE struct owned_row *rows =
		rows_list_in_network(cluster_gossip_rows(n->nets->cluster), &cluster_wide,
				     ROWS_ALL);
	size_t n_counts, i;
	const struct endpoint_count *counts = endpoint_count_results(query, &n_counts);

	for (i = 0; i < n_counts; i++)
		if (!counts[i].answered || counts[i].n_containers > 0)
			return counts[i].answered ? -EBUSY : -EAGAIN;
	/* A dead node was not asked. */
	for (const struct owned_row *item = rows; item->row; item++) {
		for (i = 0; i < n_counts && !node_id_equal(&counts[i].node, item->owner);)
			i++;
		if (i == n_counts && row_marks_peer_in_network(n, item))
			return -EBUSY;
	}

	return 0;
}

static int try_removal(struct deferred_op *op, struct err *e)
{
	struct duplicate_removal *removal = (struct duplicate_removal *)op;
	struct networks *nets = removal->nets;
	const struct cluster_network *n = networks_find_by_id(nets, &removal->id);
	const struct cluster_network *winner = n ? n->conflict_winner[CONFLICT_NAME] : NULL;
	char service[DEFINITION_NAME_MAX + 1];
	struct definition_id id;
	struct definition def;
	int r;

	if (!nets->is_cluster_up)
		return 0;
	/* A duplicate of a service may be about to go too. */
	if (clock_ms() < removal->not_before_ms ||
	    (winner && network_next_service(n, NULL, &(uint32_t){ 0 }, service)))
		return -EAGAIN;
	if (!winner || n->n_local_endpoints > 0 ||
	    !networks_is_duplicate(nets, &n->id, &winner->id))
		return 0;
	if (!removal->count_query)
		removal->count_query = endpoint_count_start(cluster_endpoint_counts(nets->cluster),
							    &n->id, cluster_now_ms(nets->cluster));
	r = check_other_nodes(n, removal->count_query);
	memcpy(id.bytes, n->id.bytes, DEFINITION_ID_LEN);
	if (r < 0 || !definitions_find_by_id(cluster_definitions(nets->cluster), &id, &def))
		return r;
	r = definitions_remove(cluster_definitions(nets->cluster), &id,
			       cluster_now_ms(nets->cluster), e);
	if (r < 0)
		return r;
	log_info("network %s: removing this node's unused duplicate", n->def.net.name);
	networks_remove_definition(nets, &def);
	network_changes_remove(nets, &removal->id, true);

	return 0;
}

static void free_removal(struct deferred_op *op, int, const struct err *)
{
	endpoint_count_free(((struct duplicate_removal *)op)->count_query);
	free(op);
}

void networks_schedule_duplicate_removal(struct networks *nets, const struct definition *def)
{
	const struct network_id id = definition_network(&def->id);
	const struct cluster_network *n = networks_find_by_id(nets, &id);
	struct duplicate_removal *removal;

	/* The hosts do not report their containers in a network of another scope. */
	if (!n || n->def.net.scope != NETWORK_SWARM ||
	    !cluster_is_local_node(nets->cluster, &n->author))
		return;
	removal = xcalloc(1, sizeof(*removal));
	*removal = (struct duplicate_removal){ { .step = try_removal, .on_complete = free_removal },
					       .nets = nets,
					       .id = n->id,
					       .not_before_ms = clock_ms() + DUPLICATE_DELAY_MS };
	deferred_op_start(&nets->deferred_ops, &removal->op, DUPLICATE_LIMIT_MS);
}
