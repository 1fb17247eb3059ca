/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * orphaned-endpoints - stored endpoints whose network this node no longer knows
 *
 * A network that is removed by force can still have containers here.  After its next start, netd has
 * their records and their bridge, but no definition from which to load the network.
 */
#include <net/if.h>

#include "lib/base/cleanup.h"
#include "lib/base/json-reader.h"
#include "lib/base/json.h"
#include "netd/networks/private.h"
#include "netd/node/lmdb-store.h"

struct orphan_scan {
	const struct networks *nets;
	json_t *records;
};

static int collect_orphan(void *ctx, const void *key, size_t key_len, const void *value, size_t len)
{
	struct orphan_scan *scan = ctx;
	AUTO_JSON json_t *record = NULL;

	if (key_len == OWNER_KEY_LEN && !endpoints_find_by_key(scan->nets, key) &&
	    jn_parse(value, len, &record, NULL) == 0 &&
	    !networks_find_by_name_or_id(scan->nets, json_text(record, "network")))
		json_array_append(scan->records, record);

	return 0;
}

/* Return: a new array of the orphans' records, as endpoints.c has stored them. */
static json_t *load_orphans(const struct networks *nets)
{
	struct orphan_scan scan = { nets, json_array() };

	if (nets->is_cluster_up)
		(void)store_each(nets->daemon->store, STORE_ENDPOINTS, collect_orphan, &scan, NULL);

	return scan.records;
}

static struct owner get_owner(const json_t *record)
{
	struct owner owner;

	owner_init_attachment_tags(&owner, json_text(record, "list"),
				   json_text(record, "container"), json_text(record, "ifname"));

	return owner;
}

void orphaned_endpoints_append_replaced(const struct networks *nets, json_t *lost)
{
	AUTO_JSON json_t *records = NULL;

	if (plane_has_orphaned_network(nets->plane))
		records = load_orphans(nets);
	JSON_EACH(record, records) {
		const struct owner owner = get_owner(record);
		const char *name = json_text(record, "list");

		if (if_nametoindex(owner.host_ifname) == 0 ||
		    !networks_find_by_name_or_id(nets, name))
			continue;
		json_array_append_new(lost, json_pack("{s:s, s:s, s:s, s:b}", "network", name,
						      "container", json_text(record, "container"),
						      "ifname", json_text(record, "ifname"),
						      "replaced", true));
	}
}

void orphaned_endpoints_prune(const struct networks *nets)
{
	AUTO_JSON json_t *records = load_orphans(nets);

	JSON_EACH(record, records) {
		const struct owner owner = get_owner(record);

		if (if_nametoindex(owner.host_ifname) == 0)
			(void)store_put(nets->daemon->store, STORE_ENDPOINTS, owner.tag,
					OWNER_KEY_LEN, NULL, 0, STORE_LAZY, NULL);
	}
}
