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

void cluster_report_misbehaviour(struct cluster *c, const struct node_id *id, const char *offence)
{
	char name[NODE_ID_TEXT + NODE_NAME_MAX];
	struct misbehaving_node *slot = &c->misbehaving[0];
	ms_t now = cluster_now_ms(c);

	for (size_t i = 0; i < CLUSTER_MISBEHAVING; i++) {
		struct misbehaving_node *report = &c->misbehaving[i];

		if (report->offence == offence && node_id_equal(&report->id, id)) {
			report->reported_at = now;
			return;
		}
		if (report->reported_at < slot->reported_at)
			slot = report;
	}
	*slot = (struct misbehaving_node){ .id = *id, .offence = offence, .reported_at = now };
	log_warning("node %s %s, which violates the protocol and is ignored. If its host may be "
		    "compromised, run heddle node forget, then heddle key rotate",
		    cluster_node_name(c, id, name), offence);
}

json_t *cluster_misbehaving_nodes_json(const struct cluster *c)
{
	char name[NODE_ID_TEXT + NODE_NAME_MAX];
	json_t *list = json_array();

	for (size_t i = 0; i < CLUSTER_MISBEHAVING; i++) {
		const struct misbehaving_node *report = &c->misbehaving[i];

		if (report->offence && cluster_now_ms(c) - report->reported_at < REPORT_MS)
			json_array_append_new(list,
					      json_pack("{s:s, s:s}", "name",
							cluster_node_name(c, &report->id, name),
							"what", report->offence));
	}

	return list;
}
