/* SPDX-License-Identifier: GPL-2.0-or-later */
/* network-remove - see network-remove.h */
#include "host/gc/network-remove.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/attachments/result-cache.h"
#include "host/networks/draft-conf-dir.h"
#include "host/networks/hook-attached-containers.h"
#include "host/networks/leftovers.h"
#include "host/networks/podman-mirror.h"
#include "host/networks/cluster-network.h"
#include "host/gc/dead-attachments.h"
#include "host/base/paths.h"
#include "host/base/progress-and-warnings.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/text.h"
#include "lib/network/conflist.h"

int network_remover_open(struct network_remover *remover, const struct host_conf *host_conf,
			 struct err *e)
{
	int r;

	remover->host_conf = host_conf;
	remover->lock = store_lock(host_conf, e);
	if (remover->lock < 0)
		return remover->lock;
	r = store_load(host_conf, notice_warn_text, &remover->store, e);
	if (r < 0)
		return r;

	return inventory_load_attachments(host_conf, &remover->store, &remover->inventory, e);
}

void network_remover_close(struct network_remover *remover)
{
	if (remover->store.n_networks > 0)
		store_fsync_conf_dir(remover->host_conf);
	inventory_clear_attachments(&remover->inventory);
	store_clear(&remover->store);
	if (remover->lock >= 0)
		close(remover->lock);
	*remover = NETWORK_REMOVER_CLOSED;
}

/* ---- preconditions --------------------------------------------------------- */

static int refuse_if_active_endpoints(const struct attachment_inventory *inventory,
				      const struct network *net, struct err *e)
{
	size_t n;
	struct inventory_endpoint *const *endpoints =
		inventory_network_endpoints(inventory, net->name, &n);
	char alive[sizeof(e->msg)] = "", subject[sizeof(e->subject)];
	size_t n_unnamed = 0;

	snprintf(subject, sizeof(subject), "%s", net->name);
	for (size_t i = 0; i < n; i++) {
		const char *name = endpoints[i]->display_name;

		if (endpoints[i]->state != INVENTORY_ALIVE)
			continue;
		if (strlen(subject) + strlen(name) + sizeof(",  and 99999 more") > sizeof(subject))
			n_unnamed++;
		else
			text_append(subject, sizeof(subject), *alive ? ", " : ": ", "%s", name);
		text_append(alive, sizeof(alive), ", ", "name:\"%s\" id:\"%.12s\"", name,
			    endpoints[i]->id);
	}
	if (!*alive)
		return 0;
	if (n_unnamed > 0)
		text_append(subject, sizeof(subject), " ", "and %zu more", n_unnamed);
	(void)err_msg(e, EBUSY, "network %s has active endpoints (%s)", net->name, alive);

	return err_set_reason_about(e, -EBUSY, ERR_NETWORK_IN_USE, subject);
}

int network_remover_check(const struct network_remover *remover, const struct network *net,
			  struct err *e)
{
	if (network_is_predefined(net->name))
		return err_msg(e, EPERM, "%s is a pre-defined network and cannot be removed",
			       net->name);
	if (net->conflist_path && access(net->conflist_path, F_OK) < 0 && errno == ENOENT)
		return err_msg(e, ENOENT, "network %s not found", net->name);
	for (size_t i = 0; net->config_only && i < remover->store.n_networks; i++) {
		const char *from = remover->store.networks[i].config_from;

		if (!from || strcmp(from, net->name) != 0)
			continue;
		(void)err_msg(e, EBUSY, "configuration network \"%s\" is in use", net->name);
		err_detail(e, "the network %s was made from it", remover->store.networks[i].name);
		return -EBUSY;
	}

	return refuse_if_active_endpoints(&remover->inventory, net, e);
}

/*
 * Keeps heddle's commands and drivers from attaching containers until @lock is closed, and refuses if
 * they have attached one since the remover's inventory was made.  Each has a cached result.
 */
static int exclude_new_endpoints(const struct network_remover *remover, const struct network *net,
				 int *lock, struct err *e)
{
	AUTO(inventory_clear_attachments) struct attachment_inventory current = { 0 };
	int r = store_lock_network(net, lock, e);

	if (r < 0 || cache_has_network_entries(remover->host_conf, net->name, NULL) == 0)
		return r;
	r = inventory_load_network(remover->host_conf, &remover->store, net->name, &current, e);
	if (r < 0)
		return r;

	return refuse_if_active_endpoints(&current, net, e);
}

/* ---- remove -------------------------------------------------------------- */

int network_remover_remove(const struct network_remover *remover, const struct network *net,
			   struct err *e)
{
	AUTO(gc_resume_cni_adds) struct add_pause pause = ADD_PAUSE_NONE;
	struct gc_context c = { .host_conf = remover->host_conf,
				.store = &remover->store,
				.inventory = &remover->inventory };
	struct err why;
	AUTO_FD int lock = -1;
	int r = network_remover_check(remover, net, e);

	if (r < 0)
		return r;
	r = exclude_new_endpoints(remover, net, &lock, e);
	if (r < 0)
		return r;
	leftovers_remove_lookups(net->name);
	if (net->origin == NETWORK_OURS && !net->config_only &&
	    is_cluster_network(remover->host_conf, net)) {
		if (gc_remove_dead_attachments(&c, net, &why) < 0)
			notice_warn_error(&why);
		r = cluster_network_remove(remover->host_conf, net, remover->force, e);
		/*
		 * A global network may exist only on this host, if it was created while netd was
		 * not running.
		 */
		if (r == 0 || e->cni_code != CNI_E_UNKNOWN || net->scope == NETWORK_SWARM)
			return r;
	}
	if (net->config_only || net->origin == NETWORK_FOREIGN ||
	    draft_network_is_shadowed(remover->host_conf, net))
		return store_remove_network(net, e);

	/*
	 * Reservations and endpoints that may be in use are kept.  Failure is only a warning: a
	 * missing plugin must not block the removal of a network for ever.
	 */
	if (gc_one_network(&c, net, &pause, &why) < 0)
		notice_warn_error(&why);
	r = leftovers_remove(&remover->store, net, e);
	if (r < 0)
		return r;
	gc_resume_cni_adds(&pause);
	podman_mirror_delete_backup(remover->host_conf, net->name);
	hook_users_remove_network(remover->host_conf, net->name);

	return store_remove_network(net, e);
}
