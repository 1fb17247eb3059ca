/* SPDX-License-Identifier: GPL-2.0-or-later */
/* dead-attachments - see dead-attachments.h */
#include "host/gc/dead-attachments.h"

#include <errno.h>
#include <linux/netlink.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "host/attachments/container-attach.h"
#include "host/attachments/result-cache.h"
#include "host/attachments/plugin-chain.h"
#include "host/networks/store.h"
#include "host/inventory/inventory.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/strlist.h"
#include "ipam/lease.h"
#include "lib/base/cleanup.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/lock.h"
#include "lib/cni/attach-record.h"
#include "lib/cni/cni.h"
#include "lib/firewall/lists/allow-bridge.h"
#include "lib/firewall/forward/forward-policy.h"
#include "lib/firewall/ports/port-conditions.h"
#include "lib/interface/tuning-backup.h"
#include "lib/kernel/nl.h"

#define ADDS_WAIT_MS	    30000
#define ADDS_POLL_MS	    2
#define REMOVE_ADDS_WAIT_MS 5000 /* dockerd may be waiting for the removal of a network */

/* ---- without the plugins --------------------------------------------------------------- */

/* Releases a lease, unless a new ADD of the same container has rewritten it since the listing. */
static int release_stale_lease(const struct inventory_endpoint *ep, const json_t *resource,
			       struct err *e)
{
	AUTO(lease_store_close) struct lease_store store = LEASE_CLOSED;
	const char *name = json_text(resource, "name");
	struct lease_owner owner;
	struct ip_addr ip;
	struct stat st;
	int r = lease_store_open(&store, json_text(resource, "where"), ep->network, LEASE_CHANGE,
				 LEASE_LOCK_MS, e);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	if (ip_parse(name, &ip) < 0 || fstatat(store.dir_fd, name, &st, 0) < 0 ||
	    stat_mtime_ns(&st) != json_int(resource, "made"))
		return 0;
	r = lease_owner_init(&owner, ep->container_id, ep->ifname, e);
	if (r == 0)
		r = lease_release(&store, &owner, &ip, e);

	return r < 0 ? r : 0;
}

/*
 * Removes the objects with an attachment's owner tag, and then its leases: an address must not be
 * reused while an interface has it or rules refer to it.
 */
static int remove_tagged_resources(struct inventory_endpoint *ep, struct err *e)
{
	AUTO(nl_closep) struct nl *route_nl = NULL, *nft = NULL;
	struct owner owner = { .link_group = 0 };
	const struct backup_location backup = { .dir = BACKUP_DIR,
						.container_id = ep->container_id,
						.ifname = ep->ifname,
						.owner = &owner };
	struct link link;
	struct err step_error;
	bool may_release_leases;
	int r, n_released;

	/* With a truncated tag, only the key is known. */
	memcpy(owner.tag, ep->owner_tag_key, OWNER_KEY_LEN);
	attach_record_remove(ep->owner_tag_key);
	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	JSON_EACH(resource, ep->host_resources)
		if (json_text_is(resource, "kind", "interface") &&
		    link_get(route_nl, json_text(resource, "name"), &link, NULL) == 0 &&
		    owner_tag_matches(&owner, link.alias, strlen(link.alias)))
			r = err_keep_first(r, e, link_del_async(route_nl, link.index, &step_error),
					   &step_error);
	if (ep->nft_elements.count > 0) {
		n_released = nl_open(NETLINK_NETFILTER, &nft, &step_error);
		if (n_released == 0)
			n_released = owned_elements_release(nft, &ep->nft_elements,
							    element_filter_by_owner(&owner),
							    &step_error);
		r = err_keep_first(r, e, n_released < 0 ? n_released : 0, &step_error);
	}
	may_release_leases = r >= 0;
	if (*ep->container_id && *ep->ifname) {
		owner_init_attachment_tags(&owner, ep->network, ep->container_id, ep->ifname);
		r = err_keep_first(r, e, tuning_backup_remove(&backup, &step_error), &step_error);
	}
	JSON_EACH(resource, ep->host_resources)
		if (may_release_leases && json_text_is(resource, "kind", "lease"))
			r = err_keep_first(r, e, release_stale_lease(ep, resource, &step_error),
					   &step_error);

	return r;
}

/* ---- attachments that are gone ------------------------------------------------------ */

/*
 * Tries to take the lock that plugins hold while they work on the attachment @key.
 *
 * Return: false if a plugin holds it.  @ret: the lock, or negative if locking is not possible.
 */
static bool lock_attachment(const char *key, int *ret)
{
	char name[IFNAMSIZ];

	if (owner_tag_to_ifname(key, OWNER_KEY_LEN, name))
		*ret = lock_acquire(name, 0);
	else
		*ret = -EINVAL;

	return *ret != -ETIMEDOUT;
}

/*
 * Removes a dead attachment, by DEL of its plugins if possible.  It is cleaned up directly if its
 * config is unknown, or if it has no cached result and its network is an engine's own.
 *
 * Return: 1; 0 if it is busy or an engine has restarted it; a negative errno.
 */
static int remove_dead_attachment(struct gc_context *c, struct inventory_endpoint *ep,
				  struct err *e)
{
	const struct network *net = store_network_by_name(c->store, ep->network);
	const struct chain_attachment a = {
		.network = ep->network,
		.container_id = ep->container_id,
		.ifname = ep->ifname,
		.netns_path = "",
	};
	struct host_conf call_env = *c->host_conf;
	AUTO_FD int container_lock_fd = -1, attachment_lock = -1;
	int r = 1;

	if (*ep->container_id)
		r = cache_try_lock_container(c->host_conf, &container_lock_fd, ep->container_id, e);
	if (r <= 0 || !lock_attachment(ep->owner_tag_key, &attachment_lock) ||
	    !inventory_confirm_endpoint_gone(c->host_conf, c->inventory, ep))
		return r < 0 ? r : 0;
	call_env.plugin_env.caller_locked_attachment = true;
	if (*ep->container_id && *ep->ifname &&
	    ((ep->cache_entry && ep->cache_entry->add_conflist) ||
	     (net && net->conflist && (ep->cache_entry || net->origin != NETWORK_FOREIGN)))) {
		r = plugin_chain_run_del(&call_env, net, &a, e);
	} else {
		r = remove_tagged_resources(ep, e);
		if (r == 0 && ep->cache_entry)
			r = cache_remove_attachment(c->host_conf, ep->cache_entry, e);
	}
	if (r < 0 && ep->cache_entry)
		container_mark_if_half_detached(ep->cache_entry);

	return r < 0 ? r : 1;
}

static int remove_dead_attachments(struct gc_context *c,
				   struct inventory_endpoint *const *endpoints, size_t n,
				   struct err *e)
{
	struct err step_error;
	int r = 0, removed;

	for (size_t i = 0; i < n; i++) {
		if (endpoints[i]->state != INVENTORY_GONE)
			continue;
		removed = remove_dead_attachment(c, endpoints[i], &step_error);
		endpoints[i]->is_removed_by_gc = removed > 0;
		r = err_keep_first(r, e, removed < 0 ? removed : 0, &step_error);
		if (c->progress)
			progress_bar_step(c->progress);
	}

	return r;
}

/* Removes the ADD records of containers that exited without a DEL and left nothing else behind. */
static void remove_dead_attach_records(const struct attachment_inventory *inv)
{
	AUTO(attach_record_keys_clear) struct attach_record_keys keys = { 0 };

	attach_record_list(NULL, &keys);
	for (size_t i = 0; i < keys.count; i++) {
		AUTO_FD int lock_fd = -1;

		if (!inventory_has_owner_key(inv, keys.items[i]) &&
		    lock_attachment(keys.items[i], &lock_fd) &&
		    !inventory_has_newer_cni_add(inv, keys.items[i]))
			liveness_remove_dead_record(keys.items[i], LIVENESS_ONE_NETNS);
	}
}

/*
 * Removes shared nftables state (bridge entries, lists, port conditions) that no attachment uses.
 */
static int prune_shared_nft_state(struct err *e)
{
	AUTO(nl_closep) struct nl *nl = NULL;
	struct err step_error;
	int r = nl_open(NETLINK_NETFILTER, &nl, e);

	if (r < 0)
		return r;
	r = forward_policy_prune_unused(nl, e);
	r = err_keep_first(r, e, allow_bridge_prune(nl, &step_error), &step_error);
	r = err_keep_first(r, e, port_conditions_prune_chains(nl, NULL, &step_error), &step_error);

	return r < 0 ? r : 0;
}

/* ---- attachments without a record ------------------------------------------------------ */

static bool is_heddle_plugin_type(const struct host_conf *host_conf, const char *type)
{
	char path[PATH_MAX];

	return plugin_find(host_conf, type, path, NULL) == 0 && plugin_is_heddle(path);
}

/*
 * Whether a network's plugins may create objects without an owner tag.  Networks of other engines
 * are left to those engines.  @all_plugins_are_heddle: set if all plugins are heddle's
 */
static bool needs_plugin_gc(const struct host_conf *host_conf, const struct network *net,
			    bool *all_plugins_are_heddle)
{
	static const char tagging_plugins[] =
		" bridge ptp macvlan portmap firewall tuning bandwidth sbr "
		"loopback none host ";
	bool is_tagged = true;

	*all_plugins_are_heddle = true;
	JSON_EACH(plugin, json_object_get(net->conflist, "plugins")) {
		const char *type = json_text(plugin, "type");
		const char *ipam = json_text(json_object_get(plugin, "ipam"), "type");

		*all_plugins_are_heddle = *all_plugins_are_heddle &&
					  is_heddle_plugin_type(host_conf, type);
		is_tagged = is_tagged && word_in_list(tagging_plugins, type) &&
			    (!*ipam || (word_in_list(" host-local static ", ipam) &&
					is_heddle_plugin_type(host_conf, ipam)));
	}

	return net->conflist && net->origin != NETWORK_FOREIGN &&
	       !(*all_plugins_are_heddle && is_tagged);
}

/* Runs CNI GC for @net; the valid attachments are those in @inv that are not gone. */
static int run_plugin_gc(const struct host_conf *host_conf, const struct network *net,
			 bool all_plugins_are_heddle, const struct attachment_inventory *inv,
			 struct err *e)
{
	AUTO_JSON json_t *valid = json_array();
	size_t n, i;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(inv, net->name, &n);
	int r = inventory_check_ids_known(inv, net->name, e);

	if (r < 0)
		return r;
	for (i = 0; i < n; i++)
		if (endpoints[i]->state != INVENTORY_GONE &&
		    json_array_append_new(valid, json_pack("{s:s, s:s}", "containerID",
							   endpoints[i]->container_id, "ifname",
							   endpoints[i]->ifname)) < 0)
			return err_msg(e, EINVAL,
				       "network %s: the name of an attachment is not UTF-8",
				       net->name);

	return plugin_chain_run_gc(host_conf, net, valid, all_plugins_are_heddle, e);
}

/* ---- entry points ---------------------------------------------------------- */

static int report_cni_adds_in_progress(int waited_ms, struct err *e)
{
	int r;

	r = err_msg(e, EAGAIN,
		    "cannot collect garbage: waited %d s for containers that are still starting",
		    waited_ms / 1000);

	return err_advise(e, r, "; ", "try again");
}

/* Neither lock is held for long while waiting for the other: an ADD may wait minutes for a DHCP server. */
int gc_pause_cni_adds(const struct host_conf *host_conf, struct add_pause *p, struct err *e)
{
	const int64_t deadline = clock_ms() + ADDS_WAIT_MS;

	do {
		p->containers_lock = cache_lock_all_containers(host_conf, e);
		if (p->containers_lock < 0)
			return p->containers_lock;
		p->cni_gc_lock = lock_acquire(CNI_GC_LOCK, 1);
		if (p->cni_gc_lock != -ETIMEDOUT)
			return 0;
		gc_resume_cni_adds(p);
		(void)poll(NULL, 0, ADDS_POLL_MS);
	} while (clock_ms() < deadline);

	return report_cni_adds_in_progress(ADDS_WAIT_MS, e);
}

void gc_resume_cni_adds(struct add_pause *p)
{
	cleanup_fd(&p->cni_gc_lock);
	cleanup_fd(&p->containers_lock);
	*p = ADD_PAUSE_NONE;
}

size_t gc_count_dead_attachments(const struct gc_context *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->inventory->n_endpoints; i++)
		n += c->inventory->endpoints[i]->state == INVENTORY_GONE;

	return n;
}

int gc_all_networks(struct gc_context *c, struct err *e)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory inv = { 0 };
	AUTO(gc_resume_cni_adds) struct add_pause pause = ADD_PAUSE_NONE;
	int64_t start_ms, resume_ms = 0; /* ms */
	bool all_plugins_are_heddle;
	struct err step_error;
	int r = remove_dead_attachments(c, c->inventory->endpoints, c->inventory->n_endpoints, e);

	remove_dead_attach_records(c->inventory);
	r = err_keep_first(r, e, prune_shared_nft_state(&step_error), &step_error);
	for (size_t i = 0; i < c->store->n_networks; i++) {
		const struct network *net = &c->store->networks[i];
		int list_result = 0;

		if (!needs_plugin_gc(c->host_conf, net, &all_plugins_are_heddle) ||
		    (c->only_heddle_networks && net->origin != NETWORK_OURS &&
		     net->origin != NETWORK_BUILTIN))
			continue;
		if (pause.containers_lock >= 0 && clock_ms() > resume_ms) {
			gc_resume_cni_adds(&pause);
			inventory_clear_attachments(&inv);
		}
		if (pause.containers_lock < 0) {
			list_result = gc_pause_cni_adds(c->host_conf, &pause, &step_error);
			start_ms = clock_ms();
			if (list_result == 0)
				list_result = inventory_load_attachments(c->host_conf, c->store,
									 &inv, &step_error);
			resume_ms = clock_ms() + 2 * (clock_ms() - start_ms);
		}
		if (list_result < 0)
			return err_keep_first(r, e, list_result, &step_error);
		r = err_keep_first(r, e,
				   run_plugin_gc(c->host_conf, net, all_plugins_are_heddle, &inv,
						 &step_error),
				   &step_error);
	}

	return r;
}

int gc_remove_dead_attachments(struct gc_context *c, const struct network *net, struct err *e)
{
	struct err step_error;
	size_t n;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(c->inventory, net->name, &n);
	int r = remove_dead_attachments(c, endpoints, n, e);

	if (n > 0)
		r = err_keep_first(r, e, prune_shared_nft_state(&step_error), &step_error);

	return r;
}

int gc_one_network(struct gc_context *c, const struct network *net, struct add_pause *pause,
		   struct err *e)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory current = { 0 };
	bool all_plugins_are_heddle;
	struct err step_error;
	int r = gc_remove_dead_attachments(c, net, e), result;

	if (!needs_plugin_gc(c->host_conf, net, &all_plugins_are_heddle))
		return r;

	/* An engine may have started a container since the caller made its list. */
	pause->cni_gc_lock = lock_acquire(CNI_GC_LOCK, REMOVE_ADDS_WAIT_MS);
	if (pause->cni_gc_lock == -ETIMEDOUT)
		result = report_cni_adds_in_progress(REMOVE_ADDS_WAIT_MS, &step_error);
	else
		result = inventory_load_network(c->host_conf, c->store, net->name, &current,
						&step_error);
	if (result == 0)
		result = run_plugin_gc(c->host_conf, net, all_plugins_are_heddle, &current,
				       &step_error);

	return err_keep_first(r, e, result, &step_error);
}
