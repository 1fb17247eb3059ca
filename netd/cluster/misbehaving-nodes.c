/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * misbehaving-nodes - reporting of misbehaving (Byzantine) members, whose messages violate the protocol
 *
 * Other nodes ignore such messages, so they do no harm, but the operator should know.
 */
#define LOG_AREA "cluster"

#include "netd/loop/log.h"
#include "netd/cluster/private.h"

#define REPORT_MS 86400000 /* reported this long after the last violation */

void cluster_report_misbehaviour(struct cluster *c, const struct node_id *id, const char *what)
{
	char name[NODE_ID_TEXT + NODE_NAME_MAX];
	struct misbehaving_node *slot = &c->misbehaving[0];
	ms_t now = cluster_now_ms(c);

	for (size_t i = 0; i < CLUSTER_MISBEHAVING; i++) {
		struct misbehaving_node *one = &c->misbehaving[i];

		if (one->what == what && node_id_equal(&one->id, id)) {
			one->at = now;
			return;
		}
		if (one->at < slot->at)
			slot = one;
	}
	*slot = (struct misbehaving_node){ .id = *id, .what = what, .at = now };
	log_warning("node %s %s, which violates the protocol and is ignored. If its host may be "
		    "compromised, run heddle node forget, then heddle key rotate",
		    cluster_node_name(c, id, name), what);
}

json_t *cluster_misbehaving_nodes_json(const struct cluster *c)
{
	char name[NODE_ID_TEXT + NODE_NAME_MAX];
	json_t *list = json_array();

	for (size_t i = 0; i < CLUSTER_MISBEHAVING; i++) {
		const struct misbehaving_node *one = &c->misbehaving[i];

		if (one->what && cluster_now_ms(c) - one->at < REPORT_MS)
			json_array_append_new(list, json_pack("{s:s, s:s}", "name",
							      cluster_node_name(c, &one->id, name),
							      "what", one->what));
	}

	return list;
}
