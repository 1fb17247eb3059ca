/* SPDX-License-Identifier: GPL-2.0-or-later */
/* own-overlay - see own-overlay.h */
#include "cli/services/own-overlay.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "cli/services/replica-command.h"
#include "cli/services/service-request.h"
#include "host/base/netd-request.h"
#include "host/base/progress-and-warnings.h"
#include "host/gc/network-remove.h"
#include "host/networks/cluster-obstacles.h"
#include "host/networks/container-references.h"
#include "host/networks/create.h"
#include "host/networks/engine-sync.h"
#include "host/repair/forward-guard.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/network/feature-bits.h"

constexpr int POLL_MS = 200;
constexpr int DUPLICATE_POLLS = 100; /* netd tries to remove a duplicate for 15 s */
constexpr int REMOVAL_POLLS = 15;    /* until gossip has reported the end of other hosts' tasks */

enum { SUFFIX_CURRENT, SUFFIX_FORMER, N_SUFFIXES };

/*
 * Compose and Swarm's stacks join their names with "_", and Quadlet has a prefix.  The suffix is valid in
 * a host name, and leaves a service's name as much room as the former one.
 */
static const char *const suffixes[N_SUFFIXES] = { "-heddle", "_default" };

bool own_overlay_is_name_of(const char *name, const char *service)
{
	const size_t len = strlen(service);

	for (size_t i = 0; i < N_SUFFIXES; i++)
		if (strncmp(name, service, len) == 0 && strcmp(name + len, suffixes[i]) == 0)
			return true;

	return false;
}

const char *own_overlay_get_service(const struct network *net)
{
	const char *service;

	if (!net || net->scope != NETWORK_SWARM)
		return nullptr;
	service = network_pairs_get(&net->labels, REPLICA_LABEL);

	return service && own_overlay_is_name_of(net->name, service) ? service : nullptr;
}

static bool is_marked(const struct network *net, const char *service)
{
	return strcmp(own_overlay_get_service(net) ?: "", service) == 0;
}

/* Return: the name of an existing overlay of @service, for free(); or NULL.  @preferred: may be NULL */
static char *find_by_label(const struct host_conf *host_conf, const char *service,
			   const char *preferred)
{
	AUTO_JSON json_t *networks = service_fetch_all_networks(host_conf);
	const char *found = nullptr;

	JSON_EACH(network, networks) {
		const char *name = json_text(network, "name");

		if (json_flag(network, "removed") || !own_overlay_is_name_of(name, service) ||
		    !json_text_is(json_object_get(network, "labels"), REPLICA_LABEL, service))
			continue;
		if (preferred && strcmp(name, preferred) == 0)
			return xstrdup(name);
		/* Hosts may have chosen different names during an upgrade, and all must take the same. */
		if (!found || strcmp(name, found) < 0)
			found = name;
	}

	return found ? xstrdup(found) : nullptr;
}

char *own_overlay_choose_name(const struct host_conf *host_conf, const char *service,
			      const char *current)
{
	char *existing = find_by_label(host_conf, service, current);
	AUTO_JSON json_t *members = nullptr;
	bool is_known_to_all;

	if (existing)
		return existing;
	(void)netd_request_send(host_conf, "node.list", json_object(), NETD_REQUEST_MS, &members,
				nullptr);
	/* Without an answer, the safe name is the one that no Compose project joins. */
	is_known_to_all = !members || (json_int(members, "features") & FEATURE_OWN_OVERLAY_NAME);

	return xasprintf("%s%s", service,
			 suffixes[is_known_to_all ? SUFFIX_CURRENT : SUFFIX_FORMER]);
}

static int count_namesakes(const struct host_conf *host_conf, const char *name)
{
	AUTO_JSON json_t *networks = service_fetch_all_networks(host_conf);
	int n = 0;

	JSON_EACH(network, networks)
		n += json_text_is(network, "name", name) && !json_flag(network, "removed");

	return n;
}

static int create_overlay(const struct host_conf *host_conf, const char *name, const char *service,
			  bool dry_run, struct err *e)
{
	AUTO(network_request_clear)
	struct network_request request = { .net = { .name = xstrdup(name), .ipv4 = true },
					   .driver = "overlay",
					   .dns_by_default = true,
					   .dry_run = dry_run,
					   .creator = CREATOR_COMMAND };
	struct err ignored = { 0 };
	int r;

	network_pairs_add(&request.net.labels, REPLICA_LABEL, service);
	if (!dry_run)
		(void)forward_guard_save_policy(host_conf, &ignored);
	r = network_create_and_save(host_conf, &request, e);

	return r < 0 ? r : 1;
}

int own_overlay_ensure(const struct host_conf *host_conf, const char *name, const char *service,
		       bool dry_run, struct err *e)
{
	AUTO(store_clear) struct store s = { 0 };
	const struct network *net;
	int r = 0;

	if (count_namesakes(host_conf, name) == 0)
		r = create_overlay(host_conf, name, service, dry_run, e);
	if (r < 0 && !network_was_created_meanwhile(host_conf, name, r, e, &s))
		return r;
	if (r > 0 && dry_run)
		return r;
	/* Once all nodes have answered, this one knows of their duplicates. */
	obstacles_wait_and_warn(host_conf, name);
	for (int i = 0; count_namesakes(host_conf, name) > 1; i++) {
		if (i == DUPLICATE_POLLS) {
			r = err_msg(e, EEXIST, "cannot use network %s: two networks have that name",
				    name);
			return err_advise(e, r, "; ", "see heddle doctor");
		}
		(void)poll(nullptr, 0, POLL_MS);
	}
	net = store_wait_for_network(host_conf, name, &s);
	if (!is_marked(net, service)) {
		r = err_msg(e, EEXIST, "network %s exists, but was not created for service %s",
			    name, service);
		return err_advise(e, r, "; ", "to use it or another overlay, add --network");
	}
	if (!dry_run)
		engines_register_network(host_conf, net);

	return r > 0;
}

static int try_removal(const struct host_conf *host_conf, const char *name, const char *service,
		       struct err *e)
{
	AUTO(network_remover_close) struct network_remover remover = NETWORK_REMOVER_CLOSED;
	const int r = network_remover_open(&remover, host_conf, e);
	const struct network *net = store_network_by_name(&remover.store, name);

	if (r < 0 || !is_marked(net, service))
		return r;
	return network_remover_remove(&remover, net, e);
}

static void remove_overlay(const struct host_conf *host_conf, const char *name, const char *service)
{
	AUTO_JSON json_t *names = json_pack("[s]", name);
	AUTO(store_clear) struct store s = { 0 };
	AUTO(references_clear) struct references refs = { .host_conf = host_conf, .store = &s };
	struct err why = { 0 };
	int r;

	if (store_load(host_conf, nullptr, &s, nullptr) < 0 ||
	    !is_marked(store_network_by_name(&s, name), service))
		return;
	/* Stopped containers are known only to their engines. */
	r = references_check_network_unused(&refs, store_network_by_name(&s, name), CREATOR_COMMAND,
					    &why);
	for (int i = 1; r == 0; i++) {
		r = try_removal(host_conf, name, service, &why);
		if (r == 0 || i == REMOVAL_POLLS)
			break;
		r = 0;
		(void)poll(nullptr, 0, POLL_MS);
	}
	if (r < 0)
		notice_advise(xasprintf("network %s is kept: %s", name, why.msg), "; ",
			      "once it is unused, run heddle network rm %s", name);
	else
		engines_unregister_networks(host_conf, names);
}

void own_overlay_remove(const struct host_conf *host_conf, const char *service)
{
	for (size_t i = 0; i < N_SUFFIXES; i++) {
		AUTO_FREE char *name = xasprintf("%s%s", service, suffixes[i]);

		remove_overlay(host_conf, name, service);
	}
}
