/* SPDX-License-Identifier: GPL-2.0-or-later */
/* detach - heddle detach: detach a container from networks; its namespace may be gone */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/container-attach.h"
#include "host/attachments/resolv-conf.h"
#include "cli/commands.h"
#include "cli/disconnect-effects.h"
#include "host/networks/store.h"
#include "cli/services/drain.h"
#include "host/repair/cache-rebuild.h"
#include "host/users/users-daemon-client.h"
#include "lib/base/strlist.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/kernel/netns.h"

struct detach_request {
	const char *target;
	struct strlist networks;
	bool all;
	unsigned int drain_s; /* 0: do not drain it */
};

static bool should_detach_attachment(const struct detach_request *rq, const struct store *store,
				     const struct cache_entry *entry)
{
	const struct network *net;
	AUTO_FD int netns = -1;

	for (size_t i = 0; i < rq->networks.n; i++) {
		if (strcmp(rq->networks.v[i], entry->network) == 0 ||
		    (store_find_network(store, rq->networks.v[i], &net, NULL) == 0 &&
		     strcmp(net->name, entry->network) == 0))
			return true;
	}

	if (rq->networks.n > 0 || rq->all || !cache_entry_is_engine_owned(entry))
		return rq->networks.n == 0;
	netns = cache_entry_open_netns(entry, NULL);

	return netns_is_gone(netns);
}

/* Keeps only the entries that are to be detached. */
static void filter_attachments_to_detach(const struct detach_request *rq, const struct store *store,
					 struct cache *c)
{
	size_t n = 0;

	for (size_t i = 0; i < c->n; i++) {
		if (should_detach_attachment(rq, store, &c->entries[i]))
			c->entries[n++] = c->entries[i];
		else
			cache_entry_clear(&c->entries[i]);
	}
	c->n = n;
}

/* Connections still open after the timeout are dropped. */
static void drain_before_detach(const struct host_paths *env, const struct detach_request *rq)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(cache_clear) struct cache c = { 0 };

	if (rq->drain_s == 0 || store_load(env, NULL, &store, NULL) < 0 ||
	    container_find_attachments(env, rq->target, &c, NULL) < 0)
		return;
	filter_attachments_to_detach(rq, &store, &c);
	for (size_t i = 0; i < c.n; i++) {
		const struct cache_entry *entry = &c.entries[i];
		struct err e = { 0 };

		/* Only cluster networks have services, so an unknown network is fine. */
		if (service_drain_on_network(env, entry->container_id, entry->network, rq->drain_s,
					     &e) < 0 &&
		    e.cni != CNI_E_UNKNOWN)
			notice_warn("%s", e.msg);
	}
}

static int detach_from_all_networks(const struct host_paths *env, const struct store *store,
				    const struct cache *c, struct err *e)
{
	const int r = container_detach_all(env, store, c, e);
	struct err why = { 0 };

	if (r == 0 && resolv_file_remove_by_attachment(&c->entries[0], &why) < 0)
		notice_warn("%s; run heddle gc to try again", why.msg);

	return r;
}

static int detach_from_some_networks(const struct host_paths *env, const struct store *store,
				     const struct cache *c, struct err *e)
{
	AUTO(strlist_clear) struct strlist leaving = { 0 }, losses = { 0 };
	int r;

	for (size_t i = 0; i < c->n; i++)
		strlist_add(&leaving, c->entries[i].network);
	disconnect_list_losses(env, store, c, &leaving, &losses);
	r = container_detach_all(env, store, c, e);
	if (r == 0)
		disconnect_finish(env, c->entries[0].container_id, &losses);

	return r;
}

static int detach_container_as_root(const struct host_paths *env, const struct detach_request *rq,
				    struct err *e)
{
	const char *network = rq->networks.n > 0 ? rq->networks.v[0] : NULL;
	AUTO(store_clear) struct store store = { 0 };
	AUTO(cache_clear) struct cache c = { 0 };
	const struct network *net;
	AUTO_FD int lock = -1;
	int r = store_load_skip_bridge_subnet(env, &store, e);
	size_t all;

	if (r < 0)
		return r;
	if (network && store_find_network(&store, network, &net, NULL) == 0)
		network = net->name;
	lock = container_find_uncached_locked(env, &store, rq->target, network, &c, e);
	if (lock < 0)
		return lock == -ENOENT ? store_hint_not_a_container(&store, rq->target, e) : lock;
	for (size_t i = 0; i < rq->networks.n; i++) {
		const struct detach_request one = { .networks = { .v = &rq->networks.v[i],
								  .n = 1 } };
		bool found = false;

		for (size_t k = 0; k < c.n && !found; k++)
			found = should_detach_attachment(&one, &store, &c.entries[k]);
		if (!found)
			return err_msg(e, ENOENT, "container %s is not connected to network %s",
				       rq->target, rq->networks.v[i]);
	}
	all = c.n;
	filter_attachments_to_detach(rq, &store, &c);
	if (c.n == 0)
		return err_msg(e, EPERM,
			       "container %s was attached by its engine, which detaches it when it "
			       "stops: use --all to detach it now",
			       rq->target);

	return c.n == all ? detach_from_all_networks(env, &store, &c, e)
			  : detach_from_some_networks(env, &store, &c, e);
}

int command_detach(const struct host_paths *env, struct command_line *line, struct err *e)
{
	AUTO(strlist_clear) struct strlist networks = { 0 };
	struct detach_request rq = { 0 };
	const struct command_option options[] = {
		{ "network", 'n', "NETWORK", "Detach from this network only; may be repeated",
		  .words = &networks },
		{ "all", 'a', NULL,
		  "Also detach from networks that the container's engine attached",
		  .flag = &rq.all },
		{ "drain", 0, "SECONDS",
		  "First stop sending new service connections to the container, and wait for "
		  "existing ones to close (60)",
		  .number = &rq.drain_s, .min = 1, .max = DRAIN_WAIT_MAX_S,
		  .implicit_value = DRAIN_WAIT_S },
		{ 0 },
	};
	int r = 0;

	command_parse_args(
		line, options, "TARGET",
		"Detach a container from the networks that heddle attach gave it, or from all "
		"if it has exited. TARGET is its name, its ID or an ID prefix, or its network "
		"namespace, which may be gone.");
	rq.target = line->argv[0];
	rq.networks = networks;
	if (!users_daemon_is_needed(env)) {
		drain_before_detach(env, &rq);
		return detach_container_as_root(env, &rq, e);
	}

	/* Rootless: only the user's own containers, by the name given to `heddle attach`. */
	if (rq.drain_s > 0)
		return err_msg(e, EPERM, "--drain: only root can drain connections");
	for (size_t i = 0; r == 0 && i < (networks.n > 0 ? networks.n : 1); i++)
		r = users_daemon_call("detach",
				      json_pack("{s:s, s:s}", "id", rq.target, "network",
						networks.n > 0 ? networks.v[i] : ""),
				      -1, NULL, e);

	return r;
}
