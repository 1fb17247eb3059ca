/* SPDX-License-Identifier: GPL-2.0-or-later */
/* read-only-requests - see read-only-requests.h */
#include "libexec/users/read-only-requests.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host/attachments/published-ports.h"
#include "host/networks/store.h"
#include "host/inventory/network-json.h"
#include "host/inventory/inventory.h"
#include "host/why/probes-for-doctor-and-users.h"
#include "host/why/query.h"
#include "host/why/verdict.h"
#include "host/why/why.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/ip-json.h"
#include "lib/base/memory.h"
#include "lib/cni/cni.h"
#include "lib/kernel/nl.h"
#include "lib/names/zone-file.h"
#include "lib/network/network.h"
#include "lib/network/rootless-antispoof.h"
#include "libexec/users/authorize.h"
#include "libexec/users/attach.h"
#include "libexec/users/caller.h"
#include "host/users/users-acl.h"
#include "libexec/users/request.h"

/* ---- networks ------------------------------------------------------------ */

static json_t *network_to_json(const struct network *net)
{
	json_t *subnets = json_array();

	for (size_t i = 0; i < net->n_subnets; i++) {
		json_t *item = json_object();

		json_array_append_new(subnets, item);
		(void)ip_net_json_set(item, "subnet", &net->subnets[i].subnet);
		(void)ip_json_set(item, "gateway", &net->subnets[i].gateway);
	}

	return json_pack("{s:s, s:o, s:b}", "Name", net->name, "Subnets", subnets, "DNS",
			 net->has_dns);
}

int show_permitted_network(const struct host_conf *host_conf, const struct caller *c,
			   const struct request *rq, json_t **ret, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	struct users_acl_grant grant;
	struct network *net;
	int r = store_load(host_conf, NULL, &store, e);

	if (r < 0)
		return r;
	r = authorize_user_for_network(c, &store, rq->network, &grant, &net, e);
	if (r < 0)
		return r;
	r = network_enable_antispoof(net, e);
	if (r < 0)
		return r;
	*ret = network_to_json(net);

	return 0;
}

int show_permitted_networks(const struct host_conf *host_conf, const struct caller *c, json_t **ret,
			    struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO_JSON json_t *list = json_array();
	int r = store_load(host_conf, NULL, &store, e);

	if (r < 0)
		return r;
	r = authorize_user_for_any_network(c, &store, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < store.n_networks; i++) {
		struct users_acl_grant grant;
		struct network *net;

		if (authorize_user_for_network(c, &store, store.networks[i].name, &grant, &net,
					       NULL) == 0 &&
		    network_enable_antispoof(net, NULL) == 0)
			json_array_append_new(list, network_to_json(net));
	}
	*ret = MOVE_PTR(list);

	return 0;
}

/* ---- containers ---------------------------------------------------------- */

struct user_containers {
	struct attachment_inventory all; /* all attachments on the host */
	struct attachment_inventory own; /* the caller's; only the array is owned */
	char id_prefix[16];		 /* prefix of their IDs */
	char *domain;			 /* suffix of their names, with the leading dot */
};

static void user_containers_clear(struct user_containers *containers)
{
	free(containers->own.endpoints);
	free(containers->domain);
	inventory_clear_attachments(&containers->all);
}

static int load_user_containers(const struct host_conf *host_conf, const struct store *store,
				const struct caller *c, const char *network,
				struct user_containers *ret, struct err *e)
{
	char user[64];
	int r = inventory_load_network(host_conf, store, network, &ret->all, e);

	if (r < 0)
		return r;
	caller_get_dns_label(c, user);
	snprintf(ret->id_prefix, sizeof(ret->id_prefix), CNI_USER_ID, c->uid);
	ret->domain = xasprintf(".%s." ATTACH_DOMAIN, user);
	ret->own.endpoints = xcalloc(ret->all.n_endpoints + 1, sizeof(struct inventory_endpoint *));
	for (size_t i = 0; i < ret->all.n_endpoints; i++) {
		struct inventory_endpoint *endpoint = ret->all.endpoints[i];

		if (endpoint->cache_entry && cache_entry_owner_uid(endpoint->cache_entry) == c->uid)
			ret->own.endpoints[ret->own.n_endpoints++] = endpoint;
	}

	return 0;
}

/* Return: the ID as the user gave it, without the UID prefix. */
static const char *unprefixed_container_id(const struct user_containers *containers,
					   const struct inventory_endpoint *endpoint)
{
	const size_t len = strlen(containers->id_prefix);

	if (strncmp(endpoint->container_id, containers->id_prefix, len) == 0)
		return endpoint->container_id + len;
	return endpoint->container_id;
}

int show_user_containers(const struct host_conf *host_conf, const struct caller *c,
			 const struct request *rq, json_t **ret, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(user_containers_clear) struct user_containers containers = { 0 };
	AUTO_JSON json_t *rows = json_array();
	AUTO(nl_closep) struct nl *route_nl = NULL;
	struct users_acl_grant grant;
	struct network *net;
	int r;

	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	r = load_user_containers(host_conf, &store, c, *rq->network ? rq->network : NULL,
				 &containers, e);
	if (r < 0)
		return r;
	if (containers.own.n_endpoints == 0) {
		if (*rq->network)
			r = authorize_user_for_network(c, &store, rq->network, &grant, &net, e);
		else
			r = authorize_user_for_any_network(c, &store, e);
	}
	if (r < 0)
		return r;
	r = nl_open(NETLINK_ROUTE, &route_nl, e);
	if (r < 0)
		return r;
	for (size_t i = 0; i < containers.own.n_endpoints; i++) {
		json_t *row = ps_format_attachment_row(route_nl, containers.own.endpoints[i]);

		json_object_set_new(row, "ID",
				    json_string(
					    unprefixed_container_id(&containers,
								    containers.own.endpoints[i])));
		json_object_set_new(row, "NetNS",
				    json_string("")); /* the path is a descriptor of ours */
		json_array_append_new(rows, row);
	}
	*ret = MOVE_PTR(rows);

	return 0;
}

/* ---- why ----------------------------------------------------------------- */

/* Matches the full name (db.alice.users), the short name (db) and the ID. */
static bool container_has_name(const struct user_containers *containers,
			       const struct inventory_endpoint *endpoint, const char *name)
{
	const size_t len = strlen(name);

	return strcmp(endpoint->display_name, name) == 0 ||
	       strcmp(unprefixed_container_id(containers, endpoint), name) == 0 ||
	       (strncmp(endpoint->display_name, name, len) == 0 &&
		strcmp(endpoint->display_name + len, containers->domain) == 0);
}

/* Find a running container. @beside: if not NULL, prefer a network that this container is on. */
static const struct inventory_endpoint *
find_user_container(const struct user_containers *containers, const char *name,
		    const struct inventory_endpoint *beside)
{
	const struct inventory_endpoint *found = NULL;

	for (size_t i = 0; i < containers->own.n_endpoints; i++) {
		const struct inventory_endpoint *endpoint = containers->own.endpoints[i];

		if (endpoint->state != INVENTORY_ALIVE ||
		    !container_has_name(containers, endpoint, name))
			continue;
		if (!found)
			found = endpoint;
		for (size_t k = 0; beside && k < containers->own.n_endpoints; k++)
			if (strcmp(containers->own.endpoints[k]->container_id,
				   beside->container_id) == 0 &&
			    strcmp(containers->own.endpoints[k]->network, endpoint->network) == 0)
				return endpoint;
	}

	return found;
}

/* Resolve @name as heddle-names would for the container @from. */
static bool resolve_container_name(const struct user_containers *containers,
				   const struct inventory_endpoint *from, const char *name,
				   struct ip_addr *ret)
{
	char lower[REQUEST_TARGET_SIZE + 1];
	size_t len = 0;

	for (; len < REQUEST_TARGET_SIZE && name[len]; len++)
		lower[len] = (char)tolower((unsigned char)name[len]);
	lower[len] = '\0';
	for (size_t i = 0; i < containers->own.n_endpoints; i++) {
		AUTO(zone_clear) struct dns_zone zone = { 0 };
		const struct zone_entry *entry;
		size_t cursor = 0;

		if (strcmp(containers->own.endpoints[i]->container_id, from->container_id) != 0 ||
		    zone_read(zone_dir(), containers->own.endpoints[i]->network, &zone, NULL) < 0)
			continue;
		while ((entry = zone_find_entry(&zone, NAMES_NAME, lower, &cursor)))
			if (entry->n_addrs > 0 && !entry->is_stopping_or_unhealthy) {
				*ret = entry->addrs[0];
				return true;
			}
	}

	return false;
}

static const struct inventory_endpoint *
find_user_container_by_ip(const struct user_containers *containers, const struct ip_addr *ip)
{
	for (size_t i = 0; i < containers->own.n_endpoints; i++)
		for (size_t k = 0; k < containers->own.endpoints[i]->n_ips; k++)
			if (containers->own.endpoints[i]->state == INVENTORY_ALIVE &&
			    ip_equal(&containers->own.endpoints[i]->ips[k].addr, ip))
				return containers->own.endpoints[i];

	return NULL;
}

/* A user cannot run a suggested root command, except one that enters their own container. */
static void refer_fix_to_administrator(struct why *w)
{
	AUTO_FREE char *text = xasprintf("The administrator can fix it: %s", w->fix);

	if (fix_kind_needs_root(w->fix_traits.kind))
		snprintf(w->fix, sizeof(w->fix), "%s", text);
}

/* The client is one of the user's containers.  @w: with the parsed target; receives the result */
static int diagnose_from_container(const struct store *store, const struct caller *c,
				   const struct user_containers *containers, struct why *w,
				   struct err *e)
{
	const struct inventory_endpoint *from =
		find_user_container(containers, w->client_arg, NULL);
	const struct inventory_endpoint *to;
	int r;

	if (!from)
		return err_msg(e, ENOENT, "%s has no container %s on a network of this host",
			       c->name, w->client_arg);
	if (ip_parse(w->target_host, &w->target_ip) == 0) {
		to = ip_is_loopback(&w->target_ip)
			     ? from
			     : find_user_container_by_ip(containers, &w->target_ip);
	} else {
		to = find_user_container(containers, w->target_host, from);
		if (to && to->n_ips > 0) {
			w->target_ip = *inventory_get_ip(to);
		} else if (resolve_container_name(containers, from, w->target_host,
						  &w->target_ip)) {
			to = find_user_container_by_ip(containers, &w->target_ip);
		} else {
			r = err_msg(e, EINVAL, "no container on the networks of %s has the name %s",
				    from->display_name, w->target_host);
			return err_advise(e, r, ": ", "for any other target, give its IP address");
		}
	}

	return why_probe_user_connection(w->host_conf, store, &containers->own, from, to, w, w, e);
}

/* The client is this host or a machine outside.  @w: as for diagnose_from_container() */
static int diagnose_published_port(const struct store *store, struct user_containers *containers,
				   struct why *w, struct err *e)
{
	const struct inventory_endpoint *to = find_user_container(containers, w->target_host, NULL);

	if (to)
		snprintf(w->target_host, sizeof(w->target_host), "%s", to->display_name);
	/* The inventory lacks a container's ports if none is forwarded, as those at 127.0.0.1 are not. */
	for (size_t i = 0; i < containers->own.n_endpoints; i++) {
		struct inventory_endpoint *endpoint = containers->own.endpoints[i];

		if (!endpoint->ports)
			endpoint->ports = published_ports_list_rootless(store,
									&containers->all.cache,
									endpoint->cache_entry);
	}
	w->store = *store;
	w->inventory = containers->own;

	return why_probe_user_port(w, e);
}

/* One request per user at a time, because tracing the probe installs nftables rules. */
int diagnose_user_connection(const struct host_conf *host_conf, const struct caller *c,
			     const struct request *rq, json_t **ret, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(user_containers_clear) struct user_containers containers = { 0 };
	AUTO_FD int lock = lock_user_requests(c->uid, e);
	struct why w = { .host_conf = host_conf,
			 .target_arg = rq->target,
			 .client_arg = *rq->container_id ? rq->container_id : NULL };
	int r = lock;

	if (r < 0)
		return r;
	r = why_parse_target(&w, e);
	if (r < 0)
		return r;
	r = store_load(host_conf, NULL, &store, e);
	if (r < 0)
		return r;
	r = load_user_containers(host_conf, &store, c, NULL, &containers, e);
	if (r == 0 && containers.own.n_endpoints == 0)
		r = authorize_user_for_any_network(c, &store, e);
	if (r < 0)
		return r;
	if (why_client_is_host_or_outside(&w))
		r = diagnose_published_port(&store, &containers, &w, e);
	else
		r = diagnose_from_container(&store, c, &containers, &w, e);
	refer_fix_to_administrator(&w);
	if (r == 0)
		*ret = verdict_to_json(&w);
	why_release_namespaces(&w);

	return r;
}
