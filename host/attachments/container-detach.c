/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-detach - see container-detach.h */
#include "host/attachments/container-detach.h"

#include <string.h>

#include "host/attachments/attachment-origin.h"
#include "host/attachments/plugin-chain.h"
#include "host/attachments/reconcile.h"
#include "host/attachments/resolv-conf.h"
#include "host/attachments/result-cache.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/cni/container-name.h"
#include "lib/cni/del-marker.h"
#include "lib/cni/owner-tag.h"
#include "lib/kernel/netns.h"

/* Only heddle's plugins tag their interfaces, and clear the marker at the next ADD. */
void container_mark_if_half_detached(const struct cache_entry *entry)
{
	struct owner owner;
	struct liveness l;

	if (!entry->result || attachment_find_recorded_origin(entry) != ORIGIN_HEDDLE)
		return;
	(void)cache_entry_check_liveness(entry, NULL, &l);
	cache_entry_init_owner(entry, &owner);
	if (!l.has_tagged_interface)
		del_marker_write_lasting(owner.host_ifname);
}

static int run_cni_del(const struct host_conf *host_conf, const struct store *store,
		       const struct cache_entry *entry, bool force, struct err *e)
{
	struct chain_attachment a = chain_attachment_from_entry(entry);
	AUTO_FD int netns = cache_entry_open_netns(entry, NULL);
	const struct host_conf call_env = cache_entry_with_docker_env(host_conf, entry);
	int r;

	a.del_continues_on_error = force;
	if (netns < 0)
		a.netns_path = "";
	r = plugin_chain_run_del(&call_env, store_network_by_name(store, entry->network), &a, e);
	if (r < 0)
		container_mark_if_half_detached(entry);
	if (r == 0 || !force)
		return r;
	notice_warn_error(e);

	return cache_remove_attachment(host_conf, entry, e);
}

int container_detach(const struct host_conf *host_conf, const struct store *store,
		     const struct cache_entry *entry, struct err *e)
{
	return run_cni_del(host_conf, store, entry, false, e);
}

void container_republish_ports(const struct host_conf *host_conf, const char *id,
			       struct reconcile_pass *pass)
{
	AUTO(reconcile_pass_freep) struct reconcile_pass *own_pass = NULL;
	AUTO(cache_clear) struct cache c = { 0 };
	AUTO_JSON json_t *differences = json_array();
	struct err e = { 0 };
	int first_error = cache_load_attachments(host_conf, NULL, id, &c, &e);

	if (!pass) {
		own_pass = reconcile_pass_create();
		pass = own_pass;
	}
	for (size_t i = 0; i < c.count; i++) {
		struct err step = { 0 };

		if (json_array_size(cache_entry_port_mappings(&c.entries[i])) > 0)
			first_error = err_keep_first(first_error, &e,
						     reconcile_attachment(host_conf, &c.entries[i],
									  REPAIR_OURS,
									  REPAIR_SCOPE_AUTOMATIC,
									  pass, differences, &step),
						     &step);
	}
	if (first_error < 0)
		notice_warn_failure(
			&e, "ports of container %s may no longer be published (run heddle repair)",
			id);
}

static bool is_netns_gone(const struct cache_entry *entry)
{
	AUTO_FD int netns = cache_entry_open_netns(entry, NULL);

	return netns_is_gone(netns);
}

static bool belongs_to_container(const struct cache_entry *entry, const char *id)
{
	return container_id_is_same(container_engine_id(entry), id) ||
	       container_id_is_same(cache_entry_member_id(entry) ?: "", id);
}

bool detach_selects_entry(const struct detach_request *request, const struct cache_entry *entry)
{
	const struct strlist *networks = request->networks;

	if ((networks && networks->count > 0 && !strlist_has(networks, entry->network)) ||
	    (request->ifname && strcmp(request->ifname, entry->ifname) != 0))
		return false;
	if (request->only_for_container_id &&
	    !belongs_to_container(entry, request->only_for_container_id))
		return false;
	switch (request->engine_owned_policy) {
	case DETACH_ENGINES_IF_GONE:
		return !cache_entry_is_engine_owned(entry) || is_netns_gone(entry);
	case DETACH_ENGINES_THROUGH_HEDDLE:
		return entry->heddle_metadata;
	case DETACH_ENGINES_NEVER:
		return !cache_entry_is_engine_owned(entry) && !cache_entry_is_uncached(entry);
	case DETACH_ENGINES_TOO:
		break;
	}

	return true;
}

int container_detach_selected(const struct host_conf *host_conf, const struct store *store,
			      const struct cache *attachments, const struct detach_request *request,
			      struct err *e)
{
	AUTO(strlist_clear) struct strlist remaining_ids = { 0 }; /* container IDs */
	const struct cache_entry *removed = NULL;
	struct err why = { 0 };
	int first_error = 0;

	for (size_t i = 0; i < attachments->count; i++) {
		const struct cache_entry *entry = &attachments->entries[i];
		struct err step = { 0 };

		if (detach_selects_entry(request, entry)) {
			const int r = run_cni_del(host_conf, store, entry, request->force, &step);

			first_error = err_keep_first(first_error, e, r, &step);
			removed = entry;
		} else if (!strlist_has(&remaining_ids, entry->container_id)) {
			strlist_add(&remaining_ids, entry->container_id);
		}
	}
	if (!removed)
		return 0;
	for (size_t i = 0; i < remaining_ids.count; i++) {
		container_republish_ports(host_conf, remaining_ids.items[i], NULL);
		if (first_error == 0 &&
		    resolv_file_update_servers(host_conf, remaining_ids.items[i], &why) < 0)
			notice_warn_error(&why);
	}
	if (first_error == 0 && remaining_ids.count == 0 && request->removes_resolv_conf &&
	    resolv_file_remove_by_attachment(removed, &why) < 0)
		notice_advise(xstrdup(why.msg), "; ", "run heddle gc to try again");

	return first_error;
}

int container_detach_by_id(const struct host_conf *host_conf, const struct store *store,
			   const char *id, struct err *e)
{
	const struct detach_request request = { .engine_owned_policy =
							DETACH_ENGINES_THROUGH_HEDDLE };
	AUTO(cache_clear) struct cache attachments = { 0 };
	const int r = cache_load_attachments(host_conf, NULL, id, &attachments, e);

	if (r < 0)
		return r;
	return container_detach_selected(host_conf, store, &attachments, &request, e);
}
