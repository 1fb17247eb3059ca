/* SPDX-License-Identifier: GPL-2.0-or-later */
/* recheck-endpoint - confirm, right before its removal, that a listed attachment is still gone */
#include "host/inventory/inventory.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/cni/attach-record.h"

/* json_equal() treats two missing documents as different. */
static bool json_equal_or_both_null(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

/* A record from the future means that the clock was set back, not that an ADD has run. */
bool inventory_has_newer_cni_add(const struct attachment_inventory *inv, const char *key)
{
	const int64_t mtime_ns = attach_record_mtime(key);

	return mtime_ns >= inv->load_time_ns && mtime_ns / 1000000000 <= time(NULL) + 1;
}

/* Whether a lease was rewritten since the listing, as by the ADD of a third-party plugin. */
static bool has_new_lease(const struct inventory_endpoint *ep)
{
	struct stat st;

	JSON_EACH(resource, ep->host_resources) {
		AUTO_FREE char *path = NULL;
		char content[LEASE_TEXT_MAX + 1];
		struct lease_text text;
		int len;

		if (!json_text_is(resource, "kind", "lease"))
			continue;
		path = xasprintf("%s/%s/%s", json_text(resource, "where"), ep->network,
				 json_text(resource, "name"));
		if (stat(path, &st) < 0 || stat_mtime_ns(&st) == json_int(resource, "made"))
			continue;
		len = lease_file_read(AT_FDCWD, path, content, NULL);
		if (len >= 0 && lease_text_parse(content, (size_t)len, &text) &&
		    strcmp(text.container_id, ep->container_id) == 0)
			return true;
	}

	return false;
}

bool inventory_confirm_endpoint_gone(const struct host_conf *host_conf,
				     const struct attachment_inventory *inv,
				     const struct inventory_endpoint *ep)
{
	const struct liveness_query q = { .scope = LIVENESS_ONE_NETNS,
					  .owner_tag = ep->owner_tag_key,
					  .has_old_boot_id = ep->has_earlier_boot_lease };
	AUTO(cache_entry_clear) struct cache_entry current = { 0 };
	int r = 0;

	if (inventory_has_newer_cni_add(inv, ep->owner_tag_key) || has_new_lease(ep))
		return false;
	if (*ep->container_id != '\0' && *ep->ifname != '\0')
		r = cache_load_attachment(host_conf, ep->network, ep->container_id, ep->ifname,
					  &current, NULL);
	if (r <= 0 || !ep->cache_entry)
		return r == 0 && !ep->cache_entry && liveness_check(&q, NULL) == LIVENESS_DEAD;

	return strcmp(cache_entry_netns(&current), cache_entry_netns(ep->cache_entry)) == 0 &&
	       json_equal_or_both_null(current.heddle_metadata, ep->cache_entry->heddle_metadata) &&
	       json_equal_or_both_null(current.result, ep->cache_entry->result) &&
	       cache_entry_check_liveness(&current, &q, NULL) == LIVENESS_DEAD;
}
