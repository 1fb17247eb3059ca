/* SPDX-License-Identifier: GPL-2.0-or-later */
/* container-find - find a container's attachments by ID, name or namespace; see container-attach.h */
#include "host/attachments/container-attach.h"

#include <errno.h>
#include <linux/netlink.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>

#include "host/attachments/result-cache.h"
#include "host/attachments/netns-target.h"
#include "host/base/paths.h"
#include "lib/base/cleanup.h"
#include "lib/base/err.h"
#include "lib/base/memory.h"
#include "lib/cni/container-name.h"
#include "lib/cni/owner-tag.h"
#include "lib/kernel/link.h"
#include "lib/kernel/netns.h"
#include "lib/kernel/nl.h"

/* The ways in which a reference can match a container, in the order in which they are tried. */
enum match_kind { BY_ID, BY_NAME, BY_NETNS, BY_PREFIX, BY_ALIAS, BY_DERIVED_NAME, N_MATCH_KINDS };

/* Whether @ref is a DNS alias of the attachment, such as its Compose service's name. */
static bool attachment_has_dns_alias(const struct cache_entry *entry, const char *ref)
{
	const json_t *aliases = json_object_get(entry->capability_args, "aliases"), *alias;
	size_t i;

	json_array_foreach(json_object_get(aliases, entry->network), i, alias)
		if (json_is_string(alias) && strcmp(json_string_value(alias), ref) == 0)
			return true;

	return false;
}

/* Whether @ref matches @entry by @by.  @fd: the namespace that @ref names, or -1 */
static bool attachment_matches_ref(const struct cache_entry *entry, enum match_kind by,
				   const char *ref, int fd)
{
	AUTO_FREE char *derived = by == BY_DERIVED_NAME ? cache_entry_derive_name(entry) : NULL;
	AUTO_FD int own = -1;

	if (by == BY_DERIVED_NAME)
		return derived && strcmp(derived, ref) == 0;
	if (by == BY_ID)
		return strcmp(entry->container_id, ref) == 0;
	if (by == BY_NAME)
		return strcmp(container_name(entry), ref) == 0;
	/* Docker's containers only: the others are known by the name that their user gave. */
	if (by == BY_ALIAS)
		return json_object_get(entry->heddle, "inside") &&
		       attachment_has_dns_alias(entry, ref);
	if (by == BY_PREFIX)
		return *ref && (strncmp(entry->container_id, ref, strlen(ref)) == 0 ||
				strncmp(container_id_strip_namespace(entry->container_id), ref,
					strlen(ref)) == 0 ||
				strncmp(container_engine_id(entry), ref, strlen(ref)) == 0);
	/* Compare paths first, which also works if the namespace is gone. */
	if (strchr(ref, '/') && strcmp(cache_entry_netns(entry), ref) == 0)
		return true;
	own = fd >= 0 && cache_entry_may_match_netns(entry, fd)
		      ? cache_entry_open_netns(entry, NULL)
		      : -1;

	return own >= 0 && netns_same(own, fd);
}

/* Return: 1 with the ID of the container that matches; 0; -ENOTUNIQ if several do. */
static int container_find_match(const struct cache *all, enum match_kind by, const char *ref,
				int fd, const char **ret)
{
	const char *id = NULL;

	for (size_t i = 0; i < all->n; i++) {
		if (!attachment_matches_ref(&all->entries[i], by, ref, fd))
			continue;
		if (id && strcmp(id, container_engine_id(&all->entries[i])) != 0)
			return -ENOTUNIQ;
		id = container_engine_id(&all->entries[i]);
	}
	*ret = id;

	return id != NULL;
}

int container_resolve_ref(const struct cache *all, const char *ref, const char **ret, struct err *e)
{
	AUTO(netns_target_close) struct target t = TARGET_NONE;
	int found = 0;

	(void)netns_target_open(ref, &t, NULL);
	for (enum match_kind by = BY_ID; found == 0 && by < N_MATCH_KINDS; by++)
		found = container_find_match(all, by, ref, t.fd, ret);
	if (found == 0)
		return container_not_found_error(ref, e);

	return found > 0
		       ? 0
		       : err_msg(e, ENOTUNIQ, "%s matches several containers: give a full ID", ref);
}

int container_not_found_error(const char *ref, struct err *e)
{
	AUTO(netns_target_close) struct target t = TARGET_NONE;

	return netns_target_open(ref, &t, NULL) == 0
		       ? err_msg(e, ENOENT, "%s is on no network", ref)
		       : err_msg(e, ENOENT, "No such container: %s", ref);
}

/*
 * Fast path for a namespace path: follows its veth interfaces to their host ends, whose owner tags
 * have the container's ID, so that other containers' cache entries need not be read.
 *
 * Return: whether @ret has the entries; false if an interface's owner cannot be determined.
 */
static bool find_container_by_veth_peers(const struct host_paths *env, const char *ref,
					 struct cache *ret)
{
	AUTO_FD int fd = strchr(ref, '/') ? netns_open(ref, NULL) : -1;
	AUTO(nl_closep) struct nl *host = NULL, *inside = NULL;
	AUTO(cache_clear) struct cache c = { 0 };
	AUTO(link_list_clear) struct link_list links = { 0 };
	char network[OWNER_TAG_SIZE], id[OWNER_TAG_SIZE], ifname[OWNER_TAG_SIZE],
		first[OWNER_TAG_SIZE] = "";
	const char *engine_id;
	struct link outer;

	if (fd >= 0 && nl_open(NETLINK_ROUTE, &host, NULL) == 0 &&
	    netns_nl_open(fd, NETLINK_ROUTE, &inside, NULL) == 0)
		(void)link_list_all(inside, &links, NULL);
	for (size_t i = 0; i < links.n; i++) {
		struct owner owner;

		if (links.list[i].type != ARPHRD_ETHER)
			continue;
		if (strcmp(links.list[i].kind, "veth") != 0 ||
		    link_get_by_index(host, links.list[i].peer, &outer, NULL) < 0 ||
		    outer.peer != links.list[i].index ||
		    sscanf(owner_tag_description(outer.alias), "%128s %128s %128s", network, id,
			   ifname) != 3)
			return false;
		/* The names in a long tag are truncated, so verify them by the hash. */
		owner_init_attachment_tags(&owner, network, id, ifname);
		if (!owner_tag_matches(&owner, outer.alias, strlen(outer.alias)) ||
		    (*first && strcmp(first, id) != 0))
			return false;
		strcpy(first, id);
	}
	if (!*first || cache_load_attachments(env, NULL, first, &c, NULL) < 0 ||
	    container_find_match(&c, BY_NETNS, ref, fd, &engine_id) != 1)
		return false;
	*ret = c;
	c = (struct cache){ 0 };

	return true;
}

/* Moves the entries of the container @engine_id from @all to @ret. */
static void extract_container_attachments(struct cache *all, const char *engine_id,
					  struct cache *ret)
{
	AUTO_FREE char *id = xstrdup(engine_id);

	*ret = (struct cache){ .entries = xcalloc(all->n, sizeof(*ret->entries)) };
	for (size_t i = 0; i < all->n; i++) {
		if (strcmp(container_engine_id(&all->entries[i]), id) != 0)
			continue;
		ret->entries[ret->n++] = all->entries[i];
		all->entries[i] = (struct cache_entry){ 0 };
	}
}

int container_find_attachments(const struct host_paths *env, const char *ref, struct cache *ret,
			       struct err *e)
{
	AUTO(cache_clear) struct cache all = { 0 };
	const char *id = NULL;
	int r = cache_load_attachments(env, NULL, ref, ret, e);

	if (r < 0 || ret->n > 0)
		return r;
	if (find_container_by_veth_peers(env, ref, ret))
		return 0;
	if ((r = cache_load_attachments(env, NULL, NULL, &all, e)) < 0 ||
	    (r = container_resolve_ref(&all, ref, &id, e)) < 0)
		return r;
	extract_container_attachments(&all, id, ret);

	return 0;
}

int container_find_locked(const struct host_paths *env, const char *ref, struct cache *ret,
			  struct err *e)
{
	AUTO(cache_clear) struct cache first = { 0 };
	AUTO_FD int lock = -1;
	int r = container_find_attachments(env, ref, &first, e);

	if (r < 0)
		return r;
	lock = cache_lock_container(env, first.entries[0].container_id, e);
	if (lock < 0)
		return lock;
	/* A Docker container has a different container_id on each network. */
	r = strcmp(first.entries[0].container_id, first.entries[first.n - 1].container_id) == 0
		    ? cache_load_attachments(env, NULL, first.entries[0].container_id, ret, e)
		    : container_find_attachments(env, ref, ret, e);
	if (r == 0 && ret->n == 0) /* detached meanwhile */
		r = err_msg(e, ENOENT, "No such container: %s", ref);

	return r < 0 ? r : MOVE_FD(lock);
}
