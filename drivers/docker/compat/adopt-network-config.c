/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * adopt-network-config - give a network the creator, ranges and labels that only dockerd knew; see adopt.h
 *
 * Needed for:	releases 2.0.0-1 to 2.0.0-4
 * Until:	each of their networks has been completed or recreated
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "host/networks/docker-id-map.h"
#include "host/networks/ownership.h"
#include "host/networks/store.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/escape.h"
#include "lib/base/json.h"
#include "lib/base/memory.h"
#include "lib/docker/engine-network.h"
#include "lib/network/conflist.h"
#include "drivers/docker/compat/adopt.h"
#include "drivers/docker/driver.h"
#include "lib/network/ip-range.h"

/*
 * An ID link older than the network belongs to an earlier network of that name, which was removed
 * while dockerd was stopped.
 */
static bool was_created_by_docker_id(const struct driver *d, const struct network *net,
				     const char *id)
{
	struct tm created = { 0 };

	return net->origin == NETWORK_OURS && net->scope == NETWORK_LOCAL &&
	       ownership_get_network_creator(net) == CREATOR_UNKNOWN &&
	       strptime(net->created_rfc3339, "%Y-%m-%dT%H:%M:%S", &created) &&
	       docker_ids_get_time(d->host_conf, id) + 1 >= timegm(&created);
}

static void complete_adopted_subnet(struct network *net, const struct engine_subnet *config)
{
	struct network_subnet *s;
	struct ip_net subnet, range;
	struct ip_addr ip;

	if (ip_net_parse(config->subnet, &subnet) < 0)
		return;
	s = network_find_subnet(net, &subnet.addr);
	if (!s)
		return;
	if (ip_net_parse(config->ip_range, &range) == 0 && range.len >= s->subnet.len &&
	    ip_net_contains(&s->subnet, &range.addr))
		ip_range_set_block(s, (struct ip_net){ ip_net_first(&range), range.len });
	JSON_EACH_MEMBER(name, value, config->aux_addresses)
		if (ip_parse(json_string_value(value) ?: "", &ip) == 0 &&
		    !network_subnet_is_aux_address(s, &ip))
			network_add_aux_address(s, name, &ip);
}

/* Sets the keys of @target, except "plugins", in which @after differs from @before. */
static void apply_json_diff(json_t *target, const json_t *before, json_t *after)
{
	JSON_EACH_MEMBER(key, value, after)
		if (strcmp(key, "plugins") != 0 && !json_equal(json_object_get(before, key), value))
			json_object_set(target, key, value);
}

/*
 * Regenerating the conflist would lose an administrator's changes and apply this release's
 * defaults. So only the difference that @entry makes to a generated conflist is applied to the
 * stored one.
 */
static int complete_adopted_network(const struct driver *d, struct network *net,
				    const struct engine_network *entry, struct err *e)
{
	AUTO_FREE char *lease_dir = store_get_lease_dir(d->host_conf);
	AUTO_JSON json_t *stored = json_incref(net->conflist), *before = NULL;
	json_t *stored_ipam = network_get_ipam_config(net), *ipam_before;
	int r = network_build_conflist(net, lease_dir, e);

	if (r < 0)
		return r;
	before = json_incref(net->conflist);
	ipam_before = network_get_ipam_config(net);
	for (size_t i = 0; i < entry->n_subnets; i++)
		complete_adopted_subnet(net, &entry->subnets[i]);
	JSON_EACH_MEMBER(key, value, entry->labels)
		network_pairs_set(&net->labels, key, json_string_value(value) ?: "");
	net->allocates_from_top = strcmp(entry->ipam_driver, "default") == 0;
	r = network_build_conflist(net, lease_dir, e);
	if (r < 0)
		return r;
	apply_json_diff(stored, before, net->conflist);
	apply_json_diff(stored_ipam, ipam_before, network_get_ipam_config(net));
	json_decref(net->conflist);
	net->conflist = MOVE_PTR(stored);
	ownership_set_network_creator(net, CREATOR_DOCKER, entry->id);

	return 0;
}

/*
 * A network that was taken over while dockerd did not respond may lack its ranges and labels.
 * Return: the network that @entry created, if it is incomplete; else NULL.
 */
static struct network *find_partly_adopted_network(const struct driver *d, const struct store *s,
						   const struct engine_network *entry)
{
	const char *id = entry->id;
	AUTO_FREE char *name = docker_ids_resolve_nowait(d->host_conf, id);
	struct network *net = name ? store_network_by_name(s, name) : NULL;

	if (!net || entry->network_option)
		return NULL;

	return was_created_by_docker_id(d, net, id) ? net : NULL;
}

void adopt_complete_network_configs(const struct driver *d,
				    const struct engine_network_list *entries)
{
	AUTO(store_clear) struct store s = { 0 };
	AUTO_FD int lock = store_lock(d->host_conf, NULL);

	if (lock < 0 || store_load_skip_bridge_subnet(d->host_conf, &s, NULL) < 0)
		return;
	engine_network_foreach(entries, entry) {
		struct network *net = find_partly_adopted_network(d, &s, entry);
		struct err e = { 0 };

		if (!net)
			continue;
		if (complete_adopted_network(d, net, entry, &e) < 0 ||
		    store_replace_network(net, &e) < 0)
			escape_print_line(stderr,
					  "cannot copy the settings of network %s from Docker: %s",
					  net->name, e.msg);
	}
}
