/* SPDX-License-Identifier: GPL-2.0-or-later */
/* fallback-names - see fallback-names.h */
#include "drivers/docker/fallback-names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/gc/network-remove.h"
#include "host/networks/bridge.h"
#include "host/networks/ownership.h"
#include "host/networks/docker-id-map.h"
#include "host/networks/hook-attached-containers.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/memory.h"
#include "lib/docker/dockerd-client.h"
#include "lib/docker/engine-network.h"
#include "lib/kernel/async-close.h"
#include "lib/network/validate.h"
#include "drivers/docker/driver.h"

#define FALLBACK_PREFIX "docker-"
#define FALLBACK_DIGITS 12

static bool is_fallback_network_name(const char *name)
{
	const size_t len = strlen(FALLBACK_PREFIX);

	return strncmp(name, FALLBACK_PREFIX, len) == 0 && strlen(name) == len + FALLBACK_DIGITS &&
	       strspn(name + len, "0123456789abcdef") == FALLBACK_DIGITS;
}

static bool has_network(const struct driver *d, bool (*matches)(const struct network *net))
{
	AUTO(store_clear) struct store s = { 0 };
	bool found = false;

	(void)store_load_skip_bridge_subnet(d->host_conf, &s, NULL);
	for (size_t i = 0; i < s.n_networks; i++)
		found |= matches(&s.networks[i]);

	return found;
}

/* ---- aliases ---------------------------------------------------------------------- */

static bool network_lacks_alias(const struct network *net)
{
	return is_fallback_network_name(net->name) && !*ownership_get_network_alias(net);
}

/* Return: the network that dockerd's @entry created, if it lacks an alias; else NULL. */
static struct network *find_unnamed_network(const struct driver *d, const struct store *s,
					    const struct engine_network *entry)
{
	const char *id = entry->id;
	AUTO_FREE char *name = docker_ids_resolve_nowait(d->host_conf, id);
	struct network *net = name ? store_network_by_name(s, name) : NULL;

	if (!net || entry->network_option)
		return NULL;

	if (strcmp(ownership_get_docker_id(net), id) == 0 && network_lacks_alias(net))
		return net;
	return NULL;
}

static void set_aliases(const struct driver *d)
{
	AUTO(engine_network_list_freep)
	struct engine_network_list *entries =
		engine_network_list_from_docker(dockerd_get_json(d->dockerd_socket, "/networks"));
	AUTO(store_clear) struct store s = { 0 };
	AUTO_FD int lock = store_lock(d->host_conf, NULL);

	if (lock < 0 || store_load_skip_bridge_subnet(d->host_conf, &s, NULL) < 0)
		return;
	engine_network_foreach(entries, entry) {
		struct network *net = find_unnamed_network(d, &s, entry);
		const char *name = entry->name;
		struct err e = { 0 };

		if (!net || network_check_name(name, NULL) < 0 ||
		    store_network_by_name_or_alias(&s, name))
			continue;
		ownership_set_network_alias(net, name);
		if (store_replace_network(net, &e) < 0)
			escape_print_line(stderr, "cannot give network %s the alias %s: %s",
					  net->name, name, e.msg);
	}
}

/* ---- renames ---------------------------------------------------------------------- */

static bool network_awaits_rename(const struct network *net)
{
	return is_fallback_network_name(net->name) && *ownership_get_network_alias(net) &&
	       !is_fallback_network_name(ownership_get_network_alias(net));
}

/*
 * The new file is written first and the old one removed last, so an interrupted rename can be
 * repeated.
 */
static int rename_network(const struct network_remover *remover, const struct network *old,
			  struct err *e)
{
	const struct network *existing =
		store_network_by_name(&remover->store, ownership_get_network_alias(old));
	struct network net = *old; /* a shallow copy; the fields below are replaced */
	int r;

	if (existing && strcmp(ownership_get_network_alias(existing), old->name) != 0)
		return 0;
	net.name = xstrdup(ownership_get_network_alias(old));
	net.conflist_path = NULL;
	/* A copy keeps an administrator's changes, and the bridge's name. */
	net.conflist = json_deep_copy(old->conflist);
	json_object_set_new(net.conflist, "name", json_string(net.name));
	network_id(net.name, net.id);
	r = hook_users_rename_network(remover->host_conf, old->name, net.name, e);
	if (r == 0 && !existing) {
		ownership_set_network_alias(&net, old->name);
		r = store_add_network(remover->host_conf, &net, e);
	}
	if (r == 0)
		r = docker_ids_rename_network(remover->host_conf, old->name, net.name, e);
	if (r == 0)
		r = network_remover_remove(remover, old, e);
	if (r == 0)
		r = network_ensure_bridge(&net, false, e);
	free(net.name);
	free(net.conflist_path);
	json_decref(net.conflist);

	return r;
}

/* For run_in_child(). */
static int rename_unused_networks(const void *driver)
{
	const struct driver *d = driver;
	AUTO(network_remover_close) struct network_remover remover = NETWORK_REMOVER_CLOSED;
	struct err e = { 0 };

	if (network_remover_open(&remover, d->host_conf, NULL) < 0)
		return 0;
	for (size_t i = 0; i < remover.store.n_networks; i++) {
		const struct network *net = &remover.store.networks[i];

		if (network_awaits_rename(net) &&
		    !inventory_find_endpoint_in_use(&remover.inventory, net->name) &&
		    rename_network(&remover, net, &e) < 0)
			escape_print_line(stderr, "cannot rename network %s to %s: %s", net->name,
					  ownership_get_network_alias(net), e.msg);
	}

	return 0;
}

void fallback_names_finish_renames(const struct driver *d)
{
	/* The attachments are listed only if there is something to rename. */
	if (has_network(d, network_awaits_rename))
		(void)run_in_child(rename_unused_networks, d);
}

void fallback_names_replace(const struct driver *d)
{
	if (has_network(d, network_lacks_alias))
		set_aliases(d);
	fallback_names_finish_renames(d);
}
