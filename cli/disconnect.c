/* SPDX-License-Identifier: GPL-2.0-or-later */
/* disconnect - see disconnect.h */
#include "cli/disconnect.h"

#include <errno.h>
#include <string.h>

#include "cli/disconnect-effects.h"
#include "cli/dockerd-connect.h"
#include "cli/engine-advice.h"
#include "cli/services/drain.h"
#include "host/attachments/container-detach.h"
#include "host/attachments/container-find.h"
#include "host/base/progress-and-warnings.h"
#include "host/networks/store.h"
#include "host/repair/cache-rebuild.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"
#include "lib/docker/endpoint-record.h"

struct disconnection {
	const struct host_conf *host_conf;
	const struct store *store;
	const struct disconnect_request *request;
	struct found_container found;
	struct strlist networks; /* the request's, by their names */
	struct detach_request selection;
	struct disconnect_warnings warnings;
	bool dockerd_has_disconnected; /* dockerd has disconnected an endpoint */
};

static void disconnection_clear(struct disconnection *d)
{
	found_container_clear(&d->found);
	strlist_clear(&d->networks);
	free(d->warnings.items);
}

/* ---- what is to go ------------------------------------------------------------------- */

static const struct cache_entry *find_on_network(const struct cache *entries, const char *network)
{
	for (size_t i = 0; i < entries->count; i++)
		if (strcmp(entries->entries[i].network, network) == 0)
			return &entries->entries[i];

	return NULL;
}

/* A network whose file is gone may still have containers. */
static const char *get_network_name(const struct disconnection *d, const char *ref)
{
	const struct network *net;

	if (find_on_network(&d->found.attachments, ref) ||
	    store_find_network(d->store, ref, &net, NULL) < 0)
		return ref;

	return net->name;
}

static int find_container(struct disconnection *d, struct err *e)
{
	const struct disconnect_request *request = d->request;
	const struct strlist *network_refs = request->networks;
	const struct container_query query = { .ref = request->container,
					       .purpose = CONTAINER_TO_DETACH,
					       .asks_no_engine = request->failed_attach_ifname };
	const char *first = network_refs->count > 0 ? get_network_name(d, network_refs->items[0])
						    : NULL;
	const int r =
		container_find_with_uncached(d->host_conf, d->store, &query, first, &d->found, e);

	if (r == -ENOENT)
		return store_hint_not_a_container(d->store, query.ref, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < network_refs->count; i++)
		strlist_add(&d->networks, get_network_name(d, network_refs->items[i]));
	d->selection = (struct detach_request){ .networks = &d->networks,
						.ifname = request->failed_attach_ifname,
						.force = request->force,
						.removes_resolv_conf = request->is_detach_command };
	/* Other containers in the namespace keep what was attached for them, unless the network is named. */
	if (network_refs->count == 0)
		d->selection.only_for_container_id = d->found.id;
	if (d->found.netns_owner_id)
		d->selection.engine_owned_policy = DETACH_ENGINES_NEVER;
	else if (network_refs->count == 0 && !request->includes_engine_networks)
		d->selection.engine_owned_policy = DETACH_ENGINES_IF_GONE;

	return 0;
}

/* @network: NULL for any */
static size_t count_selected(const struct disconnection *d, const char *network)
{
	size_t n = 0;

	for (size_t i = 0; i < d->found.attachments.count; i++) {
		const struct cache_entry *entry = &d->found.attachments.entries[i];

		n += (!network || strcmp(entry->network, network) == 0) &&
		     detach_selects_entry(&d->selection, entry);
	}

	return n;
}

/* ---- refusals ------------------------------------------------------------------------ */

/* For a member, and a network that the engine has given its owner. */
static int owners_network_error(const struct disconnection *d, const char *network, struct err *e)
{
	AUTO_FREE char *command = engine_advice_format_disconnect(d->store, &d->found, network);
	int r;

	if (!command)
		command = xasprintf("heddle network disconnect %s %.12s", network,
				    d->found.netns_owner_id);

	r = err_msg(e, EPERM,
		    "container %s uses the network namespace of %s, which its engine has connected "
		    "to network %s",
		    d->request->container, d->found.netns_owner_name, network);

	return err_advise(e, r, "; ", "to disconnect all containers that share it, run `%s`",
			  command);
}

/* For an attachment of the container's namespace that was made for another container. */
static int shared_attachment_error(const struct disconnection *d, const struct cache_entry *entry,
				   struct err *e)
{
	int r;

	if (d->found.netns_owner_id &&
	    (cache_entry_is_engine_owned(entry) || cache_entry_is_uncached(entry)))
		return owners_network_error(d, entry->network, e);

	r = err_msg(e, EPERM,
		    "container %s shares its network namespace with %s, which is attached to "
		    "network %s",
		    d->request->container, container_name(entry), entry->network);

	return err_advise(
		e, r, "; ",
		"to detach all containers that share it, run `heddle detach --network %s %s`",
		entry->network, d->request->container);
}

static int unattached_error(const struct disconnection *d, struct err *e)
{
	const struct found_container *found = &d->found;
	AUTO_FREE char *command = NULL;

	(void)container_unattached_error(found, d->request->container, e);
	if (found->is_stopped && !found->netns_owner_id && d->networks.count > 0)
		command = engine_advice_format_disconnect(d->store, found, d->networks.items[0]);
	if (command)
		err_detail(e, "to keep it off the network at its next start, run `%s`", command);

	return store_hint_not_a_container(d->store, d->request->container, e);
}

static int check_selection(const struct disconnection *d, struct err *e)
{
	const struct cache *attachments = &d->found.attachments;
	const char *container = d->request->container;
	const struct network *net;
	int r;

	if (attachments->count == 0)
		return unattached_error(d, e);
	for (size_t i = 0; i < d->networks.count; i++) {
		const char *network = d->networks.items[i];

		r = 0;
		if (count_selected(d, network) > 0)
			continue;
		if (d->found.netns_owner_id && find_on_network(attachments, network))
			return owners_network_error(d, network, e);
		if (!d->request->is_detach_command)
			r = store_find_network(d->store, network, &net, e);
		if (r < 0)
			return r;
		return err_msg(e, ENOENT, "container %s is not connected to network %s", container,
			       network);
	}
	if (d->networks.count > 0 || count_selected(d, NULL) > 0)
		return 0;
	if (d->found.netns_owner_id || !cache_entry_is_engine_owned(&attachments->entries[0]))
		return shared_attachment_error(d, &attachments->entries[0], e);

	r = err_msg(e, EPERM,
		    "container %s was attached by its engine, which detaches it when it stops",
		    container);

	return err_advise(e, r, ": ",
			  "use `heddle network disconnect %s %s` for one network, or --all to "
			  "detach it from all now",
			  attachments->entries[0].network, container);
}

/* ---- before the lock ----------------------------------------------------------------- */

/* Connections that are still open after the timeout are dropped. */
static void drain_selected(const struct disconnection *d)
{
	for (size_t i = 0; i < d->found.attachments.count; i++) {
		const struct cache_entry *entry = &d->found.attachments.entries[i];
		struct err e = { 0 };

		/* Only cluster networks have services, so an unknown network is fine. */
		if (detach_selects_entry(&d->selection, entry) &&
		    service_drain_on_network(d->host_conf, entry->container_id, entry->network,
					     d->request->drain_timeout_s, &e) < 0 &&
		    e.cni_code != CNI_E_UNKNOWN)
			notice_warn_error(&e);
	}
}

static void list_losses(struct disconnection *d)
{
	const struct cache *attachments = &d->found.attachments;
	AUTO(strlist_clear) struct strlist leaving = { 0 }, staying = { 0 };

	for (size_t i = 0; i < attachments->count; i++)
		if (!detach_selects_entry(&d->selection, &attachments->entries[i]))
			strlist_add(&staying, attachments->entries[i].network);
	for (size_t i = 0; i < attachments->count; i++)
		if (!strlist_has(&staying, attachments->entries[i].network))
			strlist_add(&leaving, attachments->entries[i].network);
	if (!d->request->is_detach_command || staying.count > 0)
		disconnect_list_losses(d->host_conf, d->store, attachments, &leaving, &d->warnings);
}

static bool is_dead(const struct cache_entry *entry)
{
	return cache_entry_check_liveness(entry, NULL, NULL) == LIVENESS_DEAD;
}

static void add_engine_warning(struct disconnection *d, const struct cache_entry *entry)
{
	struct err warning;

	engine_advice_describe_detached(d->store, &d->found, entry, &warning);
	disconnect_add_warning(&d->warnings, &warning);
}

/* Return: 0, also if the endpoint is to be detached without dockerd; or a negative errno. */
static int hand_to_dockerd(struct disconnection *d, const struct cache_entry *entry, struct err *e)
{
	AUTO(docker_endpoint_freep)
	struct docker_endpoint *record = docker_endpoint_load(entry->container_id);
	const char *network = record && *record->docker_network_id ? record->docker_network_id
								   : entry->network;
	const int r = dockerd_disconnect_container(cache_entry_docker_id(entry), network,
						   d->request->force, e);

	d->dockerd_has_disconnected |= r == 0;
	if (r == 0 || (r == -ENOENT && is_dead(entry)))
		return 0;
	if (!d->request->force && !d->request->is_detach_command) {
		err_detail(e, "with -f, heddle disconnects it without dockerd");
		return r;
	}
	notice_warn_error(e);
	add_engine_warning(d, entry);

	return 0;
}

/* Hands an engine's attachments to it where that is possible, and otherwise notes a warning. */
static int involve_engine(struct disconnection *d, struct err *e)
{
	int r = 0;

	for (size_t i = 0; r == 0 && i < d->found.attachments.count; i++) {
		const struct cache_entry *entry = &d->found.attachments.entries[i];

		if (d->selection.engine_owned_policy != DETACH_ENGINES_TOO ||
		    !detach_selects_entry(&d->selection, entry))
			continue;
		if (d->networks.count > 0 && *cache_entry_docker_id(entry))
			r = hand_to_dockerd(d, entry, e);
		else if (cache_entry_is_engine_owned(entry) && !is_dead(entry))
			add_engine_warning(d, entry);
	}

	return r;
}

/* For `detach --all` of a member: says which networks stay. */
static void list_owners_networks(struct disconnection *d)
{
	for (size_t i = 0; i < d->found.attachments.count; i++) {
		const struct cache_entry *entry = &d->found.attachments.entries[i];
		struct err why = { 0 };

		if (detach_selects_entry(&d->selection, entry))
			continue;
		(void)shared_attachment_error(d, entry, &why);
		disconnect_add_warning(&d->warnings, &why);
	}
}

/* ---- the command --------------------------------------------------------------------- */

/* Whether the network may be one of Docker's own, of which heddle has no attachment.  -f is only for heddle's. */
static bool is_only_for_dockerd(const struct disconnection *d)
{
	return !d->request->is_detach_command && !d->request->force && !d->found.netns_owner_id &&
	       container_find_docker_endpoint(&d->found) &&
	       !find_on_network(&d->found.attachments, d->networks.items[0]);
}

static int detach_locally(struct disconnection *d, struct err *e)
{
	int r = container_lock(d->host_conf, &d->found, e);

	/* Another command may have been quicker. */
	if (r == 0 && !d->dockerd_has_disconnected &&
	    (d->found.attachments.count == 0 || d->networks.count > 0))
		r = check_selection(d, e);
	if (r < 0)
		return r;

	return container_detach_selected(d->host_conf, d->store, &d->found.attachments,
					 &d->selection, e);
}

int disconnect_container(const struct host_conf *host_conf, const struct store *store,
			 const struct disconnect_request *request, struct err *e)
{
	AUTO(disconnection_clear)
	struct disconnection d = { .host_conf = host_conf,
				   .store = store,
				   .request = request,
				   .found = FOUND_CONTAINER_NONE };
	int r = find_container(&d, e);

	if (r < 0)
		return r;
	if (request->failed_attach_ifname)
		return detach_locally(&d, e);
	if (is_only_for_dockerd(&d)) {
		disconnect_list_losses(host_conf, store, &d.found.attachments, &d.networks,
				       &d.warnings);
		r = dockerd_disconnect_container(d.found.id, d.networks.items[0], request->force,
						 e);
	} else {
		r = check_selection(&d, e);
		if (r != 0)
			return r;
		if (request->drain_timeout_s > 0)
			drain_selected(&d);
		list_losses(&d);
		if (request->includes_engine_networks && d.networks.count == 0 &&
		    d.found.netns_owner_id)
			list_owners_networks(&d);
		r = involve_engine(&d, e);
		if (r == 0)
			r = detach_locally(&d, e);
	}
	for (size_t i = 0; r == 0 && i < d.warnings.count; i++)
		notice_warn_error(&d.warnings.items[i]);

	return r;
}
