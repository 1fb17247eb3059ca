/* SPDX-License-Identifier: GPL-2.0-or-later */
/* read-only-requests - see read-only-requests.h */
#include "libexec/users/read-only-requests.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

	return json_pack("{s:s, s:o, s:b}", "Name", net->name, "Subnets", subnets, "DNS", net->dns);
}

int show_permitted_network(const struct host_paths *env, const struct caller *c,
			   const struct request *rq, json_t **ret, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	struct users_acl_grant grant;
	struct network *net;
	int r = store_load(env, NULL, &store, e);

	if (r < 0 ||
	    (r = authorize_user_for_network(c, &store, rq->network, &grant, &net, e)) < 0 ||
	    (r = network_enable_antispoof(net, e)) < 0)
		return r;
	*ret = network_to_json(net);

	return 0;
}

int show_permitted_networks(const struct host_paths *env, const struct caller *c, json_t **ret,
			    struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO_JSON json_t *list = json_array();
	int r = store_load(env, NULL, &store, e);

	if (r < 0 || (r = authorize_user_for_any_network(c, &store, e)) < 0)
		return r;
	for (size_t i = 0; i < store.n; i++) {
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
	char id[16];			 /* prefix of their IDs */
	char *domain;			 /* suffix of their names, with the leading dot */
};

static void user_containers_clear(struct user_containers *s)
{
	free(s->own.v);
	free(s->domain);
	inventory_clear_attachments(&s->all);
}

static int load_user_containers(const struct host_paths *env, const struct store *store,
				const struct caller *c, const char *network,
				struct user_containers *ret, struct err *e)
{
	char user[64];
	int r = inventory_load_network(env, store, network, &ret->all, e);

	if (r < 0)
		return r;
	caller_get_dns_label(c, user);
	snprintf(ret->id, sizeof(ret->id), CNI_USER_ID, c->uid);
	ret->domain = xasprintf(".%s." ATTACH_DOMAIN, user);
	ret->own.v = xcalloc(ret->all.n + 1, sizeof(struct inventory_endpoint *));
	for (size_t i = 0; i < ret->all.n; i++) {
		struct inventory_endpoint *ep = ret->all.v[i];

		if (ep->entry && cache_entry_owner_uid(ep->entry) == c->uid)
			ret->own.v[ret->own.n++] = ep;
	}

	return 0;
}

/* Return: the ID as the user gave it, without the UID prefix. */
static const char *unprefixed_container_id(const struct user_containers *s,
					   const struct inventory_endpoint *ep)
{
	const size_t len = strlen(s->id);

	return strncmp(ep->container_id, s->id, len) == 0 ? ep->container_id + len
							  : ep->container_id;
}

int show_user_containers(const struct host_paths *env, const struct caller *c,
			 const struct request *rq, json_t **ret, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(user_containers_clear) struct user_containers s = { 0 };
	AUTO_JSON json_t *rows = json_array();
	AUTO(nl_closep) struct nl *route = NULL;
	struct users_acl_grant grant;
	struct network *net;
	int r;

	if ((r = store_load(env, NULL, &store, e)) < 0 ||
	    (r = load_user_containers(env, &store, c, *rq->network ? rq->network : NULL, &s, e)) <
		    0)
		return r;
	if (s.own.n == 0)
		r = *rq->network
			    ? authorize_user_for_network(c, &store, rq->network, &grant, &net, e)
			    : authorize_user_for_any_network(c, &store, e);
	if (r < 0 || (r = nl_open(NETLINK_ROUTE, &route, e)) < 0)
		return r;
	for (size_t i = 0; i < s.own.n; i++) {
		json_t *row = ps_format_attachment_row(route, s.own.v[i]);

		json_object_set_new(row, "ID",
				    json_string(unprefixed_container_id(&s, s.own.v[i])));
		json_object_set_new(row, "NetNS",
				    json_string("")); /* the path is a descriptor of ours */
		json_array_append_new(rows, row);
	}
	*ret = MOVE_PTR(rows);

	return 0;
}

/* ---- why ----------------------------------------------------------------- */

/* Matches the full name (db.alice.users), the short name (db) and the ID. */
static bool container_has_name(const struct user_containers *s, const struct inventory_endpoint *ep,
			       const char *word)
{
	const size_t len = strlen(word);

	return strcmp(ep->name, word) == 0 || strcmp(unprefixed_container_id(s, ep), word) == 0 ||
	       (strncmp(ep->name, word, len) == 0 && strcmp(ep->name + len, s->domain) == 0);
}

/* Find a running container. @beside: if not NULL, prefer a network that this container is on. */
static const struct inventory_endpoint *find_user_container(const struct user_containers *s,
							    const char *word,
							    const struct inventory_endpoint *beside)
{
	const struct inventory_endpoint *found = NULL;

	for (size_t i = 0; i < s->own.n; i++) {
		const struct inventory_endpoint *ep = s->own.v[i];

		if (ep->state != INVENTORY_ALIVE || !container_has_name(s, ep, word))
			continue;
		if (!found)
			found = ep;
		for (size_t k = 0; beside && k < s->own.n; k++)
			if (strcmp(s->own.v[k]->container_id, beside->container_id) == 0 &&
			    strcmp(s->own.v[k]->network, ep->network) == 0)
				return ep;
	}

	return found;
}

/* Resolve @name as heddle-names would for the container @from. */
static bool resolve_container_name(const struct user_containers *s,
				   const struct inventory_endpoint *from, const char *name,
				   struct ip_addr *ret)
{
	char lower[REQUEST_TARGET_SIZE + 1];
	size_t len = 0;

	for (; len < REQUEST_TARGET_SIZE && name[len]; len++)
		lower[len] = (char)tolower((unsigned char)name[len]);
	lower[len] = '\0';
	for (size_t i = 0; i < s->own.n; i++) {
		AUTO(zone_clear) struct dns_zone net = { 0 };
		const struct zone_entry *entry;
		size_t at = 0;

		if (strcmp(s->own.v[i]->container_id, from->container_id) != 0 ||
		    zone_read(zone_dir(), s->own.v[i]->network, &net, NULL) < 0)
			continue;
		while ((entry = zone_find_entry(&net, NAMES_NAME, lower, &at)))
			if (entry->n_addrs > 0 && !entry->draining) {
				*ret = entry->addrs[0];
				return true;
			}
	}

	return false;
}

static const struct inventory_endpoint *find_user_container_by_ip(const struct user_containers *s,
								  const struct ip_addr *ip)
{
	for (size_t i = 0; i < s->own.n; i++)
		for (size_t k = 0; k < s->own.v[i]->n_ips; k++)
			if (s->own.v[i]->state == INVENTORY_ALIVE &&
			    ip_equal(&s->own.v[i]->ips[k].addr, ip))
				return s->own.v[i];

	return NULL;
}

/* A user cannot run a suggested root command, except one that enters their own container. */
static void refer_fix_to_administrator(struct why *w)
{
	AUTO_FREE char *text = xasprintf("The administrator can fix it: %s", w->fix);

	if (fix_kind_needs_root(w->fix_kind))
		snprintf(w->fix, sizeof(w->fix), "%s", text);
}

/* One request per user at a time, because tracing the probe installs nftables rules. */
int diagnose_user_connection(const struct host_paths *env, const struct caller *c,
			     const struct request *rq, json_t **ret, struct err *e)
{
	AUTO(store_clear) struct store store = { 0 };
	AUTO(user_containers_clear) struct user_containers s = { 0 };
	AUTO_FD int lock = lock_user_requests(c->uid, e);
	const struct inventory_endpoint *from, *to;
	struct why w = { .env = env, .target = rq->target, .from = rq->id };
	int r = lock;

	if (r < 0 || (r = why_parse_target(&w, e)) < 0 ||
	    (r = store_load(env, NULL, &store, e)) < 0 ||
	    (r = load_user_containers(env, &store, c, NULL, &s, e)) < 0)
		return r;
	from = find_user_container(&s, rq->id, NULL);
	if (!from && s.own.n == 0 && (r = authorize_user_for_any_network(c, &store, e)) < 0)
		return r;
	if (!from)
		return err_msg(e, ENOENT, "%s has no container %s on a network of this host",
			       c->name, rq->id);
	if (ip_parse(w.host, &w.ip) == 0)
		to = ip_is_loopback(&w.ip) ? from : find_user_container_by_ip(&s, &w.ip);
	else if ((to = find_user_container(&s, w.host, from)) && to->n_ips > 0)
		w.ip = *inventory_get_ip(to);
	else if (resolve_container_name(&s, from, w.host, &w.ip))
		to = find_user_container_by_ip(&s, &w.ip);
	else
		return err_msg(e, EINVAL,
			       "no container on the networks of %s has the name %s: for any other "
			       "target, give its IP address",
			       from->name, w.host);
	r = why_probe_user_connection(env, &store, &s.own, from, to, &w, &w, e);
	refer_fix_to_administrator(&w);
	if (r == 0)
		*ret = verdict_to_json(&w);
	why_release_namespaces(&w);

	return r;
}
