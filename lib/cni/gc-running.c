/* SPDX-License-Identifier: GPL-2.0-or-later */
/* gc-running - see gc-running.h */
#include "lib/cni/gc-running.h"

#include "lib/base/cleanup.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/attachment-liveness.h"
#include "lib/cni/cni.h"

static bool is_running(const struct attach_record *record)
{
	/* Without a veth pair, only our tag on an interface shows a namespace that has no path. */
	const bool needs_search = !*record->host_veth_mac && !record->is_by_chained_plugin;
	const struct liveness_query q = {
		.scope = needs_search ? LIVENESS_ALL_NETNS : LIVENESS_ONE_NETNS,
		.owner_tag = record->owner_key,
		.netns_path = record->netns,
	};
	struct liveness answer;

	return liveness_check(&q, &answer) == LIVENESS_ALIVE ||
	       answer.netns_state == LIVENESS_NETNS_UNPROVEN;
}

static void append_attachment(json_t *list, const char *container_id, const char *ifname)
{
	(void)json_array_append_new(list, json_pack("{s:s, s:s}", "containerID", container_id,
						    "ifname", ifname));
}

json_t *gc_complete_valid_list(const struct cni_request *rq)
{
	AUTO(attach_record_keys_clear) struct attach_record_keys keys = { 0 };
	AUTO_JSON json_t *list = json_array();

	for (size_t i = 0; i < rq->n_valid_attachments; i++)
		append_attachment(list, rq->valid_attachments[i].container_id,
				  rq->valid_attachments[i].ifname);
	attach_record_list(rq->network, &keys);
	for (size_t i = 0; i < keys.count; i++) {
		AUTO(attach_record_clear) struct attach_record record = { 0 };

		if (attach_record_read(keys.items[i], &record) &&
		    !cni_is_valid_attachment(rq, record.container_id, record.ifname) &&
		    is_running(&record))
			append_attachment(list, record.container_id, record.ifname);
	}

	return json_array_size(list) > rq->n_valid_attachments ? MOVE_PTR(list) : NULL;
}
